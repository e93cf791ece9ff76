/* export_server.c - reads a cluster with Metadata and DescribeConfigs.
 *
 * A topic that cannot be read fails the whole export: a file that lacked its
 * retention would lose records in the new cluster. */
#include "tools/plan/export.h"

#include "tools/client/configs.h"

enum {
    SERVER_TOPICS_PER_REQUEST = 100,
};

static enum err server_refused(struct str topic, int16_t code, struct why *why)
{
    if (client_error(code) == ERR_TOPIC_AUTHORIZATION_FAILED) {
        return why_set(
            why, ERR_INVALID,
            "an export needs the right describe_configs on the topic \"%.*s\": "
            "ask an administrator for it, or name other topics",
            STR_ARG(topic));
    }
    return why_set(why, ERR_INVALID,
                   "the broker does not describe the topic \"%.*s\": %s; "
                   "try again",
                   STR_ARG(topic), err_text(client_error(code)));
}

static enum err server_take_topic(struct export *export,
                                  const struct metadata_response_topic *topic,
                                  struct why *why)
{
    struct export_topic *out;

    if (topic->is_internal || !export_selects(export, topic->name)) {
        return ERR_NONE;
    }
    if (topic_name_is_lanes(topic->name)) {
        export->reserved = topic->name;
        export->reserved_count++;
    }
    if (topic_name_is_reserved(topic->name)) {
        return ERR_NONE;
    }
    if (topic->partitions_count < 1) {
        return server_refused(topic->name, topic->error_code, why);
    }
    out = &export->topics[export->count++];
    out->name = topic->name;
    out->partitions = topic->partitions_count;
    out->replicas = topic->partitions[0].replica_nodes_count;
    for (int32_t i = 1; i < topic->partitions_count; i++) {
        if (topic->partitions[i].replica_nodes_count != out->replicas) {
            out->replicas = 0;
        }
    }
    return ERR_NONE;
}

static struct export_config
server_keep_config(struct export *export,
                   const struct describe_configs_response_resource *told)
{
    struct arena *arena = &export->arena;
    const struct topic_config *known = topic_config_find(told->name);
    struct export_config config = export_config_of(
        arena_str(arena, told->name), arena_str(arena, told->value), arena);

    if (known != NULL && known->is_replica_list) {
        config.why = STR_LIT("it names the brokers of this cluster");
    }
    return config;
}

/* Keeps a value that the brokers give to all topics, unless it is our default
 * too. Its source does not tell: Kafka calls retention.ms a default even if
 * log.retention.hours is set. */
static void
server_take_default(struct export *export,
                    const struct describe_configs_response_resource *told)
{
    const struct topic_config *known = topic_config_find(told->name);
    struct export_configs *defaults = &export->defaults;
    struct topic_settings ours;
    struct export_config config;

    for (size_t i = 0; i < defaults->count; i++) {
        if (str_eq(defaults->items[i].name, told->name)) {
            return;
        }
    }
    /* Our default of min.insync.replicas differs from topic to topic. */
    if (str_eq(told->name, STR_LIT("min.insync.replicas")) &&
        told->config_source > CONFIGS_SOURCE_BROKER) {
        return;
    }
    topic_settings_init(&ours);
    config = server_keep_config(export, told);
    if (!str_eq(config.value,
                topic_config_text(known, &ours, &export->arena))) {
        defaults->items[defaults->count++] = config;
    }
}

static void
server_take_configs(struct export *export, struct export_topic *topic,
                    const struct describe_configs_response_result *result)
{
    struct export_configs *configs = &topic->configs;
    size_t count = 0;

    for (int32_t i = 0; i < result->configs_count; i++) {
        count += result->configs[i].config_source == CONFIGS_SOURCE_TOPIC;
    }
    configs->items =
        arena_array(&export->arena, count, sizeof(configs->items[0]));
    for (int32_t i = 0; i < result->configs_count; i++) {
        const struct describe_configs_response_resource *told =
            &result->configs[i];
        const struct topic_config *known = topic_config_find(told->name);

        if (export_take_label(topic, told->name, told->value, &export->arena)) {
            continue;
        }
        if (str_eq(told->name, CONFIGS_VIEW)) {
            topic->view = STR_LIT("");
        } else if (known != NULL &&
                   known->instead != NULL) { /* it shows plugins */
            if (told->value.len > 0) {
                topic->unread = arena_printf(
                    &export->arena, "%s%s%.*s",
                    topic->unread.len > 0 ? topic->unread.ptr : "",
                    topic->unread.len > 0 ? "," : "", STR_ARG(told->value));
            }
        } else if (told->config_source == CONFIGS_SOURCE_TOPIC) {
            configs->items[configs->count++] = server_keep_config(export, told);
        } else if (known != NULL) {
            server_take_default(export, told);
        }
    }
}

/* Removes a config from the list, and returns it. Its value is null if the list
 * lacks it. */
