/* log_txn.c - follows the transactions in a log's batches, publishes the last
 * stable offset, and answers questions about both.
 *
 * The ledger knows only written batches, so a refused append needs no undo.
 *
 * Invariant: an abort is in its segment's index, and below txn.aborts_end,
 * before the visible end can pass its marker. So it is there before any stable
 * end above its first offset is published. */
#include "storage/log/log_txn.h"

#include "storage/producer/txn_ledger_core.h"
#include "storage/log/log_private.h"
#include "storage/log/segment_aborts.h"
#include "wire/lane_id.h"
#include "wire/marker.h"

struct txn_ledger *log_ledger(const struct log *log)
{
    return log->producers == NULL ? NULL : log->producers->ledger;
}

void log_txn_wrote(struct log *log, const struct batch_header *h,
                   const void *batch)
{
    struct segment *active = log_active(log);
    struct aborted_txn aborted;
    struct why why;
    enum err err;

    if ((h->attributes & BATCH_CONTROL) != 0) {
        atomic_store(&log->txn.markers_end, batch_last_offset(h) + 1);
    }
    if (!log_txn_note(log_ledger(log), h, batch, segment_bytes(active),
                      &aborted)) {
        return;
    }
    err = segment_note_abort(active, &aborted, &why);
    err = err ? err : segment_aborts_write(active, &why);
    if (err && !file_err_passes(err)) {
        log_fail(log, &why);
    }
    if (aborted.last_offset >= atomic_load(&log->txn.aborts_end)) {
        atomic_store(&log->txn.aborts_end, aborted.last_offset + 1);
    }
}

void log_txn_count_aborts(struct log *log)
{
    int64_t end = atomic_load(&log->txn.aborts_end);

    for (uint32_t i = 0; i < log->segment_count; i++) {
        struct segment_aborts_summary it =
            segment_aborts_summary(log->segments[i]);

        end = MAX(end, it.doubt_from < INT64_MAX ? INT64_MAX : it.end);
    }
    atomic_store(&log->txn.aborts_end, end);
    if (log_ledger(log) != NULL) {
        atomic_store(&log->txn.markers_end, log_ledger(log)->markers_end);
    }
}

int64_t log_markers_end(const struct log *log)
{
    return atomic_load(&log->txn.markers_end);
}

/* ---- open transactions ---- */

static bool log_txn_is_of(int64_t producer_id, int64_t client_id)
{
    return client_id == LOG_ALL_CLIENTS ||
           lane_id_client(producer_id) == client_id;
}

void log_open_txns(const struct log *log, int64_t client_id,
                   struct open_txns *out)
{
    const struct txn_ledger *ledger = log_ledger(log);

    for (uint32_t i = 0; ledger != NULL && i < ledger->open.count; i++) {
        if (log_txn_is_of(ledger->open.items[i].producer_id, client_id)) {
            open_txns_add(out, &ledger->open.items[i]);
        }
    }
    for (struct list *node = log->queue.next; node != &log->queue;
         node = node->next) {
        const struct log_append *append = log_append_of(node);
        struct aborted_txn ended;
        struct batch_header h;

        if (batch_header_parse(append->batch, append->bytes, &h) ||
            h.producer_id < 0 || !log_txn_is_of(h.producer_id, client_id)) {
            continue;
        }
        if (batch_is_transactional_data(&h)) {
            (void)open_txns_note_data(out, h.producer_id, h.producer_epoch,
                                      h.base_offset);
        } else if ((h.attributes & BATCH_CONTROL) != 0) {
            (void)open_txns_note_marker(out, h.producer_id, h.base_offset,
                                        &ended);
        }
    }
}

/* ---- the last stable offset ---- */

int64_t log_stable_end(const struct log *log)
{
    int64_t stable = view_end_offset(&log->view.stable);

    return MAX(stable, log_local_start(log));
}

int64_t log_stable_holder(const struct log *log)
{
    return atomic_load_explicit(&log->txn.holder, memory_order_relaxed);
}

/* position: of the batch at offset, or 0. */
static struct view_mark log_txn_mark(struct log *log, int64_t offset,
                                     uint64_t position)
{
    uint32_t at = log->segment_count - 1;

    if (offset <= log_local_start(log)) {
        offset = log_local_start(log); /* readers get nothing */
        return (struct view_mark){.offset = offset, .base = offset};
    }
    if (position == 0) {
        return log_mark(log, offset);
    }
    while (log->segments[at]->base > offset) {
        at--;
    }
    return (struct view_mark){offset, log->segments[at]->base, position};
}

void log_show_stable(struct log *log, bool has_moved)
{
    struct txn_ledger *ledger = log_ledger(log);
    struct view_mark mark = view_visible(&log->view);
    uint64_t position = 0;
    int64_t first = INT64_MAX;

    if (ledger != NULL && txn_ledger_is_used(ledger)) {
        const struct open_txns *open = &ledger->open;

        txn_ledger_release(ledger, mark.offset);
        first = txn_ledger_first_unstable(ledger, &position);
        atomic_store_explicit(&log->txn.holder,
                              open->count > 0 &&
                                      open->items[0].first_offset == first
                                  ? open->items[0].producer_id
                                  : -1,
                              memory_order_relaxed);
    }
    if (!has_moved && MAX(MIN(first, mark.offset), log_local_start(log)) ==
                          view_end_offset(&log->view.stable)) {
        return;
    }
    view_end_set(&log->view.stable, first < mark.offset
                                        ? log_txn_mark(log, first, position)
                                        : mark);
}

/* ---- aborted transactions ---- */

enum err log_search_aborted(struct log *log, const struct view_list *list,
                            int64_t from, int64_t to, struct aborted_list *out)
{
    struct abort_search search = {.from = from, .to = to, .found = out};
    uint32_t changes = atomic_load(&log->txn.changes);
    int64_t end = atomic_load(&log->txn.aborts_end);

    if (from >= end || from >= to) {
        return ERR_NONE;
    }
    for (uint32_t at = view_list_floor(list, from);
         !search.is_complete && at < list->count &&
         list->segments[at]->base < end;
         at++) {
        enum err err = segment_aborts_search(list->segments[at], &search, NULL);

        if (err) {
            if (segment_aborts_summary(list->segments[at]).is_damaged) {
                log_rebuild_aborts(log);
            }
            return err;
        }
    }
    return changes % 2 == 0 && changes == atomic_load(&log->txn.changes)
               ? ERR_NONE
               : ERR_DAMAGED;
}

enum err log_find_aborted(struct log *log, int64_t from, int64_t to,
                          struct aborted_list *out)
{
    struct view_list *list;
    enum err err;

    if (from >= atomic_load(&log->txn.aborts_end)) {
        return ERR_NONE;
    }
    list = view_take(&log->view);
    err =
        list == NULL ? ERR_DISK : log_search_aborted(log, list, from, to, out);
    view_list_unref(list);
    return err;
}

/* A log does not remember damage that was deleted, so any deleted offset
 * counts. That is rare in an open transaction, which retention spares. */
bool log_may_lack_marker(struct log *log, int64_t offset)
{
    return offset < log_local_start(log) ||
           (log->replayed_damage &&
            log_damage_in(log, offset, log->end_offset, NULL));
}
