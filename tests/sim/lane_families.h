/* lane_families.h - how the producers of each client library treat answers.
 *
 * All are idempotent and have their default settings, but for "plain". The
 * comments name the functions that each rule comes from. A lost connection
 * arrives here as NETWORK_EXCEPTION. */
#ifndef SIM_LANE_FAMILIES_H
#define SIM_LANE_FAMILIES_H

#include "sim/lane_checks.h"

static bool is_open(const struct batch *batch)
{
    return batch->fate == QUEUED || batch->fate == FLYING;
}

static bool is_oldest(const struct batch *batch)
{
    return batch == &batch->stream->batches[batch->stream->open];
}

static bool is_idle(const struct stream *stream)
{
    return stream->open == stream->made;
}

/* Whether the client has a newer id or epoch than this partition uses. */
static bool is_stale(const struct stream *stream)
{
    return stream->next.id != stream->client->id ||
           stream->next.epoch != stream->client->epoch;
}

static int32_t sequence_behind(const struct batch *batch)
{
    return batch_sequence_add(batch->numbers.sequence, batch->count);
}

static void finish(struct batch *batch, enum fate fate)
{
    struct stream *stream = batch->stream;

    say("%s is reported as %s", text_of(batch),
        fate == DELIVERED ? "delivered" : "failed");
    batch->fate = fate;
    while (!is_idle(stream) && !is_open(&stream->batches[stream->open])) {
        stream->open++;
    }
    if (fate == DELIVERED) {
        check_delivered(batch);
    }
}

/* A rejected batch must not be stored. Other failed batches may be. */
static void fail(struct batch *batch, enum err err)
{
    batch->is_refused = err == ERR_INVALID_RECORD;
    batch->stream->has_gap |= !batch->is_refused;
    finish(batch, FAILED);
    check_copies(batch);
}

static void fail_open_batches(struct stream *stream)
{
    while (!is_idle(stream)) {
        fail(&stream->batches[stream->open], ERR_REQUEST_TIMED_OUT);
    }
}

/* Gives the open batches the client's id and epoch, and sequences from 0. */
static void renumber(struct stream *stream)
{
    stream->next =
        (struct numbers){stream->client->id, stream->client->epoch, 0};
    stream->next_ack = stream->next_error = 0;
    stream->unresolved = -1;
    stream->has_gap = stream->had_final_error = stream->had_expiry = false;
    for (int i = stream->open; i < stream->made; i++) {
        struct batch *batch = &stream->batches[i];

        if (is_open(batch)) {
            say("%s moves to epoch %d", text_of(batch), stream->next.epoch);
            batch->numbers = stream->next;
            batch->is_renumbered = true;
            stream->next.sequence = sequence_behind(batch);
        }
    }
}

static void take_new_id(struct client *client)
{
    client->id = ++w.last_id;
    client->epoch = 0;
}

/* The application replaces a producer that cannot go on. */
static void replace_producer(struct client *client)
{
    take_new_id(client);
    client->must_bump = false;
    for (int i = 0; i < client->streams_count; i++) {
        fail_open_batches(client->streams[i]);
    }
}

/* Whether a late request may have looked like the retry of a missing part,
 * which an old broker could not confirm. */
static bool was_late_and_unasked(const struct stream *stream)
{
    for (int32_t i = 0; i < stream->made; i++) {
        if (stream->batches[i].may_come_late && stream->batches[i].is_unasked) {
            return true;
        }
    }
    return false;
}

/* Only that, or the loss of committed entries, excuses a fatal error. */
static void die(const struct batch *batch, const char *reason)
{
    if (!w.has_lost && !was_late_and_unasked(batch->stream)) {
        wrong("%s ends its producer: %s", text_of(batch), reason);
    }
    replace_producer(batch->stream->client);
}

/* ---- librdkafka 2.x: rdkafka_broker.c, rdkafka_request.c ---- */

/* Sequences follow the numbers of the records, so a failed batch between two
 * open ones leaves a gap (rd_kafka_toppar_pid_change).
 *
 * All partitions share the epoch. A batch with an unknown outcome is therefore
 * stored twice, as with Kafka, after a delivery time-out and after a final
 * error in another partition. */
