/* receiver.c - fetches records of one topic.
 *
 * A poll:
 * 1. Where a leader has moved, the metadata is read again.
 * 2. Every leader of partitions that want something is asked once, without a
 *    fetch session: a tool reads few partitions. With several leaders none may
 *    keep the others waiting long.
 * 3. Batches are checked (CRC), unpacked and walked; markers and aborted
 *    batches are skipped, records before the position too.
 * 4. take() gets each record, in order within a partition; the position moves
 *    behind it first, so that what was taken counts.
 *
 * Failure modes:
 * - A leader has moved or is away: asked for again in the next poll, for a
 *   minute.
 * - The store of tiered storage is slow or away: reported, and awaited. Its
 *   errors are final after a minute.
 * - Records were deleted meanwhile: reported; it continues at the first offset.
 * - An offset beyond the end, a damaged batch: final, and told. */
#include "base/array.h"
#include "base/mem.h"
#include "tools/client/client_topic.h"
#include "tools/client/place.h"
#include "tools/client/receiver.h"
#include "wire/fetch.h"
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>

enum {
    RECEIVER_HELD_MS = 2000,
    RECEIVER_BYTES_MAX = 32 << 20,
    RECEIVER_PARTITION_BYTES_MAX = 1 << 20,
    RECEIVER_PAYLOAD_BYTES_MAX = 256 << 20,
    RECEIVER_RETRY_MS = 200,
    RECEIVER_SILENCE_MS = 1500, /* of a leader, beyond the wait of its fetch */
    RECEIVER_PATIENCE_MS = 60000,
};

/* The fetches at one leader. */
struct receiver_fetch {
    int32_t node;
    int32_t turn; /* the partition that the request names first */
    int64_t asked_ms;
    struct arena arena;
    struct exchange x;
    /* Only for receiver_follow(). */
    struct connection connection;
    int64_t late_ms; /* when the answer is late; 0: none is awaited */
    struct receiver_fetch *next;
};

static bool receiver_has_ended(const struct receiver_partition *part)
{
    return part->end != RECEIVER_NO_END && part->position >= part->end;
}

bool receiver_is_done(const struct receiver *receiver)
{
    if (receiver->enough) {
        return true;
    }
    for (int32_t i = 0; i < receiver->partition_count; i++) {
        if (!receiver_has_ended(&receiver->partitions[i])) {
            return false;
        }
    }
    return true;
}

/* Learns who leads now. A failure leaves it stale: the next poll tries again.
 * */
static enum err receiver_refresh(struct receiver *receiver, struct why *why)
{
    struct arena arena = {0};
    struct metadata_response_topic *topic;
    enum err err = client_topic_for(receiver->client, receiver->topic, false,
                                    receiver->partition_count == 1
                                        ? receiver->partitions[0].index
                                        : CLIENT_ALL_LEADERS,
                                    &arena, &topic, why);

    for (int32_t i = 0; !err && i < topic->partitions_count; i++) {
        for (int32_t p = 0; p < receiver->partition_count; p++) {
            if (receiver->partitions[p].index ==
                topic->partitions[i].partition_index) {
                receiver->partitions[p].leader = topic->partitions[i].leader_id;
            }
        }
    }
    receiver->stale = err != ERR_NONE;
    arena_reset(&arena);
    return err;
}

/* The records of one batch, from the position on. */
static enum err receiver_batch(struct receiver *receiver,
                               struct receiver_partition *part,
                               const struct batch_header *header,
                               struct str payload, struct why *why)
{
    struct record_iter iter;
    struct record record;

    record_iter_init(&iter, header, payload);
    while (record_iter_next(&iter, &record)) {
        struct receiver_record out = {
            .partition = part->index,
            .offset = header->base_offset + record.offset_delta,
            .timestamp_ms = record_timestamp(header, &record),
            .producer_id = header->producer_id,
            .record = &record,
            .batch = header,
        };

        if (out.offset < part->position) {
            continue;
        }
        if (part->end != RECEIVER_NO_END && out.offset >= part->end) {
            part->position = out.offset;
            return ERR_NONE;
        }
        part->position = out.offset + 1;
        if (!receiver->take(receiver->arg, &out)) {
            receiver->enough = true;
            return ERR_NONE;
        }
    }
    if (record_iter_finish(&iter)) {
        return why_set(
            why, ERR_CORRUPT,
            "\"%.*s-%" PRId32 "\": the batch at offset %" PRId64 " is damaged",
            STR_ARG(receiver->topic), part->index, header->base_offset);
    }
    part->position = MAX(part->position, batch_last_offset(header) + 1);
    return ERR_NONE;
}

