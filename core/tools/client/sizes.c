/* sizes.c - asks the brokers how many bytes partitions have on their disks. */
#include "tools/client/client_topic.h"
#include "tools/client/sizes.h"
#include "wire/describe_log_dirs.h"

/* Takes the partitions that this node leads from a folder of its answer. */
static void sizes_take(const struct metadata_response_topic *topic,
                       int32_t node,
                       const struct describe_log_dirs_response_topic *in,
                       int64_t *out)
{
    for (int32_t p = 0; p < in->partitions_count; p++) {
        const struct describe_log_dirs_response_partition *part =
            &in->partitions[p];

        for (int32_t i = 0; i < topic->partitions_count; i++) {
            if (topic->partitions[i].leader_id == node &&
                topic->partitions[i].partition_index == part->partition_index &&
                !part->is_future_key && str_eq(in->name, topic->name)) {
                out[i] = part->partition_size;
            }
        }
    }
}

/* Asks one leader. */
static enum err sizes_ask_node(struct client *client,
                               const struct metadata_response_topic *topic,
                               int32_t node, int64_t *out, struct arena *arena,
                               struct why *why)
{
    struct describe_log_dirs_request_describable_log_dir_topic asked;
    struct describe_log_dirs_response response;
    struct describe_log_dirs_request request;
    struct exchange x = {.arena = arena};
    enum err err =
        client_exchange(client, node, &x, API_DESCRIBE_LOG_DIRS, 4, why);

    if (err) {
        return err == ERR_UNSUPPORTED ? ERR_NONE : err;
    }
    describe_log_dirs_request_describable_log_dir_topic_init(&asked);
    asked.topic = topic->name;
    asked.partitions_count = topic->partitions_count;
    asked.partitions = arena_array(arena, (size_t)topic->partitions_count,
                                   sizeof(*asked.partitions));
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        asked.partitions[i] = topic->partitions[i].partition_index;
    }
    describe_log_dirs_request_init(&request);
    request.topics = &asked;
    request.topics_count = 1;
    err = EXCHANGE_ASK(describe_log_dirs, &x, &request, &response, why);
    for (int32_t r = 0; !err && r < response.results_count; r++) {
        for (int32_t t = 0; t < response.results[r].topics_count; t++) {
            sizes_take(topic, node, &response.results[r].topics[t], out);
        }
    }
    return err;
}

enum err sizes_ask(struct client *client,
                   const struct metadata_response_topic *topic, int64_t *out,
                   struct arena *arena, struct why *why)
{
    enum err err = ERR_NONE;

    for (int32_t i = 0; i < topic->partitions_count; i++) {
        out[i] = SIZES_UNKNOWN;
    }
    for (int32_t i = 0; !err && i < topic->partitions_count; i++) {
        if (client_is_first_of_leader(topic, i)) {
            err = sizes_ask_node(client, topic, topic->partitions[i].leader_id,
                                 out, arena, why);
            err = client_is_failover(client, err) ? ERR_NONE : err;
        }
    }
    return err;
}
