/* txn_world.c - transactions on three brokers under random faults.
 *
 *   txn_world FIRST LAST     prints a line for each seed that fails
 *   txn_world SEED SEED      also prints the trace of that seed
 *   BUG=empty txn_world ...  plants a bug, see below
 *
 * The coordinator, each broker's metadata, the gates, the producers' state, the
 * last stable offset, the lanes and the rules of compaction are the real code.
 * The headers beside this file follow the real shells. Each partition has three
 * copies, and a replaced leader or controller goes on until it notices.
 * `enum fault` lists the faults. Epochs run out, ids expire, and journals are
 * trimmed.
 *
 * The checks:
 *
 *   1. a committed reader sees each committed record once and in order, and no
 *      other;
 *   2. a group has the offsets of exactly the committed transactions, unless a
 *      later plain commit has replaced them;
 *   3. a fenced producer neither appends nor commits;
 *   4. no transaction outlives its time-out;
 *   5. a client that is told an outcome is told the true one;
 *   6. compaction keeps each key's latest record, and changes no outcome;
 *   7. after the faults, each id commits again, and then nothing is open, held
 *      or remembered by a coordinator or a gate;
 *   8. an acknowledged batch is stored;
 *   9. a client that is not fenced gets a final error only for a known reason.
 *
 * Not simulated:
 *
 *   - the loss of committed records, and so the abort of orphans;
 *   - an old client's abandoned batch or offsets that reach its next
 *     transaction of the same epoch: the old protocol cannot tell them apart;
 *   - files (log_world.c has snapshots and .txnindex), retention, tombstones;
 *   - group members and RequireStable;
 *   - plain producers (lane_world.c has them), and restarts of brokers.
 *
 * Each planted bug breaks one rule. A run that begins with seed 1 fails unless
 * it finds all of them.
 *
 *   complete    a transaction completes before its markers are stored
 *   recheck     the turn that appends does not check the gate again
 *   empty       a leader without records of a transaction writes no marker
 *   stale       a new leader loads its gates from older metadata
 *   reuse       a batch counts as a duplicate of one before the marker
 *   connection  EndTxn is taken from an abandoned connection
 *   confirm     a replaced controller answers without asking the majority
 *   join        a home takes a part without joining its transaction
 *   serial      a part enters any open transaction of its client
 *   lanes       only the client's own id gets a marker
 *   apart       a client's first marker is confirmed without its others
 *   numbers     a home remembers the numbers of parts beyond the marker
 *   tail        a lane begins while a follower has a stale tail
 *   absent      compaction removes markers while a copy is not in sync
 *   duplicate   a replaced leader acknowledges a duplicate in its log
 *   retry       a replaced leader acknowledges a retry in its lane */
#include "sim/txn_clients.h"

enum {
    STEPS = 8000,    /* with faults; each is a millisecond */
    PATIENCE = 8000, /* steps without faults */
};

static const char *const bug_names[BUG_COUNT] = {
    [BUG_NONE] = "",
    [BUG_COMPLETE] = "complete",
    [BUG_RECHECK] = "recheck",
    [BUG_EMPTY] = "empty",
    [BUG_STALE] = "stale",
    [BUG_REUSE] = "reuse",
    [BUG_CONNECTION] = "connection",
    [BUG_CONFIRM] = "confirm",
    [BUG_JOIN] = "join",
    [BUG_SERIAL] = "serial",
    [BUG_LANES] = "lanes",
    [BUG_APART] = "apart",
    [BUG_NUMBERS] = "numbers",
    [BUG_TAIL] = "tail",
    [BUG_ABSENT] = "absent",
    [BUG_DUPLICATE] = "duplicate",
    [BUG_RETRY] = "retry",
};

/* A run with one of these bugs has only the faults that show it, and many of
 * them. Half of the runs without a bug have a few random ones instead. */
static const unsigned bug_faults[BUG_COUNT] = {
    [BUG_COMPLETE] = 1 << FAULT_ELECTION | 1 << FAULT_FOLLOWER,
    [BUG_EMPTY] = 1 << FAULT_ELECTION | 1 << FAULT_EXPIRY,
    [BUG_REUSE] = 1 << FAULT_EXPIRY,
    [BUG_CONNECTION] = 1 << FAULT_NETWORK,
    [BUG_CONFIRM] = 1 << FAULT_SPLIT,
    [BUG_SERIAL] = 1 << FAULT_NETWORK,
    [BUG_APART] = 1 << FAULT_SHORT,
    [BUG_TAIL] = 1 << FAULT_TAIL,
    [BUG_ABSENT] = 1 << FAULT_FOLLOWER | 1 << FAULT_EXPIRY,
    [BUG_DUPLICATE] = 1 << FAULT_UNHEARD,
    [BUG_RETRY] = 1 << FAULT_UNHEARD,
};

