/* settings_list.c - every setting and topic config, for people.
 *
 * A section is a list of rows, made of the tables that the broker itself works
 * with: settings_table.c and metadata/model/topic_config_core.h. The same rows
 * become a table on a terminal and the page core/docs/reference/settings.md. */
#include "base/mem.h"
#include "base/must.h"
#include "base/units.h"
#include "config/settings/settings_private.h"
#include "metadata/model/topic_config_core.h"
#include <inttypes.h>

enum { LIST_ROWS_MAX = 128, LIST_MEANING_COLUMNS_MIN = 30 };

struct list_row {
    const char *name;
    const char *initial; /* "": none */
    const char *values;
    const char *example; /* as in config.lua */
    const char *sample;  /* its value; NULL if `values` says enough */
    const char *about;
    const char *kafka; /* "": none */
};

struct listing {
    FILE *out;
    struct arena arena;
    bool is_markdown;
    int columns; /* of the terminal; 0: no limit */
    struct list_row rows[LIST_ROWS_MAX];
    size_t count;
};

static const char list_page[] =
    "# Settings\n"
    "\n"
    "<!-- Made by: build/tidemark config list --markdown > "
    "core/docs/reference/settings.md -->\n"
    "\n"
    "A broker needs no settings. It reads `config.lua` in the folder where it "
    "is started, or the file that `--config`\nnames. "
    "`--set limits.memory=1GiB` on the command line overrides the file. "
    "`tidemark config check` names every\nmistake without starting a broker, "
    "and `tidemark config list` prints this page with an example of each "
    "setting.\n\n"
    "Changes of broker settings and listeners need a restart, with these "
    "exceptions. `tidemark apply` changes the\n"
    "[defaults of topics](../defaults.md), "
    "and the security mode, users, rights and quotas. SIGHUP reads `mirrors`,\n"
    "`log_level` and the cluster's secrets, and `cluster.peers` when a "
    "cluster [grows](../operating.md#grow) or an address\nchanges.\n"
    "\n"
    "* A dot in a name stands for a table: `limits.memory` is `limits = { "
    "memory = \"1GiB\" }`.\n"
    "* Sizes are numbers of bytes, or text such as `\"64MiB\"` (1024) and "
    "`\"64MB\"` (1000).\n"
    "* Durations are text such as `\"500ms\"`, `\"30s\"`, `\"10m\"`, `\"12h\"` "
    "and `\"7d\"`.\n"
    "* Kafka's names work too: `node = { config = { [\"num.partitions\"] = 3 } "
    "}`, or `--set num.partitions=3`.\n";

/* The page names these topic configs, and gives them no row. */
#define LIST_WITHOUT_EFFECT                                                    \
    "`preallocate`, `remote.copy.lag.bytes`, `remote.copy.lag.ms` and "        \
    "`segment.jitter.ms` are stored, but have no effect."

static struct list_row *list_add(struct listing *list)
{
    must(list->count < LIST_ROWS_MAX);
    list->rows[list->count] = (struct list_row){.initial = "", .kafka = ""};
    return &list->rows[list->count++];
}

/* Words as config.lua has them: "loopback", true. */
static const char *list_word(struct listing *list, const char *word)
{
    bool is_flag = strcmp(word, "true") == 0 || strcmp(word, "false") == 0;

    return is_flag ? word : arena_printf(&list->arena, "\"%s\"", word).ptr;
}

/* Adds a word to a list such as: "a", "b", true. */
static const char *list_join(struct listing *list, const char *words,
                             const char *word)
{
    return arena_printf(&list->arena, "%s%s%s", words,
                        words[0] == '\0' ? "" : ", ", list_word(list, word))
        .ptr;
}

static const char *list_values(struct listing *list,
                               const struct setting *setting)
{
    static const char *const kinds[] = {
        [SETTING_INT] = "number",
        [SETTING_SIZE] = "size",
        [SETTING_MEMORY] = "part of the machine's memory, or size",
        [SETTING_DURATION] = "duration",
    };
    const char *words = "";

    switch (setting->type) {
    case SETTING_TEXT:
        return "text";
    case SETTING_FLAG:
        return "true, false";
    case SETTING_WORD:
        for (size_t i = 0; setting->words[i] != NULL; i++) {
            words = list_join(list, words, setting->words[i]);
        }
        return words;
    case SETTING_FOLDERS:
    case SETTING_TEXTS:
        return "text, list of texts";
    case SETTING_MECHANISMS:
        return "true, false, list of texts";
    case SETTING_PEERS:
        return "list of texts";
    case SETTING_SECRET:
        return "secret";
    case SETTING_PLUGIN:
        return "text, table, false";
    case SETTING_PLUGINS:
        return "list, false";
    case SETTING_TABLE:
        return "table";
    default:
        return arena_printf(&list->arena, "%s %s", kinds[setting->type],
                            settings_range(&list->arena, setting))
            .ptr;
    }
}

