/* commands.c - the table of `tidemark topic`, `group`, `produce`, `consume`,
 * `plan`, `apply`, `sql` and the short lists. Help, man page and completions
 * are made from it.
 *
 * A new verb needs a file, a row here and a declaration in cli_private.h. */
#include "tools/cli/cli.h"
#include "tools/cli/cli_options.h"
#include "tools/cli/cli_private.h"
#include "tools/sql/list_verb.h"
#include "tools/plan/apply_send.h"

static const struct args_option cli_create_options[] = {
    {"partitions", "N", "the number of partitions (default: the broker's)"},
    {"replication-factor", "N",
     "replicas of each partition (default: the broker's)"},
    {"config", "KEY=VALUE",
     "a topic config, e.g. retention.ms=7d; may be repeated"},
    {"if-absent", NULL, "skip topics that exist already"},
    CLI_JSON,
    CLI_SERVER,
};

static const struct args_option cli_list_options[] = {
    {"internal", NULL, "list internal topics of the broker, too"},
    CLI_JSON,
    CLI_SERVER,
};

/* Of commands that only show something. */
static const struct args_option cli_describe_options[] = {
    CLI_JSON,
    CLI_SERVER,
};

static const struct args_option cli_query_options[] = {CLI_JSON, CLI_DATA};

static const struct args_option cli_alter_options[] = {
    {"config", "KEY=VALUE",
     "a topic config, e.g. retention.ms=7d; may be repeated"},
    {"delete-config", "KEY",
     "a config that goes back to its default; may be repeated"},
    {"partitions", "N",
     "the number of partitions that the topic shall have;\n"
     "more than now"},
    {"allow-delete", NULL, "also if that deletes stored records"},
    CLI_DRY_RUN,
    {"yes", NULL, "do not ask on a terminal"},
    CLI_JSON,
    CLI_SERVER,
};

static const struct args_option cli_trim_options[] = {
    {"before", "POSITION", "keep this record and later ones; required"},
    {"partition", "N", "only this partition"},
    {"limit", "N=OFFSET",
     "in partition N, keep this offset and later ones in\n"
     "any case; may be repeated. Partitions that are not\n"
     "named keep all records"},
    CLI_CHANGE,
    CLI_JSON,
    CLI_SERVER,
};

static const struct args_option cli_delete_options[] = {
    CLI_CHANGE,
    {"if-present", NULL, "skip topics that do not exist"},
    CLI_JSON,
    CLI_SERVER,
};