/* Moves the position behind a batch that take() does not get. */
static void receiver_skip(struct receiver *receiver,
                          struct receiver_partition *part,
                          const struct batch_header *header)
{
    part->position = MAX(part->position, batch_last_offset(header) + 1);
    if (receiver->skip != NULL) {
        receiver->skip(receiver->arg, part->index, header);
    }
}

/* The leader's epoch ends before the fetched offset, or it has only an earlier
 * epoch (KIP-320). */
static void receiver_diverge(struct receiver_partition *part, int32_t epoch,
                             int64_t end)
{
    part->is_cut = end < part->position;
    if (part->is_cut) {
        part->cut_epoch = epoch;
        part->cut_offset = end;
    } else {
        part->epoch = epoch;
    }
}

/* The position goes back only when a newer batch has replaced the lost ones.
 * Until then they can return with another leader, and must not count twice. */
static void receiver_note_epoch(struct receiver_partition *part,
                                const struct batch_header *header)
{
    if (part->is_cut && header->base_offset < part->position) {
        if (header->leader_epoch > part->epoch) {
            part->lost = part->position - part->cut_offset;
            part->position = part->cut_offset;
        }
        part->epoch = -1;
    }
    part->is_cut = false;
    if (batch_last_offset(header) + 1 >= part->position) {
        part->epoch = MAX(header->leader_epoch, -1);
    }
}

enum err receiver_records(struct receiver *receiver,
                          struct receiver_partition *part,
                          const struct wire_records *records,
                          struct isolation *isolation, struct why *why)
{
    const uint8_t *at = records->ptr;
    size_t left = (size_t)MAX(records->bytes, 0);
    struct arena arena = {0};
    enum err err = ERR_NONE;

    while (!err && left > 0 && !receiver->enough && !receiver_has_ended(part)) {
        struct batch_header header;
        struct str payload;

        err = batch_parse(at, left, &header);
        if (err == ERR_TORN) {
            err = ERR_NONE;
            break;
        }
        if (err) {
            err = why_set(why, err,
                          "\"%.*s-%" PRId32 "\": a batch at or after offset "
                          "%" PRId64 " is damaged: %s",
                          STR_ARG(receiver->topic), part->index, part->position,
                          err_text(err));
            break;
        }
        receiver_note_epoch(part, &header);
        if (isolation_hides(isolation, at, &header)) {
            receiver_skip(receiver, part, &header);
        } else {
            err = batch_payload(at, &header, RECEIVER_PAYLOAD_BYTES_MAX, &arena,
                                &payload);
            err = err ? why_set(why, err,
                                "\"%.*s-%" PRId32 "\": the batch at offset "
                                "%" PRId64 " does not unpack: %s",
                                STR_ARG(receiver->topic), part->index,
                                header.base_offset, err_text(err))
                      : receiver_batch(receiver, part, &header, payload, why);
        }
        at += header.bytes;
        left -= (size_t)header.bytes;
        arena_reset(&arena);
    }
    return err;
}

/* The first offset and the end of a partition, by its leader. */
static enum err receiver_range(struct receiver *receiver,
                               const struct receiver_partition *part,
                               int64_t *first, int64_t *end, struct why *why)
{
    struct metadata_response_partition partition;
    struct metadata_response_topic topic;
    struct arena arena = {0};
    enum err err;

    metadata_response_topic_init(&topic);
    metadata_response_partition_init(&partition);
    topic.name = receiver->topic;
    topic.partitions = &partition;
    topic.partitions_count = 1;
    partition.partition_index = part->index;
    partition.leader_id = part->leader;
    err = place_find(receiver->client, &topic, PLACE_FIRST, first, &arena, why);
    if (!err) {
        err = place_find(receiver->client, &topic, PLACE_END, end, &arena, why);
    }
    arena_reset(&arena);
    return err;
}

/* The position is outside the log. Where records were deleted it moves to the
 * first offset. */
static enum err receiver_out_of_range(struct receiver *receiver,
                                      struct receiver_partition *part,
                                      struct why *why)
{
    int64_t first;
    int64_t end;
    enum err err = receiver_range(receiver, part, &first, &end, why);