/* ---- brokers ---- */

static void copy_resign(struct copy *copy)
{
    copy->leads = false;
    hosted_end(copy);
    gates_end(&copy->gates, ERR_NOT_LEADER_OR_FOLLOWER);
    gates_run(copy);
    appends_finish(copy, ENTRIES_MAX, ERR_NOT_LEADER_OR_FOLLOWER);
}

/* The producers' state also has the compacted batches, as a snapshot would. */
static void copy_lead(struct copy *copy)
{
    say("%d/%d leads in epoch %d, with %d entries", COPY_ARG(copy),
        copy->role.epoch, copy->logs[DATA].end);
    copy->leads = true;
    producer_state_clear(&copy->producers);
    for (int i = 0; i < copy->logs[DATA].end; i++) {
        producers_note(copy, &copy->logs[DATA].entries[i]);
    }
    for (int i = 0; i < LOGS * BROKERS; i++) {
        copy->logs[i / BROKERS].fetched[i % BROKERS] = -1;
    }
    gates_begin(copy);
}

static void copy_assign(struct copy *copy, struct role role)
{
    copy_resign(copy);
    copy->role = role;
    if (role.leader == copy->broker->id) {
        copy_lead(copy);
    }
}

static void broker_apply_command(struct node *broker, struct str command)
{
    struct state_result result;

    state_run(&broker->state, command, &result);
    if (result.type == COMMAND_DELETE_TOPIC) {
        copy_assign(&broker->copies[LETTERS], w.roles[LETTERS]);
    }
    broker->is_applying = true;
    for (uint32_t i = 0; i < result.txn_changes_count; i++) {
        gates_follow(broker, &result.txn_changes[i]);
    }
    broker->is_applying = false;
    coordinator_applied(broker, &result);
    state_result_fini(&result);
}

static void broker_apply(struct node *broker)
{
    const struct fact *fact = &w.facts[++broker->applied];

    switch (fact->kind) {
    case FACT_COMMAND:
        broker_apply_command(broker, fact->command);
        break;
    case FACT_ELECTION:
        copy_assign(&broker->copies[fact->partition], fact->role);
        break;
    case FACT_TERM:
        coordinator_resign(broker);
        broker->controller = fact->role.leader;
        broker->controller_term = fact->role.epoch;
        if (broker->controller == broker->id) {
            coordinator_begin(broker, fact->role.epoch);
        }
        break;
    }
    for (int i = 0; w.bug == BUG_STALE && i < PARTITIONS && chance(50); i++) {
        struct copy *copy = &broker->copies[i];

        copy->old_gates_count = gates_list(copy, copy->old_gates);
    }
}

/* A broker that is far behind gets a snapshot, and skips the single changes. */
static void broker_install(struct node *broker)
{
    say("broker %d installs a snapshot", broker->id);
    coordinator_resign(broker);
    while (broker->applied < w.facts_count) {
        const struct fact *fact = &w.facts[++broker->applied];
        struct state_result result;

        if (fact->kind == FACT_COMMAND) {
            state_run(&broker->state, fact->command, &result);
            state_result_fini(&result);
        }
    }
    broker->controller = w.controller.leader;
    broker->controller_term = w.controller.epoch;
    for (int i = 0; i < PARTITIONS; i++) {
        if (broker->copies[i].role.epoch != w.roles[i].epoch) {
            copy_assign(&broker->copies[i], w.roles[i]);
        } else if (broker->copies[i].leads) {
            gates_reload(&broker->copies[i]);
        }
    }
}

static void copy_step(struct copy *copy)
{
    if (!copy->leads) {
        if (copy->role.leader >= 0 && chance(w.fetch_percent)) {
            follower_fetch(copy,
                           copy->partition < LANES ? (int)below(LOGS) : DATA);
        }
        return;
    }
    if (copy->partition < LANES) {
        hosted_step(copy);
    }
    if (w.steps % 16 == 0) {
        leader_review_isr(copy, (int)below(BROKERS));
    }
    if (w.steps % 32 == 0 && gates_need_tick(&copy->gates)) {
        gates_tick(&copy->gates, w.now_ms);
        gates_run(copy);
    }
}

