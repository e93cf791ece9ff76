/* hints.c - the directory is loaded only for an answer that needs a hint. */
#include "server/api/hints.h"

#include "base/array.h"
#include "server/api/directory.h"
#include "server/api/lookup.h"

static bool hints_are_due(int16_t code)
{
    return code == ERR_NOT_LEADER_OR_FOLLOWER ||
           code == ERR_FENCED_LEADER_EPOCH;
}

/* The partition, if another broker leads it; that broker is marked. */
static const struct topic_partition *
hints_find(struct directory *directory, struct api_request *r,
           const struct lookup_topic *named, int32_t partition)
{
    const struct topic *topic = lookup_resolve(r, lookup_topic(r, named));
    const struct topic_partition *found;
    struct directory_broker *leader;

    if (topic == NULL || partition < 0 ||
        partition >= topic->partitions_count) {
        return NULL;
    }
    if (directory->r == NULL) {
        directory_load(directory, r);
    }
    found = &topic->partitions[partition];
    leader = directory_find(directory, directory_leader(directory, found));
    /* A hint at this broker would bring a producer straight back to a full disk
     * or to a log that is not open yet. */
    if (leader == NULL || leader->id == r->api->options.node_id) {
        return NULL;
    }
    leader->is_hinted = true;
    return found;
}

/* Lists the addresses of the marked leaders. Each response has its own type for
 * them. */
#define HINTS_LIST(directory, response)                                        \
    for (int32_t at = 0; at < (directory).count; at++) {                       \
        const struct directory_broker *broker = &(directory).brokers[at];      \
                                                                               \
        if (broker->is_hinted) {                                               \
            *ARRAY_PUSH_LEAN((directory).r->arena, (response)->node_endpoints, \
                             (response)->node_endpoints_count) =               \
                (__typeof__(*(response)->node_endpoints)){                     \
                    broker->id, broker->host, broker->port, broker->rack};     \
        }                                                                      \
    }

void hints_add_to_produce(struct api_request *r,
                          struct produce_response *response)
{
    struct directory directory = {0};

    for (int32_t i = 0; r->version >= 10 && i < response->responses_count;
         i++) {
        struct produce_response_topic *topic = &response->responses[i];
        struct lookup_topic named = {.name = topic->name,
                                     .id = topic->topic_id,
                                     .by_id = r->version >= 13};

        for (int32_t j = 0; j < topic->partition_responses_count; j++) {
            struct produce_response_partition *p =
                &topic->partition_responses[j];
            const struct topic_partition *led =
                hints_are_due(p->error_code)
                    ? hints_find(&directory, r, &named, p->index)
                    : NULL;

            if (led != NULL) {
                p->current_leader.leader_id = led->leader;
                p->current_leader.leader_epoch = led->leader_epoch;
            }
        }
    }
    HINTS_LIST(directory, response)
}

void hints_add_to_fetch(struct api_request *r, struct fetch_response *response)
{
    struct directory directory = {0};

    for (int32_t i = 0; r->version >= 16 && i < response->responses_count;
         i++) {
        struct fetch_response_topic *topic = &response->responses[i];
        struct lookup_topic named = {.name = topic->topic,
                                     .id = topic->topic_id,
                                     .by_id = r->version >= 13};

        for (int32_t j = 0; j < topic->partitions_count; j++) {
            struct fetch_response_partition *p = &topic->partitions[j];
            const struct topic_partition *led =
                hints_are_due(p->error_code)
                    ? hints_find(&directory, r, &named, p->partition_index)
                    : NULL;

            if (led != NULL) {
                p->current_leader.leader_id = led->leader;
                p->current_leader.leader_epoch = led->leader_epoch;
            }
        }
    }
    HINTS_LIST(directory, response)
}

void hints_add_to_share_fetch(struct api_request *r,
                              struct share_fetch_response *response)
{
    struct directory directory = {0};

    for (int32_t i = 0; i < response->responses_count; i++) {
        struct share_fetch_response_topic *topic = &response->responses[i];
        struct lookup_topic named = {.id = topic->topic_id, .by_id = true};

        for (int32_t j = 0; j < topic->partitions_count; j++) {
            struct share_fetch_response_partition *p = &topic->partitions[j];
            const struct topic_partition *led =
                hints_are_due(p->error_code) ||
                        hints_are_due(p->acknowledge_error_code)
                    ? hints_find(&directory, r, &named, p->partition_index)
                    : NULL;

            if (led != NULL) {
                p->current_leader.leader_id = led->leader;
                p->current_leader.leader_epoch = led->leader_epoch;
            }
        }
    }
    HINTS_LIST(directory, response)
}