    if (err) {
        return err;
    }
    if (part->is_cut && part->cut_offset < first) {
        part->is_cut = false;
        part->position = part->cut_offset;
    }
    /* A replaced leader does not know the epoch. */
    receiver->stale |= receiver->checks_epochs && part->position >= first;
    if (part->position > end) {
        return why_set(why, ERR_OFFSET_OUT_OF_RANGE,
                       "\"%.*s-%" PRId32 "\" has no offset %" PRId64
                       ": it is beyond the end, which is %" PRId64
                       "; was the topic deleted and created again?",
                       STR_ARG(receiver->topic), part->index, part->position,
                       end);
    }
    if (part->position < first) {
        fprintf(stderr,
                "tidemark: \"%.*s-%" PRId32 "\" begins at offset %" PRId64
                " by now: the records from %" PRId64 " on were deleted\n",
                STR_ARG(receiver->topic), part->index, first, part->position);
        part->gap_first = part->gap_end > 0 ? part->gap_first : part->position;
        part->gap_end = first;
        part->missed += first - part->position;
        part->position = first;
        part->epoch = -1;
    }
    return ERR_NONE;
}

/* Says once why stored records do not come. */
static void receiver_note_held(struct receiver *receiver,
                               struct receiver_partition *part,
                               const struct fetch_response_partition *in)
{
    bool fails = in->holdup == HOLDUP_FAILURE;

    if (!fails && (in->records.bytes > 0 || in->last_stable_offset < 0 ||
                   in->last_stable_offset > part->position ||
                   in->high_watermark <= part->position)) {
        part->held_since_ms = 0;
    } else if (part->held_since_ms == 0) {
        part->held_since_ms = client_now_ms();
    } else if (!receiver->told_held &&
               client_now_ms() - part->held_since_ms >= RECEIVER_HELD_MS) {
        receiver->told_held = true;
        fprintf(stderr,
                "tidemark: \"%.*s-%" PRId32 "\" waits at offset %" PRId64
                " for %s\n",
                STR_ARG(receiver->topic), part->index, part->position,
                fails ? "a plugin or a view that fails; see `tidemark doctor`"
                      : "an open transaction; see `tidemark transaction list`, "
                        "or for keep_order `tidemark topic describe`");
    }
}

/* Empty answers come between the store's errors, so only another answer ends
 * the wait. */
static enum err receiver_await_store(struct receiver *receiver,
                                     struct receiver_partition *part,
                                     enum err err, struct why *why)
{
    int64_t now_ms = client_now_ms();

    if (part->store_since_ms == 0) {
        part->store_since_ms = now_ms;
    }
    part->holdup.cause = HOLDUP_STORE;
    part->holdup.behind_ms = INT64_MAX;
    part->lacks_store |=
        err || now_ms - part->store_since_ms >= HOLDUP_STALL_MS;
    receiver->stale |= err != ERR_NONE; /* for the pause */
    if (receiver->outlasts_store || !part->lacks_store) {
        return ERR_NONE;
    }
    if (err && now_ms - part->store_since_ms > RECEIVER_PATIENCE_MS) {
        return why_set(why, err,
                       "\"%.*s-%" PRId32 "\": offset %" PRId64
                       " cannot be read from the store of tiered storage; %s",
                       STR_ARG(receiver->topic), part->index, part->position,
                       holdup_remedy(HOLDUP_STORE));
    }
    if (!receiver->told_store) {
        receiver->told_store = true;
        fprintf(stderr,
                "tidemark: \"%.*s-%" PRId32 "\" %s at offset %" PRId64 "; %s\n",
                STR_ARG(receiver->topic), part->index,
                holdup_text(HOLDUP_STORE), part->position,
                holdup_remedy(HOLDUP_STORE));
    }
    return ERR_NONE;
}

/* Reads the answer for one partition. A retriable error makes the next poll
 * ask for the metadata. */
