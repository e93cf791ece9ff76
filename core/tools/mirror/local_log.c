/* local_log.c - a reader's requests to its own broker. */
#include "tools/mirror/copier_private.h"

#include "base/array.h"
#include "io/loop/cluster_time.h"
#include "tools/client/fetch_once.h"
#include "wire/mirror_append.h"
#include "wire/verb_request.h"

enum {
    LOCAL_TRIM_MS = 1000,
    LOCAL_AGES_MS = 250,
    LOCAL_SPLICE_BYTES_MIN = 4096
};

/* out: has a result for each partition of the request. */
static enum err local_log_ask(struct client *local,
                              const struct mirror_append *request,
                              struct arena *arena, struct mirror_appended *out,
                              struct why *why)
{
    struct exchange x = {.arena = arena};
    struct connection *connection;
    enum err err = client_connect(local, CLIENT_ANY, &connection, why);

    if (err) {
        return err;
    }
    exchange_begin_own(&x, connection, &mirror_append_info);
    mirror_append_encode(&x.writer, 0, request);
    err = exchange_run(&x, why);
    if (err) {
        return err;
    }
    mirror_appended_init(out);
    mirror_appended_decode(&x.reader, arena, 0, out);
    must(out->partitions_count == request->partitions_count);
    return exchange_finish(&x, why);
}

static enum err local_log_error(int16_t code, struct why *why)
{
    enum err err = client_error(code);

    return err ? why_set(why, err, "this cluster answers: %s", err_text(err))
               : ERR_NONE;
}

static enum err local_log_read_last(struct client *local,
                                    struct copied_partition *p,
                                    struct arena *arena, struct why *why)
{
    struct fetch_once last = {CLIENT_ANY, p->topic, p->index,
                              p->convert.fetch_offset, .max_bytes = 1};
    enum err err = fetch_once(local, &last, arena, why);

    if (err) {
        return err == ERR_LOADING
                   ? err
                   : why_set(why, err, "this cluster answers: %s",
                             err_text(err));
    }
    if (convert_expect(&p->convert, last.batches)) {
        return why_set(why, ERR_BUSY,
                       "the copy's last record is not replicated here yet");
    }
    return ERR_NONE;
}

static enum err local_log_read_producers(struct client *local,
                                         struct copied_partition *p,
                                         struct why *why)
{
    struct describe_producers_request_topic topic = {
        .name = p->topic,
        .partition_indexes = &p->index,
        .partition_indexes_count = 1};
    struct describe_producers_request request = {&topic, 1};
    const struct describe_producers_response_partition *in;
    struct describe_producers_response response;
    struct exchange x = {.arena = &p->arena};
    enum err err =
        client_exchange(local, CLIENT_ANY, &x, API_DESCRIBE_PRODUCERS, 0, why);

    if (!err) {
        err = EXCHANGE_ASK(describe_producers, &x, &request, &response, why);
    }
    if (err) {
        return err;
    }
    must(response.topics_count == 1);
    in = response.topics->partitions;
    p->convert.producers = in->active_producers;
    p->convert.producers_count = in->active_producers_count;
    return local_log_error(in->error_code, why);
}

static void local_log_fail(struct copier *copier, struct copied_partition *p,
                           enum err err, const struct why *why)
{
    const struct mirror_fault fault = {.cause = err_name(err),
                                       .subject = "this cluster",
                                       .text = why->text,
                                       .remedy =
                                           err == ERR_BUSY || err == ERR_LOADING
                                               ? "see `tidemark cluster status`"
                                               : "run `tidemark doctor`"};

    copier_fail(copier, p, &fault);
}

static enum err local_log_find_end(struct client *local,
                                   struct copied_partition *p, struct why *why)
{
    struct mirror_append_partition asked = {
        .topic_id = p->topic_id, .index = p->index, .log_start = -1};
    struct mirror_appended answer;
    struct arena arena = {0};
    enum err err = local_log_ask(
        local,
        &(struct mirror_append){.partitions = &asked, .partitions_count = 1},
        &arena, &answer, why);

