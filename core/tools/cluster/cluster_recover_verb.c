/* cluster_recover_verb.c - cluster recover: says what may be lost, asks, and
 * makes a cluster of one stopped broker, with tools/backup/recover.h. */
#include "tools/backup/recover.h"
#include "tools/cli/print.h"
#include "tools/cluster/cluster_cuts.h"
#include "tools/cluster/cluster_verb.h"
#include "tools/cluster/ops_commands.h"
#include "tools/client/exchange.h"

#include <sys/stat.h>
#include <unistd.h>

enum {
    RECOVER_ROWS_SHOWN = 20,
    RECOVER_ANSWER_MS = 2000, /* for each other broker */
    RECOVER_DEFAULT_NODE_ID = 1,
};

static const struct {
    const char *name;
    const char *effect;
} recover_fates[] = {
    [RECOVER_OFFLINE] = {"offline", "no copy here: stays offline"},
    [RECOVER_EMPTY] = {"empty", "its only copy is gone: starts empty"},
    [RECOVER_DAMAGED] = {"damaged", "damaged: see `tidemark log check`"},
    [RECOVER_OLDER] = {"older", "an older folder: prefer another broker"},
    [RECOVER_BEHIND] = {"behind", "was not in sync: may lack later records"},
    [RECOVER_IN_SYNC] = {"in_sync", NULL},
};

static const char *const recover_sources[] = {
    [RECOVER_FROM_DB] = "meta.db",
    [RECOVER_FROM_ENTRIES] = "quorum",
    [RECOVER_FROM_FOLDERS] = "folders",
    [RECOVER_FROM_EARLIER] = "interrupted",
};

struct telling {
    const struct recovery *recovery;
    struct arena arena;
    bool is_json;
};

static void recover_warn(const struct telling *t, struct str text)
{
    if (t->is_json) {
        JSON_ROW(stdout, JSON_WORD("kind", "warning"), JSON_TEXT("text", text));
    } else {
        printf("Warning: %s.\n", text.ptr);
    }
}

static void recover_print_head(const struct telling *t)
{
    const struct recovery *r = t->recovery;

    if (t->is_json) {
        JSON_ROW(stdout, JSON_WORD("kind", "recovery"),
                 JSON_NUMBER("broker", r->node_id),
                 JSON_WORD("source", recover_sources[r->source]),
                 JSON_WORD("old_cluster_id", r->report.old_cluster_id),
                 JSON_WORD("cluster_id", r->report.cluster_id),
                 JSON_NUMBER("last_entry", r->last_index),
                 JSON_NUMBER("applied_entries", r->replayed));
        return;
    }
    printf("Broker %d becomes the only broker of the cluster, and leads its "
           "copies.\n",
           r->node_id);
    if (r->replayed > 0) {
        printf("Entries of the quorum's log that meta.db lacks are applied: "
               "%llu.\n",
               (unsigned long long)r->replayed);
    }
}

static void recover_print_sources(struct telling *t)
{
    const struct recovery *r = t->recovery;

    if (r->db_fault.text[0] != '\0') {
        recover_warn(t, str_of(r->db_fault.text));
    }
    if (r->quorum_fault.text[0] != '\0') {
        recover_warn(t, str_of(r->quorum_fault.text));
    }
    if (r->source == RECOVER_FROM_FOLDERS) {
        recover_warn(t, STR_LIT("topic configs, plugins and the offsets of all "
                                "groups are gone. Values that a serializer "
                                "has encoded are served as stored"));
    } else if (r->peers_count > 0 || r->quorum_fault.text[0] != '\0') {
        recover_warn(
            t, arena_printf(&t->arena,
                            "the metadata here ends with entry %llu. Later "
                            "topics, configs and commits are lost, and so are "
                            "records that this broker did not receive",
                            (unsigned long long)r->last_index));
    }
    for (size_t i = 0; i < r->report.adopted_count; i++) {
        const char *name = r->report.adopted[i].ptr;

        if (t->is_json) {
            JSON_ROW(stdout, JSON_WORD("kind", "rebuilt"),
                     JSON_WORD("topic", name));
        } else {
            printf("Topic \"%s\" is rebuilt from its folders, with unlimited "
                   "retention.\n",
                   name);
        }
    }
}