static enum err receiver_partition(struct receiver *receiver,
                                   struct receiver_partition *part,
                                   const struct fetch_response_partition *in,
                                   int64_t asked_ms, struct why *why)
{
    enum err err = client_error(in->error_code);

    if (in->holdup == HOLDUP_STORE && err) {
        return receiver_await_store(receiver, part, err, why);
    }
    if (in->holdup != HOLDUP_STORE) {
        part->store_since_ms = 0;
        part->lacks_store = false;
    }
    if (err == ERR_NONE) {
        struct isolation isolation;

        receiver->fetched_bytes += MAX(in->records.bytes, 0);
        part->asked_ms = asked_ms;
        part->high_watermark = in->high_watermark;
        part->stable_end = in->last_stable_offset;
        part->holdup =
            (struct holdup){(enum holdup_cause)in->holdup, in->behind_ms,
                            in->retried_from, in->retried_end};
        if (receiver->checks_epochs && in->diverging_epoch.epoch >= 0) {
            receiver_diverge(part, in->diverging_epoch.epoch,
                             in->diverging_epoch.end_offset);
            part->asked_ms = 0; /* unread records may follow the cut */
        }
        isolation_init(&isolation, in);
        err = receiver_records(receiver, part, &in->records, &isolation, why);
        isolation_fini(&isolation);
        receiver_note_held(receiver, part, in);
        return !err && in->holdup == HOLDUP_STORE
                   ? receiver_await_store(receiver, part, err, why)
                   : err;
    }
    if (err == ERR_OFFSET_OUT_OF_RANGE) {
        return receiver_out_of_range(receiver, part, why);
    }
    (void)why_set(why, err, "\"%.*s-%" PRId32 "\": %s (%s)%s",
                  STR_ARG(receiver->topic), part->index, err_text(err),
                  err_name(err), client_remedy(err));
    if (err_is_retriable(err)) {
        receiver->stale = true;
        receiver->refused = err;
        return ERR_NONE;
    }
    return err;
}

/* Asks for the partitions that the node leads and that have not ended. */
static void receiver_request(const struct receiver *receiver,
                             struct receiver_fetch *fetch, int wait_ms)
{
    struct fetch_request_topic topic;
    struct fetch_request request;

    fetch_request_init(&request);
    fetch_request_topic_init(&topic);
    request.replica_id = -1;
    request.max_wait_ms = wait_ms;
    request.min_bytes = 1;
    request.max_bytes = RECEIVER_BYTES_MAX;
    request.isolation_level = receiver->reads_uncommitted ? 0 : 1;
    request.session_id = 0;
    request.session_epoch = -1;
    request.topics = &topic;
    request.topics_count = 1;
    topic.topic = receiver->topic;
    topic.partitions =
        arena_array(&fetch->arena, (size_t)receiver->partition_count,
                    sizeof(*topic.partitions));
    for (int32_t i = 0; i < receiver->partition_count; i++) {
        const struct receiver_partition *part =
            &receiver
                 ->partitions[(fetch->turn + i) % receiver->partition_count];
        struct fetch_request_partition *out;

        if (part->leader != fetch->node || receiver_has_ended(part)) {
            continue;
        }
        out = &topic.partitions[topic.partitions_count++];
        fetch_request_partition_init(out);
        out->partition = part->index;
        out->current_leader_epoch = -1;
        out->fetch_offset = part->is_cut ? part->cut_offset : part->position;
        if (receiver->checks_epochs) {
            out->last_fetched_epoch =
                part->is_cut ? part->cut_epoch : part->epoch;
        }
        out->partition_max_bytes = receiver->partition_bytes > 0
                                       ? receiver->partition_bytes
                                       : RECEIVER_PARTITION_BYTES_MAX;
    }
    fetch_request_encode(&fetch->x.writer, fetch->x.version, &request);
    fetch->x.timeout_ms += wait_ms;
    fetch->asked_ms = client_now_ms();
}

/* NULL: it does not read this partition. The search begins at the index, which
 * is the place if it reads all. */
static struct receiver_partition *receiver_find(const struct receiver *receiver,
                                                int32_t index)
{
    for (int64_t i = 0; index >= 0 && i < receiver->partition_count; i++) {
        struct receiver_partition *part =
            &receiver->partitions[(index + i) % receiver->partition_count];

        if (part->index == index) {
            return part;
        }
    }
    return NULL;
}

/* Reads all partitions of an answer, in its order. The next request begins
 * behind the last one with records, so that full answers starve none. */
static enum err receiver_answer(struct receiver *receiver,
                                struct receiver_fetch *fetch, struct why *why)
{
    struct fetch_response response;
    enum err err;

