/* lane_model.h - the state of lane_world.c, its random numbers and its trace.
 */
#ifndef SIM_LANE_MODEL_H
#define SIM_LANE_MODEL_H

#include "base/mem.h"
#include "base/must.h"
#include "storage/producer/producer_state_core.h"
#include "plugin/route/answer_order_core.h"
#include "plugin/route/lane_core.h"
#include "wire/lane_id.h"
#include "sim/seeds.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    BROKERS = 3,
    LANES = 3,
    HOMES = LANES + 1, /* the last home is in a topic that may be deleted */
    DROPPED = HOMES,   /* in place of a home */
    CLIENTS = 5,
    STREAMS = CLIENTS * LANES,
    IN_FLIGHT = 5,
    BATCHES = 200, /* of a stream */
    BATCH_RECORDS = 4,
    DECISIONS = 625, /* ways to place a batch: (HOMES + 1) ^ BATCH_RECORDS */
    ENTRIES_MAX = 1 << 13,
    QUEUE_MAX = 1 << 9,
    EXPIRATION_MS = 1000000,
};

/* lane_world.c explains them. */
enum bug {
    BUG_NONE,
    BUG_RECEIPT,
    BUG_JOURNAL,
    BUG_OWN,
    BUG_WHOLE,
    BUG_ORDER,
    BUG_PROBE,
    BUG_PRESUME,
    BUG_ERRORS,
    BUG_FRESH,
    BUG_TAIL,
    BUG_RESEND,
    BUG_COUNT,
};

/* Each seed gives each kind of fault its own rate, which may be zero. */
enum fault {
    FAULT_REJECTION,  /* the plugin rejects a batch */
    FAULT_CUT,        /* a retry cannot be cut now */
    FAULT_FAILURE,    /* a retry can never be cut */
    FAULT_REFUSAL,    /* a retriable error that the lane never sees */
    FAULT_TIMEOUT,    /* of a request, at the broker */
    FAULT_EXPIRY,     /* the delivery time-out of a client */
    FAULT_DISCONNECT, /* unread requests may still arrive */
    FAULT_FULL,       /* a log or a journal takes no writes for a while */
    FAULT_MEMORY,     /* limits.producer_memory is used up for a while */
    FAULT_ELECTION,
    FAULT_CRASH,   /* of all brokers */
    FAULT_SILENCE, /* clients pause until ids may have expired */
    FAULT_DELETION,
    FAULT_LOSS, /* an election loses committed entries */
    FAULT_COUNT,
};

/* ---- clients ---- */

enum fate { QUEUED, FLYING, DELIVERED, FAILED };

struct numbers {
    int64_t id; /* -1: not idempotent */
    int16_t epoch;
    int32_t sequence;
};

/* The copies of a record in each home. */
struct place {
    uint8_t written[HOMES];
    uint8_t committed[HOMES];
};

struct batch {
    struct stream *stream;
    int32_t first; /* number of its first record in the stream */
    int32_t count;
    struct numbers numbers;
    enum fate fate;
    int broker; /* of its last request */
    bool is_retry;
    bool is_renumbered; /* since it was last sent */

    /* For the checks; clients do not know these. */
    struct place places[BATCH_RECORDS];
    uint8_t decisions[(DECISIONS + 7) / 8]; /* a bit for each of the plugin's */
    bool was_rejected;                      /* by the plugin, at least once */
    bool is_refused;                        /* the client reported that */
    bool is_overtaken;  /* a later batch went to another broker */
    bool may_come_late; /* on a closed connection */
    bool may_double;    /* if the plugin is asked about it in two epochs */
    bool is_asked_twice;
    bool may_be_unknown;  /* to its lane, when it comes in a new epoch */
    struct numbers asked; /* when the plugin was last asked; id 0: never */
    bool may_be_lost;
    bool is_unasked; /* an old broker could not answer a probe of its client */
};

