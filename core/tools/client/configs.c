/* configs.c - configs of topics: as options have them, as brokers tell them. */
#include "tools/client/configs.h"

#include "base/units.h"
#include "metadata/model/topic_config_core.h"
#include <inttypes.h>
#include <stdio.h>

bool configs_parse(const struct args *args, const char *text,
                   struct arena *arena, struct str *name, struct str *value)
{
    const char *equal = strchr(text, '=');
    struct why why;
    int64_t number;

    if (equal == NULL || equal == text) {
        args_misused(args->command, "--config: expected KEY=VALUE, got \"%s\"",
                     text);
        return false;
    }
    *name = str_sub(text, (size_t)(equal - text));
    *value = str_of(equal + 1);
    if (!units_named(*name, *value, &number)) {
        if (units_named_hint(*name)[0] != '\0' &&
            !str_to_i64(*value, &number) && value->ptr[0] != '+') {
            fprintf(stderr, "hint: %.*s takes a number%s\n", STR_ARG(*name),
                    units_named_hint(*name));
        }
        return true;
    }
    if (units_check_months(*value, &why) != ERR_NONE &&
        (topic_config_deletes_records(*name)
             ? args_misused(args->command, "--config %.*s: %s", STR_ARG(*name),
                            why.text)
             : args_doubt(args->command, "config", why.text)) != ARGS_DONE) {
        return false;
    }
    *value = arena_printf(arena, "%" PRId64, number);
    return true;
}

struct configs_wanted {
    struct str *only; /* the one config that is asked for; NULL: all */
    bool documentation;
};

static enum err configs_request(struct client *client, const struct str *topics,
                                size_t count, struct configs_wanted wanted,
                                struct arena *arena,
                                struct describe_configs_response *out,
                                struct why *why)
{
    struct describe_configs_request request;
    struct exchange x = {.arena = arena};
    enum err err =
        client_exchange(client, CLIENT_ANY, &x, API_DESCRIBE_CONFIGS, 4, why);

    if (err) {
        return err;
    }
    describe_configs_request_init(&request);
    request.resources = arena_array(arena, count, sizeof(*request.resources));
    request.resources_count = (int32_t)count;
    request.include_documentation = wanted.documentation;
    for (size_t i = 0; i < count; i++) {
        describe_configs_request_resource_init(&request.resources[i]);
        request.resources[i].resource_type = CONFIGS_RESOURCE_TOPIC;
        request.resources[i].resource_name = topics[i];
        request.resources[i].configuration_keys = wanted.only;
        request.resources[i].configuration_keys_count =
            wanted.only == NULL ? -1 : 1;
    }
    return EXCHANGE_ASK(describe_configs, &x, &request, out, why);
}

enum err configs_ask_all(struct client *client, const struct str *topics,
                         size_t count, struct arena *arena,
                         struct describe_configs_response *out, struct why *why)
{
    return configs_request(client, topics, count, (struct configs_wanted){0},
                           arena, out, why);
}

enum err configs_ask_documented(struct client *client, struct str topic,
                                struct arena *arena,
                                struct describe_configs_response_result *out,
                                struct why *why)
{
    struct configs_wanted wanted = {.documentation = true};
    struct describe_configs_response response;
    enum err err =
        configs_request(client, &topic, 1, wanted, arena, &response, why);

    describe_configs_response_result_init(out);
    if (!err && response.results_count == 1) {
        *out = response.results[0];
    }
    return err;
}

struct str configs_ask_one(struct client *client, struct str topic,
                           struct str name, struct arena *arena)
{
    struct configs_wanted wanted = {.only = &name};
    struct describe_configs_response response;
    struct why why;

    return configs_request(client, &topic, 1, wanted, arena, &response, &why) ==
                       ERR_NONE &&
                   response.results_count == 1
               ? configs_value(&response.results[0], name)
               : STR_NULL;
}

const bool *configs_ask_views(struct client *client, const struct str *topics,
                              size_t count, struct arena *arena)
{
    bool *is_view = arena_array(arena, count, sizeof(bool));
    struct describe_configs_response response;
    struct str name = CONFIGS_VIEW;
    struct configs_wanted wanted = {.only = &name};
    struct why why;

    if (count == 0 ||
        configs_request(client, topics, count, wanted, arena, &response,
                        &why) ||
        (size_t)response.results_count != count) {
        return is_view;
    }
    for (size_t i = 0; i < count; i++) {
        is_view[i] = str_eq(response.results[i].resource_name, topics[i]) &&
                     !str_is_null(configs_value(&response.results[i], name));
    }
    return is_view;
}

enum err configs_ask(struct client *client, struct str topic,
                     struct arena *arena,
                     struct describe_configs_response_result *out,
                     struct why *why)
{
    struct describe_configs_response response;
    enum err err = configs_ask_all(client, &topic, 1, arena, &response, why);

    describe_configs_response_result_init(out);
    if (!err && response.results_count == 1) {
        out->error_code = response.results[0].error_code;
        if (out->error_code == 0) {
            *out = response.results[0];
        }
    }
    return err == ERR_UNSUPPORTED ? ERR_NONE : err;
}

struct str configs_value(const struct describe_configs_response_result *configs,
                         struct str name)
{
    for (int32_t i = 0; i < configs->configs_count; i++) {
        if (str_eq(configs->configs[i].name, name)) {
            return configs->configs[i].value;
        }
    }
    return STR_NULL;
}

struct str
configs_translate(const struct describe_configs_response_result *there,
                  struct str name)
{
    const struct str no_limit = STR_LIT("9223372036854775807");
    struct str value = configs_value(there, name);
    struct str both =
        configs_value(there, STR_LIT("message.timestamp.difference.max.ms"));

    if (str_eq(name, STR_LIT("delete.retention.ms")) &&
        str_eq(value, STR_LIT("-1"))) {
        return no_limit;
    }
    return (str_eq(name, STR_LIT("message.timestamp.before.max.ms")) ||
            str_eq(name, STR_LIT("message.timestamp.after.max.ms"))) &&
                   !str_is_null(both) &&
                   (str_is_null(value) || str_eq(value, no_limit))
               ? both
               : value;
}
