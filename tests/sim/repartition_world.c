/* A topic with keep_order changes its partitioning while producers and readers
 * run. The metadata's state and repartition_core are real. Three brokers with
 * their lanes, the controller's surveys and the clients are models.
 *
 * A seed runs several clusters. The first ones get the seed's blow, each at
 * another step of a change, so ten seeds try every blow at every step. The
 * others get random blows. Most also get delays and lost messages.
 *
 * Always: the barrier lies exactly between the records of the two rules. A
 * reader gets each key's records in order, unless the barrier has expired or
 * ignores it. An apply succeeds only if its change is made and its barrier is
 * done, and a cancelled change is never made. Each phase ends in time, and an
 * expired barrier names the late readers. After the faults, a change succeeds
 * with one pause, and all readers get all records.
 *
 * Left out: transactions, views, pipelines, queues, unclean elections, new
 * readers, and producers with several batches in flight. */
#include "repartition_shell.h"

enum { STORMS = 6, CHANGES = 3, CHANGE_MS_MAX = 120000 };

/* Those of repartition_bugs.lua follow those of the model. */
static const char *const bug_names[] = {"none",
                                        "admit",
                                        "read-in-pause",
                                        "read-in-drain",
                                        "read-new-partition",
                                        "read-fenced",
                                        "unsettled",
                                        "answer-early",
                                        "one-survey",
                                        "busy",
                                        "half-stored",
                                        "silent-broker",
                                        "silent-leader",
                                        "stale-survey",
                                        "epochs",
                                        "inherited-pause",
                                        "endless-pause",
                                        "endless-tries",
                                        "no-rest",
                                        "endless-rehearsal",
                                        "no-rehearsal",
                                        "endless-drain",
                                        "blind-drain",
                                        "abandoned",
                                        "hasty-abandon",
                                        "stopped-reader",
                                        "switch-anytime",
                                        "foreign-switch",
                                        "cancel-drain",
                                        "two-changes",
                                        "expired-success",
                                        "foreign-success",
                                        "hasty-timeout",
                                        "nameless-expiry"};

static void kill_controller(void)
{
    w.term++;
    w.term_ms = after(chance(50) ? 50 : 2000);
    w.controller = (struct controller){0};
}

static void move_leader(void)
{
    elect((int)below((uint64_t)head()->topic->partitions_count),
          1 + (int)below(BROKERS));
}

/* The old leader does not learn of it for a while. */
static void replace_leader(void)
{
    int p = (int)below((uint64_t)head()->topic->partitions_count);
    int old = head()->topic->partitions[p].leader;

    elect(p, old % BROKERS + 1);
    w.nodes[old].applies_ms = after(1500);
}

/* A majority stays. */
static void remove_broker(bool is_down)
{
    struct node *node = &w.nodes[1 + below(BROKERS)];

    for (int b = 1; b <= BROKERS; b++) {
        if (w.nodes[b].left_ms != 0) {
            return;
        }
    }
    node->left_ms = w.steps;
    node->returns_ms = after(6000);
    node->is_down = is_down;
}

static void kill_broker(void)
{
    remove_broker(true);
}

static void cut_broker(void)
{
    remove_broker(false);
}

static void kill_reader(void)
{
    stop_reader((int)below(READERS), after(chance(50) ? 500 : 4 * WAIT_MS));
}

static void stall_reader(void)
{
    struct consumer *reader = &w.readers[below(READERS)];

    reader->cursors[below(2)].acts_ms = after(6 * WAIT_MS);
}

static void kill_apply(void)
{
    w.applies[0].step = APPLY_OVER;
}

static void start_rival(void)
{
    if (w.applies[1].step == APPLY_OVER) {
        start_apply(&w.applies[1]);
    }
}

/* Its broker has not refused it, as if keep_order were new there. */
static void create_partitions(void)
{
    int32_t count = head()->topic->partitions_count;

    if (count < PARTITIONS_MAX) {
        (void)propose(encode_growth(count, count + 1, STR_NULL, 0), 0,
                      after(30));
    }
}

