/* doctor_local.c - questions to the broker on this machine: where it listens,
 * which batches split badly, and which groups have missed records or do not
 * keep up.
 *
 * Clients begin at the end by default (auto.offset.reset=latest), and people
 * miss the records that are there. The broker does not hear of that setting. It
 * knows which records came since it was started, and from which offset on it
 * has sent any: a group that is behind records that were never sent has not
 * read them. What somebody has set by hand is in offsets_history, and is left
 * out. */
#include "tools/cluster/doctor.h"

#include "metadata/model/pipeline_core.h"
#include "tools/client/ask.h"
#include "base/shell_word.h"
#include "tools/cli/print.h"
#include "tools/cli/split_advice.h"
#include "tools/sql/sql_ask.h"
#include "tools/sql/sql_bounds.h"
#include "tools/cluster/cluster_health.h"
#include "tools/cluster/cluster_store.h"
#include "tools/sql/sql.h"

enum {
    LOCAL_TIMEOUT_MS = 10000,
    LOCAL_MEMORY_BYTES = 128 << 20,
    LOCAL_STATUSES_SHOWN = 10,
};

static const char local_cluster[] = "select cluster_id from cluster";
static const char local_address[] =
    "select iif(instr(host, ':'), '[' || host || ']', host) || ':' || port "
    "from broker_listeners where broker_id = "
    "(select cast(value as integer) from settings where name = 'node.id') "
    "order by place limit 1";

#define LOCAL_IS_SHARE                                                         \
    "group_id in (select group_id from groups where protocol_type = 'share') "

/* The topic that has the log. Below level 8, `topics` lacks view_of. */
#define LOCAL_SOURCE                                                           \
    "(select (select ifnull(view_of, name) from topics where name = topic)"    \
    "  from (select null as view_of))"

/* A consumer that finds no record may never commit: then its membership tells
 * what it reads, once it has had the time to fetch. A pipeline leaves out
 * records only if it is declared to start at the end. Groups may have read a
 * mirrored topic or its views at the source, or a partition from its former
 * leader. A tool has chosen an offset that is not the end, if it was committed
 * without a member and before any record below it was read. */
static const char groups_query[] =
    "with unread as ("
    "  select group_id, topic, partition,"
    "    min(\"offset\","
    "        ifnull(live_lowest_read(topic, partition), \"offset\"))"
    "    - max(live_log_start(topic, partition),"
    "          live_opened_end(topic, partition)) as records"
    "  from offsets o"
    "  where not exists (select 1 from offsets_history h"
    "    where h.group_id = o.group_id and h.topic = o.topic"
    "    and h.partition = o.partition)"
    "  and case when records > 0"
    "    and (select max(version) from migrations) >= 8"
    "    then live_chosen_offset(group_id, topic, partition) <= min("
    "      live_high_watermark(topic, partition) - 1,"
    "      ifnull(live_lowest_read(topic, partition), \"offset\"))"
    "    end is not true"
    "  union all"
    "  select m.group_id, a.key, p.value,"
    "    ifnull(live_lowest_read(a.key, p.value),"
    "           live_high_watermark(a.key, p.value))"
    "    - live_log_start(a.key, p.value)"
    "  from members m, json_each(m.assignment) a, json_each(a.value) p"
    "  where m.joined_at < ago('5s') and not exists (select 1 from offsets o"
    "    where o.group_id = m.group_id and o.topic = a.key"
    "    and o.partition = p.value))"
    "select group_id, topic, sum(records), " LOCAL_IS_SHARE
    ", iif(count(*) < (select partitions from topics where name = topic),"
    "      group_concat(partition, ', '), null)"
    "from unread where records > 0 "
    "and " LOCAL_SOURCE " || '/' || partition not in ("
    "  select topic || '/' || partition from partitions where leader_epoch > 0"
    "  and (select count(*) from brokers) > 1) "
    "and group_id not glob '" PIPELINE_ID_PREFIX "*' "
    "and " LOCAL_SOURCE
    "  not in (select topic from topic_configs where name = 'tidemark.mirror') "
    "group by group_id, topic order by group_id, topic";

