/* decide.h - asks a plugin about records, without a broker.
 *
 * Records are queued, and go to the plugin in batches as clients make them: one
 * for each partition that a client would choose. Records without a key take
 * the partitions by turns, a batch each. */
#ifndef CLI_PLUGIN_DECIDE_H
#define CLI_PLUGIN_DECIDE_H

#include "base/arena.h"
#include "plugin/chain.h"

enum { DECIDE_RECORDS_MAX = 1000, DECIDE_PARTITIONS_MAX = 100000 };

struct decision {
    int64_t line; /* as it was given */
    struct str key;
    struct str value;
    int32_t from;    /* the partition that the client chose */
    int32_t to;      /* the same, unless the plugin names another */
    const char *why; /* the plugin failed; NULL: it did not */
    enum chain_fate fate;
    const char *reason; /* NULL: none */
    /* The rest is set for serializers. */
    struct str result;   /* the value that a consumer gets */
    size_t stored_bytes; /* of the value */
    bool is_changed;     /* result differs from value */
};

struct decide {
    struct plugin *plugin; /* borrowed */
    bool is_serializer;    /* records are produced, then fetched */
    struct plugin_context context;
    int32_t partitions;
    /* So many make a batch at most: 1 to DECIDE_RECORDS_MAX. */
    int32_t records_max;
    /* Decisions, in the order of the records; valid until it returns. */
    void (*take)(void *arg, const struct decision *decision);
    void *arg;
    int64_t records;    /* out: how many were decided about ... */
    int64_t failed;     /* ... for how many the plugin failed ... */
    int64_t moved;      /* ... and how many go to another partition ... */
    int64_t spent_ns;   /* ... in this time, that of the plugin alone */
    struct arena arena; /* private from here on: of what is queued */
    struct decide_item *items;  /* from mem_, as are the lanes */
    struct decide_item **lanes; /* the last record of each partition */
    int32_t count;
    size_t bytes;
    int32_t turn;
};

/* partition: that the client chose; -1: by key, or by turns.
 * Errors: ERR_INVALID (there is no such partition), ERR_TOO_LARGE. */
MUST_USE enum err decide_add(struct decide *decide,
                             const struct batch_record *record,
                             int32_t partition, int64_t line, struct why *why);
/* Decides about all records that are queued. */
MUST_USE enum err decide_flush(struct decide *decide, struct why *why);
void decide_free(struct decide *decide);

#endif