static bool list_ends_with(const char *text, const char *end)
{
    size_t bytes = strlen(text);
    size_t end_bytes = strlen(end);

    return bytes >= end_bytes && strcmp(text + bytes - end_bytes, end) == 0;
}

/* Fills in the default and the values of a topic config. */
static void list_describe_config(struct listing *list, struct list_row *row,
                                 const struct topic_config *config)
{
    struct topic_settings settings;
    bool is_duration = list_ends_with(config->name, ".ms");
    bool is_size = list_ends_with(config->name, ".bytes");
    int64_t number;

    topic_settings_init(&settings);
    row->initial = arena_str(&list->arena,
                             topic_config_text(config, &settings, &list->arena))
                       .ptr;
    if (config->is_replica_list) {
        row->values = "* or PARTITION:BROKER,...; not as a default";
        return;
    }
    if (config->fixed) {
        row->values =
            arena_printf(&list->arena, "only \"%s\" yet", config->fixed_text)
                .ptr;
        return;
    }
    if (config->words == NULL && config->initial < config->min) {
        row->initial = ""; /* it depends on the topic */
    }
    row->values = is_duration                           ? "duration"
                  : is_size                             ? "size"
                  : config->type == TOPIC_CONFIG_DOUBLE ? "number from 0 to 1"
                                                        : "number";
    if (config->words != NULL) {
        row->values = "";
        for (const struct topic_config_word *w = config->words; w->text; w++) {
            row->values = list_join(list, row->values, w->text);
        }
    } else if (!is_size && config->max < INT32_MAX &&
               config->type == TOPIC_CONFIG_INT) {
        row->values =
            arena_printf(&list->arena, "number from %" PRId64 " to %" PRId64,
                         config->min, config->max)
                .ptr;
    }
    if (!str_to_i64(str_of(row->initial), &number)) {
        return;
    }
    if (number == INT64_MAX) {
        row->initial = "no limit";
    } else if (number > 0 && is_duration) {
        row->initial = units_duration_text(&list->arena, number);
    } else if (number > 0 && is_size) {
        row->initial = units_size_text(&list->arena, number);
    }
}

/* A value that is not the default, for a line to copy. */
static const char *list_config_example(const struct topic_config *config)
{
    const struct topic_config_word *word = config->words;

    if (config->fixed) {
        return config->fixed_text;
    }
    if (word != NULL) {
        while (word[1].text != NULL) {
            word++;
        }
        return word->text;
    }
    return list_ends_with(config->name, ".ms")      ? "1h"
           : list_ends_with(config->name, ".bytes") ? "2MiB"
           : config->type == TOPIC_CONFIG_DOUBLE    ? "0.2"
           : config->type == TOPIC_CONFIG_LONG      ? "1000"
           : config->min == 1                       ? "1"
                                                    : "2";
}

/* A value as config.lua has it: numbers and flags without quotes. */
static const char *list_value(struct listing *list, const char *value)
{
    if (value[0] != '\0' && value[strspn(value, "0123456789.")] == '\0') {
        return value;
    }
    return list_word(list, value);
}

/* "a.b" as a = { b = value }. */
static const char *list_assign(struct listing *list, const char *path,
                               const char *value)
{
    const char *dot = strchr(path, '.');

    return dot == NULL
               ? arena_printf(&list->arena, "%s = %s", path, value).ptr
               : arena_printf(&list->arena, "%.*s = { %s }", (int)(dot - path),
                              path, list_assign(list, dot + 1, value))
                     .ptr;
}

static void list_add_setting(struct listing *list,
                             const struct setting *setting, const char *prefix)
{
    struct list_row *row = list_add(list);
    bool is_lua =
        setting->type == SETTING_PEERS || setting->type == SETTING_SECRET ||
        setting->type == SETTING_TEXTS || setting->type == SETTING_PLUGINS ||
        setting->type == SETTING_TABLE ||
        setting == &settings_of_subject[SUBJECT_SCHEMA];
    const char *value =
        is_lua ? setting->example : list_value(list, setting->example);

    row->name = arena_printf(&list->arena, "%s%s", prefix, setting->path).ptr;
    row->about = setting->about;
    row->kafka = setting->kafka == NULL ? "" : setting->kafka;
    row->example = list_assign(list, setting->path, value);
    if (setting->type == SETTING_CONFIG) {
        const struct topic_config *config =
            topic_config_find(str_of(setting->config));

        list_describe_config(list, row, config);
        row->kafka = config->broker_name == NULL ? "" : config->broker_name;
        return;
    }
    row->values = list_values(list, setting);
    if (is_lua || setting->type == SETTING_TEXT ||
        setting->type == SETTING_FOLDERS || setting->type == SETTING_PLUGIN) {
        row->sample = value;
    }
    if (setting->initial != NULL &&
        (prefix[0] == '\0' || strcmp(setting->initial, "-1") != 0)) {
        row->initial = setting->initial;
    }
}

