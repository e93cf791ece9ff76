/* schema_diff_core.h - the next step that brings a source's schemas into this
 * cluster's registry. Pure.
 *
 * An id never changes its meaning, so one that differs is only marked as a
 * conflict. New local ids stay far above those of the source. */
#ifndef MIRROR_SCHEMA_DIFF_CORE_H
#define MIRROR_SCHEMA_DIFF_CORE_H

#include "base/jsontree.h"
#include "metadata/model/command_core.h"
#include "metadata/model/registry_core.h"

/* The registries need no texts: an empty text stands for a live schema. */
struct schema_diff_input {
    const struct registry *source;
    const struct registry *local;
    struct str mirror;
    const struct jsontree *setting; /* of the mirror */
    uint32_t random;
    /* Only then it replaces a version or a level. Otherwise two mirrors could
     * take turns for ever. */
    bool has_source_changed;
};

/* Nothing is left to do if it has neither a change nor missing ids. */
struct schema_diff {
    struct command_change_registry change; /* store it first */
    bool has_change;
    int32_t *missing; /* or else fetch and store these schemas */
    int32_t missing_count;
    /* The first conflicts, without those of topics that are not copied. */
    int32_t wrong_id;                             /* 0: none */
    const struct registry_version *wrong_version; /* the source's, or NULL */
};

/* The result is in the arena, and borrows from the input. */
struct schema_diff schema_diff_next(const struct schema_diff_input *input,
                                    struct arena *arena);

#endif
