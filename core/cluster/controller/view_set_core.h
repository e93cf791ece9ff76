/* view_set_core.h - checks a wanted view, and makes the command that creates or
 * changes it. plugin/attach/plugin_attach.h proposes the command, because the
 * sources of the view's serializers must be stored first. Pure; any thread. */
#ifndef CLUSTER_VIEW_SET_CORE_H
#define CLUSTER_VIEW_SET_CORE_H

#include "metadata/state/state_core.h"

struct view_wanted {
    struct str from;
    struct str definition; /* of view_write() */
    const char *source;    /* "config.lua" */
};

/* Whether the view can be created or changed in this state. It does not read
 * the definition.
 * Errors: ERR_UNSUPPORTED_VERSION (the feature level), those of
 *         topics_check_view(). */
MUST_USE enum err view_set_check(const struct state *state, struct str name,
                                 const struct view_wanted *wanted,
                                 struct why *why);

/* Turns a set_lineup for the view's name into the set_view that carries it.
 * new_id: counts only if the view does not exist. Errors: ERR_TOO_LARGE. */
MUST_USE enum err view_set_wrap(const struct state *state,
                                const struct view_wanted *wanted,
                                struct uuid new_id, struct arena *arena,
                                struct command *command);

#endif
