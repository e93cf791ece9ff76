/* restore_txn_core.h - gives each transaction in a restored partition the
 * outcome that it had in the backup's metadata.
 *
 * The metadata is copied first, and the partitions at different later times.
 * A transaction that had committed by then is whole in all of them, and its
 * offsets are in that metadata. A later one may be torn, so its COMMIT markers
 * become ABORT markers. A marker names its transaction: the field for the
 * coordinator's epoch holds the low 31 bits of the serial.
 *
 * Transactions that are open at the end get a marker too. One that began in the
 * store keeps the outcome that it has there. Pure. */
#ifndef BACKUP_RESTORE_TXN_CORE_H
#define BACKUP_RESTORE_TXN_CORE_H

#include "storage/producer/open_txns_core.h"
#include "metadata/state/state_core.h"
#include "wire/marker.h"

/* One partition. Set the first five fields; the rest is zero. */
struct restore_txns {
    const struct state *state;
    struct txn_partition partition;
    int32_t leader_epoch; /* in that state */
    bool is_incomplete;   /* the files may end before that state's time */
    int64_t now_ms;
    struct open_txns open; /* out */
    /* Private from here on. Clients in PrepareCommit, with the offset of their
     * first marker. */
    struct open_txns marked;
    int64_t end;
    int32_t last_epoch;
    const struct tier_partition *tier;
};

/* Before the first batch of a log that continues these objects. tier: borrowed.
 */
void restore_txns_continue(struct restore_txns *txns,
                           const struct tier_partition *tier);

/* Notes the next checked batch, unless it is a repeat. marker: NULL if the
 * batch has data. A recovery needs only this and restore_txns_is_next(). */
void restore_txns_follow(struct restore_txns *txns,
                         const struct batch_header *h,
                         const struct control_marker *marker);
/* Whether an open transaction began behind the markers of the one that its
 * client is still committing in the metadata. */
bool restore_txns_is_next(const struct restore_txns *txns,
                          const struct open_txn *open);
/* restore_txns_follow(), and may change the batch in place. */
void restore_txns_note(struct restore_txns *txns, uint8_t *batch,
                       const struct batch_header *h);
/* After the last batch: the next marker to append. False: none is needed. */
bool restore_txns_close(struct restore_txns *txns, uint8_t out[MARKER_BYTES]);
void restore_txns_fini(struct restore_txns *txns);

#endif
