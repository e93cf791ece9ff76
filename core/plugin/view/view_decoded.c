/* view_decoded.c - see view_decoded.h. */
#include "plugin/view/view_decoded.h"

#include "base/registry.h"
#include "metadata/model/registry_core.h"
#include "plugin/format/json_marks.h"

static bool view_tests_value(const struct where *where)
{
    for (size_t i = 0; i < where->count; i++) {
        if (where->conditions[i].place != CONDITION_KEY &&
            where->conditions[i].place != CONDITION_HEADER) {
            return true;
        }
    }
    return false;
}

bool view_decoded_shows(const struct topic_view *view,
                        const struct decoder *decoder,
                        const struct record *record,
                        const struct condition_reader *reader)
{
    const struct registry_schema *schema =
        registry_has_prefix(record->value) && view_tests_value(&view->where)
            ? decoder_find(decoder, record->value)
            : NULL;

    if (schema != NULL && schema->type != REGISTRY_JSON) {
        struct json_marks marks = {0};
        struct record decoded = *record;
        struct arena scratch = {0};
        struct why why;
        bool is_shown;

        is_shown =
            decoder_json_marked(schema, record->value, &scratch, &decoded.value,
                                &marks, &why)
                ? topic_view_shows(view, record, reader)
                : where_matches_decoded(&view->where, &decoded, &marks, reader);
        arena_reset(&scratch);
        return is_shown;
    }
    return topic_view_shows(view, record, reader);
}

enum err view_decoded_select(const struct topic_view *view,
                             const struct decoder *decoder, struct str *value,
                             struct arena *arena, struct why *why)
{
    if (view->select.count > 0 && decoder_find(decoder, *value) != NULL) {
        struct arena scratch = {0};
        enum err err =
            select_apply(&view->select, decoder_read(decoder, *value, &scratch),
                         &scratch, value, why);

        *value = arena_str(arena, *value);
        arena_reset(&scratch);
        return err;
    }
    return select_apply(&view->select, *value, arena, value, why);
}
