/* cluster_balance_verb.c - cluster balance: plans, asks, moves, elects.
 *
 * Moves are stored in the metadata, so they outlast this command and any
 * broker. Each names the replicas that the plan saw, and is refused if they
 * have changed. */
#include "base/units.h"
#include "tools/cli/print.h"
#include "tools/cluster/cluster_verb.h"
#include "tools/cluster/ops_commands.h"
#include "cluster/controller/balance_core.h"

enum { BALANCE_RATE = 50 << 20, BALANCE_MOVES_SHOWN = 20 };

struct balancing {
    int64_t rate;
    struct balance plan; /* partitions in the order of the view */
    struct cluster_room room;
    int64_t *bytes;   /* that each partition copies */
    size_t moving;    /* before this command */
    size_t elections; /* partitions that only need another leader */
};

static bool balancing_needs_election(const struct cluster_partition *p)
{
    return p->is->leader != p->is->replicas[0] &&
           cluster_partition_is_in_sync(p, p->is->replicas[0]);
}

/* A partition that is moving counts as if it had arrived. */
static enum err balancing_plan(struct cluster_verb *job, struct balancing *b)
{
    struct cluster_view *view = &job->view;
    const struct brokers *brokers = view->state.brokers;
    struct balance *plan = &b->plan;

    plan->brokers = arena_array(&view->arena, (size_t)brokers->count,
                                sizeof(*plan->brokers));
    for (int32_t i = 0; i < brokers->count; i++) {
        const struct broker *broker = &brokers->items[i];

        if (broker->state != BROKER_LIVE || broker->is_leaving) {
            return why_set(
                &job->cli.why, ERR_INVALID,
                "broker %d is %s: balance when it is back or has left",
                broker->id, broker->is_leaving ? "leaving" : "down");
        }
        plan->brokers[plan->brokers_count++] =
            (struct balance_broker){.id = broker->id, .rack = broker->rack};
    }
    cluster_view_measure(view);
    plan->partitions = arena_array(&view->arena, view->partitions_count + 1,
                                   sizeof(*plan->partitions));
    for (size_t i = 0; i < view->partitions_count; i++) {
        const struct cluster_partition *p = &view->partitions[i];

        plan->partitions[plan->partitions_count++] = (struct balance_partition){
            .replicas = p->is->replicas,
            .replicas_count = topic_partition_target_count(p->is)};
        b->moving += topic_partition_is_moving(p->is);
    }
    balance_plan(plan, &view->arena);
    b->room = cluster_room_begin(view);
    b->bytes = arena_array(&view->arena, view->partitions_count + 1,
                           sizeof(*b->bytes));
    for (size_t i = 0; i < view->partitions_count; i++) {
        b->bytes[i] = cluster_room_add(&b->room, &view->partitions[i],
                                       plan->partitions[i].target,
                                       plan->partitions[i].replicas_count);
        b->elections += !plan->partitions[i].is_changed &&
                        balancing_needs_election(&view->partitions[i]);
    }
    return ERR_NONE;
}

static void balancing_add_move(struct cluster_verb *job,
                               const struct cluster_partition *p,
                               const struct balance_partition *move,
                               int64_t bytes, struct print_table *table)
{
    struct arena *arena = &job->view.arena;
    struct str cells[] = {
        p->topic->name, print_number(arena, p->index),
        print_ids(arena, move->replicas, move->replicas_count),
        print_ids(arena, move->target, move->replicas_count),
        str_of(move->copies == 0 ? "-" : units_size_about(arena, bytes))};

    if (job->is_json) {
        JSON_ROW(stdout, JSON_WORD("kind", "move"),
                 JSON_TEXT("topic", p->topic->name),
                 JSON_NUMBER("partition", p->index),
                 JSON_INT32S("from", move->replicas, move->replicas_count),
                 JSON_INT32S("to", move->target, move->replicas_count),
                 JSON_NUMBER("bytes", bytes));
    } else {
        print_table_add(table, cells);
    }
}

