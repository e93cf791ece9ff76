/* lookup.c - names and ids to topics, partitions to replicas. */
#include "server/api/lookup.h"
#include "server/api/session.h"

#include "base/bytes.h"
#include "base/must.h"
#include "cluster/replica/replicas.h"
#include "metadata/model/mirror_core.h"
#include "wire/own_clients.h"

const struct topic *lookup_topic(const struct api_request *r,
                                 const struct lookup_topic *named)
{
    const struct image *image = controller_image(r->api->options.controller);

    return named->by_id ? image_find_topic_id(image, named->id)
                        : image_find_topic(image, named->name);
}

const struct topic *lookup_resolve(const struct api_request *r,
                                   const struct topic *topic)
{
    const struct topic *source =
        image_resolve(controller_image(r->api->options.controller), topic);

    return source != NULL ? source : topic;
}

enum err lookup_unknown(const struct lookup_topic *named)
{
    return named->by_id ? ERR_UNKNOWN_TOPIC_ID : ERR_UNKNOWN_TOPIC_OR_PARTITION;
}

struct str lookup_refuse_write(struct arena *arena, const struct topic *topic)
{
    struct why why = {{0}};

    must(topic_check_writable(topic, &why) != ERR_NONE);
    return arena_str(arena, str_of(why.text));
}

bool lookup_is_by_mirror(const struct api_request *r)
{
    return attachment_matches(STR_LIT(MIRROR_ID_PREFIX "*"), r->client_id);
}

bool lookup_is_by_operator(const struct api_request *r)
{
    return str_eq(r->client_id, STR_LIT(OWN_CLIENT_CLI)) ||
           str_eq(r->client_id, STR_LIT(OWN_CLIENT_CONSOLE));
}

bool lookup_is_committed_only(const struct api_request *r,
                              const struct topic *topic)
{
    return topic->settings.committed_only && !lookup_is_by_mirror(r);
}

bool lookup_is_by_worker(const struct api_request *r)
{
    struct str prefix = STR_LIT("User:" PIPELINE_ID_PREFIX);
    struct str name = api_principal(r)->name;

    return str_eq(str_sub(name.ptr, MIN(name.len, prefix.len)), prefix);
}

const struct order_barrier *lookup_barrier(const struct api_request *r,
                                           const struct topic *topic)
{
    return barrier_is_over(topic->barrier) || lookup_is_by_mirror(r) ||
                   str_eq(r->client_id, STR_LIT(OWN_CLIENT_SQL))
               ? NULL
               : topic->barrier;
}

struct str lookup_key(struct arena *arena, struct str topic, int32_t partition)
{
    const char *address = topic.ptr;
    uint8_t *key;

    /* A huge name must not be copied for each of its partitions. */
    if (topic.len > TOPIC_NAME_BYTES_MAX) {
        topic = str_sub((const void *)&address, sizeof(address));
    }
    key = arena_raw(arena, 4 + topic.len);
    bytes_put_i32(key, partition);
    if (topic.len > 0) {
        memcpy(key + 4, topic.ptr, topic.len);
    }
    return str_sub(key, 4 + topic.len);
}

enum err lookup_replica(const struct api_request *r,
                        const struct lookup_topic *named, int32_t index,
                        struct lookup_partition *out)
{
    out->view = NULL;
    out->topic = lookup_topic(r, named);
    if (out->topic == NULL) {
        return lookup_unknown(named);
    }
    if (topic_is_view(out->topic)) {
        out->view = out->topic;
        if (!named->takes_views) {
            return ERR_POLICY_VIOLATION;
        }
        out->topic = lookup_resolve(r, out->view);
    }
    if (index < 0 || index >= out->topic->partitions_count) {
        return ERR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    out->partition = &out->topic->partitions[index];
    out->replica =
        replicas_find(r->api->options.replicas, out->topic->id, index);
    /* One whose log could not be opened yet is missing, too: all clients retry
     * this error, some not KAFKA_STORAGE_ERROR. */
    if (out->replica == NULL || !replica_is_open(out->replica)) {
        return ERR_NOT_LEADER_OR_FOLLOWER;
    }
    return ERR_NONE;
}

enum err lookup_partition(const struct api_request *r,
                          const struct lookup_topic *named, int32_t index,
                          struct lookup_partition *out)
{
    enum err err = lookup_replica(r, named, index, out);

    /* The replica learns of a change a little later than the image does. */
    if (err == ERR_NONE && (out->partition->leader != r->api->options.node_id ||
                            !replica_leads(out->replica))) {
        return ERR_NOT_LEADER_OR_FOLLOWER;
    }
    return err;
}

enum err lookup_check_epoch(const struct replica *replica, int32_t leader_epoch)
{
    int32_t current = replica_leader_epoch(replica);

    if (leader_epoch == -1 || leader_epoch == current) {
        return ERR_NONE;
    }
    return leader_epoch < current ? ERR_FENCED_LEADER_EPOCH
                                  : ERR_UNKNOWN_LEADER_EPOCH;
}
