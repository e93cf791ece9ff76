/* lane_world.c - lanes, their homes and their clients under random faults.
 *
 *   lane_world FIRST LAST     prints a line for each seed that fails
 *   lane_world SEED SEED      also prints the trace of that seed
 *   BUG=own lane_world ...    plants a bug, see below
 *
 * The lanes, the receipts, the order of answers and the producer state of each
 * log are the real code. Each partition is a lane and a home; one more home is
 * in another topic. Plugins decide at random. The clients follow the real
 * libraries (lane_families.h), and `enum fault` lists the faults.
 *
 * The checks trust the delivery reports of each idempotent client:
 *
 *   1. a delivered record is committed where the plugin said, for ever;
 *   2. no record is stored twice, and no rejected record is stored;
 *   3. each log has the delivered records in the order in which they were sent;
 *   4. the plugin is not asked about a batch of which a record is stored;
 *   5. no producer gets a fatal error, and all finish after the faults end.
 *
 * lane_check() runs after each event. Transactions are not modelled.
 *
 * These cases are excused, each where it arises:
 *
 *   - a batch that is reported as failed may be half stored;
 *   - before the feature level, an unconfirmed batch may be lost or late,
 *     and a late request may end its producer;
 *   - after the loss of committed entries, only hangs and crashes count;
 *   - later batches may be doubled behind a retry that can never be cut;
 *   - librdkafka and Java double some wholly stored batches in a new epoch, as
 *     with Kafka, and half-stored ones if the leader changes meanwhile;
 *   - aiokafka and kafkajs may fail the batches behind a rejected one.
 *
 * Each planted bug breaks one rule, mostly by lying to the lane. A run that
 * begins with seed 1 fails unless it finds all of them.
 *
 *   receipt  parts are sent before their receipt is committed
 *   journal  a whole batch does not wait for earlier receipts
 *   own      a whole batch does not wait for earlier parts for its own log
 *   whole    a receipt does not wait for earlier whole batches
 *   order    a stored batch succeeds although an earlier one lacks parts
 *   probe    a new leader does not ask the homes, and waits
 *   presume  a new leader does not ask the homes, and presumes the best
 *   errors   a final error may follow a retriable one
 *   fresh    a fresh copy does not get the leader's producer state
 *   tail     a lane begins while a follower has a stale tail
 *   resend   a half-stored batch is not recognized in a new epoch */
#include "sim/lane_clients.h"

enum {
    STEPS = 12000,    /* with faults */
    PATIENCE = 20000, /* steps without faults */
};

static const char *const bug_names[BUG_COUNT] = {
    [BUG_NONE] = "",       [BUG_RECEIPT] = "receipt", [BUG_JOURNAL] = "journal",
    [BUG_OWN] = "own",     [BUG_WHOLE] = "whole",     [BUG_ORDER] = "order",
    [BUG_PROBE] = "probe", [BUG_PRESUME] = "presume", [BUG_ERRORS] = "errors",
    [BUG_FRESH] = "fresh", [BUG_TAIL] = "tail",       [BUG_RESEND] = "resend",
};

static struct leader *any_leader(int index)
{
    return &w.partitions[index / 2].leaders[index % 2];
}

/* All brokers stop at once. No connection and no message survives. */
static void crash(void)
{
    say("crash");
    for (int i = 0; i < 2 * LANES; i++) {
        leader_end(any_leader(i));
        leader_drop_messages(any_leader(i));
    }
    for (int i = 0; i < CLIENTS * BROKERS; i++) {
        client_disconnect(&w.clients[i / BROKERS], i % BROKERS);
        broker_close(&w.clients[i / BROKERS].closed[i % BROKERS]);
    }
    for (int i = 0; i < LANES; i++) {
        elect(i);
    }
    home_elect(LANES, false);
    w.has_crashed = false;
}

static bool clients_are_idle(void)
{
    for (int i = 0; i < STREAMS; i++) {
        if (!is_idle(&w.streams[i])) {
            return false;
        }
    }
    return true;
}

static bool messages_have_arrived(void)
{
    for (int i = 0; i < 2 * LANES * HOMES; i++) {
        const struct leader *leader = any_leader(i / HOMES);
        const struct channel *channel = &leader->channels[i % HOMES];

        if (channel->first < channel->count ||
            (leader->is_deposed && leader->lane != NULL)) {
            return false;
        }
    }
    for (int i = 0; i < CLIENTS * BROKERS; i++) {
        const struct client *client = &w.clients[i / BROKERS];

        if (client->open[i % BROKERS].count > 0 ||
            client->closed[i % BROKERS].count > 0) {
            return false;
        }
    }
    return true;
}

/* No retry, request or old leader lives as long as a producer id. */
static void pass_time(void)
{
    struct lane_effects effects = {0};

    if (!clients_are_idle() || !messages_have_arrived()) {
        return;
    }
    w.is_silent = false;
    w.now_ms += (int64_t)below(2 * (uint64_t)EXPIRATION_MS);
    say("it is %lld ms", (long long)w.now_ms);
    for (int i = 0; i < HOMES; i++) {
        if (chance(60)) { /* an idle log forgets late */
            w.logs[i].expired_ms = w.now_ms;
            producer_state_expire(&w.logs[i].state, w.now_ms);
        }
    }
    for (int i = 0; i < LANES && !w.has_crashed; i++) {
        if (leader_of(i)->lane != NULL) {
            lane_tick(leader_of(i)->lane, w.now_ms, &effects);
            carry_out(leader_of(i), &effects);
        }
    }
}