/* Writes text in lines that begin at column indent, where the cursor is; each
 * '\n' in it begins one, too. */
static void list_wrap(const struct listing *list, const char *text, int indent)
{
    int room = MAX(list->columns - indent, LIST_MEANING_COLUMNS_MIN);
    int at = 0;

    while (*text != '\0') {
        int bytes = (int)strcspn(text, " \n");

        if (at > 0 && list->columns > 0 && at + 1 + bytes > room) {
            fprintf(list->out, "\n%*s", indent, "");
            at = 0;
        }
        at += fprintf(list->out, "%s%.*s", at > 0 ? " " : "", bytes, text);
        text += bytes;
        if (*text == '\n' && list->columns > 0) {
            fprintf(list->out, "\n%*s", indent, "");
            at = 0;
        }
        text += *text == '\0' ? 0 : 1;
    }
}

static void list_print_terminal(struct listing *list, const char *title)
{
    int name = 0;
    int initial = (int)strlen("DEFAULT");

    for (size_t i = 0; i < list->count; i++) {
        name = MAX(name, (int)strlen(list->rows[i].name));
        initial = MAX(initial, (int)strlen(list->rows[i].initial));
    }
    name = MAX(name, (int)strlen(title));
    fprintf(list->out, "%-*s  %-*s  MEANING\n", name, title, initial,
            "DEFAULT");
    for (size_t i = 0; i < list->count; i++) {
        const struct list_row *row = &list->rows[i];
        const char *more =
            row->kafka[0] == '\0'
                ? ""
                : arena_printf(&list->arena, "\nKafka: %s", row->kafka).ptr;
        struct str meaning =
            arena_printf(&list->arena, "%s\nValues: %s\nExample: %s%s",
                         row->about, row->values, row->example, more);

        fprintf(list->out, "%-*s  %-*s  ", name, row->name, initial,
                row->initial[0] == '\0' ? "-" : row->initial);
        list_wrap(list, meaning.ptr, name + initial + 4);
        fputc('\n', list->out);
    }
    fputc('\n', list->out);
}

/* The cell "Values": a range shows its type by its units. */
static void list_print_values(FILE *out, const struct list_row *row)
{
    const char *range = strstr(row->values, " from ");

    fputs(range == NULL ? row->values : range + strlen(" from "), out);
    if (row->sample != NULL) {
        fprintf(out, ": `%s`", row->sample);
    }
}

static void list_print_markdown(const struct listing *list, const char *title,
                                const char *intro)
{
    bool has_kafka = false;

    for (size_t i = 0; i < list->count; i++) {
        has_kafka = has_kafka || list->rows[i].kafka[0] != '\0';
    }
    fprintf(list->out,
            "\n## %s\n\n%s%s| Setting | Default | Values | Meaning |%s\n"
            "| --- | --- | --- | --- |%s\n",
            title, intro, intro[0] == '\0' ? "" : "\n\n",
            has_kafka ? " Kafka's name |" : "", has_kafka ? " --- |" : "");
    for (size_t i = 0; i < list->count; i++) {
        const struct list_row *row = &list->rows[i];
        const char *quote = row->initial[0] == '\0' ? "" : "`";
        const char *kafka = row->kafka[0] == '\0' ? "" : "`";

        fprintf(list->out, "| `%s` | %s%s%s | ", row->name, quote, row->initial,
                quote);
        list_print_values(list->out, row);
        fprintf(list->out, " | %s |", row->about);
        if (has_kafka) {
            fprintf(list->out, " %s%s%s |", kafka, row->kafka, kafka);
        }
        fputc('\n', list->out);
    }
}

/* Prints the rows so far as a section and begins the next one. */
static void list_end(struct listing *list, const char *title, const char *intro)
{
    if (list->is_markdown) {
        list_print_markdown(list, title, intro);
    } else {
        list_print_terminal(list, title);
    }
    list->count = 0;
}

