/* describe_verb.c - topic describe and topic configs.
 *
 * For each topic, describe asks for the metadata, for the first offsets and the
 * ends of the partitions, for the configs and for the sizes; the last two only
 * where the broker offers them. A topic that fails is reported, the others
 * continue, and the exit code is 1. */
#include "base/jsontree.h"
#include "base/jsonwrite.h"
#include "base/units.h"
#include "metadata/model/label_core.h"
#include "metadata/model/mirror_core.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/print.h"
#include "tools/client/client_topic.h"
#include "tools/client/configs.h"
#include "tools/client/place.h"
#include "tools/client/sizes.h"

/* A topic; the arrays have an element for each partition. */
struct describe {
    struct metadata_response_topic *topic;
    struct describe_configs_response_result configs;
    struct str view;  /* its definition; null: it is not a view */
    struct str views; /* "a,b" */
    struct mirror_config mirror;
    struct jsontree *order; /* "tidemark.order"; NULL: it has no partitioner */
    int64_t *first;
    int64_t *end;
    int64_t *bytes; /* SIZES_UNKNOWN: the broker does not tell */
    bool has_bytes; /* of any partition */
};

/* "-" for a number that no broker has told. */
static struct str describe_number(struct arena *arena, int64_t number)
{
    return number < 0 ? STR_LIT("-") : print_number(arena, number);
}

/* A partition as an object. */
static void describe_json_part(struct json *list, const struct describe *d,
                               int32_t i)
{
    const struct metadata_response_partition *part = &d->topic->partitions[i];

    JSON_ADD(
        list,
        JSON_OBJECT(NULL, JSON_NUMBER("partition", part->partition_index),
                    JSON_NUMBER("leader", part->leader_id),
                    JSON_NUMBER("leader_epoch", part->leader_epoch),
                    JSON_INT32S("replicas", part->replica_nodes,
                                part->replica_nodes_count),
                    JSON_INT32S("isr", part->isr_nodes, part->isr_nodes_count),
                    JSON_NUMBER("first_offset", d->first[i]),
                    JSON_NUMBER("end_offset", d->end[i]),
                    JSON_IF(d->bytes[i] != SIZES_UNKNOWN,
                            JSON_NUMBER("bytes", d->bytes[i]))));
}

/* Where the value comes from. The broker reports a topic's plugins as defaults,
 * so that tools do not copy them; they are the topic's own all the same. */
static int8_t
describe_source(const struct describe_configs_response_resource *config)
{
    bool is_plugin = str_eq(config->name, STR_LIT("tidemark.partitioner")) ||
                     str_eq(config->name, STR_LIT("tidemark.serializers"));

    if (config->config_source == CONFIGS_SOURCE_CLUSTER) {
        return CONFIGS_SOURCE_BROKER;
    }
    return is_plugin && config->value.len > 0 ? CONFIGS_SOURCE_TOPIC
                                              : config->config_source;
}

/* The configs that were set there, as an object. */
static void
describe_json_configs(struct json *row, const char *name,
                      const struct describe_configs_response_result *configs,
                      int8_t source)
{
    struct json object = jsonwrite_object(row, name);

    for (int32_t i = 0; i < configs->configs_count; i++) {
        if (describe_source(&configs->configs[i]) == source) {
            JSON_ADD(&object, JSON_TEXT(configs->configs[i].name,
                                        configs->configs[i].value));
        }
    }
    jsonwrite_end(&object);
}

/* The members "view" and "views", if the topic is a view or has some. */
static void describe_json_views(struct json *row, const struct describe *d,
                                struct arena *arena)
{
    struct jsontree *definition;
    struct str rest = d->views;
    struct json views;

