/* replica_world.c - the copies of one partition under faults, from a seed.
 *
 *   replica_world FIRST LAST         a line for each seed that fails
 *   replica_world SEED SEED          also tells what happens
 *   BUG=watermark replica_world ...  with a planted bug
 *
 * The replica rules, the election rules and the lists of epochs are the real
 * ones. Logs are arrays. The controller is one list of versions, which three to
 * five nodes learn late. The network loses, delays, duplicates and cuts, also
 * one way. Nodes crash and stop; disks stall, fill up, lose what was not
 * synced, and are lost. Replicas move, leaders are elected, old records are
 * deleted.
 *
 * It must hold that
 * 1. an offset below any high watermark has the same record for ever;
 * 2. every replica that could be elected has all those records on disk;
 * 3. the settled leader's high watermark is the highest there ever was;
 * 4. without faults, all replicas get in sync and equal, and need no ticks;
 * 5. every replica that could be elected knows the producers below its start;
 * 6. none has a record that its reconciled leader lacks.
 *
 * No conflict may be reported until then. Afterwards copies are rolled back:
 * 7. one old copy in a calm cluster loses nothing, and needs no operator;
 * 8. nor does one copy that silently loses its last records when all crash,
 *    whichever followers lag, and in whichever order the nodes return;
 * 9. with any old copies and faults, no follower cuts committed records without
 *    saving them and without a cause, and an operator ends every conflict.
 *
 * A run that begins with seed 1 also fails unless it finds each planted bug. */
#include "sim/replica_shell.h"
#include "sim/seeds.h"

#include <stdlib.h>

enum {
    STORM_MS = 60000,
    OLD_STORM_MS = 15000, /* with copies that are rolled back */
    CALM_MS = 10000,
    QUIET_MS = 2000, /* without records, at the end of a calm */
    FAULT_MS_MAX = 3000,
};

/* An older state of each node. */
static struct node snapshots[NODES_MAX];

static const char *const bug_names[BUG_COUNT] = {
    [BUG_WATERMARK] = "watermark", /* it runs ahead of the followers */
    [BUG_UNFLUSHED] = "unflushed", /* followers report before their sync */
    [BUG_LOG_EPOCH] = "log-epoch", /* a follower's last epoch is not checked */
    [BUG_LEADER_EPOCH] = "leader-epoch", /* nor which epoch it follows */
    [BUG_PROPOSAL] = "proposal",         /* proposed members do not count */
    [BUG_MIN_INSYNC] = "min-insync",     /* too small an ISR commits */
    [BUG_PRODUCERS] = "producers",   /* an empty copy does not ask for them */
    [BUG_SETTLED] = "settled",       /* a settled leader counts as reconciled */
    [BUG_ELIGIBLE] = "eligible",     /* so does one that is alone in its ISR */
    [BUG_UNDEFENDED] = "undefended", /* followers hide their high watermark */
    [BUG_UNCONFIRMED] = "unconfirmed", /* a crashed leader compares no log */
};

static bool has_lost_records(const struct node *node)
{
    return node->loss == ELECTION_LOST_TAIL || node->loss == ELECTION_LOST_ALL;
}

/* Two copies survive the loss of one, and no more is promised. */
static bool may_lose_records(void)
{
    for (int32_t i = 0; i < w.count; i++) {
        if (has_lost_records(&w.nodes[i])) {
            return false;
        }
    }
    return w.last->partition.isr_count + w.last->partition.elr_count > 1;
}

static void fault_stop(struct node *node, int64_t until_ms)
{
    enum election_loss loss =
        w.is_async ? ELECTION_LOST_TAIL : ELECTION_LOST_UNFLUSHED;

    if (below(5) == 0) {
        loss = ELECTION_LOST_ALL;
    }
    if (below(5) == 0 ||
        (loss != ELECTION_LOST_UNFLUSHED && !may_lose_records())) {
        loss = ELECTION_LOST_NOTHING;
        if (below(2) == 0) {
            command_set_state(node->id, BROKER_STOPPING);
        }
    }
    node_stop(node, loss);
    node->down_ms = until_ms;
}

static void fault_isolate(struct node *node, int64_t until_ms)
{
    for (int32_t i = 0; i <= CONTROLLER; i++) {
        w.cut_ms[i][node->id] = w.cut_ms[node->id][i] = until_ms;
    }
}

static void fault_cut(struct node *node, int64_t until_ms)
{
    w.cut_ms[node->id][below(CONTROLLER + 1)] = until_ms;
}

static void fault_old_metadata(struct node *node, int64_t until_ms)
{
    w.cut_ms[CONTROLLER][node->id] = until_ms;
}