    fetch_response_init(&response);
    fetch_response_decode(&fetch->x.reader, &fetch->arena, fetch->x.version,
                          &response);
    err = exchange_finish(&fetch->x, why);
    if (err) {
        return err;
    }
    exchange_throttle(&fetch->x, response.throttle_time_ms);
    err = client_error(response.error_code);
    if (err) {
        return why_set(why, err, "could not fetch: %s", err_text(err));
    }
    receiver->answers++;
    for (int32_t t = 0; t < response.responses_count; t++) {
        const struct fetch_response_topic *topic = &response.responses[t];

        for (int32_t p = 0; !err && p < topic->partitions_count; p++) {
            const struct fetch_response_partition *in = &topic->partitions[p];
            struct receiver_partition *part =
                receiver_find(receiver, in->partition_index);

            if (part == NULL) {
                continue;
            }
            if (in->records.bytes > 0 && !receiver->enough) {
                fetch->turn = part->index + 1;
            }
            err = receiver_partition(receiver, part, in, fetch->asked_ms, why);
        }
    }
    return err;
}

/* Asks one leader. */
static enum err receiver_ask(struct receiver *receiver, int32_t node,
                             int wait_ms, struct why *why)
{
    struct receiver_fetch fetch = {.node = node, .x.arena = &fetch.arena};
    enum err err =
        client_exchange(receiver->client, node, &fetch.x, API_FETCH, 12, why);

    if (!err) {
        receiver_request(receiver, &fetch, wait_ms);
        err = exchange_run(&fetch.x, why);
    }
    if (!err) {
        err = receiver_answer(receiver, &fetch, why);
    }
    arena_reset(&fetch.arena);
    return err;
}

/* The next leader after one, of partitions that want something; -1: none. */
static int32_t receiver_next_node(const struct receiver *receiver,
                                  int32_t after)
{
    int32_t next = -1;

    for (int32_t i = 0; i < receiver->partition_count; i++) {
        const struct receiver_partition *part = &receiver->partitions[i];

        if (part->leader > after && !receiver_has_ended(part) &&
            (next < 0 || part->leader < next)) {
            next = part->leader;
        }
    }
    return next;
}

/* After a failure that may pass: gives the error once a minute of polls has
 * failed. */
static enum err receiver_retry(struct receiver *receiver, enum err err)
{
    int64_t now_ms = client_now_ms();

    if (receiver->failing_since_ms == 0) {
        receiver->failing_since_ms = now_ms;
    }
    receiver->stale = true;
    return now_ms - receiver->failing_since_ms > RECEIVER_PATIENCE_MS
               ? err
               : ERR_NONE;
}

static enum err receiver_begin_round(struct receiver *receiver, struct why *why)
{
    receiver->refused = ERR_NONE;
    if (!receiver->stale) {
        return ERR_NONE;
    }
    client_sleep(receiver->client, RECEIVER_RETRY_MS);
    return receiver_refresh(receiver, why);
}

static enum err receiver_end_round(struct receiver *receiver, enum err err)
{
    if (err == ERR_CLOSED || err == ERR_TIMEOUT ||
        err == ERR_LEADER_NOT_AVAILABLE) {
        return receiver_retry(receiver, err);
    }
    if (!err && receiver->refused) {
        return receiver_retry(receiver, receiver->refused);
    }
    if (!err) {
        receiver->failing_since_ms = 0;
    }
    return err;
}

enum err receiver_poll(struct receiver *receiver, int wait_ms, struct why *why)
{
    int32_t first = receiver_next_node(receiver, -1);
    bool alone = receiver_next_node(receiver, first) < 0;
    enum err err = receiver_begin_round(receiver, why);

    /* With several leaders a quiet one must not hold up the others. */
    for (int32_t node = receiver_next_node(receiver, -1);
         !err && node >= 0 && !receiver->enough;
         node = receiver_next_node(receiver, node)) {
        err = receiver_ask(receiver, node, alone ? wait_ms : wait_ms / 5, why);
    }
    return receiver_end_round(receiver, err);
}

/* --- fetches that overlap --- */

