/* live_configs.c - the verb live.configs: the entries of DescribeConfigs, for
 * the SQL table effective_configs. */
#include "server/admin/live.h"

#include "server/api/configs.h"

struct live_configs {
    const struct live_topics *topics;
    size_t next;     /* of the topics */
    struct str name; /* null: all configs */
};

static const char *live_configs_source(int8_t source)
{
    switch (source) {
    case CONFIGS_FROM_TOPIC:
        return "topic";
    case CONFIGS_FROM_DYNAMIC_BROKER:
    case CONFIGS_FROM_DYNAMIC_DEFAULT:
        return "cluster";
    case CONFIGS_FROM_BROKER:
        return "broker";
    default:
        return "default";
    }
}

/* Writes the rows of the next topic. */
static bool live_configs_rows(struct admin_call *call)
{
    struct live_configs *listing = call->own;
    const struct configs_ask ask = {.names = &listing->name,
                                    .names_count = !str_is_null(listing->name)};
    struct describe_configs_response_resource *configs;
    struct configs_topic shown = {0};
    const struct topic *source;
    struct arena arena = {0};
    int32_t count;

    if (listing->next == listing->topics->count) {
        return false;
    }
    shown.topic = listing->topics->items[listing->next++];
    source = image_resolve(listing->topics->image, shown.topic);
    source = source != NULL ? source : shown.topic;
    shown.settings = &source->settings;
    shown.overrides = source->overrides;
    shown.overrides_count = source->overrides_count;
    count =
        configs_show_topic(call->options->api, &shown, &ask, &arena, &configs);
    for (int32_t i = 0; i < count; i++) {
        ADMIN_ROW(
            call, JSON_TEXT("topic", shown.topic->name),
            JSON_TEXT("name", configs[i].name),
            JSON_TEXT("value", configs[i].value),
            JSON_WORD("source", live_configs_source(configs[i].config_source)));
    }
    arena_reset(&arena);
    return true;
}

static void live_configs_begin(struct admin_call *call,
                               const struct live_topics *topics)
{
    struct live_configs *listing = ARENA_NEW(&call->arena, struct live_configs);

    listing->topics = topics;
    listing->name = admin_text(call, "name");
    call->own = listing;
    admin_rows(call, live_configs_rows, admin_done);
}

void live_configs(struct admin_call *call)
{
    live_find_topics(call, true, live_configs_begin);
}