static void balancing_print_moves(struct cluster_verb *job,
                                  const struct balancing *b)
{
    const struct balance *plan = &b->plan;
    struct print_table table = {
        .arena = &job->view.arena,
        .titles = {"TOPIC", "PARTITION", "FROM", "TO", "TO COPY"},
        .columns = 5};
    int count = 0;

    for (int32_t i = 0; i < plan->partitions_count; i++) {
        if (plan->partitions[i].is_changed &&
            (job->is_json || count++ < BALANCE_MOVES_SHOWN)) {
            balancing_add_move(job, &job->view.partitions[i],
                               &plan->partitions[i], b->bytes[i], &table);
        }
    }
    if (count > 0) {
        print_table_out(&table, stdout);
    }
    if (count > BALANCE_MOVES_SHOWN) {
        printf("and %d more: --json prints all\n", count - BALANCE_MOVES_SHOWN);
    }
}

static void balancing_print_brokers(const struct balance *plan,
                                    struct arena *arena)
{
    struct print_table table = {.arena = arena,
                                .titles = {"BROKER", "COPIES", "LEADERS"},
                                .columns = 3};

    for (int32_t i = 0; i < plan->brokers_count; i++) {
        const struct balance_broker *broker = &plan->brokers[i];
        struct str cells[] = {
            arena_printf(arena, "%d", broker->id),
            arena_printf(arena, "%d -> %d", broker->replicas_before,
                         broker->replicas_after),
            arena_printf(arena, "%d -> %d", broker->leaders_before,
                         broker->leaders_after)};

        print_table_add(&table, cells);
    }
    fputc('\n', stdout);
    print_table_out(&table, stdout);
    fputc('\n', stdout);
}

static void balancing_print(struct cluster_verb *job, const struct balancing *b)
{
    const struct balance *plan = &b->plan;
    struct arena *arena = &job->view.arena;

    balancing_print_moves(job, b);
    if (job->is_json) {
        JSON_ROW(stdout, JSON_WORD("kind", "plan"),
                 JSON_NUMBER("moves", plan->changed_count),
                 JSON_NUMBER("elections", b->elections),
                 JSON_NUMBER("moving", b->moving),
                 JSON_NUMBER("bytes", b->room.copied_bytes),
                 JSON_NUMBER("rate", b->rate),
                 JSON_RAW("disks", cluster_room_json(&b->room)));
        return;
    }
    if (plan->changed_count > 0) {
        balancing_print_brokers(plan, arena);
    }
    printf("Plan: %d to move, %zu to return to their preferred leader, %zu "
           "moving already.\n",
           plan->changed_count, b->elections, b->moving);
    if (plan->copies > 0) {
        printf("This copies %s, at %s%s.\n",
               units_size_about(arena, b->room.copied_bytes),
               b->rate == 0 ? "full speed" : units_size_about(arena, b->rate),
               b->rate == 0 ? "" : " a second for each broker");
    }
    cluster_room_print(&b->room);
}

/* With --rate, moves under way get that rate too. */
static enum err balancing_move(struct cluster_verb *job,
                               const struct balancing *b, size_t *refused)
{
    struct cluster_batch batch = {
        .job = job,
        .head = JSON_GROUP(JSON_WORD("verb", "cluster.move"),
                           JSON_NUMBER("rate", b->rate))};
    bool has_rate = args_has(job->cli.args, "rate");
    enum err err;

    for (size_t i = 0; i < job->view.partitions_count; i++) {
        const struct cluster_partition *p = &job->view.partitions[i];
        const struct balance_partition *move = &b->plan.partitions[i];

        if (move->is_changed ||
            (has_rate && topic_partition_is_moving(p->is))) {
            cluster_batch_add(
                &batch, p,
                JSON_GROUP(
                    JSON_INT32S("from", p->is->replicas, p->is->replicas_count),
                    JSON_INT32S("to", move->target, move->replicas_count)));
        }
    }
    err = cluster_batch_end(&batch);
    *refused = b->plan.changed_count > 0 ? batch.refused : 0;
    return err;
}

/* The controller repeats a refused election later. */
static enum err balancing_elect(struct cluster_verb *job)
{
    struct cluster_batch batch = {
        .job = job,
        .head = JSON_GROUP(JSON_WORD("verb", "cluster.elect"),
                           JSON_BOOL("unclean", false))};

    for (size_t i = 0; i < job->view.partitions_count; i++) {
        const struct cluster_partition *p = &job->view.partitions[i];

        if (balancing_needs_election(p)) {
            cluster_batch_add(&batch, p,
                              JSON_NUMBER("leader", p->is->replicas[0]));
        }
    }
    return cluster_batch_end(&batch);
}

