/* topic_view_core.c - see topic_view_core.h. */
#include "plugin/view/topic_view_core.h"

#include "metadata/model/feature_core.h"

enum { VIEW_LEVEL_OF_DECIMALS = 10 };

bool topic_view_shows(const struct topic_view *view,
                      const struct record *record,
                      const struct condition_reader *reader)
{
    if (str_is_null(record->value)) {
        return view->has_tombstones &&
               where_matches_key_and_headers(&view->where, record, reader);
    }
    return where_matches(&view->where, record, reader);
}

enum err topic_view_check_level(const struct topic_view *view, int32_t level,
                                struct why *why)
{
    for (size_t i = 0; i < view->where.count; i++) {
        const struct condition *c = &view->where.conditions[i];

        /* Older brokers refuse "200" to "1000" as an empty range of texts. */
        if (!str_is_null(c->min.text) && !str_is_null(c->max.text) &&
            condition_order(&c->min, &c->max) > 0) {
            return feature_require(level, VIEW_LEVEL_OF_DECIMALS, why,
                                   "the range of decimals in %.*s needs",
                                   STR_ARG(c->field));
        }
    }
    return ERR_NONE;
}
