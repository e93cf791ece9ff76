/* topic_verb.c - topic create, list, delete.
 *
 * Each verb reads its options, connects, sends a request and prints the answer.
 * A topic that fails is reported, the others continue, and the exit code is 1.
 *
 * create and delete give the broker EXCHANGE_TIMEOUT_MS, and wait for its
 * answer twice as long. */
#include "base/jsonwrite.h"
#include "base/units.h"
#include "metadata/model/label_core.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/print.h"
#include "tools/client/client_topic.h"
#include "tools/client/configs.h"
#include "wire/create_topics.h"
#include "wire/delete_topics.h"
#include "tools/plan/consequences.h"
#include "tools/cli/empty_list.h"
#include "tools/topic/freed.h"
#include "base/map.h"
#include <inttypes.h>
#include <stdlib.h>

/* Fills in the request from the options. */
static void topic_verb_request(struct cli *cli,
                               struct create_topics_request *request)
{
    const struct args *args = cli->args;
    size_t config_count;
    const char *const *configs = args_values(args, "config", &config_count);
    struct create_topics_request_config *list =
        arena_array(args->arena, config_count, sizeof(*list));
    int64_t partitions = cli_number(cli, "partitions", 1, INT32_MAX, -1);
    int64_t copies = cli_number(cli, "replication-factor", 1, INT16_MAX, -1);

    for (size_t i = 0; cli_is_ok(cli) && i < config_count; i++) {
        create_topics_request_config_init(&list[i]);
        if (!configs_parse(args, configs[i], args->arena, &list[i].name,
                           &list[i].value)) {
            cli_take_code(cli, ARGS_MISUSED);
        }
    }
    create_topics_request_init(request);
    request->timeout_ms = EXCHANGE_TIMEOUT_MS;
    request->topics_count = (int32_t)args->operand_count;
    request->topics =
        arena_array(args->arena, args->operand_count, sizeof(*request->topics));
    for (size_t i = 0; i < args->operand_count; i++) {
        create_topics_request_topic_init(&request->topics[i]);
        request->topics[i].name = str_of(args->operands[i]);
        request->topics[i].num_partitions = (int32_t)partitions;
        request->topics[i].replication_factor = (int16_t)copies;
        request->topics[i].configs = list;
        request->topics[i].configs_count = (int32_t)config_count;
    }
}

/* A name that comes from a broker, in quotes. */
static void topic_verb_name(const char *before, struct str name)
{
    fputs(before, stdout);
    print_field(stdout, name);
    fputc('"', stdout);
}

/* Old brokers do not tell how many partitions and copies it has got. */
static void topic_verb_created(const struct create_topics_response_topic *topic,
                               bool json)
{
    if (json) {
        JSON_ROW(stdout, JSON_TEXT("topic", topic->name),
                 JSON_UUID("topic_id", topic->topic_id),
                 JSON_NUMBER("partitions", topic->num_partitions),
                 JSON_NUMBER("replication_factor", topic->replication_factor));
    } else if (topic->num_partitions > 0) {
        topic_verb_name("created topic \"", topic->name);
        printf(": %" PRId32 " partition%s, %d cop%s\n", topic->num_partitions,
               topic->num_partitions == 1 ? "" : "s", topic->replication_factor,
               topic->replication_factor == 1 ? "y" : "ies");
    } else {
        topic_verb_name("created topic \"", topic->name);
        fputc('\n', stdout);
    }
}

/* Sends one request for all topics, and reports each that fails. */
static enum err topic_verb_create_run(struct cli *cli,
                                      struct create_topics_request *request)
{
    const struct args *args = cli->args;
    struct create_topics_response response;
    struct exchange x = {.arena = args->arena};
    enum err err = client_exchange(cli->client, CLIENT_ANY, &x,
                                   API_CREATE_TOPICS, 7, &cli->why);

