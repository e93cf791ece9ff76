/* txn_model.h - the state of txn_world.c, and its messages.
 *
 * Messages and requests live in the world's arena until the end, so a late one
 * never points to freed memory. */
#ifndef SIM_TXN_MODEL_H
#define SIM_TXN_MODEL_H

#include "base/mem.h"
#include "cluster/replica/gate_core.h"
#include "plugin/route/lane_core.h"
#include "coordinator/txn/txn_core.h"
#include "unit/metadata/state/script.h"
#include "wire/lane_id.h"
#include "wire/marker.h"

enum {
    BROKERS = 3,
    ALL_BROKERS = (1 << BROKERS) - 1,
    LANES = 2,           /* the first partitions; their topic has a plugin */
    PLAIN = LANES,       /* a partition without a plugin */
    LETTERS = PLAIN + 1, /* of dead letters; its topic may be deleted */
    PARTITIONS = LETTERS + 1,
    STREAMS = LETTERS, /* the partitions that clients address */
    IDS = 3,           /* transactional ids */
    CLIENTS = 2 * IDS, /* one of each pair is a zombie, or is stopped */
    BATCHES = 3,       /* of one transaction in one stream */
    RECORDS = 3,       /* of a batch; each entry takes so many offsets */
    KEYS = 16,
    ENTRIES_MAX = 1 << 13,
    REQUEST_MS = 120, /* the time-out of a request or a call */
    SKEW_MS = 100,    /* between the wall clocks of brokers */
};

/* txn_world.c explains them. */
enum bug {
    BUG_NONE,
    BUG_COMPLETE,
    BUG_RECHECK,
    BUG_EMPTY,
    BUG_STALE,
    BUG_REUSE,
    BUG_CONNECTION,
    BUG_CONFIRM,
    BUG_JOIN,
    BUG_SERIAL,
    BUG_LANES,
    BUG_APART,
    BUG_NUMBERS,
    BUG_TAIL,
    BUG_ABSENT,
    BUG_DUPLICATE,
    BUG_RETRY,
    BUG_COUNT,
};

/* Each seed gives each kind of fault its own rate, which may be zero. */
enum fault {
    FAULT_NETWORK,  /* a message is lost, or very late */
    FAULT_LAG,      /* a broker applies no metadata for a while */
    FAULT_FOLLOWER, /* a copy does not fetch for a while */
    FAULT_ELECTION, /* of a partition's leader */
    FAULT_TAIL,     /* a leader is replaced right after an append */
    FAULT_SHORT,    /* a follower stops within a write, and is then elected */
    FAULT_COORDINATOR, /* a new controller */
    FAULT_SPLIT,    /* only clients reach a broker, and others take its roles */
    FAULT_UNHEARD,  /* the same, before a client hears that its batch is stored
                     */
    FAULT_STEP,     /* steps fail, or their outcome is unknown */
    FAULT_FULL,     /* a write to a log or a journal fails */
    FAULT_ZOMBIE,   /* a second client takes an id over */
    FAULT_PAUSE,    /* a client pauses, often beyond its time-out */
    FAULT_EXPIRY,   /* a client gives up its batches */
    FAULT_OPERATOR, /* aborts a transaction */
    FAULT_REJECTION, /* by the plugin */
    FAULT_RELOAD,    /* a lane begins again in the same leader epoch */
    FAULT_RESET,     /* a plain commit replaces the offset of a group */
    FAULT_DELETION,
    FAULT_COUNT,
};

/* Anything that happens later. */
struct message {
    struct heap_node node;
    void (*deliver)(void *arg);
    void *arg;
};

/* ---- clients ---- */

enum family {
    FAMILY_NEW, /* KIP-890 */
    FAMILY_OLD, /* after a failed batch: a new epoch, or the same sequence */
    FAMILY_KAFKAJS, /* always reuses the sequence, and never repeats EndTxn */
    FAMILIES,
};

enum record_fate { RECORD_ROUTED, RECORD_LETTER, RECORD_DROPPED };

struct batch {
    struct attempt *attempt;
    int stream;
    int32_t sequence;
    int32_t count;
    bool is_sent; /* on the stream's current connection */
    bool is_acked;
    char keys[RECORDS];
    enum record_fate fates[RECORDS];
    unsigned stored;     /* a bit for each record below a high watermark */
    int copies[RECORDS]; /* that the last reader saw */
};

