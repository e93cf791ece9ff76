/* plugin_commands.c - the table of `tidemark plugin`. */
#include "tools/cli/cli_options.h"
#include "tools/plugin/plugin_verb.h"
#include "tools/plan/apply_send.h"

#define PLUGIN_JSON                                                            \
    {                                                                          \
        "json", NULL, "print JSON, one object per line"                        \
    }
#define PLUGIN_OPTION                                                          \
    {                                                                          \
        "option", "NAME=VALUE",                                                \
            "an option of the plugin, e.g. regions.eu=0,1; may be\n"           \
            "repeated; JSON works, too: 'regions.us=[2]';\n"                   \
            "NAME=@FILE takes the content of a file;\n"                        \
            "a secret may be file:PATH or env:NAME"                            \
    }
#define PLUGIN_TOPIC                                                           \
    {                                                                          \
        "topic", "TOPIC",                                                      \
            "take options, settings and partitions from this\ntopic or view "  \
            "of the config"                                                    \
    }
#define PLUGIN_CONFIG                                                          \
    {                                                                          \
        "config", "FILE",                                                      \
            "the config file; by default that of `tidemark serve`"             \
    }
#define PLUGIN_SCHEMAS                                                         \
    {                                                                          \
        "data", "DIR",                                                         \
            "use the schemas of the broker with this data folder,\nin place "  \
            "of those of the config"                                           \
    }
#define PLUGIN_PARTITIONS                                                      \
    {                                                                          \
        "partitions", "N", "of the topic (default: as declared, or 12)"        \
    }
#define PLUGIN_GROUP                                                           \
    {"members", "N", "assignors: size of a made-up group (default: 3)"},       \
    {                                                                          \
        "group", "FILE",                                                       \
            "assignors: the group in JSON, such as\n"                          \
            "{\"members\":[\"a\",\"b\"],\"topics\":{\"orders\":6}}"            \
    }
#define PLUGIN_CLIENT                                                          \
    {"principal", "User:NAME", "ctx.principal (default: User:ANONYMOUS)"},     \
    {                                                                          \
        "role", "NAME", "a role in ctx.roles; may be repeated"                 \
    }
#define PLUGIN_INPUT                                                           \
    {"encode", NULL, "turn JSON into the format of the subjects of --topic"},  \
        {"key", "TEXT", "the key of every record"},                            \
        {"header", "NAME=VALUE",                                               \
         "a header for every record; may be repeated"},                        \
        {"keys", "SEPARATOR",                                                  \
         "lines are KEY SEPARATOR VALUE; '\\t' is a tab"},                     \
    {                                                                          \
        "records", NULL,                                                       \
            "lines are records in JSON; lines of `consume --json`\n"           \
            "are recognized without this"                                      \
    }

static const struct args_option plugin_new_options[] = {
    {"kind", "KIND",
     "partitioner (default), serializer, view, assignor,\nprocessor or router"},
    CLI_IGNORED_PROFILE,
};

static const struct args_option plugin_check_options[] = {
    PLUGIN_OPTION,
    PLUGIN_JSON,
    CLI_IGNORED_PROFILE,
};

static const struct args_option plugin_test_options[] = {
    PLUGIN_SCHEMAS,
    PLUGIN_CONFIG,
    PLUGIN_JSON,
    CLI_IGNORED_PROFILE,
};

static const struct args_option plugin_run_options[] = {
    PLUGIN_SCHEMAS, PLUGIN_TOPIC,        PLUGIN_CONFIG, PLUGIN_PARTITIONS,
    PLUGIN_OPTION,  PLUGIN_INPUT,        PLUGIN_CLIENT, PLUGIN_GROUP,
    PLUGIN_JSON,    CLI_IGNORED_PROFILE,
};

static const struct args_option plugin_bench_options[] = {
    {"input", "FILE", "a file with a record in each line"},
    PLUGIN_SCHEMAS,
    PLUGIN_TOPIC,
    PLUGIN_CONFIG,
    PLUGIN_PARTITIONS,
    PLUGIN_OPTION,
    PLUGIN_INPUT,
    PLUGIN_CLIENT,
    PLUGIN_GROUP,
    PLUGIN_JSON,
    CLI_IGNORED_PROFILE,
};