    if (err) {
        return err;
    }
    x.timeout_ms += EXCHANGE_TIMEOUT_MS;
    err = EXCHANGE_ASK(create_topics, &x, request, &response, &cli->why);
    for (int32_t i = 0; !err && i < response.topics_count; i++) {
        const struct create_topics_response_topic *topic = &response.topics[i];
        enum err failed = client_error(topic->error_code);

        if (!failed) {
            topic_verb_created(topic, args_has(args, "json"));
        } else if (failed == ERR_TOPIC_ALREADY_EXISTS &&
                   args_has(args, "if-absent")) {
            continue;
        } else {
            cli_check(cli, client_topic_error(failed, topic->name,
                                              topic->error_message, &cli->why));
        }
    }
    return err;
}

int topic_verb_create(const struct args *args)
{
    struct create_topics_request request;
    struct cli cli = {.args = args};

    topic_verb_request(&cli, &request);
    if (cli_open_client(&cli)) {
        cli_check(&cli, topic_verb_create_run(&cli, &request));
    }
    return cli_end(&cli);
}

static int topic_verb_compare(const void *a, const void *b)
{
    const struct metadata_response_topic *x = a;
    const struct metadata_response_topic *y = b;

    return str_cmp(x->name, y->name);
}

static const bool *
topic_verb_find_views(struct client *client,
                      const struct metadata_response *response,
                      struct arena *arena)
{
    size_t count = (size_t)MAX(response->topics_count, 0);
    struct str *names = arena_array(arena, count, sizeof(*names));

    for (size_t i = 0; i < count; i++) {
        names[i] = response->topics[i].name;
    }
    return configs_ask_views(client, names, count, arena);
}

/* Internal topics only when asked for, and the column TYPE only with a view. */
static void topic_verb_print_list(const struct args *args,
                                  struct client *client, struct arena *arena,
                                  const struct metadata_response *response)
{
    const bool *is_view = topic_verb_find_views(client, response, arena);
    struct print_table table = {
        .arena = arena,
        .titles = {"TOPIC", "PARTITIONS", "COPIES", "TYPE"},
        .columns = 3};

    for (int32_t i = 0; i < response->topics_count; i++) {
        table.columns = is_view[i] ? 4 : table.columns;
    }
    for (int32_t i = 0; i < response->topics_count; i++) {
        const struct metadata_response_topic *topic = &response->topics[i];
        int32_t copies = topic->partitions_count > 0
                             ? topic->partitions[0].replica_nodes_count
                             : 0;
        struct str cells[] = {
            topic->name, print_number(arena, topic->partitions_count),
            print_number(arena, copies), str_of(is_view[i] ? "view" : "topic")};

        if (topic->is_internal && !args_has(args, "internal")) {
            continue;
        }
        if (args_has(args, "json")) {
            JSON_ROW(stdout, JSON_TEXT("topic", topic->name),
                     JSON_NUMBER("partitions", topic->partitions_count),
                     JSON_NUMBER("replication_factor", copies),
                     JSON_BOOL("internal", topic->is_internal),
                     JSON_IF(is_view[i], JSON_BOOL("view", true)));
        } else {
            print_table_add(&table, cells);
        }
    }
    if (!args_has(args, "json")) {
        print_table_out(&table, stdout);
    }
}

int topic_verb_list(const struct args *args)
{
    static const struct client_topics all = {.count = -1};
    struct metadata_response response;
    struct cli cli = {.args = args};

    if (cli_open_client(&cli) &&
        cli_check(&cli, client_metadata(cli.client, &all, args->arena,
                                        &response, &cli.why))) {
        if (response.topics_count > 0) {
            qsort(response.topics, (size_t)response.topics_count,
                  sizeof(*response.topics), topic_verb_compare);
        } else {
            empty_list_explain(&cli, "topic");
        }
        topic_verb_print_list(args, cli.client, args->arena, &response);
    }
    return cli_end(&cli);
}

