/* splits_core.h - notices that a partitioner splits batches into many small
 * parts, and says which setting of the client helps.
 *
 * Only recent batches count, so the advice ends once the clients follow it.
 *
 * Pure. One thread at a time. */
#ifndef ATTACH_SPLITS_CORE_H
#define ATTACH_SPLITS_CORE_H

#include "base/arena.h"

enum {
    /* A batch splits badly into at least so many parts ... */
    SPLITS_PARTS_MIN = 4,
    /* ... that have fewer than so many records on average. */
    SPLITS_RECORDS_ENOUGH = 10,
    SPLITS_REPORT_PARTS = 1000, /* fewer parts of such batches cost nothing */
    SPLITS_FORGET_MS = 300000,  /* after the last such batch */
    SPLITS_TEXT_BYTES = 64,
    SPLITS_SENDERS = 16, /* whose last partition is remembered */
    /* Producers spread their batches after so many changes of partition ... */
    SPLITS_SWITCHES_MIN = 4,
    SPLITS_STEADY_BATCHES = 200, /* ... until so many come without a change. */
};

/* The hash of clients that gives the same partitions as the plugin. */
enum splits_hash { SPLITS_NO_HASH, SPLITS_MURMUR2, SPLITS_CRC32 };

/* A batch that was split badly. */
struct splits_batch {
    int32_t records;
    int32_t parts;
    uint64_t sender; /* stands for the connection; not 0 */
    int32_t lane;    /* the partition that it addressed */
    enum splits_hash hash;
    struct str client_id; /* both may be null */
    struct str software;  /* as in the client's ApiVersions request */
    int64_t now_ms;       /* monotonic */
};

/* The recent batches that were split badly. Zero is valid. */
struct splits {
    int64_t batches;
    int64_t records;
    int64_t parts;
    struct {
        uint64_t id;
        int32_t lane;
    } senders[SPLITS_SENDERS];
    int64_t switches; /* a sender addressed another partition than before */
    int64_t steady_batches; /* since the last switch */
    int64_t last_ms;        /* of the last batch, from here on */
    enum splits_hash hash;
    char client_id[SPLITS_TEXT_BYTES];
    char software[SPLITS_TEXT_BYTES];
};

/* The texts are null if there is nothing to report. */
struct splits_advice {
    struct str problem;
    struct str remedy;
    bool is_spread; /* a producer addresses several partitions */
};

/* Whether a batch with so many records and parts was split badly. */
bool splits_is_bad(int32_t records, int32_t parts);
/* Counts the batch, and keeps its client as the latest one. */
void splits_note(struct splits *splits, const struct splits_batch *batch);
/* The texts are in the arena. */
struct splits_advice splits_advise(const struct splits *splits, int64_t now_ms,
                                   struct arena *arena);

#endif