static void list_topic_configs(struct listing *list)
{
    for (size_t i = 0; i < topic_config_count(); i++) {
        const struct topic_config *config = topic_config_at(i);
        struct list_row *row;

        if (config->instead != NULL) {
            continue; /* it is set elsewhere */
        }
        if (list->is_markdown &&
            strstr(LIST_WITHOUT_EFFECT,
                   arena_printf(&list->arena, "`%s`", config->name).ptr) !=
                NULL) {
            continue;
        }
        row = list_add(list);
        row->name = config->name;
        row->about = topic_config_about(config, &list->arena).ptr;
        row->kafka = config->broker_name == NULL ? "" : config->broker_name;
        row->example =
            arena_printf(&list->arena, "[\"%s\"] = %s", config->name,
                         list_value(list, list_config_example(config)))
                .ptr;
        list_describe_config(list, row, config);
    }
    list_end(list, "Topic configs",
             "For one topic: `topics = { orders = { config = { "
             "[\"retention.ms\"] = \"30d\" } } }`, or\n"
             "`tidemark topic alter orders --config retention.ms=30d` at any "
             "time. For all topics without a "
             "value of their own:\n`defaults = { config = { [\"retention.ms\"] "
             "= \"30d\" } }`. Kafka's name is that of the "
             "default.\n\n" LIST_WITHOUT_EFFECT);
}

/* Whose records stay: a table, checked in settings_plugin.c. */
static void list_add_keep(struct listing *list)
{
    struct list_row *row = list_add(list);

    row->name = "keep.client_ids";
    row->values = "list of texts";
    row->about = "Clients whose records stay in the partition that they chose; "
                 "a * at the end stands for any text.";
    row->sample = "{ \"mirror*\" }";
    row->example = "keep = { client_ids = { \"mirror*\" } }";
}

