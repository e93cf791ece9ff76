/* elect_leaders.c - the ElectLeaders request (api key 43).
 *
 * A preferred election makes the first replica the leader, if it is in sync. An
 * unclean election is refused: it may lose acknowledged records, and this
 * request cannot name the broker whose copy shall survive. A request for all
 * partitions leaves out those that need no election.
 *
 * Source: KIP-183, KIP-460. */
#include "server/api/dispatch.h"
#include "server/api/partition_change.h"
#include "wire/elect_leaders.h"

enum { ELECT_PREFERRED = 0, ELECT_UNCLEAN = 1 };

struct elect_leaders {
    struct partition_change all; /* first: the request's `own` is both */
    struct elect_leaders_request body;
    struct elect_leaders_response response;
};

static enum flow_verdict elect_leaders_gather(struct flow *flow);
static enum flow_verdict elect_leaders_respond(struct flow *flow);

static const struct flow_step elect_leaders_steps[] = {
    {"catch up", partition_change_catch_up, NULL},
    {"gather", elect_leaders_gather, NULL},     /* builds the command */
    {"change", partition_change_propose, NULL}, /* waits for the quorum */
    {"respond", elect_leaders_respond, NULL},   /* always runs, exactly once */
};

static const char *elect_leaders_explain(enum err err)
{
    return err != ERR_ELIGIBLE_LEADERS_NOT_AVAILABLE
               ? NULL
               : "no running broker is known to have all records: start one "
                 "that was in sync, or accept the loss and name a broker with "
                 "`tidemark cluster elect`";
}

void handle_elect_leaders(struct api_request *r)
{
    struct elect_leaders *e = ARENA_NEW(r->arena, struct elect_leaders);

    if (!API_DECODE(r, elect_leaders, &e->body)) {
        return;
    }
    elect_leaders_response_init(&e->response);
    e->all.r = r;
    e->all.explain = elect_leaders_explain;
    r->own = e;
    flow_start(&r->flow, elect_leaders_steps, ARRAY_COUNT(elect_leaders_steps));
}

static bool elect_leaders_has_valid_type(const struct elect_leaders *e)
{
    return e->body.election_type == ELECT_PREFERRED ||
           e->body.election_type == ELECT_UNCLEAN;
}

