/* lane_clients.h - the clients of lane_world.c and their connections. A broker
 * reads the requests of a connection in order and answers them in order. */
#ifndef SIM_LANE_CLIENTS_H
#define SIM_LANE_CLIENTS_H

#include "sim/lane_brokers.h"
#include "sim/lane_families.h"

enum { WARY_STEPS = 200 }; /* as HOSTED_WARY_MS */

/* ---- the broker's side ---- */

static void refuse(struct request *request, enum err err)
{
    say("%s is refused: %s", text_of(request->batch), err_name(err));
    request->is_read = true;
    answer(request, err);
}

static void note_epoch(const struct request *request)
{
    struct stream *stream = request->batch->stream;
    struct numbers numbers = numbers_of(request);

    if (numbers.id != stream->first_read.id ||
        numbers.epoch > stream->first_read.epoch) {
        stream->first_new = stream->first_read.id == 0 ? 0 : stream->made;
        stream->first_read = numbers;
    }
}

/* The request waits while the lane has not begun.
 *
 * A broker cannot tell that a request is late. This one can, because a lane
 * could take it for the retry that lets an unknown client resume. */
static void broker_take(int broker, struct request *request)
{
    int lane = request->batch->stream->lane;
    struct partition *partition = &w.partitions[lane];
    struct leader *leader = leader_of(lane);
    struct lane_effects effects = {0};

    if (leader->broker != broker) {
        leader = &partition->leaders[(partition->elections + 1) % 2];
    }
    request->elections = leader->is_deposed ? -1 : partition->elections;
    if (leader->broker != broker ||
        (leader->is_deposed && leader->lane == NULL)) {
        refuse(request, ERR_NOT_LEADER_OR_FOLLOWER);
    } else if (fault(FAULT_REFUSAL, 100)) {
        leader->wary_step = w.steps + WARY_STEPS;
        refuse(request, ERR_REQUEST_TIMED_OUT);
    } else if (leader->lane != NULL) {
        say("lane %d%s gets %s%s, id %lld epoch %d sequence %d", lane,
            leader->is_deposed ? " (old)" : "", text_of(request->batch),
            request->is_late ? " late" : "",
            (long long)request->lane.producer_id, request->lane.producer_epoch,
            request->lane.base_sequence);
        request->is_read = true;
        request->leader = leader;
        if (request->is_late) {
            leader->wary_step = w.steps + WARY_STEPS;
        }
        request->lane.follows_refusal = w.steps < leader->wary_step;
        request->batch->stream->is_disturbed |=
            request->is_late || leader->is_deposed;
        note_epoch(request);
        list_push(&leader->requests, &request->node);
        lane_arrive(leader->lane, &request->lane, w.now_ms, &effects);
        carry_out(leader, &effects);
    }
}

static void broker_read(struct connection *connection)
{
    for (int i = 0; i < connection->count; i++) {
        if (!connection->requests[i]->is_read) {
            broker_take(connection->broker, connection->requests[i]);
            return;
        }
    }
}

/* Answers in place of the lane, if the lane still owes an answer. */
static void broker_time_out(struct request *request)
{
    struct lane_effects effects = {0};
    struct leader *leader = request->leader;

    if (leader != NULL && !request->is_answered && !w.has_crashed) {
        say("%s times out", text_of(request->batch));
        answer(request, ERR_REQUEST_TIMED_OUT);
        lane_leave(leader->lane, &request->lane, &effects);
        carry_out(leader, &effects);
    }
}

/* The broker notices that the client has closed the connection. */
static void broker_close(struct connection *connection)
{
    for (int i = 0; i < connection->count; i++) {
        struct request *request = connection->requests[i];

        broker_time_out(request);
        request->is_left = true;
        free_request_maybe(request);
    }
    connection->count = 0;
}

static bool lies_about_writes(void)
{
    return lies_about_journal() || w.bug == BUG_WHOLE;
}

static bool is_from_old_leader(const struct request *request)
{
    return request->elections !=
           w.partitions[request->batch->stream->lane].elections;
}

/* A caller that lies about writes holds answers back until the lie is true, so
 * that only the broken order shows. */
