/* list_partition_reassignments.c - the ListPartitionReassignments request (api
 * key 46).
 *
 * Answers from the image with the partitions that are moving, each once.
 * Unknown topics and partitions are left out, as in Kafka.
 *
 * Source: KIP-455. */
#include "server/api/dispatch.h"
#include "server/api/lookup.h"
#include "wire/list_partition_reassignments.h"

struct moves {
    struct api_request *r;
    struct list_partition_reassignments_response response;
    struct map seen; /* topics and partitions that are in the answer */
};

static void moves_describe(
    const struct topic *topic, int32_t index,
    struct list_partition_reassignments_response_ongoing_partition_reassignment
        *out)
{
    const struct topic_partition *in = &topic->partitions[index];

    out->partition_index = index;
    out->replicas = (int32_t *)(uintptr_t)in->replicas;
    out->replicas_count = in->replicas_count;
    out->adding_replicas = (int32_t *)(uintptr_t)in->adding;
    out->adding_replicas_count = in->adding_count;
    out->removing_replicas = (int32_t *)(uintptr_t)in->removing;
    out->removing_replicas_count = in->removing_count;
}

/* indexes: NULL stands for 0 to count - 1. */
static void moves_add(struct moves *m, const struct topic *topic,
                      const int32_t *indexes, int32_t count)
{
    struct list_partition_reassignments_response_ongoing_topic_reassignment
        *out = NULL;

    for (int32_t i = 0; i < count; i++) {
        int32_t index = indexes != NULL ? indexes[i] : i;

        if (index < 0 || index >= topic->partitions_count ||
            !topic_partition_is_moving(&topic->partitions[index]) ||
            map_put(&m->seen, lookup_key(m->r->arena, topic->name, index), m) !=
                NULL) {
            continue;
        }
        if (out == NULL) {
            out = &m->response.topics[m->response.topics_count++];
            out->name = topic->name;
            out->partitions = arena_array(
                m->r->arena, (size_t)MIN(count, topic->partitions_count),
                sizeof(*out->partitions));
        }
        moves_describe(topic, index, &out->partitions[out->partitions_count++]);
    }
}

static void moves_add_all_of(struct topic *topic, void *arg)
{
    moves_add(arg, topic, NULL, topic->partitions_count);
}

static void moves_fill(struct moves *m,
                       const struct list_partition_reassignments_request *body)
{
    const struct image *image = controller_image(m->r->api->options.controller);

    m->response.topics =
        arena_array(m->r->arena,
                    (size_t)(body->topics_count < 0 ? image->topics_count
                                                    : body->topics_count),
                    sizeof(*m->response.topics));
    if (body->topics_count < 0) {
        image_each_topic(image, moves_add_all_of, m);
    }
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct topic *topic =
            image_find_topic(image, body->topics[i].name);

        if (topic != NULL) {
            moves_add(m, topic, body->topics[i].partition_indexes,
                      body->topics[i].partition_indexes_count);
        }
    }
    map_fini(&m->seen);
}

void handle_list_partition_reassignments(struct api_request *r)
{
    struct list_partition_reassignments_request body;
    struct moves m = {.r = r};

    if (!API_DECODE(r, list_partition_reassignments, &body)) {
        return;
    }
    list_partition_reassignments_response_init(&m.response);
    m.response.error_message = STR_NULL;
    m.response.error_code =
        err_wire(authorize_cluster(r, &m.response.error_message));
    if (m.response.error_code == 0) {
        moves_fill(&m, &body);
    }
    API_ANSWER(r, list_partition_reassignments, &m.response, 256);
}
