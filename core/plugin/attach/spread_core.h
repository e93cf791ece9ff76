/* spread_core.h - notices producers that spread their records over several
 * lanes, although a partitioner moves them.
 *
 * The broker stores one batch after the other. So if a producer fills batches
 * for two lanes at once, its records reach their homes out of order. A broker
 * sees only the lanes that it leads, and takes two things as proof of several:
 * a connection changes its lane, or many of its keys hash to its lane. Without
 * proof it has a suspect, and `doctor` compares the suspects of all brokers.
 *
 * Pure. One thread at a time. */
#ifndef ATTACH_SPREAD_CORE_H
#define ATTACH_SPREAD_CORE_H

#include "base/arena.h"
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
    uint64_t sender;     /* stands for the connection; not 0 */
    int64_t producer_id; /* -1: none */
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
    int64_t producer_id;
    int64_t last_ms;
    uint32_t client; /* a hash of its client id */
    int32_t lane;
    int32_t home;
    int32_t steady_left; /* batches until its last change of lane is old */
    bool has_several_homes;
    bool has_read_record;
    bool fills_batches;  /* it does not wait for each record's answer */
    bool needs_one_lane; /* with several, it would lose its order */
};

struct spread_client {
    int64_t last_ms;       /* 0: there is none */
    enum splits_hash hash; /* by which it chooses its lanes, if that is known */
    char id[SPLITS_TEXT_BYTES];
    char software[SPLITS_TEXT_BYTES];
};

/* Zero is valid. */
struct spread {
    struct spread_sender senders[SPREAD_SENDERS];
    bool is_spread; /* the latest of these senders uses several lanes */
    struct spread_client disordered; /* the latest one that loses its order */
    struct spread_client suspect;    /* likewise, if it has another lane */
    uint32_t suspect_client;
};

/* Adds a key of the batch to its `keys`. */
void spread_add_key(struct spread_batch *batch, struct str key,
                    int32_t partitions);
void spread_note(struct spread *spread, const struct spread_batch *batch);
/* Whether the client's last such batch is recent. A plugin that places by the
 * key alone keeps each key's order, and so notes no client. */
bool spread_is_recent(const struct spread_client *client, int64_t now_ms);
/* The idempotent producers with the suspect's client id, as a JSON array of
 * pairs of producer id and lane. */
struct str spread_list_suspects(const struct spread *spread, int64_t now_ms,
                                struct arena *arena);

#endif
