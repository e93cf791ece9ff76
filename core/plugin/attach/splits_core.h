/* splits_core.h - notices that a partitioner splits batches into many small
 * parts.
 *
 * Only recent batches count, so the advice ends once the clients follow it.
 *
 * Pure. One thread at a time. */
#ifndef ATTACH_SPLITS_CORE_H
#define ATTACH_SPLITS_CORE_H

#include "base/str.h"

enum {
    /* A batch splits badly into at least so many parts ... */
    SPLITS_PARTS_MIN = 4,
    /* ... that have fewer than so many records on average. */
    SPLITS_RECORDS_ENOUGH = 10,
    SPLITS_REPORT_PARTS = 1000, /* fewer parts of such batches cost nothing */
    SPLITS_NARROW_PARTS = 1000, /* nor do fewer in a second, with `narrow` */
    SPLITS_FORGET_MS = 300000,  /* after the last such batch */
    SPLITS_TEXT_BYTES = 64,
};

/* The hash of clients that gives the same partitions as the plugin. */
enum splits_hash { SPLITS_NO_HASH, SPLITS_MURMUR2, SPLITS_CRC32 };

/* A batch that was split badly. */
struct splits_batch {
    int32_t records;
    int32_t parts;
    enum splits_hash hash;
    struct str client_id; /* both may be null */
    struct str software;  /* as in the client's ApiVersions request */
    bool is_narrow;       /* the setting `narrow` names its client */
    int64_t now_ms;       /* monotonic */
};

/* The recent batches that were split badly. Zero is valid. */
struct splits {
    int64_t batches;
    int64_t records;
    int64_t parts;
    int64_t first_ms;
    int64_t last_ms; /* of the last batch, from here on */
    enum splits_hash hash;
    bool is_narrow;
    char client_id[SPLITS_TEXT_BYTES];
    char software[SPLITS_TEXT_BYTES];
};

/* Whether a batch with so many records and parts was split badly. */
bool splits_is_bad(int32_t records, int32_t parts);
/* Counts the batch, and keeps its client as the latest one. */
void splits_note(struct splits *splits, const struct splits_batch *batch);
/* Whether recent batches had enough small parts to be worth a report. */
bool splits_are_costly(const struct splits *splits, int64_t now_ms);

#endif