/* The brokers report the deletions that they have checked. */
static const char lost_query[] =
    "select group_id, topic, sum(lost), " LOCAL_IS_SHARE
    "from lag l where lost > 0 and not exists (select 1 from loss_checks c"
    "  where c.reader = l.group_id and c.topic = l.topic"
    "  and c.partition = l.partition"
    "  and c.end_offset >= live_log_start(l.topic, l.partition)) "
    "group by group_id, topic order by group_id, topic";

/* The rows of an older broker have workers, but do not count them. */
static const char idle_query[] =
    "select group_id, topic, (select sum(records) from lag_status s"
    "  where s.group_id = q.group_id and s.topic = q.topic) as jobs "
    "from (select group_id, topic from queues group by group_id, topic"
    "  having max(ifnull(workers, 1)) = 0 and sum(backlog) > 0) q "
    "where jobs > 0 order by group_id, topic";

/* A group that has just stopped may be restarting, and one that has not
 * committed for a day is taken for unused. idle_query has the stopped queues. A
 * pipeline stops only if it is paused. */
static const char status_query[] =
    "with recent as (select group_id, max(committed_at) as last_at"
    "  from offsets group by group_id having last_at > ago('1d')) "
    "select group_id, topic, status, count(*), sum(lag), count(*) over () "
    "from (select *, live_status(group_id, topic, partition) as status "
    "  from lag where group_id in (select group_id from recent"
    "    union all select group_id from group_members)) "
    "left join recent using (group_id) "
    "where status in ('stalled', 'falling behind') or (status = 'stopped' "
    "  and last_at < ago('30s') "
    "  and not " LOCAL_IS_SHARE "and group_id not glob '" PIPELINE_ID_PREFIX
    "*') "
    "group by group_id, topic, status "
    "order by status = 'stopped', last_at desc";

struct local {
    struct doctor *doctor;
    struct str text; /* of the first column of the last row */
    int statuses;    /* the rows of status_query so far */
};

static void local_columns(void *arg, const struct str *names, size_t count)
{
    (void)arg;
    (void)names;
    (void)count;
}

/* struct sql_sink's row: keeps the text. */
static bool local_row(void *arg, const struct sql_value *values, size_t count)
{
    struct local *local = arg;

    (void)count;
    local->text = arena_str(&local->doctor->arena, values[0].bytes);
    return true;
}

/* Asks for one text. */
static enum err local_ask(struct local *local, struct sql *sql,
                          const char *query, struct sql_mistake *mistake)
{
    struct sql_sink sink = {local_columns, local_row, local, NULL};

    return sql_run(sql, str_of(query), &sink, mistake);
}

/* The end of the command that reads these partitions again, and no others. */
static const char *groups_name_partitions(struct str list, struct arena *arena)
{
    if (list.len == 0) {
        return "`";
    }
    return arena_printf(arena,
                        memchr(list.ptr, ',', list.len) == NULL
                            ? " --partition %.*s`"
                            : " --partition N` for N = %.*s",
                        STR_ARG(list))
        .ptr;
}

/* A row of groups_query */
static bool groups_row(void *arg, const struct sql_value *values, size_t count)
{
    struct local *local = arg;
    struct arena *arena = &local->doctor->arena;
    struct str group = values[0].bytes;
    struct str topic = values[1].bytes;
    int64_t records = values[2].whole;
    struct str partitions = values[4].bytes; /* empty: all */

    (void)count;
    doctor_tell(
        local->doctor, "groups", DOCTOR_PROBLEM,
        arena_printf(arena,
                     "group \"%.*s\" %s of topic \"%.*s\": it "
                     "has left out at least %s older record%s",
                     STR_ARG(group),
                     values[3].whole ? "did not begin at the first record"
                                     : "began at the end",
                     STR_ARG(topic), print_number(arena, records).ptr,
                     records == 1 ? "" : "s"),
        arena_printf(
            arena,
            "set %s for new groups; to read these records now, stop %s and run "
            "`tidemark group reset %s --topic %.*s --to first%s",
            values[3].whole ? "start = \"earliest\" in groups.NAME.queue"
                            : "auto.offset.reset=earliest in its consumers",
            values[3].whole ? "the workers" : "them",
            shell_word(arena, group, "GROUP").ptr, STR_ARG(topic),
            groups_name_partitions(partitions, arena)));
    return true;
}

