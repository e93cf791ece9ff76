/* cluster_join_verb.c - cluster join and cluster leave.
 *
 * The controller does the work: it admits a broker that knows the secret, and
 * drains and removes one that is marked as leaving. These verbs check, mark and
 * wait, so interrupting them stops nothing. */
#include "tools/client/ask.h"
#include "tools/cli/print.h"
#include "tools/cluster/cluster_verb.h"
#include "tools/cluster/ops_commands.h"
#include "metadata/model/placement_core.h"
#include "config/settings/settings.h"
#include "base/units.h"
#include "cluster/controller/auto_balance_core.h"

/* The brokers that join or leave. */
struct party {
    int32_t ids[CLUSTER_MEMBERS_MAX];
    int32_t count;
    int32_t self; /* the broker that this command asks */
};

static bool party_has(const struct party *party, int32_t id)
{
    return broker_ids_have(party->ids, party->count, id);
}

static void party_read(struct cli *cli, struct party *party)
{
    const struct args *args = cli->args;

    for (size_t i = 0; i < args->operand_count; i++) {
        int64_t id;

        if (!str_to_i64(str_of(args->operands[i]), &id) || id < 0 ||
            id > INT32_MAX) {
            cli_misuse(cli, "\"%s\" is not the node.id of a broker, such as 3",
                       args->operands[i]);
        } else if (!party_has(party, (int32_t)id)) {
            party->ids[party->count++] = (int32_t)id;
        }
    }
}

static enum err party_mark(struct cluster_verb *job, int32_t id, bool leaves)
{
    return ask_change(job->cli.place,
                      JSON_GROUP(JSON_WORD("verb", "cluster.leave"),
                                 JSON_NUMBER("id", id),
                                 JSON_BOOL("leave", leaves)),
                      NULL, NULL, &job->cli.why);
}

static void party_print(const struct cluster_verb *job,
                        const struct party *party, const char *done,
                        const char *advice)
{
    for (int32_t i = 0; i < party->count; i++) {
        if (job->is_json) {
            JSON_ROW(stdout, JSON_WORD("kind", done),
                     JSON_NUMBER("broker", party->ids[i]));
        } else {
            printf("Broker %d has %s.\n", party->ids[i], done);
        }
    }
    if (!job->is_json) {
        puts(advice);
    }
}

/* --- join --- */

static void join_read_peers(struct cli *cli, struct party *party)
{
    struct settings_input input = {.config_path =
                                       args_value(cli->args, "config"),
                                   .only_finds_broker = true};
    struct settings *settings;

    if (settings_open(&input, "no broker has joined", &settings)) {
        cli_take_code(cli, ARGS_MISUSED);
        return;
    }
    for (size_t i = 0;
         i < MIN(settings->cluster.mesh.peer_count, ARRAY_COUNT(party->ids));
         i++) {
        party->ids[party->count++] = settings->cluster.mesh.peers[i].id;
    }
    settings_free(settings);
    if (party->count == 0) {
        cli_misuse(cli, "the config has no cluster.peers: list all brokers "
                        "there, name another config with --config, or name "
                        "the ids of the brokers");
    }
}

/* Whether a joining broker is still to get a copy, or is filling its copy. */
static bool join_awaits(const struct party *party,
                        const struct brokers *brokers,
                        const struct cluster_partition *p)
{
    int32_t factor =
        p->topic->replication_factor == TOPIC_FACTOR_UNSET
            ? placement_default_replicas(brokers_count_staying(brokers))
            : p->topic->replication_factor;

    for (int32_t i = 0; p->is->leader >= 0 && i < party->count; i++) {
        if (cluster_partition_is_on(p, party->ids[i])
                ? !cluster_partition_is_in_sync(p, party->ids[i])
                : p->is->replicas_count < factor) {
            return true;
        }
    }
    return false;
}

/* NULL: all brokers of the party vote and serve. A broker that is connected but
 * has no vote may wait for another one, so the others are named first. */
