/* describe_log_dirs.c - the DescribeLogDirs request (api key 35).
 *
 * There is one folder for all partitions. Sizes come from what the logs
 * publish, so no partition's loop is asked. Partitions that are not here are
 * left out, as Kafka does.
 *
 * Source: KIP-113, KIP-827 (sizes of the volume). */
#include "server/api/dispatch.h"
#include "server/api/lookup.h"
#include "cluster/replica/replica.h"
#include "wire/describe_log_dirs.h"

struct describe_log_dirs {
    struct api_request *r;
    struct describe_log_dirs_response_result *result;
    struct map seen; /* topics and partitions that are in the answer */
};

static void
describe_log_dirs_add_partition(struct describe_log_dirs *d, struct str topic,
                                int32_t index,
                                struct describe_log_dirs_response_topic *out)
{
    struct lookup_topic named = {.name = topic};
    struct lookup_partition found;
    struct describe_log_dirs_response_partition *partition;

    if (lookup_replica(d->r, &named, index, &found) != ERR_NONE) {
        return;
    }
    partition = &out->partitions[out->partitions_count++];
    describe_log_dirs_response_partition_init(partition);
    partition->partition_index = index;
    partition->partition_size = (int64_t)replica_bytes(found.replica);
}

/* Topics without a partition in the answer are left out. */
static struct describe_log_dirs_response_topic *
describe_log_dirs_begin_topic(struct describe_log_dirs *d, struct str name,
                              int32_t partitions)
{
    struct describe_log_dirs_response_topic *out =
        &d->result->topics[d->result->topics_count];

    describe_log_dirs_response_topic_init(out);
    out->name = name;
    out->partitions =
        arena_array(d->r->arena, (size_t)partitions, sizeof(*out->partitions));
    return out;
}

static void
describe_log_dirs_end_topic(struct describe_log_dirs *d,
                            const struct describe_log_dirs_response_topic *out)
{
    d->result->topics_count += out->partitions_count > 0;
}

static void describe_log_dirs_add_all_of(struct topic *topic, void *arg)
{
    struct describe_log_dirs *d = arg;
    struct describe_log_dirs_response_topic *out =
        describe_log_dirs_begin_topic(d, topic->name, topic->partitions_count);

    for (int32_t i = 0; i < topic->partitions_count; i++) {
        describe_log_dirs_add_partition(d, topic->name, i, out);
    }
    describe_log_dirs_end_topic(d, out);
}

static void describe_log_dirs_add_named(
    struct describe_log_dirs *d,
    const struct describe_log_dirs_request_describable_log_dir_topic *in)
{
    struct describe_log_dirs_response_topic *out =
        describe_log_dirs_begin_topic(d, in->topic, in->partitions_count);

    for (int32_t i = 0; i < in->partitions_count; i++) {
        struct str key = lookup_key(d->r->arena, in->topic, in->partitions[i]);

        if (map_put(&d->seen, key, d) == NULL) {
            describe_log_dirs_add_partition(d, in->topic, in->partitions[i],
                                            out);
        }
    }
    describe_log_dirs_end_topic(d, out);
}

/* -1 where the system does not know. */
static int64_t describe_log_dirs_bytes(uint64_t bytes)
{
    return bytes == UINT64_MAX ? -1 : (int64_t)bytes;
}

static void describe_log_dirs_volume(struct describe_log_dirs *d)
{
    struct disk *disk = loop_env(conn_loop(d->r->request->conn))->disk;
    const char *folder = d->r->api->options.log_folder;

    d->result->log_dir = str_of(folder);
    d->result->total_bytes =
        describe_log_dirs_bytes(disk_total_bytes(disk, folder));
    d->result->usable_bytes =
        describe_log_dirs_bytes(disk_free_bytes(disk, folder));
}

static void describe_log_dirs_fill(struct describe_log_dirs *d,
                                   const struct describe_log_dirs_request *body)
{
    const struct image *image = controller_image(d->r->api->options.controller);

    describe_log_dirs_response_result_init(d->result);
    describe_log_dirs_volume(d);
    d->result->topics =
        arena_array(d->r->arena,
                    body->topics_count < 0 ? (size_t)image->topics_count
                                           : (size_t)body->topics_count,
                    sizeof(*d->result->topics));
    if (body->topics_count < 0) {
        image_each_topic(image, describe_log_dirs_add_all_of, d);
    }
    for (int32_t i = 0; i < body->topics_count; i++) {
        describe_log_dirs_add_named(d, &body->topics[i]);
    }
    map_fini(&d->seen);
}

void handle_describe_log_dirs(struct api_request *r)
{
    struct describe_log_dirs_request body;
    struct describe_log_dirs_response response;
    struct describe_log_dirs_response_result result;
    struct describe_log_dirs d = {.r = r, .result = &result};

    if (!API_DECODE(r, describe_log_dirs, &body)) {
        return;
    }
    describe_log_dirs_response_init(&response);
    response.error_code = err_wire(authorize_cluster(r, NULL));
    if (response.error_code == 0) {
        response.results = &result;
        response.results_count = 1;
        describe_log_dirs_fill(&d, &body);
    }
    API_ANSWER(r, describe_log_dirs, &response, 1024);
}