static void rdkafka_renumber(struct stream *stream)
{
    bool may_double = stream->had_expiry || !stream->had_final_error;
    const struct batch *first = &stream->batches[stream->open];

    renumber(stream);
    for (int i = stream->open; i < stream->made; i++) {
        struct batch *batch = &stream->batches[i];

        batch->numbers.sequence = batch->first - first->first;
        batch->may_double |= may_double;
        stream->next.sequence = sequence_behind(batch);
    }
}

/* rd_kafka_toppar_producer_serve: after an error, a partition waits for all its
 * answers. rd_kafka_idemp_drain_epoch_bump: before a new epoch, all do. */
static bool rdkafka_may_send(struct stream *stream, const struct batch *next)
{
    struct client *client = stream->client;

    (void)next;
    for (int i = 0; client->must_bump && i < client->streams_count; i++) {
        if (client->streams[i]->flying > 0) {
            return false;
        }
    }
    if (client->must_bump) {
        client->must_bump = false;
        client->epoch++;
        for (int i = 0; i < client->streams_count; i++) {
            rdkafka_renumber(client->streams[i]);
        }
    }
    stream->must_drain = stream->must_drain && stream->flying > 0;
    return !stream->must_drain;
}

/* rd_kafka_handle_idempotent_Produce_success: a success also acknowledges all
 * queued batches before it (rd_kafka_dr_implicit_ack). */
static void rdkafka_succeed(struct batch *batch)
{
    struct stream *stream = batch->stream;
    int32_t sequence = batch->numbers.sequence;

    if (stream->acked_records >= batch->first && sequence != stream->next_ack &&
        sequence == stream->next_error) {
        die(batch, "succeeded when expecting failure");
        return;
    }
    for (struct batch *it = &stream->batches[stream->open]; it <= batch; it++) {
        if (it->fate == QUEUED) {
            finish(it, DELIVERED);
        }
    }
    if (stream->next_error == stream->next_ack) {
        stream->next_error = sequence_behind(batch);
    }
    stream->next_ack = sequence_behind(batch);
    stream->acked_records =
        MAX(stream->acked_records, batch->first + batch->count);
}

/* rd_kafka_handle_Produce_error, rd_kafka_handle_idempotent_Produce_error. */
static void rdkafka_hear(struct batch *batch, struct numbers sent, enum err err)
{
    struct stream *stream = batch->stream;

    if (!is_open(batch)) {
        return;
    }
    if (err == ERR_NONE) {
        rdkafka_succeed(batch);
        return;
    }
    stream->next_error = sequence_behind(batch);
    stream->must_drain = true;
    if (err_is_retriable(err)) {
        return;
    }
    stream->client->must_bump = stream->had_final_error = true;
    if (err != ERR_OUT_OF_ORDER_SEQUENCE_NUMBER) {
        fail(batch, err);
    } else if (sent.sequence == stream->next_ack) {
        die(batch, "sequence desynchronization");
    }
}

/* rd_kafka_broker_toppar_msgq_scan: only queued batches expire. */
static void rdkafka_expire(struct batch *batch)
{
    if (batch->fate == QUEUED) {
        batch->stream->client->must_bump = batch->stream->had_expiry = true;
        fail(batch, ERR_REQUEST_TIMED_OUT);
    }
}

/* ---- Java 3.x: TransactionManager, RecordAccumulator, Sender ---- */

/* bumpIdempotentProducerEpoch: renumbers this partition at once, also its
 * batches in flight. Other partitions finish theirs in the old epoch.
 *
 * The final error may come from a new leader while an earlier batch still waits
 * for the old one. The open batches may then be stored twice, as with Kafka. So
 * may a batch whose late request follows that of an expired batch. */
static void java_bump(struct stream *stream)
{
    bool is_overtaken = false;

    for (int i = stream->open; i < stream->made; i++) {
        is_overtaken |=
            is_open(&stream->batches[i]) && stream->batches[i].is_overtaken;
        stream->batches[i].may_double |=
            is_overtaken ||
            (stream->has_gap && stream->batches[i].may_come_late);
    }
    stream->client->epoch++;
    renumber(stream);
}