static bool is_held_back(const struct request *request)
{
    int lane = request->batch->stream->lane;

    return lies_about_writes() && !is_from_old_leader(request) &&
           (w.logs[lane].committed < request->after[0] ||
            w.partitions[lane].journal.committed < request->after[1]);
}

/* The answer as it leaves the broker. */
static enum err broker_respond(struct connection *connection,
                               const struct request *request)
{
    const struct batch *batch = request->batch;
    struct answer_order_batch named = {.partition = batch->stream->lane,
                                       .producer_id = request->lane.producer_id,
                                       .epoch = request->lane.producer_epoch,
                                       .base_sequence =
                                           request->lane.base_sequence,
                                       .may_overtake = w.bug != BUG_ORDER};
    enum err err = request->err;

    if (w.bug == BUG_ORDER && err == ERR_REQUEST_TIMED_OUT &&
        is_stored(batch)) {
        return ERR_NONE;
    }
    if (lies_about_writes() && is_from_old_leader(request)) {
        err = ERR_NOT_LEADER_OR_FOLLOWER;
    }
    return w.bug == BUG_ERRORS
               ? err
               : answer_order_apply(&connection->order, &named, err);
}

/* ---- the client's side ---- */

/* A retry that can never be cut gets a final error, although later batches may
 * be stored. Clients send those again in a new epoch. */
static void excuse_later_batches(struct batch *batch)
{
    const struct batch *end = &batch->stream->batches[batch->stream->made];

    for (struct batch *it = batch + 1; it < end; it++) {
        it->may_double = true;
    }
}

static void client_hear(const struct request *request, enum err err)
{
    struct batch *batch = request->batch;
    struct stream *stream = batch->stream;

    say("%s hears %s", text_of(batch), err_name(err));
    stream->flying--;
    if (batch->fate == FLYING) {
        batch->fate = QUEUED;
        batch->is_retry = true;
    }
    if (err == ERR_NONE) {
        stream->is_disturbed = false;
    } else if (err == ERR_POLICY_VIOLATION && is_open(batch)) {
        excuse_later_batches(batch);
    }
    stream->client->family->hear(batch, numbers_of(request), err);
}

static void client_read(struct connection *connection)
{
    struct request *request = connection->requests[0];

    if (!request->is_answered || is_held_back(request)) {
        return;
    }
    connection->count--;
    for (int i = 0; i < connection->count; i++) {
        connection->requests[i] = connection->requests[i + 1];
    }
    client_hear(request, broker_respond(connection, request));
    request->is_left = true;
    free_request_maybe(request);
}

static void client_disconnect(struct client *client, int broker)
{
    struct connection *open = &client->open[broker];
    struct connection *closed = &client->closed[broker];

    broker_close(closed);
    answer_order_fini(&open->order);
    *closed = *open;
    open->count = 0;
    open->order.is_librdkafka = client->family == &families[RDKAFKA];
    for (int i = 0; i < closed->count; i++) {
        closed->requests[i]->is_late = true;
        closed->requests[i]->batch->may_come_late = true;
        client_hear(closed->requests[i], ERR_NETWORK_EXCEPTION);
    }
}

/* A partition moves to the client's new epoch when it has no open batches. */
static struct batch *client_make_batch(struct stream *stream)
{
    struct batch *batch = &stream->batches[stream->made];

    if (stream->made == stream->limit || w.is_silent ||
        (is_stale(stream) && !is_idle(stream))) {
        return NULL;
    }
    if (is_stale(stream)) {
        renumber(stream);
    }
    batch->stream = stream;
    batch->first = stream->made > 0 ? batch[-1].first + batch[-1].count : 0;
    batch->count = 1 + (int32_t)below(BATCH_RECORDS);
    batch->numbers = stream->next;
    stream->next.sequence = sequence_behind(batch);
    stream->made++;
    return batch;
}

static struct batch *first_queued(struct stream *stream)
{
    for (int i = stream->open; i < stream->made; i++) {
        if (stream->batches[i].fate == QUEUED) {
            return &stream->batches[i];
        }
    }
    return NULL;
}

