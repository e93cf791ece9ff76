/* ops_commands.c - the table of `tidemark doctor`, `log` and `cluster`. */
#include "tools/cluster/ops_commands.h"

#include "tools/cli/cli_options.h"
#include "tools/cluster/cluster_view.h"

#define CLUSTER_TIMEOUT                                                        \
    {                                                                          \
        "timeout", "DURATION",                                                 \
            "stop waiting after so long without progress\n(default: 2m)"       \
    }

static const struct args_option console_options[] = {
    {"no-browser", NULL, "only print the link"},
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option health_options[] = {
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option doctor_options[] = {
    CLI_JSON,
    CLI_SERVER,
    {"config", "FILE", "its config file; by default that of `tidemark serve`"},
};

static const struct args_option backup_options[] = {
    {"rate", "SIZE", "bytes a second to copy at most (default: no\nlimit)"},
    {"quick", NULL, "do not read the earlier backup to find damage"},
    {"partial", NULL,
     "finish the backup even if some partitions cannot\nbe copied"},
    {"timeout", "DURATION",
     "give up after so long without progress\n(default: 30s)"},
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option restore_options[] = {
    {"data", "FOLDER", "the data folder to make; new or empty"},
    {"node-id", "ID", "the node.id of its broker (default: 1)"},
    {"check", NULL, "only check the backup"},
    {"list", NULL, "only list the states that the backup keeps"},
    {"as-of", "TIME",
     "take the last state up to this time, or this long\nago (default: the "
     "newest)"},
    {"from-tier", NULL,
     "in place of BACKUP: the uploaded records and the\n"
     "metadata in the store of tiered storage"},
    {"config", "FILE",
     "with --from-tier: names the store, and the defaults\n"
     "of --data and --node-id"},
    CLI_JSON,
    CLI_NO_PROFILE,
};

static const struct args_option tier_claim_options[] = {
    CLI_CHANGE,
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option log_dump_options[] = {
    {"records", NULL, "show each record, too"},
    CLI_JSON,
    CLI_NO_PROFILE,
};

static const struct args_option log_check_options[] = {
    CLI_JSON,
    CLI_NO_PROFILE,
};

static const struct args_option transaction_list_options[] = {
    {"all", NULL, "list the idle transactional ids, too"},
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option transaction_abort_options[] = {
    CLI_CHANGE,
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option cluster_status_options[] = {
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option cluster_verify_options[] = {
    {"rate", "SIZE",
     "bytes a second that each broker may read (default:\nno limit)"},
    CLUSTER_TIMEOUT,
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option cluster_join_options[] = {
    CLUSTER_TIMEOUT,
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option cluster_leave_options[] = {
    {"force", NULL, "accept too few replicas, and full or slow disks"},
    CLI_CHANGE,
    CLUSTER_TIMEOUT,
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option cluster_balance_options[] = {
    {"rate", "SIZE",
     "bytes a second that each broker may send; 0: no\nlimit (default: 50MiB)"},
    {"cancel", NULL, "take back the moves that are under way"},
    CLI_CHANGE,
    CLUSTER_TIMEOUT,
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option cluster_elect_options[] = {
    {"partition", "N", "the partition; required"},
    {"broker", "ID", "its new leader; required"},
    CLI_CHANGE,
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option cluster_recover_options[] = {
    {"data", "FOLDER", "the data folder of the stopped broker; required"},
    {"node-id", "ID", "its node.id, if the folder no longer says it"},
    CLI_CHANGE,
    CLI_JSON,
    CLI_NO_PROFILE,
};

static const struct args_option cluster_loss_options[] = {
    {"partition", "N", "only this partition (default: all)"},
    {"force", NULL, "also if a replica that may have the records is down"},
    CLI_CHANGE,
    CLI_JSON,
    CLI_DATA,
};

static const struct args_option cluster_ca_options[] = {
    {"finish", NULL, "use the new CA, and drop the old one"},
    {"yes", NULL, "do not ask; required where there is no terminal"},
    CLI_JSON,
    CLI_DATA,
};

static const struct args_command ops_table[] = {
    {.name = "console",
     .about = "Opens the web console of a broker on this machine. Prints a "
              "link that\nlogs in as a superuser, once, within five minutes. "
              "On a desktop it opens the\nlink in a browser. If no listener "
              "has a console, the broker opens one on a\nfree loopback port "
              "until it stops.",
     .example = "tidemark console",
     OPTIONS(console_options),
     .run = console_verb},
    {.name = "doctor",
     .about = "Finds out why clients do not get through to a broker, or get no "
              "records.\nConnects as they do, also to the addresses that the "
              "broker gives them. On the\nmachine of the broker it looks at "
              "consumer groups and partitioners,\ntoo.\n\n"
              "Exits with 0 if all is fine, 1 if there is a problem.",
     .example = "tidemark doctor --server localhost:9092",
     OPTIONS(doctor_options),
     .run = doctor_verb},
    {.name = "health",
     .about = "Checks that one broker serves and has caught up. It is the "
              "health check of\ncontainers. In a rolling restart, wait for it "
              "before you stop the next broker.\n\n"
              "Exits with 0 if the broker serves and all its replicas "
              "are in sync,\notherwise with 1.",
     .example = "tidemark health",
     OPTIONS(health_options),
     .run = health_verb},
    {.name = "backup",
     .operands = "FOLDER",
     .operands_min = 1,
     .operands_max = 1,
     .about =
         "Copies a running broker or cluster into a folder. Copies "
         "records, topics,\nplugins, schemas, offsets, queues, users and "
         "ACLs.\nFrom another "
         "machine it needs a superuser's profile.\nA later run copies only "
         "the changes.\n"
         "A run that fails leaves the earlier backup whole. A run that "
         "succeeds keeps\n"
         "the earlier state for three days: see `tidemark restore --list`.\n\n"
         "Exits with 0 if the backup is complete, otherwise with 1.",
     .example = "tidemark backup /mnt/backup/tidemark --rate 50MiB",
     OPTIONS(backup_options),
     .run = backup_verb},
    {.name = "restore",
     .operands = "[BACKUP]",
     .operands_max = 1,
     .about =
         "Checks a backup and makes a data folder of it. The result is a "
         "new cluster of\none broker, to which other brokers can be "
         "added. Where records would\nexpire, it raises retention.ms by the "
         "age of the backup.\n\n"
         "If all disks are lost and there is no backup:\n"
         "  tidemark restore --from-tier --config /etc/tidemark/config.lua\n\n"
         "Exits with 1 if the backup is damaged.",
     .example =
         "tidemark restore /mnt/backup/tidemark --data /var/lib/tidemark",
     OPTIONS(restore_options),
     .run = restore_verb},
    {.name = "tier claim",
     .about = "Takes over the store of tiered storage. A restored or recovered "
              "cluster can\nonly read its store until then; afterwards, the "
              "former owner can only read it.\nChecks each object, and asks "
              "first.\n\n"
              "It also writes a missing or damaged object `owner` again. If "
              "the store is lost\nand tiering is off for all topics, it begins "
              "a new store.",
     .example = "tidemark tier claim --dry-run",
     OPTIONS(tier_claim_options),
     .run = tier_verb_claim},
    {.name = "log dump",
     .operands = "FOLDER",
     .operands_min = 1,
     .operands_max = 1,
     .about = "Shows the batches in the files of a partition. FOLDER is the "
              "folder of a\npartition, or a data folder for all partitions. Of "
              "the journal of a\npartitioner it shows each entry. Values "
              "are shown as stored: no serializer\ndecodes or masks them.",
     .example = "tidemark log dump data/log/orders-0 --records",
     OPTIONS(log_dump_options),
     .run = log_verb_dump},
    {.name = "log check",
     .operands = "FOLDER",
     .operands_min = 1,
     .operands_max = 1,
     .about = "Checks the files of partitions. Compares each batch, record, "
              "index and\nstate file with the others, and each entry in the "
              "journals of partitioners;\na broker may be running. Exits "
              "with 1 when it finds a problem, and names\nthe offsets that are "
              "lost.",
     .example = "tidemark log check data",
     OPTIONS(log_check_options),
     .run = log_verb_check},
    {.name = "transaction list",
     .about = "Lists the open transactions, the oldest first, with their "
              "partitions.\nConsumers with read_committed wait for them.",
     .example = "tidemark transaction list --all",
     OPTIONS(transaction_list_options),
     .run = transaction_verb_list},
    {.name = "transaction abort",
     .operands = "ID",
     .operands_min = 1,
     .operands_max = 1,
     .about = "Aborts the open transaction of a transactional id, as its "
              "timeout would.\nShows the transaction and asks first.",
     .example = "tidemark transaction abort billing-1",
     OPTIONS(transaction_abort_options),
     .run = transaction_verb_abort},
    {.name = "cluster status",
     .about =
         "Shows the brokers and their problems. Lists partitions that lack "
         "replicas or a\n"
         "leader, with remedies. Works without a majority, too.\n\n"
         "Exits with 0 if all partitions can be written, otherwise with 1.",
     .example = "tidemark cluster status --server 127.0.0.1:9092",
     OPTIONS(cluster_status_options),
     .run = cluster_verb_status},
    {.name = "cluster verify",
     .operands = "[TOPIC...]",
     .operands_max = ARGS_ANY,
     .about =
         "Reads all copies from their disks and compares them. Checks each "
         "broker's\nmetadata too, and waits for the repair of damage. "
         "Clients go on meanwhile, and\nCtrl-C is harmless.\n\n"
         "Exits with 0 if all copies are intact and equal at the end, 1 "
         "if a problem\nremains, 3 if some copies could not be checked.",
     .example = "tidemark cluster verify orders --rate 100MiB",
     OPTIONS(cluster_verify_options),
     .run = cluster_verb_verify},
    {.name = "cluster join",
     .operands = "[ID...]",
     .operands_max = CLUSTER_MEMBERS_MAX,
     .about =
         "Takes in new brokers and waits for their replicas. First list all "
         "brokers in\n"
         "cluster.peers, and start the new ones with empty data folders. "
         "A single broker\n"
         "reads its config again; a broker that is leaving stays. Without "
         "an ID, it waits\n"
         "for all of cluster.peers.",
     .example = "tidemark cluster join 2 3",
     OPTIONS(cluster_join_options),
     .run = cluster_verb_join},
    {.name = "cluster leave",
     .operands = "ID...",
     .operands_min = 1,
     .operands_max = CLUSTER_MEMBERS_MAX,
     .about = "Removes brokers from the cluster. Their replicas move to other "
              "brokers first,\nand "
              "then they stop. Refuses if records would be lost. Ctrl-C only "
              "ends the wait.",
     .example = "tidemark cluster leave 3",
     OPTIONS(cluster_leave_options),
     .run = cluster_verb_leave},
    {.name = "cluster balance",
     .about = "Evens out replicas and leaders. Shows a plan, asks, and moves "
              "partitions while\n"
              "clients go on. Ctrl-C only ends the wait.",
     .example = "tidemark cluster balance --rate 20MiB",
     OPTIONS(cluster_balance_options),
     .run = cluster_verb_balance},
    {.name = "cluster elect",
     .operands = "TOPIC",
     .operands_min = 1,
     .operands_max = 1,
     .about = "Names the leader of a partition. If the partition is offline, "
              "all records that\n"
              "this broker lacks are lost for good. If it has two histories, "
              "that of this\nbroker continues. Readers of lost records go "
              "back. Lists them, and asks first.",
     .example = "tidemark cluster elect orders --partition 0 --broker 2",
     OPTIONS(cluster_elect_options),
     .run = cluster_verb_elect},
    {.name = "cluster recover",
     .about = "Makes a new cluster of one stopped broker. Use it when half of "
              "the brokers or\n"
              "more have lost their disks, or a single broker has lost its "
              "metadata. Says\n"
              "what may be lost and asks first. Keeps all records and the old "
              "metadata.\n"
              "Other brokers then join with empty data folders.",
     .example = "tidemark cluster recover --data /var/lib/tidemark",
     OPTIONS(cluster_recover_options),
     .run = cluster_verb_recover},
    {.name = "cluster accept-loss",
     .operands = "TOPIC",
     .operands_min = 1,
     .operands_max = 1,
     .about =
         "Gives up the offsets that no replica has. Consumers and new "
         "replicas can then\npass them. Shows the offsets and asks first. "
         "Refuses while a replica that may\nhave them is down."
         "\nAlso accepts the topic's lost work, which the SQL table "
         "`losses` lists,\nand its damaged or missing objects in the store.\n\n"
         "With a pipeline's name as TOPIC, lets that pipeline continue "
         "after it has\nstopped for lost state or output.",
     .example = "tidemark cluster accept-loss orders --partition 0",
     OPTIONS(cluster_loss_options),
     .run = cluster_verb_accept_loss},
    {.name = "cluster renew-ca",
     .about = "Replaces the CA of tls = \"auto\". Adds a new CA to ca.crt; the "
              "brokers use it\nafter a second run with --finish. Passwords and "
              "open connections stay.",
     .example = "tidemark cluster renew-ca",
     OPTIONS(cluster_ca_options),
     .run = cluster_verb_renew_ca},
};

const struct args_group ops_commands = {ops_table, ARRAY_COUNT(ops_table)};
