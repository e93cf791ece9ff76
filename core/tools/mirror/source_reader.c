/* source_reader.c - fetches from one broker of the source.
 *
 * It reads uncommitted records, in a fetch session (KIP-227). The next fetch is
 * under way while the last answer is appended. */
#include "tools/mirror/copier_private.h"

#include "base/array.h"
#include "base/mem.h"
#include "cluster/replica/holdup_core.h"
#include "io/loop/cluster_time.h"
#include "metadata/model/topic_core.h"
#include "metadata/state/state_core.h"
#include "plugin/host/reason_core.h"
#include "wire/fetch.h"

#include <inttypes.h>

enum {
    SOURCE_WAIT_MS = 500,
    SOURCE_WAIT_MS_MAX = 16000,
    SOURCE_SILENCE_MS = 7500,  /* beyond the wait */
    SOURCE_ANSWER_MS = 300000, /* a full answer on a slow line */
    SOURCE_BYTES_MIN = 16 << 10,
    SOURCE_BYTES_MAX = 8 << 20,
    SOURCE_BUFFER_BYTES = SOURCE_BYTES_MAX + (1 << 20),
    SOURCE_PARTITION_BYTES_MAX = 4 << 20,
    SOURCE_BY_ID = 13, /* from this version of Fetch on, ids name the topics */
};

/* Hands back failed and unwanted partitions, and takes new ones.
 * False: none is left, and the copier no longer knows this reader. */
static bool source_update_partitions(struct source_reader *reader)
{
    struct copier *copier = reader->copier;

    pthread_mutex_lock(&copier->lock);
    for (; reader->handed != NULL;
         reader->handed = reader->handed->next_handed) {
        *ARRAY_PUSH(NULL, reader->partitions, reader->count, reader->capacity) =
            reader->handed;
    }
    for (size_t i = reader->count; i-- > 0;) {
        struct copied_partition *p = reader->partitions[i];

        if (p->phase == COPIED_FAILED || !p->is_wanted) {
            p->has_reader = false;
            reader->partitions[i] = reader->partitions[--reader->count];
            reader->session_epoch = 0;
        }
    }
    if (reader->count == 0) {
        (void)map_remove(&copier->readers, str_of(reader->source.address));
    }
    pthread_mutex_unlock(&copier->lock);
    return reader->count > 0;
}

/* Behind a new connection, the source may have another log. */
static enum err source_prepare(struct source_reader *reader, struct why *why)
{
    int64_t dials = reader->source.dials;
    enum err err = exchange_connect(&reader->source, why);
    int16_t version = SOURCE_BY_ID;
    struct copied_partition **begun = NULL;
    size_t count = 0;

    if (!err && dials != reader->source.dials) {
        err = source_history_identify(reader, why);
    }
    for (size_t i = 0; !err && i < reader->count; i++) {
        struct copied_partition *p = reader->partitions[i];

        if (p->phase == COPIED_NEW || dials != reader->source.dials) {
            reader->session_epoch = 0;
            p->phase = COPIED_RUNNING;
            p->source_end = -1;
            p->due_end = p->due_ms = -1;
            local_log_begin(reader, p);
            *ARRAY_PUSH_LEAN(&reader->arena, begun, count) = p;
        }
        if (uuid_is_zero(p->source_id)) {
            version = SOURCE_BY_ID - 1;
        }
    }
    if (!err && count > 0) {
        err = source_history_check(reader, begun, count, why);
    }
    return err ? err
               : exchange_begin(&reader->fetch, &reader->source, API_FETCH,
                                version, why);
}

static struct str source_key(struct source_reader *reader, struct str topic,
                             struct uuid id, int32_t index)
{
    return reader->fetch.version >= SOURCE_BY_ID
               ? copier_key(STR_NULL, id, index, &reader->arena)
               : copier_key(topic, (struct uuid){{0}}, index, &reader->arena);
}