    if (!str_is_null(d->view)) {
        JSON_ADD(row, jsontree_parse(d->view, arena, &definition, NULL)
                          ? JSON_OBJECT("view", JSON_NONE)
                          : JSON_TREE("view", definition));
    }
    if (rest.len == 0) {
        return;
    }
    views = jsonwrite_array(row, "views");
    while (rest.len > 0) {
        const char *comma = memchr(rest.ptr, ',', rest.len);
        size_t bytes = comma == NULL ? rest.len : (size_t)(comma - rest.ptr);

        JSON_ADD(&views, JSON_TEXT(NULL, str_sub(rest.ptr, bytes)));
        bytes += comma != NULL;
        rest = str_sub(rest.ptr + bytes, rest.len - bytes);
    }
    jsonwrite_end(&views);
}

/* The members "owner", "description" and "protect", if the topic has them. */
static void describe_json_labels(struct json *row, const struct describe *d)
{
    struct str owner = configs_value(&d->configs, STR_LIT(LABEL_OWNER));
    struct str about = configs_value(&d->configs, STR_LIT(LABEL_DESCRIPTION));
    struct str protect = configs_value(&d->configs, STR_LIT(LABEL_PROTECT));

    JSON_ADD(row, JSON_OPTIONAL(JSON_TEXT("owner", owner)),
             JSON_OPTIONAL(JSON_TEXT("description", about)),
             JSON_IF(protect.len > 0, JSON_BOOL("protect", true)));
}

static void describe_order(const struct jsontree *order)
{
    struct str change =
        jsontree_member(jsontree_member(order, "change"), "text")->text;
    int64_t active = jsontree_number(order, "active_partitions");

    if (jsontree_member(order, "keep_order")->whole != 0) {
        puts("  keep_order = true");
    }
    if (active > 0) {
        printf("  active_partitions = %d\n", (int)active);
    }
    if (change.len > 0) {
        fputs("  last change: ", stdout);
        print_field(stdout, change);
        fputc('\n', stdout);
    }
}

/* The first lines for people. */
static void describe_title(const struct describe *d)
{
    char id[UUID_TEXT_BYTES];

    uuid_text(d->topic->topic_id, id);
    fputs(str_is_null(d->view) ? "topic \"" : "view \"", stdout);
    print_field(stdout, d->topic->name);
    printf("\", id %s%s\n", id,
           str_is_null(d->view)
               ? ""
               : "; configs and partitions are those of its source");
    for (size_t i = 0; i < LABEL_COUNT; i++) {
        struct str name = str_of(label_names[i]);
        struct str value = configs_value(&d->configs, name);

        if (value.len > 0) {
            printf("  %.*s = ", STR_ARG(label_key(name)));
            print_field(stdout, value);
            fputc('\n', stdout);
        }
    }
    if (d->order != NULL) {
        describe_order(d->order);
    }
    if (mirror_is_read_only(d->mirror.state)) {
        printf("  mirror = %.*s (%s, read-only)\n", STR_ARG(d->mirror.name),
               mirror_state_name(d->mirror.state));
    }
    if (d->view.len > 0 || d->views.len > 0) {
        fputs(d->view.len > 0 ? "  definition = " : "  views = ", stdout);
        print_field(stdout, d->view.len > 0 ? d->view : d->views);
        fputc('\n', stdout);
    }
}

/* A topic, its configs and its partitions, as one object. */
static void describe_json(const struct describe *d, struct arena *arena)
{
    struct json row = JSON_BEGIN(stdout, JSON_TEXT("topic", d->topic->name),
                                 JSON_UUID("topic_id", d->topic->topic_id));
    struct json list;

    JSON_ADD(&row, JSON_IF(mirror_is_read_only(d->mirror.state),
                           JSON_TEXT("mirror", d->mirror.name)));
    describe_json_labels(&row, d);
    for (const struct jsontree *at = d->order == NULL ? NULL : d->order->first;
         at != NULL; at = at->next) {
        JSON_ADD(&row, JSON_TREE(at->name.ptr, at));
    }
    describe_json_views(&row, d, arena);
    describe_json_configs(&row, "configs", &d->configs, CONFIGS_SOURCE_TOPIC);
    describe_json_configs(&row, "broker_configs", &d->configs,
                          CONFIGS_SOURCE_BROKER);
    list = jsonwrite_array(&row, "partitions");
    for (int32_t i = 0; i < d->topic->partitions_count; i++) {
        describe_json_part(&list, d, i);
    }
    jsonwrite_end(&list);
    jsonwrite_end_row(&row);
}

