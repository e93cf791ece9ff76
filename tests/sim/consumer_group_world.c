/* consumer_group_world.c - a consumer group of KIP-848 under random faults.
 *
 *   consumer_group_world FIRST LAST     prints a line for each seed that fails
 *   consumer_group_world SEED SEED      also prints the trace of that seed
 *   BUG=early consumer_group_world ...  plants a bug, see below
 *
 * The group and its built-in assignors are the real code. Half of the runs
 * begin as a classic group. `enum fault` lists the faults.
 *
 * The checks:
 *
 *   1. no partition has two owners, among the clients or on the disk. A client
 *      owns the partitions that it reads, unless it was removed from the group
 *      or has left them out of a report;
 *   2. each partition has an owner in a stable group, and exactly one reader
 *      after the faults. No client gets a topic that it may not describe;
 *   3. no member of the new protocol pushes another one out;
 *   4. an owner can commit, and an old epoch cannot commit after a later owner;
 *   5. a lost answer fences nobody who reports its partitions;
 *   6. no client gets an error that is fatal for it;
 *   7. a stable group stores nothing and moves nothing, also in a failover.
 *
 * Not simulated: the classic group before its conversion, a replaced
 * coordinator that still answers, and a request that arrives after its sender's
 * next one. The protocol cannot tell such a request from a new one.
 *
 * Each planted bug breaks one rule, mostly by lying to the group. A run that
 * begins with seed 1 fails unless it finds all of them.
 *
 *   early        an answer leaves before its change is stored
 *   failed       a failed store counts as durable
 *   report       a heartbeat without partitions counts as one with none
 *   left         members that left stay on the disk
 *   revoking     partitions that are being revoked are not stored
 *   waiting      it is not stored that a member waits
 *   previous     the previous epoch is not stored
 *   session      sessions do not expire
 *   rebalance    a member may take forever to revoke
 *   instance     an instance id is taken over while it is in use
 *   commit       an older epoch may commit any partition
 *   rights       every member may describe every topic
 *   topics       changed topics go unnoticed
 *   match        a new coordinator plans before it has matched
 *   late         the group waits forever for a plugin
 *   convert      a conversion forgets the assignments
 *   claims       a conversion forgets partitions that are being revoked
 *   cooperative  a classic join counts as a report of no partitions */
#include "sim/consumer_clients.h"

enum {
    STORM_MS = 30000,
    CALM_MS = 12000,
    REST_MS = 4000, /* longer than a session */
};

static const char *const bug_names[BUG_COUNT] = {
    [BUG_NONE] = "",
    [BUG_EARLY] = "early",
    [BUG_FAILED] = "failed",
    [BUG_REPORT] = "report",
    [BUG_LEFT] = "left",
    [BUG_REVOKING] = "revoking",
    [BUG_WAITING] = "waiting",
    [BUG_PREVIOUS] = "previous",
    [BUG_SESSION] = "session",
    [BUG_REBALANCE] = "rebalance",
    [BUG_INSTANCE] = "instance",
    [BUG_COMMIT] = "commit",
    [BUG_RIGHTS] = "rights",
    [BUG_TOPICS] = "topics",
    [BUG_MATCH] = "match",
    [BUG_LATE] = "late",
    [BUG_CONVERT] = "convert",
    [BUG_CLAIMS] = "claims",
    [BUG_COOPERATIVE] = "cooperative",
};

static bool allow_all(const struct consumer_context *context,
                      const struct consumer_client *client, struct str topic)
{
    return true;
}

/* Clients notice a deleted topic by their own metadata. */
static void delete_topic(int topic)
{
    uint32_t others = ~bits_of(1U << topic);

    w.rig.counts[topic] = 0;
    w.rig.incarnations[topic]++;
    each_client(c)
    {
        c->reading &= others;
        c->next &= others;
        c->target &= others;
        c->must_report = true;
    }
}

static void change_topics(void)
{
    int topic = (int)below(RIG_TOPICS);

    say("topic %d changes", topic);
    if (chance(30)) {
        w.rig.denied[1] = (w.rig.denied[1] ^ 1U << topic) | SECRET;
    } else if (chance(30) && w.classics_count == 0) {
        delete_topic(topic);
    } else {
        w.rig.counts[topic] = MIN(w.rig.counts[topic] + 2, RIG_WIDTH);
    }
    shell_refresh();
}

static void change_plugin(void)
{
    say("the plugin changes");
    w.rig.plugin = (struct consumer_plugin){0};
    if (chance(70)) {
        w.rig.plugin =
            (struct consumer_plugin){STR_LIT("p"), (uint64_t)w.steps};
    }
    shell_refresh();
}

