/* list_offsets.c - the ListOffsets request (api key 2).
 *
 * Happy path: the special timestamps (earliest, latest, ...) are answered from
 * what the log publishes; a real timestamp and the largest one are looked up in
 * the files of the logs, on one reader thread, one partition after the other,
 * so that a long list does not stand in the way of those who wait for a sync;
 * answer. A search that needs the store then waits for it without a thread. A
 * partition that is named twice is answered once, with an error.
 *
 * With read_committed, the latest offset is the last stable one, and a search
 * that ends at or above it finds nothing. With tidemark.committed.only, that
 * holds for every client.
 *
 * Source: KIP-79, KIP-101, KIP-734 (-3), KIP-405 (-4, -5), KIP-1023 (-6);
 *         protocol/api-versions 5. */
#include "server/api/dispatch.h"
#include "io/loop/read_work.h"
#include "server/api/lookup.h"
#include "coordinator/group/lag.h"
#include "storage/log/log_job.h"
#include "storage/log/log_txn.h"
#include "cluster/replica/replica.h"
#include "wire/list_offsets.h"
#include "wire/records_end.h"

enum list_offsets_timestamp {
    LIST_LATEST = -1,
    LIST_EARLIEST = -2,
    LIST_MAX_TIMESTAMP = -3,
    LIST_EARLIEST_LOCAL = -4,
    LIST_LATEST_TIERED = -5,
    LIST_EARLIEST_PENDING_UPLOAD = -6,
};

struct list_offsets_item {
    struct list_offsets_response_partition *out;
    int64_t timestamp;
    bool is_committed;
    struct uuid view_id; /* not zero: the group's position is asked for */
    int64_t limit;       /* a search finds only offsets below it */
    struct log *log; /* pinned while the search runs; NULL: none is needed */
    struct replica *replica; /* lives while its log is pinned */
    enum err err;
    struct log_found found;
    struct list_offsets *list;
    struct log_time_job again; /* the search, while it waits for the store */
};

struct list_offsets {
    struct api_request *r;
    struct list_offsets_request body;
    struct list_offsets_response response;
    struct list_offsets_item *items;
    uint32_t item_count;
    struct map items_by_key; /* topic and partition; while it looks */
    struct call call;
    struct work work;
    uint32_t searches_count; /* that wait for the store */
};

static enum flow_verdict list_offsets_look(struct flow *flow);
static enum flow_verdict list_offsets_locate(struct flow *flow);
static enum flow_verdict list_offsets_search(struct flow *flow);
static enum flow_verdict list_offsets_respond(struct flow *flow);

static const struct flow_step list_offsets_steps[] = {
    {"look", list_offsets_look, NULL},       /* what needs no file */
    {"locate", list_offsets_locate, NULL},   /* waits for the control loop */
    {"search", list_offsets_search, NULL},   /* waits for a reader thread */
    {"respond", list_offsets_respond, NULL}, /* always runs, exactly once */
};

void handle_list_offsets(struct api_request *r)
{
    struct list_offsets *list = ARENA_NEW(r->arena, struct list_offsets);

    list->r = r;
    if (!API_DECODE(r, list_offsets, &list->body)) {
        return;
    }
    r->own = list;
    flow_start(&r->flow, list_offsets_steps, ARRAY_COUNT(list_offsets_steps));
}

/* The lowest version of the request that may ask for a special timestamp;
 * INT16_MAX: there is no such timestamp. */
static int16_t list_offsets_version_of(int64_t timestamp)
{
    switch (timestamp) {
    case LIST_MAX_TIMESTAMP:
    case RECORDS_END_TIMESTAMP:
    case MARKERS_END_TIMESTAMP:
    case VIEW_POSITION_TIMESTAMP:
    case USAGE_TIMESTAMP:
        return 7;
    case LIST_EARLIEST_LOCAL:
        return 8;
    case LIST_LATEST_TIERED:
        return 9;
    case LIST_EARLIEST_PENDING_UPLOAD:
        return 11;
    default:
        return timestamp >= LIST_EARLIEST ? 1 : INT16_MAX;
    }
}

static void list_offsets_add_search(struct list_offsets_item *item,
                                    struct replica *replica, int64_t limit)
{
    item->replica = replica;
    item->log = replica_log(replica);
    item->limit = limit;
    log_pin(item->log);
}