static const struct args_option plugin_types_options[] = {
    CLI_IGNORED_PROFILE,
};

static const struct args_option plugin_replay_options[] = {
    {"topic", "TOPIC", "whose records are read"},
    {"last", "N", "about so many of its latest records (default: 10000)"},
    {"group", "GROUP",
     "assignors: the running group to plan for;\nwith --topic: the group whose "
     "router runs"},
    PLUGIN_CONFIG,
    PLUGIN_OPTION,
    PLUGIN_CLIENT,
    PLUGIN_JSON,
    CLI_SERVER,
};

/* Of the commands that send admin verbs. */
static const struct args_option plugin_state_options[] = {
    CLI_DATA,
    PLUGIN_JSON,
};

static const struct args_option plugin_sum_options[] = {
    {"by-broker", NULL, "print a row for each broker, as --json does"},
    CLI_DATA,
    PLUGIN_JSON,
};

static const struct args_option plugin_history_options[] = {
    {"topic", "TOPIC", "only the changes of this topic"},
    {"group", "PATTERN", "only those of these groups, as in config.lua"},
    CLI_DATA,
    PLUGIN_JSON,
};

static const struct args_option plugin_show_options[] = {
    {"generation", "N", "which one (default: the newest that runs)"},
    {"file", "NAME", "a file that the plugin requires, e.g. lib/geo.lua"},
    CLI_DATA,
    PLUGIN_JSON,
};

static const struct args_option plugin_rollback_options[] = {
    {"generation", "N", "go to this generation, with its last options"},
    {"change", "N", "go to the result of this change in `plugin history`"},
    {"topic", "TOPIC", "only for this topic"},
    {"group", "PATTERN", "only for these groups, as in config.lua"},
    APPLY_ORDER_OPTIONS,
    {"allow-reveal", NULL, "also give masked data new readers"},
    {"dry-run", NULL, "only show what would change"},
    {"yes", NULL, "do not ask"},
    CLI_DATA,
    PLUGIN_JSON,
};

