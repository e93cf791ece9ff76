/* create_partitions.c - the CreatePartitions request (api key 37).
 *
 * Adds partitions to topics. Each topic is a separate change of the metadata;
 * they run in parallel and fail separately. The answer comes when the new
 * partitions can be used. A topic that the request names twice is refused and
 * answered once, as in Kafka.
 *
 * Source: KIP-195. */
#include "server/api/dispatch.h"
#include "cluster/controller/topic_grow.h"
#include "wire/create_partitions.h"

enum { CREATE_PARTITIONS_MAX = 10000 }; /* topics of one request */

struct create_partitions;

struct create_partitions_item {
    struct create_partitions *all;
    struct topic_grow grow;
    struct topic_grow_spec spec;
    struct create_partitions_response_topic *out;
};

struct create_partitions {
    struct api_request *r;
    struct create_partitions_request body;
    struct create_partitions_response response;
    const struct create_partitions_request_topic **ins; /* as the results */
    uint32_t pending;
};

static enum flow_verdict create_partitions_change(struct flow *flow);
static enum flow_verdict create_partitions_respond(struct flow *flow);

static const struct flow_step create_partitions_steps[] = {
    {"change", create_partitions_change, NULL}, /* waits for quorum and logs */
    {"respond", create_partitions_respond,
     NULL}, /* always runs, exactly once */
};

void handle_create_partitions(struct api_request *r)
{
    struct create_partitions *c = ARENA_NEW(r->arena, struct create_partitions);

    c->r = r;
    if (!API_DECODE(r, create_partitions, &c->body)) {
        return;
    }
    r->own = c;
    flow_start(&r->flow, create_partitions_steps,
               ARRAY_COUNT(create_partitions_steps));
}

static void create_partitions_changed(struct controller_change *change)
{
    struct create_partitions_item *item =
        container_of(change, struct create_partitions_item, grow.change);
    struct create_partitions *c = item->all;

    if (change->err != ERR_NONE) {
        item->out->error_code = err_wire(api_change_err(change->err));
        item->out->error_message =
            arena_str(c->r->arena, str_of(change->why.text));
    }
    controller_change_end(change);
    if (--c->pending == 0) {
        flow_resume(&c->r->flow, ERR_NONE);
    }
}

static void create_partitions_start(struct create_partitions *c, int32_t at)
{
    const struct api_options *options = &c->r->api->options;
    const struct create_partitions_request_topic *in = c->ins[at];
    struct arena *arena = c->r->arena;
    struct create_partitions_item *item =
        ARENA_NEW(arena, struct create_partitions_item);
    struct topic_create_assignment *assignments = arena_array(
        arena, (size_t)MAX(in->assignments_count, 0), sizeof(*assignments));

    for (int32_t i = 0; i < in->assignments_count; i++) {
        assignments[i].brokers = in->assignments[i].broker_ids;
        assignments[i].brokers_count = in->assignments[i].broker_ids_count;
    }
    item->all = c;
    item->out = &c->response.results[at];
    item->spec =
        (struct topic_grow_spec){.topic = in->name,
                                 .partitions = in->count,
                                 .assignments = assignments,
                                 .assignments_count = in->assignments_count,
                                 .source = api_source(c->r),
                                 .by = api_author(c->r)};
    item->grow.spec = &item->spec;
    item->grow.partitions_max = options->topic_defaults.partitions_max;
    item->grow.change.controller = options->controller;
    item->grow.change.check_only = c->body.validate_only;
    item->grow.change.done = create_partitions_changed;
    c->pending++;
    topic_grow_start(&item->grow, loop_env(conn_loop(c->r->request->conn)));
}

/* Adds an answer for a topic, or refuses it if it has one already. */
static void
create_partitions_add(struct create_partitions *c,
                      const struct create_partitions_request_topic *in,
                      struct map *by_name)
{
    struct create_partitions_response_topic *out = map_find(by_name, in->name);

    if (out != NULL) {
        out->error_code = err_wire(ERR_INVALID_REQUEST);
        out->error_message =
            STR_LIT("the request names this topic more than once");
        return;
    }
    c->ins[c->response.results_count] = in;
    out = &c->response.results[c->response.results_count++];
    create_partitions_response_topic_init(out);
    out->name = in->name;
    out->error_code =
        err_wire(authorize(c->r, ACL_TOPIC, in->name, &out->error_message));
    map_put(by_name, in->name, out);
}

static enum flow_verdict create_partitions_change(struct flow *flow)
{
    struct create_partitions *c = api_own(flow);
    size_t count = (size_t)MAX(c->body.topics_count, 0);
    struct map by_name = {0};

    create_partitions_response_init(&c->response);
    c->response.results =
        arena_array(c->r->arena, count, sizeof(*c->response.results));
    c->ins = (const struct create_partitions_request_topic **)arena_array(
        c->r->arena, count, sizeof(c->ins[0]));
    for (size_t i = 0; i < count; i++) {
        create_partitions_add(c, &c->body.topics[i], &by_name);
    }
    map_fini(&by_name);
    c->pending = 1; /* this step's own */
    for (int32_t i = 0; i < c->response.results_count; i++) {
        struct create_partitions_response_topic *out = &c->response.results[i];

        if (c->response.results_count > CREATE_PARTITIONS_MAX) {
            out->error_code = err_wire(ERR_POLICY_VIOLATION);
            out->error_message = STR_LIT("a request may name 10000 topics");
        } else if (out->error_code == 0) {
            create_partitions_start(c, i);
        }
    }
    return --c->pending == 0 ? FLOW_NEXT : FLOW_WAIT;
}

static enum flow_verdict create_partitions_respond(struct flow *flow)
{
    struct create_partitions *c = api_own(flow);

    API_ANSWER(c->r, create_partitions, &c->response, 256);
    return FLOW_NEXT;
}
