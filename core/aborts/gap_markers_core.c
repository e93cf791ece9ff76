/* gap_markers_core.c - see gap_markers_core.h. */
#include "aborts/gap_markers_core.h"

#include "aborts/aborted_set_core.h"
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

void gap_markers_place(struct gap_txn *txns, uint32_t count, int64_t from,
                       int64_t to, const struct aborted_list *aborted)
{
    /* A small gap may lack room, so the surest cases come first. A transaction
     * needs no marker if its producer's next one has the same outcome. */
    static const enum gap_sequel commits[] = {GAP_SEQUEL_NONE,
                                              GAP_SEQUEL_ABORT};
    static const enum gap_sequel aborts[] = {GAP_SEQUEL_NONE, GAP_SEQUEL_COMMIT,
                                             GAP_SEQUEL_OPEN};
    const enum gap_sequel *order = aborted != NULL ? commits : aborts;
    size_t rounds =
        aborted != NULL ? ARRAY_COUNT(commits) : ARRAY_COUNT(aborts);
    struct gap_room room = {txns, count, from, to};

    for (uint32_t i = 0; i < count; i++) {
        const struct aborted_txn *known =
            aborted == NULL ? NULL
                            : aborted_set_find(aborted, txns[i].txn.producer_id,
                                               txns[i].txn.first_offset);

        txns[i].is_commit = aborted != NULL && known == NULL;
        txns[i].marker_offset = known != NULL && known->last_offset >= from &&
                                        known->last_offset < to
                                    ? known->last_offset
                                    : -1;
    }
    for (size_t round = 0; round < rounds; round++) {
        for (uint32_t i = 0; i < count; i++) {
            if (txns[i].sequel == order[round] &&
                (aborted == NULL || txns[i].is_commit)) {
                txns[i].marker_offset = gap_take_offset(&room);
            }
        }
    }
    qsort(txns, count, sizeof(*txns), gap_compare);
}
