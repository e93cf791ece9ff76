/* worker_source.c - the worker's group, and the offsets at which it begins. */
#include "tools/pipeline/worker_private.h"

#include "tools/client/client_topic.h"
#include "tools/client/place.h"

enum { WORKER_RETRY_MS = 50, WORKER_ALIVE_MS = 3000 };

static enum err worker_find_partitions(struct worker *worker,
                                       struct receiver *receiver,
                                       struct metadata_response_topic **topic)
{
    enum err err = client_topic(worker->client, receiver->topic, false,
                                &worker->arena, topic, &worker->why);

    if (err) {
        return err;
    }
    receiver->client = worker->client;
    receiver->partition_count = (*topic)->partitions_count;
    receiver->partitions =
        arena_array(&worker->arena, (size_t)receiver->partition_count,
                    sizeof(*receiver->partitions));
    for (int32_t i = 0; i < receiver->partition_count; i++) {
        receiver->partitions[i] = (struct receiver_partition){
            .index = i,
            .leader = (*topic)->partitions[i].leader_id,
            .end = RECEIVER_NO_END};
    }
    return ERR_NONE;
}

enum err worker_open_receiver(struct worker *worker, struct receiver *receiver)
{
    struct metadata_response_topic *topic;

    return worker_find_partitions(worker, receiver, &topic);
}

/* The worker reads all partitions, whatever an assignor has given it. */
static enum err worker_join(struct worker *worker)
{
    const int32_t *assigned;
    int32_t count;
    enum err err = member_join(worker->member, &assigned, &count, &worker->why);

    return err == ERR_INCONSISTENT_GROUP_PROTOCOL
               ? why_set(&worker->why, err,
                         "another consumer uses the group \"%s\": stop it",
                         worker->context.client_id.ptr)
               : err;
}

enum err worker_heartbeat(struct worker *worker)
{
    enum err err = member_heartbeat(worker->member, &worker->why);

    if (client_now_ms() - worker->report.alive_ms >= WORKER_ALIVE_MS) {
        worker->report.alive_ms = client_now_ms();
        worker_report_event("alive");
    }
    return member_must_join(err) ? worker_join(worker) : err;
}

static enum err worker_read_committed(struct worker *worker)
{
    int32_t count = worker->source.partition_count;
    struct member_offset *offsets =
        arena_array(&worker->arena, (size_t)count, sizeof(*offsets));
    int64_t deadline_ms = client_now_ms() + CLIENT_FAILOVER_MS;
    enum err err;

    for (int32_t i = 0; i < count; i++) {
        offsets[i].partition = i;
    }
    while ((err = member_committed(worker->member, offsets, count,
                                   &worker->arena, &worker->why)) != ERR_NONE) {
        if (!(err_is_retriable(err) || member_is_passing(err)) ||
            client_now_ms() > deadline_ms) {
            return err;
        }
        client_sleep(worker->client, WORKER_RETRY_MS);
    }
    for (int32_t i = 0; i < count; i++) {
        worker->committed[i] = offsets[i].offset;
    }
    return ERR_NONE;
}

/* start = "end" holds only for the first start: a partition that is added later
 * is read from its first record. */
static enum err worker_seek(struct worker *worker,
                            const struct metadata_response_topic *topic)
{
    int32_t count = worker->source.partition_count;
    int64_t *starts =
        arena_array(&worker->arena, (size_t)count, sizeof(*starts));
    int32_t missing = 0;
    enum err err = ERR_NONE;

    for (int32_t i = 0; i < count; i++) {
        missing += worker->committed[i] < 0;
    }
    if (missing > 0) {
        bool at_end =
            missing == count &&
            jsontree_member(worker->input, "starts_at_end")->whole != 0;

        err = place_find(worker->client, topic,
                         at_end ? PLACE_STABLE_END : PLACE_FIRST, starts,
                         &worker->arena, &worker->why);
    }
    for (int32_t i = 0; !err && i < count; i++) {
        worker->source.partitions[i].position =
            worker->committed[i] < 0 ? starts[i] : worker->committed[i];
        worker->clock[i].newest_ms = CLOCK_HELD;
        worker->source.partitions[i].gap_end =
            worker->committed[i] < 0 ? starts[i] : 0;
    }
    return err;
}

/* Joins the group before it reads the offsets. A group with a member cannot be
 * reset, so no reset can make these offsets stale. */
enum err worker_source_open(struct worker *worker)
{
    struct metadata_response_topic *topic;
    enum err err = worker_find_partitions(worker, &worker->source, &topic);
    size_t count = (size_t)worker->source.partition_count;

    if (err) {
        return err;
    }
    worker->committed =
        arena_array(&worker->arena, count, sizeof(*worker->committed));
    worker->clock = arena_array(&worker->arena, count, sizeof(*worker->clock));
    worker->member = member_open(worker->client, worker->context.client_id,
                                 worker->source.topic);
    member_make_sole(worker->member,
                     (int32_t)jsontree_number(worker->input, "session_ms"));
    err = worker_join(worker);
    err = err ? err : worker_read_committed(worker);
    return err ? err : worker_seek(worker, topic);
}
