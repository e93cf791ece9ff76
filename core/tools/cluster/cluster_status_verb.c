/* cluster_status_verb.c - cluster status: brokers, partitions in trouble, and
 * remedies. */
#include "tools/client/ask.h"
#include "tools/cli/print.h"
#include "tools/cluster/cluster_health.h"
#include "tools/cluster/cluster_levels.h"
#include "tools/cluster/cluster_store.h"
#include "tools/cluster/cluster_verb.h"
#include "tools/cluster/ops_commands.h"
#include "metadata/db/db.h"
#include "io/loop/file.h"

enum { STATUS_PARTITIONS_SHOWN = 20, STATUS_BAR = 10 };

struct status_load {
    int32_t copies;
    int32_t leaders;
};

struct status {
    struct cluster_view *view;
    struct arena *arena;
    bool is_json;
    struct status_load *loads; /* in the order of the brokers */
    struct status_load most;
    struct cluster_levels levels;
    size_t counts[CLUSTER_HEALTHS];
};

static void status_count(struct status *s)
{
    const struct brokers *brokers = s->view->state.brokers;

    s->loads = arena_array(s->arena, (size_t)brokers->count, sizeof(*s->loads));
    for (size_t i = 0; i < s->view->partitions_count; i++) {
        const struct topic_partition *p = s->view->partitions[i].is;

        s->counts[cluster_health_of(p)]++;
        for (int32_t j = 0; j < p->replicas_count; j++) {
            const struct broker *broker = brokers_find(brokers, p->replicas[j]);

            if (broker != NULL) {
                struct status_load *load = &s->loads[broker - brokers->items];

                load->copies++;
                load->leaders += p->leader == broker->id;
                s->most.copies = MAX(s->most.copies, load->copies);
                s->most.leaders = MAX(s->most.leaders, load->leaders);
            }
        }
    }
}

/* none: the text for -1. */
static struct str status_id(const struct status *s, int32_t id,
                            const char *none)
{
    return id < 0 ? str_of(none) : arena_printf(s->arena, "%d", id);
}

static void status_print_head(const struct status *s)
{
    const struct cluster_view *view = s->view;
    int32_t brokers = view->state.brokers->count;

    if (s->is_json) {
        JSON_ROW(stdout, JSON_WORD("kind", "cluster"),
                 JSON_WORD("cluster_id", view->state.cluster_id),
                 JSON_NUMBER_OR_NULL("controller", view->controller),
                 JSON_NUMBER("brokers", brokers),
                 JSON_NUMBER("partitions", view->partitions_count),
                 JSON_NUMBER("offline", s->counts[CLUSTER_OFFLINE]),
                 JSON_NUMBER("read_only", s->counts[CLUSTER_UNDER_MIN_ISR]),
                 JSON_NUMBER("under_replicated",
                             s->counts[CLUSTER_UNDER_REPLICATED]),
                 JSON_NUMBER("moving", s->counts[CLUSTER_MOVING]),
                 JSON_NUMBER("feature_level", view->state.schema_version));
        return;
    }
    printf("cluster %s: %d broker%s, %s partition%s, feature level %d\n\n",
           view->state.cluster_id, brokers, brokers == 1 ? "" : "s",
           print_number(s->arena, (int64_t)view->partitions_count).ptr,
           view->partitions_count == 1 ? "" : "s", view->state.schema_version);
}

static void status_print_broker_json(const struct status *s,
                                     const struct broker *broker,
                                     struct status_load load,
                                     struct str address)
{
    struct cluster_level level = cluster_levels_find(&s->levels, broker->id);

    JSON_ROW(
        stdout, JSON_WORD("kind", "broker"), JSON_NUMBER("id", broker->id),
        JSON_TEXT("address", address),
        JSON_WORD("state", cluster_health_of_broker(s->view, broker)),
        JSON_BOOL("voter", cluster_view_member(s->view, broker->id).is_voter),
        JSON_NUMBER("copies", load.copies),
        JSON_NUMBER("leaders", load.leaders),
        JSON_NUMBER_OR_NULL("supported_level", level.supported),
        JSON_TEXT_OR_NULL("version", level.version));
}

