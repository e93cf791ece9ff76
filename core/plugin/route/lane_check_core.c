/* lane_check_core.c - what holds in every state of a lane. */
#include "plugin/route/lane_private.h"

#include "base/must.h"

/* As counted in a batch, or in all batches of a client. */
struct lane_sums {
    int32_t live;
    int32_t cutting;
    int32_t receipts_writing;
    int32_t wholes_writing;
    int32_t wholes_unstored;
    int32_t own_parts;
    int32_t holes;
};

static void lane_check_parts(const struct lane *lane,
                             const struct lane_batch *batch,
                             struct lane_sums *sums)
{
    int32_t counts[LANE_PART_DONE + 1] = {0};
    int32_t missing = 0;
    int32_t presumed = 0;

    for (int32_t i = 0; i < batch->parts_count; i++) {
        const struct lane_part *part = &batch->states[i];
        bool is_moving = part->state == LANE_PART_HELD ||
                         part->state == LANE_PART_QUEUED ||
                         part->state == LANE_PART_SENT;

        must(part->batch == batch && part->index == i);
        must(!part->is_missing || part->state == LANE_PART_IDLE);
        must((part->node.place != 0) == (part->state == LANE_PART_QUEUED));
        must(batch->phase == LANE_KNOWN || part->state <= LANE_PART_HELD);
        must(part->presumed == LANE_PRESUMED_NOT ||
             (part->state == LANE_PART_IDLE && !part->is_missing));
        counts[part->state]++;
        presumed += part->presumed != LANE_PRESUMED_NOT ? 1 : 0;
        missing += part->is_missing ? 1 : 0;
        sums->own_parts += is_moving && lane_part_is_own(lane, part) ? 1 : 0;
    }
    must(batch->missing == missing && batch->presumed == presumed);
    must(batch->done == counts[LANE_PART_DONE]);
    must(batch->there == counts[LANE_PART_THERE]);
    must(batch->moving == counts[LANE_PART_HELD] + counts[LANE_PART_QUEUED] +
                              counts[LANE_PART_SENT]);
    must(batch->moving + batch->there == 0 || batch->source != NULL);
}

static void lane_check_batch(const struct lane *lane,
                             const struct lane_client *client,
                             const struct lane_batch *batch,
                             struct lane_sums *sums)
{
    must(batch->client == client && !batch->is_taken_back);
    must(batch->epoch <= client->epoch);
    must(list_is_empty(&batch->waiting) || batch->source != NULL);
    sums->live += batch->source != NULL ? 1 : 0;
    sums->cutting += batch->is_cutting ? 1 : 0;
    sums->holes += batch->holes;
    must(batch->holes == (batch->epoch == client->epoch && !batch->is_cutting
                              ? batch->missing
                              : 0));
    if (batch->is_split) {
        sums->receipts_writing += batch->phase == LANE_WRITING ? 1 : 0;
    } else {
        sums->wholes_writing += batch->phase == LANE_WRITING ? 1 : 0;
        sums->wholes_unstored +=
            batch->phase >= LANE_WRITING && !batch->is_stored ? 1 : 0;
    }
    lane_check_parts(lane, batch, sums);
}

/* Invariant 1, over both lists. */
static void lane_check_order(const struct lane_client *client)
{
    const struct lane_batch *last = NULL;
    const struct list *lists[] = {&client->batches, &client->arriving};

    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        list_each(node, lists[i])
        {
            const struct lane_batch *batch = lane_batch_of(node);

            must((i == 0) == (batch->phase >= LANE_WRITING));
            must(last == NULL || last->epoch < batch->epoch ||
                 (last->epoch == batch->epoch &&
                  lane_is_before(last->base_sequence, batch->base_sequence)));
            last = batch;
        }
    }
    must(last == NULL || last->epoch < client->epoch ||
         !lane_is_before(client->next_sequence,
                         batch_sequence_add(last->base_sequence, last->count)));
}

static void lane_check_client(const struct lane *lane,
                              const struct lane_client *client)
{
    struct lane_sums sums = {0};
    int32_t count = 0;

    list_each(node, &client->batches)
    {
        lane_check_batch(lane, client, lane_batch_of(node), &sums);
        count++;
    }
    must(client->batches_count == count);
    list_each(node, &client->arriving)
    {
        lane_check_batch(lane, client, lane_batch_of(node), &sums);
    }
    must(client->live == sums.live && client->cutting == sums.cutting);
    must((client->live == 0 && client->serial == 0) ==
         !list_is_empty(&client->idle));
    must(client->receipts_writing == sums.receipts_writing);
    must(client->wholes_writing == sums.wholes_writing);
    must(client->wholes_unstored == sums.wholes_unstored);
    must(client->own_parts == sums.own_parts);
    must(client->holes == sums.holes);
    must(sums.wholes_unstored == 0 || sums.receipts_writing == 0);
    lane_check_order(client);
}

void lane_check(const struct lane *lane)
{
    struct str key;
    void *value;
    size_t at = 0;
    uint64_t bytes = 0;
    int64_t pairs = 0;

    while (map_next(&lane->clients, &at, &key, &value)) {
        const struct lane_client *client = value;

        lane_check_client(lane, client);
        pairs += client->pairs;
    }
    must(lane->pairs == pairs);
    list_each(node, &lane->requests)
    {
        bytes += container_of(node, struct lane_request, node)->bytes;
    }
    must(lane->bytes == bytes);
    list_each(node, &lane->plain)
    {
        must(lane_batch_of(node)->source != NULL);
    }
}