static struct describe_configs_response_resource
server_remove_config(struct describe_configs_response_result *result,
                     const char *name)
{
    for (int32_t i = 0; i < result->configs_count; i++) {
        struct describe_configs_response_resource found = result->configs[i];

        if (str_eq(found.name, str_of(name))) {
            result->configs[i] = result->configs[--result->configs_count];
            return found;
        }
    }
    return (struct describe_configs_response_resource){
        .name = str_of(name), .config_source = CONFIGS_SOURCE_DEFAULT};
}

/* Returns the configs with only the two newer limits of timestamps. */
static struct describe_configs_response_result
server_split_timestamp_limit(struct describe_configs_response_result result,
                             struct arena *arena)
{
    static const char *const names[] = {"message.timestamp.before.max.ms",
                                        "message.timestamp.after.max.ms"};
    const struct str values[] = {configs_translate(&result, str_of(names[0])),
                                 configs_translate(&result, str_of(names[1]))};
    struct describe_configs_response_resource old =
        server_remove_config(&result, "message.timestamp.difference.max.ms");
    size_t count = (size_t)result.configs_count;

    if (str_is_null(old.value)) {
        return result;
    }
    result.configs =
        memcpy(arena_array(arena, count + ARRAY_COUNT(names), sizeof(old)),
               result.configs, count * sizeof(old));
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        struct describe_configs_response_resource limit =
            server_remove_config(&result, names[i]);

        if (values[i].ptr != limit.value.ptr) {
            limit.value = values[i];
            if (old.config_source < limit.config_source) {
                limit.config_source = old.config_source;
            }
        }
        result.configs[result.configs_count++] = limit;
    }
    return result;
}

/* The broker may answer in any order. */
static enum err
server_take_results(struct export *export, struct export_topic *topic,
                    const struct describe_configs_response *response,
                    struct arena *scratch, struct why *why)
{
    for (int32_t i = 0; i < response->results_count; i++) {
        struct describe_configs_response_result result = response->results[i];

        if (!str_eq(result.resource_name, topic->name)) {
            continue;
        }
        if (result.error_code != 0) {
            return server_refused(topic->name, result.error_code, why);
        }
        result = server_split_timestamp_limit(result, scratch);
        for (int32_t c = 0; c < result.configs_count; c++) {
            result.configs[c].value =
                configs_translate(&result, result.configs[c].name);
        }
        server_take_configs(export, topic, &result);
        return ERR_NONE;
    }
    return why_set(why, ERR_MALFORMED,
                   "the broker's answer lacks the topic \"%.*s\"",
                   STR_ARG(topic->name));
}

/* Reads the configs of the next topics from `first` on. */
static enum err server_read_configs(struct export *export,
                                    struct client *client, size_t first,
                                    struct why *why)
{
    size_t count =
        MIN(export->count - first, (size_t)SERVER_TOPICS_PER_REQUEST);
    struct str names[SERVER_TOPICS_PER_REQUEST] = {{0}};
    struct describe_configs_response response;
    struct arena arena = {0};
    enum err err;

    for (size_t i = 0; i < count; i++) {
        names[i] = export->topics[first + i].name;
    }
    err = configs_ask_all(client, names, count, &arena, &response, why);
    for (size_t i = 0; err == ERR_NONE && i < count; i++) {
        err = server_take_results(export, &export->topics[first + i], &response,
                                  &arena, why);
    }
    arena_reset(&arena);
    return err;
}

/* A view looks like a topic until its configs are read. */
static void server_leave_out_views(struct export *export)
{
    size_t kept = 0;

    for (size_t i = 0; i < export->count; i++) {
        if (str_is_null(export->topics[i].view)) {
            export->topics[kept++] = export->topics[i];
        }
    }
    export->unread_views = export->count - kept;
    export->count = kept;
}

enum err export_read_server(struct export *export, struct client *client,
                            struct why *why)
{
    static const struct client_topics all = {.count = -1};
    struct metadata_response metadata;
    enum err err =
        client_metadata(client, &all, &export->arena, &metadata, why);

    if (err != ERR_NONE) {
        return err;
    }
    export->cluster_id = metadata.cluster_id;
    export->topics =
        arena_array(&export->arena, (size_t)MAX(metadata.topics_count, 0),
                    sizeof(export->topics[0]));
    export->defaults.items = arena_array(&export->arena, topic_config_count(),
                                         sizeof(export->defaults.items[0]));
    for (int32_t i = 0; err == ERR_NONE && i < metadata.topics_count; i++) {
        err = server_take_topic(export, &metadata.topics[i], why);
    }
    for (size_t i = 0; err == ERR_NONE && i < export->count;
         i += SERVER_TOPICS_PER_REQUEST) {
        err = server_read_configs(export, client, i, why);
    }
    server_leave_out_views(export);
    /* Kafka's protocol does not tell, but one broker leaves no choice. */
    for (size_t i = 0; i < export->count; i++) {
        export->topics[i].follows_cluster =
            metadata.brokers_count == 1 && export->topics[i].replicas == 1;
    }
    if (err == ERR_NONE && export->patterns_count == 0) {
        err = export_read_server_security(export, client, why);
    }
    export_sort(export);
    return err;
}
