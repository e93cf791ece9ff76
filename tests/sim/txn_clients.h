/* txn_clients.h - transactional producers. They repeat a request after its
 * time-out on a new connection, while the old request may still arrive. */
#ifndef SIM_TXN_CLIENTS_H
#define SIM_TXN_CLIENTS_H

#include "sim/txn_lanes.h"

static void client_pause(struct client *client)
{
    client->resume_ms = w.now_ms + 1 + (int64_t)below(10);
}

static void client_reconnect(struct client *client)
{
    client->ask = NULL;
    client->connection = (uint64_t)++w.numbers;
    client->coordinator = w.brokers[below(BROKERS)].controller;
}

/* A new process, which fences all earlier ones of its id. */
static void client_start(struct client *client)
{
    client->instance = (int)++w.numbers;
    client->family = (enum family)below(FAMILIES);
    client->phase = PHASE_INIT;
    client->is_zombie = false;
    client->producer = TXN_NO_PRODUCER;
    client->attempt = NULL;
    client_reconnect(client);
    say("client %d starts as family %d", (int)(client - w.clients),
        client->family);
}

static void client_fail(struct client *client)
{
    if (client->is_zombie) {
        client->phase = PHASE_STOPPED;
        client->ask = NULL;
    } else {
        client_start(client);
    }
}

static void client_take_epoch(struct client *client,
                              struct txn_producer producer)
{
    client->producer = producer;
    client->needs_epoch = false;
    for (int i = 0; i < STREAMS; i++) {
        client->streams[i].next_sequence = 0;
        client->streams[i].is_known = false;
        client->streams[i].reuses = false;
    }
}

/* ---- Produce ---- */

static void stream_reconnect(struct client *client, int index)
{
    struct stream *stream = &client->streams[index];

    stream->connection = (int)++w.numbers;
    stream->broker = copy_at((int)below(BROKERS), index)->role.leader;
    stream->due_ms = 0;
    stream->resume_ms = w.now_ms + (int64_t)below(10);
    for (int i = 0; i < BATCHES; i++) {
        client->attempt->batches[index][i].is_sent = false;
    }
}

/* NULL: all are acknowledged. */
static struct batch *stream_oldest(struct attempt *attempt, int index)
{
    for (int i = 0; i < attempt->counts[index]; i++) {
        if (!attempt->batches[index][i].is_acked) {
            return &attempt->batches[index][i];
        }
    }
    return NULL;
}

/* A batch has failed, so the application aborts. */
static void client_give_up(struct client *client, bool needs_epoch)
{
    struct attempt *attempt = client->attempt;

    say("#%d is given up", attempt->number);
    attempt->wants_commit = false;
    client->phase = PHASE_END;
    client->needs_epoch =
        needs_epoch || (client->family == FAMILY_OLD && chance(50));
    for (int i = 0; i < STREAMS; i++) {
        const struct batch *oldest = stream_oldest(attempt, i);

        if (oldest != NULL) {
            client->streams[i].next_sequence = oldest->sequence;
            client->streams[i].reuses = true;
        }
    }
}

