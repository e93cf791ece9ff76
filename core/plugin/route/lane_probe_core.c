/* lane_probe_core.c - asks homes about the parts that an earlier leader sent.
 *
 * The journal says which parts exist, but not which have arrived. A client
 * never repeats a batch that was acknowledged, so its later batches would wait
 * for ever if the lane did not ask. The lane asks only when a request waits, or
 * before its topic changes its partitioning.
 *
 * "Stored" is final. "Missing" is not: the earlier leader may still deliver the
 * part and acknowledge its batch. So each later request asks again. */
#include "plugin/route/lane_private.h"

#include "wire/lane_id.h"

/* Retries of a batch with none of an earlier batch between them. */
enum { LANE_RETRIES_ALONE = 5 };

static bool lane_part_is_unknown(const struct lane_part *part)
{
    return part->state == LANE_PART_IDLE && !part->is_missing &&
           part->presumed == LANE_PRESUMED_NOT;
}

static bool lane_batch_is_in_doubt(const struct lane_batch *batch)
{
    return batch->is_doubted && !batch->is_stored && !batch->is_cutting &&
           batch->epoch == batch->client->epoch;
}

void lane_probe_again(struct lane *lane, struct lane_client *client,
                      const struct lane_request *request)
{
    list_each(node, &client->batches)
    {
        struct lane_batch *batch = lane_batch_of(node);

        if (!lane_batch_is_in_doubt(batch) ||
            batch->epoch != request->producer_epoch ||
            !lane_is_before(batch->base_sequence, request->base_sequence)) {
            continue;
        }
        for (int32_t i = 0; i < batch->parts_count; i++) {
            struct lane_stream *stream =
                lane_stream_find(client, batch->parts[i].home);

            if (batch->states[i].is_missing) {
                lane_part_presume(lane, &batch->states[i], LANE_PRESUMED_NOT);
            }
            if (stream->probe == LANE_PROBE_UNDER_WAY) {
                stream->probe = LANE_PROBE_OUTDATED;
            }
        }
    }
}

static void lane_probe_give_up(struct lane *lane, struct lane_batch *batch)
{
    for (int32_t i = 0; i < batch->parts_count; i++) {
        if (batch->states[i].state == LANE_PART_IDLE && !batch->is_cutting) {
            lane_part_presume(lane, &batch->states[i], LANE_PRESUMED_FORGOTTEN);
        }
    }
}

/* Clients retry from their oldest open batch. A batch that is left out has
 * failed at the client, or its home has lost a committed part. Either way no
 * retry brings its parts, and clients without a time-out would wait for ever.
 * A transaction has a time-out, and must not commit without those parts. */
void lane_probe_count_retry(struct lane *lane, struct lane_batch *batch)
{
    struct list *batches = &batch->client->batches;
    bool is_earlier = true;

    if (batch->phase != LANE_KNOWN || lane_batch_is_in_txn(batch)) {
        return;
    }
    batch->retries = MIN(batch->retries + 1, (int32_t)LANE_RETRIES_ALONE);
    list_each(node, batches)
    {
        struct lane_batch *other = lane_batch_of(node);

        if (other == batch) {
            is_earlier = false;
        } else if (!is_earlier) {
            other->retries = 0;
        } else if (batch->retries == LANE_RETRIES_ALONE) {
            lane_probe_give_up(lane, other);
        }
    }
}

static void lane_probe_home(struct lane *lane, struct lane_client *client,
                            struct receipt_home address,
                            struct lane_effects *out)
{
    struct lane_stream *stream = lane_stream_find(client, address);
    struct lane_home *home = lane_home_put(lane, address);
    struct lane_effect *effect;

    if (stream->probe != LANE_PROBE_NONE) {
        return;
    }
    if (home->is_busy) {
        home->owes_probes = true;
        return;
    }
    stream->probe = LANE_PROBE_UNDER_WAY;
    effect = lane_effect(out, LANE_PROBE, NULL);
    effect->home = address;
    effect->producer_id = lane_id_of(lane->options.partition, client->id);
}

/* The end of the batches that hold up a request of the client. */
static const struct list *lane_probe_end(const struct lane_client *client)
{
    const struct list *end = client->batches.prev;

    if (!list_is_empty(&client->arriving)) {
        return &client->batches;
    }
    while (end != client->batches.next &&
           list_is_empty(
               &container_of(end, const struct lane_batch, node)->waiting)) {
        end = end->prev;
    }
    return end;
}

void lane_probe_batch(struct lane *lane, const struct lane_batch *batch,
                      struct lane_effects *out)
{
    for (int32_t i = 0; lane_batch_is_in_doubt(batch) && i < batch->parts_count;
         i++) {
        if (lane_part_is_unknown(&batch->states[i])) {
            lane_probe_home(lane, batch->client, batch->parts[i].home, out);
        }
    }
}

void lane_probe_client(struct lane *lane, struct lane_client *client,
                       struct lane_effects *out)
{
    const struct list *end = lane_probe_end(client);

    for (struct list *node = client->batches.next; node != end;
         node = node->next) {
        lane_probe_batch(lane, lane_batch_of(node), out);
    }
}

bool lane_probe_all(struct lane *lane, int64_t since_ms,
                    struct lane_effects *out)
{
    bool lacks_parts = false;
    struct str id;
    void *found;