static const char *join_find_absent(const struct party *party,
                                    struct cluster_view *view)
{
    int32_t waiting = -1;

    for (int32_t i = 0; i < party->count; i++) {
        int32_t id = party->ids[i];
        struct cluster_member member = cluster_view_member(view, id);

        if (member.is_reachable && !member.is_voter) {
            waiting = id;
        } else if (!member.is_voter ||
                   !brokers_is_live(view->state.brokers, id)) {
            return arena_printf(&view->arena,
                                "waiting for broker %d to start and connect",
                                id)
                .ptr;
        }
    }
    return waiting < 0 ? NULL
                       : arena_printf(&view->arena,
                                      "broker %d is connected, but has no vote "
                                      "yet: see `tidemark cluster status`",
                                      waiting)
                             .ptr;
}

/* NULL: no broker of the party has stepped back. */
static const char *join_find_stepped_back(const struct party *party,
                                          struct cluster_view *view)
{
    for (int32_t i = 0; i < party->count; i++) {
        if (brokers_has_stepped_back(view->state.brokers, party->ids[i])) {
            return arena_printf(&view->arena,
                                "broker %d has stepped back because of its "
                                "disk: see `tidemark cluster status`",
                                party->ids[i])
                .ptr;
        }
    }
    return NULL;
}

static struct cluster_left join_look(struct cluster_verb *job, const void *arg)
{
    const struct party *party = arg;
    struct cluster_view *view = &job->view;
    struct cluster_left left = {0};
    const char *obstacle = join_find_absent(party, view);

    for (size_t i = 0; i < view->partitions_count; i++) {
        if (join_awaits(party, view->state.brokers, &view->partitions[i])) {
            cluster_left_add(&left, view, &view->partitions[i]);
        }
    }
    if (obstacle == NULL && left.partitions > 0) {
        obstacle = join_find_stepped_back(party, view);
    }
    left.obstacle = obstacle != NULL ? obstacle : left.obstacle;
    if (!view->has_peers || view->controller < 0) {
        left.obstacle = view->has_peers
                            ? "there is no controller"
                            : "this broker has not taken up cluster.peers";
    }
    return left;
}

/* The broker stays first, or the controller would start its moves again. */
static enum err join_take_back(struct cluster_verb *job, int32_t id)
{
    enum err err = party_mark(job, id, false);
    struct cluster_undo undo;

    err = err ? err : cluster_view_read(&job->view, &job->cli.why);
    if (err) {
        return err;
    }
    undo = cluster_plan_cancel(job, id);
    err = undo.moves == 0 ? ERR_NONE : cluster_cancel(job, &undo);
    if (!err && undo.moves > 0 && !job->is_json) {
        printf("Took back %zu move%s from broker %d, which frees %s.\n",
               undo.moves, undo.moves == 1 ? "" : "s", id,
               units_size_about(&job->view.arena, undo.room.freed_bytes));
    }
    return err;
}

/* Opens the peer port of a single node, and takes back a leave. */
static enum err join_prepare(struct cluster_verb *job,
                             const struct party *party)
{
    const struct cluster_view *view = &job->view;
    enum err err = ERR_NONE;

    if (view->state.brokers->count == 1 && party->count == 1 &&
        party->ids[0] == view->self) {
        return why_set(&job->cli.why, ERR_INVALID,
                       "broker %d is a cluster of its own, and joining another "
                       "would lose its data: start it with another, empty data "
                       "folder, or let empty brokers join it",
                       view->self);
    }
    if (!view->has_peers) {
        err = ask(view->folder, STR_LIT("{\"verb\":\"cluster.reload\"}"), NULL,
                  NULL, &job->cli.why);
    }
    for (int32_t i = 0; !err && i < party->count; i++) {
        const struct broker *broker =
            brokers_find(view->state.brokers, party->ids[i]);

        if (broker != NULL && broker->is_leaving) {
            err = join_take_back(job, broker->id);
        }
    }
    return err;
}