static void topic_verb_tell_deleted(const struct args *args, struct str name,
                                    struct freed freed)
{
    bool is_dry = args_has(args, "dry-run");

    if (args_has(args, "json")) {
        JSON_ROW(
            stdout, JSON_TEXT(is_dry ? "would_delete" : "deleted", name),
            JSON_IF(freed.is_known, JSON_NUMBER("freed_bytes", freed.bytes)));
    } else {
        topic_verb_name(is_dry ? "would delete topic \"" : "deleted topic \"",
                        name);
        puts(freed_text(&freed, args->arena));
    }
}

/* Gives the struct freed of each operand, by its name. */
static struct map topic_verb_measure(struct cli *cli)
{
    struct map sizes = {0};

    for (size_t i = 0; i < cli->args->operand_count; i++) {
        struct str name = str_of(cli->args->operands[i]);
        struct freed *freed = ARENA_NEW(cli->args->arena, struct freed);

        *freed = freed_by_deletion(cli, name);
        (void)map_put(&sizes, name, freed);
    }
    return sizes;
}

/* Sends one request for all topics, and reports each that fails. */
static enum err topic_verb_delete_run(struct cli *cli, const struct map *sizes)
{
    const struct args *args = cli->args;
    struct delete_topics_response response;
    struct delete_topics_request request;
    struct exchange x = {.arena = args->arena};
    enum err err = client_exchange(cli->client, CLIENT_ANY, &x,
                                   API_DELETE_TOPICS, 5, &cli->why);

    if (err) {
        return err;
    }
    delete_topics_request_init(&request);
    request.timeout_ms = EXCHANGE_TIMEOUT_MS;
    request.topic_names_count = (int32_t)args->operand_count;
    request.topic_names = arena_array(args->arena, args->operand_count,
                                      sizeof(*request.topic_names));
    for (size_t i = 0; i < args->operand_count; i++) {
        request.topic_names[i] = str_of(args->operands[i]);
    }
    x.timeout_ms += EXCHANGE_TIMEOUT_MS;
    err = EXCHANGE_ASK(delete_topics, &x, &request, &response, &cli->why);
    for (int32_t i = 0; !err && i < response.responses_count; i++) {
        const struct delete_topics_response_topic *topic =
            &response.responses[i];
        enum err failed = client_error(topic->error_code);

        if (failed == ERR_UNKNOWN_TOPIC_OR_PARTITION) {
            if (!args_has(args, "if-present")) {
                cli_check(cli, client_topic_unknown(cli->client, topic->name,
                                                    false, &cli->why));
            }
        } else if (failed) {
            cli_check(cli, client_topic_error(failed, topic->name,
                                              topic->error_message, &cli->why));
        } else {
            const struct freed *freed = map_find(sizes, topic->name);

            topic_verb_tell_deleted(args, topic->name,
                                    freed == NULL ? (struct freed){0} : *freed);
        }
    }
    return err;
}

/* ", which frees 2.5 MiB", or "" if that is nothing or unknown. */
static const char *topic_verb_say_freed(struct cli *cli)
{
    struct arena *arena = cli->args->arena;
    int64_t bytes = 0;

    for (size_t i = 0; i < cli->args->operand_count; i++) {
        bytes += freed_by_deletion(cli, str_of(cli->args->operands[i])).bytes;
    }
    return bytes == 0 ? ""
                      : arena_printf(arena, ", which frees %s",
                                     units_size_about(arena, bytes))
                            .ptr;
}

static struct str topic_verb_question(struct cli *cli)
{
    const struct args *args = cli->args;
    struct arena *arena = args->arena;
    const char *name = args->operands[0];

