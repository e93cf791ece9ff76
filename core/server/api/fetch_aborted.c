/* fetch_aborted.c - the aborted transactions in the answer to a Fetch with
 * read_committed.
 *
 * They are listed by their first batch in the answer, which may be their
 * marker. Those without a batch come last. Most clients sort the list again,
 * but kafkajs takes at most one entry for each record, and shows aborted
 * records if it has not reached their entry. */
#include "server/api/fetch_private.h"

#include "storage/producer/aborted_set_core.h"

enum { FETCH_WINDOW_BYTES = 4096 };

/* Reads the headers of a range, and little of the records between them. */
struct fetch_walk {
    const struct log_range *range;
    uint32_t next;  /* of the next batch, in the range */
    uint32_t from;  /* the window has the bytes from here ... */
    uint32_t until; /* ... to here */
    uint8_t window[FETCH_WINDOW_BYTES];
};

/* Errors: ERR_NOT_FOUND (no whole batch is left), ERR_DAMAGED, ERR_DISK. */
static enum err fetch_walk_next(struct fetch_walk *walk,
                                struct batch_header *out)
{
    uint32_t left = walk->range->bytes - walk->next;
    enum err err;

    if (left < BATCH_HEADER_BYTES) {
        return ERR_NOT_FOUND;
    }
    if (walk->next + BATCH_HEADER_BYTES > walk->until) {
        struct log_range part = *walk->range;

        part.position += walk->next;
        part.bytes = MIN(left, (uint32_t)sizeof(walk->window));
        if (log_range_read(&part, walk->window, NULL)) {
            return ERR_DISK;
        }
        walk->from = walk->next;
        walk->until = walk->next + part.bytes;
    }
    err =
        batch_header_parse(walk->window + (walk->next - walk->from), left, out);
    if (err) {
        return err == ERR_TORN ? ERR_NOT_FOUND : ERR_DAMAGED;
    }
    walk->next += (uint32_t)out->bytes;
    return ERR_NONE;
}

/* is_listed: parallel to the item's sorted list. */
static void fetch_aborted_list(struct fetch_item *item,
                               const struct aborted_txn *txn, bool *is_listed)
{
    size_t at = (size_t)(txn - item->aborted.items);

    if (!is_listed[at]) {
        is_listed[at] = true;
        item->listed[item->listed_count++] =
            (struct fetch_response_aborted_transaction){txn->producer_id,
                                                        txn->first_offset};
    }
}

/* Lists the transactions that have a batch in the range, in that order. */
static enum err fetch_aborted_walk(struct fetch_item *item, bool *is_listed)
{
    struct fetch_walk walk = {.range = &item->range};

    while ((size_t)item->listed_count + 1 < item->aborted.count) {
        const struct aborted_txn *txn;
        struct batch_header header;
        enum err err = fetch_walk_next(&walk, &header);

        if (err) {
            return err == ERR_NOT_FOUND ? ERR_NONE : err;
        }
        txn = aborted_set_find(&item->aborted, header.producer_id,
                               header.base_offset);
        if (txn != NULL && header.record_count > 0) {
            fetch_aborted_list(item, txn, is_listed);
        }
    }
    return ERR_NONE;
}

enum err fetch_aborted_order(struct fetch_item *item)
{
    struct arena *arena = item->fetch->r->arena;
    struct aborted_list *aborted = &item->aborted;
    bool *is_listed;
    enum err err;

    item->listed_count = 0;
    if (aborted->count == 0) {
        return ERR_NONE;
    }
    aborted_set_sort(aborted);
    item->listed = arena_array(arena, aborted->count, sizeof(*item->listed));
    is_listed = arena_array(arena, aborted->count, sizeof(*is_listed));
    err = fetch_aborted_walk(item, is_listed);
    for (size_t i = 0; i < aborted->count; i++) {
        fetch_aborted_list(item, &aborted->items[i], is_listed);
    }
    return err;
}
