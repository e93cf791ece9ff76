/* router.h - calls a queue's router for the records of one batch.
 *
 * A record that runs out of time or memory may suffer from a busy machine or
 * from earlier records. So it halts the batch, as in a view, and fails only at
 * its last try. Call it on the thread that owns the plugin. */
#ifndef PLUGIN_ROUTER_H
#define PLUGIN_ROUTER_H

#include "metadata/model/queue_range_core.h"
#include "plugin/host/chain.h"

enum { ROUTER_TO_BYTES_MAX = 255 };

/* The answer for one record. */
struct router_result {
    int64_t offset;
    enum chain_fate fate; /* CHAIN_KEEP, CHAIN_DROP or CHAIN_DEAD_LETTER */
    bool is_failure;      /* the script failed; the fate is CHAIN_DEAD_LETTER */
    uint64_t key_hash;    /* 0: it has no key */
    struct str key;       /* only with keeps_keys */
    int64_t at_ms;        /* 0: none */
    struct str text;      /* CHAIN_KEEP: `to`, or null; otherwise the reason */
};

struct router_batch {
    const struct batch_header *header;
    struct str payload; /* the records: checked, and not compressed */
    const struct plugin_context *context; /* for its topic and decoder */
    struct str group;
    int32_t partition;
    /* The records' failed deliveries. It may cover other batches too. */
    struct queue_ranges history;
    bool may_have_failed;    /* they may be open because a router failed */
    int64_t last_try_offset; /* an overrun up to this record is a failure */
    bool keeps_keys;
    /* Out: a result for each record below end_offset. */
    struct router_result *results;
    int32_t count;
    int64_t end_offset;
    enum chain_halt halt; /* of the record at end_offset */
    struct chain_tally tally;
};

/* The batch's outputs must be zero. Results and texts are in the arena. */
void router_run(struct plugin *plugin, struct router_batch *batch,
                struct arena *arena);

#endif