static void fault_stall(struct node *node, int64_t until_ms)
{
    node->stalled_ms = until_ms;
}

static void fault_fill(struct node *node, int64_t until_ms)
{
    node->full_ms = until_ms;
}

static void fault_fence(struct node *node, int64_t until_ms)
{
    node->fenced_ms = until_ms;
}

static void fault_step_back(struct node *node, int64_t until_ms)
{
    node->stepped_back_ms = until_ms;
}

static void fault_elect(struct node *node, int64_t until_ms)
{
    struct election election = command_begin(NULL);

    command_end("election of", node->id,
                election_elect(&election, node->id, false));
}

static void fault_move(struct node *node, int64_t until_ms)
{
    struct election election = command_begin(NULL);
    int32_t count = below(4) == 0 ? 0 : 2 + below(w.count - 1);
    int32_t target[NODES_MAX] = {0};

    for (int32_t i = 0; i < count; i++) {
        target[i] = (node->id + i) % w.count;
    }
    command_end("move to", node->id,
                election_reassign(&election, target, count, 0));
}

static void fault_delete(struct node *node, int64_t until_ms)
{
    log_start_at(node, node->core.high_watermark - below(20));
}

static const struct {
    const char *name;
    void (*strike)(struct node *node, int64_t until_ms);
} faults[] = {
    {"stop", fault_stop},
    {"isolate", fault_isolate},
    {"cut", fault_cut},
    {"old metadata", fault_old_metadata},
    {"stall", fault_stall},
    {"fill", fault_fill},
    {"fence", fault_fence},
    {"elect", fault_elect},
    {"move", fault_move},
    {"delete", fault_delete},
    {"step back", fault_step_back},
};

/* kinds: a bit for each fault that this seed has. */
static void strike(int32_t kinds)
{
    int32_t leader = w.last->partition.leader;
    struct node *node =
        &w.nodes[leader >= 0 && below(4) == 0 ? leader : below(w.count)];
    int64_t until_ms = now_ms() + below(below(2) == 0 ? 200 : FAULT_MS_MAX);
    int32_t kind = below(ARRAY_COUNT(faults));

    if ((kinds >> kind & 1) != 0 && node->known != NULL) {
        say("fault %s: node %d until %lld", faults[kind].name, node->id,
            (long long)until_ms);
        faults[kind].strike(node, until_ms);
    }
}

static bool is_reconciled(const struct replica_core *core)
{
    return core->is_reconciled ||
           (w.bug == BUG_SETTLED && replica_core_is_settled(core)) ||
           (w.bug == BUG_ELIGIBLE && core->isr_count == 1);
}

static void check_tail(const struct node *node)
{
    const struct topic_partition *p = &w.last->partition;
    const struct node *leader = &w.nodes[MAX(p->leader, 0)];

    if (leader->id != p->leader || leader->core.role != REPLICA_LEADER ||
        leader->core.leader_epoch != p->leader_epoch ||
        !is_reconciled(&leader->core)) {
        return;
    }
    for (int64_t i = w.committed_end; i < node->end; i++) {
        expect(i < leader->end && node->log[i].value == leader->log[i].value,
               node, "could lead, with a record that its leader lacks");
    }
}

static void check_candidate(struct node *node)
{
    const struct topic_partition *p = &w.last->partition;

    if (!w.is_rolled_back && !has_lost_records(node) &&
        (broker_ids_have(p->isr, p->isr_count, node->id) ||
         broker_ids_have(p->elr, p->elr_count, node->id))) {
        node_check_records(node, w.committed_end);
        expect(w.is_async || node->flushed >= w.committed_end, node,
               "could lead, but has not synced a committed record");
        expect(!node->lacks_producers, node,
               "could lead, but lacks the producers of deleted records");
        check_tail(node);
    }
}

static void step(bool produces)
{
    for (int32_t i = 0; i < w.count; i++) {
        struct node *node = &w.nodes[i];
        bool is_heard = !is_cut(i, CONTROLLER) && now_ms() >= node->fenced_ms;

        if (node->known == NULL && is_heard && now_ms() >= node->down_ms) {
            node_start(node);
        }
        if (below(10) == 0) {
            command_set_state(i, is_heard && node->known != NULL
                                     ? BROKER_LIVE
                                     : BROKER_FENCED);
            command_set_fault(i, now_ms() < node->stepped_back_ms
                                     ? BROKER_FAULT_SLOW
                                     : BROKER_FAULT_NONE);
        }
        if (produces && node->core.role == REPLICA_LEADER && below(2) == 0) {
            node_produce(node);
        }
        if (node->known != NULL) {
            node_step(node);
        }
        check_candidate(node);
    }
    simclock_run_for_ms(&w.clock, STEP_MS);
}

