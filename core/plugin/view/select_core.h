/* select_core.h - keeps only some paths of a JSON value.
 *
 * Kept names and values are copied byte for byte. README.md has the rules.
 * Pure; all threads may share a compiled list. */
#ifndef VIEW_SELECT_CORE_H
#define VIEW_SELECT_CORE_H

#include "plugin/view/path_core.h"

/* Zero has no paths, and keeps every value as it is. */
struct select {
    const struct str *paths; /* sorted; none lies inside another */
    size_t count;
    struct path_node tree;  /* private */
    bool has_legacy_fields; /* it finds no names with dots */
};

/* paths: checked, at most PATH_COUNT_MAX. Their texts are borrowed for as long
 * as the result lives, which is in the arena. */
struct select select_compile(const struct str *paths, size_t count,
                             struct arena *arena);

/* out: the value itself if it is null or there are no paths; otherwise in the
 * arena, and at most 2.5 times as long. After an error it is null.
 * Errors: ERR_INVALID; why quotes nothing of the value. */
MUST_USE enum err select_apply(const struct select *select, struct str value,
                               struct arena *arena, struct str *out,
                               struct why *why);

#endif
