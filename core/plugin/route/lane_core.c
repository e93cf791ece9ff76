/* lane_core.c - requests of a lane: which is new, and which is a retry. */
#include "plugin/route/lane_private.h"

#include "base/mem.h"
#include "base/must.h"
#include "wire/lane_id.h"

struct lane *lane_open(const struct lane_options *options)
{
    struct lane *lane = MEM_NEW(struct lane);

    must(options->partition >= 0 &&
         options->partition <= LANE_ID_PARTITION_MAX);
    lane->options = *options;
    list_init(&lane->idle);
    for (size_t i = 0; i < LANE_QUEUES; i++) {
        list_init(&lane->asked[i]);
    }
    list_init(&lane->plain);
    list_init(&lane->requests);
    list_init(&lane->writes);
    list_init(&lane->noted);
    list_init(&lane->unnoted);
    return lane;
}

/* Requests are not touched: their memory may be gone. */
static void lane_free_batches(struct list *batches)
{
    list_each_safe(node, batches)
    {
        lane_batch_free(lane_batch_of(node));
    }
}

static void lane_free_clients(struct lane *lane)
{
    struct str key;
    void *value;
    size_t at = 0;

    while (map_next(&lane->clients, &at, &key, &value)) {
        struct lane_client *client = value;

        lane_free_batches(&client->batches);
        lane_free_batches(&client->arriving);
        lane_resend_forget(client);
        mem_free(client->streams);
        mem_free(client);
    }
    lane_admit_charge(lane, -(int64_t)map_count(&lane->clients), -lane->pairs);
    map_fini(&lane->clients);
}

static void lane_free_taken_back(struct list *asked)
{
    list_each_safe(node, asked)
    {
        struct lane_batch *batch = container_of(node, struct lane_batch, asked);

        if (batch->is_taken_back) {
            lane_batch_free(batch);
        }
    }
}

void lane_close(struct lane *lane)
{
    struct str key;
    void *value;
    size_t at = 0;

    /* First: a heap clears the nodes that it still has. */
    while (map_next(&lane->homes, &at, &key, &value)) {
        struct lane_home *home = value;

        heap_fini(&home->queue);
        mem_free(home);
    }
    map_fini(&lane->homes);
    for (size_t i = 0; i < LANE_QUEUES; i++) {
        lane_free_taken_back(&lane->asked[i]);
    }
    lane_free_clients(lane);
    lane_free_batches(&lane->plain);
    list_each_safe(node, &lane->writes)
    {
        mem_free(container_of(node, struct lane_journal_write, node));
    }
    mem_free(lane);
}

bool lane_is_full(const struct lane *lane)
{
    return lane->bytes >= lane->options.bytes_max;
}

static void lane_wait(struct lane_batch *batch, struct lane_request *request)
{
    request->batch = batch;
    list_push(&batch->waiting, &request->waiting);
}

/* Asks the plugin, or has the bytes cut as the receipt says. */
static void lane_ask(struct lane *lane, struct lane_batch *batch,
                     struct lane_effects *out)
{
    struct lane_effect *effect = lane_effect(
        out, batch->is_cutting || batch->is_resent ? LANE_CUT : LANE_ASK,
        batch->source);

    batch->is_decided = false;
    effect->parts = batch->parts;
    effect->parts_count = batch->parts_count;
    effect->value = (struct str){batch->memo, batch->memo_bytes};
    list_push(&lane->asked[lane_queue_of(batch->source)], &batch->asked);
}

static void lane_begin_batch(struct lane *lane, struct lane_client *client,
                             struct lane_request *request,
                             struct lane_effects *out)
{
    struct lane_batch *batch =
        client != NULL ? lane_resend_take(client, request) : NULL;

