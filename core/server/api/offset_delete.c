/* offset_delete.c - the OffsetDelete request (api key 47).
 *
 * Partitions fail one by one; with an error of the group no topic is answered.
 *
 * Source: KIP-496. */
#include "server/api/ask.h"
#include "server/api/dispatch.h"
#include "coordinator/group/removal.h"
#include "wire/offset_delete.h"

struct offset_delete {
    struct api_request *r;
    struct removal_offsets removal;
};

static void offset_delete_fill(struct arena *arena,
                               const struct committed_topic *topic,
                               struct offset_delete_response_topic *out)
{
    out->name = topic->name;
    out->partitions_count = topic->partitions_count;
    out->partitions = arena_array(arena, (size_t)topic->partitions_count,
                                  sizeof(*out->partitions));
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        out->partitions[i] = (struct offset_delete_response_partition){
            .partition_index = topic->partitions[i].index,
            .error_code = err_wire(topic->partitions[i].err)};
    }
}

static void offset_delete_done(struct coordinator_ask *ask)
{
    struct offset_delete *d =
        container_of(ask, struct offset_delete, removal.ask);
    struct api_request *r = d->r;
    struct offset_delete_response response;

    offset_delete_response_init(&response);
    response.error_code = err_wire(ask->err);
    response.topics_count = ask->err == ERR_NONE ? d->removal.topics_count : 0;
    response.topics = arena_array(r->arena, (size_t)response.topics_count,
                                  sizeof(*response.topics));
    for (int32_t i = 0; i < response.topics_count; i++) {
        offset_delete_fill(r->arena, &d->removal.topics[i],
                           &response.topics[i]);
    }
    API_ANSWER(r, offset_delete, &response, 128);
}

void handle_offset_delete(struct api_request *r)
{
    struct offset_delete *d = ARENA_NEW(r->arena, struct offset_delete);
    struct offset_delete_request body;
    struct removal_offsets *removal = &d->removal;

    if (!API_DECODE(r, offset_delete, &body)) {
        return;
    }
    d->r = r;
    removal->ask = ask_make(r, body.group_id, offset_delete_done);
    removal->by = api_author(r);
    removal->topics_count = MAX(body.topics_count, 0);
    removal->topics = arena_array(r->arena, (size_t)removal->topics_count,
                                  sizeof(*removal->topics));
    for (int32_t i = 0; i < removal->topics_count; i++) {
        const struct offset_delete_request_topic *in = &body.topics[i];
        struct committed_topic *topic = &removal->topics[i];

        topic->name = in->name;
        topic->partitions_count = MAX(in->partitions_count, 0);
        topic->partitions =
            arena_array(r->arena, (size_t)topic->partitions_count,
                        sizeof(*topic->partitions));
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            topic->partitions[j].index = in->partitions[j].partition_index;
        }
    }
    if (ask_authorize(r, &removal->ask)) {
        ask_authorize_topics(r, removal->topics, removal->topics_count);
        removal_offsets(removal);
    }
}