/* The batches of one client for one partition. */
struct stream {
    struct client *client; /* NULL: the client does not use the partition */
    int lane;
    int broker; /* the leader, as far as the client knows */
    struct numbers next;
    struct batch batches[BATCHES];
    int made;
    int limit; /* of made */
    int open;  /* the first batch without a delivery report */
    int flying;
    bool has_gap; /* a batch of this epoch failed and may lack parts */

    /* Since its last success, it had a late request or its lane an election. */
    bool is_disturbed;

    struct numbers first_read; /* by a lane, of the newest epoch */
    int first_new;             /* the first batch that was made after that */

    /* Each family uses some of these. */
    bool must_drain;
    bool had_final_error; /* in this epoch */
    bool had_expiry;      /* in this epoch */
    int32_t next_ack;     /* sequence */
    int32_t next_error;   /* sequence */
    int32_t acked_records;
    int32_t unresolved; /* the sequence behind an expired batch; -1: none */
};

/* One attempt to send a batch. */
struct request {
    struct lane_request lane; /* first */
    struct batch *batch;
    struct leader *leader; /* whose lane has it; NULL: none, or released */
    struct list node;      /* in leader->requests */
    bool is_read;          /* by the broker */
    bool is_late;          /* the client has closed its connection */
    bool is_answered;
    bool is_left; /* by its connection */
    enum err err;
    int32_t elections;  /* that its lane had seen; -1: an old leader read it */
    int64_t after[2];   /* ends of log and journal at its answer */
    uint8_t cut[HOMES]; /* for each part, a bit for each of its records */
};

struct connection {
    struct request *requests[LANES * IN_FLIGHT]; /* oldest first */
    int count;
    int broker;
    struct answer_order order;
};

struct client {
    const struct family *family;
    int64_t id;
    int16_t epoch;
    bool must_bump; /* its epoch, when no request is in flight */
    struct stream *streams[LANES];
    int streams_count;
    struct connection open[BROKERS];
    struct connection closed[BROKERS]; /* the broker has not noticed yet */
};

/* The behaviour of one client library. */
struct family {
    const char *name;
    /* Whether the client sends `next` now; NULL stands for a new batch. */
    bool (*may_send)(struct stream *stream, const struct batch *next);
    /* Handles an answer or a lost connection. The batch is queued again, unless
     * it has its delivery report. `sent` are the numbers of the request. */
    void (*hear)(struct batch *batch, struct numbers sent, enum err err);
    /* Handles the delivery time-out of the oldest batch; NULL: it has none. */
    void (*expire)(struct batch *batch);
    int in_flight;         /* batches of one partition */
    bool switches_at_once; /* to a new leader, with requests in flight */
    bool survives_failure; /* takes a new epoch after LANE_FAILED */
    bool may_skip;         /* sends Produce below version 8 */
};

/* ---- brokers ---- */

struct entry {
    struct batch_header header;
    struct batch *batch;
    uint8_t records;       /* a bit for each record of the batch */
    struct numbers client; /* of the request that brought them */
    int64_t at_ms;
};

/* The receiver of the result of a write. */
struct waiter {
    struct leader *leader;
    int32_t generation;
    struct request *request;
    int32_t index; /* of the part; -1: a whole batch */
    int64_t offset;
};

/* The uncommitted tail of an earlier leader, which an in-sync follower still
 * has. It returns if that follower is elected before it has cut the tail. */
struct tail {
    int64_t from;
    int count;
};

struct part_log {
    int64_t start; /* retention has deleted the entries below */
    int64_t committed;
    int64_t end;
    struct producer_state state;
    int64_t expired_ms; /* when a copy last forgot ids */
    bool is_full;
    bool is_known_full; /* by the lanes */
    bool is_deleted;
    struct tail stale;
    int waiters_count;
    struct waiter waiters[QUEUE_MAX];
    struct entry stale_entries[QUEUE_MAX];
    struct entry entries[ENTRIES_MAX];
};

struct journal {
    int64_t start;
    int64_t committed;
    int64_t end;
    bool is_full;
    bool has_failed;
    uint64_t failed_write; /* plus one; 0: the failure was reported */
    struct tail stale;
    struct str stale_values[QUEUE_MAX];
    struct str values[ENTRIES_MAX];
    uint64_t writes[ENTRIES_MAX];
};

