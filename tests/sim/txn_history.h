/* txn_history.h - a plain model of a log's transactions: the list of its
 * transactional batches and markers. Each question walks the whole list. */
#ifndef SIM_TXN_HISTORY_H
#define SIM_TXN_HISTORY_H

#include "base/mem.h"
#include "storage/log/log_txn.h"
#include "wire/marker.h"
#include <stdio.h>

enum { TXN_HISTORY_MAX = 1 << 13 };

enum txn_kind { TXN_DATA, TXN_COMMIT, TXN_ABORT };

struct txn_event {
    int64_t offset;
    int64_t producer_id;
    enum txn_kind kind;
    int16_t epoch;
    int32_t sequence; /* of its first record */
    int32_t count;
};

struct txn_history {
    struct txn_event events[TXN_HISTORY_MAX]; /* by offset */
    int count;
    int64_t known_from; /* it lacks the events below this offset */
    char wrong[200];
};

static inline void txn_history_cut(struct txn_history *history, int64_t end)
{
    while (history->count > 0 &&
           history->events[history->count - 1].offset >= end) {
        history->count--;
    }
}

/* The marker that ends the batch at this place; NULL: it is open. */
static inline const struct txn_event *
txn_history_marker(const struct txn_history *history, int at)
{
    for (int i = at + 1; i < history->count; i++) {
        if (history->events[i].kind != TXN_DATA &&
            history->events[i].producer_id == history->events[at].producer_id) {
            return &history->events[i];
        }
    }
    return NULL;
}

/* The first batch whose marker is not below `decided`, within the log. */
static inline int64_t txn_history_stable(const struct txn_history *history,
                                         const struct log *log, int64_t decided)
{
    int64_t stable = log_visible_end(log);

    for (int i = 0; i < history->count && history->events[i].offset < stable;
         i++) {
        const struct txn_event *marker = txn_history_marker(history, i);

        if (history->events[i].kind == TXN_DATA &&
            (marker == NULL || marker->offset >= decided)) {
            stable = history->events[i].offset;
        }
    }
    return MAX(stable, log_local_start(log));
}

#define TXN_WRONG(history, ...)                                                \
    ((void)snprintf((history)->wrong, sizeof((history)->wrong), __VA_ARGS__),  \
     false)

static inline bool txn_history_check_open(struct txn_history *history,
                                          const struct open_txns *found)
{
    struct open_txns open = {0};
    bool is_right = true;

    for (int i = 0; i < history->count; i++) {
        const struct txn_event *it = &history->events[i];

        if (it->kind == TXN_DATA && txn_history_marker(history, i) == NULL) {
            (void)open_txns_note_data(&open, it->producer_id, it->epoch,
                                      it->offset);
        }
    }
    for (uint32_t i = 0; i < open.count + found->count; i++) {
        int64_t id = i < open.count ? open.items[i].producer_id
                                    : found->items[i - open.count].producer_id;
        const struct open_txn *a = open_txns_find(&open, id);
        const struct open_txn *b = open_txns_find(found, id);
        long long wanted = a == NULL ? -1 : a->first_offset;
        long long got = b == NULL ? -1 : b->first_offset;

        if (wanted != got && (got < 0 || got >= history->known_from)) {
            is_right =
                TXN_WRONG(history, "producer %lld is open since %lld, not %lld",
                          (long long)id, got, wanted);
        }
    }
    open_txns_fini(&open);
    return is_right;
}

