/* lane_resend_core.c - batches that a client sends again in a new epoch.
 *
 * After a rejection or a delivery time-out, librdkafka and Java take a new
 * epoch, and give their unconfirmed batches new sequences. The lane recognizes
 * such a batch by its checksum, and begins it with only the parts that its
 * homes lack.
 *
 * Two different batches can have the same records. So the lane keeps only
 * batches of which it knows that no leader has confirmed them. It keeps them in
 * memory only: a new leader does not know those of an earlier epoch. */
#include "plugin/route/lane_private.h"

#include "base/arena.h"
#include "base/mem.h"

enum { LANE_RESENDS_MAX = 2 * LANE_DEPTH }; /* of a client */

/* The log does not tell the checksum of a whole batch. */
static bool lane_resend_may_be(const struct lane_batch *batch,
                               const struct lane_request *request)
{
    return batch->count == request->count &&
           (batch->records_crc == request->records_crc ||
            (batch->records_crc == 0 && !batch->is_split));
}

/* Whether the client may begin its new epoch with a batch of the present one.
 * It resends from its oldest open batch, so otherwise it has given all up. */
static bool lane_resend_is_expected(const struct lane_client *client,
                                    const struct lane_request *request)
{
    list_each(node, &client->batches)
    {
        if (lane_batch_of(node)->epoch == client->epoch &&
            lane_resend_may_be(lane_batch_of(node), request)) {
            return true;
        }
    }
    return false;
}

/* Returns whether the lane knows which parts of the batch are stored, and asks
 * the homes if not. A part that the lane gave up may have arrived. */
static bool lane_resend_settle(struct lane *lane, struct lane_batch *batch,
                               struct lane_effects *out)
{
    if (batch->is_stored) {
        return true;
    }
    for (int32_t i = 0; i < batch->parts_count && !batch->is_doubted; i++) {
        if (batch->states[i].is_missing) {
            lane_part_presume(lane, &batch->states[i], LANE_PRESUMED_NOT);
        }
    }
    batch->is_doubted = batch->is_split;
    if (batch->source != NULL) {
        return false;
    }
    lane_probe_batch(lane, batch, out);
    return batch->done + batch->missing + batch->presumed == batch->parts_count;
}

static void lane_resend_drop(struct lane_client *client,
                             struct lane_batch *batch)
{
    client->resends_count--;
    lane_batch_free(batch);
}

void lane_resend_forget(struct lane_client *client)
{
    list_each_safe(node, &client->resends)
    {
        lane_resend_drop(client, lane_batch_of(node));
    }
}

void lane_resend_keep(struct lane_client *client,
                      const struct lane_batch *batch)
{
    struct lane_batch *rest = MEM_NEW(struct lane_batch);
    struct arena arena = {0};
    struct receipt_part *parts =
        arena_array(&arena, (size_t)batch->parts_count, sizeof(*parts));
    int32_t count = 0;

    for (int32_t i = 0; i < batch->parts_count; i++) {
        if (!batch->parts[i].is_stored) {
            parts[count++] = batch->parts[i];
        }
    }
    rest->count = batch->count;
    rest->records_crc = batch->records_crc;
    rest->generation = batch->generation;
    rest->is_split = true;
    rest->is_resent = true;
    lane_parts_set(rest, parts, count);
    lane_batch_set_memo(rest, (struct str){batch->memo, batch->memo_bytes});
    arena_reset(&arena);
    if (client->resends_count == LANE_RESENDS_MAX) {
        lane_resend_drop(client, lane_batch_of(client->resends.next));
    }
    list_push(&client->resends, &rest->node);
    client->resends_count++;
}

/* The first of the batches that no leader has confirmed. Answers come in order,
 * so a success confirms all earlier batches, and an earlier leader has
 * confirmed no batch behind a missing part. */
static const struct list *lane_resend_first(const struct lane_client *client)
{
    const struct list *first = &client->batches;

    for (struct list *node = client->batches.prev; node != &client->batches;
         node = node->prev) {
        const struct lane_batch *batch = lane_batch_of(node);

        if (batch->epoch != client->epoch || batch->is_promised) {
            break;
        }
        if (!batch->is_inherited || batch->missing > 0) {
            first = node;
        }
    }
    return first;
}

enum err lane_resend_prepare(struct lane *lane, struct lane_client *client,
                             const struct lane_request *request,
                             struct lane_effects *out)
{
    bool is_settled = true;

    if (request->records_crc == 0 || request->serial != 0 ||
        !lane_resend_is_expected(client, request)) {
        return ERR_NONE;
    }
    list_each(node, &client->batches)
    {
        if (lane_batch_of(node)->epoch == client->epoch) {
            is_settled &= lane_resend_settle(lane, lane_batch_of(node), out);
        }
    }
    if (!is_settled) {
        return ERR_NOT_LEADER_OR_FOLLOWER;
    }
    for (const struct list *node = lane_resend_first(client);
         node != &client->batches; node = node->next) {
        const struct lane_batch *batch =
            container_of(node, const struct lane_batch, node);

        if (batch->records_crc != 0) {
            lane_resend_keep(client, batch);
        }
    }
    return ERR_NONE;
}

void lane_resend_begin(struct lane_client *client)
{
    const struct list *lists[] = {&client->batches, &client->arriving,
                                  &client->resends};

    client->resends_end = 0;
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        list_each(node, lists[i])
        {
            client->resends_end += lane_batch_of(node)->count;
        }
    }
}

struct lane_batch *lane_resend_take(struct lane_client *client,
                                    const struct lane_request *request)
{
    if (request->base_sequence >= client->resends_end || request->serial != 0) {
        lane_resend_forget(client);
    }
    list_each(node, &client->resends)
    {
        struct lane_batch *rest = lane_batch_of(node);

        if (lane_resend_may_be(rest, request)) {
            list_remove(node);
            client->resends_count--;
            return rest;
        }
    }
    return NULL;
}
