/* index_check_core.c - see index_check_core.h. */
#include "storage/offline/index_check_core.h"

static void index_check_fail(struct index_check *check, int64_t offset,
                             const char *fault)
{
    if (check->fault == NULL) {
        check->fault = fault;
        check->fault_offset = offset;
    }
}

/* Passes the entries whose markers lie below offset. */
static void index_check_pass(struct index_check *check, int64_t offset,
                             bool is_fault)
{
    for (; check->at < check->entries.count &&
           check->entries.items[check->at].last_offset < offset;
         check->at++) {
        if (is_fault) {
            index_check_fail(check, check->entries.items[check->at].last_offset,
                             "has an entry without an ABORT marker");
        }
    }
}

/* seen: the transaction as the batches show it; NULL: they show none. */
static bool index_check_fits(const struct index_check *check,
                             const struct aborted_txn *entry,
                             const struct aborted_txn *seen)
{
    bool is_exact = entry->first_offset >= check->complete_from;

    if (seen == NULL) {
        return !is_exact || entry->first_offset == entry->last_offset;
    }
    return entry->stable_offset <= seen->stable_offset &&
           (is_exact ? entry->first_offset == seen->first_offset
                     : entry->first_offset <= seen->first_offset);
}

static void index_check_marker(struct index_check *check,
                               const struct batch_header *marker,
                               enum control_type type)
{
    const struct aborted_txn *entry = check->at < check->entries.count
                                          ? &check->entries.items[check->at]
                                          : NULL;
    struct aborted_txn seen;
    bool is_seen = open_txns_note_marker(&check->open, marker->producer_id,
                                         marker->base_offset, &seen);

    if (type != CONTROL_ABORT) {
        return;
    }
    if (entry == NULL || entry->last_offset != marker->base_offset) {
        if (is_seen) {
            index_check_fail(check, marker->base_offset,
                             "lacks an aborted transaction");
        }
        return;
    }
    check->at++;
    if (entry->producer_id != marker->producer_id ||
        !index_check_fits(check, entry, is_seen ? &seen : NULL)) {
        index_check_fail(check, marker->base_offset,
                         "has a wrong entry for an aborted transaction");
    }
}

void index_check_note(struct index_check *check, const struct batch_header *h,
                      const struct control_marker *marker)
{
    int64_t end = batch_last_offset(h) + 1;

    if (h->base_offset != check->end || batch_stands_for_loss(h)) {
        check->complete_from = batch_stands_for_loss(h) ? end : h->base_offset;
    }
    check->end = end;
    index_check_pass(check, h->base_offset, true);
    if (batch_is_transactional_data(h)) {
        (void)open_txns_note_data(&check->open, h->producer_id,
                                  h->producer_epoch, h->base_offset);
    } else if (marker != NULL) {
        index_check_marker(check, h, marker->type);
    } else if ((h->attributes & BATCH_CONTROL) != 0) {
        index_check_skip(check, end); /* Kafka has left only its header */
    }
    index_check_pass(check, end, true);
}

void index_check_skip(struct index_check *check, int64_t offset)
{
    open_txns_fini(&check->open);
    index_check_pass(check, offset, false);
    check->end = check->complete_from = offset;
}

void index_check_end_entries(struct index_check *check)
{
    index_check_pass(check, INT64_MAX, true);
    aborted_list_fini(&check->entries);
    check->at = 0;
}

void index_check_fini(struct index_check *check)
{
    aborted_list_fini(&check->entries);
    open_txns_fini(&check->open);
    *check = (struct index_check){0};
}
