/* incremental_alter_configs.c - the IncrementalAlterConfigs request (api key
 * 44).
 *
 * Changes single configs of topics: sets them, puts them back to their
 * defaults, adds to lists or takes from them.
 *
 * Source: KIP-339.
 */
#include "server/api/alter_resources.h"
#include "server/api/dispatch.h"
#include "wire/incremental_alter_configs.h"

struct incremental_alter_configs {
    struct alter_resources all;
    struct incremental_alter_configs_request body;
};

static enum flow_verdict incremental_alter_configs_change(struct flow *flow);
static enum flow_verdict incremental_alter_configs_respond(struct flow *flow);

static const struct flow_step incremental_alter_configs_steps[] = {
    {"change", incremental_alter_configs_change,
     NULL}, /* waits for quorum and logs */
    {"respond", incremental_alter_configs_respond,
     NULL}, /* always runs, exactly once */
};

void handle_incremental_alter_configs(struct api_request *r)
{
    struct incremental_alter_configs *a =
        ARENA_NEW(r->arena, struct incremental_alter_configs);

    a->all.r = r;
    if (!API_DECODE(r, incremental_alter_configs, &a->body)) {
        return;
    }
    r->own = a;
    flow_start(&r->flow, incremental_alter_configs_steps,
               ARRAY_COUNT(incremental_alter_configs_steps));
}

static void incremental_alter_configs_fill(
    struct arena *arena,
    const struct incremental_alter_configs_request_alter_configs_resource *in,
    struct alter_resource *out)
{
    struct topic_alter_config *configs =
        arena_array(arena, (size_t)MAX(in->configs_count, 0), sizeof(*configs));

    for (int32_t i = 0; i < in->configs_count; i++) {
        configs[i] = (struct topic_alter_config){
            .name = in->configs[i].name,
            .value = in->configs[i].value,
            .operation = in->configs[i].config_operation};
    }
    out->type = in->resource_type;
    out->spec =
        (struct topic_alter_spec){.topic = in->resource_name,
                                  .configs = configs,
                                  .configs_count = MAX(in->configs_count, 0),
                                  .replaces = false};
}

static enum flow_verdict incremental_alter_configs_change(struct flow *flow)
{
    struct incremental_alter_configs *a = api_own(flow);
    struct arena *arena = a->all.r->arena;

    a->all.count = MAX(a->body.resources_count, 0);
    a->all.validate_only = a->body.validate_only;
    a->all.items =
        arena_array(arena, (size_t)a->all.count, sizeof(*a->all.items));
    for (int32_t i = 0; i < a->all.count; i++) {
        incremental_alter_configs_fill(arena, &a->body.resources[i],
                                       &a->all.items[i]);
    }
    return alter_resources_start(&a->all);
}

static enum flow_verdict incremental_alter_configs_respond(struct flow *flow)
{
    struct incremental_alter_configs *a = api_own(flow);
    struct api_request *r = a->all.r;
    struct incremental_alter_configs_response response;

    incremental_alter_configs_response_init(&response);
    response.responses_count = a->all.count;
    response.responses = arena_array(r->arena, (size_t)a->all.count,
                                     sizeof(*response.responses));
    for (int32_t i = 0; i < a->all.count; i++) {
        const struct alter_resource *item = &a->all.items[i];

        response.responses[i] =
            (struct incremental_alter_configs_response_alter_configs_resource){
                .error_code = err_wire(item->err),
                .error_message = item->text,
                .resource_type = item->type,
                .resource_name = item->spec.topic};
    }
    API_ANSWER(r, incremental_alter_configs, &response, 256);
    return FLOW_NEXT;
}