/* A row of lost_query */
static bool lost_row(void *arg, const struct sql_value *values, size_t count)
{
    struct local *local = arg;
    struct arena *arena = &local->doctor->arena;
    struct str group = values[0].bytes;
    struct str topic = values[1].bytes;
    int64_t records = values[2].whole;

    (void)count;
    doctor_tell(
        local->doctor, "groups", DOCTOR_PROBLEM,
        arena_printf(
            arena,
            "group \"%.*s\" is behind the first record of topic "
            "\"%.*s\": %s record%s deleted before the group read %s",
            STR_ARG(group), STR_ARG(topic), print_number(arena, records).ptr,
            records == 1 ? " was" : "s were", records == 1 ? "it" : "them"),
        values[3].whole
            ? STR_LIT("raise the topic's retention or add workers; the queue "
                      "continues at their next fetch")
            : arena_printf(
                  arena,
                  "raise the topic's retention or speed up the consumers; "
                  "to continue, stop them and run `tidemark group reset "
                  "%s --topic %.*s --shift 0`, or delete the group if "
                  "nobody needs it",
                  shell_word(arena, group, "GROUP").ptr, STR_ARG(topic)));
    return true;
}

/* A row of idle_query. It is not a problem: some workers run only at times. */
static bool idle_row(void *arg, const struct sql_value *values, size_t count)
{
    struct local *local = arg;
    struct arena *arena = &local->doctor->arena;
    struct str group = values[0].bytes;
    int64_t jobs = values[2].whole;

    (void)count;
    doctor_tell(
        local->doctor, "groups", DOCTOR_ADVICE,
        arena_printf(
            arena, "group \"%.*s\" has no worker for topic \"%.*s\": %s job%s",
            STR_ARG(group), STR_ARG(values[1].bytes),
            print_number(arena, jobs).ptr, jobs == 1 ? " waits" : "s wait"),
        arena_printf(arena,
                     "start a worker, or run `tidemark group delete %s` if "
                     "nobody needs the group",
                     shell_word(arena, group, "GROUP").ptr));
    return true;
}

static const char *status_remedy(struct str status)
{
    if (str_eq(status, STR_LIT("stalled"))) {
        return "its offsets do not advance: look at its consumers' logs, or "
               "restart them";
    }
    return str_eq(status, STR_LIT("stopped"))
               ? "start its consumers, or delete the group if nobody needs it"
               : "it reads more slowly than the topic grows: add consumers, or "
                 "speed them up";
}

/* A row of status_query. The broker works, so it is not a problem. */
static bool status_row(void *arg, const struct sql_value *values, size_t count)
{
    struct local *local = arg;
    struct arena *arena = &local->doctor->arena;
    struct str group = values[0].bytes;

    (void)count;
    doctor_tell(
        local->doctor, "groups", DOCTOR_ADVICE,
        arena_printf(arena,
                     "group \"%.*s\" is %.*s in %s partition%s of topic "
                     "\"%.*s\", with a lag of %s",
                     STR_ARG(group), STR_ARG(values[2].bytes),
                     print_number(arena, values[3].whole).ptr,
                     values[3].whole == 1 ? "" : "s", STR_ARG(values[1].bytes),
                     print_number(arena, values[4].whole).ptr),
        arena_printf(arena, "%s; `tidemark group describe %s` has the details",
                     status_remedy(values[2].bytes),
                     shell_word(arena, group, "GROUP").ptr));
    if (++local->statuses == LOCAL_STATUSES_SHOWN &&
        values[5].whole > LOCAL_STATUSES_SHOWN) {
        doctor_tell(
            local->doctor, "groups", DOCTOR_ADVICE,
            arena_printf(
                arena, "%s more groups do not keep up in a topic",
                print_number(arena, values[5].whole - LOCAL_STATUSES_SHOWN)
                    .ptr),
            STR_LIT("the SQL table lag_status lists them"));
    }
    return local->statuses < LOCAL_STATUSES_SHOWN;
}

