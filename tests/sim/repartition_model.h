/* repartition_model.h - the state of repartition_world.c, and its metadata log.
 *
 * The real state applies each command once. Topics are immutable, so the log
 * keeps the topic after each command, and a broker sees the one at its index.
 */
#ifndef SIM_REPARTITION_MODEL_H
#define SIM_REPARTITION_MODEL_H

#include "metadata/state/state_core.h"
#include "server/repartition/repartition_core.h"

enum {
    BROKERS = 3, /* their ids count from 1 */
    PARTITIONS_MAX = 6,
    PRODUCERS = 4,
    KEYS = 3, /* of each producer; a batch has one record for each */
    READERS = 3,
    AUDIT = 2, /* the reader that some applies ignore */
    RECORDS_MAX = 20000,
    ENTRIES_MAX = 1000,
    TICK_MS = 10,
    WAIT_MS = 4000,      /* --wait */
    COMMIT_MS_MAX = 200, /* of a command of the controller */
    LEASE_MS = 1000,     /* then a broker knows that it is cut off */
    SESSION_MS = 1500,   /* then the controller fences it */
    PROPOSAL_MS = 5000,  /* then the outcome of a command is unknown */
};

enum fault {
    FAULT_LAG,     /* a broker applies or copies late */
    FAULT_SURVEY,  /* questions and answers are late or lost */
    FAULT_LANE,    /* plugins, parts and retries are slow */
    FAULT_COMMAND, /* commands are late or lost */
    FAULT_READER,  /* a reader stalls in one partition */
    FAULT_BLOW,    /* see blows[] */
    FAULTS
};

struct entry {
    struct topic *topic; /* a reference; NULL before it is created */
    int generation;      /* counts the changes of the partitioning */
    enum err err;
};

/* A command on its way into the log. */
struct proposal {
    struct str bytes;
    int64_t due_ms;
    int term;         /* of the controller that sent it; 0: an apply did */
    int64_t index;    /* 0: it is not committed */
    bool is_disowned; /* its apply has reported that nothing changed */
    struct proposal *next;
};

struct node {
    int64_t applied;
    int64_t applies_ms;
    int64_t left_ms; /* when it lost the controller; 0: it has caught up */
    int64_t returns_ms;
    bool is_down; /* otherwise it still reaches clients and other brokers */
    int64_t watermarks[PARTITIONS_MAX];
    int64_t copies_ms[PARTITIONS_MAX]; /* when they next catch up */
    bool is_settled[PARTITIONS_MAX];   /* they have, since its election */
};

struct record {
    int key;
    int generation; /* of the partitioning that placed it */
    int previous;   /* the record of this key before it; 0: none */
    bool is_processed[READERS];
};

/* The committed records. A leader acts from when it applies its election. */
struct partition {
    int leader; /* 0: none yet */
    int32_t epoch;
    int64_t end;
    int records[RECORDS_MAX];
};

struct part {
    int record;
    int home;
    int64_t arrives_ms; /* 0: it is not on its way */
    bool is_stored;
};

/* It sends a batch when the previous one is acknowledged. */
struct producer {
    bool has_batch;
    int lane;
    int64_t acts_ms;
    int worker;    /* the broker that has admitted the batch; 0: none */
    int32_t epoch; /* of the lane there */
    bool has_receipt;
    int32_t receipt_epoch;
    bool has_sent_parts; /* this worker has */
    struct part parts[KEYS];
};

struct cursor {
    int64_t fetched;
    int64_t processed;
    int64_t committed;
    int64_t acts_ms;
};

struct consumer {
    struct cursor cursors[PARTITIONS_MAX];
    int64_t commits_ms;
    int64_t returns_ms; /* it has no members until then */
    int64_t lags_ms;    /* since when it is stopped and has lag; 0: it is not */
};

/* One broker's share of a survey. Its times are 0 when they have passed. */
struct answer {
    bool is_awaited;
    bool is_refused; /* the broker is in another phase */
    int64_t asked_ms;
    int64_t lane_ms[PARTITIONS_MAX];
    int64_t end_ms[PARTITIONS_MAX];
    int64_t arrives_ms;
    bool is_applying;
    bool is_busy;
    bool lacks_parts;
    bool has_lane[PARTITIONS_MAX];
    bool has_end[PARTITIONS_MAX];
    int64_t ends[PARTITIONS_MAX];
};

struct survey {
    int64_t index;
    int64_t ends_ms; /* 0: none is under way */
    struct answer answers[BROKERS + 1];
    struct repartition_survey sum;
    bool has_partition[PARTITIONS_MAX];
    int64_t ends[PARTITIONS_MAX];
    struct str awaited[READERS];
    struct str stopped[READERS];
};