/* "  retention.ms = 604800000 (7d)" */
static void
describe_config(const struct describe_configs_response_resource *config,
                struct arena *arena)
{
    struct str name = config->name;
    struct str value = config->value;
    struct str copy = arena_printf(arena, "%.*s", STR_ARG(name));
    const char *unit = strrchr(copy.ptr, '.');
    const char *text = "";
    int64_t number;

    if (unit != NULL && !str_is_null(value) && str_to_i64(value, &number) &&
        number > 0 && number < INT64_MAX) {
        text = strcmp(unit, ".ms") == 0 ? units_duration_text(arena, number)
               : strcmp(unit, ".bytes") == 0 ? units_size_text(arena, number)
                                             : "";
    }
    fputs("  ", stdout);
    print_field(stdout, name);
    fputs(" = ", stdout);
    print_field(stdout, value);
    if (text[0] != '\0') {
        printf(" (%s)", text);
    }
    fputs(config->config_source == CONFIGS_SOURCE_BROKER
              ? ", from the settings of the broker\n"
          : config->config_source == CONFIGS_SOURCE_CLUSTER
              ? ", from the defaults of the cluster\n"
              : "\n",
          stdout);
}

/* The same for people. Records are counted by offsets, which is too much where
 * some were compacted away. */
static void describe_table(const struct describe *d, struct arena *arena)
{
    bool is_tiered =
        str_eq(configs_value(&d->configs, STR_LIT("remote.storage.enable")),
               STR_LIT("true"));
    struct print_table table = {.arena = arena,
                                .titles = {"PARTITION", "LEADER", "REPLICAS",
                                           "IN SYNC", "FIRST", "END", "RECORDS",
                                           is_tiered ? "LOCAL BYTES" : "BYTES"},
                                .columns = d->has_bytes ? 8 : 7};

    describe_title(d);
    for (int32_t i = 0; i < d->configs.configs_count; i++) {
        int8_t source = describe_source(&d->configs.configs[i]);

        if (source == CONFIGS_SOURCE_TOPIC || source == CONFIGS_SOURCE_BROKER) {
            describe_config(&d->configs.configs[i], arena);
        }
    }
    for (int32_t i = 0; i < d->topic->partitions_count; i++) {
        const struct metadata_response_partition *part =
            &d->topic->partitions[i];
        struct str cells[] = {
            print_number(arena, part->partition_index),
            describe_number(arena, part->leader_id),
            print_ids(arena, part->replica_nodes, part->replica_nodes_count),
            print_ids(arena, part->isr_nodes, part->isr_nodes_count),
            describe_number(arena, d->first[i]),
            describe_number(arena, d->end[i]),
            describe_number(arena,
                            d->first[i] < 0 ? -1 : d->end[i] - d->first[i]),
            describe_number(arena, d->bytes[i]),
        };

        print_table_add(&table, cells);
    }
    print_table_out(&table, stdout);
}

/* Asks the brokers for everything about one topic. */
static enum err describe_ask(struct client *client, struct str name,
                             struct describe *d, struct arena *arena,
                             struct why *why)
{
    enum err err = client_topic_for(client, name, false, CLIENT_NO_LEADERS,
                                    arena, &d->topic, why);
    size_t count;

