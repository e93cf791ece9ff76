/* cluster_recover_verb.c - cluster recover: says what may be lost, asks, and
 * makes a cluster of one stopped broker. backup/recover.h does the work. */
#include "backup/recover.h"
#include "cli/print.h"
#include "cli_ops/cluster_job.h"
#include "client/exchange.h"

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
        fputs("{\"kind\":\"warning\",\"text\":", stdout);
        print_json_text(stdout, text);
        fputs("}\n", stdout);
    } else {
        printf("Warning: %s.\n", text.ptr);
    }
}

static void recover_print_head(const struct telling *t)
{
    const struct recovery *r = t->recovery;

    if (t->is_json) {
        printf("{\"kind\":\"recovery\",\"broker\":%d,\"source\":\"%s\","
               "\"old_cluster_id\":\"%s\",\"cluster_id\":\"%s\","
               "\"last_entry\":%llu,\"applied_entries\":%llu}\n",
               r->node_id, recover_sources[r->source], r->report.old_cluster_id,
               r->report.cluster_id, (unsigned long long)r->last_index,
               (unsigned long long)r->replayed);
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

        printf(t->is_json ? "{\"kind\":\"rebuilt\",\"topic\":\"%s\"}\n"
                          : "Topic \"%s\" is rebuilt from its folders, with "
                            "unlimited retention.\n",
               name);
    }
}

static void recover_add_partition(struct telling *t,
                                  const struct recover_partition *p,
                                  struct print_table *table)
{
    struct str cells[] = {
        p->topic, arena_printf(&t->arena, "%d", p->index),
        p->end < 0 ? str_of(t->is_json ? "null" : "-")
                   : arena_printf(&t->arena, "%lld", (long long)p->end),
        print_ids(&t->arena, p->others, p->others_count),
        str_of(recover_fates[p->fate].effect)};

    if (t->is_json) {
        printf("{\"kind\":\"partition\",\"topic\":\"%s\",\"partition\":%d,"
               "\"state\":\"%s\",\"end_offset\":%s,\"other_replicas\":[%s]}\n",
               p->topic.ptr, p->index, recover_fates[p->fate].name,
               cells[2].ptr, cells[3].ptr);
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

static void recover_print_offsets(struct telling *t)
{
    const struct recover_report *report = &t->recovery->report;
    struct print_table table = {
        .arena = &t->arena,
        .titles = {"GROUP", "TOPIC", "PARTITION", "COMMITTED", "LOWERED TO"},
        .columns = 5};

    for (size_t i = 0; i < report->offsets_count; i++) {
        const struct recover_offset *o = &report->offsets[i];
        struct str cells[] = {
            o->group_id, o->topic, arena_printf(&t->arena, "%d", o->partition),
            arena_printf(&t->arena, "%lld", (long long)o->from),
            arena_printf(&t->arena, "%lld", (long long)o->to)};

        if (t->is_json) {
            fputs("{\"kind\":\"offset\",", stdout);
            print_json_bytes(stdout, "group", o->group_id);
            printf(",\"topic\":\"%s\",\"partition\":%d,\"from\":%s,"
                   "\"to\":%s}\n",
                   o->topic.ptr, o->partition, cells[3].ptr, cells[4].ptr);
        } else if (i < RECOVER_ROWS_SHOWN) {
            print_table_add(&table, cells);
        }
    }
    recover_print_table(&table, report->offsets_count);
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
    recover_print_offsets(t);
    fflush(stdout);
    recover_check_peers(t);
}

static void recover_print_result(const struct telling *t)
{
    if (t->is_json) {
        fputs("{\"kind\":\"recovered\",\"old_metadata\":", stdout);
        print_json_text(stdout, str_of(t->recovery->kept));
        fputs("}\n", stdout);
        return;
    }
    printf("Recovered. The old metadata is kept in %s.\nStart this broker. "
           "Other brokers join it with empty data folders; keep their old "
           "ones.\n",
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

static enum err recover_run(struct cluster_job *job,
                            const struct recover_options *options)
{
    struct recovery recovery;
    struct telling t = {.recovery = &recovery, .is_json = job->is_json};
    enum err err = recover_become_owner(options->folder, &job->why);

    if (err) {
        return err;
    }
    err = recover_prepare(options, &recovery, &job->why);
    if (!err) {
        recover_print_plan(&t);
    }
    if (!err && cluster_job_agree(job, "recover from this folder?")) {
        err = recover_commit(&recovery, &job->why);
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
    struct cluster_job job = {.args = args, .is_json = args_has(args, "json")};
    enum err err;
    int64_t node_id;

    if (cli_refuses_profile(args,
                            "run it on the machine of the stopped broker") ||
        !args_number(args, "node-id", 0, INT32_MAX, -1, &node_id)) {
        return ARGS_MISUSED;
    }
    if (options.folder == NULL) {
        return args_misused(args->command, "--data is required");
    }
    options.node_id = (int32_t)node_id;
    err = recover_run(&job, &options);
    fflush(stdout);
    return err ? cli_failed(&job.why) : job.code;
}