/* Zero at the start of a term. */
struct controller {
    struct repartition memory;
    struct survey survey;
    struct proposal *proposal; /* NULL: none is under way */
    int64_t asks_ms;           /* 0: no survey is planned */
    int64_t seen_index;
    int64_t first_ends[PARTITIONS_MAX];
};

enum apply_step {
    APPLY_OVER,
    APPLY_TRYING,
    APPLY_BEGINNING,
    APPLY_FOLLOWING,
    APPLY_SWITCHING,
};

struct apply {
    enum apply_step step;
    int broker;
    int rule;
    int32_t first;      /* the partitions that its plan saw */
    int32_t partitions; /* and wants */
    bool ignores_audit;
    struct repartition_applier applier;
    struct proposal *proposal; /* the last one */
    int64_t gives_up_ms;
    bool has_succeeded;
};

/* What the checks know of the barrier that ended a generation. */
struct border {
    enum barrier_phase phase;
    bool ignores_audit;
};

static struct world {
    uint64_t seed;
    uint64_t random;
    long steps; /* the time in ms */
    bool loud;
    bool is_calm;
    uint64_t rates[FAULTS];
    const char *bug;
    struct arena arena;
    struct state state;
    struct entry log[ENTRIES_MAX];
    struct proposal *proposals; /* in the order of their sending */
    struct node nodes[BROKERS + 1];
    int term;
    int64_t term_ms; /* there is no controller before this time */
    struct controller controller;
    struct apply applies[2];
    int rules;
    bool is_producing;
    int64_t pace_ms; /* the longest time between two batches of a producer */
    struct producer producers[PRODUCERS];
    int last_records[PRODUCERS * KEYS];
    int records_count;
    struct consumer readers[READERS];
    /* For the checks. */
    struct border borders[ENTRIES_MAX];
    int64_t begun_ms;
    int64_t begun_ends[PARTITIONS_MAX];
    int64_t paused_ms;
    int paused_term;
    int64_t resumed_ms;
    int64_t excused_ms; /* the last time that a change could not be cancelled */
} w;

static struct record records[RECORDS_MAX]; /* from 1 */
static struct partition partitions[PARTITIONS_MAX];
static const char *const reader_names[READERS] = {"billing", "search", "audit"};

#include "sim/chance.h"

/* The copies that repartition_bugs.lua makes call this too. */
bool world_has_bug(const char *name);
bool world_has_bug(const char *name)
{
    return w.bug != NULL && strcmp(name, w.bug) == 0;
}

static int64_t after(int64_t limit_ms)
{
    return w.steps + 1 + (int64_t)below((uint64_t)limit_ms);
}

/* Whether the time has come. It then clears the time. */
static bool take_due(int64_t *at_ms)
{
    bool is_due = *at_ms != 0 && *at_ms <= w.steps;

    *at_ms = is_due ? 0 : *at_ms;
    return is_due;
}

/* The same as after(usual_ms), but a fault now and then makes it longer. */
static int64_t delay(int64_t usual_ms, enum fault kind, uint64_t among,
                     int64_t longest_ms)
{
    return after(fault(kind, among) ? longest_ms : usual_ms);
}

static const struct entry *head(void)
{
    return &w.log[w.state.index];
}

static const struct topic *view(int broker)
{
    return w.log[w.nodes[broker].applied].topic;
}

static bool has_controller(void)
{
    return w.steps >= w.term_ms;
}

static bool is_fenced(int broker)
{
    return brokers_find(w.state.brokers, broker)->state == BROKER_FENCED;
}

static bool is_reachable(int broker)
{
    return w.nodes[broker].returns_ms <= w.steps;
}

/* The epoch in which the broker believes to lead the partition; -1: none. */
static int32_t led_epoch(int broker, int partition)
{
    const struct topic *topic = view(broker);

    return !w.nodes[broker].is_down && partition < topic->partitions_count &&
                   topic->partitions[partition].leader == broker
               ? topic->partitions[partition].leader_epoch
               : -1;
}

static struct uuid topic_id(char letter)
{
    struct uuid id = {0};

    memset(id.bytes, letter, sizeof(id.bytes));
    return id;
}

static struct str encode(struct command command)
{
    struct str bytes;

    must(command_encode(&command, STATE_SCHEMA_VERSION, &w.arena, &bytes) ==
         ERR_NONE);
    return bytes;
}

static void check_entry(const struct entry *before, const struct entry *now);

static enum err commit(struct str bytes)
{
    struct state_entry command = {w.state.index + 1, w.term, bytes};
    const struct entry *before = head();
    struct entry *entry = &w.log[command.index];
    struct state_result result;
    struct rows rows = {0};
    struct topic *topic;