static void client_send(struct stream *stream)
{
    const struct family *family = stream->client->family;
    struct connection *connection = &stream->client->open[stream->broker];
    struct batch *batch = first_queued(stream);
    struct request *request;

    if (stream->flying == family->in_flight ||
        !family->may_send(stream, batch)) {
        return;
    }
    batch = batch != NULL ? batch : client_make_batch(stream);
    if (batch == NULL) {
        return;
    }
    request = MEM_NEW(struct request);
    request->batch = batch;
    request->lane =
        (struct lane_request){.producer_id = batch->numbers.id,
                              .producer_epoch = batch->numbers.epoch,
                              .base_sequence = batch->numbers.sequence,
                              .count = batch->count,
                              .may_skip = family->may_skip,
                              .may_retry_late = family == &families[JAVA],
                              .crc = (uint32_t)batch->first,
                              .bytes = 100};
    if (w.bug != BUG_RESEND) {
        request->lane.records_crc = (uint32_t)batch->first + 1;
    }
    for (struct batch *it = &stream->batches[stream->open]; it < batch; it++) {
        it->is_overtaken |= it->broker != stream->broker;
    }
    batch->broker = stream->broker;
    batch->fate = FLYING;
    batch->is_renumbered = false;
    stream->flying++;
    connection->requests[connection->count++] = request;
}

/* Whether the oldest batch may expire although the faults have ended. A batch
 * behind a failed one cannot succeed. Java also lets five batches overtake a
 * batch, whose retry is out of order unless the lane knows that it is stored.
 */
static bool is_doomed(const struct stream *stream)
{
    return stream->has_gap ||
           (stream->batches[stream->open].is_overtaken &&
            stream->made - stream->open > IN_FLIGHT) ||
           (w.has_lost && stream->client->family == &families[JAVA]);
}

static void stream_step(struct stream *stream)
{
    const struct family *family = stream->client->family;
    struct batch *oldest = &stream->batches[stream->open];

    if ((stream->flying == 0 || family->switches_at_once) && chance(20)) {
        stream->broker = leader_of(stream->lane)->broker;
    }
    if (chance(50)) {
        client_send(stream);
    }
    if (family->expire != NULL && !is_idle(stream) &&
        (fault(FAULT_EXPIRY, 400) || (is_doomed(stream) && below(100) == 0))) {
        family->expire(oldest);
    }
}

static void connection_step(struct client *client, int broker)
{
    struct connection *open = &client->open[broker];
    struct connection *closed = &client->closed[broker];

    if (closed->count > 0 && chance(15)) {
        if (chance(75)) {
            broker_read(closed);
        } else {
            broker_close(closed);
        }
    }
    if (open->count == 0 || w.has_crashed) {
        return;
    }
    if (fault(FAULT_DISCONNECT, 300)) {
        client_disconnect(client, broker);
    } else if (fault(FAULT_TIMEOUT, 100)) {
        broker_time_out(open->requests[below((uint64_t)open->count)]);
    } else if (chance(50)) {
        broker_read(open);
    } else {
        client_read(open);
    }
}

static void client_step(struct client *client)
{
    stream_step(client->streams[below((uint64_t)client->streams_count)]);
    for (int broker = 0; broker < BROKERS && !w.has_crashed; broker++) {
        connection_step(client, broker);
    }
}

/* Some streams begin just before their sequences wrap around. */
static void client_init(int index, const struct family *family)
{
    struct client *client = &w.clients[index];
    int lane = (int)below(LANES);

    client->family = family;
    client->id = family == &families[PLAIN] ? -1 : ++w.last_id;
    client->streams_count = 1 + (int)below(2);
    for (int i = 0; i < client->streams_count; i++, lane = (lane + 1) % LANES) {
        struct stream *stream = &w.streams[index * LANES + lane];

        client->streams[i] = stream;
        stream->client = client;
        stream->lane = lane;
        stream->limit = BATCHES - IN_FLIGHT;
        renumber(stream);
        stream->next.sequence = chance(10) ? INT32_MAX - 20 : 0;
        stream->next_ack = stream->next_error = stream->next.sequence;
    }
    for (int broker = 0; broker < BROKERS; broker++) {
        client->open[broker].broker = broker;
        client_disconnect(client, broker);
    }
}

#endif