static void status_add_broker(const struct status *s,
                              const struct broker *broker,
                              struct status_load load,
                              struct print_table *table)
{
    bool is_voter = cluster_view_member(s->view, broker->id).is_voter;
    struct cluster_level level = cluster_levels_find(&s->levels, broker->id);
    const char *role = is_voter ? "voter" : "-";
    struct str cells[] = {
        status_id(s, broker->id, ""),
        broker->listeners_count == 0
            ? STR_LIT("-")
            : broker_address_text(s->arena, broker->listeners->host,
                                  broker->listeners->port),
        str_of(cluster_health_of_broker(s->view, broker)),
        str_of(broker->id == s->view->controller ? "controller" : role),
        arena_printf(
            s->arena, "%s %d",
            print_bar(s->arena, load.copies, s->most.copies, STATUS_BAR).ptr,
            load.copies),
        arena_printf(
            s->arena, "%s %d",
            print_bar(s->arena, load.leaders, s->most.leaders, STATUS_BAR).ptr,
            load.leaders),
        status_id(s, level.supported, "-"),
        level.version.len > 0 ? level.version : STR_LIT("-")};

    print_table_add(table, cells);
    if (s->is_json) {
        status_print_broker_json(s, broker, load, cells[1]);
    }
}

static void status_print_brokers(const struct status *s)
{
    const struct brokers *brokers = s->view->state.brokers;
    struct print_table table = {.arena = s->arena,
                                .titles = {"BROKER", "ADDRESS", "STATE",
                                           "QUORUM", "COPIES", "LEADERS",
                                           "LEVEL", "VERSION"},
                                .columns = 8};

    for (int32_t i = 0; i < brokers->count; i++) {
        status_add_broker(s, &brokers->items[i], s->loads[i], &table);
    }
    if (!s->is_json) {
        print_table_out(&table, stdout);
        fputc('\n', stdout);
    }
}

static void status_print_store(const struct status *s)
{
    struct str line = cluster_store_describe(s->view, s->is_json);

    if (!s->is_json && !str_is_null(line)) {
        printf("%s\n\n", line.ptr);
    }
}

static void status_add_partition(const struct status *s,
                                 const struct cluster_partition *p,
                                 struct print_table *table)
{
    struct str cells[] = {
        p->topic->name,
        status_id(s, p->index, ""),
        status_id(s, p->is->leader, "-"),
        print_ids(s->arena, p->is->replicas, p->is->replicas_count),
        print_ids(s->arena, p->is->isr, p->is->isr_count),
        str_of(cluster_health_name(cluster_health_of(p->is)))};

    if (s->is_json) {
        JSON_ROW(
            stdout, JSON_WORD("kind", "partition"),
            JSON_TEXT("topic", p->topic->name),
            JSON_NUMBER("partition", p->index),
            JSON_NUMBER_OR_NULL("leader", p->is->leader),
            JSON_INT32S("replicas", p->is->replicas, p->is->replicas_count),
            JSON_INT32S("isr", p->is->isr, p->is->isr_count),
            JSON_TEXT("state", cells[5]));
    } else {
        print_table_add(table, cells);
    }
}

/* Those that are not healthy, the worst first. */
static void status_print_partitions(const struct status *s)
{
    struct print_table table = {.arena = s->arena,
                                .titles = {"TOPIC", "PARTITION", "LEADER",
                                           "REPLICAS", "IN SYNC", "STATE"},
                                .columns = 6};
    size_t count = 0;

    for (enum cluster_health kind = 0; kind < CLUSTER_HEALTHY; kind++) {
        for (size_t i = 0; i < s->view->partitions_count; i++) {
            const struct cluster_partition *p = &s->view->partitions[i];

            if (cluster_health_of(p->is) == kind &&
                (s->is_json || count++ < STATUS_PARTITIONS_SHOWN)) {
                status_add_partition(s, p, &table);
            }
        }
    }
    if (count == 0) {
        return;
    }
    print_table_out(&table, stdout);
    if (count > STATUS_PARTITIONS_SHOWN) {
        printf("and %zu more: --json prints all\n",
               count - STATUS_PARTITIONS_SHOWN);
    }
    fputc('\n', stdout);
}