/* shouldStopDrainBatchesForPartition: only the oldest batch is repeated, and
 * new batches wait behind an expired one. maybeResolveSequences: if the last
 * batch did not succeed, a new epoch follows. */
static bool java_may_send(struct stream *stream, const struct batch *next)
{
    if (stream->unresolved >= 0 && is_idle(stream)) {
        if (stream->next_ack != stream->next.sequence) {
            java_bump(stream);
        }
        stream->unresolved = -1;
    }
    return next != NULL ? is_oldest(next) : stream->unresolved < 0;
}

/* canRetry: OUT_OF_ORDER_SEQUENCE_NUMBER is always retried, in a new epoch if
 * the batch directly follows an acknowledged or an expired one. */
static void java_hear_out_of_order(struct batch *batch)
{
    struct stream *stream = batch->stream;
    int32_t sequence = batch->numbers.sequence;

    if (stream->unresolved >= 0
            ? sequence == stream->unresolved
            : !batch->is_renumbered && sequence == stream->next_ack) {
        java_bump(stream);
    }
}

/* handleCompletedBatch, handleFailedBatch. */
static void java_hear(struct batch *batch, struct numbers sent, enum err err)
{
    struct stream *stream = batch->stream;

    (void)sent;
    if (err == ERR_NONE && is_same_epoch(batch->numbers, stream->next) &&
        ((sequence_behind(batch) - stream->next_ack) & INT32_MAX) < 1 << 30) {
        stream->next_ack = sequence_behind(batch);
    }
    if (!is_open(batch)) {
        return;
    }
    if (err == ERR_NONE) {
        finish(batch, DELIVERED);
    } else if (err == ERR_OUT_OF_ORDER_SEQUENCE_NUMBER) {
        java_hear_out_of_order(batch);
    } else if (!err_is_retriable(err)) {
        fail(batch, err);
        java_bump(stream);
    }
}

/* sendProducerData: batches in flight expire too. Only a batch that was retried
 * leaves its sequence unresolved (markSequenceUnresolved). */
static void java_expire(struct batch *batch)
{
    if (batch->is_retry) {
        batch->stream->unresolved = sequence_behind(batch);
    }
    fail(batch, ERR_REQUEST_TIMED_OUT);
}

/* ---- franz-go 1.22: pkg/kgo/sink.go ---- */

/* createReq: one batch is in flight until a success, and before a new epoch. */
static bool franz_may_send(struct stream *stream, const struct batch *next)
{
    (void)next;
    return stream->flying == 0 || (!stream->must_drain && !is_stale(stream));
}

/* handleReqRespBatch: only the answer for the oldest batch counts. A sequence
 * error is reported as data loss. failAllRecords: another final error fails all
 * batches of the partition and bumps the epoch. */
static void franz_hear(struct batch *batch, struct numbers sent, enum err err)
{
    struct stream *stream = batch->stream;

    (void)sent;
    if (!is_oldest(batch)) {
        return;
    }
    stream->must_drain = err != ERR_NONE;
    if (err == ERR_NONE) {
        finish(batch, DELIVERED);
    } else if (err == ERR_OUT_OF_ORDER_SEQUENCE_NUMBER ||
               err == ERR_INVALID_PRODUCER_EPOCH) {
        die(batch, "data loss");
    } else if (!err_is_retriable(err)) {
        fail(batch, err);
        fail_open_batches(stream);
        if (!is_stale(stream)) {
            stream->client->epoch++;
        }
    }
}

/* ---- one batch in flight for each partition ---- */

static bool always_may_send(struct stream *stream, const struct batch *next)
{
    (void)stream;
    (void)next;
    return true;
}

/* Reports a success or a final error. Returns whether the batch has failed. */
static bool single_hear(struct batch *batch, enum err err)
{
    if (!is_open(batch) || err_is_retriable(err)) {
        return false;
    }
    if (err == ERR_NONE) {
        finish(batch, DELIVERED);
        return false;
    }
    if (err != ERR_INVALID_RECORD && err != ERR_POLICY_VIOLATION) {
        die(batch, err_name(err));
        return false;
    }
    fail(batch, err);
    return true;
}

/* kafka-python 3.0, Sender._dispatch_error: a rejection, which reaches this
 * client as a sequence error, makes it ask for a new id. Sender._can_retry: a
 * batch with an older id is not repeated. */