/* Looks at the groups, if the broker is of that cluster. */
static enum err groups_ask(struct local *local, struct sql *sql,
                           struct str cluster, struct sql_mistake *mistake)
{
    struct sql_sink sink = {local_columns, groups_row, local, NULL};
    enum err err = local_ask(local, sql, local_cluster, mistake);

    if (!err && !str_eq(local->text, cluster)) {
        return why_set(&mistake->why, ERR_CLOSED,
                       "the broker on this machine is of another cluster");
    }
    err = err ? err : sql_run(sql, str_of(groups_query), &sink, mistake);
    sink.row = idle_row;
    err = err ? err : sql_run(sql, str_of(idle_query), &sink, mistake);
    sink.row = lost_row;
    err = err ? err : sql_run(sql, str_of(lost_query), &sink, mistake);
    sink.row = status_row;
    /* An older broker lacks the status. */
    if (!err && sql_run(sql, str_of(status_query), &sink, mistake)) {
        doctor_tell(local->doctor, "groups", DOCTOR_SKIPPED,
                    arena_printf(&local->doctor->arena,
                                 "the status of groups was not checked: %s",
                                 mistake->why.text),
                    STR_NULL);
    }
    return err;
}

bool doctor_check_groups(struct doctor *doctor, char *folder,
                         struct str cluster)
{
    struct sql_source source = sql_ask_source(folder);
    struct sql_options options = {.source = &source,
                                  .memory_bytes = LOCAL_MEMORY_BYTES};
    struct sql_mistake mistake = {.at = SIZE_MAX};
    struct local local = {.doctor = doctor};
    struct sql *sql = NULL;
    enum err err = sql_open(&options, &sql, &mistake.why);

    if (!err) {
        sql_bounds_start(sql, LOCAL_TIMEOUT_MS, LOCAL_MEMORY_BYTES);
        err = groups_ask(&local, sql, cluster, &mistake);
        sql_bounds_stop();
    }
    sql_close(sql);
    if (err) {
        doctor_tell(doctor, "groups", DOCTOR_SKIPPED,
                    arena_printf(&doctor->arena,
                                 "consumer groups were not checked: %s",
                                 mistake.why.text),
                    STR_NULL);
    }
    return err == ERR_NONE;
}

struct partitioners {
    struct arena *arena;
    struct split_advices advice;
};

/* A row of plugin.stats */
static void partitioners_row(void *arg, const struct jsontree *row,
                             struct str text)
{
    struct partitioners *found = arg;

    (void)text;
    split_advice_add(&found->advice, row, found->arena);
}

void doctor_check_partitioners(struct doctor *doctor, const char *folder)
{
    struct partitioners found = {.arena = &doctor->arena};
    struct why why;
    enum err err = ask(folder, STR_LIT("{\"verb\":\"plugin.stats\"}"),
                       partitioners_row, &found, &why);

    for (struct split_advice *at = found.advice.first; at != NULL;
         at = at->next) {
        doctor_tell(doctor, "partitioners", DOCTOR_ADVICE,
                    split_advice_text(at, &doctor->arena), at->remedy);
    }
    if (err) {
        doctor_tell(doctor, "partitioners", DOCTOR_SKIPPED,
                    arena_printf(&doctor->arena,
                                 "partitioners were not checked: %s", why.text),
                    STR_NULL);
    }
}

/* A listener on all addresses advertises whichever one a client has used. Null:
 * the host is not such an address. */
static struct str listeners_loopback(struct str host)
{
    return str_eq(host, STR_LIT("0.0.0.0")) ? STR_LIT("127.0.0.1")
           : str_eq(host, STR_LIT("::"))    ? str_of(connection_host("::"))
                                            : STR_NULL;
}

/* Whether the listener takes all addresses, and advertises a loopback port
 * of a container's host. An older broker sends no `bind_host`. */