/* The four offsets that bound the two tiers; -1: there is none. */
static int64_t list_offsets_of_tiers(struct replica *replica, int64_t timestamp)
{
    int64_t start = replica_start_offset(replica);
    int64_t tiered_end = log_tiered_end(replica_log(replica));

    if (timestamp == LIST_EARLIEST) {
        return start;
    }
    if (timestamp == LIST_EARLIEST_LOCAL) {
        return replica_local_start(replica);
    }
    if (timestamp == LIST_LATEST_TIERED) {
        return tiered_end > start ? tiered_end - 1 : -1;
    }
    return tiered_end < 0 ? -1 : MAX(tiered_end, start);
}

/* Answers what can be answered at once, or leaves a search in item->log. */
static enum err list_offsets_answer(struct list_offsets_item *item,
                                    struct replica *replica,
                                    const struct order_barrier *barrier,
                                    int32_t partition)
{
    struct log *log = replica_log(replica);
    int64_t end = item->is_committed ? replica_last_stable_offset(replica)
                                     : replica_high_watermark(replica);

    item->found = (struct log_found){-1, -1, -1};
    switch (item->timestamp) {
    case LIST_LATEST:
        item->found.offset =
            barrier_pauses(barrier)
                ? end
                : MAX(MIN(end, barrier_limit(barrier, partition)),
                      replica_start_offset(replica));
        item->found.leader_epoch = replica_leader_epoch(replica);
        return ERR_NONE;
    case RECORDS_END_TIMESTAMP:
        item->found.offset = end;
        item->found.timestamp_ms = RECORDS_END_TIMESTAMP;
        if (end > 0 && log_markers_end(log) >= end) {
            list_offsets_add_search(item, replica, INT64_MAX);
        }
        return ERR_NONE;
    case MARKERS_END_TIMESTAMP:
        item->found.offset = log_markers_end(log);
        item->found.timestamp_ms = MARKERS_END_TIMESTAMP;
        return ERR_NONE;
    case VIEW_POSITION_TIMESTAMP:
        item->found.timestamp_ms = VIEW_POSITION_TIMESTAMP;
        return ERR_NONE;
    case USAGE_TIMESTAMP:
        item->found.offset = log_end_offset(log) > 0      ? USAGE_WRITTEN
                             : replica_is_sealed(replica) ? USAGE_SEALED
                                                          : USAGE_EMPTY;
        item->found.timestamp_ms = USAGE_TIMESTAMP;
        return ERR_NONE;
    case LIST_EARLIEST:
    case LIST_EARLIEST_LOCAL:
    case LIST_LATEST_TIERED:
    case LIST_EARLIEST_PENDING_UPLOAD:
        item->found.offset = list_offsets_of_tiers(replica, item->timestamp);
        item->found.leader_epoch =
            item->found.offset < 0 ? -1 : log_epoch_of(log, item->found.offset);
        return ERR_NONE;
    default:
        list_offsets_add_search(item, replica,
                                item->is_committed ? end : INT64_MAX);
        return ERR_NONE;
    }
}

/* Prepares the answers from which our tools compute the lag in a view, or that
 * of a share group. */
static enum err list_offsets_prepare_lag(struct list_offsets *list,
                                         const struct topic *topic,
                                         struct list_offsets_item *item)
{
    item->out->is_view =
        topic_is_view(topic) && item->timestamp == RECORDS_END_TIMESTAMP;
    if (item->timestamp != VIEW_POSITION_TIMESTAMP ||
        str_is_null(list->body.group_id)) {
        return ERR_NONE;
    }
    item->view_id = topic->id;
    return authorize(list->r, ACL_GROUP, list->body.group_id, NULL);
}

static enum err
list_offsets_look_at(struct list_offsets *list, struct str topic,
                     const struct list_offsets_request_partition *in,
                     struct list_offsets_item *item)
{
    struct lookup_topic named = {.name = topic, .takes_views = true};
    struct lookup_partition found;
    enum err err =
        lookup_partition(list->r, &named, in->partition_index, &found);