    batch = batch != NULL ? batch : MEM_NEW(struct lane_batch);
    batch->client = client;
    batch->epoch = request->producer_epoch;
    batch->base_sequence = request->base_sequence;
    batch->count = request->count;
    batch->records_crc = request->records_crc;
    batch->phase = LANE_ARRIVING;
    batch->offset = -1;
    batch->append_time_ms = -1;
    list_init(&batch->waiting);
    list_init(&batch->asked);
    list_init(&batch->node);
    list_push(client != NULL ? &client->arriving : &lane->plain, &batch->node);
    if (client != NULL) {
        client->skip = LANE_SKIP_NONE;
        client->next_sequence =
            batch_sequence_add(request->base_sequence, request->count);
    }
    lane_set_source(batch, request);
    lane_wait(batch, request);
    lane_ask(lane, batch, out);
}

/* A batch that the client has sent before; NULL: it has not. */
static struct lane_batch *lane_find_batch(const struct lane_client *client,
                                          const struct lane_request *request)
{
    const struct list *lists[] = {&client->arriving, &client->batches};

    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        for (struct list *node = lists[i]->prev; node != lists[i];
             node = node->prev) {
            struct lane_batch *batch = lane_batch_of(node);

            if (batch->epoch == request->producer_epoch &&
                batch->base_sequence == request->base_sequence &&
                batch->count == request->count) {
                return batch;
            }
        }
    }
    return NULL;
}

/* The request is a retry. */
static void lane_join(struct lane *lane, struct lane_batch *batch,
                      struct lane_request *request, struct lane_effects *out)
{
    bool lacks_parts = batch->is_split && batch->phase == LANE_KNOWN &&
                       !batch->is_stored && !batch->is_cutting;

    batch->was_repeated = true;
    batch->has_failed = false;
    lane_probe_count_retry(lane, batch);
    lane_wait(batch, request);
    if (batch->source != NULL) {
        if (lacks_parts) { /* parts that were given up still have their bytes */
            lane_parts_go(lane, batch, out);
        }
        return;
    }
    lane_set_source(batch, request);
    if (lacks_parts) {
        batch->is_cutting = true;
        batch->client->cutting++;
        lane_parts_count_holes(batch);
        lane_ask(lane, batch, out);
    }
}

/* After a rejection, aiokafka neither reuses the numbers nor takes a new epoch,
 * so by Kafka's rules all its later batches would fail. But the next batch may
 * also have been in flight, from a client that will renumber it. A retry tells
 * them apart: by then the client has seen the rejection. */
static enum err lane_try_skip(struct lane_client *client, uint32_t crc)
{
    bool has_tried = client->skip == LANE_SKIP_TRIED && client->skip_crc == crc;

    client->skip = LANE_SKIP_TRIED;
    client->skip_crc = crc;
    return has_tried ? ERR_NONE : ERR_NOT_LEADER_OR_FOLLOWER;
}

/* An unknown client may have been forgotten, so it may go on with any sequence.
 * But its earlier batches may also have been lost with another leader, and a
 * success would acknowledge them. Clients retry from their oldest open batch,
 * so the lane refuses all batches until the lowest sequence comes again. */
static enum err lane_try_resume(struct lane_client *client,
                                const struct lane_request *request)
{
    int32_t sequence = request->base_sequence;
    bool is_lowest = !lane_is_before(client->next_sequence, sequence);

    if (is_lowest && (!request->follows_refusal || sequence == 0)) {
        client->is_resuming = false;
        return ERR_NONE;
    }
    /* A client that starts again higher up has given the lower batches up. */
    if (!lane_is_before(client->last_tried, sequence)) {
        client->next_sequence = sequence;
    }
    client->last_tried = sequence;
    return ERR_NOT_LEADER_OR_FOLLOWER;
}

/* Adds the client of a request. Errors: as lane_try_resume(), and
 * ERR_OUT_OF_ORDER_SEQUENCE_NUMBER. */
static enum err lane_meet_client(struct lane *lane,
                                 const struct lane_request *request,
                                 struct lane_client **out)
{
    struct lane_client *client;

