/* pipeline_core.h - the definition of a pipeline, and the list of all.
 *
 * A pipeline is stored as the lineup of its name, which has the definition as
 * JSON and the processor as its only item. Both structs here are made from the
 * lineups.
 *
 * Neither ever changes: a command makes another one. Both are counted
 * atomically. Pure; any thread. */
#ifndef METADATA_PIPELINE_CORE_H
#define METADATA_PIPELINE_CORE_H

#include "metadata/model/lineup_core.h"
#include <stdatomic.h>

/* With NAME behind it: the group, the transactional id and the user. */
#define PIPELINE_ID_PREFIX    "tidemark.pipeline."
#define PIPELINE_STATE_SUFFIX ".state"
/* The first word of the metadata of each offset that a worker commits. */
#define PIPELINE_CHECKPOINT "checkpoint"
/* The definition that deletes a pipeline. */
#define PIPELINE_ABSENT STR_LIT("{\"state\":\"absent\"}")

enum {
    PIPELINES_MAX = 200,
    PIPELINE_SOURCES_MAX = 8,
    PIPELINE_TARGETS_MAX = 64,
    PIPELINE_LOOKUPS_MAX = 8,
    PIPELINE_OPEN_MAX = PIPELINE_TARGETS_MAX + 2, /* with NAME.dlq and .state */
    PIPELINE_LEVEL_OF_OPEN = 12,
    PIPELINE_CHECKPOINT_BYTES = 32000, /* as the metadata of an offset */
    PIPELINE_MEMORY_BYTES = 256 << 20, /* the default */
};

/* The NAME in the id of a pipeline's group; null for other groups. */
static inline struct str pipeline_of_group(struct str id)
{
    size_t len = sizeof(PIPELINE_ID_PREFIX) - 1;

    return id.len > len && memcmp(id.ptr, PIPELINE_ID_PREFIX, len) == 0
               ? str_sub(id.ptr + len, id.len - len)
               : STR_NULL;
}

struct pipeline {
    _Atomic uint32_t refs; /* private */
    struct str name;
    /* Topics or views. The first one places the worker and its own topics. */
    const struct str *sources;
    const struct str *targets;
    const struct str *lookups;
    const struct str *open; /* the outputs that may show masked data */
    int32_t sources_count;
    int32_t targets_count;
    int32_t lookups_count;
    int32_t open_count;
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

/* Whether its script tells late records from others, as `join` does. Its clock
 * then also waits for earlier pipelines, and for producers after a start. */
static inline bool pipeline_asks_late(const struct pipeline *pipeline)
{
    return (pipeline->processor.flags & ATTACHMENT_ASKS_LATE) != 0;
}

/* Whether it keeps NAME.dlq. Every script may return tm.dead_letter(). */
static inline bool pipeline_has_dead_letters(const struct pipeline *pipeline)
{
    return !str_is_null(pipeline->processor.plugin);
}

/* Borrowed as long as the list; NULL: there is none. list: may be NULL. */
const struct pipeline *pipelines_find(const struct pipelines *list,
                                      struct str name);

/* The pipeline's name in NAME.state or NAME.dlq; null for other topics. */
struct str pipeline_owner_name(struct str topic);
/* Whether the controller keeps the topic for it. pipeline: may be NULL. */
bool pipeline_owns(const struct pipeline *pipeline, struct str topic);
/* Whether the name ends as that of a state does. */
bool pipeline_names_state(struct str topic);
/* The pipeline that owns the topic, or NULL. */
const struct pipeline *pipelines_find_owner(const struct pipelines *list,
                                            struct str topic);

/* Counts the targets, the lookups and then the sources; null behind them. */
struct str pipeline_topic_at(const struct pipeline *pipeline, int32_t place);
/* Its targets, then NAME.dlq and NAME.state if it has them; null behind the
 * last. The name may be in the arena. */
struct str pipeline_output_at(const struct pipeline *pipeline, int32_t place,
                              struct arena *arena);
/* Whether the topic is one of those. */
bool pipeline_uses(const struct pipeline *pipeline, struct str topic);
bool pipeline_has_source(const struct pipeline *pipeline, struct str topic);
bool pipeline_looks_up(const struct pipeline *pipeline, struct str topic);
bool pipeline_opens(const struct pipeline *pipeline, struct str topic);
/* Whether the topic is a target, or holds the dead letters. */
bool pipeline_writes(const struct pipeline *pipeline, struct str topic);

/* The commands that make a paused pipeline process its sources again, for a
 * message. In the arena. */
const char *pipeline_rewind_commands(const struct pipeline *pipeline,
                                     struct arena *arena);

/* Reads a definition, which has the keys of config.lua without the processor
 * and without defaults. All texts are copied. False: it is malformed. */
MUST_USE bool pipeline_read(struct str name, struct str definition,
                            struct arena *arena, struct pipeline *out);

/* Makes a list in which the name has the pipeline of this lineup, or none if
 * the lineup is NULL. Returns a reference. list: may be NULL, also below. */
const struct pipelines *pipelines_with(const struct pipelines *list,
                                       struct str name,
                                       const struct lineup *lineup);
const struct pipelines *pipelines_ref(const struct pipelines *list);
void pipelines_unref(const struct pipelines *list);

static inline int32_t pipelines_count(const struct pipelines *list)
{
    return list == NULL ? 0 : list->count;
}

#endif