/* As in the quorum, the controller applies its own entries first. */
static uint64_t facts_for(const struct node *broker)
{
    const struct node *controller = &w.brokers[w.controller.leader];

    return broker != controller && is_controller(controller)
               ? controller->applied
               : w.facts_count;
}

static void broker_step(struct node *broker)
{
    if (broker->id == w.controller.leader &&
        (!is_controller(broker) || broker->stalled_ms > w.now_ms)) {
        w.disturbed_ms = w.now_ms;
    }
    if (broker->stalled_ms == w.now_ms && broker->id != w.controller.leader &&
        facts_for(broker) == w.facts_count && chance(30)) {
        broker_install(broker);
    }
    while (broker->applied < facts_for(broker) &&
           broker->stalled_ms <= w.now_ms && chance(60)) {
        broker_apply(broker);
    }
    if (broker->term != 0) {
        coordinator_step(broker);
    }
    for (int i = 0; i < PARTITIONS; i++) {
        copy_step(&broker->copies[i]);
    }
}

/* ---- faults ---- */

/* Any copy in sync may win, and the others keep their tails for now. */
static void elect(int partition, int candidate)
{
    struct role *role = &w.roles[partition];

    if (role->leader < 0 || (role->isr >> candidate & 1) == 0) {
        return;
    }
    role->leader = candidate;
    role->epoch++;
    fact_add((struct fact){
        .kind = FACT_ELECTION, .partition = partition, .role = *role});
    say("fact %d: %d/%d is elected", (int)w.facts_count, partition, candidate);
}

static void elect_copy(void *arg)
{
    const struct copy *copy = arg;

    if (!w.is_calm) {
        elect(copy->partition, copy->broker->id);
    }
}

/* A copy with a longer tail often stays away, and wins the next election. */
static void elect_twice(int partition, int candidate)
{
    struct copy *other =
        copy_at((candidate + 1 + (int)below(2)) % BROKERS, partition);

    elect(partition, candidate);
    if (other->logs[DATA].end > copy_at(candidate, partition)->logs[DATA].end) {
        other->logs[DATA].stalled_ms = much_later();
        deliver_at(other->logs[DATA].stalled_ms - 2, elect_copy, other);
    }
}

static void depose_copy(void *arg)
{
    const struct copy *copy = arg;

    elect_twice(copy->partition, (copy->broker->id + 1) % BROKERS);
}

static void elect_controller(int candidate)
{
    w.controller.leader = candidate;
    w.controller.epoch++;
    fact_add((struct fact){.kind = FACT_TERM, .role = w.controller});
}

/* Each of its partitions gets another leader with this chance. */
static void split_off(struct node *broker, uint64_t percent)
{
    int successor = (broker->id + 1) % BROKERS;

    say("broker %d is split off", broker->id);
    broker->stalled_ms = much_later() + 2 * REQUEST_MS;
    if (w.controller.leader == broker->id) {
        elect_controller(successor);
    }
    for (int i = 0; i < PARTITIONS; i++) {
        broker->copies[i].logs[DATA].stalled_ms = broker->stalled_ms;
        if (w.roles[i].leader == broker->id && w.roles[i].isr == ALL_BROKERS &&
            chance(percent)) {
            w.roles[i].isr &= ~(1U << broker->id);
            elect(i, successor);
        }
    }
}

static void split_off_leader(struct copy *copy)
{
    split_off(copy->broker, 100);
}

static void commit_line(const char *line)
{
    struct fact fact = {.kind = FACT_COMMAND,
                        .command = script_encode(line, w.now_ms, &w.arena)};
    struct state_result result;

    fact_add(fact);
    say("fact %d: %s", (int)w.facts_count, line);
    state_run(&w.truth, fact.command, &result);
    state_result_fini(&result);
}

static void operator_answered(struct ask *ask)
{
    say("the operator's abort: %s", err_name(ask->request.err));
}

static void operator_abort(int id)
{
    struct ask *ask = NEW(struct ask);

    ask->request = (struct txn_request){.kind = TXN_ABORT, .id = id_name(id)};
    ask->broker = &w.brokers[w.controller.leader];
    ask->done = operator_answered;
    transmit(ask_arrive, ask);
}

/* This offset wins over a pending one. */
static void reset_offset(int id)
{
    commit_line(arena_printf(&w.arena, "commit g 1 I:%d:0", id).ptr);
    w.offsets[id] = 0;
    w.is_reset[id] = true;
}

