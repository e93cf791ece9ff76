/* directory.c - a short list of brokers, built once for an answer. */
#include "server/api/directory.h"

void directory_load(struct directory *directory, struct api_request *r)
{
    const struct controller *controller = r->api->options.controller;
    const struct image *image = controller_image(controller);
    int32_t count = image->brokers == NULL ? 0 : image->brokers->count;

    *directory =
        (struct directory){.r = r,
                           .brokers = arena_array(r->arena, (size_t)count,
                                                  sizeof(*directory->brokers)),
                           .controller_id = -1,
                           .may_lead = controller_may_lead(controller)};
    for (int32_t i = 0; i < count; i++) {
        const struct broker *broker = &image->brokers->items[i];
        struct directory_broker *out = &directory->brokers[directory->count];

        if (broker->state != BROKER_FENCED &&
            api_reach(r, broker, &out->host, &out->port)) {
            out->id = broker->id;
            out->rack = broker->rack;
            directory->count++;
        }
    }
    if (directory_find(directory, image->controller_id) != NULL) {
        directory->controller_id = image->controller_id;
    }
}

struct directory_broker *directory_find(const struct directory *directory,
                                        int32_t id)
{
    for (int32_t i = 0; i < directory->count; i++) {
        if (directory->brokers[i].id == id) {
            return &directory->brokers[i];
        }
    }
    return NULL;
}

int32_t directory_leader(const struct directory *directory,
                         const struct topic_partition *partition)
{
    int32_t id = partition->leader;

    if (id == directory->r->api->options.node_id && !directory->may_lead) {
        return -1;
    }
    return directory_find(directory, id) != NULL ? id : -1;
}

int32_t directory_offline(const struct directory *directory,
                          const struct topic_partition *partition,
                          int32_t **out)
{
    int32_t count = 0;

    for (int32_t i = 0; i < partition->replicas_count; i++) {
        if (directory_find(directory, partition->replicas[i]) != NULL) {
            continue;
        }
        if (count == 0) {
            *out =
                arena_array(directory->r->arena,
                            (size_t)partition->replicas_count, sizeof(**out));
        }
        (*out)[count++] = partition->replicas[i];
    }
    return count;
}
