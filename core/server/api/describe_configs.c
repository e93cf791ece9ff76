/* describe_configs.c - the DescribeConfigs request (api key 32).
 *
 * Answers with the configs of topics, groups and this broker. The name
 * "" stands for the defaults that clients or `tidemark apply` have set. A
 * resource that the request names twice is answered once, which bounds the size
 * of the answer. Loggers and client metrics have no configs.
 *
 * Source: KIP-133, KIP-226 (sources), KIP-569 (types, documentation). */
#include "server/api/configs.h"
#include "server/api/dispatch.h"
#include "server/api/lookup.h"
#include "server/api/mirror_masks.h"
#include "server/api/mirror_placement.h"
#include "server/api/order_config.h"
#include "server/api/view_configs.h"
#include "metadata/model/mirror_core.h"

static void
describe_configs_refuse(struct describe_configs_response_result *out,
                        enum err err, struct str text)
{
    out->error_code = err_wire(err);
    out->error_message = text;
}

static void describe_configs_topic(struct view_configs *views,
                                   const struct configs_ask *ask,
                                   struct describe_configs_response_result *out)
{
    struct api_request *r = views->r;
    const struct lookup_topic named = {.name = out->resource_name};
    const struct topic *topic = lookup_topic(r, &named);
    const struct topic *source = lookup_resolve(r, topic);
    struct configs_topic shown;
    struct why why;
    enum err err = topic_name_check(out->resource_name, &why);

    if (err != ERR_NONE) {
        describe_configs_refuse(out, err,
                                arena_str(r->arena, str_of(why.text)));
        return;
    }
    if (topic == NULL) {
        describe_configs_refuse(out, ERR_UNKNOWN_TOPIC_OR_PARTITION,
                                arena_printf(r->arena,
                                             "there is no topic \"%.*s\"",
                                             STR_ARG(out->resource_name)));
        return;
    }
    shown = (struct configs_topic){
        .settings = &source->settings,
        .overrides = source->overrides,
        .overrides_count = source->overrides_count,
        .topic = topic,
        .extras = {view_configs_find(views, topic, ask)}};
    if (str_is_null(shown.extras[0].name)) {
        shown.extras[0] = order_config_find(r, topic, ask);
    }
    if (str_is_null(shown.extras[0].name) && lookup_is_by_mirror(r)) {
        shown.extras[0].name = STR_LIT(TOPIC_MASKS);
        shown.extras[0].value = mirror_masks_describe(r, topic->serializers);
        shown.extras[1].name = STR_LIT(TOPIC_PLACEMENT);
        shown.extras[1].value = mirror_placement_describe(
            topic, controller_image(r->api->options.controller)->plugins,
            r->arena);
    }
    out->configs_count =
        configs_show_topic(r->api, &shown, ask, r->arena, &out->configs);
}

/* Whether the resource names this broker. If not, it is refused. */
static bool
describe_configs_is_self(struct api_request *r,
                         struct describe_configs_response_result *out)
{
    int32_t node_id = r->api->options.node_id;
    int64_t id;

    if (!str_to_i64(out->resource_name, &id)) {
        describe_configs_refuse(
            out, ERR_INVALID_REQUEST,
            arena_printf(r->arena,
                         "the id of a broker is a number, not \"%.*s\"",
                         STR_ARG(out->resource_name)));
        return false;
    }
    if (id != node_id) {
        describe_configs_refuse(
            out, ERR_INVALID_REQUEST,
            arena_printf(r->arena,
                         "this is broker %d: ask broker %lld for its settings",
                         (int)node_id, (long long)id));
    }
    return id == node_id;
}

static void
describe_configs_broker(struct api_request *r, const struct configs_ask *ask,
                        struct describe_configs_response_result *out)
{
    if (ask->only_dynamic || describe_configs_is_self(r, out)) {
        out->configs_count =
            configs_show_broker(r->api, ask, r->arena, &out->configs);
    }
}

static void
describe_configs_answer(struct view_configs *views,
                        const struct describe_configs_request *body,
                        const struct describe_configs_request_resource *in,
                        struct describe_configs_response_result *out)
{
    struct api_request *r = views->r;
    const struct configs_ask ask = {
        .names = in->configuration_keys,
        .names_count = in->configuration_keys_count,
        .only_dynamic = in->resource_name.len == 0,
        .synonyms = body->include_synonyms,
        .documentation = body->include_documentation,
        .is_local = conn_is_local(r->request->conn)};

    describe_configs_response_result_init(out);
    out->resource_type = in->resource_type;
    out->resource_name = in->resource_name;
    out->error_message = STR_LIT("");
    if (in->resource_type != CONFIGS_OF_TOPIC ||
        !view_configs_permit(views, in->resource_name, &ask)) {
        out->error_code = err_wire(configs_authorize(
            r, in->resource_type, in->resource_name, &out->error_message));
    }
    if (out->error_code != 0) {
        return;
    }
    if (in->resource_type == CONFIGS_OF_TOPIC) {
        describe_configs_topic(views, &ask, out);
    } else if (in->resource_type == CONFIGS_OF_BROKER) {
        describe_configs_broker(r, &ask, out);
    } else if (in->resource_type != CONFIGS_OF_GROUP &&
               in->resource_type != CONFIGS_OF_BROKER_LOGGER &&
               in->resource_type != CONFIGS_OF_CLIENT_METRICS) {
        describe_configs_refuse(
            out, ERR_INVALID_REQUEST,
            arena_printf(r->arena,
                         "resource type %d is not supported: use 2 (topic) or "
                         "4 (broker)",
                         in->resource_type));
    } else if (in->resource_name.len == 0) {
        describe_configs_refuse(out, ERR_INVALID_REQUEST,
                                STR_LIT("the name of the resource is empty"));
    } else if (in->resource_type == CONFIGS_OF_BROKER_LOGGER) {
        (void)describe_configs_is_self(r, out);
    } else if (in->resource_type == CONFIGS_OF_GROUP) {
        out->configs_count = configs_show_group(r->api, in->resource_name, &ask,
                                                r->arena, &out->configs);
    }
}

void handle_describe_configs(struct api_request *r)
{
    struct describe_configs_request body;
    struct describe_configs_response response;
    struct view_configs views = {.r = r};
    struct map seen = {0};

    if (!API_DECODE(r, describe_configs, &body)) {
        return;
    }
    describe_configs_response_init(&response);
    response.results =
        arena_array(r->arena, (size_t)MAX(body.resources_count, 0),
                    sizeof(*response.results));
    for (int32_t i = 0; i < body.resources_count; i++) {
        const struct describe_configs_request_resource *in = &body.resources[i];
        struct str key =
            lookup_key(r->arena, in->resource_name, in->resource_type);

        if (map_put(&seen, key, r) == NULL) {
            describe_configs_answer(
                &views, &body, in, &response.results[response.results_count++]);
        }
    }
    map_fini(&seen);
    view_configs_fini(&views);
    API_ANSWER(r, describe_configs, &response, 8192);
}