static void take_over(int id)
{
    struct client *first = &w.clients[id];
    struct client *second = &w.clients[id + IDS];

    client_start(first->is_zombie ? first : second);
    if (first->instance > second->instance) {
        second->is_zombie = true;
    } else {
        first->is_zombie = true;
    }
}

static void inject_fault(void)
{
    int partition = (int)below(PARTITIONS);
    int broker = (int)below(BROKERS);

    if (fault(FAULT_ELECTION, 150)) {
        elect_twice(partition, broker);
    } else if (fault(FAULT_FOLLOWER, 150)) {
        copy_at(broker, partition)
            ->logs[chance(70) ? DATA : JOURNAL]
            .stalled_ms = much_later();
    } else if (fault(FAULT_LAG, 600)) {
        w.brokers[broker].stalled_ms = much_later();
    } else if (fault(FAULT_COORDINATOR, 500)) {
        elect_controller(broker);
    } else if (fault(FAULT_SPLIT, 800)) {
        split_off(&w.brokers[chance(70) ? w.controller.leader : broker], 50);
    } else if (fault(FAULT_ZOMBIE, 600)) {
        take_over((int)below(IDS));
    } else if (fault(FAULT_OPERATOR, 600)) {
        operator_abort((int)below(IDS));
    } else if (fault(FAULT_RESET, 300)) {
        reset_offset((int)below(IDS));
    } else if (fault(FAULT_DELETION, 6000) && w.roles[LETTERS].leader >= 0) {
        w.roles[LETTERS].leader = -1;
        w.roles[LETTERS].epoch++;
        commit_line("untopic D");
    }
}

/* ---- the run ---- */

static void step(void)
{
    w.steps++;
    w.now_ms++;
    if (w.steps % 4 == 0) {
        inject_fault();
    }
    deliver_due();
    for (int i = 0; i < BROKERS; i++) {
        broker_step(&w.brokers[i]);
    }
    for (int i = 0; i < CLIENTS; i++) {
        client_step(&w.clients[i]);
    }
    if (w.steps % 64 == 0) {
        int partition = (int)below(PARTITIONS);
        struct copy *copy = copy_at((int)below(BROKERS), partition);

        if (partition % 2 == 0) {
            copy_compact(copy_at(w.roles[partition].leader, partition));
        } else if (partition == LETTERS) {
            copy_compact(copy);
        }
        (void)check_reader(copy);
        check_timeouts();
    }
}

/* Some ids are about to run out of epochs. */
static void state_prepare(struct state *state, const int16_t *epochs)
{
    for (int i = 0; i < IDS; i++) {
        struct txn_head head = txn_head_none();

        head.producer = (struct txn_producer){i, epochs[i]};
        head.updated_at_ms = w.now_ms;
        head.timeout_ms = 1;
        if (epochs[i] > 0) {
            (void)transactions_put(&state->transactions, id_name(i), &head);
        }
    }
}

static void broker_init(struct node *broker,
                        const struct topic_settings *defaults)
{
    broker->id = (int)(broker - w.brokers);
    broker->skew_ms = (int64_t)below(SKEW_MS);
    state_init(&broker->state, defaults);
    txn_core_init(&broker->core, &w.limits);
    for (int i = 0; i < PARTITIONS; i++) {
        struct copy *copy = &broker->copies[i];

        copy->broker = broker;
        copy->partition = i;
        for (int k = 0; k < LOGS; k++) {
            copy->logs[k].entries = w.entries[broker->id][i][k];
        }
        producer_state_init(&copy->producers, INT64_MAX);
        gates_init(&copy->gates);
        list_init(&copy->appends);
        list_init(&copy->waiting);
    }
}