    arena_reset(&p->arena);
    p->batches = STR_NULL;
    p->deleted_end = -1;
    err = err ? err : local_log_error(answer.partitions->error_code, why);
    if (!err) {
        int64_t end = answer.partitions->log_end;

        p->local_start = answer.partitions->log_start;
        p->convert = (struct convert){
            .end = end,
            .fetch_offset = MAX(end - 1, MAX(p->source_start, p->local_start)),
            .last.offset = -1,
            .epoch = -1};
        if (p->convert.fetch_offset < end) {
            err = local_log_read_last(local, p, &arena, why);
        } else if (p->convert.fetch_offset > end && end > 0) {
            err = local_log_read_producers(local, p, why);
        }
    }
    arena_reset(&arena);
    return err;
}

void local_log_begin(struct source_reader *reader,
                     struct copied_partition *partition)
{
    struct why why;
    enum err err = local_log_find_end(reader->local, partition, &why);

    if (err) {
        local_log_fail(reader->copier, partition, err, &why);
    }
}

static void local_log_take(struct copier *copier, struct copied_partition *p,
                           const struct mirror_appended_partition *result)
{
    struct why why;
    enum err err = local_log_error(result->error_code, &why);

    if (p->batches.len > 0) {
        p->is_stuck = err != ERR_NONE;
    }
    if (err == ERR_MESSAGE_TOO_LARGE) {
        why = (struct why){"a batch exceeds 120 MiB, the limit with replicas"};
        copier_stop(copier, p, &why);
    } else if (err) {
        local_log_fail(copier, p, err, &why);
    } else if (p->batches.len > 0) {
        copier_note(copier, p, NULL);
    }
    p->local_start = result->log_start;
    p->batches = STR_NULL;
}

/* Large batches are sent from the answer in which they came. */
static struct wire_records local_log_records(struct str batches)
{
    void *bytes = (void *)(uintptr_t)batches.ptr;

    return (struct wire_records){
        .ptr = bytes,
        .bytes = (int32_t)batches.len,
        .splice = batches.len < LOCAL_SPLICE_BYTES_MIN ? NULL : bytes};
}

/* Tells the broker how current the copies are. */
static void local_log_add_ages(struct source_reader *reader,
                               struct mirror_append *request)
{
    int64_t wall_ms = cluster_time_now_ms();

    if (client_now_ms() < reader->ages_due_ms) {
        return;
    }
    reader->ages_due_ms = client_now_ms() + LOCAL_AGES_MS;
    for (size_t i = 0; i < reader->count; i++) {
        const struct copied_partition *p = reader->partitions[i];

        if (p->learnt.complete_at_ms > 0) {
            *ARRAY_PUSH_LEAN(&reader->arena, request->copies,
                             request->copies_count) =
                (struct mirror_append_copy){
                    p->topic_id, p->index,
                    MAX(wall_ms - p->learnt.complete_at_ms, 0)};
        }
    }
}

/* A log start counts only once the source has confirmed the copy's end. */
enum err local_log_append(struct source_reader *reader, struct why *why)
{
    bool may_trim = client_now_ms() >= reader->trim_due_ms;
    struct copied_partition **sent = NULL;
    struct mirror_append request = {0};
    struct mirror_appended answer;
    size_t count = 0;
    enum err err = ERR_NONE;

    for (size_t i = 0; i < reader->count; i++) {
        struct copied_partition *p = reader->partitions[i];
        bool trims = may_trim && p->deleted_end > p->local_start &&
                     p->convert.fetch_offset == p->convert.end;

        if (p->phase != COPIED_RUNNING || (!trims && p->batches.len == 0)) {
            continue;
        }
        if (trims) {
            reader->trim_due_ms = client_now_ms() + LOCAL_TRIM_MS;
        }
        *ARRAY_PUSH_LEAN(&reader->arena, sent, count) = p;
        *ARRAY_PUSH_LEAN(&reader->arena, request.partitions,
                         request.partitions_count) =
            (struct mirror_append_partition){p->topic_id, p->index,
                                             trims ? p->deleted_end : -1,
                                             local_log_records(p->batches)};
    }
    local_log_add_ages(reader, &request);
    if (count > 0 || request.copies_count > 0) {
        err = local_log_ask(reader->local, &request, &reader->arena, &answer,
                            why);
    }
    for (size_t i = 0; !err && i < count; i++) {
        local_log_take(reader->copier, sent[i], &answer.partitions[i]);
    }
    return err;
}
