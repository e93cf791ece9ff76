/* fetch_aborted.c - the aborted transactions in the answer to a Fetch with
 * read_committed.
 *
 * They are listed by their first batch in the answer, which may be their
 * marker. Those without a batch come last. Most clients sort the list again,
 * but kafkajs takes at most one entry for each record, and shows aborted
 * records if it has not reached their entry. */
#include "server/api/fetch_private.h"

#include "storage/log/log_headers.h"
#include "storage/producer/aborted_set_core.h"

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
    struct log_headers walk;

    log_headers_init(&walk, &item->range);
    while ((size_t)item->listed_count + 1 < item->aborted.count) {
        const struct aborted_txn *txn;
        struct batch_header header;
        enum err err = log_headers_next(&walk, &header);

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