static void status_print_problem_json(const struct cluster_problem *p)
{
    JSON_ROW(stdout, JSON_WORD("kind", "problem"), JSON_TEXT("text", p->text),
             JSON_TEXT("remedy", p->remedy),
             JSON_IF(!str_is_null(p->kind), JSON_TEXT("problem", p->kind),
                     JSON_NUMBER("broker", p->broker)),
             JSON_OPTIONAL(JSON_TEXT("cause", p->cause)),
             JSON_IF(!str_is_null(p->topic), JSON_TEXT("topic", p->topic),
                     JSON_NUMBER("partition", p->partition)),
             JSON_IF(!str_is_null(p->kind) && p->first_offset >= 0,
                     JSON_NUMBER("first_offset", p->first_offset),
                     JSON_NUMBER("last_offset", p->last_offset)));
}

/* Gives whether one of them is fatal. */
static bool status_print_problems(const struct status *s)
{
    const struct cluster_problem *at = cluster_health_problems(s->view);
    bool is_fatal = false;
    bool is_sound = true;
    int count = 0;

    for (; at != NULL; at = at->next) {
        is_fatal |= at->is_fatal;
        /* A rolling restart waits for the last line, but not for readers or
         * the store. */
        is_sound &= str_eq(at->kind, STR_LIT("lost_work")) ||
                    str_eq(at->kind, STR_LIT("store")) ||
                    str_eq(at->kind, STR_LIT("retention"));
        if (s->is_json) {
            status_print_problem_json(at);
        } else if (count++ < CLUSTER_PROBLEMS_SHOWN) {
            printf("%s\n  -> %s\n", at->text.ptr, at->remedy.ptr);
        }
    }
    if (count > CLUSTER_PROBLEMS_SHOWN) {
        printf("and %d more problems: --json prints them\n",
               count - CLUSTER_PROBLEMS_SHOWN);
    }
    if (is_sound && !s->is_json) {
        puts(s->counts[CLUSTER_MOVING] > 0
                 ? "Partitions are moving; clients are served meanwhile."
                 : "All copies are in sync.");
    }
    return is_fatal;
}

/* No broker answers, and its meta.db did not give the last state either. */
static enum err status_explain_silence(struct cluster_verb *job)
{
    const char *folder = job->view.folder;
    struct str path = arena_printf(&job->view.arena, "%s/meta.db", folder);
    struct why cause;
    enum err err = disk_exists(disk_real(), path.ptr)
                       ? db_check_file(path.ptr, 0, &cause)
                       : ERR_NOT_FOUND;

    if (err && err != ERR_NOT_FOUND) {
        return why_set(&job->cli.why, ERR_CLOSED,
                       "no broker answers in the data folder \"%s\", and its "
                       "meta.db cannot be read. Keep log/, and start the "
                       "broker: it prints the remedy. The cause: %s",
                       folder, cause.text);
    }
    return why_set(&job->cli.why, ERR_CLOSED,
                   "no broker answers in the data folder \"%s\": start it, or "
                   "name another folder with --data. If it runs, it has not "
                   "joined a cluster yet, and its log says why",
                   folder);
}

static enum err status_run(struct cluster_verb *job)
{
    struct status s = {
        .view = &job->view, .arena = &job->view.arena, .is_json = job->is_json};
    enum err err = cluster_view_read(&job->view, &job->cli.why);

    if (!job->view.is_loaded && err == ERR_CLOSED &&
        !ask_is_remote(job->view.folder)) {
        return status_explain_silence(job);
    }
    if (!job->view.is_loaded) {
        return err;
    }
    status_count(&s);
    s.levels = cluster_levels_read(s.view);
    status_print_head(&s);
    status_print_brokers(&s);
    cluster_levels_print_holds(&s.levels, s.is_json);
    status_print_store(&s);
    status_print_partitions(&s);
    if (status_print_problems(&s) || job->view.controller < 0 ||
        s.counts[CLUSTER_OFFLINE] + s.counts[CLUSTER_UNDER_MIN_ISR] > 0) {
        cli_take_code(&job->cli, ARGS_FAILED);
    }
    return err == ERR_CLOSED || err == ERR_NOT_CONTROLLER ? ERR_NONE : err;
}

int cluster_verb_status(const struct args *args)
{
    struct cluster_verb job = {.cli.args = args};

    return cluster_begin(&job) ? cluster_end(&job, status_run(&job))
                               : cli_end(&job.cli);
}