    if (err == ERR_NONE) {
        err = lookup_check_epoch(found.replica, in->current_leader_epoch);
    }
    if (err == ERR_NONE &&
        list->r->version < list_offsets_version_of(in->timestamp)) {
        err = ERR_UNSUPPORTED_VERSION;
    }
    /* The high watermark of a new leader may be lower than one that clients
     * have seen (KIP-207). */
    if (err == ERR_NONE && in->timestamp != LIST_EARLIEST &&
        in->timestamp != LIST_EARLIEST_LOCAL &&
        !replica_is_settled(found.replica)) {
        err = list->r->version >= 5 ? ERR_OFFSET_NOT_AVAILABLE
                                    : ERR_LEADER_NOT_AVAILABLE;
    }
    if (err == ERR_NONE) {
        err = list_offsets_prepare_lag(
            list, found.view ? found.view : found.topic, item);
    }
    if (err == ERR_NONE && lookup_is_by_worker(list->r)) {
        struct holdup holdup = replica_holdup(found.replica, found.topic);

        item->out->holdup = (int8_t)holdup.cause;
        item->out->behind_ms = holdup.behind_ms;
    }
    if (err == ERR_NONE) {
        /* Lag includes open transactions, as it does for any topic. */
        item->is_committed |= lookup_is_committed_only(list->r, found.topic) &&
                              in->timestamp != RECORDS_END_TIMESTAMP;
        err = list_offsets_answer(item, found.replica,
                                  lookup_is_by_operator(list->r)
                                      ? NULL
                                      : lookup_barrier(list->r, found.topic),
                                  in->partition_index);
    }
    return err;
}

static void list_offsets_prepare(struct list_offsets *list)
{
    const struct list_offsets_request *body = &list->body;
    struct arena *arena = list->r->arena;
    size_t count = 0;

    list_offsets_response_init(&list->response);
    list->response.topics_count = body->topics_count;
    list->response.topics = arena_array(arena, (size_t)body->topics_count,
                                        sizeof(*list->response.topics));
    for (int32_t i = 0; i < body->topics_count; i++) {
        struct list_offsets_response_topic *out = &list->response.topics[i];
        size_t partitions = (size_t)body->topics[i].partitions_count;

        out->name = body->topics[i].name;
        out->partitions =
            arena_array(arena, partitions, sizeof(*out->partitions));
        count += partitions;
    }
    list->items = arena_array(arena, count, sizeof(*list->items));
}

/* The item of a partition, new, or the one that it has had before. */
static struct list_offsets_item *
list_offsets_item(struct list_offsets *list,
                  struct list_offsets_response_topic *topic, int32_t partition,
                  bool *is_new)
{
    struct str key = lookup_key(list->r->arena, topic->name, partition);
    struct list_offsets_item *item = map_find(&list->items_by_key, key);

    *is_new = item == NULL;
    if (item == NULL) {
        item = &list->items[list->item_count++];
        item->out = &topic->partitions[topic->partitions_count++];
        list_offsets_response_partition_init(item->out);
        item->out->partition_index = partition;
        map_put(&list->items_by_key, key, item);
    }
    return item;
}

static void list_offsets_drop_search(struct list_offsets_item *item)
{
    if (item->log != NULL) {
        log_unpin(item->log);
        item->log = NULL;
    }
}

static enum flow_verdict list_offsets_look(struct flow *flow)
{
    struct list_offsets *list = api_own(flow);

    list_offsets_prepare(list);
    for (int32_t i = 0; i < list->body.topics_count; i++) {
        const struct list_offsets_request_topic *topic = &list->body.topics[i];
        enum err denied = authorize(list->r, ACL_TOPIC, topic->name, NULL);

        for (int32_t j = 0; j < topic->partitions_count; j++) {
            const struct list_offsets_request_partition *in =
                &topic->partitions[j];
            bool is_new;
            struct list_offsets_item *item = list_offsets_item(
                list, &list->response.topics[i], in->partition_index, &is_new);

            if (denied != ERR_NONE) {
                list_offsets_drop_search(item);
                item->err = denied;
            } else if (is_new) {
                item->timestamp = in->timestamp;
                item->is_committed = list->body.isolation_level == 1;
                item->err = list_offsets_look_at(list, topic->name, in, item);
            } else {
                list_offsets_drop_search(item);
                item->err = ERR_INVALID_REQUEST;
            }
        }
    }
    map_fini(&list->items_by_key);
    return FLOW_NEXT;
}

/* On the control loop, which has the groups' offsets. */
static void list_offsets_locate_run(struct call *call)
{
    struct list_offsets *list = container_of(call, struct list_offsets, call);
    const struct api_options *node = &list->r->api->options;

    for (uint32_t i = 0; i < list->item_count; i++) {
        struct list_offsets_item *item = &list->items[i];

        if (item->err == ERR_NONE && !uuid_is_zero(item->view_id)) {
            item->found.offset = lag_view_position(
                node->controller, node->replicas,
                &(struct lag_view_place){list->body.group_id, item->view_id,
                                         item->out->partition_index, 0, 0});
        }
    }
    call_return(call);
}

