/* log_repair_txn.h - transactions in a repair. Private to storage/log/.
 *
 * The new segments get their .txnindex from their batches, beginning with the
 * transactions that were open at their base. Behind damage that stays, the
 * batches do not tell enough: then the old entries are copied, or the new index
 * is in doubt as the old one was.
 *
 * A start that has read past the damage may have missed a marker or a first
 * batch. The repair notices that by the state that was stored behind its
 * segments, and then replays the log from there.
 *
 * An accepted loss may hide the outcomes of more transactions than it has
 * offsets for markers. Its last marker then says that it is crowded, and the
 * next marker of each transaction that is still open becomes an abort. A copy
 * that takes the gap from its leader does the same, so both stay equal. */
#ifndef MEND_LOG_REPAIR_TXN_H
#define MEND_LOG_REPAIR_TXN_H

#include "storage/producer/gap_markers_core.h"
#include "base/map.h"
#include "storage/log/log_repair.h"
#include "wire/marker.h"

struct repair_run;

/* Zero is valid. */
struct repair_txns {
    bool is_used;             /* the log had transactions as the run began */
    struct open_txns unended; /* at the end of the log, as the run began */
    bool needs_replay;        /* out: the producers' state is wrong */
    bool is_crowded;          /* out: of the last planned gap */
    bool needs_markers;       /* out: the run has failed for lack of a marker */
    struct log_repair_hidden hidden; /* out */
    struct open_txns doomed;         /* their next markers must be aborts */
    bool is_in_doubt;                /* private from here on */
    int64_t doubt_from;              /* if so */
    struct map markers; /* producer id -> the offset of its last marker */
};

/* On the run's disk thread. Errors: ERR_FULL, ERR_LIMIT, ERR_DISK. */

/* Before the first batch is written. */
MUST_USE enum err repair_txns_begin(struct repair_run *run, struct why *why);
/* Returns the bytes to write for the batch: its own, or an abort in `room` if
 * it commits a doomed transaction. Then it changes *h too. */
const void *repair_txns_overrule(struct repair_txns *txns,
                                 struct batch_header *h, const void *batch,
                                 uint8_t room[MARKER_BYTES]);
/* A batch that the log did not have was written. It may doom transactions. */
void repair_txns_note_new(struct repair_run *run, const struct batch_header *h,
                          const void *batch);
/* Builds a marker that replaces a lost one, and completes *h, which gives its
 * offset and leader epoch. */
void repair_txns_stand_in(const struct open_txn *txn,
                          struct control_marker marker, struct batch_header *h,
                          uint8_t out[MARKER_BYTES]);
/* The batch was written. is_damaged: it stands for damage that stays. */
MUST_USE enum err repair_txns_note(struct repair_run *run,
                                   const struct batch_header *h,
                                   bool is_damaged, struct why *why);
/* The markers for the accepted loss of [from, to), in order. The caller frees
 * *out, also after an error. */
MUST_USE enum err repair_txns_plan_gap(struct repair_run *run, int64_t from,
                                       int64_t to, struct gap_txn **out,
                                       uint32_t *count, struct why *why);
/* After the last batch. Sets needs_replay. Errors: also ERR_BUSY (a doomed
 * transaction has no marker in a closed segment yet). */
MUST_USE enum err repair_txns_end(struct repair_run *run, struct why *why);
void repair_txns_fini(struct repair_txns *txns);

/* Owner loop, when readers see the new segments. May block, and may fail the
 * log. Call log_rebuild_aborts() when the repair has ended. */
void repair_txns_install(const struct repair_run *run);

#endif
