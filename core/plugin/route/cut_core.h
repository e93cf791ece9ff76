/* cut_core.h - from the batch of a client to one batch for each home.
 *
 * The parts say which records each home gets (receipt_core.h). Parts are
 * ordinary batches of format 2. They get their producer when they are sent,
 * since the same part may be sent again under another number.
 *
 * Compressing is what costs time here, so a codec that is slow to write is
 * replaced by LZ4, and tiny parts are not compressed, unless the topic asks for
 * a codec.
 *
 * Pure; any thread. */
#ifndef ROUTE_CUT_CORE_H
#define ROUTE_CUT_CORE_H

#include "plugin/route/receipt_core.h"
#include "wire/batch.h"

/* Below so many bytes of records, LZ4 saves less than a third of a part, and
 * each saved byte costs at least three times as much as in a large part. */
enum { CUT_COMPRESS_BYTES_MIN = 512 };

/* A checked batch (wire/validate.h) and the records that it unpacked to. */
struct cut_source {
    const uint8_t *batch; /* NULL: serializers have changed the payload */
    struct batch_header header;
    struct str payload;
    /* That the records' times relate to: another one than that of the batch
     * where the broker wrote the batch anew. */
    struct batch_header payload_header;
    /* If the payload has only some records of the batch: the index of each. */
    const int32_t *indexes;
    bool keep_codec;         /* parts must have the codec of the batch */
    bool avoids_lz4;         /* parts have that codec or none */
    int level;               /* of that codec */
    int32_t batch_bytes_max; /* max.message.bytes */
};

/* The index in the client's batch of a record of the payload. */
static inline int32_t cut_index(const struct cut_source *source, int32_t place)
{
    return source->indexes == NULL ? place : source->indexes[place];
}

/* Homes of records, beside the partitions of the lane's topic. */
enum { CUT_DROPPED = -1, CUT_DEAD_LETTER = -2 };

/* Where the records of a batch go. */
struct cut_plan {
    int32_t *homes; /* one for each record */
    int32_t count;
    int32_t partitions; /* of the topic */
    struct receipt_home dead_letters;
};

/* Makes one part for each home, in the order of their first records, and
 * returns how many. */
int32_t cut_group(const struct cut_plan *plan, struct arena *arena,
                  struct receipt_part **out);
/* The reverse: the homes of `records` records. Records of stored parts count as
 * dropped. */
int32_t *cut_ungroup(const struct receipt_part *parts, int32_t count,
                     int32_t records, struct arena *arena);
/* Removes dropped records and dead letters from the payload. */
void cut_select(struct cut_source *source, const int32_t *homes,
                struct arena *arena);

/* Cuts a batch for each part of the lane's topic that has runs, in the arena;
 * null for the others. A part that has all records, unchanged, keeps the bytes
 * of the client's batch. out: room for count batches.
 * Errors: ERR_TOO_LARGE (a part is larger than batch_bytes_max). */
MUST_USE enum err cut_parts(const struct cut_source *source,
                            const struct receipt_part *parts, int32_t count,
                            struct arena *arena, struct str *out);

/* The number under which a part is sent. */
struct cut_producer {
    int64_t id; /* -1: none; then neither epoch nor sequence counts */
    int16_t epoch;
    int32_t sequence;
    bool is_transactional;
};

/* Writes the producer, the transactional bit and the checksum into a part. */
void cut_number(uint8_t *batch, const struct cut_producer *producer);

#endif