static enum err join_run(struct cluster_verb *job, const struct party *party)
{
    enum err err = cluster_view_read(&job->view, &job->cli.why);

    /* A new broker opens its socket only when it has joined. */
    if (err != ERR_CLOSED) {
        err = err ? err : join_prepare(job, party);
        if (err) {
            return err;
        }
    }
    err = cluster_wait(
        job, join_look, party,
        "a broker joins when it runs with an empty data folder and the "
        "same `cluster` table, or its log says why not");
    if (!err) {
        party_print(
            job, party, "joined",
            "`tidemark cluster balance` spreads the load over all brokers.");
    }
    return err;
}

int cluster_verb_join(const struct args *args)
{
    struct party party = {0};
    struct cluster_verb job = {.cli.args = args};

    party_read(&job.cli, &party);
    cluster_read_timeout(&job);
    if (cli_is_ok(&job.cli) && party.count == 0) {
        join_read_peers(&job.cli, &party);
    }
    return cluster_begin(&job) ? cluster_end(&job, join_run(&job, &party))
                               : cli_end(&job.cli);
}

/* --- leave --- */

struct leave_plan {
    int32_t staying; /* brokers */
    size_t partitions;
    size_t reduced; /* partitions that will have fewer copies */
    struct cluster_room room;
};

static bool leave_affects(const struct party *party,
                          const struct cluster_partition *p)
{
    for (int32_t i = 0; i < party->count; i++) {
        if (cluster_partition_is_on(p, party->ids[i])) {
            return true;
        }
    }
    return false;
}

static enum err leave_check_brokers(struct cluster_verb *job,
                                    const struct party *party,
                                    struct leave_plan *plan)
{
    const struct brokers *brokers = job->view.state.brokers;

    for (int32_t i = 0; i < party->count; i++) {
        if (brokers_find(brokers, party->ids[i]) == NULL) {
            return why_set(&job->cli.why, ERR_INVALID,
                           "the cluster has no broker %d: `tidemark cluster "
                           "status` lists all",
                           party->ids[i]);
        }
    }
    for (int32_t i = 0; i < brokers->count; i++) {
        const struct broker *broker = &brokers->items[i];

        if (broker->is_leaving || party_has(party, broker->id)) {
            continue;
        }
        if (broker->state != BROKER_LIVE) {
            return why_set(
                &job->cli.why, ERR_INVALID,
                "broker %d is down, so the cluster cannot spare "
                "another: start it first, or name both in this command",
                broker->id);
        }
        plan->staying++;
    }
    return plan->staying > 0 ? ERR_NONE
                             : why_set(&job->cli.why, ERR_INVALID,
                                       "no broker would be left to keep the "
                                       "data: let another join first");
}

static enum err leave_check_partition(struct cluster_verb *job,
                                      const struct cluster_partition *p,
                                      struct leave_plan *plan)
{
    int32_t copies = topic_partition_target_count(p->is);
    int64_t asked = 0;

    if (p->is->leader < 0) {
        return why_set(
            &job->cli.why, ERR_INVALID,
            "%s-%d is offline, so its records cannot be copied and would be "
            "lost: see `tidemark cluster status`, or delete the topic",
            p->topic->name.ptr, p->index);
    }
    plan->partitions++;
    if (copies <= plan->staying) {
        return ERR_NONE;
    }
    plan->reduced++;
    if (p->topic->replication_factor != TOPIC_FACTOR_UNSET) {
        asked = copies;
    } else if (!str_to_i64(topic_find_override(p->topic,
                                               STR_LIT("min.insync.replicas")),
                           &asked)) {
        asked = 0;
    }
    if (asked > plan->staying && !args_has(job->cli.args, "force")) {
        return why_set(
            &job->cli.why, ERR_INVALID,
            "topic \"%s\" asks for %d replicas, but only %d would be left: let "
            "another broker join first, or accept that with --force",
            p->topic->name.ptr, (int)asked, plan->staying);
    }
    return ERR_NONE;
}

