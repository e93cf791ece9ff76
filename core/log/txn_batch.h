/* txn_batch.h - follows the transactions of a partition through its batches.
 * Pure. */
#ifndef LOG_TXN_BATCH_H
#define LOG_TXN_BATCH_H

#include "aborts/index_check_core.h"
#include "wire/marker.h"

/* Notes the next batch. Returns whether it aborts a transaction; *aborted is
 * then its entry for .txnindex. batch: read only if it is a control batch. */
static inline bool txn_batch_note(struct open_txns *open,
                                  const struct batch_header *h,
                                  const void *batch,
                                  struct aborted_txn *aborted)
{
    struct control_marker marker;

    if (batch_is_transactional_data(h)) {
        (void)open_txns_note_data(open, h->producer_id, h->producer_epoch,
                                  h->base_offset);
        return false;
    }
    return marker_parse(batch, h, &marker) &&
           open_txns_note_marker(open, h->producer_id, h->base_offset,
                                 aborted) &&
           marker.type == CONTROL_ABORT;
}

/* The same for a check of .txnindex. */
static inline void txn_batch_check(struct index_check *check,
                                   const struct batch_header *h,
                                   const void *batch)
{
    struct index_check_batch it = {.producer_id = h->producer_id,
                                   .from = h->base_offset,
                                   .to = batch_last_offset(h) + 1,
                                   .is_empty = h->record_count == 0};
    struct control_marker marker;

    if (batch_is_transactional_data(h)) {
        it.kind = INDEX_CHECK_DATA;
    } else if (marker_parse(batch, h, &marker)) {
        it.kind = marker.type == CONTROL_ABORT ? INDEX_CHECK_ABORT
                                               : INDEX_CHECK_COMMIT;
    } else if ((h->attributes & BATCH_CONTROL) != 0) {
        index_check_skip(check, it.to); /* Kafka has left only its header */
        return;
    }
    index_check_note(check, &it);
}

#endif