static void produce_return(void *arg)
{
    const struct produce *produce = arg;
    struct batch *batch = produce->append.entry.batch;
    struct client *client = batch->attempt->client;
    struct stream *stream = &client->streams[batch->stream];
    enum err err = produce->err;

    if (client->attempt != batch->attempt || client->phase != PHASE_PRODUCE ||
        stream->connection != produce->connection) {
        return;
    }
    if (err == ERR_NONE && fault(FAULT_UNHEARD, 300)) {
        split_off_leader(produce->append.copy);
        client_give_up(client, false);
    } else if (err == ERR_NONE) {
        check_acked(batch);
        batch->is_acked = true;
        stream->is_known |= batch->sequence == 0;
        stream->deadline_ms = w.now_ms + REQUEST_MS;
    } else if (err_is_retriable(err) ||
               batch != stream_oldest(batch->attempt, batch->stream)) {
        stream_reconnect(client, batch->stream);
    } else {
        if (!produce->is_stale && !is_fenced(client) &&
            !is_fair_refusal(batch, err)) {
            wrong("%s fails with %s", text_of(batch), err_name(err));
        }
        client_give_up(client, err == ERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    }
}

/* As in produce_txn.c, a duplicate succeeds only at the current leader. */
static bool produce_needs_confirmation(const struct produce *produce)
{
    return (produce->append.is_duplicate && w.bug != BUG_DUPLICATE) ||
           (produce->request.is_duplicate && w.bug != BUG_RETRY);
}

static void produce_answer(struct append *append, enum err err)
{
    struct produce *produce = container_of(append, struct produce, append);
    struct client *client = append->entry.batch->attempt->client;

    must(!produce->is_answered);
    produce->is_stale =
        produce->leader_epoch != w.roles[append->copy->partition].epoch;
    if (err == ERR_NONE && produce->is_stale &&
        produce_needs_confirmation(produce)) {
        err = ERR_NOT_LEADER_OR_FOLLOWER;
    }
    say("%d/%d answers %s: %s", COPY_ARG(append->copy),
        text_of(append->entry.batch), err_name(err));
    produce->is_answered = true;
    produce->err = err;
    client->produces--;
    client->unadmitted -= !produce->is_admitted;
    if (!fault(FAULT_NETWORK, 200)) {
        deliver_at(in_order(&append->copy->answered_ms), produce_return,
                   produce);
    }
}

static void produce_admitted(struct append *append)
{
    container_of(append, struct produce, append)->is_admitted = true;
    append->entry.batch->attempt->client->unadmitted--;
    if (append->copy->partition < LANES) {
        hosted_take(append);
    } else {
        append_admitted(append);
    }
}

static void produce_arrive(void *arg)
{
    struct produce *produce = arg;

    produce->leader_epoch = produce->append.copy->role.epoch;
    gate_admit(&produce->append, 0);
}

static void produce_send(struct client *client, struct batch *batch)
{
    struct stream *stream = &client->streams[batch->stream];
    struct produce *produce = NEW(struct produce);

    produce->connection = stream->connection;
    produce->append =
        (struct append){.copy = copy_at(stream->broker, batch->stream),
                        .entry = entry_of(batch, (1U << batch->count) - 1,
                                          client->producer, batch->sequence),
                        .may_add = client->family == FAMILY_NEW,
                        .admitted = produce_admitted,
                        .done = produce_answer};
    batch->is_sent = true;
    client->produces++;
    client->unadmitted++;
    if (fault(FAULT_NETWORK, 200)) {
        int64_t due_ms = much_later();

        stream->due_ms = MAX(stream->due_ms, due_ms);
    }
    deliver_at(in_order(&stream->due_ms), produce_arrive, produce);
}

/* Gives whether all batches are acknowledged. kafkajs has one in flight. */
static bool stream_step(struct client *client, int index)
{
    struct stream *stream = &client->streams[index];
    struct attempt *attempt = client->attempt;
    struct batch *oldest = stream_oldest(attempt, index);
    const struct batch *end = attempt->batches[index] + attempt->counts[index];
    struct batch *next = oldest;

    if (oldest == NULL || w.now_ms < stream->resume_ms) {
        return oldest == NULL;
    }
    if (!oldest->is_sent) {
        stream->deadline_ms = w.now_ms + REQUEST_MS;
    } else if (stream->deadline_ms <= w.now_ms) {
        stream_reconnect(client, index);
        return false;
    }
    while (next < end && (next->is_sent || next->is_acked)) {
        next++;
    }
    if (next < end && (next == oldest || client->family != FAMILY_KAFKAJS) &&
        chance(50)) {
        produce_send(client, next);
    }
    return false;
}

/* ---- the coordinator ---- */

static void client_ended(struct client *client, const struct txn_request *end)
{
    struct attempt *attempt = client->attempt;

    if (end->err == ERR_NONE) {
        check_told(attempt, end->is_commit);
        w.commits[client->id] += end->is_commit;
        if (client->family == FAMILY_NEW) {
            client_take_epoch(client, end->given);
        }
        client->phase = client->needs_epoch ? PHASE_INIT : PHASE_BEGIN;
        return;
    }
    /* After a lost answer, a fenced client cannot know the outcome. */
    if (end->is_commit &&
        (attempt->ends == 1 || end->err == ERR_INVALID_TXN_STATE)) {
        check_told(attempt, false);
    }
    if (end->is_commit && end->err == ERR_INVALID_TXN_STATE) {
        client_give_up(client, true);
    } else if (client->family == FAMILY_OLD && chance(50)) {
        client->phase = PHASE_INIT; /* KIP-360: it may only have timed out */
    } else {
        client_fail(client);
    }
}

static void client_retry(struct client *client, enum err err)
{
    if (client->family == FAMILY_KAFKAJS && client->phase == PHASE_END) {
        client_fail(client);
    } else if (err != ERR_CONCURRENT_TRANSACTIONS) {
        client_reconnect(client);
    }
    client_pause(client);
}

static void client_answered(struct ask *ask)
{
    const struct txn_request *request = &ask->request;
    struct client *client = ask->client;

    if (client->ask != ask) {
        return;
    }
    say("client %d, request %d of #%d: %s", (int)(client - w.clients),
        request->kind, ask->attempt == NULL ? 0 : ask->attempt->number,
        err_name(request->err));
    client->ask = NULL;
    if (err_is_retriable(request->err) ||
        request->err == ERR_CONCURRENT_TRANSACTIONS) {
        client_retry(client, request->err);
        return;
    }
    check_answer(ask);
    if (request->kind == TXN_END) {
        client_ended(client, request);
    } else if (request->err != ERR_NONE && request->kind == TXN_INIT) {
        client_fail(client);
    } else if (request->err != ERR_NONE) {
        client_give_up(client, true);
    } else if (request->kind == TXN_INIT) {
        client_take_epoch(client, request->given);
        client->phase = PHASE_BEGIN;
    } else {
        /* As in Kafka, a replaced controller may accept AddOffsetsToTxn. */
        client->attempt->is_open |= request->kind != TXN_ADD ||
                                    request->partitions_count > 0 ||
                                    ask->term == w.controller.epoch;
        client->phase = request->kind == TXN_ADD ? PHASE_PRODUCE : PHASE_END;
    }
}

static void client_expire(void *arg)
{
    const struct ask *ask = arg;

    if (ask->client->ask == ask) {
        client_retry(ask->client, ERR_REQUEST_TIMED_OUT);
    }
}

/* Not modelled: an old client's offsets that reach its next transaction. */
static void client_ask_arrive(void *arg)
{
    const struct ask *ask = arg;

    if (ask->request.kind != TXN_OFFSETS || ask->request.is_v2 ||
        (ask->client->attempt == ask->attempt &&
         ask->client->phase == PHASE_OFFSETS)) {
        ask_arrive(arg);
    }
}

static const struct command_commit_offsets_commit *
offsets_of(const struct attempt *attempt)
{
    struct command_commit_offsets_commit *commit =
        NEW(struct command_commit_offsets_commit);
    struct command_commit_offsets_topic *topic =
        NEW(struct command_commit_offsets_topic);

    topic->topic_id = script_uuid(STR_LIT("I"));
    topic->partitions = NEW(struct command_commit_offsets_partition);
    topic->partitions_count = 1;
    topic->partitions->index = attempt->client->id;
    topic->partitions->offset = attempt->number;
    topic->partitions->metadata = STR_LIT("");
    commit->group_id = STR_LIT("g");
    commit->topics = topic;
    commit->topics_count = 1;
    return commit;
}

static void client_ask(struct client *client, enum txn_kind kind)
{
    struct attempt *attempt = client->attempt;
    struct ask *ask = NEW(struct ask);
    struct txn_request *request = &ask->request;

    *ask = (struct ask){.request = {.kind = kind,
                                    .id = id_name(client->id),
                                    .producer = client->producer,
                                    .is_v2 = client->family == FAMILY_NEW,
                                    .timeout_ms = 300 * (client->id + 1),
                                    .partitions = ask->partitions},
                        .broker = &w.brokers[client->coordinator],
                        .done = client_answered,
                        .client = client,
                        .attempt = attempt,
                        .instance = client->instance};
    if (client->family != FAMILY_KAFKAJS && w.bug != BUG_CONNECTION) {
        request->connection = client->connection;
    }
    for (int i = 0; kind == TXN_ADD && i < STREAMS; i++) {
        if (attempt->counts[i] > 0) {
            ask->partitions[request->partitions_count++] = partition_of(i);
        }
    }
    if (kind == TXN_OFFSETS) {
        request->offsets = offsets_of(attempt);
    } else if (kind == TXN_END) {
        request->is_commit = attempt->wants_commit;
        attempt->ends++;
    }
    client->ask = ask;
    transmit(client_ask_arrive, ask);
    deliver_at(w.now_ms + REQUEST_MS, client_expire, ask);
}

/* ---- transactions ---- */

static void batch_fill(struct batch *batch, struct attempt *attempt, int index)
{
    struct stream *stream = &attempt->client->streams[index];

    batch->attempt = attempt;
    batch->stream = index;
    batch->sequence = stream->next_sequence;
    batch->count = 1 + (int32_t)below(RECORDS);
    stream->next_sequence += batch->count;
    for (int i = 0; i < batch->count; i++) {
        batch->keys[i] = (char)below(KEYS);
        if (index < LANES && chance(15)) {
            batch->fates[i] = chance(60) ? RECORD_LETTER : RECORD_DROPPED;
        }
    }
}

static void client_begin(struct client *client)
{
    struct attempt *attempt = NEW(struct attempt);
    int batches = 0;

    attempt->earlier = w.attempts;
    attempt->number = w.attempts == NULL ? 1 : w.attempts->number + 1;
    attempt->client = client;
    attempt->instance = client->instance;
    attempt->producer = client->producer;
    attempt->wants_commit = chance(75);
    attempt->term = w.controller.epoch;
    for (int i = 0; i < BROKERS; i++) {
        attempt->term = MIN(attempt->term, w.brokers[i].controller_term);
    }
    w.attempts = client->attempt = attempt;
    for (int i = 0; i < STREAMS; i++) {
        attempt->counts[i] = chance(40) ? 0 : 1 + (int)below(BATCHES);
        for (int k = 0; k < attempt->counts[i]; k++, batches++) {
            batch_fill(&attempt->batches[i][k], attempt, i);
        }
        stream_reconnect(client, i);
    }
    if (fault(FAULT_SPLIT, 10)) {
        client_reconnect(client); /* perhaps to a replaced controller */
    }
    attempt->has_offsets = batches == 0 || chance(40);
    client->phase = client->family == FAMILY_NEW ? PHASE_PRODUCE : PHASE_ADD;
    say("client %d begins #%d as %lld.%d", (int)(client - w.clients),
        attempt->number, (long long)client->producer.id,
        client->producer.epoch);
}

static void client_produce(struct client *client)
{
    bool is_done = true;

    for (int i = 0; i < STREAMS; i++) {
        is_done &= stream_step(client, i);
    }
    if (is_done) {
        client->phase =
            client->attempt->has_offsets ? PHASE_OFFSETS : PHASE_END;
    } else if (fault(FAULT_EXPIRY, 800)) {
        client_give_up(client, false);
    }
}

static void client_step(struct client *client)
{
    if (client->phase == PHASE_STOPPED || client->ask != NULL ||
        w.now_ms < client->resume_ms) {
        return;
    }
    if (fault(FAULT_PAUSE, 3000)) {
        client->resume_ms = w.now_ms + (int64_t)below(1500);
        return;
    }
    switch (client->phase) {
    case PHASE_STOPPED:
        break;
    case PHASE_INIT:
        client_ask(client, TXN_INIT);
        break;
    case PHASE_BEGIN:
        if (!w.is_closing) {
            client_begin(client);
        }
        break;
    case PHASE_ADD:
        client_ask(client, TXN_ADD);
        break;
    case PHASE_PRODUCE:
        client_produce(client);
        break;
    case PHASE_OFFSETS:
        client_ask(client, TXN_OFFSETS);
        break;
    case PHASE_END:
        /* Not modelled: an abandoned batch that reaches the gate of the next
         * transaction of the same epoch. */
        if (client->family == FAMILY_NEW || client->needs_epoch ||
            client->unadmitted == 0) {
            client_ask(client, TXN_END);
        }
        break;
    }
}

#endif