static bool listeners_is_published(const struct jsontree *row)
{
    struct str host = jsontree_member(row, "host")->text;

    return !str_is_null(
               listeners_loopback(jsontree_member(row, "bind_host")->text)) &&
           (jsontree_number(row, "bind_port") != jsontree_number(row, "port") ||
            jsontree_member(row, "in_container")->whole != 0) &&
           (str_eq(host, STR_LIT("localhost")) ||
            str_eq(host, STR_LIT("127.0.0.1")));
}

/* A row of security.listeners */
static void listeners_row(void *arg, const struct jsontree *row,
                          struct str text)
{
    struct doctor *doctor = arg;
    struct str ca = jsontree_member(row, "ca")->text;
    struct str trusted = ca.len > 0 ? ca : jsontree_member(row, "cert")->text;
    struct doctor_listener listener = {
        .name = jsontree_member(row, "listener")->text,
        .host = jsontree_member(row, "host")->text,
        .port = (uint16_t)jsontree_number(row, "port"),
        .trusted =
            trusted.len > 0 ? arena_str(&doctor->arena, trusted).ptr : NULL,
        .needs_certificate =
            jsontree_member(row, "needs_certificate")->whole != 0};
    struct str loopback = listeners_loopback(listener.host);
    struct str cluster;

    (void)text;
    if (doctor->checked_port != 0 &&
        (listener.port == doctor->checked_port ||
         jsontree_number(row, "bind_port") == doctor->checked_port)) {
        return;
    }
    listener.host = str_is_null(loopback) ? listener.host : loopback;
    if (listeners_is_published(row)) {
        doctor_tell(
            doctor, "server", DOCTOR_SKIPPED,
            arena_printf(&doctor->arena,
                         "listener %.*s was not checked, because it advertises "
                         "a forwarded port, as in a container",
                         STR_ARG(listener.name)),
            STR_LIT("run `tidemark doctor` where its clients run"));
    } else if (!str_is_null(loopback) && ca.len == 0 && trusted.len > 0) {
        doctor_tell(
            doctor, "server", DOCTOR_SKIPPED,
            arena_printf(&doctor->arena,
                         "listener %.*s was not checked, because the "
                         "name that its clients use is unknown",
                         STR_ARG(listener.name)),
            STR_LIT("set its `advertise` to a name of its certificate"));
    } else if (str_eq(jsontree_member(row, "protocol")->text,
                      STR_LIT("PLAINTEXT")) &&
               jsontree_member(row, "is_private")->whole == 0) {
        doctor_check_server(doctor, listener.host, listener.port, &cluster);
    } else {
        doctor_check_listener(doctor, &listener);
    }
}

void doctor_check_listeners(struct doctor *doctor, const char *folder)
{
    struct why why;

    if (ask(folder, STR_LIT("{\"verb\":\"security.listeners\"}"), listeners_row,
            doctor, &why)) {
        doctor_tell(doctor, "server", DOCTOR_SKIPPED,
                    arena_printf(&doctor->arena,
                                 "listeners were not checked: %s", why.text),
                    STR_NULL);
    }
}

/* A row of live.certificates */
static void certificates_row(void *arg, const struct jsontree *row,
                             struct str text)
{
    struct doctor *doctor = arg;
    char time[PRINT_TIME_BYTES];

    (void)text;
    if (jsontree_member(row, "due")->whole == 0) {
        doctor_tell(
            doctor, "tls", DOCTOR_OK,
            arena_printf(
                &doctor->arena, "listener %.*s: %s valid until %s",
                STR_ARG(jsontree_member(row, "listener")->text),
                jsontree_member(row, "file")->text.len == 0
                    ? "its certificate is renewed automatically, and its CA is"
                    : "its certificate is",
                print_time(jsontree_number(row, "expires_at"), time)),
            STR_NULL);
    }
}

/* An older broker lacks the verb, and has no TLS either. */
void doctor_check_certificates(struct doctor *doctor, const char *folder)
{
    struct why why;

    (void)!ask(folder, STR_LIT("{\"verb\":\"live.certificates\"}"),
               certificates_row, doctor, &why);
}

