/* create_topics.c - the CreateTopics request (api key 19).
 *
 * Each topic is one change of the metadata; they go side by side, and fail one
 * by one. A topic is answered once its partitions serve, and it has the
 * plugins that the config declares for it. A name that the request has twice is
 * refused and answered once, as Kafka does it.
 *
 * Source: KIP-4, KIP-464 (defaults), KIP-525 (what became of it), KIP-516. */
#include "server/api/configs.h"
#include "server/api/dispatch.h"
#include "cluster/controller/topic_create.h"
#include "wire/create_topics.h"

/* Topics of one request, as Kafka's controller has it. */
enum { CREATE_TOPICS_MAX = 10000 };

struct create_topics;

struct create_topics_item {
    struct create_topics *create_topics;
    struct topic_create create;
    struct topic_create_spec spec;
    struct create_topics_response_topic *out;
    struct call plugins; /* waits for the topic's declared plugins */
};

struct create_topics {
    struct api_request *r;
    struct create_topics_request body;
    struct create_topics_response response;
    const struct create_topics_request_topic **ins; /* as response.topics */
    uint32_t pending;
};

static enum flow_verdict create_topics_change(struct flow *flow);
static enum flow_verdict create_topics_respond(struct flow *flow);

static const struct flow_step create_topics_steps[] = {
    {"change", create_topics_change, NULL},   /* waits for quorum and logs */
    {"respond", create_topics_respond, NULL}, /* always runs, exactly once */
};

void handle_create_topics(struct api_request *r)
{
    struct create_topics *c = ARENA_NEW(r->arena, struct create_topics);

    c->r = r;
    if (!API_DECODE(r, create_topics, &c->body)) {
        return;
    }
    r->own = c;
    flow_start(&r->flow, create_topics_steps, ARRAY_COUNT(create_topics_steps));
}

/* All configs of a topic, and who set each. */
static void
create_topics_answer_configs(const struct api_request *r,
                             const struct topic_create *create,
                             struct create_topics_response_topic *out)
{
    const struct command_create_topic *command =
        &create->change.command.create_topic;
    size_t count = (size_t)command->configs_count;
    struct topic_override *overrides =
        arena_array(r->arena, count, sizeof(*overrides));
    struct configs_topic topic = {.settings = &create->settings,
                                  .overrides = overrides,
                                  .overrides_count = command->configs_count,
                                  .topic = NULL};
    const struct configs_ask all = {.names_count = 0};
    struct describe_configs_response_resource *shown;

    for (size_t i = 0; i < count; i++) {
        overrides[i].name = command->configs[i].name;
        overrides[i].value = command->configs[i].value;
    }
    out->configs_count =
        configs_show_topic(r->api, &topic, &all, r->arena, &shown);
    out->configs = arena_array(r->arena, (size_t)out->configs_count,
                               sizeof(*out->configs));
    for (int32_t i = 0; i < out->configs_count; i++) {
        create_topics_response_config_init(&out->configs[i]);
        out->configs[i].name = shown[i].name;
        out->configs[i].value = shown[i].value;
        out->configs[i].read_only = shown[i].read_only;
        out->configs[i].config_source = shown[i].config_source;
        out->configs[i].is_sensitive = shown[i].is_sensitive;
    }
}

/* A name that differs from another topic's only in "." and "_" is refused with
 * that other name, which the caller may have no right to see. */
static struct str create_topics_explain(const struct api_request *r,
                                        struct str name,
                                        const struct controller_change *change)
{
    if (change->err == ERR_INVALID_TOPIC_EXCEPTION &&
        authorize_auth(r)->mode == AUTH_MODE_ENFORCE &&
        topic_name_check(name, NULL) == ERR_NONE &&
        !topic_name_is_reserved(name)) {
        return arena_printf(r->arena,
                            "Topic '%.*s' collides with an existing topic "
                            "(names must differ in more than \".\" and \"_\")",
                            STR_ARG(name));
    }
    return arena_str(r->arena, str_of(change->why.text));
}

static void create_topics_answer(struct create_topics_item *item,
                                 const struct controller_change *change)
{
    struct create_topics_response_topic *out = item->out;
    const struct command_create_topic *command = &change->command.create_topic;
    const struct api_request *r = item->create_topics->r;

    out->error_code = err_wire(api_change_err(change->err));
    if (change->err != ERR_NONE) {
        out->error_message = create_topics_explain(r, out->name, change);
        return;
    }
    out->topic_id = command->topic_id;
    if (!authorize_permits(r, ACL_DESCRIBE_CONFIGS, ACL_TOPIC, out->name)) {
        out->topic_config_error_code = ERR_TOPIC_AUTHORIZATION_FAILED;
        return;
    }
    out->num_partitions = command->partitions_count;
    out->replication_factor = (int16_t)command->partitions[0].replicas_count;
    create_topics_answer_configs(r, &item->create, out);
}

static void create_topics_await_plugins(struct call *call)
{
    const struct create_topics_item *item =
        container_of(call, struct create_topics_item, plugins);
    const struct create_topics *c = item->create_topics;
    const struct api_options *options = &c->r->api->options;

    if (item->out->error_code == 0 && !c->body.validate_only &&
        options->await_auto_create != NULL) {
        options->await_auto_create(options->arg, item->spec.name, call);
    } else {
        call_return(call);
    }
}