/* Whether a consumer with this list would treat the batch as it should. */
static inline bool txn_history_check_batch(struct txn_history *history,
                                           const struct aborted_list *aborted,
                                           const struct batch_header *h)
{
    const struct txn_event *marker;
    bool is_hidden = false;
    int at = 0;

    while (at < history->count && history->events[at].offset < h->base_offset) {
        at++;
    }
    marker = txn_history_marker(history, at);
    for (size_t i = 0; i < aborted->count; i++) {
        is_hidden =
            is_hidden || (aborted->items[i].producer_id == h->producer_id &&
                          aborted_overlaps(&aborted->items[i], h->base_offset,
                                           h->base_offset + 1));
    }
    if (marker == NULL || is_hidden != (marker->kind == TXN_ABORT)) {
        return TXN_WRONG(history, "the %s batch at %lld is %s",
                         marker == NULL ? "open"
                         : is_hidden    ? "committed"
                                        : "aborted",
                         (long long)h->base_offset,
                         is_hidden ? "hidden" : "shown");
    }
    return true;
}

/* Whether no batch lies between the offset and the last stable one. */
static inline bool txn_history_is_gap(struct log *log, int64_t offset)
{
    struct log_cursor cursor = {0};
    struct log_range range;
    uint8_t *bytes;
    bool is_gap;
    enum err err = log_read(log, offset, 1, true, &range);

    /* Compaction may have left a gap that ends behind the visible end. */
    if (!err && range.bytes == 0) {
        err = log_read_written(log, offset, 1, &cursor, &range);
    }
    if (err || range.bytes == 0) {
        return false;
    }
    bytes = mem_alloc(range.bytes);
    is_gap = !log_range_read(&range, bytes, NULL) &&
             bytes_get_i64(bytes) >= log_stable_end(log);
    log_range_unpin(&range);
    mem_free(bytes);
    return is_gap;
}

/* One fetch of a committed reader; moves *offset. */
static inline bool txn_history_fetch(struct txn_history *history,
                                     struct log *log, int64_t *offset,
                                     uint32_t max_bytes)
{
    struct aborted_list aborted = {0};
    struct log_range range;
    struct batch_header h;
    enum err err =
        log_read_stable(log, *offset, max_bytes, true, &range, &aborted);
    char *bytes = mem_alloc(range.bytes + 1);
    bool is_right = true;

    err = err ? err : log_range_read(&range, bytes, NULL);
    if (!err && range.bytes == 0 && txn_history_is_gap(log, *offset)) {
        *offset = log_stable_end(log);
    } else if (err || range.bytes == 0) {
        is_right =
            TXN_WRONG(history, "cannot read committed records at %lld: %s",
                      (long long)*offset, err_name(err));
    }
    for (size_t at = 0;
         is_right && !batch_parse(bytes + at, range.bytes - at, &h);
         at += (size_t)h.bytes) {
        if (h.base_offset >= log_stable_end(log)) {
            is_right = TXN_WRONG(history, "offset %lld is not stable",
                                 (long long)h.base_offset);
        } else if (batch_is_transactional_data(&h) && h.record_count > 0) {
            is_right = txn_history_check_batch(history, &aborted, &h);
        }
        *offset = batch_last_offset(&h) + 1;
    }
    log_range_unpin(&range);
    aborted_list_fini(&aborted);
    mem_free(bytes);
    return is_right;
}

/* Compares the log with the history. False: history->wrong says how they
 * differ. decided: the highest high watermark so far, which a start may know.
 */
static inline bool txn_history_check(struct txn_history *history,
                                     struct log *log, int64_t decided,
                                     uint32_t max_bytes)
{
    int64_t visible = log_visible_end(log);
    int64_t stable = log_stable_end(log);
    int64_t offset = log_local_start(log);
    int64_t low = txn_history_stable(history, log, visible);
    int64_t high = txn_history_stable(history, log, MAX(decided, visible));
    struct open_txns open = {0};
    bool is_right;

    log_open_txns(log, LOG_ALL_CLIENTS, &open);
    is_right = txn_history_check_open(history, &open);
    open_txns_fini(&open);
    if (is_right &&
        (stable > high || (stable < low && stable > history->known_from))) {
        return TXN_WRONG(history, "the last stable offset is %lld, not %lld",
                         (long long)stable, (long long)high);
    }
    while (is_right && offset < stable) {
        is_right = txn_history_fetch(history, log, &offset, max_bytes);
    }
    return is_right;
}

#endif