/* ERR_NONE: the command decides about this partition. */
static enum err elect_leaders_check(const struct elect_leaders *e,
                                    const struct topic *topic, int32_t index)
{
    const struct topic_partition *partition;

    if (e->all.denied != ERR_NONE) {
        return e->all.denied;
    }
    if (!elect_leaders_has_valid_type(e)) {
        return ERR_INVALID_REQUEST;
    }
    if (topic == NULL || index < 0 || index >= topic->partitions_count) {
        return ERR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    partition = &topic->partitions[index];
    if (e->body.election_type == ELECT_UNCLEAN) {
        return partition->leader >= 0 ? ERR_ELECTION_NOT_NEEDED
                                      : ERR_ELIGIBLE_LEADERS_NOT_AVAILABLE;
    }
    return partition->leader == partition->replicas[0] ? ERR_ELECTION_NOT_NEEDED
                                                       : ERR_NONE;
}

/* Adds the topic's partitions that need an election to the request. */
static void elect_leaders_name_needed(struct topic *topic, void *arg)
{
    struct elect_leaders *e = arg;
    struct arena *arena = e->all.r->arena;
    struct elect_leaders_request_topic_partitions *named = NULL;

    for (int32_t i = 0; i < topic->partitions_count; i++) {
        if (elect_leaders_check(e, topic, i) == ERR_ELECTION_NOT_NEEDED) {
            continue;
        }
        if (named == NULL) {
            named = &e->body.topic_partitions[e->body.topic_partitions_count++];
            named->topic = arena_str(arena, topic->name);
            named->partitions = arena_array(
                arena, (size_t)topic->partitions_count, sizeof(int32_t));
        }
        named->partitions[named->partitions_count++] = i;
    }
}

static void elect_leaders_name_all(struct elect_leaders *e)
{
    struct api_request *r = e->all.r;
    const struct image *image = controller_image(r->api->options.controller);

    e->body.topic_partitions_count = 0;
    e->body.topic_partitions =
        arena_array(r->arena, (size_t)image->topics_count,
                    sizeof(*e->body.topic_partitions));
    if (e->all.denied == ERR_NONE && elect_leaders_has_valid_type(e)) {
        image_each_topic(image, elect_leaders_name_needed, e);
    }
}

static void
elect_leaders_add(struct elect_leaders *e,
                  const struct elect_leaders_request_topic_partitions *in,
                  struct elect_leaders_response_replica_election *out)
{
    struct command_elect_leaders *command =
        &e->all.change.command.elect_leaders;
    const struct topic *topic =
        lookup_topic(e->all.r, &(struct lookup_topic){.name = in->topic});

    out->topic = in->topic;
    out->partition_result_count = in->partitions_count;
    out->partition_result =
        arena_array(e->all.r->arena, (size_t)in->partitions_count,
                    sizeof(*out->partition_result));
    for (int32_t i = 0; i < in->partitions_count; i++) {
        struct elect_leaders_response_partition *p = &out->partition_result[i];
        struct partition_change_result result = {&p->error_code,
                                                 &p->error_message};
        enum err err = elect_leaders_check(e, topic, in->partitions[i]);

        p->partition_id = in->partitions[i];
        if (partition_change_refuses_view(&e->all, result, topic)) {
            continue;
        }
        if (err != ERR_NONE) {
            partition_change_answer(&e->all, result, err);
            continue;
        }
        e->all.results[e->all.count++] = result;
        command->partitions[command->partitions_count++] =
            (struct command_elect_leaders_partition){.topic_id = topic->id,
                                                     .index = p->partition_id,
                                                     .broker_id = -1};
    }
}

static enum flow_verdict elect_leaders_gather(struct flow *flow)
{
    struct elect_leaders *e = api_own(flow);
    struct arena *arena = e->all.r->arena;
    struct command *command = &e->all.change.command;
    struct elect_leaders_response *response = &e->response;
    size_t count = 0;

    if (e->body.topic_partitions_count < 0) {
        elect_leaders_name_all(e);
    }
    for (int32_t i = 0; i < e->body.topic_partitions_count; i++) {
        count += (size_t)e->body.topic_partitions[i].partitions_count;
    }
    if (!partition_change_reserve(&e->all, count)) {
        return FLOW_FAIL;
    }
    command->type = COMMAND_ELECT_LEADERS;
    command->elect_leaders.partitions =
        arena_array(arena, count, sizeof(*command->elect_leaders.partitions));
    response->replica_election_results_count = e->body.topic_partitions_count;
    response->replica_election_results =
        arena_array(arena, (size_t)e->body.topic_partitions_count,
                    sizeof(*response->replica_election_results));
    for (int32_t i = 0; i < e->body.topic_partitions_count; i++) {
        elect_leaders_add(e, &e->body.topic_partitions[i],
                          &response->replica_election_results[i]);
    }
    return FLOW_NEXT;
}

static enum flow_verdict elect_leaders_respond(struct flow *flow)
{
    struct elect_leaders *e = api_own(flow);
    struct api_request *r = e->all.r;

    /* Version 0 has no field for an error of the whole request, and an empty
     * list would mean success. */
    if (r->version == 0 && flow->err != ERR_NONE && e->all.count == 0) {
        api_close(r);
        return FLOW_NEXT;
    }
    e->response.error_code =
        err_wire(e->all.denied != ERR_NONE         ? e->all.denied
                 : elect_leaders_has_valid_type(e) ? flow->err
                                                   : ERR_INVALID_REQUEST);
    API_ANSWER(r, elect_leaders, &e->response, 256);
    return FLOW_NEXT;
}