    for (size_t at = 0; map_next(&lane->clients, &at, &id, &found);) {
        struct lane_client *client = found;

        /* Their parts must not follow a change of the partitioning. */
        lane_resend_forget(client);
        list_each(node, &client->batches)
        {
            const struct lane_batch *batch = lane_batch_of(node);

            if (batch->is_split && batch->source == NULL &&
                batch->epoch == client->epoch &&
                batch->append_time_ms > since_ms &&
                !lane_batch_is_settled(batch)) {
                lacks_parts = true;
                lane_probe_batch(lane, batch, out);
            }
        }
    }
    return lacks_parts;
}

void lane_probe_resume(struct lane *lane, struct lane_home *home,
                       struct lane_effects *out)
{
    if (!home->owes_probes) {
        return;
    }
    home->owes_probes = false;
    list_each(node, &lane->requests)
    {
        const struct lane_request *request =
            container_of(node, struct lane_request, node);

        if (request->batch->client != NULL) {
            lane_probe_client(lane, request->batch->client, out);
        }
    }
}

/* Whether the home had a part of this stream: its numbers count from 0, and all
 * parts before the oldest remembered one are stored. */
static bool lane_probe_knew_client(const struct lane_client *client,
                                   const struct receipt_part *like)
{
    list_each(node, &client->batches)
    {
        const struct lane_batch *batch = lane_batch_of(node);
        const struct lane_part *part = lane_part_beside(batch, like);

        if (part != NULL) {
            return part->state == LANE_PART_DONE ||
                   batch->parts[part->index].sequence > 0;
        }
    }
    return false;
}

/* Whether a part counts as stored although the home did not confirm it. A batch
 * that the client has repeated is probably not acknowledged, so only a deleted
 * home excuses its part. The same holds in a transaction, whose parts no home
 * forgets. */
static enum lane_presumed lane_probe_presume(const struct lane_part *part,
                                             const struct lane_probe *probe)
{
    const struct lane_batch *batch = part->batch;

    if (probe->result == LANE_PROBE_DELETED) {
        return LANE_PRESUMED_FORGOTTEN;
    }
    if (batch->was_repeated || lane_batch_is_in_txn(batch)) {
        return LANE_PRESUMED_NOT;
    }
    if (probe->result == LANE_PROBE_UNSUPPORTED) {
        return LANE_PRESUMED_UNASKED;
    }
    if (probe->epoch >= 0) {
        return LANE_PRESUMED_NOT;
    }
    if (batch->append_time_ms <= probe->since_ms) {
        return LANE_PRESUMED_FORGOTTEN;
    }
    /* The home has lost its state, or the id expired before this part came. */
    return lane_probe_knew_client(batch->client, &batch->parts[part->index])
               ? LANE_PRESUMED_UNASKED
               : LANE_PRESUMED_NOT;
}

/* Just after a refusal, the client may be about to repeat the batch. So a part
 * that its home does not confirm counts as stored only later. Returns whether
 * that is why it is missing. */
static bool lane_probe_resolve(struct lane *lane, struct lane_part *part,
                               const struct lane_probe *probe, bool is_outdated)
{
    const struct receipt_part *numbers = &part->batch->parts[part->index];
    enum lane_presumed presumed = lane_probe_presume(part, probe);
    bool is_too_early =
        probe->result == LANE_PROBE_ANSWERED && part->batch->client->is_wary;

    if (probe->result == LANE_PROBE_ANSWERED &&
        probe->epoch == numbers->epoch &&
        !lane_is_before(probe->last_sequence, numbers->sequence)) {
        lane_part_finish(lane, part);
    } else if (presumed != LANE_PRESUMED_NOT && !is_too_early) {
        lane_part_presume(lane, part, presumed);
    } else if (!is_outdated) {
        lane_part_miss(lane, part);
        return presumed != LANE_PRESUMED_NOT;
    }
    return false;
}

static void lane_probe_apply(struct lane *lane, struct lane_client *client,
                             struct receipt_home home,
                             const struct lane_probe *probe, bool is_outdated,
                             struct lane_effects *out)
{
    bool must_retry = false;

    list_each(node, &client->batches)
    {
        struct lane_batch *batch = lane_batch_of(node);

        for (int32_t i = 0;
             lane_batch_is_in_doubt(batch) && i < batch->parts_count; i++) {
            if (lane_part_is_unknown(&batch->states[i]) &&
                receipt_home_eq(batch->parts[i].home, home)) {
                must_retry |= lane_probe_resolve(lane, &batch->states[i], probe,
                                                 is_outdated);
            }
        }
    }
    if (must_retry && !list_is_empty(&client->arriving)) {
        lane_client_take_back(lane, lane_batch_of(client->arriving.next),
                              ERR_NOT_LEADER_OR_FOLLOWER, out);
    }
}

void lane_probed(struct lane *lane, int64_t producer_id,
                 struct receipt_home home, const struct lane_probe *probe,
                 struct lane_effects *out)
{
    struct lane_client *client =
        lane_client_find(lane, lane_id_client(producer_id));
    struct lane_stream *stream =
        client == NULL ? NULL : lane_stream_find(client, home);

    if (probe->result == LANE_PROBE_BUSY) {
        lane_home_put(lane, home)->is_busy = true;
    }
    if (stream == NULL || stream->probe == LANE_PROBE_NONE) {
        return; /* the client was forgotten, or has a new epoch */
    }
    if (probe->result != LANE_PROBE_BUSY) {
        lane_probe_apply(lane, client, home, probe,
                         stream->probe == LANE_PROBE_OUTDATED, out);
    }
    stream->probe = LANE_PROBE_NONE;
    lane_client_follow(lane, client, out);
}
