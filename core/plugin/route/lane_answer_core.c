/* lane_answer_core.c - when a request is answered, and when it is released.
 *
 * librdkafka takes the success of a batch as proof that all earlier ones are
 * stored, and never repeats them. So a batch succeeds only after the client's
 * earlier batches of its epoch. */
#include "plugin/route/lane_private.h"

#include "base/must.h"

/* How far a batch is from success. A row of batches is as far as its worst. */
enum lane_progress {
    LANE_PROGRESS_STORED,
    LANE_PROGRESS_WRITTEN, /* in all its logs, but not committed */
    LANE_PROGRESS_PENDING,
    LANE_PROGRESS_STALLED, /* it lacks a part that only a retry can bring */
};

static enum lane_progress lane_batch_progress(const struct lane_batch *batch)
{
    if (batch->is_stored) {
        return LANE_PROGRESS_STORED;
    }
    if (batch->phase != LANE_KNOWN || batch->is_cutting) {
        return LANE_PROGRESS_PENDING;
    }
    if (batch->missing > 0) {
        return LANE_PROGRESS_STALLED;
    }
    return batch->there + batch->done == batch->parts_count
               ? LANE_PROGRESS_WRITTEN
               : LANE_PROGRESS_PENDING;
}

bool lane_batch_is_settled(const struct lane_batch *batch)
{
    return batch->is_stored || batch->has_failed ||
           (batch->presumed > 0 && !batch->is_cutting &&
            batch->done + batch->presumed == batch->parts_count);
}

void lane_release(struct lane *lane, struct lane_request *request,
                  struct lane_effects *out)
{
    lane->bytes -= request->bytes;
    list_remove(&request->node);
    lane_effect(out, LANE_RELEASE, request);
}

void lane_unwait(struct lane *lane, struct lane_request *request,
                 struct lane_effects *out)
{
    struct lane_batch *batch = request->batch;

    request->is_answered = true;
    list_remove(&request->waiting);
    if (batch == NULL || batch->source != request) {
        lane_release(lane, request, out);
    }
}

void lane_answer(struct lane *lane, struct lane_request *request, enum err err,
                 struct lane_effects *out)
{
    struct lane_effect *effect = lane_effect(out, LANE_ANSWER, request);
    struct lane_batch *batch = request->batch;

    effect->err = err;
    if (err == ERR_NONE) {
        effect->moved = batch->is_split;
        effect->offset = batch->offset;
        effect->append_time_ms = batch->append_time_ms;
        batch->is_promised = true;
    }
    lane_unwait(lane, request, out);
}

void lane_answer_all(struct lane *lane, struct lane_batch *batch, enum err err,
                     struct lane_effects *out)
{
    while (!list_is_empty(&batch->waiting)) {
        lane_answer(
            lane,
            container_of(batch->waiting.next, struct lane_request, waiting),
            err, out);
    }
}

/* Answers the requests that only want the batch written. */
static void lane_answer_written(struct lane *lane, struct lane_batch *batch,
                                struct lane_effects *out)
{
    list_each_safe(node, &batch->waiting)
    {
        struct lane_request *request =
            container_of(node, struct lane_request, waiting);

        if (request->answer_written) {
            lane_answer(lane, request, ERR_NONE, out);
        }
    }
}

void lane_set_source(struct lane_batch *batch, struct lane_request *request)
{
    struct lane_client *client = batch->client;

    must(batch->source == NULL);
    batch->source = request;
    if (client != NULL && client->live++ == 0) {
        list_remove(&client->idle);
    }
}

void lane_release_source(struct lane *lane, struct lane_batch *batch,
                         struct lane_effects *out)
{
    struct lane_request *source = batch->source;
    struct lane_client *client = batch->client;

    must(source != NULL && source->is_answered);
    batch->source = NULL;
    lane_release(lane, source, out);
    if (client != NULL && --client->live == 0) {
        lane_client_file(lane, client);
    }
}

static bool lane_batch_needs_source(const struct lane_batch *batch)
{
    if (!list_is_empty(&batch->waiting) || batch->is_cutting) {
        return true;
    }
    return batch->is_split
               ? batch->phase != LANE_KNOWN || batch->moving + batch->there > 0
               : !batch->is_stored;
}

/* earlier: the progress of the batches that must succeed before this one. */
static void lane_answer_batch(struct lane *lane, struct lane_batch *batch,
                              enum lane_progress earlier,
                              struct lane_effects *out)
{
    enum lane_progress progress = lane_batch_progress(batch);

    progress = MAX(progress, earlier);
    if (progress == LANE_PROGRESS_STORED) {
        lane_answer_all(lane, batch, ERR_NONE, out);
    } else if (progress == LANE_PROGRESS_WRITTEN) {
        lane_answer_written(lane, batch, out);
    } else if (batch->is_stored && (progress == LANE_PROGRESS_STALLED ||
                                    batch->epoch != batch->client->epoch)) {
        /* Clients repeat the earlier batch only after this answer. In an old
         * epoch, no probe may ever end the wait. */
        lane_answer_all(lane, batch, ERR_REQUEST_TIMED_OUT, out);
    }
    if (batch->source != NULL && !lane_batch_needs_source(batch)) {
        lane_release_source(lane, batch, out);
    }
}

void lane_answer_client(struct lane *lane, struct lane_client *client,
                        struct lane_effects *out)
{
    enum lane_progress earlier = LANE_PROGRESS_STORED;
    int16_t epoch = -1;

    list_each(node, &client->batches)
    {
        struct lane_batch *batch = lane_batch_of(node);

        if (batch->epoch != epoch) {
            epoch = batch->epoch;
            earlier = LANE_PROGRESS_STORED;
        }
        if (batch->source != NULL) {
            lane_answer_batch(lane, batch, earlier, out);
        }
        if (!lane_batch_is_settled(batch)) {
            enum lane_progress progress = lane_batch_progress(batch);

            earlier = MAX(earlier, progress);
        }
    }
}

void lane_answer_blocked_retries(struct lane *lane, struct lane_client *client,
                                 struct lane_effects *out)
{
    const struct receipt_home *home = lane_admit_closed_for(lane, client);

    if (home == NULL) {
        return;
    }
    list_each(at, &client->batches)
    {
        struct lane_batch *batch = lane_batch_of(at);

        list_each_safe(node, &batch->waiting)
        {
            struct lane_request *request =
                container_of(node, struct lane_request, waiting);

            if (request->is_duplicate) {
                request->obstacle = LANE_OBSTACLE_HOME;
                request->home = *home;
                lane_answer(lane, request, ERR_REQUEST_TIMED_OUT, out);
            }
        }
        lane_parts_leave(lane, batch);
    }
}

void lane_batch_follow(struct lane *lane, struct lane_batch *batch,
                       struct lane_effects *out)
{
    if (batch->client != NULL) {
        lane_client_follow(lane, batch->client, out);
        return;
    }
    lane_answer_batch(lane, batch, LANE_PROGRESS_STORED, out);
    if (batch->source == NULL) {
        lane_batch_free(batch);
    }
}
