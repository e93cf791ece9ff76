/* share_group_offsets.c - the requests DescribeShareGroupOffsets (api key 90),
 * AlterShareGroupOffsets (91) and DeleteShareGroupOffsets (92).
 *
 * Source: KIP-932, KIP-1226. */
#include "server/api/ask.h"
#include "server/api/dispatch.h"
#include "server/api/lookup.h"
#include "server/api/session.h"
#include "coordinator/group/removal.h"
#include "coordinator/group/share_offsets.h"
#include "wire/alter_share_group_offsets.h"
#include "wire/delete_share_group_offsets.h"

struct share_offsets_request {
    struct api_request *r;
    struct str denial; /* of the group */
    union {
        struct share_offsets offsets;
        struct committed_commit commit;
        struct removal_offsets removal;
    };
};

/* The id of a denied or unknown topic is zero. */
static struct committed_topic share_find_topic(struct api_request *r,
                                               struct str name)
{
    const struct topic *topic =
        lookup_topic(r, &(struct lookup_topic){.name = name});
    enum err denied = authorize(r, ACL_TOPIC, name, NULL);

    return (struct committed_topic){
        .name = name,
        .id = denied || topic == NULL ? (struct uuid){{0}} : topic->id,
        .denied = denied};
}

/* False: the request has been answered. */
static bool share_admit(struct share_offsets_request *s,
                        struct coordinator_ask *ask)
{
    enum err err = authorize(s->r, ACL_GROUP, ask->group_id, &s->denial);

    if (err || ask->group_id.len == 0) {
        ask->err = err ? err : ERR_INVALID_GROUP_ID;
        ask->done(ask);
        return false;
    }
    return true;
}

/* A hidden topic stays only if the request named it, and then has no id. */
static void share_describe_done(struct coordinator_ask *ask)
{
    struct share_offsets_request *s =
        container_of(ask, struct share_offsets_request, offsets.ask);

    for (int32_t i = 0; i < s->offsets.response.groups_count; i++) {
        struct describe_share_group_offsets_response_group *g =
            &s->offsets.response.groups[i];
        int32_t kept = 0;

        for (int32_t t = 0; g->error_code == 0 && t < g->topics_count; t++) {
            if (uuid_is_zero(g->topics[t].topic_id) ||
                authorize_lists(s->r, ACL_TOPIC, g->topics[t].topic_name)) {
                g->topics[kept++] = g->topics[t];
            }
        }
        g->topics_count = kept;
    }
    API_ANSWER(s->r, describe_share_group_offsets, &s->offsets.response, 256);
}

static struct describe_share_group_offsets_response_topic share_describe_topic(
    struct api_request *r,
    const struct describe_share_group_offsets_request_topic *in)
{
    struct committed_topic topic = share_find_topic(r, in->topic_name);
    struct describe_share_group_offsets_response_partition *out =
        arena_array(r->arena, (size_t)in->partitions_count, sizeof(*out));

    for (int32_t i = 0; i < in->partitions_count; i++) {
        out[i].partition_index = in->partitions[i];
        out[i].start_offset = out[i].lag = -1;
        out[i].error_code = err_wire(topic.denied);
    }
    return (struct describe_share_group_offsets_response_topic){
        topic.name, topic.id, out, in->partitions_count};
}

void handle_describe_share_group_offsets(struct api_request *r)
{
    struct share_offsets_request *s =
        ARENA_NEW(r->arena, struct share_offsets_request);
    struct describe_share_group_offsets_request body;
    struct describe_share_group_offsets_response_group *g;

    if (!API_DECODE(r, describe_share_group_offsets, &body)) {
        return;
    }
    g = arena_array(r->arena, (size_t)body.groups_count, sizeof(*g));
    s->r = r;
    s->offsets.ask = ask_make(r, STR_NULL, share_describe_done);
    s->offsets.has_finished = lookup_is_by_mirror(r);
    s->offsets.is_worker = !str_is_null(principal_mirror(api_principal(r)));
    s->offsets.response.groups = g;
    s->offsets.response.groups_count = body.groups_count;
    for (int32_t i = 0; i < body.groups_count; i++, g++) {
        g->group_id = body.groups[i].group_id;
        g->error_code =
            err_wire(authorize(r, ACL_GROUP, g->group_id, &g->error_message));
        g->topics_count = g->error_code != 0 ? 0 : body.groups[i].topics_count;
        g->topics = arena_array(r->arena, (size_t)MAX(g->topics_count, 0),
                                sizeof(*g->topics));
        for (int32_t t = 0; t < g->topics_count; t++) {
            g->topics[t] = share_describe_topic(r, &body.groups[i].topics[t]);
        }
    }
    share_offsets_describe(&s->offsets);
}