static void python_hear(struct batch *batch, struct numbers sent, enum err err)
{
    if (single_hear(batch, err)) {
        take_new_id(batch->stream->client);
    } else if (is_open(batch) && sent.id != batch->stream->client->id) {
        fail(batch, err);
    }
}

/* Sender._send_producer_data: an expired retry resets the id. */
static void python_expire(struct batch *batch)
{
    if (batch->is_retry) {
        fail(batch, ERR_REQUEST_TIMED_OUT);
        take_new_id(batch->stream->client);
    }
}

/* sarama 1.62, asyncProducer.returnErrors: each failure bumps the epoch. */
static void sarama_hear(struct batch *batch, struct numbers sent, enum err err)
{
    (void)sent;
    if (single_hear(batch, err)) {
        batch->stream->client->epoch++;
    }
}

/* asyncProducer.retryBatch: a batch fails when its retries are used up. */
static void sarama_expire(struct batch *batch)
{
    if (batch->fate == QUEUED) {
        fail(batch, ERR_REQUEST_TIMED_OUT);
        batch->stream->client->epoch++;
    }
}

/* aiokafka 0.14, SendProduceReqHandler.handle_response: a rejected batch keeps
 * its sequences, so the next batch skips them. Kafka never allows that. A lane
 * does, unless it has a new leader or still decides about a late request. */
static void aiokafka_hear(struct batch *batch, struct numbers sent,
                          enum err err)
{
    struct stream *stream = batch->stream;

    (void)sent;
    if (is_open(batch) && err == ERR_OUT_OF_ORDER_SEQUENCE_NUMBER &&
        stream->had_final_error && stream->is_disturbed) {
        replace_producer(stream->client);
    } else if (single_hear(batch, err)) {
        stream->had_final_error = true;
    } else if (err == ERR_NONE) {
        stream->had_final_error = false;
    }
}

/* kafkajs 2.2, sendMessages: the next batch reuses the sequences of a failed
 * one. It fails too if a late request of that one holds the sequences. */
static void kafkajs_hear(struct batch *batch, struct numbers sent, enum err err)
{
    struct stream *stream = batch->stream;

    if (is_open(batch) && err == ERR_OUT_OF_ORDER_SEQUENCE_NUMBER &&
        stream->had_final_error && stream->is_disturbed && !w.has_lost) {
        err = ERR_INVALID_RECORD;
    }
    if (single_hear(batch, err)) {
        stream->next.sequence = sent.sequence;
        stream->had_final_error = true;
    } else if (err == ERR_NONE) {
        stream->had_final_error = false;
    }
}

/* Any client without idempotence. */
static void plain_hear(struct batch *batch, struct numbers sent, enum err err)
{
    (void)sent;
    (void)single_hear(batch, err);
}

enum { RDKAFKA, JAVA, FRANZ, PYTHON, SARAMA, AIOKAFKA, KAFKAJS, PLAIN };

static const struct family families[] = {
    [RDKAFKA] = {"rdkafka", rdkafka_may_send, rdkafka_hear, rdkafka_expire,
                 .in_flight = IN_FLIGHT, .survives_failure = true},
    [JAVA] = {"java", java_may_send, java_hear, java_expire,
              .in_flight = IN_FLIGHT, .switches_at_once = true,
              .survives_failure = true},
    [FRANZ] = {"franz", franz_may_send, franz_hear, .in_flight = IN_FLIGHT,
               .survives_failure = true},
    [PYTHON] = {"python", always_may_send, python_hear, .in_flight = 1,
                .expire = python_expire},
    [SARAMA] = {"sarama", always_may_send, sarama_hear, sarama_expire,
                .in_flight = 1, .survives_failure = true},
    [AIOKAFKA] = {"aiokafka", always_may_send, aiokafka_hear, .in_flight = 1,
                  .may_skip = true},
    [KAFKAJS] = {"kafkajs", always_may_send, kafkajs_hear, .in_flight = 1,
                 .may_skip = true},
    [PLAIN] = {"plain", always_may_send, plain_hear, .in_flight = IN_FLIGHT,
               .switches_at_once = true},
};

#endif