static void leave_count_move(void *arg, const struct topic *topic,
                             int32_t index, const int32_t *replicas,
                             int32_t count)
{
    struct cluster_room *room = arg;

    (void)cluster_room_add(room,
                           cluster_view_find(room->view, topic->name, index),
                           replicas, count);
}

/* Counts the moves that the controller will choose. */
static void leave_count(struct cluster_view *view, const struct party *party,
                        struct leave_plan *plan)
{
    const struct brokers *brokers = view->state.brokers;
    struct brokers after = {.count = brokers->count,
                            .items = arena_array(&view->arena,
                                                 (size_t)brokers->count,
                                                 sizeof(*brokers->items))};

    for (int32_t i = 0; i < after.count; i++) {
        after.items[i] = brokers->items[i];
        after.items[i].is_leaving |= party_has(party, after.items[i].id);
    }
    cluster_view_measure(view);
    plan->room = cluster_room_begin(view);
    auto_balance_foresee(&view->state, &after, &view->arena, leave_count_move,
                         &plan->room);
}

static void leave_print_plan(const struct cluster_verb *job,
                             const struct leave_plan *plan)
{
    if (job->is_json) {
        JSON_ROW(stdout, JSON_WORD("kind", "plan"),
                 JSON_NUMBER("brokers_staying", plan->staying),
                 JSON_NUMBER("partitions", plan->partitions),
                 JSON_NUMBER("fewer_copies", plan->reduced),
                 JSON_NUMBER("bytes", plan->room.copied_bytes),
                 JSON_RAW("disks", cluster_room_json(&plan->room)));
        return;
    }
    printf("Plan: %zu partition%s to hand over, %zu with fewer replicas "
           "afterwards.\n",
           plan->partitions, plan->partitions == 1 ? "" : "s", plan->reduced);
    printf("This copies %s.\n",
           units_size_about(&plan->room.view->arena, plan->room.copied_bytes));
    cluster_room_print(&plan->room);
    if (plan->staying < 3) {
        puts(
            "With fewer than three brokers, the cluster stops when one fails.");
    }
}

static struct cluster_left leave_look(struct cluster_verb *job, const void *arg)
{
    const struct party *party = arg;
    const struct cluster_view *view = &job->view;
    struct cluster_left left = {0};

    for (size_t i = 0; i < view->partitions_count; i++) {
        if (leave_affects(party, &view->partitions[i])) {
            cluster_left_add(&left, view, &view->partitions[i]);
        }
    }
    for (int32_t i = 0; left.partitions == 0 && i < party->count; i++) {
        /* A removed broker stops, and never stores its own removal. */
        if (party->ids[i] == party->self
                ? view->is_running
                : brokers_find(view->state.brokers, party->ids[i]) != NULL) {
            left.obstacle = "leaving the quorum";
        }
    }
    return left;
}

/* The answers of the staying brokers to lag_history.fetch. */
struct leave_history {
    const struct party *party;
    bool is_first; /* the request starts their search */
    bool is_fetching;
    struct why problem; /* empty: none */
};

static void leave_take_history(void *arg, const struct jsontree *row,
                               struct str text)
{
    struct leave_history *history = arg;
    struct str problem = jsontree_member(row, "problem")->text;

    (void)text;
    history->is_fetching |= jsontree_member(row, "fetching")->whole != 0;
    if (!str_is_null(problem)) {
        (void)why_set(&history->problem, ERR_INVALID,
                      "broker %d could not fetch all of lag_history, so older "
                      "samples may be lost: %.*s",
                      (int)jsontree_number(row, "broker"), STR_ARG(problem));
    }
}