    must(command.index < ENTRIES_MAX);
    must(state_apply(&w.state, &command, &rows, &result, NULL) == ERR_NONE);
    topic = topics_find_id(&w.state.topics, topic_id('T'));
    *entry = (struct entry){topic ? topic_ref(topic) : NULL, before->generation,
                            result.err};
    if (topic != NULL && before->topic != NULL &&
        topic_has_lanes(before->topic)) {
        entry->generation +=
            topic->partitions_count != before->topic->partitions_count ||
            !str_eq(topic->partitioner->options,
                    before->topic->partitioner->options);
        say("%d: %s %s", (int)command.index, command_name(result.type),
            result.err ? result.why.text : "");
        check_entry(before, entry);
    }
    state_result_fini(&result);
    rows_fini(&rows);
    return entry->err;
}

static struct proposal *propose(struct str bytes, int term, int64_t due_ms)
{
    struct proposal **last = &w.proposals;

    while (*last != NULL) {
        last = &(*last)->next;
    }
    *last = ARENA_NEW(&w.arena, struct proposal);
    **last = (struct proposal){.bytes = bytes, .due_ms = due_ms, .term = term};
    return *last;
}

static void commit_proposals(void)
{
    for (struct proposal **at = &w.proposals; *at != NULL;) {
        struct proposal *p = *at;
        int generation = head()->generation;

        if (p->due_ms > w.steps) {
            at = &p->next;
            continue;
        }
        *at = p->next;
        if (p->term == 0 || p->term == w.term) {
            (void)commit(p->bytes);
            p->index = (int64_t)w.state.index;
        }
        if (p->is_disowned && head()->generation != generation) {
            wrong("a cancelled change is made later");
        }
    }
}

static struct str encode_rule(int rule, int64_t switch_of)
{
    return encode((struct command){
        .type = COMMAND_ATTACH_PLUGIN,
        .attach_plugin = {.topic_id = topic_id('T'),
                          .stage = STR_LIT("partitioner"),
                          .plugin = STR_LIT("p"),
                          .generation = 1,
                          .options = arena_printf(&w.arena, "{\"n\":%d}", rule),
                          .mode = STR_LIT("live"),
                          .on_error = STR_LIT("reject"),
                          .apply_to = STR_LIT("all"),
                          .keep = STR_LIT("{}"),
                          .keep_order = STR_LIT("true"),
                          .switch_of = switch_of}});
}

static int rule_of(const struct topic *topic)
{
    return (int)strtol(topic->partitioner->options.ptr + strlen("{\"n\":"),
                       NULL, 10);
}

static int32_t all_brokers[BROKERS] = {1, 2, 3};

/* partitioner: an attach_plugin, or null. */
static struct str encode_growth(int32_t first, int32_t count,
                                struct str partitioner, int64_t switch_of)
{
    struct command_add_partitions_partition added[PARTITIONS_MAX];

    for (int32_t i = 0; i < count - first; i++) {
        added[i] = (struct command_add_partitions_partition){
            .leader = 1 + (int32_t)below(BROKERS),
            .replicas = all_brokers,
            .replicas_count = BROKERS,
            .isr = all_brokers,
            .isr_count = BROKERS};
    }
    return encode(
        (struct command){.type = COMMAND_ADD_PARTITIONS,
                         .add_partitions = {.topic_id = topic_id('T'),
                                            .first = first,
                                            .partitions = added,
                                            .partitions_count = count - first,
                                            .source = STR_LIT("apply"),
                                            .partitioner = partitioner,
                                            .switch_of = switch_of}});
}

static void create_topic(void)
{
    struct command_put_plugin_file file = {STR_LIT("p.lua"), STR_LIT("")};
    struct command_create_topic_partition first[3];
    struct command create = {
        .type = COMMAND_CREATE_TOPIC,
        .create_topic = {.name = STR_LIT("orders"),
                         .topic_id = topic_id('T'),
                         .partitions = first,
                         .partitions_count = 2 + (int32_t)below(2),
                         .source = STR_LIT("apply"),
                         .partitioner = encode_rule(0, 0)}};

    for (size_t i = 0; i < ARRAY_COUNT(first); i++) {
        first[i] = (struct command_create_topic_partition){
            .leader = 1 + (int32_t)below(BROKERS),
            .replicas = all_brokers,
            .replicas_count = BROKERS,
            .isr = all_brokers,
            .isr_count = BROKERS};
    }
    create.create_topic.plugin = encode(
        (struct command){.type = COMMAND_PUT_PLUGIN,
                         .put_plugin = {.name = STR_LIT("p"),
                                        .kind = STR_LIT("partitioner"),
                                        .plugin_version = STR_LIT("1.0.0"),
                                        .generation = 1,
                                        .files = &file,
                                        .files_count = 1,
                                        .sha256 = STR_LIT("5a")}});
    must(commit(encode(create)) == ERR_NONE);
    create.create_topic.name = STR_LIT("__lanes.orders");
    create.create_topic.topic_id = topic_id('L');
    create.create_topic.partitioner = create.create_topic.plugin = STR_NULL;
    must(commit(encode(create)) == ERR_NONE);
}

