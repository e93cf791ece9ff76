/* gap_markers_core.h - the markers that stand in for lost ones, when an
 * operator accepts the loss of some offsets.
 *
 * Without its marker, a transaction would get the outcome of its producer's
 * next one. So each transaction that is open before the gap, and has ended in
 * it, gets a new marker there. If the outcome is lost too, it is an abort.
 * If the gap has too few offsets, the repair turns the producers' next markers
 * into aborts. Pure. */
#ifndef ABORTS_GAP_MARKERS_CORE_H
#define ABORTS_GAP_MARKERS_CORE_H

#include "storage/producer/open_txns_core.h"

/* What the log has of a producer behind the gap. */
enum gap_sequel {
    GAP_SEQUEL_NONE,
    GAP_SEQUEL_OPEN,   /* no marker, and the same transaction is open later */
    GAP_SEQUEL_COMMIT, /* its next marker */
    GAP_SEQUEL_ABORT,
};

/* A transaction that is open before the gap. */
struct gap_txn {
    struct open_txn txn;
    enum gap_sequel sequel;
    /* Of its producer's next batch; 0: none comes before further damage. */
    int64_t next_offset;
    bool is_next_marker;   /* that batch is the marker of `sequel` */
    bool is_unended;       /* it is still open at the end of the log */
    int64_t marker_offset; /* out; -1: it gets no marker */
    bool is_commit;        /* out */
};

/* Places markers in [from, to), and sorts the transactions by their markers.
 * aborted: the aborts that overlap the offset before the gap, and perhaps those
 * of the next batches, after aborted_set_sort(); NULL: unknown.
 * Returns whether the gap is crowded: a transaction whose outcome is unknown
 * got no marker. */
bool gap_markers_place(struct gap_txn *txns, uint32_t count, int64_t from,
                       int64_t to, const struct aborted_list *aborted);

#endif
