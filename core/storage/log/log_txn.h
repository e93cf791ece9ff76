/* log_txn.h - the transactions of a log: which are open, how far committed
 * readers may read, and which were aborted.
 *
 * The log learns all this from its batches, on leaders and followers alike. To
 * end a transaction, pass the batch of marker_write() (wire/marker.h) to
 * log_append() with from_client unset: it is then not checked, and may use the
 * disk's reserve. The appends of one turn share one write.
 *
 * A marker makes the producers' state forget the client's batches and keep its
 * next sequence; a lane id is forgotten altogether.
 * Source: KIP-98. */
#ifndef LOG_LOG_TXN_H
#define LOG_LOG_TXN_H

#include "storage/producer/open_txns_core.h"
#include "storage/log/log.h"

#define LOG_ALL_CLIENTS INT64_C(-1)

/* Owner loop. Fills the empty set `out` with the transactions that have no
 * marker yet, oldest first: those of a client and of its lane ids, or of
 * LOG_ALL_CLIENTS. Queued appends count; if they are refused, they no longer
 * do. The caller calls open_txns_fini(). */
void log_open_txns(const struct log *log, int64_t client_id,
                   struct open_txns *out);

/* Any loop. The last stable offset: the visible end, or the first offset of the
 * oldest transaction whose marker is not below it. Never below the log's start.
 * It moves, with its position, in log_set_visible_end(), and when the start
 * rises or the log is cut. A log_visible_end() that is read after it is not
 * lower, except after a truncation. */
int64_t log_stable_end(const struct log *log);
/* Any loop. While the last stable offset is below the visible end: the producer
 * id of the transaction that holds it there; -1: that transaction has its
 * marker already, above the visible end. */
int64_t log_stable_holder(const struct log *log);

/* log_read() and log_readable_bytes() up to the last stable offset. It adds the
 * range's aborted transactions to `aborted`, as log_find_aborted() does, and
 * has its errors too. A separate search could miss some: retention or
 * compaction may have taken them away in between. */
MUST_USE enum err log_read_stable(struct log *log, int64_t offset,
                                  uint32_t max_bytes, bool whole_first,
                                  struct log_range *out,
                                  struct aborted_list *aborted);
uint64_t log_stable_bytes(struct log *log, int64_t offset, uint64_t limit);

/* Any loop within one turn, or any thread with a pin. Adds the aborted
 * transactions that overlap [from, to) to `out`, in the order of their markers.
 * The list is complete if `from` is on this disk, and `to` is not above a
 * log_stable_end() that was read before. A log without aborts at or above
 * `from` costs one load. Errors (fail the read, the list is not complete):
 * ERR_DAMAGED (an index is being rebuilt), ERR_LIMIT, ERR_DISK. */
MUST_USE enum err log_find_aborted(struct log *log, int64_t from, int64_t to,
                                   struct aborted_list *out);

/* The offsets [from, to) have only markers and aborted records. */
struct log_hidden {
    int64_t from;
    int64_t to;
    bool is_whole; /* the offset before `from` is not hidden */
};

/* Any loop, within one turn. The hidden offsets right before `end`, which is at
 * most the visible end. It skips those that are `known`, and reads about
 * batches_max headers at most. An error ends the search early. */
struct log_hidden log_find_hidden(struct log *log, int64_t end,
                                  struct log_hidden known, int32_t batches_max);
/* Any loop. No batch from this offset on is a marker or was aborted. */
int64_t log_markers_end(const struct log *log);

struct segment;

/* For compaction and repair, on the thread that writes a new segment: adds an
 * entry to its .txnindex, in the order of the markers. segment_seal(), the
 * syncs and compact_swap() treat the file like the other indexes.
 * Errors: ERR_FULL, ERR_LIMIT, ERR_DISK. */
MUST_USE enum err segment_note_abort(struct segment *segment,
                                     const struct aborted_txn *txn,
                                     struct why *why);
/* Any thread. log_find_aborted() among the markers of one segment. */
MUST_USE enum err segment_find_aborted(struct segment *segment, int64_t from,
                                       int64_t to, struct aborted_list *out,
                                       struct why *why);

#endif
