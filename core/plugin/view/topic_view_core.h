/* topic_view_core.h - a view: the records that it shows, and their shape.
 *
 * view_take.h makes one from a config, and view_read.h from its stored form.
 * Pure; all threads may share a view. */
#ifndef VIEW_TOPIC_VIEW_CORE_H
#define VIEW_TOPIC_VIEW_CORE_H

#include "base/err.h"
#include "plugin/view/select_core.h"
#include "plugin/view/where_core.h"

/* Its serializers are not here: they are a lineup, as those of a topic are. */
struct topic_view {
    struct str from;
    struct where where;
    struct select select;
    bool stops_on_error; /* on_error = "stop" */
    bool has_tombstones;
    /* These are not parts of its definition. */
    bool has_legacy_fields; /* see FIELDS_LEVEL */
    /* Only of a config: `where` or a plugin may hide a record for its value, so
     * tombstones would reveal the keys of hidden records ... */
    bool tests_values;
    bool lacks_choice; /* ... and the config does not set `tombstones` */
};

static inline void topic_view_set_legacy_fields(struct topic_view *view,
                                                bool has)
{
    view->has_legacy_fields = has;
    view->where.has_legacy_fields = has;
    view->select.has_legacy_fields = has;
}

/* Whether the record passes `where` and `tombstones`. */
bool topic_view_shows(const struct topic_view *view,
                      const struct record *record,
                      const struct condition_reader *reader);
/* Why a view that lacks the choice is refused where tombstones matter. */
#define TOPIC_VIEW_CHOICE                                                      \
    "and the view tests values, which tombstones lack: write tombstones = "    \
    "true, so that readers learn of deletions but also see the deleted keys "  \
    "of hidden records, or tombstones = false"

/* Refuses a view that a broker of this feature level could not read.
 * Errors: ERR_UNSUPPORTED_VERSION. */
MUST_USE enum err topic_view_check_level(const struct topic_view *view,
                                         int32_t level, struct why *why);

#endif
