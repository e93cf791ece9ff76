/* share_fetch.c - ShareFetch and ShareAcknowledge (api keys 78 and 79).
 *
 * Both become a request to server/queue. A ShareAcknowledge is a ShareFetch
 * that fetches nothing and leaves the session's partitions as they are. Only
 * the session knows all topics, so the queue asks for their rights, and the
 * answer reports the denials.
 *
 * Source: KIP-932, KIP-1206 (acquire modes), KIP-1222 (renewals). */
#include "base/array.h"
#include "server/api/client_quota.h"
#include "server/api/configs.h"
#include "server/api/dispatch.h"
#include "server/api/hints.h"
#include "server/api/lookup.h"
#include "server/api/narrow.h"
#include "server/api/session.h"
#include "server/queue/queues.h"
#include "wire/share_acknowledge.h"
#include "wire/share_fetch.h"
#include <stdlib.h>

enum { MEMBER_ID_BYTES_MAX = 36, WAIT_MS_MAX = 300000 };

struct share_fetch {
    struct share_request request;
    struct api_request *r;
    struct quota_limit quota;
    int32_t throttle_ms;
};

/* Both requests have these fields, in structs of their own. */
#define SHARE_FETCH_ADD_TOPIC(request, topic)                                  \
    for (int32_t j = 0; j < (topic)->partitions_count; j++) {                  \
        __extension__ __auto_type from = &(topic)->partitions[j];              \
        __extension__ __auto_type batch = from->acknowledgement_batches;       \
        struct share_item *item = share_request_add(                           \
            (request), (topic)->topic_id, from->partition_index);              \
                                                                               \
        item->acks_count = from->acknowledgement_batches_count;                \
        item->acks = arena_array((request)->arena, (size_t)item->acks_count,   \
                                 sizeof(*item->acks));                         \
        for (int32_t k = 0; k < item->acks_count; k++, batch++) {              \
            item->acks[k] = (struct queue_ack){                                \
                batch->first_offset, batch->last_offset,                       \
                batch->acknowledge_types, batch->acknowledge_types_count};     \
        }                                                                      \
    }

/* The connection's principal cannot change while this request runs. */
static bool share_fetch_may_read(struct share_request *request,
                                 struct str topic)
{
    const struct api_request *r =
        container_of(request, struct share_fetch, request)->r;

    return authorize_lists(r, ACL_TOPIC, topic) &&
           narrow_check_name(r, topic, NULL) == ERR_NONE;
}

static struct share_fetch *share_fetch_new(struct api_request *r,
                                           struct str group_id,
                                           struct str member_id, int32_t epoch)
{
    struct share_fetch *f = ARENA_NEW(r->arena, struct share_fetch);
    struct share_request *request = &f->request;

    f->r = r;
    request->queues = r->api->options.queues;
    request->arena = r->arena;
    request->group_id = group_id;
    request->member_id = member_id;
    request->epoch = epoch;
    request->auth_version = authorize_auth(r)->version;
    request->reader = api_plugin_context(r, STR_LIT(""));
    request->may_read = share_fetch_may_read;
    return f;
}

/* The reason for INVALID_REQUEST; NULL: there is none. */
static const char *share_fetch_check(const struct share_request *request)
{
    struct str member = request->member_id;

    if (request->group_id.len == 0) {
        return "the group id is empty";
    }
    if (member.len == 0 || member.len > MEMBER_ID_BYTES_MAX ||
        memchr(member.ptr, 0, member.len) != NULL) {
        return "the member id must have 1 to 36 characters";
    }
    if (request->is_renewal &&
        (request->max_records != 0 || request->max_bytes != 0 ||
         request->max_wait_ms != 0)) {
        return "a renewal fetches nothing, so its limits must be 0";
    }
    for (int32_t i = 0; i < request->items_count; i++) {
        if (request->client != NULL && request->epoch == SHARE_EPOCH_OPEN &&
            request->items[i]->acks_count > 0) {
            return "the first fetch of a session cannot acknowledge records";
        }
    }
    return NULL;
}

static void share_fetch_start(struct share_fetch *f)
{
    struct share_request *request = &f->request;
    const char *invalid = share_fetch_check(request);

    request->err =
        authorize(f->r, ACL_GROUP, request->group_id, &request->message);
    if (!request->err && invalid != NULL) {
        request->err = ERR_INVALID_REQUEST;
        request->message = str_of(invalid);
    }
    if (request->err) {
        request->done(request);
    } else {
        share_request_start(request);
    }
}

static int share_fetch_compare(const void *left, const void *right)
{
    const struct share_item *a = *(struct share_item *const *)left;
    const struct share_item *b = *(struct share_item *const *)right;
    int order = uuid_cmp(a->topic_id, b->topic_id);

    return order != 0
               ? order
               : (a->partition > b->partition) - (a->partition < b->partition);
}

