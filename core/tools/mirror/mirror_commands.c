/* mirror_commands.c - the table of `tidemark mirror`. */
#include "tools/mirror/mirror_commands.h"

#include "tools/cli/cli_options.h"
#include "tools/sql/list_verb.h"

static const struct args_option mirror_status_options[] = {CLI_JSON, CLI_DATA};

static const struct args_option mirror_promote_options[] = {
    {"force", NULL, "check nothing; give up records not yet copied"},
    CLI_CHANGE,
    CLI_DATA,
};

static const struct args_command mirror_table[] = {
    {.name = "mirror list",
     .about = "Lists the mirrors, and counts their topics by state.",
     .example = "tidemark mirror list",
     OPTIONS(mirror_status_options),
     .run = list_verb_mirrors},
    {.name = "mirror status",
     .operands = "[NAME]",
     .operands_max = 1,
     .about = "Shows how far mirrors have copied their topics.\n\n"
              "Exits with 1 if a topic has a problem. Lag is not a problem.",
     .example = "tidemark mirror status old",
     OPTIONS(mirror_status_options),
     .run = mirror_verb_status},
    {.name = "mirror promote",
     .operands = "NAME [TOPIC...]",
     .operands_min = 1,
     .operands_max = ARGS_ANY,
     .about = "Stops copying topics, and makes them writable. This cannot be "
              "undone.\nWithout topics, it promotes all topics of the mirror."
              "\n\nStop the producers and consumers at the source first. The "
              "command watches the\nsource for 5 s. It changes nothing and "
              "exits with 1 if it finds lag, writes,\nan open transaction, "
              "an active group, a group that would skip records,\na masked "
              "copy, a missing "
              "mask or another partitioner.\n\nWith "
              "--dry-run it is a drill, which also lists "
              "what readers would lack here.",
     .example = "tidemark mirror promote old orders payments",
     OPTIONS(mirror_promote_options),
     .run = mirror_verb_promote},
    {.name = "mirror resume",
     .operands = "NAME",
     .operands_min = 1,
     .operands_max = 1,
     .about =
         "Continues a mirror whose source has another cluster id, as after "
         "a restore.\n\nIt compares the last 10,000 offsets of each "
         "partition. A topic that differs\nstops and keeps its records, and "
         "the command then exits with 1.",
     .example = "tidemark mirror resume main",
     OPTIONS(mirror_status_options),
     .run = mirror_verb_resume},
};

const struct args_group mirror_commands = {mirror_table,
                                           ARRAY_COUNT(mirror_table)};