static void metadata_init(void)
{
    static const char *const lines[] = {"topic t T 2", "topic p P 1",
                                        "topic d D 1", "topic i I 3",
                                        "ids 1 10",    "slots 1 1"};
    struct topic_settings defaults;
    int16_t epochs[IDS];

    topic_settings_init(&defaults);
    state_init(&w.truth, &defaults);
    for (int i = 1; i <= STATE_SCHEMA_VERSION; i++) {
        commit_line(arena_printf(&w.arena, "migrate %d", i).ptr);
    }
    for (size_t i = 0; i < ARRAY_COUNT(lines); i++) {
        commit_line(lines[i]);
    }
    for (int i = 0; i < PARTITIONS; i++) {
        w.roles[i].isr = ALL_BROKERS;
        elect(i, (int)below(BROKERS));
    }
    for (int i = 0; i < IDS; i++) {
        epochs[i] = (int16_t)(chance(50) ? 0 : TXN_EPOCH_MAX - below(20));
    }
    state_prepare(&w.truth, epochs);
    for (int i = 0; i < BROKERS; i++) {
        broker_init(&w.brokers[i], &defaults);
        while (w.brokers[i].applied < w.facts_count) {
            broker_apply(&w.brokers[i]);
        }
        state_prepare(&w.brokers[i].state, epochs);
    }
    elect_controller((int)below(BROKERS));
}

static void world_init(void)
{
    static const uint64_t rates[] = {0, 1, 2, 5};
    unsigned focus = bug_faults[w.bug];

    w.now_ms = 1000;
    for (int i = 0; w.bug == BUG_NONE && w.seed % 2 == 0 && i < 4; i++) {
        focus |= 1U << below(FAULT_COUNT);
    }
    for (int i = 0; i < FAULT_COUNT; i++) {
        w.rates[i] = rates[below(ARRAY_COUNT(rates))];
        if (focus != 0) {
            w.rates[i] = focus >> i & 1 ? 10 : 0;
        }
    }
    w.stay_percent = 10 + 35 * below(3);
    w.fetch_percent = chance(50) ? 80 : 30;
    w.limits = (struct txn_limits){.ids = IDS,
                                   .timeout_ms_max = 60000,
                                   .id_expiry_ms = chance(30) ? 400 : 1000000,
                                   .id_bytes = 8,
                                   .partitions = PARTITIONS - chance(15),
                                   .offsets = 4,
                                   .requests = 16};
    metadata_init();
    for (int i = 0; i < CLIENTS; i++) {
        w.clients[i].id = i % IDS;
        w.clients[i].is_zombie = true;
    }
    for (int i = 0; i < IDS; i++) {
        client_start(&w.clients[i]);
    }
}

static bool all_ids_have_committed(void)
{
    for (int i = 0; i < IDS; i++) {
        if (w.commits[i] < 2) {
            return false;
        }
    }
    return true;
}

static bool broker_is_idle(const struct node *broker)
{
    bool is_idle =
        broker->applied == w.facts_count && map_count(&broker->core.lives) == 0;

    for (int i = 0; i < PARTITIONS; i++) {
        const struct copy *copy = &broker->copies[i];

        is_idle &= map_count(&copy->gates.by_client) == 0 &&
                   (!copy->leads ||
                    copy->logs[DATA].high_watermark == copy->logs[DATA].end);
    }
    return is_idle;
}

static bool all_is_idle(void)
{
    bool is_idle = heap_first(&w.messages) == NULL &&
                   w.truth.transactions.active_count == 0 &&
                   w.truth.transactions.open_bytes == 0;

    for (int i = 0; is_idle && i < BROKERS; i++) {
        is_idle = broker_is_idle(&w.brokers[i]);
    }
    for (int i = 0; is_idle && i < CLIENTS; i++) {
        is_idle =
            w.clients[i].produces == 0 && (w.clients[i].phase == PHASE_BEGIN ||
                                           w.clients[i].phase == PHASE_STOPPED);
    }
    return is_idle;
}

static void step_until(bool (*is_done)(void), const char *complaint)
{
    for (int i = 0; !is_done(); i++) {
        if (i == PATIENCE) {
            wrong("%s", complaint);
        }
        step();
    }
}

static void run(uint64_t seed, bool loud, int bug)
{
    w.seed = seed;
    w.random = seed * UINT64_C(0x9e3779b97f4a7c15) + 1;
    w.loud = loud;
    w.bug = (enum bug)bug;
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    world_init();
    while (w.steps < STEPS) {
        step();
    }
    say("no more faults");
    w.is_calm = true;
    memset(w.commits, 0, sizeof(w.commits));
    step_until(all_ids_have_committed, "an id cannot commit any more");
    w.is_closing = true;
    step_until(all_is_idle, "a transaction, a gate or a request hangs");
    check_all();
}

int main(int argc, char **argv)
{
    static const struct seeds_world world = {.name = "txn_world",
                                             .bug_names = bug_names,
                                             .bug_count = BUG_COUNT,
                                             .bug_seeds = 200,
                                             .run = run};

    return seeds_main(&world, argc, argv);
}