static struct cluster_left balancing_look(struct cluster_verb *job,
                                          const void *arg)
{
    struct cluster_left left = {
        .obstacle = job->view.controller < 0 ? "there is no controller" : NULL};

    (void)arg;
    for (size_t i = 0; i < job->view.partitions_count; i++) {
        if (topic_partition_is_moving(job->view.partitions[i].is)) {
            cluster_left_add(&left, &job->view, &job->view.partitions[i]);
        }
    }
    return left;
}

static enum err balancing_perform(struct cluster_verb *job,
                                  const struct balancing *b)
{
    size_t refused = 0;
    enum err err = balancing_move(job, b, &refused);

    if (!err) {
        err = cluster_wait(
            job, balancing_look, NULL,
            "the moves go on: run `tidemark cluster balance` to wait for them, "
            "or add --cancel to take them back");
    }
    err = err ? err : balancing_elect(job);
    if (!err && refused > 0) {
        err = why_set(&job->cli.why, ERR_INVALID,
                      "%zu of the partitions changed after the plan and did "
                      "not move: run this command again",
                      refused);
    }
    return err;
}

static void balancing_print_end(const struct brokers *brokers)
{
    bool leaders_are_balanced = true;

    for (int32_t i = 0; i < brokers->count; i++) {
        if (brokers_has_stepped_back(brokers, brokers->items[i].id)) {
            printf("Broker %d has stepped back because of its disk. It leads "
                   "its partitions again when it returns.\n",
                   brokers->items[i].id);
            leaders_are_balanced = false;
        }
    }
    puts(leaders_are_balanced ? "The cluster is balanced."
                              : "The replicas are balanced.");
}

static enum err balancing_run(struct cluster_verb *job, struct balancing *b)
{
    enum err err = cluster_view_read(&job->view, &job->cli.why);

    err = err ? err : balancing_plan(job, b);
    if (!err && (b->plan.changed_count > 0 || b->moving + b->elections > 0)) {
        balancing_print(job, b);
        if (b->plan.copies > 0) {
            err = cluster_room_check(&b->room, "", &job->cli.why);
        }
        if (err || !cluster_agree(&job->cli, "balance the cluster?")) {
            return err;
        }
        err = balancing_perform(job, b);
    }
    if (!err && job->is_json) {
        JSON_ROW(stdout, JSON_WORD("kind", "balanced"));
    } else if (!err) {
        balancing_print_end(job->view.state.brokers);
    }
    return err;
}

static enum err balancing_cancel(struct cluster_verb *job)
{
    enum err err = cluster_view_read(&job->view, &job->cli.why);
    struct cluster_undo undo;

    if (err) {
        return err;
    }
    undo = cluster_plan_cancel(job, -1);
    if (job->is_json) {
        JSON_ROW(stdout, JSON_WORD("kind", "plan"),
                 JSON_NUMBER("moving", undo.moves),
                 JSON_NUMBER("freed_bytes", undo.room.freed_bytes),
                 JSON_RAW("disks", cluster_room_json(&undo.room)));
    } else {
        printf("Plan: %zu to cancel.\n", undo.moves);
        cluster_room_print(&undo.room);
    }
    if (undo.moves == 0 || !cluster_agree(&job->cli, "cancel all moves?")) {
        return ERR_NONE;
    }
    err = cluster_cancel(job, &undo);
    if (!err && !job->is_json) {
        printf("Cancelled %zu.\n", undo.moves);
    }
    return err;
}

int cluster_verb_balance(const struct args *args)
{
    const char *rate = args_value(args, "rate");
    struct balancing b = {.rate = BALANCE_RATE};
    struct cluster_verb job = {.cli.args = args};

    if (rate != NULL && (!units_size(str_of(rate), &b.rate) || b.rate < 0)) {
        cli_misuse(&job.cli, "--rate: \"%s\" is not a size, such as 20MiB",
                   rate);
    }
    cluster_read_timeout(&job);
    if (!cluster_begin(&job)) {
        return cli_end(&job.cli);
    }
    return cluster_end(&job, args_has(args, "cancel")
                                 ? balancing_cancel(&job)
                                 : balancing_run(&job, &b));
}