/* A transaction, as the application sees it. */
struct attempt {
    struct attempt *earlier;
    struct client *client;
    int number;   /* also the offset that it commits */
    int instance; /* of its client */
    struct txn_producer producer;
    struct batch batches[STREAMS][BATCHES];
    int counts[STREAMS];
    bool has_offsets;
    bool wants_commit;
    bool is_open; /* the coordinator has told its client so */
    int term;     /* of the controller that all brokers knew at its start */
    int ends;     /* EndTxn requests so far */
    bool is_committed; /* the metadata has a commit that it asked for */
    bool is_refused;   /* the client was told that it has not committed */
};

enum phase {
    PHASE_STOPPED,
    PHASE_INIT,
    PHASE_BEGIN,
    PHASE_ADD,
    PHASE_PRODUCE,
    PHASE_OFFSETS,
    PHASE_END,
};

/* The batches of one client for one partition. */
struct stream {
    int32_t next_sequence;
    int connection;
    int broker;
    int64_t due_ms;      /* of the connection's last request */
    int64_t deadline_ms; /* of the oldest request */
    int64_t resume_ms;
    bool is_known; /* the first batch of this epoch is stored */
    bool reuses;   /* it has given a batch up in this epoch */
};

struct client {
    int id;
    int instance; /* a new number at each start */
    enum family family;
    enum phase phase;
    bool is_zombie;
    bool needs_epoch;
    struct txn_producer producer;
    struct attempt *attempt;
    struct stream streams[STREAMS];
    struct ask *ask; /* that it waits for */
    int coordinator;
    uint64_t connection;
    int64_t resume_ms;
    int produces;   /* that are on their way, or unanswered in a broker */
    int unadmitted; /* those of them that have not passed a gate */
};

/* ---- logs ---- */

/* A batch, a marker, or a record of a journal. */
struct entry {
    int64_t number; /* the same in all copies */
    struct batch_header header;
    struct batch *batch; /* NULL: a marker */
    unsigned records;    /* a bit for each record of the batch */
    bool is_commit;
    struct str bytes; /* of a journal's record, or after a compaction */
    unsigned kept;    /* the records that compaction has left */
    bool is_gone;
};

enum { DATA, JOURNAL, LOGS };

struct copy_log {
    struct entry *entries;
    int start;
    int end;
    int high_watermark;
    int64_t stalled_ms;   /* a follower does not fetch until then */
    int fetched[BROKERS]; /* of a leader; -1: the follower has not cut yet */
};

/* A batch on its way through a gate and into a log. */
struct append {
    struct copy *copy;
    struct entry entry;
    struct gate_batch gate;
    bool may_add; /* Produce 12+ */
    bool is_duplicate;
    int slot;
    struct list node;
    void (*admitted)(struct append *append);
    void (*written)(struct append *append); /* may be NULL */
    void (*done)(struct append *append, enum err err);
};

/* A lane's deliveries to one home. */
struct channel {
    struct list flight;
    int leader;
    int leader_epoch;
    bool is_paused;
    int64_t out_ms; /* when the last message in each direction arrives */
    int64_t back_ms;
};

struct role {
    int leader; /* -1: the partition is deleted */
    int epoch;
    unsigned isr;
};

/* A partition on one broker. */
struct copy {
    struct node *broker;
    int partition;
    struct role role; /* as far as the broker has applied the metadata */
    bool leads;
    struct copy_log logs[LOGS];

    /* Of a leader. */
    struct producer_state producers;
    struct gates gates;
    bool is_running;
    struct list appends;            /* that wait for the high watermark */
    int64_t answered_ms;            /* when its last answer reaches a client */
    struct gate_txn old_gates[IDS]; /* for BUG_STALE */
    uint32_t old_gates_count;

    struct lane *lane;
    int generation;      /* of the lane */
    struct list waiting; /* requests, until the lane begins */
    int begin_end;       /* the lane waits for the log up to here */
    uint64_t next_write; /* the lane's number for the entry at `journaled` */
    int journaled;
    uint64_t failed_write; /* plus one; 0: the journal works */
    struct channel channels[PARTITIONS];
};

/* ---- brokers ---- */

/* A request to the coordinator. */
struct ask {
    struct txn_request request; /* first */
    struct txn_partition partitions[STREAMS];
    struct node *broker;
    uint64_t index; /* that the broker had applied at the answer */
    int term;
    void (*done)(struct ask *ask);
    struct client *client;
    struct attempt *attempt;
    int instance;
};

enum { STEPS_MAX = 256 };