static const struct args_option cli_reset_options[] = {
    {"to", "POSITION", "where the group goes on"},
    {"shift", "N", "so many records on; -N: back"},
    {"as-of", "TIME",
     "where the group was then, by the table lag_history;\n"
     "a time or a duration, as for --to"},
    {"topic", "TOPIC",
     "all partitions of this topic; may be repeated\n"
     "(default: all partitions that the group reads)"},
    {"partition", "N", "only this partition"},
    {"from-file", "FILE",
     "offsets from a CSV file with the columns topic,\n"
     "partition, offset and perhaps group_id, as `sql` or a\n"
     "spreadsheet saves it; or JSON as --json prints it"},
    {"from-sql", "QUERY",
     "offsets from a query of `tidemark sql`, with the\n"
     "columns group_id, topic, partition, offset"},
    CLI_CHANGE,
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option cli_undo_options[] = {
    CLI_CHANGE,
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option cli_group_delete_options[] = {
    {"topic", "TOPIC",
     "only the offsets in this topic, while the consumers\n"
     "may read other topics; may be repeated"},
    {"unused", "DURATION",
     "in place of GROUP: the groups that have had no\n"
     "member and no commit for so long, such as 30d"},
    CLI_CHANGE,
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option cli_produce_options[] = {
    {"keys", "SEPARATOR", "lines are KEY SEPARATOR VALUE; '\\t' is a tab"},
    {"key", "TEXT", "the key of every record"},
    {"header", "NAME=VALUE", "a header for every record; may be repeated"},
    {"records", NULL,
     "lines are records in JSON, as from `consume --json`:\n"
     "value, and perhaps key, headers, timestamp"},
    {"encode", NULL,
     "write JSON in the format of the subject TOPIC-value,\n"
     "and keys in that of TOPIC-key if it exists"},
    {"message", "NAME", "with --encode: the Protobuf message of the values"},
    {"csv", NULL, "each row below the header becomes a JSON object"},
    {"key-column", "COLUMN", "with --csv: the key; may be repeated"},
    {"text", "COLUMN", "with --csv: a column of text; may be repeated"},
    {"file", "FILE", "send this whole file as one value"},
    {"from-line", "N", "start at this line of the input"},
    {"partition", "N", "the partition (default: by key, or by turns)"},
    {"compression", "CODEC", "none, gzip, snappy, lz4 or zstd (default: none)"},
    {"acks", "0|1|all", "replicas that must confirm a record (default: all)"},
    {"json", NULL,
     "print the result as JSON; if the input comes from\n"
     "`consume --json`, copy its records"},
    CLI_SERVER,
};

static const struct args_option cli_consume_options[] = {
    {"from", "POSITION", "where to start (default: first)"},
    {"to", "POSITION", "where to stop (default: never)"},
    {"where", "CONDITION",
     "print only the records that match; repeat it for\n"
     "several conditions, which must all hold"},
    {"count", "N", "stop after printing so many records"},
    {"partition", "N", "only this partition"},
    {"group", "GROUP",
     "join a consumer group: share the partitions, commit\n"
     "offsets, continue at them; --from is for partitions\n"
     "without committed offsets"},
    {"queue", "GROUP",
     "work for a share group: accept each record once it\n"
     "is printed; by default a new group starts at the end"},
    {"release", NULL, "with --queue: give each record back as failed"},
    {"reject", NULL, "with --queue: reject each record, so that it is dead"},
    {"uncommitted", NULL,
     "also print the records of open and aborted\ntransactions"},
    {"decode", NULL,
     "print data with a schema id as JSON, also\ninto a pipe or a file"},
    {"keys", NULL, "print the key and a tab before the value"},
    {"headers", NULL, "print the headers before that"},
    {"offsets", NULL, "print partition and offset before that"},
    {"json", NULL,
     "print JSON, one record per line; `produce --json`\n"
     "reads it"},
    CLI_SERVER,
};

/* Of plan and apply. */
#define CLI_PLAN                                                               \
    {"config", "FILE", "config file; by default that of `tidemark serve`"},    \
        CLI_LOCAL,                                                             \
        {"allow-delete", NULL,                                                 \
         "also delete absent topics and users, records and\nreplicas"},        \
        {"allow-reveal", NULL, "also give masked data new readers"},           \
    {                                                                          \
        "force", NULL, "also topics that somebody has read within a day"       \
    }

static const struct args_option cli_plan_options[] = {
    CLI_PLAN,
    {"out", "FILE", "save the plan, for `tidemark apply FILE`"},
    CLI_JSON,
};

static const struct args_option cli_apply_options[] = {
    CLI_CHANGE,
    CLI_PLAN,
    APPLY_ORDER_OPTIONS,
    CLI_JSON,
};

static const struct args_option cli_export_options[] = {
    {"server", "HOST:PORT",
     "a broker of Tidemark or Apache Kafka, or several\nwith commas"},
    CLI_PROFILE,
    {"data", "FOLDER",
     "the data folder of a broker on this machine\n(default: that of the "
     "config)"},
    {"config", "FILE", "its config file (default: that of\n`tidemark serve`)"},
    CLI_JSON,
};

static const struct args_option cli_sql_options[] = {
    CLI_JSON,
    {"csv", NULL,
     "print CSV with a header; text that a spreadsheet\n"
     "would run as a formula gets a ' in front"},
    {"raw", NULL, "with --csv: print the exact bytes, without any '"},
    {"spreadsheet", NULL,
     "like --csv, with times as dates, binary values\n"
     "in base64, and a byte order mark"},
    {"timeout", "DURATION", "end a query that takes longer (default: 10s)"},
    {"memory", "SIZE",
     "what a query may use (default: 256MiB, or half of\n"
     "a smaller container's memory)"},
    {"rows", "N", "print at most so many rows (default: 1000000)"},
    CLI_DATA,
};

static const struct args_command cli_table[] = {
    {.name = "topic create",
     .operands = "TOPIC...",
     .operands_min = 1,
     .operands_max = ARGS_ANY,
     .about = "Creates topics.",
     .example = "tidemark topic create orders --partitions 6 "
                "--config retention.ms=7d",
     OPTIONS(cli_create_options),
     .run = topic_verb_create},
    {.name = "topic list",
     .about = "Lists the topics.",
     .example = "tidemark topic list --server broker1:9092",
     OPTIONS(cli_list_options),
     .run = topic_verb_list},
    {.name = "topic describe",
     .operands = "TOPIC...",
     .operands_min = 1,
     .operands_max = ARGS_ANY,
     .about = "Shows topics in detail. Prints leader, replicas and offsets of "
              "each partition,\nand configs and sizes if the brokers offer "
              "them.",
     .example = "tidemark topic describe orders",
     OPTIONS(cli_describe_options),
     .run = topic_verb_describe},
    {.name = "topic configs",
     .operands = "TOPIC",
     .operands_min = 1,
     .operands_max = 1,
     .about = "Lists all configs of a topic, also those that it does not set. "
              "SOURCE is\ntopic, broker or default. --json adds the meaning "
              "of each config.",
     .example = "tidemark topic configs orders",
     OPTIONS(cli_describe_options),
     .run = topic_verb_configs},
    {.name = "topic alter",
     .operands = "TOPIC...",
     .operands_min = 1,
     .operands_max = ARGS_ANY,
     .about =
         "Changes configs of topics, and adds partitions. Records that "
         "are there stay\nin their partitions; clients may send later ones "
         "of the same key to another.\n\n"
         "A change that would delete records needs --allow-delete. If keys "
         "would move, it\nwarns, and asks on a terminal.",
     .example = "tidemark topic alter orders --config retention.ms=7d "
                "--partitions 12",
     OPTIONS(cli_alter_options),
     .run = topic_verb_alter},
    {.name = "topic trim",
     .operands = "TOPIC",
     .operands_min = 1,
     .operands_max = 1,
     .about =
         "Deletes the oldest records of a topic. Shows how many go in each "
         "partition\nand asks first.\n\n"
         "POSITION is one of\n"
         "  1234                    this offset\n"
         "  7d                      7 days ago; also s, m, h, w\n"
         "  2026-11-25T10:00+01:00  this time; UTC without a zone\n"
         "  -100                    the last 100 of each partition\n"
         "  end                     the next record: all go",
     .example = "tidemark topic trim orders --before 7d",
     OPTIONS(cli_trim_options),
     .run = topic_verb_trim,
     .deletes_by_age = true},
    {.name = "topic delete",
     .operands = "TOPIC...",
     .operands_min = 1,
     .operands_max = ARGS_ANY,
     .about = "Deletes topics and all their records.",
     .example = "tidemark topic delete orders --yes",
     OPTIONS(cli_delete_options),
     .run = topic_verb_delete},
    {.name = "group list",
     .about =
         "Lists the consumer groups with their members and lag. TYPE is "
         "classic,\nconsumer or share, as in SQL and --json. In a pipe or a "
         "file, that column\nhas the title PROTOCOL, and PROTOCOL_TYPE has the "
         "title TYPE.",
     .example = "tidemark group list",
     OPTIONS(cli_describe_options),
     .run = group_verb_list},
    {.name = "group describe",
     .operands = "GROUP...",
     .operands_min = 1,
     .operands_max = ARGS_ANY,
     .about = "Shows consumer groups in detail. For each partition it prints "
              "the committed\noffset, the end, how many records lie in between "
              "(the lag), and the member\nthat reads it; and why the group "
              "rebalanced last. With\ngroup.protocol=consumer, it also prints "
              "the epoch, and which member waits\nfor which partition.",
     .example = "tidemark group describe billing",
     OPTIONS(cli_describe_options),
     .run = group_verb_describe},
    {.name = "group reset",
     .operands = "[GROUP]",
     .operands_max = 1,
     .about =
         "Sets where a consumer group goes on reading. Shows how many records "
         "would be\nskipped or read again and asks first. Its consumers must "
         "be "
         "stopped. All\noffsets change, or none.\n\n"
         "POSITION is one of\n"
         "  first, end              the oldest record, the next one\n"
         "  1234                    this offset\n"
         "  -100                    the last 100 of each partition\n"
         "  10m                     10 minutes ago; also s, h, d, w\n"
         "  2026-11-25T10:00+01:00  this time; UTC without a zone",
     .example = "tidemark group reset billing --to 2h",
     OPTIONS(cli_reset_options),
     .run = group_verb_reset},
    {.name = "group undo",
     .operands = "GROUP...",
     .operands_min = 1,
     .operands_max = ARGS_ANY,
     .about = "Restores the offsets that groups had before their last reset, "
              "undo or\ndeletion, also by other tools. Shows them and asks "
              "first.",
     .example = "tidemark group undo billing",
     OPTIONS(cli_undo_options),
     .run = group_verb_undo},
    {.name = "group delete",
     .operands = "[GROUP...]",
     .operands_max = ARGS_ANY,
     .about = "Deletes consumer groups and their offsets. Their consumers must "
              "be stopped.\n`tidemark group undo` brings the offsets back.\n"
              "--unused shows the groups and asks first. It keeps those of "
              "pipelines and\n"
              "mirrors, and queues with unfinished jobs:\n"
              "  tidemark group delete --unused 30d --dry-run",
     .example = "tidemark group delete billing",
     OPTIONS(cli_group_delete_options),
     .run = group_verb_delete,
     .deletes_by_age = true},
    {.name = "queue list",
     .about = "Lists the queues with their workers and backlog. It has a row "
              "for each share\ngroup and topic. BACKLOG counts the unfinished "
              "jobs; HELD, DELAYED and BLOCKED\nare parts of it.",
     .example = "tidemark queue list",
     OPTIONS(cli_query_options),
     .run = list_verb_queues},
    {.name = "view list",
     .about = "Lists the views with their sources and conditions. `tidemark "
              "plugin list` has\ntheir serializers.",
     .example = "tidemark view list",
     OPTIONS(cli_query_options),
     .run = list_verb_views},
    {.name = "pipeline list",
     .about = "Lists the pipelines with their state, lag and errors. It needs "
              "alter on the\ncluster.",
     .example = "tidemark pipeline list",
     OPTIONS(cli_query_options),
     .run = list_verb_pipelines},
    {.name = "broker list",
     .about = "Lists the brokers with their addresses, and names those that "
              "have stepped back.\n`tidemark cluster status` has all their "
              "problems.",
     .example = "tidemark broker list",
     OPTIONS(cli_query_options),
     .run = list_verb_brokers},
    {.name = "produce",
     .operands = "TOPIC [VALUE...]",
     .operands_min = 1,
     .operands_max = ARGS_ANY,
     .about =
         "Writes records to a topic. Each VALUE becomes a record; "
         "without any,\neach line of standard input does.\n\n"
         "With --csv, give a file instead of values. A column named a.b fills "
         "a nested\n"
         "field. Add --encode for a topic with a schema:\n\n"
         "  tidemark produce users --csv users.csv --key-column id --encode",
     .example = "printf 'ada\\t1\\nbob\\t2\\n' | tidemark produce orders "
                "--keys '\\t'",
     OPTIONS(cli_produce_options),
     .run = produce_verb},
    {.name = "consume",
     .operands = "TOPIC",
     .operands_min = 1,
     .operands_max = 1,
     .about = "Prints the records of a topic and waits for more. Records of a "
              "transaction\nare printed when it commits.\n\n"
              "POSITION is one of\n"
              "  first, end              the oldest record, the next one\n"
              "  1234                    this offset\n"
              "  -100                    the last 100 of each partition\n"
              "  10m                     10 minutes ago; also s, h, d, w\n"
              "  2026-11-25T10:00+01:00  this time; UTC without a zone\n"
              "  2026-11-25              the begin of this day in UTC\n"
              "  1795600800000           a timestamp that --json prints\n\n"
              "CONDITION tests a field: key, header.NAME, value, or value.PATH "
              "for JSON\n"
              "  value.country=DE,FR     equals one of these\n"
              "  'value.total>=100'      at least; also >, <= and <\n"
              "  'value.country!=DE'     exists, and equals none of these\n"
              "  key.id=7                a field of the key equals 7\n"
              "  key^=eu-                begins with\n"
              "  'value*=error'          contains\n"
              "  header.trace            exists; '!header.trace' does not\n"
              "  ada                     is in the key or the value",
     .example = "tidemark consume orders --from 10m --to end --json",
     OPTIONS(cli_consume_options),
     .run = consume_verb},
    {.name = "plan",
     .about = "Compares a config with the cluster. Prints what "
              "`tidemark apply`\nwould change, and changes nothing itself. "
              "Topics that the config does not\nmention are unmanaged, and "
              "stay as they are.\n\n"
              "Exits with 0 if there is nothing to do, 2 if changes are "
              "pending, 1 on errors.",
     .example = "tidemark plan --config /etc/tidemark/config.lua",
     OPTIONS(cli_plan_options),
     .run = plan_verb,
     .misuse_fails = true},
    {.name = "apply",
     .operands = "[FILE]",
     .operands_max = 1,
     .about =
         "Changes the cluster so that it matches a config. Prints "
         "the plan and\nasks first. What `tidemark plan` does not show is "
         "never changed: where\nsomebody has changed a topic since, its "
         "change is refused.\n\n"
         "With a FILE from `tidemark plan --out`, it applies exactly that "
         "plan and does\nnot ask. It refuses another cluster, or one whose "
         "topics have changed since.\n\n"
         "Exits with 0 if all was applied or there is nothing to do, 1 on "
         "errors.",
     .example = "tidemark apply --config /etc/tidemark/config.lua --yes",
     OPTIONS(cli_apply_options),
     .run = apply_verb},
    {.name = "export",
     .operands = "[TOPIC...]",
     .operands_max = ARGS_ANY,
     .about =
         "Prints the cluster as a config whose plan is empty. It has the "
         "topics with\ntheir configs and plugins, views, pipelines, assignors, "
         "queues, defaults,\nand the "
         "source of your own plugins.\n"
         "With names or patterns such as 'orders.*', it prints only those "
         "topics.\n\n"
         "It has the latest version of each schema. A new cluster would give "
         "them other\nids, so run `tidemark schema import` there first.\n\n"
         "From Apache Kafka, or from a broker on another machine, it "
         "reads only topics,\nconfigs, ACLs and quotas. Unsupported items "
         "become comments.",
     .example = "tidemark export --server kafka1:9092 > topics.lua",
     OPTIONS(cli_export_options),
     .run = export_verb},
    {.name = "sql",
     .operands = "[QUERY]",
     .operands_max = ARGS_ANY, /* the verb says that quotes are missing */
     .about = "Asks a broker with SQL. Tables tell what it stores and what it "
              "does now:\ntopics, partitions, lag, members, connections and "
              "others; .tables lists them.\nA query only reads. Without one, a "
              "prompt asks for queries. With a profile,\nthe tables show only "
              "the topics and groups that its user may describe.",
     .example = "tidemark sql \"select * from lag where lag > 0\"",
     OPTIONS(cli_sql_options),
     .run = sql_verb},
};

const struct args_group cli_commands = {cli_table, ARRAY_COUNT(cli_table)};