static void
share_fetch_answer_records(struct share_item *item, struct arena *arena,
                           struct share_fetch_response_partition *out)
{
    out->records.bytes = (int32_t)item->range.bytes;
    out->records.ptr = (const uint8_t *)item->rendered;
    out->records.splice = item->rendered == NULL ? &item->range : NULL;
    out->acquired_records_count = item->acquired.count;
    out->acquired_records = arena_array(arena, (size_t)item->acquired.count,
                                        sizeof(*out->acquired_records));
    for (int32_t i = 0; i < item->acquired.count; i++) {
        const struct queue_range *range = &item->acquired.items[i];

        out->acquired_records[i] =
            (struct share_fetch_response_acquired_records){
                range->first, range->last,
                (int16_t)MIN(range->deliveries + 1, INT16_MAX)};
    }
}

static void share_fetch_answer_item(struct api_request *r,
                                    struct share_item *item,
                                    struct share_fetch_response_partition *out)
{
    struct lookup_topic named = {.id = item->topic_id, .by_id = true};
    enum err denied = authorize_topic(r, &named, &out->error_message);

    if (!denied) {
        denied = narrow_check_reader(r, lookup_topic(r, &named),
                                     &out->error_message);
    }
    out->partition_index = item->partition;
    out->error_code = err_wire(denied ? denied : item->err);
    if (!denied && item->message != NULL) {
        out->error_message = str_of(item->message);
    }
    out->acknowledge_error_code = err_wire(item->ack_err);
    if (item->ack_err == ERR_INVALID_RECORD_STATE) {
        out->acknowledge_error_message = STR_LIT(
            "the member does not hold all of these records; locks end when "
            "the leader changes or they time out (then raise the queue's "
            "`lock`, or take fewer records at a time)");
    } else if (item->ack_err == ERR_TOPIC_AUTHORIZATION_FAILED) {
        out->acknowledge_error_message = out->error_message;
    }
    out->current_leader = (struct share_fetch_response_leader){-1, -1};
    out->records.ptr = (const uint8_t *)"";
    if (item->acquired.count > 0 && !denied) {
        share_fetch_answer_records(item, r->arena, out);
    } else {
        log_range_unpin(&item->range);
    }
}

static struct share_fetch_response share_fetch_response(struct share_fetch *f)
{
    struct share_request *request = &f->request;
    size_t count = (size_t)request->items_count;
    struct share_fetch_response_partition *next =
        arena_array(request->arena, count, sizeof(*next));
    struct share_fetch_response_topic *topic = NULL;
    struct share_fetch_response response = {
        .throttle_time_ms = f->throttle_ms,
        .error_code = err_wire(request->err),
        .error_message = request->message,
        .acquisition_lock_timeout_ms = request->lock_ms,
        .responses = arena_array(request->arena, count, sizeof(*topic))};

    /* The end of the connection would end the locks. */
    if (request->bytes > 0 || (request->is_renewal && !request->err)) {
        conn_allow_idle(f->r->request->conn, request->lock_ms);
    }
    if (count > 1) {
        qsort(request->items, count, sizeof(struct share_item *),
              share_fetch_compare);
    }
    for (size_t i = 0; i < count; i++) {
        struct share_item *item = request->items[i];

        if (request->err ||
            (request->client != NULL && !item->err && item->acks_count == 0 &&
             item->acquired.count == 0)) {
            log_range_unpin(&item->range);
            continue;
        }
        if (topic == NULL || !uuid_eq(topic->topic_id, item->topic_id)) {
            topic = &response.responses[response.responses_count++];
            topic->topic_id = item->topic_id;
            topic->partitions = next;
        }
        share_fetch_answer_item(f->r, item, next++);
        topic->partitions_count++;
    }
    hints_add_to_share_fetch(f->r, &response);
    return response;
}

static void share_fetch_done(struct share_request *request)
{
    struct share_fetch *f = container_of(request, struct share_fetch, request);
    struct share_fetch_response response;

    /* The right on the group may have been revoked while the fetch waited. */
    if (!request->err &&
        authorize_auth(f->r)->version != request->auth_version) {
        request->err =
            authorize(f->r, ACL_GROUP, request->group_id, &request->message);
    }
    if (f->quota.rate > 0) {
        client_quota_fetched(f->r, f->quota,
                             request->bytes + request->scanned_bytes);
    }
    response = share_fetch_response(f);
    API_ANSWER(f->r, share_fetch, &response,
               128 * (size_t)(request->items_count + 1));
}

static void share_fetch_gone(struct request *request)
{
    struct share_client **client = session_share_client(request->context);

    share_client_close(*client);
    *client = NULL;
}

/* A member over its quota gets no records, because their locks would run while
 * its connection is muted. */
