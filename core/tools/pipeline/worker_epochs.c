/* worker_epochs.c - asks the leaders where leader epochs end (KIP-320). A log
 * that was cut shows there, even after it has grown again. */
#include "tools/pipeline/worker_private.h"

#include "tools/client/client_topic.h"
#include "wire/offset_for_leader_epoch.h"

#include <inttypes.h>

enum { WORKER_EPOCHS_VERSION = 3, WORKER_EPOCHS_RETRY_MS = 100 };

struct epoch_search {
    struct worker *worker;
    struct arena *arena;
    struct metadata_response_topic *topic;
    const struct checkpoint_topic *marked;
    struct checkpoint_mark *ends;
};

/* The present epoch in the request makes a replaced leader refuse it. */
static struct offset_for_leader_epoch_request_topic
worker_epochs_request(const struct epoch_search *search, int32_t node)
{
    int32_t count = MIN(search->marked->count, search->topic->partitions_count);
    struct offset_for_leader_epoch_request_topic out = {
        .topic = search->topic->name,
        .partitions =
            arena_array(search->arena, (size_t)count, sizeof(*out.partitions))};

    for (int32_t i = 0; i < count; i++) {
        int32_t present = search->topic->partitions[i].leader_epoch;
        int32_t epoch = search->marked->marks[i].epoch;

        if (search->topic->partitions[i].leader_id == node) {
            out.partitions[out.partitions_count++] =
                (struct offset_for_leader_epoch_request_partition){
                    .partition = i,
                    .current_leader_epoch = present,
                    .leader_epoch = epoch < 0 ? present : MIN(epoch, present)};
        }
    }
    return out;
}

static enum err worker_epochs_ask(const struct epoch_search *search,
                                  int32_t node)
{
    struct offset_for_leader_epoch_request_topic topic =
        worker_epochs_request(search, node);
    struct offset_for_leader_epoch_request request = {
        .replica_id = -1, .topics = &topic, .topics_count = 1};
    struct offset_for_leader_epoch_response response;
    struct exchange x = {.arena = search->arena};
    struct why *why = &search->worker->why;
    enum err err = client_exchange(search->worker->client, node, &x,
                                   API_OFFSET_FOR_LEADER_EPOCH,
                                   WORKER_EPOCHS_VERSION, why);

    if (!err) {
        x.timeout_ms = WORKER_TIMEOUT_MS / 2;
        err =
            EXCHANGE_ASK(offset_for_leader_epoch, &x, &request, &response, why);
    }
    /* Our brokers answer each partition, in the order of the request. */
    for (int32_t i = 0; !err && i < topic.partitions_count; i++) {
        const struct offset_for_leader_epoch_response_partition *in =
            &response.topics[0].partitions[i];

        search->ends[topic.partitions[i].partition] =
            (struct checkpoint_mark){in->end_offset, in->leader_epoch};
        err = client_error(in->error_code);
        if (err) {
            (void)why_set(why, err, "partition \"%.*s-%" PRId32 "\": %s",
                          STR_ARG(topic.topic), in->partition, err_text(err));
        }
    }
    return err;
}

static enum err worker_epochs_try(struct epoch_search *search, struct str name)
{
    enum err err =
        client_topic(search->worker->client, name, false, search->arena,
                     &search->topic, &search->worker->why);

    for (int32_t i = 0; !err && i < search->topic->partitions_count; i++) {
        if (client_is_first_of_leader(search->topic, i)) {
            err = worker_epochs_ask(search,
                                    search->topic->partitions[i].leader_id);
        }
    }
    return err;
}

enum err worker_find_epoch_ends(struct worker *worker, struct str name,
                                const struct checkpoint_topic *marked,
                                struct arena *arena,
                                struct checkpoint_mark **out)
{
    int64_t deadline_ms = client_now_ms() + CLIENT_FAILOVER_MS;
    struct epoch_search search = {
        .worker = worker,
        .arena = arena,
        .marked = marked,
        .ends = arena_array(arena, (size_t)marked->count, sizeof(**out))};
    enum err err;

    while ((err = worker_epochs_try(&search, name)) != ERR_NONE &&
           (err_is_retriable(err) || member_is_passing(err)) &&
           client_now_ms() < deadline_ms && !worker_is_stopping) {
        client_sleep(worker->client, WORKER_EPOCHS_RETRY_MS);
    }
    *out = search.ends;
    return err;
}
