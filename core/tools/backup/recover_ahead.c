/* recover_ahead.c - finds the transactions in which a copy is ahead of its
 * broker's metadata.
 *
 * A follower may have copied the markers of a commit, and records of the next
 * transaction, before it learned that the commit was complete. A second COMMIT
 * marker would make these records visible. Only partitions of unfinished
 * commits are read, and only from the transaction's start on. */
#include "tools/backup/recover_private.h"

#include "tools/backup/restore_txn_core.h"
#include "storage/offline/peek.h"
#include "storage/offline/redo.h"
#include "wire/lane_id.h"

/* Markers have the time of their leader, and the metadata the controller's. */
enum { AHEAD_CLOCK_SKEW_MS = 15 * 60 * 1000 };

/* When the oldest unfinished commit began; INT64_MAX: there is none. */
static int64_t ahead_oldest_commit_ms(const struct restore_txns *txns)
{
    const struct transactions *all = &txns->state->transactions;
    const struct transaction *it = NULL;
    int64_t oldest_ms = INT64_MAX;

    while ((it = transactions_next_active(all, it)) != NULL) {
        if (it->head.state == TXN_PREPARE_COMMIT &&
            transactions_has_partition(it, txns->partition)) {
            oldest_ms = MIN(oldest_ms, it->head.started_at_ms);
        }
    }
    return oldest_ms;
}

static void ahead_note_header(void *arg, const struct batch_header *h,
                              const struct control_marker *marker)
{
    restore_txns_follow(arg, h, marker);
}

static void ahead_note_batches(void *arg, struct str batches)
{
    struct control_marker marker;
    struct batch_header h;

    for (size_t at = 0; at < batches.len &&
                        !batch_parse(batches.ptr + at, batches.len - at, &h);
         at += (size_t)h.bytes) {
        restore_txns_follow(
            arg, &h,
            marker_parse(batches.ptr + at, &h, &marker) ? &marker : NULL);
    }
}

static enum err ahead_read_segments(struct restore_txns *txns, const char *path,
                                    int64_t since_ms, struct why *why)
{
    struct peek peek = {.folder = path,
                        .to = INT64_MAX,
                        .each_header = ahead_note_header,
                        .arg = txns};
    struct peek_segments segments;
    struct arena arena = {0};
    enum err err =
        peek_list_segments(disk_real(), path, 0, &arena, &segments, why);

    if (!err) {
        peek.from = peek_find_time(disk_real(), path, &segments, since_ms);
        err = peek_records(disk_real(), &peek, why);
    }
    arena_reset(&arena);
    return err;
}

enum err recover_find_ahead(struct recovery *recovery, const char *path,
                            struct redo *unsynced, struct recover_copy *copy,
                            struct why *why)
{
    const struct topic *topic =
        topics_find(&recovery->state.topics, copy->topic);
    struct restore_txns txns = {.state = &recovery->state};
    int64_t since_ms;
    int64_t *ahead;
    enum err err;

    if (topic == NULL || recovery->options.is_restore) {
        return ERR_NONE;
    }
    txns.partition = (struct txn_partition){topic->id, copy->partition};
    since_ms = ahead_oldest_commit_ms(&txns);
    if (since_ms == INT64_MAX) {
        return ERR_NONE;
    }
    err = ahead_read_segments(&txns, path, since_ms - AHEAD_CLOCK_SKEW_MS, why);
    if (!err && unsynced != NULL) {
        err = redo_each_append(unsynced, str_of(strrchr(path, '/') + 1),
                               ahead_note_batches, &txns, why);
    }
    ahead = arena_array(&recovery->arena, txns.open.count, sizeof(*ahead));
    copy->ahead = ahead;
    for (uint32_t i = 0; i < txns.open.count; i++) {
        if (restore_txns_is_next(&txns, &txns.open.items[i])) {
            ahead[copy->ahead_count++] =
                lane_id_client(txns.open.items[i].producer_id);
        }
    }
    restore_txns_fini(&txns);
    return err;
}
