/* partitioner.h - the plugin that decides where the records of a topic go.
 *
 * Its attachment says what happens where it fails, whose records it leaves
 * alone, and whether it acts, is only counted (shadow), or looks for clients
 * that hash in another way than Java's (guard). */
#ifndef ROUTE_PARTITIONER_H
#define ROUTE_PARTITIONER_H

#include "metadata/model/narrow_core.h"
#include "plugin/attach/runner.h"

/* One batch to decide about. */
struct partitioner_ask {
    const struct batch_header *header; /* of the payload */
    struct str payload;
    const struct str *plain_values; /* as in struct plugin_batch */
    const struct plugin_context *context;
    struct str software; /* the client's library; may be null */
    bool is_librdkafka;
    uint64_t sender; /* stands for the client's connection */
    int32_t lane;
    int32_t lanes;         /* all partitions of the topic */
    int32_t partitions;    /* the active ones */
    const bool *available; /* as in struct plugin_batch */
    int64_t now_ms;        /* monotonic, above 0 */
    unsigned thread;       /* env_compute_thread() */
    bool is_compacted;
    bool keeps_order;
    bool is_late;        /* the client has given this batch up */
    struct arena *arena; /* of the reasons */
    /* Out: for each record a partition, PLUGIN_DEAD_LETTER or PLUGIN_REJECTED,
     * and the reasons of the last two. */
    int32_t *homes;
    const struct str *reasons;
    int32_t failed_record; /* out: the first failure ... */
    struct why reason;     /* ... and its reason */

    struct plugin_batch batch; /* private from here on; zero at the start */
    struct narrow_choice choice;
};

enum partitioner_verdict {
    PARTITIONER_STAYS,   /* all records; homes need not be looked at */
    PARTITIONER_MOVES,   /* at least one */
    PARTITIONER_REJECTS, /* at least one home is PLUGIN_REJECTED */
    PARTITIONER_FAILS,   /* a failure refuses the batch */
    PARTITIONER_WAITS,   /* the script was not asked: the client must retry */
    PARTITIONER_SKIPS,   /* a shadow has no time for the batch */
    PARTITIONER_GOES_ON, /* its turn is over: call again, from any thread */
};

/* One turn, on a plugin thread. ask: must stay where it is between turns. */
enum partitioner_verdict partitioner_decide(struct runner *runner,
                                            struct partitioner_ask *ask);

#endif