    client = lane_client_add(lane, request->producer_id);
    client->epoch = request->producer_epoch;
    client->serial = request->serial;
    *out = client;
    if (request->begins_at_zero && request->base_sequence != 0) {
        return ERR_OUT_OF_ORDER_SEQUENCE_NUMBER;
    }
    client->is_resuming = request->base_sequence != 0;
    client->next_sequence = request->base_sequence;
    client->last_tried = request->base_sequence;
    return client->is_resuming ? ERR_NOT_LEADER_OR_FOLLOWER : ERR_NONE;
}

/* Kafka's rules. *batch: what the request repeats; NULL: nothing. */
static enum err lane_check_sequence(struct lane *lane,
                                    struct lane_client *client,
                                    const struct lane_request *request,
                                    struct lane_batch **batch,
                                    struct lane_effects *out)
{
    *batch = NULL;
    lane_probe_again(lane, client, request);
    if (request->producer_epoch < client->epoch) {
        return ERR_INVALID_PRODUCER_EPOCH;
    }
    if (request->producer_epoch > client->epoch) {
        enum err err = request->base_sequence != 0
                           ? ERR_OUT_OF_ORDER_SEQUENCE_NUMBER
                           : lane_resend_prepare(lane, client, request, out);

        if (err == ERR_NONE) {
            lane_client_begin(lane, client, request->producer_epoch, out);
        }
        return err;
    }
    if (client->is_resuming) {
        return lane_try_resume(client, request);
    }
    if (request->base_sequence == client->next_sequence) {
        /* Behind a batch that lacks parts and is not sent again: the client
         * has given it up, or will repeat both in their order. */
        return client->holes > 0 ? ERR_OUT_OF_ORDER_SEQUENCE_NUMBER : ERR_NONE;
    }
    if (request->may_skip && client->skip != LANE_SKIP_NONE &&
        request->base_sequence == client->skip_to && client->holes == 0) {
        return lane_try_skip(client, request->crc);
    }
    *batch = lane_find_batch(client, request);
    if (*batch != NULL) {
        return ERR_NONE;
    }
    return request->may_retry_late &&
                   sequence_run_has(client->stored, request->base_sequence,
                                    request->count)
               ? ERR_DUPLICATE_SEQUENCE_NUMBER
               : ERR_OUT_OF_ORDER_SEQUENCE_NUMBER;
}

void lane_arrive(struct lane *lane, struct lane_request *request,
                 int64_t now_ms, struct lane_effects *out)
{
    struct lane_client *client;
    struct lane_batch *batch = NULL;
    enum err err;

    lane->now_ms = MAX(lane->now_ms, now_ms);
    lane->bytes += request->bytes;
    request->is_duplicate = false;
    request->is_identical = false;
    request->is_answered = false;
    request->obstacle = LANE_OBSTACLE_NONE;
    request->batch = NULL;
    list_init(&request->waiting);
    list_push(&lane->requests, &request->node);
    if (request->producer_id < 0) {
        lane_begin_batch(lane, NULL, request, out);
        return;
    }
    if (lane_id_is(request->producer_id) || request->producer_epoch < 0 ||
        request->base_sequence < 0) {
        lane_answer(lane, request, ERR_INVALID_RECORD, out);
        return;
    }
    client = lane_client_find(lane, request->producer_id);
    err = client == NULL ? lane_admit_client(lane, request) : ERR_NONE;
    if (err != ERR_NONE) {
        lane_answer(lane, request, err, out);
        return;
    }
    if (client == NULL) {
        err = lane_meet_client(lane, request, &client);
    } else {
        err = lane_txn_enter(lane, client, request->serial, out);
        err =
            err ? err : lane_check_sequence(lane, client, request, &batch, out);
    }
    client->seen_ms = MAX(lane->now_ms, request->stamp_ms);
    lane_client_file(lane, client);
    client->is_wary = request->follows_refusal;
    request->is_duplicate =
        batch != NULL || err == ERR_DUPLICATE_SEQUENCE_NUMBER;
    request->is_identical = batch != NULL && batch->records_crc != 0 &&
                            batch->records_crc == request->records_crc;
    if (err != ERR_NONE) {
        lane_answer(lane, request, err, out);
    } else if (batch != NULL) {
        lane_join(lane, batch, request, out);
        lane_answer_client(lane, client, out);
        lane_answer_blocked_retries(lane, client, out);
    } else {
        lane_begin_batch(lane, client, request, out);
    }
    lane_client_follow(lane, client, out);
}

