/* delete_records.c - the DeleteRecords request (api key 21).
 *
 * Happy path: look up each partition; raise the starts of all logs at the same
 * time (replica_trim()); answer with the new starts, which are on disk. Offset
 * -1 means the high watermark: all records that consumers can see.
 *
 * A partition that is named twice is trimmed once, to the last offset given.
 * The answer waits for all in-sync replicas, for as long as replica_trim()
 * does.
 *
 * Source: KIP-107. */
#include "server/api/dispatch.h"
#include "server/api/lookup.h"
#include "security/audit/change_audit.h"
#include "cluster/replica/replica.h"
#include "wire/delete_records.h"

enum { DELETE_TO_HIGH_WATERMARK = -1 };

struct delete_records;

struct delete_records_item {
    struct delete_records *delete;
    struct delete_records_response_partition *out;
    int64_t offset;
    enum err denied;
    struct replica_trim trim;
};

struct delete_records {
    struct api_request *r;
    struct delete_records_request body;
    struct delete_records_response response;
    struct map items; /* by topic and partition; while the body is read */
    uint32_t pending;
};

static enum flow_verdict delete_records_trim(struct flow *flow);
static enum flow_verdict delete_records_respond(struct flow *flow);

static const struct flow_step delete_records_steps[] = {
    {"trim", delete_records_trim, NULL},       /* waits for the disk */
    {"respond", delete_records_respond, NULL}, /* always runs, exactly once */
};

void handle_delete_records(struct api_request *r)
{
    struct delete_records *d = ARENA_NEW(r->arena, struct delete_records);

    d->r = r;
    if (!API_DECODE(r, delete_records, &d->body)) {
        return;
    }
    r->own = d;
    flow_start(&r->flow, delete_records_steps,
               ARRAY_COUNT(delete_records_steps));
}

/* Each partition of a topic once. */
static void delete_records_gather(struct delete_records *d,
                                  const struct delete_records_request_topic *in,
                                  struct delete_records_response_topic *out)
{
    struct arena *arena = d->r->arena;
    enum err denied = authorize(d->r, ACL_TOPIC, in->name, NULL);

    delete_records_response_topic_init(out);
    out->name = in->name;
    out->partitions = arena_array(arena, (size_t)in->partitions_count,
                                  sizeof(*out->partitions));
    for (int32_t i = 0; i < in->partitions_count; i++) {
        int32_t index = in->partitions[i].partition_index;
        struct str key = lookup_key(arena, in->name, index);
        struct delete_records_item *item = map_find(&d->items, key);

        if (item == NULL) {
            item = ARENA_NEW(arena, struct delete_records_item);
            item->delete = d;
            item->out = &out->partitions[out->partitions_count++];
            delete_records_response_partition_init(item->out);
            item->out->partition_index = index;
            map_put(&d->items, key, item);
        }
        item->offset = in->partitions[i].offset;
        item->denied = denied;
    }
}

static void delete_records_answer(struct delete_records_item *item,
                                  enum err err)
{
    item->out->error_code = err_wire(err);
    item->out->low_watermark = err == ERR_NONE ? item->trim.start_offset : -1;
}

static void delete_records_trimmed(struct replica_trim *trim)
{
    struct delete_records_item *item =
        container_of(trim, struct delete_records_item, trim);
    struct delete_records *d = item->delete;

    delete_records_answer(item, trim->err);
    if (--d->pending == 0) {
        flow_resume(&d->r->flow, ERR_NONE);
    }
}

/* A compacted topic keeps the last record of each key, whatever its age: only
 * one that deletes old records as well may lose them here. */
static enum err delete_records_check(const struct delete_records_item *item,
                                     const struct lookup_partition *found)
{
    int64_t end = replica_high_watermark(found->replica);

    if (found->topic->settings.cleanup_policy == TOPIC_CLEANUP_COMPACT ||
        topic_is_protected(found->topic)) {
        return ERR_POLICY_VIOLATION;
    }
    return item->offset < DELETE_TO_HIGH_WATERMARK || item->offset > end
               ? ERR_OFFSET_OUT_OF_RANGE
               : ERR_NONE;
}

/* A trim is not a metadata command, so the controller does not record it.
 */
static void delete_records_audit(struct api_request *r, struct str topic)
{
    struct author by = api_author(r);

    if (authorize_auth(r)->mode > AUTH_MODE_OFF) {
        change_audit_record(controller_audit(r->api->options.controller), &by,
                            "DeleteRecords", ACL_DELETE, ACL_TOPIC, topic,
                            STR_LIT("delete records of a partition"));
    }
}

static void delete_records_start(struct delete_records_item *item,
                                 struct str topic)
{
    struct delete_records *d = item->delete;
    struct lookup_topic named = {.name = topic};
    struct lookup_partition found;
    enum err err = item->denied != ERR_NONE
                       ? item->denied
                       : lookup_partition(d->r, &named,
                                          item->out->partition_index, &found);

    err = err ? err : topic_check_writable(found.topic, NULL);
    err = err ? err : delete_records_check(item, &found);
    if (err != ERR_NONE) {
        delete_records_answer(item, err);
        return;
    }
    item->trim = (struct replica_trim){
        .replica = found.replica,
        .offset = item->offset == DELETE_TO_HIGH_WATERMARK
                      ? replica_high_watermark(found.replica)
                      : item->offset,
        .client = (uint64_t)(uintptr_t)d->r->request->conn,
        .origin =
            /* Our tools name the groups with unread records, and ask. */
        lookup_is_by_operator(d->r) ? TRIM_CONFIRMED : TRIM_BY_CLIENT,
        .done = delete_records_trimmed};
    delete_records_audit(d->r, topic);
    d->pending++;
    replica_trim(&item->trim);
}

static enum flow_verdict delete_records_trim(struct flow *flow)
{
    struct delete_records *d = api_own(flow);
    struct delete_records_response *response = &d->response;
    struct str key;
    void *item;

    delete_records_response_init(response);
    response->topics_count = d->body.topics_count;
    response->topics = arena_array(d->r->arena, (size_t)d->body.topics_count,
                                   sizeof(*response->topics));
    for (int32_t i = 0; i < d->body.topics_count; i++) {
        delete_records_gather(d, &d->body.topics[i], &response->topics[i]);
    }
    d->pending = 1; /* this step's own */
    for (size_t at = 0; map_next(&d->items, &at, &key, &item);) {
        delete_records_start(item, str_sub(key.ptr + 4, key.len - 4));
    }
    map_fini(&d->items);
    return --d->pending == 0 ? FLOW_NEXT : FLOW_WAIT;
}

static enum flow_verdict delete_records_respond(struct flow *flow)
{
    struct delete_records *d = api_own(flow);

    API_ANSWER(d->r, delete_records, &d->response, 256);
    return FLOW_NEXT;
}
