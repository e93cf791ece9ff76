/* alter_verb.c - topic alter: other configs and more partitions.
 *
 * The broker first validates the change of each topic, so that a topic that
 * fails does not change. The others continue, and the exit code is 1. Then come
 * the warnings, the flags and the question, and last the configs and the
 * partitions. */
#include "base/jsonwrite.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/print.h"
#include "tools/client/client_topic.h"
#include "tools/client/configs.h"
#include "wire/create_partitions.h"
#include "wire/incremental_alter_configs.h"
#include "tools/plan/consequences.h"
#include "tools/client/ask.h"
#include "base/memtext.h"
#include <inttypes.h>

enum { ALTER_SET = 0, ALTER_DELETE = 1, ALTER_TOPICS = 2 };

/* What each topic shall become. */
struct alter {
    struct incremental_alter_configs_request_alterable_config *configs;
    int32_t configs_count;
    int64_t partitions; /* -1: as many as now */
    bool may_delete;    /* records of some topic */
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
static enum err
alter_check_deleted(const struct describe_configs_response_result *known,
                    const struct alter *alter, struct why *why)
{
    enum err err = ERR_NONE;

    for (int32_t i = 0;
         !err && known->configs_count > 0 && i < alter->configs_count; i++) {
        struct args_guess guess = {.typed = alter->configs[i].name};
        bool is_known = alter->configs[i].config_operation != ALTER_DELETE;

        for (int32_t j = 0; j < known->configs_count; j++) {
            struct str name = known->configs[j].name;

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
                              const struct alter *alter, bool validate_only,
                              struct arena *arena, struct why *why)
{
    struct incremental_alter_configs_request_alter_configs_resource resource;
    struct incremental_alter_configs_response response;
    struct incremental_alter_configs_request request;
    struct exchange x = {.arena = arena};
    enum err err = client_exchange(client, CLIENT_ANY, &x,
                                   API_INCREMENTAL_ALTER_CONFIGS, 1, why);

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
    request.validate_only = validate_only;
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

static void alter_print_json(struct str topic, const struct consequences *found,
                             bool is_dry)
{
    struct consequence sum = {0};

    for (size_t i = 0; i < found->count; i++) {
        if (str_eq(found->items[i].topic, topic)) {
            sum.freed_bytes += found->items[i].freed_bytes;
            sum.held_bytes += found->items[i].held_bytes;
        }
    }
    JSON_ROW(stdout, JSON_TEXT(is_dry ? "would_alter" : "altered", topic),
             CONSEQUENCE_SPACE(&sum));
}

static void alter_print(struct str topic, const struct alter *alter,
                        const struct consequences *found,
                        const struct args *args)
{
    bool is_dry = args_has(args, "dry-run");
    const char *comma = ": ";

    if (args_has(args, "json")) {
        alter_print_json(topic, found, is_dry);
        return;
    }
    fputs(is_dry ? "would alter topic \"" : "altered topic \"", stdout);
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

static enum err alter_send(struct client *client, struct str topic,
                           const struct alter *alter, bool validate_only,
                           struct why *why)
{
    struct arena arena = {0};
    enum err err = ERR_NONE;

    if (alter->configs_count > 0) {
        err = alter_configs(client, topic, alter, validate_only, &arena, why);
    }
    if (!err && alter->partitions != -1) {
        err =
            alter_partitions(client, topic, alter, validate_only, &arena, why);
    }
    arena_reset(&arena);
    return err == ERR_UNKNOWN_TOPIC_OR_PARTITION
               ? client_topic_unknown(client, topic, false, why)
               : err;
}

/* Whether the configs could delete records. A harmless change needs no flag,
 * even on a cluster that cannot count, such as Apache Kafka. Unknown values and
 * defaults count as harmful. */
static bool
alter_may_delete(const struct describe_configs_response_result *known,
                 const struct alter *alter)
{
    struct topic_settings before;
    struct topic_settings after;

    topic_settings_init(&before);
    for (int32_t i = 0; i < known->configs_count; i++) {
        if (!str_is_null(known->configs[i].value)) {
            (void)!topic_config_set(&before, known->configs[i].name,
                                    known->configs[i].value, NULL);
        }
    }
    after = before;
    for (int32_t i = 0; i < alter->configs_count; i++) {
        struct str name = alter->configs[i].name;
        struct str value = alter->configs[i].value;

        if (str_eq(name, STR_LIT("remote.storage.enable")) &&
            (str_is_null(value) ||
             topic_config_set(&after, name, value, NULL))) {
            after.is_tiered = false;
        }
        if (topic_config_deletes_records(name) &&
            (known->configs_count == 0 || str_is_null(value) ||
             topic_config_set(&after, name, value, NULL) != ERR_NONE)) {
            return true;
        }
    }
    return topic_settings_keep_less(&before, &after);
}

static enum err alter_validate(struct client *client, struct str topic,
                               struct alter *alter, struct why *why)
{
    struct describe_configs_response_result known = {0};
    struct arena arena = {0};
    enum err err = alter->configs_count == 0
                       ? ERR_NONE
                       : configs_ask(client, topic, &arena, &known, why);

    err = err ? err : alter_check_deleted(&known, alter, why);
    err = err ? err : alter_send(client, topic, alter, true, why);
    alter->may_delete |= !err && alter_may_delete(&known, alter);
    arena_reset(&arena);
    return err;
}

static struct consequences alter_judge(struct cli *cli,
                                       const struct alter *alter,
                                       const struct str *topics, size_t count)
{
    struct consequences found = {0};
    struct memtext text;
    struct json configs;

    /* The console has shown the warnings of a dry run before its change. */
    if (count == 0 || (!alter->may_delete && alter->partitions == -1) ||
        (ask_is_in_job() && !args_has(cli->args, "dry-run") &&
         (!alter->may_delete || args_has(cli->args, "allow-delete")))) {
        return found;
    }
    configs = JSON_BEGIN(memtext_open(&text), JSON_NONE);
    for (int32_t i = 0; i < alter->configs_count; i++) {
        JSON_ADD(&configs,
                 JSON_TEXT(alter->configs[i].name, alter->configs[i].value));
    }
    jsonwrite_end(&configs);
    found = consequences_find(
        cli,
        JSON_GROUP(
            JSON_TEXTS("topics", topics, count),
            JSON_IF(alter->may_delete, JSON_RAW("config", memtext_get(&text))),
            JSON_IF(alter->partitions != -1,
                    JSON_NUMBER("partitions", alter->partitions))),
        alter->may_delete ? "this may delete stored records"
                          : "this may send keys to other partitions");
    memtext_free(&text);
    if (found.is_unchecked && alter->may_delete) {
        found.items[0].needs = "allow-delete";
    }
    return found;
}

/* It asks only on a terminal, and also if another topic has failed. A flag is
 * consent. */
static bool alter_agree(struct cli *cli, const struct consequences *found)
{
    struct cli question = {.args = cli->args};
    bool asks = false;

    if (!consequences_allow(&question, found)) {
        return cli_take_code(cli, question.code);
    }
    consequences_print(found);
    for (size_t i = 0; i < found->count; i++) {
        asks |= found->items[i].needs == NULL && cli_can_ask();
    }
    return !asks ||
           cli_agree(&question, "nothing was altered", "alter anyway?") ||
           cli_take_code(cli, question.code);
}

int topic_verb_alter(const struct args *args)
{
    struct str *topics =
        arena_array(args->arena, args->operand_count, sizeof(*topics));
    bool is_dry = args_has(args, "dry-run");
    struct cli cli = {.args = args};
    struct consequences found;
    struct alter alter = {0};
    size_t count = 0;

    alter_read(&cli, &alter);
    if (!cli_open_client(&cli)) {
        return cli_end(&cli);
    }
    for (size_t i = 0; i < args->operand_count; i++) {
        topics[count] = str_of(args->operands[i]);
        count += cli_check(
            &cli, alter_validate(cli.client, topics[count], &alter, &cli.why));
    }
    found = alter_judge(&cli, &alter, topics, count);
    if (!is_dry && !alter_agree(&cli, &found)) {
        return cli_end(&cli);
    }
    for (size_t i = 0; i < count; i++) {
        if (is_dry || cli_check(&cli, alter_send(cli.client, topics[i], &alter,
                                                 false, &cli.why))) {
            alter_print(topics[i], &alter, &found, args);
        }
    }
    if (is_dry) {
        consequences_print(&found);
    }
    return cli_end(&cli);
}