struct node {
    int id;
    struct state state;
    uint64_t applied;
    bool is_applying;   /* its gates have not heard all of the last command */
    int64_t stalled_ms; /* it applies nothing until then */
    int64_t skew_ms;
    int controller; /* as far as it knows */
    int controller_term;
    struct copy copies[PARTITIONS];

    struct txn_core core;
    int term; /* in which it coordinates; 0: none */
    struct txn_effect *steps[STEPS_MAX];
    uint64_t step_indexes[STEPS_MAX]; /* 0: not in the metadata yet */
    int steps_count;
};

/* A committed entry of the metadata. Elections are not real commands. */
struct fact {
    enum { FACT_COMMAND, FACT_ELECTION, FACT_TERM } kind;
    struct str command;
    int partition;
    struct role role; /* of a term: the controller, and the term as epoch */
};

static struct {
    uint64_t seed;
    uint64_t random;
    long steps;
    bool loud;
    bool is_calm;
    uint64_t rates[FAULT_COUNT];
    enum bug bug;

    int64_t now_ms;
    struct arena arena;
    struct heap messages;
    int64_t numbers; /* for all that needs a unique one */
    uint64_t stay_percent;
    uint64_t fetch_percent;
    struct txn_limits limits;

    struct fact facts[ENTRIES_MAX]; /* from 1 on */
    uint64_t facts_count;
    struct state truth; /* has applied all facts */
    struct role roles[PARTITIONS];
    struct role controller;
    int64_t disturbed_ms; /* the coordinator could last not work */
    struct node brokers[BROKERS];
    struct entry entries[BROKERS][PARTITIONS][LOGS][ENTRIES_MAX];

    struct client clients[CLIENTS];
    struct attempt *attempts; /* the latest first */
    int owners[IDS];          /* the instance whose init was stored last */
    int64_t offsets[IDS];     /* that the committed attempts have left */
    bool is_reset[IDS];       /* since the last pending offset was stored */
    int commits[IDS];         /* that clients were told */
    bool is_closing;          /* clients begin no transaction */
} w;

#include "sim/chance.h"

#define NEW(type) ARENA_NEW(&w.arena, type)

/* Messages with the same time keep their order. */
static void deliver_at(int64_t due_ms, void (*deliver)(void *arg), void *arg)
{
    struct message *message = NEW(struct message);

    message->deliver = deliver;
    message->arg = arg;
    heap_put(&w.messages, &message->node, due_ms << 32 | ++w.numbers);
}

static void deliver_due(void)
{
    struct heap_node *first;

    while ((first = heap_first(&w.messages)) != NULL &&
           first->key >> 32 <= w.now_ms) {
        struct message *message = container_of(first, struct message, node);

        heap_remove(&w.messages, first);
        message->deliver(message->arg);
    }
}

static int64_t soon(void)
{
    return w.now_ms + (int64_t)below(4);
}

/* From the length of a part of a transaction to that of dozens. */
static int64_t much_later(void)
{
    return w.now_ms + (int64_t)below(40 << below(6));
}

/* The time for a message behind the one that arrives at *last_ms. */
static int64_t in_order(int64_t *last_ms)
{
    int64_t due_ms = soon();

    *last_ms = MAX(*last_ms, due_ms);
    return *last_ms;
}

/* Over the network: the message may be lost or late. */
static void transmit(void (*deliver)(void *arg), void *arg)
{
    if (!fault(FAULT_NETWORK, 200)) {
        deliver_at(soon(), deliver, arg);
    } else if (chance(70)) {
        deliver_at(much_later(), deliver, arg);
    }
}

static struct str id_name(int id)
{
    return str_sub(&"abc"[id], 1);
}

static struct txn_partition partition_of(int partition)
{
    static const char topics[] = "TTPD";

    return (struct txn_partition){script_uuid(str_sub(&topics[partition], 1)),
                                  partition < LANES ? partition : 0};
}

static int partition_index(struct txn_partition partition)
{
    int index = 0;

    while (!uuid_eq(partition_of(index).topic_id, partition.topic_id)) {
        index++;
    }
    return index + partition.index;
}

static struct copy *copy_at(int broker, int partition)
{
    return &w.brokers[broker].copies[partition];
}

/* "#12/1@4": attempt, stream and sequence. */
static const char *text_of(const struct batch *batch)
{
    static char text[40];

    snprintf(text, sizeof(text), "#%d/%d@%d", batch->attempt->number,
             batch->stream, batch->sequence);
    return text;
}

/* For "%d/%d" in the trace: partition and broker. */
#define COPY_ARG(copy) (copy)->partition, (copy)->broker->id

#endif