static void recover_add_partition(struct telling *t,
                                  const struct recover_partition *p,
                                  struct print_table *table)
{
    struct str cells[] = {
        p->topic, arena_printf(&t->arena, "%d", p->index),
        p->end < 0 ? STR_LIT("-")
                   : arena_printf(&t->arena, "%lld", (long long)p->end),
        print_ids(&t->arena, p->others, p->others_count),
        str_of(recover_fates[p->fate].effect)};

    if (t->is_json) {
        JSON_ROW(stdout, JSON_WORD("kind", "partition"),
                 JSON_TEXT("topic", p->topic),
                 JSON_NUMBER("partition", p->index),
                 JSON_WORD("state", recover_fates[p->fate].name),
                 JSON_NULL_IF(p->end < 0, JSON_NUMBER("end_offset", p->end)),
                 JSON_INT32S("other_replicas", p->others, p->others_count));
    } else {
        print_table_add(table, cells);
    }
}

static void recover_print_table(const struct print_table *table, size_t count)
{
    if (table->first == NULL) {
        return;
    }
    fputc('\n', stdout);
    print_table_out(table, stdout);
    if (count > RECOVER_ROWS_SHOWN) {
        printf("and %zu more: --json prints all\n", count - RECOVER_ROWS_SHOWN);
    }
}

/* The worst come first. Only JSON lists the copies that were in sync. */
static void recover_print_partitions(struct telling *t)
{
    const struct recover_report *report = &t->recovery->report;
    struct print_table table = {
        .arena = &t->arena,
        .titles = {"TOPIC", "PARTITION", "END", "OTHER REPLICAS", "COPY HERE"},
        .columns = 5};
    size_t count = 0;

    for (enum recover_fate fate = 0; fate <= RECOVER_IN_SYNC; fate++) {
        for (size_t i = 0; i < report->partitions_count; i++) {
            if (report->partitions[i].fate == fate &&
                (t->is_json ||
                 (fate != RECOVER_IN_SYNC && count++ < RECOVER_ROWS_SHOWN))) {
                recover_add_partition(t, &report->partitions[i], &table);
            }
        }
    }
    if (!t->is_json) {
        printf("Partitions with a copy here that was last known to be "
               "complete: %zu of %zu.\n",
               report->partitions_count - count, report->partitions_count);
        recover_print_table(&table, count);
    }
}

static void recover_print_store(struct telling *t)
{
    const struct recover_report *report = &t->recovery->report;

    for (size_t i = 0; i < report->partitions_count; i++) {
        const struct recover_partition *p = &report->partitions[i];

        if (p->gap_to > 0) {
            recover_warn(
                t,
                arena_printf(&t->arena,
                             "offsets %lld to %lld of %s-%d are lost: this "
                             "disk lacks them, and its metadata is too old "
                             "to list them in the store. `tidemark restore "
                             "--from-tier` may get them",
                             (long long)p->gap_from, (long long)p->gap_to - 1,
                             p->topic.ptr, p->index));
        }
    }
    if (report->has_store) {
        recover_warn(t, STR_LIT("the new cluster can only read the store of "
                                "tiered storage, until you run `tidemark tier "
                                "claim`"));
    }
}

static void recover_print_offsets(const struct telling *t)
{
    struct cut_positions lowered = t->recovery->report.lowered;

    if (t->is_json) {
        cluster_cuts_write(lowered);
    } else if (lowered.count > 0) {
        putchar('\n');
        cluster_cuts_print(lowered, stdout);
    }
}

/* Asks as a client does. Returns the controller that the peer names, if it
 * still serves the old cluster; otherwise -1. */
