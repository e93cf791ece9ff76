/* list_config_resources.c - the ListConfigResources request (api key 74).
 *
 * Version 0 asks for subscriptions to client metrics, which do not exist here.
 * Later versions name the types of resources; without any they get all.
 *
 * Source: KIP-714, KIP-1142. */
#include "server/api/configs.h"
#include "server/api/dispatch.h"
#include "wire/list_config_resources.h"

struct list_resources {
    struct api_request *r;
    struct list_config_resources_response response;
};

static void list_resources_add(struct list_resources *list, int8_t type,
                               struct str name)
{
    struct list_config_resources_response_config_resource *out =
        &list->response
             .config_resources[list->response.config_resources_count++];

    list_config_resources_response_config_resource_init(out);
    out->resource_type = type;
    out->resource_name = name;
}

static void list_resources_topic(struct topic *topic, void *arg)
{
    struct list_resources *list = arg;

    list_resources_add(list, CONFIGS_OF_TOPIC,
                       arena_str(list->r->arena, topic->name));
}

static void list_resources_brokers(struct list_resources *list,
                                   const struct brokers *brokers)
{
    for (int32_t i = 0; brokers != NULL && i < brokers->count; i++) {
        list_resources_add(
            list, CONFIGS_OF_BROKER,
            arena_printf(list->r->arena, "%d", (int)brokers->items[i].id));
    }
}

/* As in Kafka, these are the groups that have configs. */
static void list_resources_groups(struct list_resources *list,
                                  const struct sorted_list *configs)
{
    struct str last = STR_NULL;

    for (int32_t i = 0; i < configs->count; i++) {
        const struct group_config *config = sorted_list_at(configs, i);

        if (!str_eq(config->group_id, last)) {
            last = arena_str(list->r->arena, config->group_id);
            list_resources_add(list, CONFIGS_OF_GROUP, last);
        }
    }
}

/* The types that the client asks for, or-ed: each number is a bit.
 * Errors: ERR_UNSUPPORTED_VERSION (an unknown type; the same as in Kafka). */
static enum err
list_resources_types(const struct list_config_resources_request *body,
                     int16_t version, int *types)
{
    const int all = CONFIGS_OF_TOPIC | CONFIGS_OF_BROKER |
                    CONFIGS_OF_BROKER_LOGGER | CONFIGS_OF_CLIENT_METRICS |
                    CONFIGS_OF_GROUP;

    *types = version == 0                      ? CONFIGS_OF_CLIENT_METRICS
             : body->resource_types_count <= 0 ? all
                                               : 0;
    for (int32_t i = 0; i < body->resource_types_count; i++) {
        int8_t type = body->resource_types[i];

        if (type <= 0 || (type & (type - 1)) != 0 || (type & all) == 0) {
            return ERR_UNSUPPORTED_VERSION;
        }
        *types |= type;
    }
    return ERR_NONE;
}

void handle_list_config_resources(struct api_request *r)
{
    const struct image *image = controller_image(r->api->options.controller);
    struct list_resources list = {.r = r};
    struct list_config_resources_request body;
    size_t count = (size_t)(image->topics_count + image->group_configs.count);
    int types = 0;
    enum err err;

    if (!API_DECODE(r, list_config_resources, &body)) {
        return;
    }
    list_config_resources_response_init(&list.response);
    count += image->brokers == NULL ? 0 : (size_t)image->brokers->count;
    list.response.config_resources =
        arena_array(r->arena, count, sizeof(*list.response.config_resources));
    err = authorize_cluster(r, NULL);
    list.response.error_code = err_wire(
        err != ERR_NONE ? err
                        : list_resources_types(&body, r->version, &types));
    if (list.response.error_code == 0 && (types & CONFIGS_OF_BROKER) != 0) {
        list_resources_brokers(&list, image->brokers);
    }
    if (list.response.error_code == 0 && (types & CONFIGS_OF_TOPIC) != 0) {
        image_each_topic(image, list_resources_topic, &list);
    }
    if (list.response.error_code == 0 && (types & CONFIGS_OF_GROUP) != 0) {
        list_resources_groups(&list, &image->group_configs);
    }
    API_ANSWER(r, list_config_resources, &list.response, 1024);
}