static void share_alter_done(struct coordinator_ask *ask)
{
    struct share_offsets_request *s =
        container_of(ask, struct share_offsets_request, commit.ask);
    struct alter_share_group_offsets_response response = {
        .error_code = err_wire(ask->err),
        .error_message = s->denial,
        .responses = arena_array(ask->arena, (size_t)s->commit.topics_count,
                                 sizeof(*response.responses)),
        .responses_count = ask->err ? 0 : s->commit.topics_count};

    for (int32_t t = 0; t < response.responses_count; t++) {
        const struct committed_topic *topic = &s->commit.topics[t];
        struct alter_share_group_offsets_response_partition *out = arena_array(
            ask->arena, (size_t)topic->partitions_count, sizeof(*out));

        for (int32_t i = 0; i < topic->partitions_count; i++) {
            out[i].partition_index = topic->partitions[i].index;
            out[i].error_code = err_wire(topic->partitions[i].err);
        }
        response.responses[t] =
            (struct alter_share_group_offsets_response_topic){
                topic->name, topic->id, out, topic->partitions_count};
    }
    API_ANSWER(s->r, alter_share_group_offsets, &response, 128);
}

void handle_alter_share_group_offsets(struct api_request *r)
{
    struct share_offsets_request *s =
        ARENA_NEW(r->arena, struct share_offsets_request);
    struct alter_share_group_offsets_request body;

    if (!API_DECODE(r, alter_share_group_offsets, &body)) {
        return;
    }
    s->r = r;
    s->commit = (struct committed_commit){
        .ask = ask_make(r, body.group_id, share_alter_done),
        .in.generation = -1,
        .retention_ms = -1,
        .by = api_author(r),
        .mirror = principal_mirror(api_principal(r)),
        .is_share = true,
        .topics = arena_array(r->arena, (size_t)body.topics_count,
                              sizeof(*s->commit.topics)),
        .topics_count = body.topics_count};
    if (!share_admit(s, &s->commit.ask)) {
        return;
    }
    for (int32_t t = 0; t < body.topics_count; t++) {
        const struct alter_share_group_offsets_request_topic *in =
            &body.topics[t];
        struct committed_topic *topic = &s->commit.topics[t];

        *topic = share_find_topic(r, in->topic_name);
        topic->partitions_count = in->partitions_count;
        topic->partitions = arena_array(r->arena, (size_t)in->partitions_count,
                                        sizeof(*topic->partitions));
        for (int32_t i = 0; i < in->partitions_count; i++) {
            topic->partitions[i] = (struct committed_partition){
                .index = in->partitions[i].partition_index,
                .leader_epoch = -1,
                .offset = MAX(in->partitions[i].start_offset, -1)};
            if (!str_is_null(s->commit.mirror)) {
                topic->partitions[i].finished = in->partitions[i].finished;
                topic->partitions[i].finished_count =
                    in->partitions[i].finished_count;
            }
        }
    }
    committed_commit(&s->commit);
}

static void share_delete_done(struct coordinator_ask *ask)
{
    struct share_offsets_request *s =
        container_of(ask, struct share_offsets_request, removal.ask);
    struct delete_share_group_offsets_response response = {
        .error_code = err_wire(ask->err),
        .error_message = s->denial,
        .responses = arena_array(ask->arena, (size_t)s->removal.topics_count,
                                 sizeof(*response.responses)),
        .responses_count = ask->err ? 0 : s->removal.topics_count};

    for (int32_t t = 0; t < response.responses_count; t++) {
        response.responses[t].topic_name = s->removal.topics[t].name;
        response.responses[t].topic_id = s->removal.topics[t].id;
        response.responses[t].error_code =
            err_wire(s->removal.topics[t].denied);
    }
    API_ANSWER(s->r, delete_share_group_offsets, &response, 128);
}

void handle_delete_share_group_offsets(struct api_request *r)
{
    struct share_offsets_request *s =
        ARENA_NEW(r->arena, struct share_offsets_request);
    struct delete_share_group_offsets_request body;

    if (!API_DECODE(r, delete_share_group_offsets, &body)) {
        return;
    }
    s->r = r;
    s->removal = (struct removal_offsets){
        .ask = ask_make(r, body.group_id, share_delete_done),
        .by = api_author(r),
        .is_share = true,
        .topics = arena_array(r->arena, (size_t)body.topics_count,
                              sizeof(*s->removal.topics)),
        .topics_count = body.topics_count};
    if (share_admit(s, &s->removal.ask)) {
        for (int32_t t = 0; t < body.topics_count; t++) {
            s->removal.topics[t] =
                share_find_topic(r, body.topics[t].topic_name);
        }
        removal_offsets(&s->removal);
    }
}
