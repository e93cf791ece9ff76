/* replica_model.h - the parts of replica_world.c: logs, network, controller. */
#ifndef SIM_REPLICA_MODEL_H
#define SIM_REPLICA_MODEL_H

#include "base/mem.h"
#include "cluster/replica/replica_core.h"
#include "lib/simclock.h"
#include "metadata/model/election_core.h"

#include <stdarg.h>
#include <stdio.h>

enum {
    NODES_MAX = 5,
    CONTROLLER = NODES_MAX, /* as an address */
    RECORDS_MAX = 4096,
    UPDATE_RECORDS_MAX = 32,
    STEP_MS = 20,
    LAG_MS = 400,
    DELAY_MS_MAX = 1500,
};

enum bug {
    BUG_NONE,
    BUG_WATERMARK,
    BUG_UNFLUSHED,
    BUG_LOG_EPOCH,
    BUG_LEADER_EPOCH,
    BUG_PROPOSAL,
    BUG_MIN_INSYNC,
    BUG_PRODUCERS,
    BUG_SETTLED,
    BUG_ELIGIBLE,
    BUG_UNDEFENDED,
    BUG_UNCONFIRMED,
    BUG_COUNT,
};

struct entry {
    int32_t epoch;
    int32_t value; /* no two writes have the same */
};

/* The metadata after one command. */
struct version {
    struct topic_partition partition;
    struct brokers *brokers;
    struct version *next;
};

struct node {
    int32_t id;
    struct entry log[RECORDS_MAX]; /* by offset */
    struct epochs epochs;
    int64_t start;
    int64_t flushed;
    int64_t end;
    int64_t stored_watermark;
    int64_t checked_end; /* compared with the committed records */
    struct replica_core core;
    const struct version *known; /* NULL: the node is down */
    int64_t broker_epoch;
    int64_t last_session;
    enum election_loss loss; /* what the controller has yet to hear */
    bool lacks_producers;    /* of the records below its first start */
    bool saw_all_in_sync;    /* at its last stop */
    int64_t reset_at_ms;     /* its link fails then; 0: it is sound */
    /* Faults last until these times. */
    int64_t down_ms;
    int64_t stalled_ms;
    int64_t full_ms;
    int64_t stepped_back_ms;
    int64_t fenced_ms;
};

struct message {
    struct simevent event;
    void (*deliver)(const struct message *message);
    int32_t from;
    int32_t to;
    int32_t follower; /* whose link carries it; -1: none */
    struct copy_request_report report;
    struct copy_reply_update update;
    struct entry records[UPDATE_RECORDS_MAX];
    struct command_alter_isr_partition proposal;
};

static struct world {
    uint64_t seed;
    enum bug bug;
    bool is_loud;
    bool is_async;
    bool has_lane; /* its leaders must reconcile */
    /* Copies were rolled back, so the committed records are not checked. */
    bool is_rolled_back;
    bool may_fork; /* and several histories may be committed */
    char failure[200];
    struct simclock clock;
    struct arena arena;
    int32_t count;
    struct node nodes[NODES_MAX];
    struct version *first;
    struct version *last;
    int64_t cut_ms[NODES_MAX + 1][NODES_MAX + 1]; /* from, to: until then */
    int mishaps;                                  /* of 1,000 messages */
    int32_t last_value;
    int64_t last_broker_epoch;
    struct entry committed[RECORDS_MAX];
    int64_t committed_end;
} w;

static int64_t now_ms(void)
{
    return w.clock.now_us / 1000;
}

static int32_t below(int64_t limit)
{
    return (int32_t)simclock_random_below(&w.clock, (uint64_t)limit);
}

PRINTF_LIKE(1, 2) static void say(const char *format, ...)
{
    va_list args;

    if (w.is_loud) {
        printf("%6lld ", (long long)now_ms());
        va_start(args, format);
        vprintf(format, args);
        va_end(args);
        printf("\n");
    }
}

static void expect(bool holds, const struct node *node, const char *otherwise)
{
    if (!holds && w.failure[0] == 0) {
        (void)snprintf(w.failure, sizeof(w.failure), "at %lld ms node %d %s",
                       (long long)now_ms(), node->id, otherwise);
    }
}

/* ---- logs ---- */

static struct replica_ends log_ends(const struct node *node)
{
    bool counts_all = w.is_async || (w.bug == BUG_UNFLUSHED &&
                                     node->core.role == REPLICA_FOLLOWER);

    return (struct replica_ends){
        .start = node->start,
        .durable = counts_all ? node->end : node->flushed,
        .end = node->end,
        .epochs = &node->epochs,
        .lacks_producers = node->lacks_producers && w.bug != BUG_PRODUCERS};
}

static void log_add(struct node *node, struct entry entry)
{
    (void)epochs_assign(&node->epochs, entry.epoch, node->end);
    node->log[node->end++] = entry;
}