/* Elections come in bursts: a stale tail makes the next one more likely. */
static void inject_fault(void)
{
    int lane = (int)below(LANES);
    int home = (int)below(HOMES);
    struct journal *journal = &w.partitions[lane].journal;
    bool has_stale = journal->stale.count + w.logs[lane].stale.count > 0;

    if (below(60) == 0) {
        w.logs[home].is_full = w.logs[home].is_known_full = false;
        journal->is_full = false;
    } else if (fault(FAULT_FULL, 600)) {
        say("home %d is full", home);
        w.logs[home].is_full = true;
        w.logs[home].is_known_full = chance(50);
    } else if (fault(FAULT_FULL, 1500)) {
        journal->is_full = true;
    } else if (fault(FAULT_ELECTION, has_stale ? 150 : 600)) {
        elect(lane);
    } else if (fault(FAULT_ELECTION, 3000)) {
        home_elect(LANES, chance(50));
    } else if (fault(FAULT_CRASH, 4000)) {
        w.has_crashed = true;
    } else if (fault(FAULT_SILENCE, 3000)) {
        w.is_silent = true;
    } else if (fault(FAULT_DELETION, 10000)) {
        w.logs[LANES].is_deleted = true;
    }
}

static void change_memory(void)
{
    if (below(200) == 0) {
        w.memory.budget.limit_bytes = UINT64_MAX;
    } else if (fault(FAULT_MEMORY, 1500)) {
        say("memory is short");
        w.memory.budget.limit_bytes =
            producer_memory_used(&w.memory) * (4 + below(2)) / 4;
    }
}

static void leader_step(struct leader *leader)
{
    int home = (int)below(HOMES);

    if (!leader->is_deposed || chance(30)) {
        home_step(leader, home);
    }
    if (leader->lane == NULL) {
        if (!leader->is_deposed && may_begin(leader)) {
            leader_begin(leader);
        }
    } else if (leader->is_deposed && below(150) == 0) {
        leader_resign(leader);
    } else if (leader->is_busy[home] && chance(10)) {
        home_retry(leader, home);
    } else {
        lane_step(leader);
    }
}

static void step(void)
{
    w.steps++;
    w.now_ms++;
    inject_fault();
    change_memory();
    if (!w.has_crashed) {
        client_step(&w.clients[below(CLIENTS)]);
    }
    for (int i = 0; i < 2 * LANES && !w.has_crashed; i++) {
        leader_step(any_leader(i));
    }
    if (chance(w.commit_percent)) {
        log_commit((int)below(HOMES));
    }
    if (chance(w.commit_percent)) {
        journal_commit((int)below(LANES));
    }
    if (w.is_silent && !w.has_crashed) {
        pass_time();
    }
    if (w.has_crashed) {
        crash();
    }
}

static void world_init(void)
{
    static const uint64_t rates[] = {0, 1, 2, 5};

    w.now_ms = 1000;
    budget_init(&w.memory.budget, UINT64_MAX);
    for (int i = 0; i < FAULT_COUNT; i++) {
        w.rates[i] = rates[below(ARRAY_COUNT(rates))];
    }
    w.stay_percent = 10 + 35 * below(3);
    w.commit_percent = chance(50) ? 30 : 8;
    if (w.bug != BUG_NONE) {
        w.rates[FAULT_ELECTION] = 5; /* most planted bugs need elections */
    }
    if (w.bug != BUG_NONE || chance(85)) {
        w.rates[FAULT_LOSS] = 0;
    }
    w.upgrade_step = w.bug == BUG_NONE && chance(20) ? (long)below(STEPS) : 0;
    for (int i = 0; i < HOMES; i++) {
        producer_state_init(&w.logs[i].state, EXPIRATION_MS);
    }
    for (int i = 0; i < 2 * LANES; i++) {
        any_leader(i)->partition = i / 2;
        any_leader(i)->is_deposed = i % 2 == 1;
        list_init(&any_leader(i)->requests);
    }
    /* The three families with several batches in flight are in every world. */
    for (int i = 0; i < CLIENTS; i++) {
        client_init(
            i, &families[i <= FRANZ ? i : (int)below(ARRAY_COUNT(families))]);
    }
}

/* Each stream must finish its open batches and some new ones. */
static void calm_down(void)
{
    say("no more faults");
    w.is_calm = true;
    w.is_silent = false;
    for (int i = 0; i < STREAMS; i++) {
        w.streams[i].limit = w.streams[i].made + IN_FLIGHT;
    }
    for (int i = 0; i < STREAMS; i++) {
        const struct stream *stream = &w.streams[i];

        while (stream->client != NULL && stream->open < stream->limit) {
            step();
            if (w.steps > STEPS + PATIENCE) {
                wrong(
                    "%s is stuck",
                    text_of(
                        &stream->batches[MIN(stream->open, stream->made - 1)]));
            }
        }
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
    calm_down();
    check_all();
}

int main(int argc, char **argv)
{
    static const struct seeds_world world = {.name = "lane_world",
                                             .bug_names = bug_names,
                                             .bug_count = BUG_COUNT,
                                             .bug_seeds = 200,
                                             .run = run};

    return seeds_main(&world, argc, argv);
}