    if (args->operand_count > 1) {
        return arena_printf(arena, "delete %zu topics and all their records%s?",
                            args->operand_count, topic_verb_say_freed(cli));
    }
    if (!str_is_null(
            configs_ask_one(cli->client, str_of(name), CONFIGS_VIEW, arena))) {
        return arena_printf(
            arena,
            "delete view \"%s\" and its committed offsets, but no records?",
            name);
    }
    return arena_printf(arena, "delete topic \"%s\" and all its records%s?",
                        name, topic_verb_say_freed(cli));
}

static void topic_verb_warn(struct cli *cli)
{
    const struct args *args = cli->args;
    struct str *names =
        arena_array(args->arena, args->operand_count, sizeof(*names));
    struct consequences found;

    for (size_t i = 0; i < args->operand_count; i++) {
        names[i] = str_of(args->operands[i]);
    }
    found = consequences_find(
        cli,
        JSON_GROUP(JSON_TEXTS("topics", names, args->operand_count),
                   JSON_BOOL("delete", true)),
        "groups may not have read these records");
    if (found.denial != NULL && args_has(args, "dry-run")) {
        cli_fail(cli, "%s", found.denial);
    } else {
        consequences_print(&found);
    }
}

/* --dry-run: DeleteTopics cannot only validate. */
static enum err topic_verb_preview(struct cli *cli, struct str name)
{
    const struct args *args = cli->args;
    struct metadata_response_topic *topic;
    enum err err = client_topic_many(cli->client, &name, 1, args->arena, &topic,
                                     &cli->why);
    struct str views;

    if (err || topic == NULL) {
        return err || args_has(args, "if-present")
                   ? err
                   : client_topic_unknown(cli->client, name, false, &cli->why);
    }
    if (configs_ask_one(cli->client, name, STR_LIT(LABEL_PROTECT), args->arena)
            .len > 0) {
        return client_topic_error(ERR_POLICY_VIOLATION, name,
                                  STR_LIT(LABEL_PROTECTED), &cli->why);
    }
    views = configs_ask_one(cli->client, name, CONFIGS_VIEWS, args->arena);
    if (views.len > 0) {
        return why_set(&cli->why, ERR_POLICY_VIOLATION,
                       "topic \"%s\" has views: first delete %.*s", name.ptr,
                       STR_ARG(views));
    }
    topic_verb_tell_deleted(args, name, freed_by_deletion(cli, name));
    return ERR_NONE;
}

static bool topic_verb_agree(struct cli *cli)
{
    if (!cli_must_ask(cli)) {
        return true;
    }
    topic_verb_warn(cli);
    return cli_agree(cli, "nothing was deleted", topic_verb_question(cli).ptr);
}

/* A broker refuses a topic that a request names twice. */
static struct args topic_verb_drop_repeats(const struct args *args)
{
    struct args unique = *args;
    struct map seen = {0};

    unique.operands =
        arena_array(args->arena, args->operand_count, sizeof(char *));
    unique.operand_count = 0;
    for (size_t i = 0; i < args->operand_count; i++) {
        if (map_put(&seen, str_of(args->operands[i]), &unique) == NULL) {
            unique.operands[unique.operand_count++] = args->operands[i];
        }
    }
    map_fini(&seen);
    return unique;
}

int topic_verb_delete(const struct args *args)
{
    const struct args unique = topic_verb_drop_repeats(args);
    struct cli cli = {.args = &unique};

    if (args_has(args, "dry-run") && cli_open_client(&cli)) {
        for (size_t i = 0; i < unique.operand_count; i++) {
            cli_check(&cli,
                      topic_verb_preview(&cli, str_of(unique.operands[i])));
        }
        if (cli_is_ok(&cli)) {
            topic_verb_warn(&cli);
        }
    } else if (cli_require_terminal(&cli,
                                    "this deletes records for good, and ") &&
               cli_open_client(&cli) && topic_verb_agree(&cli)) {
        struct map sizes = topic_verb_measure(&cli);

        cli_check(&cli, topic_verb_delete_run(&cli, &sizes));
        map_fini(&sizes);
    }
    return cli_end(&cli);
}