static int32_t recover_ask_peer(struct telling *t,
                                const struct recover_peer *peer)
{
    struct exchange x = {.arena = &t->arena};
    struct metadata_request request;
    struct metadata_response response;
    struct connection connection;
    struct why why;
    enum err err;

    connection_init(&connection, peer->host, peer->port);
    connection.silence_ms = RECOVER_ANSWER_MS;
    metadata_request_init(&request);
    request.topics_count = 0;
    err = exchange_connect(&connection, &why);
    err = err ? err : exchange_begin(&x, &connection, API_METADATA, 12, &why);
    err = err ? err : EXCHANGE_ASK(metadata, &x, &request, &response, &why);
    connection_fini(&connection);
    return !err && str_eq(response.cluster_id,
                          str_of(t->recovery->report.old_cluster_id))
               ? response.controller_id
               : -1;
}

static void recover_check_peers(struct telling *t)
{
    const struct recovery *r = t->recovery;

    for (int32_t i = 0; i < r->peers_count; i++) {
        int32_t controller;

        fprintf(stderr, "checking whether broker %d runs at %s:%d\n",
                r->peers[i].node_id, r->peers[i].host.ptr, r->peers[i].port);
        controller = recover_ask_peer(t, &r->peers[i]);
        if (controller >= 0 && controller != r->node_id) {
            recover_warn(
                t, arena_printf(
                       &t->arena,
                       "the other brokers still have a majority, and broker %d "
                       "is their controller. A recovery would split the "
                       "cluster in two. Just start this broker instead",
                       controller));
            return;
        }
    }
}

static void recover_print_plan(struct telling *t)
{
    if (t->recovery->source == RECOVER_FROM_EARLIER) {
        recover_warn(t, STR_LIT("an earlier recovery was interrupted; this "
                                "run completes it"));
        return;
    }
    recover_print_head(t);
    recover_print_sources(t);
    recover_print_partitions(t);
    recover_print_store(t);
    recover_print_offsets(t);
    fflush(stdout);
    recover_check_peers(t);
}

static void recover_print_result(const struct telling *t)
{
    if (t->is_json) {
        JSON_ROW(stdout, JSON_WORD("kind", "recovered"),
                 JSON_WORD("old_metadata", t->recovery->kept));
        return;
    }
    printf("Recovered. The old metadata is kept in %s.\nStart this broker. "
           "Other brokers join it with empty data folders; keep their old "
           "ones.\nRestart all producers. The cluster has a new id, so its "
           "backups need a new folder.\n",
           t->recovery->kept);
}

/* Root's files would be unreadable for the broker. */
static enum err recover_become_owner(const char *folder, struct why *why)
{
    struct stat info;

    if (geteuid() == 0 && stat(folder, &info) == 0 &&
        (setgid(info.st_gid) != 0 || setuid(info.st_uid) != 0)) {
        return why_set(why, ERR_DENIED,
                       "could not act as the owner of \"%s\": run this command "
                       "as the broker's user",
                       folder);
    }
    return ERR_NONE;
}

static enum err recover_run(struct cli *cli,
                            const struct recover_options *options)
{
    struct recovery recovery;
    struct telling t = {.recovery = &recovery,
                        .is_json = args_has(cli->args, "json")};
    enum err err = recover_become_owner(options->folder, &cli->why);

    if (err) {
        return err;
    }
    err = recover_prepare(options, &recovery, &cli->why);
    if (!err) {
        recover_print_plan(&t);
    }
    if (!err && cluster_agree(cli, "recover from this folder?")) {
        err = recover_commit(&recovery, &cli->why);
        if (!err) {
            recover_print_result(&t);
        }
    }
    arena_reset(&t.arena);
    recover_free(&recovery);
    return err;
}

int cluster_verb_recover(const struct args *args)
{
    struct recover_options options = {.folder = args_value(args, "data"),
                                      .default_id = RECOVER_DEFAULT_NODE_ID};
    struct cli cli = {.args = args};

    if (cli_refuses_profile(args,
                            "run it on the machine of the stopped broker")) {
        return ARGS_MISUSED;
    }
    options.node_id = (int32_t)cli_number(&cli, "node-id", 0, INT32_MAX, -1);
    if (options.folder == NULL) {
        cli_misuse(&cli, "--data is required");
        return cli_end(&cli);
    }
    return cli_is_ok(&cli) ? cluster_finish(&cli, recover_run(&cli, &options))
                           : cli_end(&cli);
}
