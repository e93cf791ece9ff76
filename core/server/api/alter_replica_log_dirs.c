/* alter_replica_log_dirs.c - the AlterReplicaLogDirs request (api key 34).
 *
 * There is one folder for all partitions, so nothing moves. The answers are
 * those of a Kafka broker with one folder. If the request names a partition
 * twice, the last folder counts.
 *
 * Source: KIP-113. */
#include "server/api/dispatch.h"
#include "server/api/lookup.h"
#include "wire/alter_replica_log_dirs.h"

struct alter_log_dirs {
    struct api_request *r;
    struct alter_replica_log_dirs_response response;
    enum err denied;
    struct map names; /* the first item of the request with each name */
    struct map seen;  /* the partitions of the answer */
};

static enum err alter_log_dirs_check(const struct alter_log_dirs *a,
                                     struct str path, struct str topic,
                                     int32_t index)
{
    struct lookup_partition found;
    enum err err;

    if (a->denied) {
        return a->denied;
    }
    if (!str_eq(path, str_of(a->r->api->options.log_folder))) {
        return ERR_LOG_DIR_NOT_FOUND;
    }
    err = lookup_replica(a->r, &(struct lookup_topic){.name = topic}, index,
                         &found);
    /* kafka-reassign-partitions waits for a new replica after this error. */
    return err == ERR_NOT_LEADER_OR_FOLLOWER ? ERR_REPLICA_NOT_AVAILABLE : err;
}

static void
alter_log_dirs_add_topic(struct alter_log_dirs *a, struct str path,
                         struct alter_replica_log_dirs_request_topic *in)
{
    struct alter_replica_log_dirs_response_topic *out =
        &a->response.results[a->response.results_count];
    void *first = map_find(&a->names, in->name);

    /* A name may be long, so the keys have this address instead. */
    if (first == NULL) {
        first = in;
        map_put(&a->names, in->name, first);
    }
    out->topic_name = in->name;
    out->partitions = arena_array(a->r->arena, (size_t)in->partitions_count,
                                  sizeof(*out->partitions));
    for (int32_t i = 0; i < in->partitions_count; i++) {
        int32_t index = in->partitions[i];
        struct str key =
            lookup_key(a->r->arena, str_sub(&first, sizeof(first)), index);
        struct alter_replica_log_dirs_response_partition *partition =
            map_find(&a->seen, key);

        if (partition == NULL) {
            partition = &out->partitions[out->partitions_count++];
            partition->partition_index = index;
            map_put(&a->seen, key, partition);
        }
        partition->error_code =
            err_wire(alter_log_dirs_check(a, path, in->name, index));
    }
    a->response.results_count += out->partitions_count > 0;
}

void handle_alter_replica_log_dirs(struct api_request *r)
{
    struct alter_replica_log_dirs_request body;
    struct alter_log_dirs a = {.r = r};
    size_t topics = 0;

    if (!API_DECODE(r, alter_replica_log_dirs, &body)) {
        return;
    }
    a.denied = authorize_cluster(r, NULL);
    for (int32_t i = 0; i < body.dirs_count; i++) {
        topics += (size_t)body.dirs[i].topics_count;
    }
    a.response.results =
        arena_array(r->arena, topics, sizeof(*a.response.results));
    for (int32_t i = 0; i < body.dirs_count; i++) {
        for (int32_t j = 0; j < body.dirs[i].topics_count; j++) {
            alter_log_dirs_add_topic(&a, body.dirs[i].path,
                                     &body.dirs[i].topics[j]);
        }
    }
    map_fini(&a.names);
    map_fini(&a.seen);
    API_ANSWER(r, alter_replica_log_dirs, &a.response, 256);
}