static void check_calm(void)
{
    const struct topic_partition *p = &w.last->partition;

    for (int32_t i = 0; i < p->replicas_count; i++) {
        struct node *node = &w.nodes[p->replicas[i]];

        expect(broker_ids_have(p->isr, p->isr_count, node->id), node,
               "never gets in sync");
        expect(!topic_partition_is_moving(p), node, "moves for ever");
        expect(node->end == w.committed_end &&
                   node->core.high_watermark == node->end &&
                   w.committed[MAX(node->end, (int64_t)1) - 1].value ==
                       w.last_value,
               node, "has not committed the last record");
        expect(node->id != p->leader || node->core.is_reconciled, node,
               "never reconciles");
        expect(!isr_core_tick(&node->core, 0), node, "ticks for ever");
    }
}

static void calm(int64_t ms)
{
    int64_t end_ms = now_ms() + ms;

    w.mishaps = 0;
    while (w.failure[0] == 0 && now_ms() < end_ms) {
        step(now_ms() < end_ms - QUIET_MS);
    }
}

/* ---- copies that are rolled back ---- */

static void copy_log(struct node *to, const struct node *from)
{
    size_t bytes;
    char *text = epochs_encode(&from->epochs, &bytes);

    expect(epochs_decode(&to->epochs, str_sub(text, bytes)) == ERR_NONE, to,
           "has bad epochs");
    mem_free(text);
    memcpy(to->log, from->log, (size_t)from->end * sizeof(struct entry));
    to->start = from->start;
    to->flushed = to->end = from->end;
    to->checked_end = 0;
    to->lacks_producers = from->lacks_producers;
    to->stored_watermark = from->stored_watermark;
}

static void take_snapshot(const struct node *node)
{
    copy_log(&snapshots[node->id], node);
}

/* Its files are replaced while it is stopped, and it does not notice. */
static void restore_folder(struct node *node)
{
    node->stored_watermark = node->core.high_watermark;
    node_stop(node, ELECTION_LOST_NOTHING);
    copy_log(node, &snapshots[node->id]);
    say("node %d is rolled back to %lld", node->id, (long long)node->end);
}

/* The leader forgets its last records, and goes on in the same run. */
static void restore_machine(struct node *node)
{
    struct replica_core *core = &node->core;
    int64_t end = MAX(node->end - 1 - below(50), core->epoch_start);

    log_cut(node, MAX(end, node->start));
    (void)epochs_assign(&node->epochs, core->leader_epoch, node->end);
    core->high_watermark = node->end;
    for (int32_t i = 0; i < core->followers_count; i++) {
        core->followers[i].has_session = false;
        core->followers[i].durable = node->end;
        link_break(core->followers[i].node);
    }
    say("node %d forgets all from %lld", node->id, (long long)node->end);
}

static void check_equal(void)
{
    const struct topic_partition *p = &w.last->partition;
    const struct node *leader = &w.nodes[MAX(p->leader, 0)];

    for (int32_t i = 0; i < p->replicas_count; i++) {
        const struct node *node = &w.nodes[p->replicas[i]];

        expect(broker_ids_have(p->isr, p->isr_count, node->id) &&
                   node->core.high_watermark == leader->end,
               node, "does not get in sync after a rollback");
        for (int64_t at = MAX(node->start, leader->start); at < node->end;
             at++) {
            expect(node->log[at].value == leader->log[at].value, node,
                   "differs from its leader after a rollback");
        }
    }
}

/* As with a damaged write-ahead file, which holds no first batch of an epoch.
 */
static void crash_all_and_lose_a_tail(void)
{
    struct node *victim = &w.nodes[below(w.count)];
    struct node *lagging = &w.nodes[below(w.count)];
    int64_t end_ms = now_ms() + 200 + below(4 * LAG_MS);
    int64_t lowest;

    (below(2) == 0 ? fault_isolate : fault_stall)(lagging, end_ms);
    while (now_ms() < end_ms) {
        step(true);
    }
    w.is_rolled_back = true;
    for (int32_t i = 0; i < w.count; i++) {
        node_stop(&w.nodes[i], ELECTION_LOST_UNFLUSHED);
        w.nodes[i].down_ms = now_ms() + below(1500);
    }
    lowest = MAX(epochs_last_start(&victim->epochs) + 1, victim->start);
    log_cut(victim, MAX(victim->end - 1 - below(30), lowest));
    say("node %d silently ends at %lld", victim->id, (long long)victim->end);
}