/* Forgets a batch that has no more to do with the lane. */
static void lane_end_plain(struct lane *lane, struct lane_batch *batch,
                           enum err err, struct lane_effects *out)
{
    lane_answer_all(lane, batch, err, out);
    lane_release_source(lane, batch, out);
    lane_batch_free(batch);
}

/* Gives up the parts that are not known to be stored. New batches of this epoch
 * are then out of order, instead of waiting for ever behind a gap. */
static void lane_fail_retry(struct lane *lane, struct lane_batch *batch,
                            struct lane_effects *out)
{
    for (int32_t i = 0; i < batch->parts_count; i++) {
        if (batch->states[i].state == LANE_PART_IDLE) {
            lane_part_give_up(lane, &batch->states[i]);
        }
    }
    batch->has_failed = true;
    lane_answer_all(lane, batch, batch->err, out);
}

/* Parts may be stored, so the client must not use the numbers again. But it has
 * repeated the batch, so parts that only counted as stored do so no longer. */
static void lane_defer_retry(struct lane *lane, struct lane_batch *batch,
                             struct lane_effects *out)
{
    for (int32_t i = 0; i < batch->parts_count; i++) {
        if (batch->states[i].presumed != LANE_PRESUMED_NOT) {
            lane_part_miss(lane, &batch->states[i]);
        }
    }
    lane_answer_all(lane, batch, ERR_REQUEST_TIMED_OUT, out);
}

/* The bytes of a retry are cut, or cannot be. */
static void lane_place_retry(struct lane *lane, struct lane_batch *batch,
                             struct lane_effects *out)
{
    struct lane_client *client = batch->client;

    batch->is_cutting = false;
    client->cutting--;
    if (batch->epoch != client->epoch) {
        lane_answer_all(lane, batch, ERR_INVALID_PRODUCER_EPOCH, out);
    } else if (batch->verdict == LANE_REJECTED) {
        lane_defer_retry(lane, batch, out);
    } else if (batch->verdict == LANE_FAILED) {
        lane_fail_retry(lane, batch, out);
    } else {
        lane_parts_go(lane, batch, out);
    }
    lane_parts_count_holes(batch);
    lane_batch_follow(lane, batch, out);
}

static void lane_place_plain(struct lane *lane, struct lane_batch *batch,
                             struct lane_effects *out)
{
    enum err err = batch->verdict == LANE_REJECTED
                       ? batch->err
                       : lane_admit_batch(lane, batch);

    if (err != ERR_NONE) {
        lane_end_plain(lane, batch, err, out);
    } else if (batch->verdict == LANE_STAYS) {
        batch->phase = LANE_WRITING;
        lane_effect(out, LANE_WRITE, batch->source);
    } else {
        batch->phase = LANE_KNOWN;
        lane_parts_go(lane, batch, out);
        lane_batch_follow(lane, batch, out);
    }
}

static void lane_place_rejected(struct lane *lane, struct lane_batch *batch,
                                struct lane_effects *out)
{
    struct lane_client *client = batch->client;

    /* After a retriable error, the client repeats the batch. */
    client->skip =
        err_is_retriable(batch->err) ? LANE_SKIP_NONE : LANE_SKIP_POSSIBLE;
    client->skip_to = batch_sequence_add(batch->base_sequence, batch->count);
    lane_client_take_back(lane, batch, batch->err, out);
}

