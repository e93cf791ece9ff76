/* alter_partition_reassignments.c - the AlterPartitionReassignments request
 * (api key 45).
 *
 * Starts moves of partitions to other brokers; null replicas cancel a move. The
 * answer comes when the moves are stored, not when they are complete.
 *
 * Source: KIP-455, KIP-860 (keeping the replication factor). */
#include "server/api/dispatch.h"
#include "server/api/partition_change.h"
#include "wire/alter_partition_reassignments.h"

struct reassign {
    struct partition_change all; /* first: the request's `own` is both */
    struct alter_partition_reassignments_request body;
    struct alter_partition_reassignments_response response;
};

static enum flow_verdict reassign_gather(struct flow *flow);
static enum flow_verdict reassign_respond(struct flow *flow);

static const struct flow_step reassign_steps[] = {
    {"catch up", partition_change_catch_up, NULL},
    {"gather", reassign_gather, NULL},          /* builds the command */
    {"change", partition_change_propose, NULL}, /* waits for the quorum */
    {"respond", reassign_respond, NULL},        /* always runs, exactly once */
};

static const char *reassign_explain(enum err err)
{
    if (err == ERR_INVALID_REPLICA_ASSIGNMENT) {
        return "name at least one broker, each only once, and none that is "
               "unknown or leaving; `tidemark cluster status` lists them";
    }
    if (err == ERR_INVALID_REPLICATION_FACTOR) {
        return "the number of replicas would change, and the request does not "
               "allow that";
    }
    return NULL;
}

void handle_alter_partition_reassignments(struct api_request *r)
{
    struct reassign *a = ARENA_NEW(r->arena, struct reassign);

    if (!API_DECODE(r, alter_partition_reassignments, &a->body)) {
        return;
    }
    alter_partition_reassignments_response_init(&a->response);
    a->all.r = r;
    a->all.explain = reassign_explain;
    r->own = a;
    flow_start(&r->flow, reassign_steps, ARRAY_COUNT(reassign_steps));
}

/* Adds an entry to the command, or answers it. topic_id is filled in here. */
static void reassign_add_partition(struct reassign *a,
                                   const struct topic *topic,
                                   struct command_reassign_partition entry,
                                   struct partition_change_result result)
{
    struct command_reassign *command = &a->all.change.command.reassign;

    if (a->all.denied != ERR_NONE) {
        partition_change_answer(&a->all, result, a->all.denied);
        return;
    }
    if (partition_change_refuses_view(&a->all, result, topic)) {
        return;
    }
    if (topic == NULL || entry.index < 0 ||
        entry.index >= topic->partitions_count) {
        partition_change_answer(&a->all, result,
                                ERR_UNKNOWN_TOPIC_OR_PARTITION);
        return;
    }
    if (entry.replicas_count == 0 ||
        entry.replicas_count > TOPIC_REPLICAS_MAX) {
        partition_change_answer(&a->all, result,
                                ERR_INVALID_REPLICA_ASSIGNMENT);
        return;
    }
    entry.topic_id = topic->id;
    entry.replicas_count = MAX(entry.replicas_count, 0); /* empty: cancels */
    command->partitions[command->partitions_count++] = entry;
    a->all.results[a->all.count++] = result;
}

static void reassign_add_topic(
    struct reassign *a,
    const struct alter_partition_reassignments_request_reassignable_topic *in,
    struct alter_partition_reassignments_response_reassignable_topic *out)
{
    const struct topic *topic =
        lookup_topic(a->all.r, &(struct lookup_topic){.name = in->name});

    out->name = in->name;
    out->partitions_count = in->partitions_count;
    out->partitions = arena_array(a->all.r->arena, (size_t)in->partitions_count,
                                  sizeof(*out->partitions));
    for (int32_t i = 0; i < in->partitions_count; i++) {
        struct command_reassign_partition entry = {
            .index = in->partitions[i].partition_index,
            .replicas = in->partitions[i].replicas,
            .replicas_count = in->partitions[i].replicas_count};
        struct partition_change_result result = {
            &out->partitions[i].error_code, &out->partitions[i].error_message};

        out->partitions[i].partition_index = entry.index;
        reassign_add_partition(a, topic, entry, result);
    }
}

static enum flow_verdict reassign_gather(struct flow *flow)
{
    struct reassign *a = api_own(flow);
    struct arena *arena = a->all.r->arena;
    struct command *command = &a->all.change.command;
    struct author by = api_author(a->all.r);
    size_t count = 0;

    for (int32_t i = 0; i < a->body.topics_count; i++) {
        count += (size_t)a->body.topics[i].partitions_count;
    }
    if (!partition_change_reserve(&a->all, count)) {
        return FLOW_FAIL;
    }
    command->type = COMMAND_REASSIGN;
    command->reassign.at_ms = a->all.r->request->begun_wall_ms;
    command->reassign.source = STR_LIT("client");
    AUTHOR_COPY(&command->reassign.by, &by);
    command->reassign.keeps_factor = !a->body.allow_replication_factor_change;
    command->reassign.partitions =
        arena_array(arena, count, sizeof(*command->reassign.partitions));
    a->response.responses_count = a->body.topics_count;
    a->response.responses = arena_array(arena, (size_t)a->body.topics_count,
                                        sizeof(*a->response.responses));
    for (int32_t i = 0; i < a->body.topics_count; i++) {
        reassign_add_topic(a, &a->body.topics[i], &a->response.responses[i]);
    }
    return FLOW_NEXT;
}

static enum flow_verdict reassign_respond(struct flow *flow)
{
    struct reassign *a = api_own(flow);
    struct api_request *r = a->all.r;
    struct partition_change_result whole = {&a->response.error_code,
                                            &a->response.error_message};

    partition_change_answer(
        &a->all, whole, a->all.denied != ERR_NONE ? a->all.denied : flow->err);
    a->response.allow_replication_factor_change =
        a->body.allow_replication_factor_change;
    API_ANSWER(r, alter_partition_reassignments, &a->response, 256);
    return FLOW_NEXT;
}
