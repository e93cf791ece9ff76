/* spread_core.h - notices producers that spread their records over several
 * lanes, although a partitioner moves them.
 *
 * The broker stores one batch after the other. So if a producer fills batches
 * for two lanes at once, its records reach their homes out of order. A broker
 * sees only the lanes that it leads, and takes two things as proof of several:
 * a connection changes its lane, or many of its keys hash to its lane.
 *
 * Pure. One thread at a time. */
#ifndef ATTACH_SPREAD_CORE_H
#define ATTACH_SPREAD_CORE_H

#include "plugin/attach/splits_core.h"

enum {
    SPREAD_SENDERS = 16,         /* the sample of connections */
    SPREAD_STEADY_BATCHES = 200, /* in one lane end a sender's spreading */
    SPREAD_KEYS_MIN = 24,        /* different keys that hash to the lane */
    SPREAD_HASHES = 2,           /* murmur2 and CRC32 */
};

/* The keys for which one hash of clients gives the batch's lane. */
struct spread_keys {
    uint64_t bits; /* each such key sets one */
    bool has_other;
};

/* A batch in which records have moved. */
struct spread_batch {
    uint64_t sender; /* stands for the connection; not 0 */
    int32_t lane;
    int32_t records;
    int32_t home; /* of its first record */
    bool has_several_homes;
    bool is_by_key;       /* the plugin declares deterministic = "key" */
    bool has_read_record; /* the script has looked at more than the key */
    struct spread_keys keys[SPREAD_HASHES];
    struct str client_id; /* both may be null */
    struct str software;
    int64_t now_ms; /* monotonic */
};

struct spread_sender {
    uint64_t id;
    uint64_t keys[SPREAD_HASHES]; /* since the last key of another lane */
    int64_t last_ms;
    int32_t lane;
    int32_t home;
    int32_t steady_left; /* batches until its last change of lane is old */
    bool has_several_homes;
    bool fills_batches; /* it does not wait for each record's answer */
};

/* Zero is valid. */
struct spread {
    struct spread_sender senders[SPREAD_SENDERS];
    bool is_spread; /* the latest of these senders uses several lanes */
    bool has_read_record;
    /* The latest producer whose order is lost. */
    int64_t disorder_ms; /* 0: there is none */
    char client_id[SPLITS_TEXT_BYTES];
    char software[SPLITS_TEXT_BYTES];
};

/* Adds a key of the batch to its `keys`. */
void spread_add_key(struct spread_batch *batch, struct str key,
                    int32_t partitions);
void spread_note(struct spread *spread, const struct spread_batch *batch);
/* Whether a producer has recently lost its order. A plugin that places by the
 * key alone keeps each key's order, and does not count. */
bool spread_has_disorder(const struct spread *spread, int64_t now_ms);

#endif