/* An older broker lacks the verb, and fetches nothing. */
static struct cluster_left leave_look_at_history(struct cluster_verb *job,
                                                 const void *arg)
{
    struct leave_history *history = *(struct leave_history *const *)arg;
    const struct brokers *brokers = job->view.state.brokers;
    struct why why;

    history->is_fetching = false;
    history->problem.text[0] = '\0';
    for (int32_t i = 0; i < brokers->count; i++) {
        const struct broker *broker = &brokers->items[i];

        if (!broker->is_leaving && !party_has(history->party, broker->id)) {
            enum err err =
                ask_change(job->cli.place,
                           JSON_GROUP(JSON_WORD("verb", "lag_history.fetch"),
                                      JSON_NUMBER("broker", broker->id),
                                      JSON_BOOL("start", history->is_first)),
                           leave_take_history, history, &why);

            if (err && err != ERR_UNKNOWN_VERB) {
                history->problem = why;
            }
        }
    }
    history->is_first = false;
    return (struct cluster_left){
        .obstacle = history->is_fetching ? "copying lag_history" : NULL};
}

/* The leaving brokers may be the only ones with the older samples. */
static enum err leave_hand_over_history(struct cluster_verb *job,
                                        const struct party *party)
{
    struct leave_history own = {.party = party, .is_first = true};
    struct leave_history *history = &own;
    enum err err = cluster_wait(job, leave_look_at_history, &history,
                                "no broker leaves: run this command again");

    if (!err && own.problem.text[0] != '\0') {
        print_warning(own.problem.text);
    }
    return err;
}

/* Lets the asked broker leave, or else all others of the party. */
static enum err leave_some(struct cluster_verb *job, const struct party *all,
                           bool is_self)
{
    struct party some = {.self = all->self};
    enum err err = ERR_NONE;

    for (int32_t i = 0; !err && i < all->count; i++) {
        if ((all->ids[i] == all->self) == is_self) {
            some.ids[some.count++] = all->ids[i];
            err = party_mark(job, all->ids[i], true);
        }
    }
    if (!err && some.count > 0) {
        err = cluster_wait(
            job, leave_look, &some,
            "the cluster goes on with it: run this command again to wait, or "
            "`tidemark cluster join ID` to keep the broker");
    }
    return err;
}

static enum err leave_run(struct cluster_verb *job, struct party *party)
{
    struct leave_plan plan = {0};
    enum err err = cluster_view_read(&job->view, &job->cli.why);

    err = err ? err : leave_check_brokers(job, party, &plan);
    for (size_t i = 0; !err && i < job->view.partitions_count; i++) {
        if (leave_affects(party, &job->view.partitions[i])) {
            err = leave_check_partition(job, &job->view.partitions[i], &plan);
        }
    }
    if (err) {
        return err;
    }
    leave_count(&job->view, party, &plan);
    leave_print_plan(job, &plan);
    if (!args_has(job->cli.args, "force")) {
        err = cluster_room_check(&plan.room,
                                 ". Another broker may also join first. With "
                                 "--force, the moves start anyway",
                                 &job->cli.why);
    }
    if (err || !cluster_agree(&job->cli, party->count == 1
                                             ? "remove this broker?"
                                             : "remove these brokers?")) {
        return err;
    }
    party->self = job->view.self;
    err = leave_hand_over_history(job, party);
    err = err ? err : leave_some(job, party, false);
    /* The asked broker leaves last, because it reports the progress. */
    err = err ? err : leave_some(job, party, true);
    if (!err) {
        party_print(
            job, party, "left",
            "Now shorten cluster.peers in the configs of the other "
            "brokers.\n`tidemark cluster balance` then evens out the leaders.");
    }
    return err;
}

int cluster_verb_leave(const struct args *args)
{
    struct party party = {0};
    struct cluster_verb job = {.cli.args = args};

    party_read(&job.cli, &party);
    cluster_read_timeout(&job);
    return cluster_begin(&job) ? cluster_end(&job, leave_run(&job, &party))
                               : cli_end(&job.cli);
}