static const struct args_command plugin_table[] = {
    {.name = "plugin new",
     .operands = "NAME",
     .operands_min = 1,
     .operands_max = 1,
     .about = "Writes a small plugin to start from. Creates "
              "plugins/NAME.lua and its\ntests plugins/NAME_test.lua; replaces "
              "no file.",
     .example = "tidemark plugin new by-country",
     OPTIONS(plugin_new_options),
     .run = plugin_verb_new},
    {.name = "plugin check",
     .operands = "FILE...",
     .operands_min = 1,
     .operands_max = ARGS_ANY,
     .about = "Names the mistakes in plugins, without running them on records. "
              "Exits with\n1 when it finds one.",
     .example = "tidemark plugin check plugins/*.lua",
     OPTIONS(plugin_check_options),
     .run = plugin_verb_check},
    {.name = "plugin test",
     .operands = "FILE...",
     .operands_min = 1,
     .operands_max = ARGS_ANY,
     .about = "Runs the tests of plugins. Those of plugins/x.lua are in "
              "plugins/x_test.lua.\nExits with 1 when one fails, or none ran.",
     .example = "tidemark plugin test plugins/by-country.lua",
     OPTIONS(plugin_test_options),
     .run = plugin_verb_test},
    {.name = "plugin run",
     .operands = "[FILE]",
     .operands_max = 1,
     .about = "Shows what a plugin does with records. Each line of standard "
              "input is a\nrecord, as for `tidemark produce`. Exits with 1 "
              "when the plugin fails for one.\nFor an assignor, it shows the "
              "plan for a group. Without FILE, it runs all\nplugins that the "
              "config declares for --topic. For a processor, it shows "
              "the\nemits, and runs the timers at the end.",
     .example = "echo '{\"country\":\"de\"}' | tidemark plugin run "
                "plugins/by-country.lua",
     OPTIONS(plugin_run_options),
     .run = plugin_verb_run},
    {.name = "plugin bench",
     .operands = "[FILE]",
     .operands_max = 1,
     .about = "Measures a plugin with the records of a file. Prints time "
              "and memory,\nand how many records are moved, changed or "
              "refused.\nAn assignor is measured with a group.",
     .example = "tidemark plugin bench plugins/by-country.lua --input "
                "records.json",
     OPTIONS(plugin_bench_options),
     .run = plugin_verb_bench},
    {.name = "plugin replay",
     .operands = "[FILE]",
     .operands_max = 1,
     .about = "Shows what a plugin would do with the latest records of a "
              "topic. Prints\nhow many it would move, change or refuse. "
              "For an assignor, it prints the\nplan for the members and lag of "
              "--group. Changes nothing. A plugin that the\nconfig declares "
              "there has its options; without FILE, all such plugins run.\nFor "
              "a processor, it prints the emits.",
     .example = "tidemark plugin replay plugins/by-country.lua --topic orders "
                "--last 100000",
     OPTIONS(plugin_replay_options),
     .run = plugin_verb_replay},
    {.name = "plugin types",
     .about =
         "Prints what plugins can use, for editors. With this file the Lua "
         "language\nserver completes names and shows what they mean.",
     .example = "tidemark plugin types > plugins/types/tidemark.d.lua",
     OPTIONS(plugin_types_options),
     .run = plugin_verb_types},
    {.name = "plugin list",
     .about =
         "Lists the plugins of a running cluster. Prints the topics "
         "that have\nthem, and whether they work, fail or are disabled. In a "
         "cluster, the worst\nstate counts.",
     .example = "tidemark plugin list --data /srv/tidemark",
     OPTIONS(plugin_sum_options),
     .run = plugin_verb_list},
    {.name = "plugin stats",
     .about = "Counts what plugins do. Starts at 0 with the broker, and with "
              "each new version\nof a plugin or its options. In a cluster, the "
              "brokers' counts are added up.",
     .example = "tidemark plugin stats --json",
     OPTIONS(plugin_sum_options),
     .run = plugin_verb_stats},
    {.name = "plugin metrics",
     .about =
         "Lists what plugins count with tm.metric. A restart of the broker "
         "begins anew.",
     .example = "tidemark plugin metrics",
     OPTIONS(plugin_state_options),
     .run = plugin_verb_metrics},
    {.name = "plugin errors",
     .about = "Lists the last 100 errors of plugins since the broker was "
              "started.",
     .example = "tidemark plugin errors",
     OPTIONS(plugin_state_options),
     .run = plugin_verb_errors},
    {.name = "plugin history",
     .operands = "NAME",
     .operands_min = 1,
     .operands_max = 1,
     .about = "Lists the generations of a plugin, and its changes. Shows which "
              "generation\nruns where, and who attached it with which options.",
     .example = "tidemark plugin history by-country",
     OPTIONS(plugin_history_options),
     .run = plugin_verb_history},
    {.name = "plugin show",
     .operands = "NAME",
     .operands_min = 1,
     .operands_max = 1,
     .about = "Prints the source of a plugin, as the cluster has stored it.",
     .example = "tidemark plugin show by-country --generation 2 > "
                "plugins/by-country.lua",
     OPTIONS(plugin_show_options),
     .run = plugin_verb_show},
    {.name = "plugin rollback",
     .operands = "NAME",
     .operands_min = 1,
     .operands_max = 1,
     .about = "Undoes the last change of a plugin. Its topics and groups get "
              "back the source\nand the options that they had before. Shows "
              "the change and asks first.\nconfig.lua is not edited, so the "
              "next `tidemark apply` undoes the rollback.",
     .example = "tidemark plugin rollback by-country --topic orders",
     OPTIONS(plugin_rollback_options),
     .run = plugin_verb_rollback},
};

const struct args_group plugin_commands = {plugin_table,
                                           ARRAY_COUNT(plugin_table)};