static void disturb_client(struct client *c)
{
    if (c->life == 0) {
        if (!w.is_calm && below(100) == 0) {
            client_start(c, (enum kind)below(KINDS));
        }
    } else if (fault(FAULT_RESTART, 3000)) {
        c->is_leaving = true;
    } else if (fault(FAULT_RESTART, 6000)) {
        client_stop(c);
    } else if (fault(FAULT_PAUSE, 6000)) {
        c->paused_until_ms = within_ms(SESSION_MS * 3 / 2);
    } else if (fault(FAULT_TOPICS, 6000)) {
        client_choose_topics(c);
    }
}

static void step(void)
{
    w.steps++;
    w.now_ms += STEP_MS;
    if (fault(FAULT_FAILOVER, 800)) {
        shell_fail_over();
    }
    if (fault(FAULT_TOPICS, 1000)) {
        change_topics();
    }
    if (fault(FAULT_PLUGIN, 1500)) {
        change_plugin();
    }
    shell_step();
    each_client(c)
    {
        disturb_client(c);
        client_step(c);
    }
    check_owners();
    client_commit(&w.clients[below(CLIENTS)]);
    for (struct commit *c = w.commits; c < w.commits + COMMITS; c++) {
        if (c->due_ms != 0 && c->due_ms <= w.now_ms) {
            c->due_ms = 0;
            shell_commit(c, false);
        }
    }
}

/* Classic members share topic "a". Cooperative ones may be in the middle of a
 * revocation: then they read a partition that is assigned to nobody. */
static void begin_as_classic(void)
{
    enum kind kind = chance(50) ? EAGER : COOPERATIVE;

    w.classics_count = 3;
    for (int32_t i = 0; i < w.classics_count; i++) {
        struct client *c = &w.clients[2 + i];

        client_start(c, kind);
        c->id = arena_printf(&w.rig.arena, "c%d", c->life);
        c->instance_id = i == 0 ? STR_LIT("i2") : STR_NULL;
        c->epoch = GENERATION;
        c->names = 1;
        c->must_subscribe = false;
        c->classic_verb = HEARTBEAT;
        c->reading = c->next = rig_bit(0, i) | rig_bit(0, i + 3);
        if (kind == COOPERATIVE && chance(50)) {
            c->next = rig_bit(0, i);
            c->callback_ends_ms = within_ms(REBALANCE_MS);
        }
        c->target = c->next;
        w.classics[i] = (struct consumer_convert){
            .member = client_describe(
                c, kind == EAGER || w.bug == BUG_CLAIMS ? 0 : c->reading),
            .client = rig_client(c->user),
            .assignment = rig_assignment(w.bug == BUG_CONVERT ? 0 : c->next,
                                         STR_NULL, &w.rig.arena)};
    }
}

static void begin(uint64_t seed, bool is_loud, int bug)
{
    struct consumer_limits *limits = &w.rig.context.limits;

    w = (struct world){.seed = seed,
                       .random = seed * UINT64_C(0x9e3779b97f4a7c15) | 1,
                       .loud = is_loud,
                       .bug = (enum bug)bug};
    rig_init(&w.rig);
    limits->session_ms = bug == BUG_SESSION ? INT32_MAX : SESSION_MS;
    limits->interval_ms = INTERVAL_MS;
    limits->plan_wait_ms = bug == BUG_LATE ? INT32_MAX : 500;
    if (bug == BUG_RIGHTS) {
        w.rig.context.may_describe = allow_all;
    }
    w.rig.denied[1] = SECRET;
    for (int topic = 0; topic < RIG_TOPICS; topic++) {
        w.rig.counts[topic] = topic == 0 ? 6 : (int32_t)below(RIG_WIDTH);
    }
    for (int kind = 0; kind < FAULT_COUNT; kind++) {
        w.rates[kind] = chance(75) ? 1 + (unsigned)below(6) : 0;
    }
    if (chance(50)) {
        begin_as_classic();
    }
}

static void run_for(int64_t ms)
{
    for (int64_t end_ms = w.now_ms + ms; w.now_ms < end_ms;) {
        step();
    }
}

static void run(uint64_t seed, bool is_loud, int bug)
{
    struct client *last = &w.clients[CLIENTS - 1];
    uint64_t digest;
    long stores;

    begin(seed, is_loud, bug);
    run_for(STORM_MS);
    say("the faults end");
    w.is_calm = true;
    each_client(c)
    {
        c->must_subscribe = true; /* so it notices rights that it has lost */
    }
    /* Without a member of the new protocol, the group could become classic. */
    client_start(last, JAVA);
    run_for(CALM_MS);
    digest = check_end();
    stores = w.stores;
    run_for(INTERVAL_MS * 2);
    shell_fail_over();
    run_for(REST_MS);
    if (check_end() != digest || w.stores != stores) {
        wrong("a stable group has changed");
    }
    shell_close();
    arena_reset(&w.rig.arena);
}

int main(int argc, char **argv)
{
    const struct seeds_world world = {.name = "consumer_group_world",
                                      .bug_names = bug_names,
                                      .bug_count = BUG_COUNT,
                                      .bug_seeds = 200,
                                      .run = run};

    return seeds_main(&world, argc, argv);
}