static void roll_back_one(void)
{
    struct node *leader = &w.nodes[MAX(w.last->partition.leader, 0)];
    bool crashes =
        !w.is_async && w.last->partition.min_insync > 1 && below(2) == 0;

    w.is_rolled_back = !crashes;
    if (crashes) {
        crash_all_and_lose_a_tail();
    } else if (below(3) == 0) {
        restore_machine(leader);
    } else {
        restore_folder(leader);
    }
    calm(QUIET_MS + 3000);
    check_equal();
    for (int32_t i = 0; i < w.last->partition.replicas_count; i++) {
        node_check_records(&w.nodes[w.last->partition.replicas[i]],
                           w.committed_end);
    }
}

static void operator_decides(void)
{
    const struct topic_partition *p = &w.last->partition;
    int32_t id = p->replicas[below(p->replicas_count)];

    if (p->conflicting_count > 0 || p->leader < 0) {
        struct election election = command_begin(NULL);

        command_end("forced election of", id, election_force(&election, id));
    }
}

static void roll_back_many(int32_t kinds)
{
    int64_t end_ms = now_ms() + OLD_STORM_MS;

    w.may_fork = true;
    while (w.failure[0] == 0 && now_ms() < end_ms) {
        struct node *node = &w.nodes[below(w.count)];

        if (node->known != NULL && below(80) == 0) {
            restore_folder(node);
        } else if (below(40) == 0) {
            take_snapshot(node);
        } else if (below(15) == 0) {
            strike(kinds);
        } else if (below(400) == 0) {
            operator_decides();
        }
        step(true);
    }
    calm(CALM_MS);
    operator_decides();
    calm(CALM_MS / 2);
    check_equal();
}

static void world_open(void)
{
    static const int32_t ids[NODES_MAX] = {0, 1, 2, 3, 4};
    int32_t copies;

    simclock_init(&w.clock, w.seed);
    w.count = 3 + below(NODES_MAX - 2);
    w.is_async = below(4) == 0;
    w.has_lane = w.seed % 2 == 0;
    w.mishaps = below(3) * below(30);
    copies = 3 + below(w.count - 2);
    w.first = w.last = ARENA_NEW(&w.arena, struct version);
    w.first->partition = (struct topic_partition){.replicas_count = copies,
                                                  .isr_count = copies,
                                                  .replicas = ids,
                                                  .isr = ids};
    for (int32_t i = 0; i < w.count; i++) {
        w.nodes[i].id = i;
        (void)command_begin(&(struct broker){.id = i});
    }
}

static void world_close(void)
{
    for (int32_t i = 0; i < w.count; i++) {
        w.nodes[i].known = NULL;
        replica_core_fini(&w.nodes[i].core);
        epochs_fini(&w.nodes[i].epochs);
        epochs_fini(&snapshots[i].epochs);
    }
    simclock_run_for_ms(&w.clock, DELAY_MS_MAX); /* frees the messages */
    for (struct version *at = w.first; at != NULL; at = at->next) {
        brokers_unref(at->brokers);
    }
    simclock_fini(&w.clock);
    arena_reset(&w.arena);
}

/* Gives whether all went well; w.failure says what did not. */
static bool run(uint64_t seed, enum bug bug, bool is_loud)
{
    int32_t kinds;
    int32_t rarity;

    w = (struct world){.seed = seed, .bug = bug, .is_loud = is_loud};
    world_open();
    kinds = below(1 << ARRAY_COUNT(faults));
    kinds |= below(1 << ARRAY_COUNT(faults));
    rarity = 3 + below(30);
    for (int32_t i = 0; i < w.count; i++) {
        take_snapshot(&w.nodes[i]);
    }
    while (w.failure[0] == 0 && now_ms() < STORM_MS) {
        if (below(rarity) == 0) {
            strike(kinds);
        }
        if (now_ms() == (int64_t)(seed % 60) * 1000) {
            for (int32_t i = 0; i < w.count; i++) {
                take_snapshot(&w.nodes[i]);
            }
        }
        step(true);
    }
    calm(CALM_MS);
    check_calm();
    say("%lld of %d records are committed", (long long)w.committed_end,
        w.last_value);
    if (w.failure[0] == 0) {
        roll_back_one();
        roll_back_many(kinds);
    }
    world_close();
    return w.failure[0] == 0;
}

static void run_or_exit(uint64_t seed, bool is_loud, int bug)
{
    if (!run(seed, (enum bug)bug, is_loud)) {
        printf("seed %llu: %s\n", (unsigned long long)seed, w.failure);
        exit(SEEDS_WRONG);
    }
}

int main(int argc, char **argv)
{
    static const struct seeds_world world = {.name = "replica_world",
                                             .bug_names = bug_names,
                                             .bug_count = BUG_COUNT,
                                             .bug_seeds = 500,
                                             .run = run_or_exit};

    return seeds_main(&world, argc, argv);
}
