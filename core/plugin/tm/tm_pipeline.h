/* tm_pipeline.h - the topics and the state that a processor can reach, and the
 * records that it emits. Code outside the Lua folders uses them too. */
#ifndef TM_TM_PIPELINE_H
#define TM_TM_PIPELINE_H

#include "plugin/tm/store_core.h"
#include "wire/batch.h"

struct lookup_table;
struct plugin_context;
struct plugin_program;

enum {
    PROCESSOR_EMIT_BYTES_MAX = 16 << 20, /* of one call */
    PROCESSOR_ENTRY_BYTES_MAX = 1000000, /* a key of the state and its value */
};

struct processor_target {
    struct str topic;
    int32_t partitions; /* 0: unknown */
};

struct processor_lookup {
    struct str topic;
    struct lookup_table *rows;
};

struct processor_emit;

/* All is borrowed until processor_close(). */
struct processor_options {
    struct plugin_program *program;
    /* Its topic and decoder are those of the next call's source. */
    const struct plugin_context *context;
    const struct processor_target *targets;
    const struct processor_lookup *lookups;
    int32_t targets_count; /* 0: a dry run, which may name any topic */
    int32_t lookups_count;
    struct state_store *state;
    size_t memory_bytes; /* for the state and the lookups together */
    /* Gets each emit after the hook. An error fails the call. May be NULL. */
    enum err (*check_emit)(void *arg, const struct processor_emit *emit,
                           struct why *why);
    void *arg;
};

struct processor_emit {
    int32_t target;    /* its place in the targets */
    int32_t partition; /* -1: the script has named none */
    struct str topic;  /* null in a dry run, if the script has named none */
    struct batch_record record; /* with headers_encoded */
};

/* Facts about one call, whatever its outcome. */
struct processor_notes {
    struct str missing_value; /* the error about a nil field; it has no data */
    bool has_read_state;
    int64_t asked_due_ms; /* of the last tm.state.is_late(); 0: none */
    bool is_late; /* the script has named a time that the clock has passed */
    unsigned missed_lookups; /* a bit for each lookup that lacked a key */
    unsigned found_lookups;  /* the same for those that had one */
    /* "to" or "lookup": that list lacks a topic that the script has named. */
    const char *lacking_list;
};

#endif