static void source_request_add(struct source_reader *reader,
                               struct fetch_request *request,
                               struct copied_partition *p)
{
    struct fetch_request_partition *wanted =
        ARENA_NEW(&reader->arena, struct fetch_request_partition);

    fetch_request_partition_init(wanted);
    wanted->partition = p->index;
    wanted->current_leader_epoch = p->source_epoch;
    wanted->fetch_offset = p->convert.fetch_offset;
    wanted->partition_max_bytes = SOURCE_PARTITION_BYTES_MAX;
    *ARRAY_PUSH_LEAN(&reader->arena, request->topics, request->topics_count) =
        (struct fetch_request_topic){.topic = p->topic,
                                     .topic_id = p->source_id,
                                     .partitions = wanted,
                                     .partitions_count = 1};
    p->session_offset = wanted->fetch_offset;
    (void)map_put(&reader->by_key,
                  source_key(reader, p->topic, p->source_id, p->index), p);
}

/* The source fills an answer in the request's order. So without a session, the
 * next request must begin behind the last partition that got batches. */
static void source_rotate(struct source_reader *reader)
{
    size_t end = reader->first + reader->count;

    for (size_t i = reader->first; i < end; i++) {
        if (reader->partitions[i % reader->count]->batches.len > 0) {
            reader->first = (i + 1) % reader->count;
        }
    }
}

static enum err source_send(struct source_reader *reader, struct why *why)
{
    bool is_full = reader->session_epoch == 0;
    struct fetch_request request;

    fetch_request_init(&request);
    request.max_wait_ms = reader->wait_ms;
    request.min_bytes = 1;
    request.max_bytes = reader->bytes_max;
    request.session_id = reader->session_id;
    request.session_epoch = reader->session_epoch;
    if (is_full) {
        map_fini(&reader->by_key);
        source_rotate(reader);
    }
    for (size_t i = 0; i < reader->count; i++) {
        struct copied_partition *p =
            reader->partitions[(reader->first + i) % reader->count];

        if (p->phase == COPIED_RUNNING &&
            (is_full || p->session_offset != p->convert.fetch_offset)) {
            source_request_add(reader, &request, p);
        }
    }
    fetch_request_encode(&reader->fetch.writer, reader->fetch.version,
                         &request);
    reader->fetch.timeout_ms = SOURCE_ANSWER_MS;
    reader->sent_ms = cluster_time_now_ms();
    reader->source.silence_ms = SOURCE_SILENCE_MS + reader->wait_ms;
    return exchange_send(&reader->fetch, why);
}

static const char *source_remedy(struct source_reader *reader,
                                 const struct copied_partition *p, enum err err)
{
    const char *user = reader->copier->mirror->credentials.user;

    if (err == ERR_TOPIC_AUTHORIZATION_FAILED && reader->source.is_tidemark &&
        !str_is_null(topic_name_without_dlq(p->topic))) {
        return arena_printf(&reader->arena,
                            "only its exact name allows reading dead letters: "
                            "run `tidemark acl allow User:%s read --topic %s` "
                            "at the source, or add it to the mirror's `except`",
                            user == NULL ? "NAME" : user, p->topic.ptr)
            .ptr;
    }
    if (err == ERR_TOPIC_AUTHORIZATION_FAILED) {
        return "allow the mirror's login to read the topic";
    }
    return err == ERR_POLICY_VIOLATION
               ? "run `tidemark doctor` there to find a mask or decoder that "
                 "fails, is disabled or is too slow"
               : "if this lasts, check that broker";
}

/* An offset is out of range below the log start too. Each attempt asks for that
 * start first, so only a second refusal proves a truncation. */
static void source_take_error(struct source_reader *reader,
                              struct copied_partition *p, enum err err)
{
    bool is_of_topic = err == ERR_TOPIC_AUTHORIZATION_FAILED &&
                       !str_is_null(topic_name_without_dlq(p->topic));
    struct why why;