static void list_offsets_locate_done(struct call *call)
{
    flow_resume(&container_of(call, struct list_offsets, call)->r->flow,
                ERR_NONE);
}

static enum flow_verdict list_offsets_locate(struct flow *flow)
{
    struct list_offsets *list = api_own(flow);

    if (str_is_null(list->body.group_id)) {
        return FLOW_NEXT;
    }
    list->call.run = list_offsets_locate_run;
    list->call.done = list_offsets_locate_done;
    call_start(&list->call, controller_loop(list->r->api->options.controller));
    return FLOW_WAIT;
}

/* On a reader thread. */
static void list_offsets_run(struct work *work)
{
    struct list_offsets *list = container_of(work, struct list_offsets, work);

    for (uint32_t i = 0; i < list->item_count; i++) {
        struct list_offsets_item *item = &list->items[i];

        if (item->log != NULL && item->timestamp == LIST_MAX_TIMESTAMP) {
            item->err = log_find_max_timestamp(item->log, &item->found, NULL);
        } else if (item->log != NULL &&
                   item->timestamp == RECORDS_END_TIMESTAMP) {
            item->found.offset =
                replica_records_end(item->replica, item->found.offset);
        } else if (item->log != NULL) {
            item->err =
                log_find_time(item->log, item->timestamp, &item->found, NULL);
        }
    }
}

static void list_offsets_end_search(struct list_offsets *list)
{
    if (--list->searches_count > 0) {
        return;
    }
    for (uint32_t i = 0; i < list->item_count; i++) {
        struct list_offsets_item *item = &list->items[i];

        if (item->log != NULL && item->found.offset >= item->limit) {
            item->found = (struct log_found){-1, -1, -1};
        }
        list_offsets_drop_search(item);
    }
    flow_resume(&list->r->flow, ERR_NONE);
}

static void list_offsets_searched_again(struct log_time_job *search)
{
    struct list_offsets_item *item =
        container_of(search, struct list_offsets_item, again);

    item->err = search->err;
    item->found = search->found;
    list_offsets_end_search(item->list);
}

/* The first pass has started the loads of all partitions. */
static void list_offsets_search_done(struct work *work)
{
    struct list_offsets *list = container_of(work, struct list_offsets, work);

    list->searches_count = 1;
    for (uint32_t i = 0; i < list->item_count; i++) {
        struct list_offsets_item *item = &list->items[i];

        if (item->log != NULL && item->err == ERR_LOADING) {
            item->list = list;
            item->again = (struct log_time_job){
                .log = item->log,
                .timestamp_ms = item->timestamp == LIST_MAX_TIMESTAMP
                                    ? LOG_MAX_TIMESTAMP
                                    : item->timestamp,
                .done = list_offsets_searched_again};
            list->searches_count++;
            log_time_job_submit(&item->again);
        }
    }
    list_offsets_end_search(list);
}

static enum flow_verdict list_offsets_search(struct flow *flow)
{
    struct list_offsets *list = api_own(flow);
    bool searches = false;

    for (uint32_t i = 0; i < list->item_count; i++) {
        searches = searches || list->items[i].log != NULL;
    }
    if (!searches) {
        return FLOW_NEXT;
    }
    list->work.run = list_offsets_run;
    list->work.done = list_offsets_search_done;
    read_work_submit(&list->work);
    return FLOW_WAIT;
}

static enum flow_verdict list_offsets_respond(struct flow *flow)
{
    struct list_offsets *list = api_own(flow);
    struct api_request *r = list->r;

    for (uint32_t i = 0; i < list->item_count; i++) {
        struct list_offsets_item *item = &list->items[i];

        item->out->error_code = err_wire(item->err);
        item->out->offset = -1;
        item->out->timestamp = -1;
        item->out->leader_epoch = -1;
        if (item->err == ERR_NONE) {
            item->out->offset = item->found.offset;
            item->out->timestamp = item->found.timestamp_ms;
            item->out->leader_epoch = item->found.leader_epoch;
        }
    }
    API_ANSWER(r, list_offsets, &list->response,
               64 + 40 * (size_t)list->item_count);
    return FLOW_NEXT;
}