/* Who sees fewer partitions: a table, checked in settings_narrow.c. */
static void list_add_narrow(struct listing *list)
{
    static const struct list_row rows[] = {
        {.name = "narrow.client_ids",
         .values = "list of texts",
         .about = "Producers that see only the first partition, so that their "
                  "records keep their order and their batches are large; a * "
                  "at the end stands for any text. These clients cannot "
                  "consume the topic.",
         .sample = "{ \"checkout*\" }",
         .example = "narrow = { client_ids = { \"checkout*\" } }"},
        {.name = "narrow.principals",
         .values = "list of texts",
         .about = "The same for all clients of these users.",
         .sample = "{ \"User:checkout\" }",
         .example = "narrow = { principals = { \"User:checkout\" } }"},
        {.name = "narrow.partitions",
         .initial = "1",
         .values = "1 to the topic's partitions",
         .about = "How many partitions they see. More spread the work, but "
                  "keep only the order of each key.",
         .example = "narrow = { client_ids = { \"checkout*\" }, partitions = "
                    "3 }"},
        {.name = "narrow.hash",
         .values = "\"murmur2\", \"crc32\"",
         .about = "Places the keys of their records that the plugin does not "
                  "place. By default, it is \"crc32\" for librdkafka's clients "
                  "and \"murmur2\" for others.",
         .example = "narrow = { client_ids = { \"checkout*\" }, hash = "
                    "\"murmur2\" }"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct list_row *row = list_add(list);

        *row = rows[i];
        row->initial = row->initial == NULL ? "" : row->initial;
        row->kafka = "";
    }
}

static void list_fields(struct listing *list, const struct setting *fields,
                        size_t count, const char *title, const char *intro)
{
    for (size_t i = 0; i < count; i++) {
        list_add_setting(list, &fields[i], "");
    }
    list_end(list, title, intro);
}

static void list_security(struct listing *list)
{
    list_fields(list, settings_of_user, USER_FIELDS, "Users",
                "In the table of each of `security.users`. [The config "
                "file](config-file.md#security) explains when users, "
                "ACLs and\nquotas take effect.");
    list_fields(list, settings_of_acl, ACL_FIELDS, "ACLs",
                "In each entry of `security.acls`. It needs a principal, one "
                "kind of resource, and `allow` or `deny`.");
    list_fields(list, settings_of_quota, QUOTA_FIELDS, "Quotas",
                "In each entry of `security.quotas`. It needs `user`, "
                "`client_id` or both, and at least one rate.");
}

static void list_lineups(struct listing *list)
{
    for (size_t i = 0; i < SERIALIZER_FIELDS; i++) {
        list_add_setting(list, &settings_of_serializer[i], "");
    }
    list_end(
        list, "Serializers",
        "In the table of each of the `serializers`, beside the options of "
        "the plugin:\n`serializers = { { \"json-schema\", schema = include "
        "\"order.json\", on_error = \"dead_letter\" }, \"msgpack\" }`.\n"
        "One of them may have `encode` and `decode`; it can be changed "
        "1,000 times in the life of a topic.");
    list_add_setting(list, &settings_dead_letter_retention, "");
    list_end(list, "Dead letters", "In the table `dead_letter` of a topic.");
    list_add_setting(list, &settings_of_group[GROUP_FIELD_QUEUE],
                     "groups.NAME.");
    list_add_setting(list, &settings_of_group[GROUP_FIELD_ASSIGNOR],
                     "groups.NAME.");
    for (size_t i = 0; i < ASSIGNOR_FIELDS; i++) {
        list_add_setting(list, &settings_of_assignor[i], "");
    }
    list_end(
        list, "Groups",
        "`groups = { [\"billing*\"] = { assignor = \"lag-aware\" } }`, with up "
        "to 1,000 entries. A `*` at the end stands for\nany text. The exact "
        "name of a group wins, then the longest pattern. The table replaces "
        "all assignors and queues, so\n`groups = {}` removes them; without it "
        "they stay.");
    for (size_t i = 0; i < QUEUE_FIELDS; i++) {
        list_add_setting(list, &settings_of_queue[i], "");
    }
    list_end(list, "Queues",
             "In the table `queue` of a group. Only the best matching `queue` "
             "counts, and Kafka's group configs win over it.");
}

void settings_list(FILE *out, bool is_markdown, int columns)
{
    struct listing *list = MEM_NEW(struct listing);

    list->out = out;
    list->is_markdown = is_markdown;
    list->columns = columns;
    if (is_markdown) {
        fputs(list_page, out);
    }
    for (size_t i = 0; i < settings_scalar_count; i++) {
        list_add_setting(list, &settings_scalars[i], "");
    }
    list_end(list, "Broker", "");
    for (size_t i = 0; i < LISTENER_FIELDS; i++) {
        list_add_setting(list, &settings_of_listener[i], "listeners.N.");
    }
    list_end(list, "Listeners",
             "`listeners = { { bind = \"127.0.0.1:9094\" } }`. Without any, a "
             "broker listens on "
             "`127.0.0.1:9092` and `[::1]:9092`.");
    for (size_t i = 0; i < TOPIC_FIELDS; i++) {
        list_add_setting(list, &settings_of_topic[i], "topics.NAME.");
    }
    list_end(list, "Topics",
             "`topics = { orders = { partitions = 6 } }` declares a topic. "
             "[The config file](config-file.md) explains when the file\n"
             "takes effect, and the language of `config.lua`.");
    for (size_t i = 0; i < PARTITIONER_FIELDS; i++) {
        list_add_setting(list, &settings_of_partitioner[i], "");
    }
    list_add_keep(list);
    list_add_narrow(list);
    list_end(list, "Partitioners",
             "In the table of a `partitioner`, beside the options of the "
             "plugin:\n`topics = { orders = { partitioner = { \"by-region\", "
             "regions = { eu = { 0, 1 } }, mode = \"shadow\" } } }`.");
    list_lineups(list);
    list_fields(
        list, settings_of_view, VIEW_FIELDS, "Views",
        "In the table of each of the `views`: `views = { "
        "[\"orders.eu\"] = { from = \"orders\" } }`.\n[Views](../views.md) "
        "explains them.");
    list_fields(list, settings_of_pipeline, PIPELINE_FIELDS, "Pipelines",
                "In the table of each of the `pipelines`: `pipelines = { copy "
                "= { from = \"orders\", to = \"archive\" } }`.");
    list_fields(
        list, &settings_processor_on_error, 1, "Processors",
        "In the table of a `processor`, beside the options of the plugin.");
    list_fields(list, settings_of_mirror, MIRROR_FIELDS, "Mirrors",
                "In the table of each of the `mirrors`.");
    list_fields(list, settings_of_subject, SUBJECT_FIELDS, "Schemas",
                "In the table of each subject of `schemas`. The entry "
                "`[\"*\"]` sets the default `compatibility` and `mode`.\n[The "
                "config file](config-file.md#schemas) has the rules.");
    list_fields(list, settings_of_alert, ALERT_FIELDS, "Alerts",
                "In the table of each of the `alerts`. [Alerts](../alerts.md) "
                "explains them.");
    list_security(list);
    list_topic_configs(list);
    arena_reset(&list->arena);
    mem_free(list);
}