    if (err == ERR_OFFSET_OUT_OF_RANGE) {
        if (p->refused_offset == p->session_offset) {
            (void)why_set(&why, err,
                          MIRROR_REPLACED ": it ends "
                                          "before offset %" PRId64
                                          ", where the copy ends",
                          p->convert.end);
            copier_stop(reader->copier, p, &why);
            return;
        }
        p->refused_offset = p->session_offset;
    }
    p->is_stuck |= err == ERR_POLICY_VIOLATION || err == ERR_CORRUPT_MESSAGE ||
                   err == ERR_KAFKA_STORAGE_ERROR;
    (void)why_set(&why, err, "the source %s answers: %s (%s)",
                  reader->source.address, err_text(err), err_name(err));
    copier_fail(
        reader->copier, p,
        mirror_fault_new(&reader->arena, err_name(err),
                         is_of_topic ? p->topic.ptr : reader->source.address,
                         why.text, source_remedy(reader, p, err)));
}

static void source_take_store_error(struct source_reader *reader,
                                    struct copied_partition *p)
{
    p->is_stuck = true;
    copier_fail(reader->copier, p,
                mirror_fault_new(&reader->arena, "source_store",
                                 reader->source.address,
                                 "the source cannot read the store of its "
                                 "tiered storage",
                                 "run `tidemark cluster status` there"));
}

static bool source_owes_records(const struct copied_partition *p)
{
    return p->phase == COPIED_RUNNING && p->batches.len == 0 &&
           (p->source_end < 0 || p->source_end > p->convert.end);
}

/* Before 0.12, a broker sends null if a plugin fails. Before 0.10, it does not
 * say which batches its plugins have seen. */
static bool source_may_send_nulls(const struct connection *source,
                                  const struct fetch_response_partition *in)
{
    return source->is_tidemark && source->known_level < REASON_LEVEL &&
           (in->is_rendered || source->known_level < STATE_SCHEMA_OF_STANDBYS);
}

static void source_take_batches(struct source_reader *reader,
                                struct copied_partition *p,
                                const struct fetch_response_partition *in)
{
    struct convert before = p->convert;
    struct why why;
    enum err err;

    p->convert.may_withhold = source_may_send_nulls(&reader->source, in);
    err = convert_answer(
        &p->convert,
        str_sub(in->records.ptr, (size_t)MAX(in->records.bytes, 0)),
        in->high_watermark, &reader->arena, &p->batches, &why);
    p->source_start = MAX(p->source_start, in->log_start_offset);
    /* A Tidemark's answer leaves out oldest segments that are only missing. An
     * empty copy begins behind them. */
    p->deleted_end =
        MAX(MAX(p->deleted_end, in->log_start_offset),
            before.end <= p->local_start ? before.fetch_offset : -1);
    if (!err && in->high_watermark >= p->convert.end) {
        p->learnt.is_masked |= in->is_masked;
        source_history_learn(p, &before);
    }
    p->source_end = in->high_watermark;
    p->refused_offset = -1;
    p->is_stuck = err || (p->is_stuck && in->high_watermark > before.end);
    if (err == ERR_INVALID) {
        copier_stop(reader->copier, p, &why);
    } else if (err == ERR_POLICY_VIOLATION) {
        copier_fail(reader->copier, p,
                    mirror_fault_new(
                        &reader->arena, "source_plugin", p->topic.ptr, why.text,
                        "correct that plugin, or upgrade the source"));
    } else if (err) {
        copier_fail(reader->copier, p,
                    mirror_fault_new(
                        &reader->arena, "damaged_batch", reader->source.address,
                        why.text,
                        "check its log, or let another replica lead there"));
    } else if (in->high_watermark < p->convert.end) {
        (void)why_set(&why, ERR_BUSY,
                      "the source ends at offset %" PRId64 " and the copy at "
                      "%" PRId64,
                      in->high_watermark, p->convert.end);
        copier_note(
            reader->copier, p,
            mirror_fault_new(&reader->arena, "source_behind", NULL, why.text,
                             "if this lasts, the source has lost records"));
    } else if (p->batches.len == 0 && !p->is_stuck &&
               (in->records.bytes > 0 || !source_owes_records(p))) {
        copier_note(reader->copier, p, NULL);
    } else if (p->batches.len > 0 && before.end > 0 &&
               before.fetch_offset > before.end) {
        mirror_log(TRACE_WARN,
                   "the source has deleted offsets %" PRId64 " to %" PRId64
                   " of \"%.*s-%d\" before they were copied",
                   before.end, before.fetch_offset - 1, STR_ARG(p->topic),
                   p->index);
    }
}

