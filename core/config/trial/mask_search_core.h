/* mask_search_core.h - looks for a masked path in a JSON value, and for the
 * field that the path may have been meant for. Pure; any thread. */
#ifndef TRIAL_MASK_SEARCH_CORE_H
#define TRIAL_MASK_SEARCH_CORE_H

#include "base/arena.h"
#include "base/str.h"

struct mask_search {
    struct str path;
    const struct str *hidden; /* all masked paths; none of them is `near` */
    size_t hidden_count;
    bool is_at_any_depth; /* the mask may search for the last name by itself */
    /* Out: the first readable field that has the last name at another depth, or
     * a near spelling; null: none so far. */
    struct str near;
};

/* Whether the value has the path, which leads through arrays. arena: for near.
 */
bool mask_search_value(struct mask_search *search, struct str json,
                       struct arena *arena);

#endif
