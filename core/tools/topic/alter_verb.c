/* alter_verb.c - topic alter: other configs and more partitions.
 *
 * For each topic it changes the configs, then the number of partitions. If both
 * are given, the broker validates the number first, so that a topic that fails
 * does not change. The others continue, and the exit code is 1. */
#include "base/jsonwrite.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/print.h"
#include "tools/client/client_topic.h"
#include "tools/client/configs.h"
#include "wire/create_partitions.h"
#include "wire/incremental_alter_configs.h"
#include <inttypes.h>

enum { ALTER_SET = 0, ALTER_DELETE = 1, ALTER_TOPICS = 2 };

/* What each topic shall become. */
struct alter {
    struct incremental_alter_configs_request_alterable_config *configs;
    int32_t configs_count;
    int64_t partitions; /* -1: as many as now */
};

static void alter_read(struct cli *cli, struct alter *out)
{
    const struct args *args = cli->args;
    size_t set_count;
    size_t deleted_count;
    const char *const *set = args_values(args, "config", &set_count);
    const char *const *deleted =
        args_values(args, "delete-config", &deleted_count);

    out->partitions = cli_number(cli, "partitions", 1, INT32_MAX, -1);
    if (set_count + deleted_count == 0 && out->partitions == -1) {
        cli_misuse(
            cli,
            "say what to change: --config, --delete-config or --partitions");
    }
    out->configs_count = 0;
    out->configs = arena_array(args->arena, set_count + deleted_count,
                               sizeof(*out->configs));
    for (size_t i = 0; cli_is_ok(cli) && i < set_count + deleted_count; i++) {
        struct incremental_alter_configs_request_alterable_config *config =
            &out->configs[out->configs_count++];

        incremental_alter_configs_request_alterable_config_init(config);
        if (i >= set_count) {
            config->name = str_of(deleted[i - set_count]);
            config->config_operation = ALTER_DELETE;
            config->value = STR_NULL;
        } else if (!configs_parse(args, set[i], args->arena, &config->name,
                                  &config->value)) {
            cli_take_code(cli, ARGS_MISUSED);
        }
    }
}

/* Checks the names for --delete-config: brokers accept unknown ones, so a
 * typing mistake would go unnoticed. */
static enum err alter_check_deleted(struct client *client, struct str topic,
                                    const struct alter *alter,
                                    struct arena *arena, struct why *why)
{
    struct describe_configs_response_result known;
    enum err err = configs_ask(client, topic, arena, &known, why);

    for (int32_t i = 0;
         !err && known.configs_count > 0 && i < alter->configs_count; i++) {
        struct args_guess guess = {.typed = alter->configs[i].name};
        bool is_known = alter->configs[i].config_operation != ALTER_DELETE;

        for (int32_t j = 0; j < known.configs_count; j++) {
            struct str name = known.configs[j].name;

            is_known = is_known || str_eq(name, guess.typed);
            args_guess(&guess, name, name);
        }
        if (!is_known && !str_is_null(guess.nearest)) {
            err = why_set(why, ERR_INVALID_CONFIG,
                          "--delete-config: unknown topic config \"%.*s\"; did "
                          "you mean \"%.*s\"?",
                          STR_ARG(guess.typed), STR_ARG(guess.nearest));
        } else if (!is_known) {
            err = why_set(why, ERR_INVALID_CONFIG,
                          "--delete-config: unknown topic config \"%.*s\"",
                          STR_ARG(guess.typed));
        }
    }
    return err;
}

static enum err alter_configs(struct client *client, struct str topic,
                              const struct alter *alter, struct arena *arena,
                              struct why *why)
{
    struct incremental_alter_configs_request_alter_configs_resource resource;
    struct incremental_alter_configs_response response;
    struct incremental_alter_configs_request request;
    struct exchange x = {.arena = arena};
    enum err err = alter_check_deleted(client, topic, alter, arena, why);