/* A wrong answer may name a partition twice, or one that nobody asked for. */
static void source_take_topic(struct source_reader *reader,
                              const struct fetch_response_topic *topic)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const struct fetch_response_partition *in = &topic->partitions[i];
        struct copied_partition *p = map_find(
            &reader->by_key, source_key(reader, topic->topic, topic->topic_id,
                                        in->partition_index));

        if (p == NULL || p->phase != COPIED_RUNNING || p->batches.len > 0) {
            continue;
        }
        if (in->error_code != 0 && in->holdup == HOLDUP_STORE) {
            source_take_store_error(reader, p);
        } else if (in->error_code != 0) {
            source_take_error(reader, p, client_error(in->error_code));
        } else {
            source_take_batches(reader, p, in);
        }
    }
}

static const struct mirror_fault *
source_explain_silence(struct source_reader *reader, bool is_throttled)
{
    const struct mirror *mirror = reader->copier->mirror;

    return is_throttled
               ? mirror_fault_new(
                     &reader->arena, "throttled", NULL,
                     "a quota at the source holds all records back, so the "
                     "mirror asks for less",
                     arena_printf(&reader->arena,
                                  "if this lasts, raise the quota of its user "
                                  "or of the client id %s",
                                  mirror->client_id.ptr)
                         .ptr)
               : mirror_fault_new(
                     &reader->arena, "no_records", NULL,
                     "the source sends no records, although it has more, so "
                     "the mirror waits longer for them",
                     "if this lasts, check its tiered storage; if compaction "
                     "has removed the last records, write one more");
}

/* Before 3.8, Kafka cancels a read of tiered storage after the fetch's wait
 * (KAFKA-15776). Older Kafka never serves more than ten seconds of a quota
 * at once (KAFKA-9677). */
static void source_adapt(struct source_reader *reader, bool is_throttled)
{
    size_t bytes = 0;
    bool has_batches;
    bool is_owed = false;

    for (size_t i = 0; i < reader->count; i++) {
        bytes += reader->partitions[i]->batches.len;
        is_owed |= source_owes_records(reader->partitions[i]);
    }
    has_batches = bytes > 0;
    reader->has_had_batches |= has_batches;
    if (is_throttled && !has_batches) {
        reader->bytes_max = MAX(reader->bytes_max / 2, SOURCE_BYTES_MIN);
    } else if (!is_throttled && has_batches) {
        reader->bytes_max =
            MIN(reader->bytes_max + reader->bytes_max / 16, SOURCE_BYTES_MAX);
    }
    /* A full answer has no room for some partitions. */
    if (is_owed && !is_throttled && bytes < (size_t)reader->bytes_max / 2) {
        reader->wait_ms = MIN(reader->wait_ms * 2, SOURCE_WAIT_MS_MAX);
    } else if (!is_owed && !has_batches) {
        reader->wait_ms = SOURCE_WAIT_MS;
    }
    /* A working quota empties many answers, so only a long stall counts. */
    reader->empty_answers =
        is_owed && !has_batches && !(is_throttled && reader->has_had_batches)
            ? MIN(reader->empty_answers + 1, 2)
            : 0;
    for (size_t i = 0; reader->empty_answers > 0 && i < reader->count; i++) {
        struct copied_partition *p = reader->partitions[i];

        if (source_owes_records(p) && !p->is_stuck &&
            (reader->empty_answers > 1 || p->source_end < 0)) {
            copier_note(reader->copier, p,
                        source_explain_silence(reader, is_throttled));
        }
    }
}