static void create_topics_done(struct call *call)
{
    struct create_topics *c =
        container_of(call, struct create_topics_item, plugins)->create_topics;

    if (--c->pending == 0) {
        flow_resume(&c->r->flow, ERR_NONE);
    }
}

static void create_topics_changed(struct controller_change *change)
{
    struct create_topics_item *item =
        container_of(change, struct create_topics_item, create.change);
    struct controller *controller = change->controller;

    create_topics_answer(item, change);
    controller_change_end(change);
    item->plugins.run = create_topics_await_plugins;
    item->plugins.done = create_topics_done;
    call_start(&item->plugins, controller_loop(controller));
}

/* The wire's lists as the spec has them. */
static void create_topics_fill(struct create_topics *c,
                               const struct create_topics_request_topic *in,
                               struct topic_create_spec *spec)
{
    struct topic_create_assignment *assignments = arena_array(
        c->r->arena, (size_t)in->assignments_count, sizeof(*assignments));
    struct topic_override *configs =
        arena_array(c->r->arena, (size_t)in->configs_count, sizeof(*configs));

    for (int32_t i = 0; i < in->assignments_count; i++) {
        assignments[i] = (struct topic_create_assignment){
            .partition = in->assignments[i].partition_index,
            .brokers = in->assignments[i].broker_ids,
            .brokers_count = in->assignments[i].broker_ids_count};
    }
    for (int32_t i = 0; i < in->configs_count; i++) {
        configs[i] = (struct topic_override){.name = in->configs[i].name,
                                             .value = in->configs[i].value};
    }
    *spec =
        (struct topic_create_spec){.name = in->name,
                                   .partitions = in->num_partitions,
                                   .replication_factor = in->replication_factor,
                                   .assignments = assignments,
                                   .assignments_count = in->assignments_count,
                                   .configs = configs,
                                   .configs_count = in->configs_count,
                                   .source = api_source(c->r),
                                   .by = api_author(c->r)};
}

static void create_topics_refuse(struct create_topics_response_topic *out,
                                 enum err err, const char *text)
{
    out->error_code = err_wire(err);
    out->error_message = str_of(text);
}

/* The answer of a name, new, or a refusal because it is not. */
static void create_topics_add(struct create_topics *c,
                              const struct create_topics_request_topic *in,
                              struct map *by_name)
{
    struct create_topics_response_topic *out = map_find(by_name, in->name);

    if (out != NULL) {
        create_topics_refuse(out, ERR_INVALID_REQUEST,
                             "the request names this topic more than once");
        return;
    }
    c->ins[c->response.topics_count] = in;
    out = &c->response.topics[c->response.topics_count++];
    create_topics_response_topic_init(out);
    out->name = in->name;
    out->error_code =
        err_wire(authorize(c->r, ACL_TOPIC, in->name, &out->error_message));
    map_put(by_name, in->name, out);
}

static void create_topics_start(struct create_topics *c, int32_t at)
{
    const struct api_options *options = &c->r->api->options;
    struct create_topics_item *item =
        ARENA_NEW(c->r->arena, struct create_topics_item);

    item->create_topics = c;
    item->out = &c->response.topics[at];
    create_topics_fill(c, c->ins[at], &item->spec);
    item->create.spec = &item->spec;
    item->create.defaults = options->topic_defaults;
    item->create.change.controller = options->controller;
    item->create.change.check_only = c->body.validate_only;
    item->create.change.done = create_topics_changed;
    c->pending++;
    topic_create_start(&item->create, loop_env(conn_loop(c->r->request->conn)));
}

static enum flow_verdict create_topics_change(struct flow *flow)
{
    struct create_topics *c = api_own(flow);
    size_t count = (size_t)c->body.topics_count;
    struct map by_name = {0};

    create_topics_response_init(&c->response);
    c->response.topics =
        arena_array(c->r->arena, count, sizeof(*c->response.topics));
    c->ins = arena_array(c->r->arena, count, sizeof(c->ins[0]));
    for (size_t i = 0; i < count; i++) {
        create_topics_add(c, &c->body.topics[i], &by_name);
    }
    map_fini(&by_name);
    c->pending = 1; /* this step's own */
    for (int32_t i = 0; i < c->response.topics_count; i++) {
        struct create_topics_response_topic *out = &c->response.topics[i];

        if (c->response.topics_count > CREATE_TOPICS_MAX) {
            create_topics_refuse(out, ERR_POLICY_VIOLATION,
                                 "a request may name 10000 topics");
        } else if (out->error_code == 0) {
            create_topics_start(c, i);
        }
    }
    return --c->pending == 0 ? FLOW_NEXT : FLOW_WAIT;
}

static enum flow_verdict create_topics_respond(struct flow *flow)
{
    struct create_topics *c = api_own(flow);

    API_ANSWER(c->r, create_topics, &c->response, 1024);
    return FLOW_NEXT;
}
