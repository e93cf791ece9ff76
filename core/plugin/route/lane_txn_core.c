/* lane_txn_core.c - the transaction of a client: how it begins and ends.
 *
 * All batches that a lane remembers of a client belong to client->serial. When
 * that transaction ends, only the client's epoch and next sequence remain. The
 * markers decide about the records, so the lane need not know the outcome. */
#include "plugin/route/lane_private.h"

#include "base/must.h"

/* The receipt may still reach the journal. The next leader drops it, because
 * its serial has no open gate. */
static void lane_txn_drop_writes(struct lane *lane,
                                 const struct lane_client *client)
{
    list_each(node, &lane->writes)
    {
        struct lane_journal_write *write =
            container_of(node, struct lane_journal_write, node);

        if (write->batch != NULL && write->batch->client == client) {
            write->batch = NULL;
            write->is_dropped = true;
        }
    }
}

/* The batch leaves its client. Like a batch without a producer id, it then
 * lives until the work on its bytes has ended. */
static void lane_txn_drop_batch(struct lane *lane, struct lane_batch *batch,
                                enum err err, struct lane_effects *out)
{
    lane_answer_all(lane, batch, err, out);
    list_remove(&batch->node);
    batch->client = NULL;
    batch->is_promised = false;
    if (batch->source == NULL) {
        lane_batch_free(batch);
        return;
    }
    if (batch->is_cutting) {
        batch->is_taken_back = true;
        return;
    }
    list_push(&lane->plain, &batch->node);
    if (batch->is_split) {
        batch->phase = LANE_KNOWN;
        lane_parts_withdraw(lane, batch);
    }
    lane_batch_follow(lane, batch, out);
}

void lane_txn_switch(struct lane *lane, struct lane_client *client,
                     int64_t serial, enum err err, struct lane_effects *out)
{
    if (!list_is_empty(&client->arriving)) {
        /* Nothing of these batches is stored, so their numbers are free. */
        client->next_sequence =
            lane_batch_of(client->arriving.next)->base_sequence;
        lane_client_cancel_behind(lane, client, &client->arriving, err, out);
    }
    if (client->receipts_writing > 0) {
        lane_txn_drop_writes(lane, client);
    }
    while (!list_is_empty(&client->batches)) {
        lane_txn_drop_batch(lane, lane_batch_of(client->batches.next), err,
                            out);
    }
    lane_client_begin_parts(client);
    client->batches_count = 0;
    client->live = 0;
    client->cutting = 0;
    client->receipts_writing = 0;
    client->wholes_unstored = 0;
    client->wholes_writing = 0;
    client->own_parts = 0;
    client->holes = 0;
    client->stored = (struct sequence_run){0};
    client->serial = serial;
    lane_client_file(lane, client);
}

enum err lane_txn_enter(struct lane *lane, struct lane_client *client,
                        int64_t serial, struct lane_effects *out)
{
    if (serial == client->serial) {
        return ERR_NONE;
    }
    if (serial == 0) {
        return ERR_INVALID_TXN_STATE;
    }
    lane_txn_switch(lane, client, serial, ERR_INVALID_TXN_STATE, out);
    return ERR_NONE;
}

void lane_gate_closed(struct lane *lane, int64_t producer_id, int64_t serial,
                      int16_t marker_epoch, struct lane_effects *out)
{
    struct lane_client *client = lane_client_find(lane, producer_id);

    must(serial != 0);
    if (client != NULL && client->serial == serial) {
        lane_txn_switch(lane, client, 0,
                        lane_gate_error(client->epoch, marker_epoch), out);
        /* Clients with open gates may have taken the lane over its limit. */
        lane_admit_shed(lane);
    }
}