    if (!err) {
        err = client_exchange(client, CLIENT_ANY, &x,
                              API_INCREMENTAL_ALTER_CONFIGS, 1, why);
    }
    if (err) {
        return err;
    }
    incremental_alter_configs_request_alter_configs_resource_init(&resource);
    resource.resource_type = ALTER_TOPICS;
    resource.resource_name = topic;
    resource.configs = alter->configs;
    resource.configs_count = alter->configs_count;
    incremental_alter_configs_request_init(&request);
    request.resources = &resource;
    request.resources_count = 1;
    err = EXCHANGE_ASK(incremental_alter_configs, &x, &request, &response, why);
    if (!err && response.responses_count == 1 &&
        response.responses[0].error_code != 0) {
        err =
            client_topic_error(client_error(response.responses[0].error_code),
                               topic, response.responses[0].error_message, why);
    }
    return err;
}

static enum err alter_partitions(struct client *client, struct str topic,
                                 const struct alter *alter, bool validate_only,
                                 struct arena *arena, struct why *why)
{
    struct create_partitions_request_topic wanted;
    struct create_partitions_response response;
    struct create_partitions_request request;
    struct exchange x = {.arena = arena};
    enum err err =
        client_exchange(client, CLIENT_ANY, &x, API_CREATE_PARTITIONS, 3, why);

    if (err) {
        return err;
    }
    create_partitions_request_topic_init(&wanted);
    wanted.name = topic;
    wanted.count = (int32_t)alter->partitions;
    wanted.assignments_count = -1;
    create_partitions_request_init(&request);
    request.topics = &wanted;
    request.topics_count = 1;
    request.timeout_ms = EXCHANGE_TIMEOUT_MS;
    request.validate_only = validate_only;
    x.timeout_ms += EXCHANGE_TIMEOUT_MS;
    err = EXCHANGE_ASK(create_partitions, &x, &request, &response, why);
    if (!err && response.results_count == 1 &&
        response.results[0].error_code != 0) {
        err = client_topic_error(client_error(response.results[0].error_code),
                                 topic, response.results[0].error_message, why);
    }
    return err;
}

static void alter_print(struct str topic, const struct alter *alter, bool json)
{
    const char *comma = ": ";

    if (json) {
        JSON_ROW(stdout, JSON_TEXT("altered", topic));
        return;
    }
    fputs("altered topic \"", stdout);
    print_field(stdout, topic);
    fputc('"', stdout);
    for (int32_t i = 0; i < alter->configs_count; i++) {
        const struct incremental_alter_configs_request_alterable_config *c =
            &alter->configs[i];

        printf("%s%.*s", comma, STR_ARG(c->name));
        if (c->config_operation == ALTER_DELETE) {
            fputs(" reset to its default", stdout);
        } else {
            printf(" = %.*s", STR_ARG(c->value));
        }
        comma = ", ";
    }
    if (alter->partitions != -1) {
        printf("%s%" PRId64 " partitions", comma, alter->partitions);
    }
    fputc('\n', stdout);
}

static enum err alter_topic(struct client *client, struct str topic,
                            const struct alter *alter, struct arena *arena,
                            struct why *why)
{
    bool alters_both = alter->configs_count > 0 && alter->partitions != -1;
    enum err err = ERR_NONE;

    if (alters_both) {
        err = alter_partitions(client, topic, alter, true, arena, why);
    }
    if (!err && alter->configs_count > 0) {
        err = alter_configs(client, topic, alter, arena, why);
    }
    if (!err && alter->partitions != -1) {
        err = alter_partitions(client, topic, alter, false, arena, why);
    }
    return err == ERR_UNKNOWN_TOPIC_OR_PARTITION
               ? client_topic_unknown(client, topic, false, why)
               : err;
}

int topic_verb_alter(const struct args *args)
{
    struct cli cli = {.args = args};
    struct alter alter;

    alter_read(&cli, &alter);
    if (!cli_open_client(&cli)) {
        return cli_end(&cli);
    }
    for (size_t i = 0; i < args->operand_count; i++) {
        struct str topic = str_of(args->operands[i]);
        struct arena arena = {0};

        if (cli_check(&cli, alter_topic(cli.client, topic, &alter, &arena,
                                        &cli.why))) {
            alter_print(topic, &alter, args_has(args, "json"));
        }
        arena_reset(&arena);
    }
    return cli_end(&cli);
}
