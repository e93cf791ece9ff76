/* gap_markers_core.c - see gap_markers_core.h. */
#include "storage/producer/gap_markers_core.h"

#include "storage/producer/aborted_set_core.h"
#include <stdlib.h>

/* The offsets of the gap that have no marker yet. */
struct gap_room {
    const struct gap_txn *txns;
    uint32_t count;
    int64_t next;
    int64_t end;
};

/* -1: the gap is full. */
static int64_t gap_take_offset(struct gap_room *room)
{
    for (; room->next < room->end; room->next++) {
        uint32_t i = 0;

        while (i < room->count && room->txns[i].marker_offset != room->next) {
            i++;
        }
        if (i == room->count) {
            return room->next++;
        }
    }
    return -1;
}

static int gap_compare(const void *a, const void *b)
{
    int64_t left = ((const struct gap_txn *)a)->marker_offset;
    int64_t right = ((const struct gap_txn *)b)->marker_offset;

    return (left > right) - (left < right);
}

/* A small gap may lack room, so the markers are placed in this order. */
enum gap_need {
    GAP_NEED_URGENT,
    GAP_NEED_LIKELY,
    GAP_NEED_POSSIBLE,
    GAP_NEED_NONE,
};

/* A transaction needs no marker if its producer's next one has the same
 * outcome. If it finds no room, that next marker becomes an abort. So those go
 * first that may have none. */
static enum gap_need gap_need_of_abort(const struct gap_txn *it)
{
    if (it->sequel == GAP_SEQUEL_ABORT) {
        return GAP_NEED_NONE;
    }
    if (it->sequel == GAP_SEQUEL_NONE && it->next_offset == 0) {
        return GAP_NEED_URGENT;
    }
    return it->sequel == GAP_SEQUEL_NONE || it->is_unended ? GAP_NEED_LIKELY
                                                           : GAP_NEED_POSSIBLE;
}

/* The lost marker may also lie in further damage, which then has room for it.
 * Only a commit with aborted batches before that damage cannot wait. */
static enum gap_need gap_need_of_commit(const struct gap_txn *it,
                                        const struct aborted_list *aborted)
{
    bool has_next = it->next_offset > 0;

    if (it->is_next_marker
            ? it->sequel == GAP_SEQUEL_ABORT
            : has_next && aborted_set_find(aborted, it->txn.producer_id,
                                           it->next_offset) != NULL) {
        return GAP_NEED_URGENT;
    }
    if (it->sequel == GAP_SEQUEL_COMMIT || it->sequel == GAP_SEQUEL_OPEN) {
        return GAP_NEED_NONE;
    }
    return has_next ? GAP_NEED_POSSIBLE : GAP_NEED_LIKELY;
}

static enum gap_need gap_need_of(const struct gap_txn *it,
                                 const struct aborted_list *aborted)
{
    if (aborted == NULL) {
        return gap_need_of_abort(it);
    }
    return it->is_commit ? gap_need_of_commit(it, aborted) : GAP_NEED_NONE;
}

bool gap_markers_place(struct gap_txn *txns, uint32_t count, int64_t from,
                       int64_t to, const struct aborted_list *aborted)
{
    struct gap_room room = {txns, count, from, to};
    bool is_crowded = false;

    for (uint32_t i = 0; i < count; i++) {
        /* Not by its first offset: earlier damage may hide a marker. */
        const struct aborted_txn *known =
            aborted == NULL
                ? NULL
                : aborted_set_find(aborted, txns[i].txn.producer_id, from - 1);

        txns[i].is_commit = aborted != NULL && known == NULL;
        txns[i].marker_offset = known != NULL && known->last_offset >= from &&
                                        known->last_offset < to
                                    ? known->last_offset
                                    : -1;
    }
    for (enum gap_need need = 0; need < GAP_NEED_NONE; need++) {
        for (uint32_t i = 0; i < count; i++) {
            if (gap_need_of(&txns[i], aborted) == need) {
                txns[i].marker_offset = gap_take_offset(&room);
                is_crowded |= aborted == NULL && txns[i].marker_offset < 0;
            }
        }
    }
    qsort(txns, count, sizeof(*txns), gap_compare);
    return is_crowded;
}