static void log_cut(struct node *node, int64_t offset)
{
    node->end = MIN(node->end, offset);
    node->flushed = MIN(node->flushed, offset);
    node->checked_end = MIN(node->checked_end, offset);
    node->stored_watermark = MIN(node->stored_watermark, offset);
    (void)epochs_cut_end(&node->epochs, offset);
}

static void log_empty_at(struct node *node, int64_t offset)
{
    log_cut(node, 0);
    node->start = node->flushed = node->end = offset;
    node->lacks_producers = offset > 0;
}

static void log_start_at(struct node *node, int64_t offset)
{
    if (offset > node->start) {
        node->start = offset;
        node->flushed = MAX(node->flushed, offset);
        (void)epochs_cut_start(&node->epochs, offset);
    }
}

/* ---- the network ---- */

static bool is_cut(int32_t from, int32_t to)
{
    return now_ms() < w.cut_ms[from][to];
}

/* A follower notices sooner or later that its link has lost something. */
static void link_break(int32_t follower)
{
    if (follower >= 0 && w.nodes[follower].reset_at_ms == 0) {
        w.nodes[follower].reset_at_ms = now_ms() + 1 + below(600);
    }
}

static void message_arrive(struct simevent *event)
{
    struct message *message = container_of(event, struct message, event);

    if (message->to == CONTROLLER || w.nodes[message->to].known != NULL) {
        message->deliver(message);
    } else {
        link_break(message->follower);
    }
    mem_free(message);
}

static void message_put(const struct message *message, int64_t delay_ms)
{
    struct message *copy = MEM_NEW(struct message);

    *copy = *message;
    copy->event.fire = message_arrive;
    simclock_put(&w.clock, &copy->event, w.clock.now_us + delay_ms * 1000);
}

static void message_send(const struct message *message)
{
    enum { LOST, LATE, TWICE, FINE } fate = FINE;

    if (is_cut(message->from, message->to)) {
        fate = LOST;
    } else if (below(1000) < w.mishaps * (message->to == CONTROLLER ? 8 : 1)) {
        fate = below(FINE);
    }
    if (fate == LOST || fate == LATE) {
        link_break(message->follower);
    } else {
        message_put(message, 3);
    }
    if (fate == LATE || fate == TWICE) {
        message_put(message, below(DELAY_MS_MAX));
    }
}

/* ---- the controller ---- */

/* Begins the next version of the metadata. changed: a broker, or NULL. */
static struct election command_begin(const struct broker *changed)
{
    struct version *next = ARENA_NEW(&w.arena, struct version);

    next->partition = w.last->partition;
    next->brokers = changed != NULL ? brokers_with(w.last->brokers, changed)
                                    : brokers_ref(w.last->brokers);
    w.last->next = next;
    w.last = next;
    return (struct election){.partition = &next->partition,
                             .brokers = next->brokers,
                             .notes_forced = true,
                             .arena = &w.arena};
}

static const char *ids_text(const int32_t *ids, int32_t count)
{
    char *text = arena_alloc(&w.arena, (size_t)count + 1);

    for (int32_t i = 0; i < count; i++) {
        text[i] = (char)('0' + ids[i]);
    }
    return text;
}

static void command_end(const char *name, int32_t node, enum err err)
{
    const struct topic_partition *p = &w.last->partition;

    say("%s %d: %s; leader %d, epochs %d/%d, replicas %s, isr %s, elr %s", name,
        node, err ? err_name(err) : "done", p->leader, p->leader_epoch,
        p->partition_epoch, ids_text(p->replicas, p->replicas_count),
        ids_text(p->isr, p->isr_count), ids_text(p->elr, p->elr_count));
}

static void command_set_state(int32_t node, enum broker_state state)
{
    struct broker broker = *brokers_find(w.last->brokers, node);

    if (broker.state != state) {
        struct election election;

        broker.state = state;
        election = command_begin(&broker);
        election_settle(&election);
        command_end(broker_state_name(state), node, ERR_NONE);
    }
}

static void command_set_fault(int32_t node, enum broker_fault fault)
{
    struct broker broker = *brokers_find(w.last->brokers, node);

    if (broker.fault != fault) {
        struct election election;

        broker.fault = fault;
        election = command_begin(&broker);
        election_settle(&election);
        command_end(fault ? "step back of" : "return of", node, ERR_NONE);
    }
}

static void command_take_proposal(const struct message *message)
{
    struct election election = command_begin(NULL);
    int8_t conflict = message->proposal.conflict;

    expect(conflict == CONFLICT_NONE || conflict == CONFLICT_SHORTER ||
               w.may_fork || (conflict == CONFLICT_STALE && w.is_rolled_back),
           &w.nodes[message->from], "reports a false conflict");
    command_end(conflict != CONFLICT_NONE ? "conflict of" : "proposal of",
                message->from,
                election_alter_isr(&election, election.partition, message->from,
                                   &message->proposal));
}

#endif