/* The batch takes its place in the lane. */
static void lane_place(struct lane *lane, struct lane_batch *batch,
                       struct lane_effects *out)
{
    if (batch->is_taken_back) {
        lane_end_plain(lane, batch, ERR_NONE, out);
    } else if (batch->is_cutting) {
        lane_place_retry(lane, batch, out);
    } else if (batch->client == NULL) {
        lane_place_plain(lane, batch, out);
    } else if (batch->verdict == LANE_REJECTED && batch->is_resent) {
        lane_client_take_back(lane, batch, ERR_REQUEST_TIMED_OUT, out);
    } else if (batch->verdict == LANE_REJECTED ||
               batch->verdict == LANE_FAILED) {
        lane_place_rejected(lane, batch, out);
    } else {
        batch->phase = LANE_READY;
        lane_client_follow(lane, batch->client, out);
    }
}

void lane_decided(struct lane *lane, struct lane_request *request,
                  const struct lane_decision *decision,
                  struct lane_effects *out)
{
    struct lane_batch *batch = request->batch;
    struct list *asked = &lane->asked[lane_queue_of(request)];

    must(batch->source == request && !batch->is_decided);
    batch->is_decided = true;
    batch->verdict = decision->verdict;
    batch->err = decision->err;
    if (!batch->is_cutting && decision->verdict == LANE_SPLIT) {
        batch->append_time_ms = decision->now_ms;
    }
    if (!batch->is_split && decision->verdict == LANE_SPLIT) {
        batch->is_split = true;
        batch->generation = decision->generation;
        lane_parts_set(batch, decision->parts, decision->parts_count);
        lane_batch_set_memo(batch, decision->memo);
    }
    while (!list_is_empty(asked)) {
        batch = container_of(asked->next, struct lane_batch, asked);
        if (!batch->is_decided) {
            break;
        }
        list_remove(&batch->asked);
        lane_place(lane, batch, out);
    }
}

/* The batch is in the log, as an offset tells. */
static void lane_written(struct lane_batch *batch,
                         const struct lane_wrote *wrote)
{
    batch->phase = LANE_KNOWN;
    batch->offset = wrote->offset;
    batch->append_time_ms = wrote->append_time_ms;
    if (batch->client != NULL) {
        batch->client->wholes_writing--;
    }
}

void lane_wrote(struct lane *lane, struct lane_request *request,
                const struct lane_wrote *wrote, struct lane_effects *out)
{
    struct lane_batch *batch = request->batch;
    struct lane_client *client = batch->client;

    must(batch->source == request && !batch->is_split);
    if (wrote->err != ERR_NONE) {
        must(batch->phase == LANE_WRITING);
        if (client == NULL) {
            lane_end_plain(lane, batch, wrote->err, out);
        } else {
            lane_client_take_back(lane, batch, wrote->err, out);
            lane_client_follow(lane, client, out);
        }
        return;
    }
    if (batch->phase == LANE_WRITING) {
        lane_written(batch, wrote);
    }
    batch->is_stored = wrote->is_stored;
    if (wrote->is_stored && client != NULL) {
        client->wholes_unstored--;
    }
    lane_batch_follow(lane, batch, out);
}

void lane_leave(struct lane *lane, struct lane_request *request,
                struct lane_effects *out)
{
    struct lane_batch *batch = request->batch;

    if (request->is_answered) {
        return;
    }
    lane_unwait(lane, request, out);
    if (batch->phase == LANE_KNOWN && !batch->is_cutting) {
        lane_parts_leave(lane, batch);
        lane_batch_follow(lane, batch, out);
    } else if (batch->phase == LANE_READY) {
        lane_batch_follow(lane, batch, out);
    }
}

void lane_abandon(struct lane *lane, enum err err, struct lane_effects *out)
{
    list_each_safe(node, &lane->requests)
    {
        struct lane_request *request =
            container_of(node, struct lane_request, node);

        if (!request->is_answered) {
            lane_effect(out, LANE_ANSWER, request)->err = err;
            request->is_answered = true;
        }
        lane_release(lane, request, out);
    }
}