static void doctor_tell_problems(struct doctor *doctor,
                                 const struct cluster_problem *at)
{
    for (int i = 0; at != NULL && i < CLUSTER_PROBLEMS_SHOWN; i++) {
        doctor_tell(doctor, "cluster", DOCTOR_PROBLEM, at->text, at->remedy);
        at = at->next;
    }
    if (at != NULL) {
        doctor_tell(doctor, "cluster", DOCTOR_PROBLEM,
                    STR_LIT("the cluster has more problems"),
                    STR_LIT("`tidemark cluster status --json` lists them"));
    }
}

bool doctor_check_stall(struct doctor *doctor, const char *folder)
{
    struct cluster_view view = {.folder = folder};
    const struct cluster_problem *problems = NULL;
    struct why why;

    if (cluster_view_read(&view, &why) == ERR_TIMEOUT && view.is_loaded) {
        problems = cluster_health_problems(&view);
        doctor_tell_problems(doctor, problems);
    }
    cluster_view_close(&view);
    return problems != NULL;
}

/* A problem of the store names its address too. */
static void doctor_tell_store(struct doctor *doctor, struct cluster_view *view,
                              const struct cluster_problem *at)
{
    struct str line;

    while (at != NULL && !str_eq(at->kind, STR_LIT("store"))) {
        at = at->next;
    }
    line = at == NULL ? cluster_store_describe(view, false) : STR_NULL;
    if (!str_is_null(line)) {
        doctor_tell(doctor, "store", DOCTOR_OK, line, STR_NULL);
    }
}

bool doctor_check_cluster(struct doctor *doctor, const char *folder,
                          struct str cluster)
{
    struct cluster_view view = {.folder = folder};
    bool lacks_controller = false;
    struct why why;

    (void)!cluster_view_read(&view, &why);
    if (view.is_loaded && str_eq(str_of(view.state.cluster_id), cluster)) {
        const struct cluster_problem *at = cluster_health_problems(&view);

        if (at == NULL && view.state.brokers->count > 1) {
            doctor_tell(
                doctor, "cluster", DOCTOR_OK,
                STR_LIT("cluster: all brokers run, and no replica is missing"),
                STR_NULL);
        }
        doctor_tell_problems(doctor, at);
        doctor_tell_store(doctor, &view, at);
        lacks_controller = view.is_running && view.controller < 0;
    }
    cluster_view_close(&view);
    return !lacks_controller;
}

struct str doctor_read_address(struct doctor *doctor, char *folder)
{
    struct sql_source source = sql_ask_source(folder);
    struct sql_options options = {.source = &source,
                                  .memory_bytes = LOCAL_MEMORY_BYTES};
    struct sql_mistake mistake;
    struct local local = {.doctor = doctor};
    struct sql *sql = NULL;
    bool is_read = sql_open(&options, &sql, NULL) == ERR_NONE &&
                   local_ask(&local, sql, local_address, &mistake) == ERR_NONE;

    sql_close(sql);
    return is_read ? arena_str(&doctor->arena, local.text) : STR_NULL;
}

/* Returns whether a broker of the folder's cluster refuses connections. */
static bool doctor_tell_refusals(struct doctor *doctor, const char *folder)
{
    struct cluster_view view = {.folder = folder};
    const struct cluster_problem *at = NULL;
    bool refuses = false;
    struct why why;

    (void)!cluster_view_read(&view, &why);
    if (view.is_loaded) {
        at = cluster_health_problems(&view);
    }
    for (; at != NULL; at = at->next) {
        if (str_eq(at->kind, STR_LIT("connections"))) {
            doctor_tell(doctor, "cluster", DOCTOR_PROBLEM, at->text,
                        at->remedy);
            refuses = true;
        }
    }
    cluster_view_close(&view);
    return refuses;
}

void doctor_find_server(struct doctor *doctor, char *folder)
{
    struct str address = doctor_read_address(doctor, folder);
    struct arena *arena = &doctor->arena;

    if (!str_is_null(address) && !doctor_tell_refusals(doctor, folder)) {
        doctor_tell(
            doctor, "server", DOCTOR_OK,
            arena_printf(arena,
                         "the broker with the data folder \"%s\" listens at %s",
                         folder, address.ptr),
            arena_printf(arena, "use this address: --server %s", address.ptr));
    }
}
