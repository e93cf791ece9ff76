/* pipeline_core.h - the definition of a pipeline, and the list of all.
 *
 * Neither ever changes: a command makes another one. Both are counted
 * atomically. Pure; any thread. */
#ifndef METADATA_PIPELINE_CORE_H
#define METADATA_PIPELINE_CORE_H

#include "metadata/model/attachment_core.h"
#include <stdatomic.h>

/* With NAME behind it: the group, the transactional id and the user. */
#define PIPELINE_ID_PREFIX    "tidemark.pipeline."
#define PIPELINE_STATE_SUFFIX ".state"

enum {
    PIPELINES_MAX = 200,
    PIPELINE_TARGETS_MAX = 64,
    PIPELINE_LOOKUPS_MAX = 8,
    PIPELINE_MEMORY_BYTES = 256 << 20, /* the default */
};

struct pipeline {
    _Atomic uint32_t refs; /* private */
    struct str name;
    struct str from; /* a topic or a view */
    const struct str *targets;
    const struct str *lookups;
    int32_t targets_count;
    int32_t lookups_count;
    /* Its plugin is null if records are copied. Its on_error is
     * ATTACHMENT_STOP, ATTACHMENT_SKIP or ATTACHMENT_DEAD_LETTER. */
    struct attachment processor;
    bool starts_at_end;
    bool is_paused;
    int64_t memory_bytes; /* for state and lookups */
    uint64_t index;       /* of the command that last changed it */
    struct arena arena;   /* private */
};

struct pipelines {
    _Atomic uint32_t refs; /* private */
    int32_t count;
    struct pipeline *items[]; /* sorted by name */
};

/* Whether the controller keeps NAME.state in existence. */
static inline bool pipeline_has_state(const struct pipeline *pipeline)
{
    return (pipeline->processor.flags & ATTACHMENT_HAS_STATE) != 0;
}

/* Whether the controller keeps NAME.dlq in existence. */
bool pipeline_has_dead_letters(const struct pipeline *pipeline);

/* Borrowed as long as the list; NULL: there is none. list: may be NULL. */
const struct pipeline *pipelines_find(const struct pipelines *list,
                                      struct str name);

#endif