static void share_fetch_limit(struct share_fetch *f,
                              const struct share_fetch_request *body)
{
    int64_t bytes = MIN(MAX(body->max_bytes, 0), CONFIGS_FETCH_BYTES_MAX);

    f->quota = client_quota_find(f->r, QUOTA_CONSUME);
    if (f->quota.rate > 0 && body->max_records > 0) {
        bytes = MIN(bytes, quota_burst_bytes(f->quota));
        f->throttle_ms = client_quota_fetch(f->r, f->quota, 1);
    }
    f->request.max_bytes = (uint32_t)bytes;
    f->request.max_records = f->throttle_ms > 0 ? 0 : body->max_records;
    f->request.max_wait_ms = body->min_bytes <= 0 && !body->is_renew_ack
                                 ? 0
                                 : MIN(MAX(body->max_wait_ms, 0), WAIT_MS_MAX);
    f->request.to_batch_end = body->share_acquire_mode == 0;
}

void handle_share_fetch(struct api_request *r)
{
    struct share_client **client = session_share_client(r);
    struct share_fetch_request body;
    struct share_fetch *f;

    if (!API_DECODE(r, share_fetch, &body)) {
        return;
    }
    f = share_fetch_new(r, body.group_id, body.member_id,
                        body.share_session_epoch);
    for (int32_t i = 0; i < body.topics_count; i++) {
        SHARE_FETCH_ADD_TOPIC(&f->request, &body.topics[i])
    }
    for (int32_t i = 0; i < body.forgotten_topics_data_count; i++) {
        const struct share_fetch_request_forgotten_topic *topic =
            &body.forgotten_topics_data[i];

        for (int32_t j = 0; j < topic->partitions_count; j++) {
            share_request_add(&f->request, topic->topic_id,
                              topic->partitions[j])
                ->is_forgotten = true;
        }
    }
    if (*client == NULL) {
        *client = share_client_open(f->request.queues);
    }
    share_fetch_limit(f, &body);
    f->request.client = *client;
    f->request.asks_brokers_in_turn =
        conn_mark(r->request->conn) == API_CLIENT_LIBRDKAFKA;
    f->request.releases_only_failures =
        conn_mark(r->request->conn) == API_CLIENT_LIBRDKAFKA ||
        conn_mark(r->request->conn) == API_CLIENT_JAVA;
    /* franz-go is the only share consumer with this mark. */
    f->request.fetches_ahead =
        conn_mark(r->request->conn) == API_CLIENT_KEEPS_NO_OFFSET;
    f->request.is_renewal = body.is_renew_ack;
    f->request.done = share_fetch_done;
    r->request->gone = share_fetch_gone;
    share_fetch_start(f);
}

static struct share_acknowledge_response_topic
share_acknowledge_topic(const struct share_fetch_response_topic *from,
                        struct arena *arena)
{
    struct share_acknowledge_response_partition *partitions =
        arena_array(arena, (size_t)from->partitions_count, sizeof(*partitions));

    for (int32_t i = 0; i < from->partitions_count; i++) {
        const struct share_fetch_response_partition *p = &from->partitions[i];

        partitions[i] = (struct share_acknowledge_response_partition){
            p->partition_index,
            p->acknowledge_error_code,
            p->acknowledge_error_message,
            {p->current_leader.leader_id, p->current_leader.leader_epoch}};
    }
    return (struct share_acknowledge_response_topic){from->topic_id, partitions,
                                                     from->partitions_count};
}

static void share_acknowledge_done(struct share_request *request)
{
    struct share_fetch *f = container_of(request, struct share_fetch, request);
    struct share_fetch_response from = share_fetch_response(f);
    struct share_acknowledge_response response = {
        .error_code = from.error_code,
        .error_message = from.error_message,
        .acquisition_lock_timeout_ms = request->lock_ms};

    for (int32_t i = 0; i < from.responses_count; i++) {
        *ARRAY_PUSH_LEAN(request->arena, response.responses,
                         response.responses_count) =
            share_acknowledge_topic(&from.responses[i], request->arena);
    }
    for (int32_t i = 0; i < from.node_endpoints_count; i++) {
        const struct share_fetch_response_node_endpoint *node =
            &from.node_endpoints[i];

        *ARRAY_PUSH_LEAN(request->arena, response.node_endpoints,
                         response.node_endpoints_count) =
            (struct share_acknowledge_response_node_endpoint){
                node->node_id, node->host, node->port, node->rack};
    }
    API_ANSWER(f->r, share_acknowledge, &response,
               64 * (size_t)(request->items_count + 1));
}

void handle_share_acknowledge(struct api_request *r)
{
    struct share_acknowledge_request body;
    struct share_fetch *f;

    if (!API_DECODE(r, share_acknowledge, &body)) {
        return;
    }
    f = share_fetch_new(r, body.group_id, body.member_id,
                        body.share_session_epoch);
    for (int32_t i = 0; i < body.topics_count; i++) {
        SHARE_FETCH_ADD_TOPIC(&f->request, &body.topics[i])
    }
    f->request.is_renewal = body.is_renew_ack;
    f->request.done = share_acknowledge_done;
    share_fetch_start(f);
}