static void create_cluster(void)
{
    struct topic_settings defaults;

    topic_settings_init(&defaults);
    state_init(&w.state, &defaults);
    for (int level = 1; level <= STATE_SCHEMA_VERSION; level++) {
        must(commit(encode((struct command){
                 .type = COMMAND_MIGRATE, .migrate.schema_version = level})) ==
             ERR_NONE);
    }
    for (int b = 1; b <= BROKERS; b++) {
        must(commit(encode((struct command){.type = COMMAND_REGISTER_BROKER,
                                            .register_broker.broker_id = b})) ==
             ERR_NONE);
    }
    create_topic();
    for (int b = 1; b <= BROKERS; b++) {
        w.nodes[b].applied = (int64_t)w.state.index - 1;
    }
}

static void elect(int partition, int broker)
{
    struct command_elect_leaders_partition wish = {
        .topic_id = topic_id('T'), .index = partition, .broker_id = broker};

    (void)propose(encode((struct command){.type = COMMAND_ELECT_LEADERS,
                                          .elect_leaders = {&wish, 1}}),
                  0, w.steps);
}

static void change_broker(int broker, enum broker_change change)
{
    must(commit(encode((struct command){
             .type = COMMAND_CHANGE_BROKER,
             .change_broker = {broker, -1, (int8_t)change}})) == ERR_NONE);
}

static void restore_isr(int partition)
{
    const struct topic_partition *p = &head()->topic->partitions[partition];
    struct command_alter_isr_partition wish = {.topic_id = topic_id('T'),
                                               .index = partition,
                                               .leader_epoch = p->leader_epoch,
                                               .partition_epoch =
                                                   p->partition_epoch,
                                               .isr_count = BROKERS};
    struct command command = {.type = COMMAND_ALTER_ISR,
                              .alter_isr = {.broker_id = p->leader,
                                            .broker_epoch = -1,
                                            .partitions = &wish,
                                            .partitions_count = 1}};

    wish.isr = arena_array(&w.arena, BROKERS, sizeof(*wish.isr));
    for (int i = 0; i < BROKERS; i++) {
        wish.isr[i].broker_id = i + 1;
        wish.isr[i].broker_epoch = brokers_find(w.state.brokers, i + 1)->epoch;
    }
    (void)commit(encode(command));
}

/* Fences a broker that is away, and takes it back when it has caught up. */
static void watch_broker(int broker)
{
    struct node *node = &w.nodes[broker];

    if (node->left_ms == 0) {
        return;
    }
    if (!is_reachable(broker)) {
        if (w.steps - node->left_ms >= SESSION_MS && !is_fenced(broker)) {
            change_broker(broker, BROKER_CHANGE_FENCE);
        }
    } else if (node->applied == (int64_t)w.state.index) {
        node->left_ms = 0;
        change_broker(broker, BROKER_CHANGE_UNFENCE);
        for (int p = 0; p < head()->topic->partitions_count; p++) {
            restore_isr(p);
        }
    }
}

static void apply_entry(int broker)
{
    struct node *node = &w.nodes[broker];

    node->applied++;
    for (int p = 0; p < view(broker)->partitions_count; p++) {
        if (led_epoch(broker, p) > partitions[p].epoch) {
            partitions[p].leader = broker;
            partitions[p].epoch = led_epoch(broker, p);
            node->is_settled[p] = false;
            node->copies_ms[p] = after(w.is_calm || chance(50) ? 30 : 1000);
        }
    }
}

/* A replaced leader learns no high watermarks until it becomes a follower. */
static void step_broker(int broker)
{
    struct node *node = &w.nodes[broker];

    node->is_down &= !is_reachable(broker);
    if (node->applied == (int64_t)w.state.index) {
        node->applies_ms = 0;
    } else if (node->applies_ms == 0) {
        node->applies_ms = delay(30, FAULT_LAG, 12, 1500);
    }
    if (is_reachable(broker) && take_due(&node->applies_ms)) {
        do {
            apply_entry(broker);
        } while (node->applied < (int64_t)w.state.index && chance(70));
    }
    for (int p = 0; !node->is_down && p < view(broker)->partitions_count; p++) {
        int32_t epoch = led_epoch(broker, p);

        if (node->copies_ms[p] <= w.steps &&
            (epoch < 0 || epoch == partitions[p].epoch)) {
            node->watermarks[p] = partitions[p].end;
            node->is_settled[p] = true;
            node->copies_ms[p] = delay(150, FAULT_LAG, 10, 2000);
        }
    }
}

#endif
