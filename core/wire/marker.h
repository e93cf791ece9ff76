/* marker.h - the control batch that ends a transaction in one partition.
 *
 * It has one record. The key is int16 version 0 and int16 type; the value is
 * int16 version 0 and int32 coordinator epoch. Our brokers put the low 31 bits
 * of the transaction's serial there. Pure.
 * Source: protocol guide, "Control Batches". */
#ifndef WIRE_MARKER_H
#define WIRE_MARKER_H

#include "wire/batch.h"

enum { MARKER_BYTES = 78 }; /* of the whole batch */

/* Builds the batch without an allocation. The log sets its offset and leader
 * epoch. */
void marker_write(uint8_t out[MARKER_BYTES], int64_t producer_id,
                  int16_t producer_epoch, const struct control_marker *marker);

/* Whether the batch has records of a transaction, and is not a marker. */
static inline bool batch_is_transactional_data(const struct batch_header *h)
{
    return (h->attributes & (BATCH_TRANSACTIONAL | BATCH_CONTROL)) ==
           BATCH_TRANSACTIONAL;
}

/* The time of a marker that replaces a lost one. */
enum { MARKER_STAND_IN_TIME = -1 };
/* Its coordinator epoch if it ends a gap that had no room for all markers: the
 * transactions that are open behind it count as aborted too. Otherwise 0. */
enum { MARKER_STAND_IN_CROWDED = 1 };

/* Whether an accepted loss may have left the batch. */
static inline bool batch_stands_for_loss(const struct batch_header *h)
{
    return h->record_count == 0 || ((h->attributes & BATCH_CONTROL) != 0 &&
                                    h->max_timestamp == MARKER_STAND_IN_TIME);
}

/* Reads a marker. batch: all its bytes, parsed into h; they are read only if it
 * is a control batch. False: it has data, or another kind of control record, or
 * Kafka's compaction has left only its header. */
bool marker_parse(const void *batch, const struct batch_header *h,
                  struct control_marker *out);
/* Changes the outcome of a marker that marker_parse() accepts, in place. */
void marker_set_type(uint8_t *batch, const struct batch_header *h,
                     enum control_type type);

#endif