/* A part or a probe on its way to a home. */
struct sending {
    struct waiter to;
    struct entry entry; /* a probe has only header.producer_id */
    int64_t after;      /* end of the journal when it was sent */
};

struct channel {
    int first;
    int count;
    struct sending list[QUEUE_MAX];
};

enum event_kind { DECIDED, WROTE, JOURNALED, SENT, PROBED };

/* A result that a lane has not received yet. */
struct event {
    enum event_kind kind;
    struct request *request;
    struct lane_wrote wrote;
    struct lane_probe probe;
    int64_t producer_id;
    int32_t index;
    int home;
    enum lane_part_result result;
    uint64_t write;
    enum err err;
    int64_t offset;
    bool is_cut;
};

struct queue {
    int first;
    int count;
    struct event list[QUEUE_MAX];
};

/* Each home has a queue too. */
enum { QUEUE_LOG = HOMES, QUEUE_JOURNAL, QUEUE_PLUGIN, QUEUES };

/* A broker in one leader epoch of a partition. */
struct leader {
    struct lane *lane; /* NULL: has not begun, or has ended */
    int partition;
    int broker;
    int32_t generation;
    bool is_deposed; /* and does not know it; it commits nothing */
    int64_t log_end; /* at its election */
    long wary_step;  /* until then, requests follow a refusal */
    struct list requests;
    bool is_busy[HOMES];
    struct queue queues[QUEUES];
    struct channel channels[HOMES];
};

struct partition {
    int32_t elections;
    struct journal journal;
    struct leader leaders[2]; /* the present one and the one before, in turn */
};

static struct world {
    uint64_t random;
    uint64_t seed;
    bool loud;
    enum bug bug;
    uint64_t rates[FAULT_COUNT];
    uint64_t stay_percent;   /* of batches; others are likely to move */
    uint64_t commit_percent; /* of steps */
    bool is_calm;            /* no more faults */
    bool is_silent;          /* clients make no new batches */
    bool has_crashed;
    bool has_lost;     /* committed entries: only hangs and crashes count */
    long upgrade_step; /* homes cannot answer probes before it */
    int64_t now_ms;
    long steps;
    int64_t last_id;
    struct producer_memory memory; /* of the lanes */
    struct client clients[CLIENTS];
    struct stream streams[STREAMS];
    struct part_log logs[HOMES];
    struct partition partitions[LANES];
} w;

__attribute__((noreturn)) static void wrong(const char *format, ...)
    PRINTF_LIKE(1, 2);

#include "sim/chance.h"

static int stream_index(const struct stream *stream)
{
    return (int)(stream - w.streams);
}

/* "java1/2#7": family and number of the client, partition, batch. */
static const char *text_of(const struct batch *batch)
{
    static char text[2][40];
    static unsigned next;
    const struct stream *stream = batch->stream;
    char *out = text[next++ % 2];

    snprintf(out, sizeof(text[0]), "%s%d/%d#%d", stream->client->family->name,
             stream_index(stream) / LANES, stream->lane,
             (int)(batch - stream->batches));
    return out;
}

static struct numbers numbers_of(const struct request *request)
{
    return (struct numbers){request->lane.producer_id,
                            request->lane.producer_epoch,
                            request->lane.base_sequence};
}

static bool is_same_epoch(struct numbers a, struct numbers b)
{
    return a.id == b.id && a.epoch == b.epoch;
}

static struct leader *leader_of(int partition)
{
    struct partition *it = &w.partitions[partition];

    return &it->leaders[it->elections % 2];
}

static struct receipt_home home_of(int home)
{
    struct receipt_home out = {.partition = home};

    if (home >= LANES) {
        out.partition = 0;
        out.topic.bytes[0] = 1;
    }
    return out;
}

static int home_index(struct receipt_home home)
{
    return uuid_is_zero(home.topic) ? home.partition : LANES;
}

#endif