static const struct blow {
    const char *name;
    void (*strike)(void);
} blows[] = {
    {"the controller dies", kill_controller},
    {"a leader moves", move_leader},
    {"a leader is replaced", replace_leader},
    {"a broker dies", kill_broker},
    {"a broker is cut off", cut_broker},
    {"a reader dies", kill_reader},
    {"a reader stalls", stall_reader},
    {"the apply dies", kill_apply},
    {"a second apply starts", start_rival},
    {"a client adds partitions", create_partitions},
};

enum moment {
    AT_START,
    AT_REHEARSAL,
    AT_PAUSE_PROPOSED,
    AT_PAUSE,
    AT_PAUSE_APPLIED,
    AT_FIRST_IDLE,
    AT_SWITCH_PROPOSED,
    AT_SWITCH,
    AT_CHANGE_PROPOSED,
    AT_DRAIN,
    AT_END_PROPOSED,
    MOMENTS
};

static bool is_applied(int64_t index)
{
    for (int b = 1; b <= BROKERS; b++) {
        if (w.nodes[b].applied < index) {
            return false;
        }
    }
    return true;
}

/* How far the first apply has come. */
static enum moment find_moment(void)
{
    const struct order_barrier *barrier = head()->topic->barrier;
    const struct controller *c = &w.controller;
    bool is_leaving = c->proposal != NULL && c->proposal->index == 0 &&
                      c->survey.sum.awaited.count == 0;

    if (barrier_is_over(barrier)) {
        return AT_START;
    }
    switch (barrier->phase) {
    case BARRIER_REHEARSE:
        return is_leaving ? AT_PAUSE_PROPOSED : AT_REHEARSAL;
    case BARRIER_PAUSE:
        return is_leaving                   ? AT_SWITCH_PROPOSED
               : c->memory.idle_surveys > 0 ? AT_FIRST_IDLE
               : is_applied(barrier->index) ? AT_PAUSE_APPLIED
                                            : AT_PAUSE;
    case BARRIER_SWITCH:
        return w.applies[0].step == APPLY_SWITCHING ? AT_CHANGE_PROPOSED
                                                    : AT_SWITCH;
    default:
        return is_leaving ? AT_END_PROPOSED : AT_DRAIN;
    }
}

static void strike(const struct blow *blow)
{
    say("%s", blow->name);
    blow->strike();
}

static void step(void)
{
    const struct order_barrier *barrier;

    w.steps += TICK_MS;
    if (has_controller()) {
        commit_proposals();
        step_controller();
    }
    for (int b = 1; b <= BROKERS; b++) {
        step_broker(b);
        if (has_controller()) {
            watch_broker(b);
        }
    }
    for (size_t i = 0; i < ARRAY_COUNT(w.applies); i++) {
        step_apply(&w.applies[i]);
    }
    for (int i = 0; i < PRODUCERS; i++) {
        step_producer(&w.producers[i]);
    }
    for (int r = 0; r < READERS; r++) {
        step_reader(r);
    }
    barrier = head()->topic->barrier;
    if (!has_controller() || is_applying(0)) {
        w.excused_ms = w.steps;
    }
    check_times();
    if (fault(FAULT_BLOW, barrier_pauses(barrier) ? 100 : 400)) {
        strike(&blows[below(ARRAY_COUNT(blows))]);
    }
}

static void run_until(int64_t end_ms)
{
    while (w.steps < end_ms) {
        step();
    }
}

/* blow: NULL for none. It may come again in each try. */
static void run_apply(const struct blow *blow, enum moment moment)
{
    int64_t end_ms = w.steps + CHANGE_MS_MAX;
    int blows_left = blow == NULL ? 0 : chance(70) ? 1 : REPARTITION_TRIES + 1;
    bool has_struck = false;

    start_apply(&w.applies[0]);
    while (w.applies[0].step != APPLY_OVER) {
        bool is_time = find_moment() >= moment;

        if (is_time && !has_struck && blows_left > 0) {
            strike(blow);
            blows_left--;
        }
        has_struck = is_time;
        step();
        if (w.steps > end_ms) {
            wrong("the apply does not end");
        }
    }
}

