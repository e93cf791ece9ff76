/* restore_txn_core.c - see restore_txn_core.h. */
#include "tools/backup/restore_txn_core.h"

#include "metadata/model/mirror_core.h"
#include "wire/lane_id.h"

/* How many transactions the marker is ahead of the id; negative: behind. */
static int32_t restore_txns_distance(const struct transaction *known,
                                     const struct control_marker *marker)
{
    uint32_t ahead =
        ((uint32_t)marker->coordinator_epoch - (uint32_t)known->head.serial) &
        INT32_MAX;

    return ahead <= INT32_MAX / 2 ? (int32_t)ahead : -1;
}

/* Whether the marker was decided after the metadata was copied. The leader
 * epoch excludes the markers in a folder that Kafka wrote. A mirror's markers
 * keep the outcome that they have at its source. */
static bool restore_txns_is_late(const struct restore_txns *txns,
                                 const struct batch_header *h,
                                 const struct control_marker *marker)
{
    int64_t client = lane_id_client(h->producer_id);
    const struct transaction *known =
        transactions_find_producer(&txns->state->transactions, client);

    if (h->leader_epoch < txns->leader_epoch ||
        client >= MIRROR_PRODUCER_BITS ||
        txns->state->schema_version < STATE_SCHEMA_OF_FEATURES) {
        return false;
    }
    if (known == NULL) {
        return client >= txns->state->producer_id_next;
    }
    return restore_txns_distance(known, marker) >=
           (known->head.state == TXN_ONGOING ? 0 : 1);
}

/* The client's transaction, if it has committed in this partition but may lack
 * its markers. */
static const struct transaction *
restore_txns_find_committing(const struct restore_txns *txns, int64_t client)
{
    const struct transaction *known =
        transactions_find_producer(&txns->state->transactions, client);

    return known != NULL && known->head.state == TXN_PREPARE_COMMIT &&
                   known->head.writer.id == client &&
                   transactions_has_partition(known, txns->partition)
               ? known
               : NULL;
}

void restore_txns_continue(struct restore_txns *txns,
                           const struct tier_partition *tier)
{
    if (tier->spans_count == 0 || !tier_has_objects(tier)) {
        return;
    }
    txns->tier = tier;
    txns->end = tier->tiered_end;
    txns->last_epoch =
        tier_partition_at(tier, tier->objects.count - 1)->leader_epoch;
    for (int32_t i = 0; i < tier->spans_count; i++) {
        (void)open_txns_note_data(&txns->open, tier->spans[i].producer_id,
                                  tier->spans[i].producer_epoch, txns->end - 1);
    }
}

/* NULL: the transaction did not begin in the store. */
static const struct tier_span *
restore_txns_find_span(const struct restore_txns *txns,
                       const struct open_txn *open)
{
    const struct tier_partition *tier = txns->tier;

    for (int32_t i = 0; tier != NULL && i < tier->spans_count; i++) {
        if (tier->spans[i].producer_id == open->producer_id &&
            open->first_offset < tier->tiered_end) {
            return &tier->spans[i];
        }
    }
    return NULL;
}

void restore_txns_follow(struct restore_txns *txns,
                         const struct batch_header *h,
                         const struct control_marker *marker)
{
    int64_t client = lane_id_client(h->producer_id);
    const struct transaction *committing;
    struct aborted_txn ended;

    if (h->base_offset < txns->end) {
        return;
    }
    txns->end = batch_last_offset(h) + 1;
    txns->last_epoch = h->leader_epoch;
    if (batch_is_transactional_data(h)) {
        (void)open_txns_note_data(&txns->open, h->producer_id,
                                  h->producer_epoch, h->base_offset);
    }
    if (marker == NULL) {
        return;
    }
    (void)open_txns_note_marker(&txns->open, h->producer_id, h->base_offset,
                                &ended);
    committing = restore_txns_find_committing(txns, client);
    if (committing != NULL && restore_txns_distance(committing, marker) >= 0) {
        (void)open_txns_note_data(&txns->marked, client, 0, h->base_offset);
    }
}

bool restore_txns_is_next(const struct restore_txns *txns,
                          const struct open_txn *open)
{
    const struct open_txn *marked =
        open_txns_find(&txns->marked, lane_id_client(open->producer_id));

    return marked != NULL && open->first_offset > marked->first_offset;
}

void restore_txns_note(struct restore_txns *txns, uint8_t *batch,
                       const struct batch_header *h)
{
    struct control_marker marker;
    bool is_marker = marker_parse(batch, h, &marker);

    restore_txns_follow(txns, h, is_marker ? &marker : NULL);
    if (is_marker && marker.type == CONTROL_COMMIT &&
        restore_txns_is_late(txns, h, &marker)) {
        marker_set_type(batch, h, CONTROL_ABORT);
    }
}

bool restore_txns_close(struct restore_txns *txns, uint8_t out[MARKER_BYTES])
{
    struct control_marker marker = {.type = CONTROL_ABORT,
                                    .timestamp = txns->now_ms};
    const struct tier_span *span;
    struct aborted_txn ended;
    struct open_txn open;
    int64_t client;

    if (txns->open.count == 0) {
        return false;
    }
    open = txns->open.items[0];
    client = lane_id_client(open.producer_id);
    span = restore_txns_find_span(txns, &open);
    if (span != NULL) {
        marker.type = span->is_committed ? CONTROL_COMMIT : CONTROL_ABORT;
    } else if (!txns->is_incomplete &&
               restore_txns_find_committing(txns, client) != NULL &&
               !restore_txns_is_next(txns, &open)) {
        marker.type = CONTROL_COMMIT;
    }
    marker_write(out, open.producer_id, open.producer_epoch, &marker);
    batch_set_base_offset(out, txns->end);
    batch_set_leader_epoch(out, txns->last_epoch);
    (void)open_txns_note_marker(&txns->open, open.producer_id, txns->end++,
                                &ended);
    return true;
}

void restore_txns_fini(struct restore_txns *txns)
{
    open_txns_fini(&txns->open);
    open_txns_fini(&txns->marked);
}