    if (err) {
        return err;
    }
    count = (size_t)d->topic->partitions_count;
    d->first = arena_array(arena, count, sizeof(*d->first));
    d->end = arena_array(arena, count, sizeof(*d->end));
    d->bytes = arena_array(arena, count, sizeof(*d->bytes));
    err = place_find_known(client, d->topic, PLACE_FIRST, d->first, arena, why);
    if (!err) {
        err = place_find_known(client, d->topic, PLACE_END, d->end, arena, why);
    }
    if (!err) {
        err = configs_ask(client, name, arena, &d->configs, why);
    }
    if (!err && d->configs.configs_count > 0) {
        d->view = configs_value(&d->configs, CONFIGS_VIEW);
        d->mirror = mirror_config_parse(
            configs_value(&d->configs, STR_LIT(TOPIC_MIRROR)));
        d->views = configs_ask_one(client, name, CONFIGS_VIEWS, arena);
    } else if (!err) {
        d->view = configs_ask_one(client, name, CONFIGS_VIEW, arena);
    }
    if (!err &&
        configs_value(&d->configs, STR_LIT("tidemark.partitioner")).len > 0 &&
        jsontree_parse(
            configs_ask_one(client, name, STR_LIT("tidemark.order"), arena),
            arena, &d->order, NULL)) {
        d->order = NULL; /* an older broker */
    }
    if (!err) {
        err = sizes_ask(client, d->topic, d->bytes, arena, why);
    }
    for (size_t i = 0; !err && i < count; i++) {
        d->has_bytes = d->has_bytes || d->bytes[i] != SIZES_UNKNOWN;
    }
    return err;
}

int topic_verb_describe(const struct args *args)
{
    struct cli cli = {.args = args};

    if (!cli_open_client(&cli)) {
        return cli_end(&cli);
    }
    for (size_t i = 0; i < args->operand_count; i++) {
        struct describe d = {.has_bytes = false};
        struct arena arena = {0};
        enum err err = describe_ask(cli.client, str_of(args->operands[i]), &d,
                                    &arena, &cli.why);

        if (err) {
            cli_check(&cli, err);
        } else if (args_has(args, "json")) {
            describe_json(&d, &arena);
        } else {
            describe_table(&d, &arena);
        }
        arena_reset(&arena);
    }
    return cli_end(&cli);
}

/* --- topic configs --- */

static const char *
describe_source_name(const struct describe_configs_response_resource *config)
{
    switch (label_is(config->name) ? CONFIGS_SOURCE_TOPIC
                                   : describe_source(config)) {
    case CONFIGS_SOURCE_TOPIC:
        return "topic";
    case CONFIGS_SOURCE_DEFAULT:
        return "default";
    default:
        return "broker";
    }
}

static void
describe_all_configs(const struct describe_configs_response_result *configs,
                     bool is_json, struct arena *arena)
{
    struct print_table table = {
        .arena = arena, .titles = {"CONFIG", "SOURCE", "VALUE"}, .columns = 3};

    for (int32_t i = 0; i < configs->configs_count; i++) {
        const struct describe_configs_response_resource *config =
            &configs->configs[i];
        struct str cells[] = {
            config->name, str_of(describe_source_name(config)), config->value};

        if (is_json) {
            JSON_ROW(stdout, JSON_TEXT("name", config->name),
                     JSON_TEXT("value", config->value),
                     JSON_WORD("source", describe_source_name(config)),
                     JSON_BOOL("read_only", config->read_only),
                     JSON_TEXT("about", config->documentation));
        } else {
            print_table_add(&table, cells);
        }
    }
    if (!is_json) {
        print_table_out(&table, stdout);
    }
}

int topic_verb_configs(const struct args *args)
{
    struct str topic = str_of(args->operands[0]);
    struct describe_configs_response_result configs;
    struct cli cli = {.args = args};
    enum err err;

    if (!cli_open_client(&cli)) {
        return cli_end(&cli);
    }
    err = configs_ask_documented(cli.client, topic, args->arena, &configs,
                                 &cli.why);
    if (!err && configs.error_code != 0) {
        err = client_topic_error(client_error(configs.error_code), topic,
                                 configs.error_message, &cli.why);
    }
    if (err == ERR_UNKNOWN_TOPIC_OR_PARTITION) {
        err = client_topic_unknown(cli.client, topic, false, &cli.why);
    }
    if (cli_check(&cli, err)) {
        describe_all_configs(&configs, args_has(args, "json"), args->arena);
    }
    return cli_end(&cli);
}