/* Before the records that use them. Only a partition that has passed its checks
 * shows that this is the right source. */
static enum err source_copy_schemas(struct source_reader *reader,
                                    int64_t revision, struct why *why)
{
    for (size_t i = 0; revision > 0 && i < reader->count; i++) {
        if (reader->copier->stores_facts &&
            reader->partitions[i]->phase == COPIED_RUNNING &&
            reader->partitions[i]->batches.len > 0) {
            return schema_copy_run(reader->copier->mirror, &reader->source,
                                   str_of(reader->cluster_id), revision, why);
        }
    }
    return ERR_NONE;
}

static enum err source_receive(struct source_reader *reader, struct why *why)
{
    struct exchange *x = &reader->fetch;
    struct fetch_response response;
    enum err err = exchange_receive(x, why);

    if (err) {
        return err;
    }
    fetch_response_init(&response);
    fetch_response_decode(&x->reader, x->arena, x->version, &response);
    err = exchange_finish(x, why);
    if (err) {
        return err;
    }
    err = client_error(response.error_code);
    if (err) {
        return why_set(why, err, "the source %s refuses the fetch: %s",
                       reader->source.address, err_text(err));
    }
    exchange_throttle(x, MIN(response.throttle_time_ms, SOURCE_ANSWER_MS));
    reader->session_id = response.session_id;
    reader->session_epoch =
        response.session_id == 0 ? 0 : reader->session_epoch % INT32_MAX + 1;
    for (int32_t i = 0; i < response.responses_count; i++) {
        source_take_topic(reader, &response.responses[i]);
    }
    source_adapt(reader, response.throttle_time_ms > 0);
    if (response.throttle_time_ms <= 0 || response.responses_count > 0) {
        reader->known_ms = reader->sent_ms;
    }
    return source_copy_schemas(reader, response.schema_revision, why);
}

/* Answers reuse one buffer, because new pages would double the CPU time. */
static void source_turn(struct source_reader *reader, void *buffer)
{
    struct why why;
    enum err err = source_prepare(reader, &why);

    err = err ? err : source_send(reader, &why);
    err = err ? err : source_history_store(reader, &why);
    err = err ? err : local_log_append(reader, &why);
    if (!err) {
        source_history_note_complete(reader);
    }
    arena_reset(&reader->arena);
    arena_lend(&reader->arena, buffer, SOURCE_BUFFER_BYTES);
    err = err ? err : source_receive(reader, &why);
    if (err) {
        const struct mirror_fault *problem = mirror_fault_of_message(
            &reader->arena, err_name(err), reader->source.address, why.text);

        connection_close(&reader->source);
        for (size_t i = 0; i < reader->count; i++) {
            copier_fail(reader->copier, reader->partitions[i], problem);
        }
    }
}

void *source_reader_main(void *arg)
{
    struct source_reader *reader = arg;
    void *buffer = mem_alloc(SOURCE_BUFFER_BYTES);

    reader->source.credentials = &reader->copier->mirror->credentials;
    reader->source.silence_ms = SOURCE_SILENCE_MS;
    reader->wait_ms = SOURCE_WAIT_MS;
    reader->bytes_max = SOURCE_BYTES_MAX;
    reader->local = mirror_open_local();
    reader->fetch.arena = &reader->arena;
    while (source_update_partitions(reader)) {
        source_turn(reader, buffer);
    }
    connection_fini(&reader->source);
    client_close(reader->local);
    arena_reset(&reader->arena);
    map_fini(&reader->by_key);
    mem_free(reader->cluster_id);
    mem_free(reader->partitions);
    mem_free(reader);
    mem_free(buffer);
    return NULL;
}