/* Sends a fetch to the leader, unless one is waiting there. */
static enum err receiver_send(struct receiver *receiver, int32_t node,
                              int wait_ms, struct why *why)
{
    struct receiver_fetch *fetch = receiver->fetches;
    enum err err;

    while (fetch != NULL && fetch->node != node) {
        fetch = fetch->next;
    }
    if (fetch == NULL) {
        fetch = MEM_NEW(struct receiver_fetch);
        *fetch = (struct receiver_fetch){
            .node = node, .x.arena = &fetch->arena, .next = receiver->fetches};
        client_init_connection(receiver->client, node, &fetch->connection);
        receiver->fetches = fetch;
    }
    if (fetch->late_ms != 0) {
        return ERR_NONE;
    }
    err = exchange_connect(&fetch->connection, why);
    err =
        err ? err
            : exchange_begin(&fetch->x, &fetch->connection, API_FETCH, 12, why);
    if (!err) {
        receiver_request(receiver, fetch, wait_ms);
        err = exchange_send(&fetch->x, why);
    }
    if (err) {
        connection_close(&fetch->connection);
    } else {
        fetch->late_ms = fetch->asked_ms + wait_ms + RECEIVER_SILENCE_MS;
    }
    arena_reset(&fetch->arena);
    return err;
}

static void receiver_await(const struct receiver *receivers,
                           int32_t receivers_count, int timeout_ms)
{
    struct pollfd *sockets = NULL;
    size_t count = 0;

    for (int32_t i = 0; i < receivers_count; i++) {
        for (const struct receiver_fetch *at = receivers[i].fetches; at != NULL;
             at = at->next) {
            if (at->late_ms != 0) {
                *ARRAY_PUSH_LEAN(NULL, sockets, count) =
                    (struct pollfd){.fd = at->connection.fd, .events = POLLIN};
            }
        }
    }
    (void)poll(sockets, count, timeout_ms);
    mem_free(sockets);
}

/* Reads the answer if it has come. A silent leader may have been replaced. Its
 * late answer does no harm, because records before the position are skipped. */
static enum err receiver_collect(struct receiver *receiver,
                                 struct receiver_fetch *fetch, struct why *why)
{
    enum err err;

    if (poll(&(struct pollfd){.fd = fetch->connection.fd, .events = POLLIN}, 1,
             0) > 0) {
        err = exchange_receive(&fetch->x, why);
    } else if (client_now_ms() > fetch->asked_ms + fetch->x.timeout_ms) {
        err = why_set(why, ERR_TIMEOUT, "%s does not answer",
                      fetch->connection.address);
    } else {
        if (client_now_ms() > fetch->late_ms) {
            fetch->late_ms += RECEIVER_SILENCE_MS;
            receiver->stale = true;
        }
        return ERR_NONE;
    }
    if (err) {
        connection_close(&fetch->connection);
    } else {
        err = receiver_answer(receiver, fetch, why);
    }
    fetch->late_ms = 0;
    arena_reset(&fetch->arena);
    return err;
}

static enum err receiver_send_all(struct receiver *receiver, int wait_ms,
                                  struct why *why)
{
    enum err err = receiver_begin_round(receiver, why);

    receiver->enough = false;
    for (int32_t node = receiver_next_node(receiver, -1); !err && node >= 0;
         node = receiver_next_node(receiver, node)) {
        err = receiver_send(receiver, node, wait_ms, why);
    }
    return err;
}

static enum err receiver_collect_all(struct receiver *receiver, struct why *why)
{
    enum err err = ERR_NONE;

    for (struct receiver_fetch *at = receiver->fetches; !err && at != NULL;
         at = at->next) {
        if (at->late_ms != 0) {
            err = receiver_collect(receiver, at, why);
        }
    }
    return receiver_end_round(receiver, err);
}

enum err receiver_follow(struct receiver *receivers, int32_t count, int wait_ms,
                         int return_ms, struct why *why)
{
    enum err err = ERR_NONE;

    for (int32_t i = 0; !err && i < count; i++) {
        receivers[i].failed = receiver_send_all(&receivers[i], wait_ms, why);
        if (receivers[i].failed) {
            err = receiver_end_round(&receivers[i], receivers[i].failed);
            return_ms = 0;
        }
    }
    if (!err) {
        receiver_await(receivers, count, return_ms);
    }
    for (int32_t i = 0; !err && i < count; i++) {
        if (!receivers[i].failed) {
            err = receiver_collect_all(&receivers[i], why);
        }
    }
    return err;
}

void receiver_fini(struct receiver *receiver)
{
    while (receiver->fetches != NULL) {
        struct receiver_fetch *fetch = receiver->fetches;

        receiver->fetches = fetch->next;
        connection_fini(&fetch->connection);
        mem_free(fetch);
    }
}
