/* dlq_commands.c - the table of `tidemark dlq`. */
#include "tools/cli/cli_options.h"
#include "tools/dlq/dlq_verb.h"

#define DLQ_SINCE                                                              \
    {                                                                          \
        "since", "TIME",                                                       \
            "only those set aside since then: 2h (ago) or\n2026-11-25T10:00"   \
    }

static const struct args_option dlq_list_options[] = {
    DLQ_SINCE,
    CLI_JSON,
    CLI_SERVER,
};

static const struct args_option dlq_show_options[] = {
    DLQ_SINCE,
    {"reason", "TEXT", "only those with this reason of `dlq reasons`"},
    {"all", NULL, "also those that were replayed"},
    {"count", "N", "at most so many (default: 20; all with --json)"},
    CLI_JSON,
    CLI_SERVER,
};

static const struct args_option dlq_replay_options[] = {
    {"fix", "PLUGIN",
     "a serializer whose on_produce() repairs or drops\neach record first"},
    {"option", "NAME=VALUE", "an option of that plugin; may be repeated"},
    {"dry-run", NULL, "ask the topic's plugins, but change nothing"},
    {"force", NULL,
     "on a compacted topic, also send letters that could\noverwrite a later "
     "record of their key; if a mask stops a\nletter, send it as you read it; "
     "append jobs that\nother readers would get twice"},
    {"drop-held", NULL, "discard such letters instead of holding them back"},
    DLQ_SINCE,
    {"compression", "CODEC", "none (default), gzip, snappy, lz4 or zstd"},
    CLI_JSON,
    CLI_SERVER,
};

static const struct args_command dlq_table[] = {
    {.name = "dlq list",
     .operands = "[TOPIC...]",
     .operands_max = ARGS_ANY,
     .about = "Counts the dead letters of topics. A dead letter is a record "
              "that a serializer\n"
              "has set aside in TOPIC.dlq. It waits there until it is replayed "
              "or expires.",
     .example = "tidemark dlq list --since 1h",
     OPTIONS(dlq_list_options),
     .run = dlq_verb_list},
    {.name = "dlq reasons",
     .operands = "TOPIC",
     .operands_min = 1,
     .operands_max = 1,
     .about = "Counts the waiting dead letters of a topic by reason. Reasons "
              "that differ only\nin numbers and quoted texts count together. "
              "It reads at most 100,000 letters\nand 128 MiB.",
     .example = "tidemark dlq reasons orders",
     OPTIONS(dlq_list_options),
     .run = dlq_verb_reasons},
    {.name = "dlq show",
     .operands = "TOPIC",
     .operands_min = 1,
     .operands_max = 1,
     .about = "Prints waiting dead letters and their reasons.",
     .example = "tidemark dlq show orders --since 1h",
     OPTIONS(dlq_show_options),
     .run = dlq_verb_show},
    {.name = "dlq replay",
     .operands = "TOPIC",
     .operands_min = 1,
     .operands_max = 1,
     .about = "Sends dead letters to their topic again. They pass through the "
              "topic's plugins.\n"
              "Letters that fail again wait unchanged, and the exit code is "
              "1. The dead jobs\n"
              "of a queue are reopened in that queue, so no other reader gets "
              "them twice.\n\n"
              "On a compacted topic, a letter is held back if its key has a "
              "later record or\n"
              "may have been deleted since. It waits too, and the exit code is "
              "1.\n\n"
              "The group tidemark.dlq.TOPIC remembers the progress, so the "
              "next replay sends\n"
              "no record twice, also after Ctrl-C. After kill -9 it repeats at "
              "most 500.",
     .example = "tidemark dlq replay orders --fix add-currency --dry-run",
     OPTIONS(dlq_replay_options),
     .run = dlq_verb_replay},
};

const struct args_group dlq_commands = {dlq_table, ARRAY_COUNT(dlq_table)};
