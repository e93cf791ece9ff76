/* describe_quorum.c - the DescribeQuorum request (api key 55).
 *
 * The control loop is asked where the quorum stands (a call). Offsets are those
 * of its entries, as Kafka's are those of the topic __cluster_metadata. Only
 * partition 0 of that topic can be asked for, and only alone.
 *
 * A broker that is not the controller answers with the last numbers that the
 * controller sent it.
 *
 * Source: KIP-595, KIP-836 (times), KIP-853 (nodes). */
#include "server/api/dispatch.h"
#include "wire/describe_quorum.h"

struct describe_quorum {
    struct api_request *r;
    struct describe_quorum_request body;
    struct describe_quorum_response response;
    struct controller_quorum quorum;
    struct call call;
};

static enum flow_verdict describe_quorum_ask(struct flow *flow);
static enum flow_verdict describe_quorum_respond(struct flow *flow);

static const struct flow_step describe_quorum_steps[] = {
    {"ask", describe_quorum_ask, NULL},         /* the control loop */
    {"respond", describe_quorum_respond, NULL}, /* always runs, exactly once */
};

static void describe_quorum_send(struct describe_quorum *d)
{
    API_ANSWER(d->r, describe_quorum, &d->response, 256);
}

void handle_describe_quorum(struct api_request *r)
{
    struct describe_quorum *d = ARENA_NEW(r->arena, struct describe_quorum);

    d->r = r;
    if (!API_DECODE(r, describe_quorum, &d->body)) {
        return;
    }
    describe_quorum_response_init(&d->response);
    d->response.error_code =
        err_wire(authorize_cluster(r, &d->response.error_message));
    if (d->response.error_code != 0) {
        describe_quorum_send(d);
        return;
    }
    r->own = d;
    flow_start(&r->flow, describe_quorum_steps,
               ARRAY_COUNT(describe_quorum_steps));
}

static void describe_quorum_run(struct call *call)
{
    struct describe_quorum *d =
        container_of(call, struct describe_quorum, call);
    struct controller_member *members;

    d->quorum = controller_quorum(d->r->api->options.controller);
    members = arena_array(d->r->arena, (size_t)d->quorum.members_count,
                          sizeof(*members));
    for (int32_t i = 0; i < d->quorum.members_count; i++) {
        members[i] = d->quorum.members[i];
    }
    d->quorum.members = members;
    call_return(call);
}

static void describe_quorum_ran(struct call *call)
{
    struct describe_quorum *d =
        container_of(call, struct describe_quorum, call);

    flow_resume(&d->r->flow, ERR_NONE);
}

static enum flow_verdict describe_quorum_ask(struct flow *flow)
{
    struct describe_quorum *d = api_own(flow);

    d->call.run = describe_quorum_run;
    d->call.done = describe_quorum_ran;
    call_start(&d->call, controller_loop(d->r->api->options.controller));
    return FLOW_WAIT;
}

/* When a member that lags was last caught up is not recorded. */
static void
describe_quorum_member(const struct describe_quorum *d,
                       const struct controller_member *member,
                       struct describe_quorum_response_replica_state *out)
{
    int64_t now_ms = env_wall_ms(loop_env(conn_loop(d->r->request->conn)));

    describe_quorum_response_replica_state_init(out);
    out->replica_id = member->node_id;
    out->log_end_offset = member->end;
    if (member->silent_ms >= 0) {
        out->last_fetch_timestamp = now_ms - member->silent_ms;
    }
    if (member->end >= d->quorum.committed_end) {
        out->last_caught_up_timestamp = out->last_fetch_timestamp;
    }
}

/* Nodes are listed without listeners: their peer ports do not speak Kafka's
 * protocol. */
static void describe_quorum_fill(struct describe_quorum *d,
                                 struct describe_quorum_response_partition *out)
{
    struct arena *arena = d->r->arena;
    struct describe_quorum_response *response = &d->response;
    size_t count = (size_t)d->quorum.members_count;

    out->leader_id = d->quorum.leader_id;
    out->leader_epoch = d->quorum.term;
    out->high_watermark = d->quorum.committed_end;
    if (d->quorum.leader_id < 0 || count == 0) {
        out->error_code = err_wire(ERR_NOT_LEADER_OR_FOLLOWER);
        out->error_message =
            STR_LIT("this broker knows no controller: a majority of the "
                    "brokers must be running and connected");
        return;
    }
    out->current_voters =
        arena_array(arena, count, sizeof(*out->current_voters));
    out->observers = arena_array(arena, count, sizeof(*out->observers));
    response->nodes = arena_array(arena, count, sizeof(*response->nodes));
    for (size_t i = 0; i < count; i++) {
        const struct controller_member *member = &d->quorum.members[i];

        if (member->is_voter) {
            describe_quorum_member(
                d, member, &out->current_voters[out->current_voters_count++]);
            response->nodes[response->nodes_count++].node_id = member->node_id;
        } else {
            describe_quorum_member(d, member,
                                   &out->observers[out->observers_count++]);
        }
    }
}

static void
describe_quorum_answer(struct describe_quorum *d,
                       const struct describe_quorum_request_topic *in,
                       struct describe_quorum_response_topic *out)
{
    bool is_quorum = d->body.topics_count == 1 && in->partitions_count == 1 &&
                     str_eq(in->topic_name, STR_LIT("__cluster_metadata")) &&
                     in->partitions[0].partition_index == 0;

    describe_quorum_response_topic_init(out);
    out->topic_name = in->topic_name;
    out->partitions_count = in->partitions_count;
    out->partitions = arena_array(d->r->arena, (size_t)in->partitions_count,
                                  sizeof(*out->partitions));
    for (int32_t i = 0; i < in->partitions_count; i++) {
        struct describe_quorum_response_partition *partition =
            &out->partitions[i];

        describe_quorum_response_partition_init(partition);
        partition->partition_index = in->partitions[i].partition_index;
        if (is_quorum) {
            describe_quorum_fill(d, partition);
        } else {
            partition->error_code = err_wire(ERR_UNKNOWN_TOPIC_OR_PARTITION);
            partition->error_message =
                str_of(err_text(ERR_UNKNOWN_TOPIC_OR_PARTITION));
        }
    }
}

static enum flow_verdict describe_quorum_respond(struct flow *flow)
{
    struct describe_quorum *d = api_own(flow);
    struct describe_quorum_response *response = &d->response;

    response->topics_count = d->body.topics_count;
    response->topics = arena_array(d->r->arena, (size_t)d->body.topics_count,
                                   sizeof(*response->topics));
    for (int32_t i = 0; i < d->body.topics_count; i++) {
        describe_quorum_answer(d, &d->body.topics[i], &response->topics[i]);
    }
    describe_quorum_send(d);
    return FLOW_NEXT;
}
