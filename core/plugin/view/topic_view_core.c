/* topic_view_core.c - see topic_view_core.h. */
#include "plugin/view/topic_view_core.h"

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