static bool is_at_rest(void)
{
    bool rests = has_controller() && barrier_is_over(head()->topic->barrier) &&
                 w.applies[1].step == APPLY_OVER;

    for (const struct proposal *p = w.proposals; p != NULL; p = p->next) {
        rests &= p->due_ms == INT64_MAX;
    }
    for (int b = 1; b <= BROKERS; b++) {
        rests &= w.nodes[b].left_ms == 0;
    }
    return rests && is_applied((int64_t)w.state.index);
}

/* Readers return only after the change, so that it has to end without them. */
static void end_faults(void)
{
    w.is_calm = true;
    say("the faults end");
    while (!is_at_rest()) {
        step();
    }
    for (int r = 0; r < READERS; r++) {
        w.readers[r].returns_ms = 0;
        for (int p = 0; p < PARTITIONS_MAX; p++) {
            w.readers[r].cursors[p].acts_ms = 0;
        }
    }
    run_until(w.steps + 3000); /* the longest wait before a retry */
}

static void check_recovery(void)
{
    int records_count = w.records_count;

    run_apply(NULL, AT_START);
    if (!w.applies[0].has_succeeded || head()->topic->barrier->tries != 1) {
        wrong("a change without faults does not succeed with one pause");
    }
    if (w.records_count == records_count) {
        wrong("the producers are stuck");
    }
    w.is_producing = false;
    run_until(w.steps + 2000);
    check_all_read();
}

static void open_cluster(void)
{
    w = (struct world){.seed = w.seed,
                       .random = w.random,
                       .loud = w.loud,
                       .bug = w.bug,
                       .term = 1,
                       .is_producing = true};
    for (int p = 0; p < PARTITIONS_MAX; p++) {
        partitions[p].leader = 0;
        partitions[p].epoch = -1;
        partitions[p].end = 0;
    }
    for (int kind = 0; kind < FAULT_BLOW; kind++) {
        w.rates[kind] = chance(50) ? 1 + below(3) : 0;
    }
    w.pace_ms = chance(60) ? 100 : 800;
    create_cluster();
    for (int b = 1; b <= BROKERS; b++) {
        apply_entry(b);
    }
}

static void close_cluster(void)
{
    for (uint64_t i = 1; i <= w.state.index; i++) {
        topic_unref(w.log[i].topic);
    }
    state_fini(&w.state);
    arena_reset(&w.arena);
}

/* blow: NULL for random ones. */
static void run_cluster(const struct blow *blow, enum moment moment)
{
    say("a new cluster");
    open_cluster();
    w.rates[FAULT_BLOW] = blow == NULL ? 1 + below(4) : 0;
    for (int i = 0; i < CHANGES; i++) {
        run_until(after(500));
        run_apply(blow, moment);
    }
    end_faults();
    check_recovery();
    close_cluster();
}

static void run(uint64_t seed, bool is_loud, int bug)
{
    w.seed = seed;
    w.random = seed * UINT64_C(0x9e3779b97f4a7c15) | 1;
    w.loud = is_loud;
    w.bug = bug == 0 ? NULL : bug_names[bug];
    for (enum moment moment = AT_START; moment < MOMENTS; moment++) {
        run_cluster(&blows[seed % ARRAY_COUNT(blows)], moment);
    }
    for (int i = 0; i < STORMS; i++) {
        run_cluster(NULL, AT_START);
    }
}

int main(int argc, char **argv)
{
    static const struct seeds_world world = {"repartition_world", bug_names,
                                             ARRAY_COUNT(bug_names), 300, run};

    return seeds_main(&world, argc, argv);
}
