/* lane_core.h - a lane: which batches of which clients it has taken, and how
 * far their records are on the way to their homes.
 *
 * A lane is the partition that a client addressed. A plugin decides for each
 * record which partition is its home. A batch whose records all stay is
 * appended to the lane's log as it is: a whole batch. Any other batch is cut
 * into one part for each home, and the lane sends the parts as an idempotent
 * producer would (wire/lane_id.h). What a retry needs stands in the lane's
 * journal (receipt_core.h).
 *
 * The life of a batch; events on the left, their effects on the right:
 *
 *   lane_arrive()       LANE_ASK      the plugin decides
 *   lane_decided()      LANE_WRITE    all stay: the batch goes to the log
 *   lane_wrote()        LANE_ANSWER, LANE_RELEASE
 *
 *   lane_decided()      LANE_JOURNAL  some move: the receipt is written first
 *   lane_journaled()    LANE_SEND     one for each part
 *   lane_sent()         LANE_ANSWER, LANE_RELEASE with the last part
 *
 * And of a retry: a batch that is complete is answered at once; one that is in
 * flight is answered when the first try is; one that has a receipt but misses
 * parts is cut again as the receipt says (LANE_CUT), whatever the plugin would
 * say now. A client without a producer id has no receipts: its parts are sent
 * as soon as the plugin has decided.
 *
 * **Answers in order.** A batch succeeds only when the client's earlier batches
 * of its epoch are stored too. While one of them lacks a part that only a retry
 * can bring, a stored batch gets REQUEST_TIMED_OUT.
 *
 * **A new epoch.** Clients send their unconfirmed batches again with new
 * numbers. The lane recognizes them by records_crc, and has them cut into the
 * parts that are still missing (lane_resend_core.c).
 *
 * **A batch is begun only if it can be finished.** While one of its homes takes
 * no writes, or a home that an earlier open batch of its client needs, it gets
 * NOT_ENOUGH_REPLICAS and nothing of it is stored. Otherwise a client that
 * gives up would leave half a batch, and send the rest again in a new epoch.
 * A begun batch waits for such a home only in its first attempt. Its retries
 * get REQUEST_TIMED_OUT at once, because their requests also carry the client's
 * other topics.
 *
 * **Memory.** A lane forgets no recent client (producer_memory.h). If memory is
 * short, new clients get NOT_LEADER_OR_FOLLOWER instead. Homes cannot refuse a
 * new pair, because its batch is begun by then; so the lane does that too.
 *
 * **Requests.** Each gets exactly one LANE_ANSWER, unless lane_leave() came
 * before, and exactly one LANE_RELEASE after all else. Until then its memory,
 * its bytes and the parts that were cut from them must stay.
 *
 * **Order.** A list of effects is carried out whole, in its order, before the
 * next event. Parts that are sent to one home arrive there in that order, but
 * for those that it refuses.
 *
 * **Numbers.** A lane numbers the records that it sends for a client from 0 for
 * each home. Parts have epochs of their own: they grow with the client's epoch,
 * when a home has forgotten the client, and when the lane had. So a number that
 * is used again is never taken for the one before it.
 *
 * **A plugin that was detached.** The lane stays, so that idempotent producers
 * go on. The caller answers LANE_ASK with LANE_STAYS.
 *
 * **Transactions.** A transactional batch arrives with the serial of its gate,
 * which is open at that moment, and the caller reports each gate that closes:
 * lane_gate_closed(). The batch's receipt, its LANE_WRITE and its parts carry
 * the serial. Parts have the client's epoch and count from 0 in each
 * transaction. A client is never forgotten while its gate is open.
 *
 * **Recovery**, at start or with a new leader: wait until the high watermarks
 * of the lane's log and of its journal are at their ends. Then lane_open(),
 * lane_seed_gates(), lane_seed_journal() for each record of
 * the journal in order, lane_seed_log() for each producer that the log knows,
 * lane_seeded(). When a client returns, LANE_PROBE asks the homes which of its
 * parts they have.
 *
 * Invariants; lane_check() asserts them as far as memory tells:
 *   1. the batches of a client are in the order of their sequences;
 *   2. a receipt is written when the client's earlier whole batches are on
 *      disk; a whole batch when the earlier receipts are on disk and their
 *      parts for the lane itself are in its log. Otherwise a crash could keep a
 *      batch and lose one before it, or two could change places;
 *   3. a part is sent when its receipt is on disk;
 *   4. a batch whose receipt is on disk gets no error but REQUEST_TIMED_OUT (or
 *      INVALID_PRODUCER_EPOCH when the client has a newer epoch): after any
 *      other the client could send its records again as new ones. The
 *      exceptions are LANE_FAILED and LANE_PART_LOST, where no retry could
 *      succeed, and the end of its transaction;
 *   5. a batch is written when the client's fifth batch before it is settled.
 *      So a lane that remembers five batches knows all that may lack a part.
 *
 * Pure. The lane's owner loop. Source: KIP-98, KIP-360. */
#ifndef ROUTE_LANE_CORE_H
#define ROUTE_LANE_CORE_H

#include "storage/producer/producer_state_core.h"
#include "plugin/route/receipt_core.h"

struct lane;
struct lane_batch;

/* The homes of a lane, as far as the caller knows them. */
struct lane_homes {
    bool (*takes_writes)(const void *arg, struct receipt_home home);
    const void *arg;
};

struct lane_options {
    int32_t partition;      /* the lane's */
    int64_t expiration_ms;  /* producer.id.expiration.ms; longer than clients
                               retry */
    uint32_t clients_max;   /* beyond it, only recent clients are kept */
    uint32_t entries_free;  /* with fewer clients and pairs, it is small */
    uint64_t bytes_max;     /* of requests; see lane_is_full() */
    uint32_t note_bytes;    /* of one entry of a note, about */
    uint64_t journal_bytes; /* after so many a note is written */
    bool saves_runs; /* the journal says which sequences are stored; brokers of
                        feature level 7 cannot read that */
    struct producer_memory *memory; /* borrowed; NULL: there is no limit */
    struct lane_homes homes;        /* zero: all take writes */
};

/* The usual ones: a day, 64 MiB of requests. */
#define LANE_OPTIONS                                                           \
    ((struct lane_options){.expiration_ms = 86400000,                          \
                           .clients_max = 10000,                               \
                           .entries_free = 1000,                               \
                           .bytes_max = 64 << 20,                              \
                           .note_bytes = 64 << 10,                             \
                           .journal_bytes = 4 << 20})

/* Why the lane has refused a batch for now. */
enum lane_obstacle {
    LANE_OBSTACLE_NONE,
    LANE_OBSTACLE_HOME, /* it takes no writes */
    LANE_OBSTACLE_MEMORY,
};

/* A batch that a client sent, checked as any other (CRC, records, times). The
 * caller's memory, in use until LANE_RELEASE. */
struct lane_request {
    int64_t producer_id; /* -1: none */
    int16_t producer_epoch;
    int32_t base_sequence;
    int64_t serial;   /* of its transaction; 0: it is not transactional */
    uint64_t sender;  /* stands for its connection */
    int64_t stamp_ms; /* its arrival, if that is later than the lane's time */
    int32_t count;    /* of records */
    uint32_t bytes;   /* that the caller holds for it */
    uint32_t crc;     /* of the batch as it was sent */
    uint32_t records_crc; /* the same in any epoch; 0: none */
    bool answer_written; /* acks 0 or 1: answer when all is written, not when it
                            is below the high watermarks */
    bool may_skip; /* its client may skip the numbers of a rejected batch */
    bool begins_at_zero; /* KIP-890: an unknown client was not just forgotten */
    bool may_retry_late; /* see lane_arrive() */
    bool follows_refusal; /* the caller may just have refused an earlier batch
                             of this client, which the lane never saw */
    /* The topic has no plugins any more. So the batch never waits for memory,
     * and clients_max holds for recent clients too. */
    bool is_detached;
    enum lane_obstacle obstacle; /* out */
    struct receipt_home home;    /* out, with LANE_OBSTACLE_HOME */
    bool is_duplicate;           /* out: it repeats an earlier batch */
    bool is_identical; /* out: and is known to have the same records_crc */
    bool is_answered;  /* private from here on */
    struct lane_batch *batch;
    struct list node;
    struct list waiting;
};

/* Clients take turns at the plugin, so that a slow batch does not hold up the
 * whole lane. Only the batches of one queue keep their order. */
enum { LANE_QUEUES = 16 };

static inline uint32_t lane_queue_of(const struct lane_request *request)
{
    return (uint32_t)((request->producer_id >= 0
                           ? (uint64_t)request->producer_id
                           : request->sender) %
                      LANE_QUEUES);
}

enum lane_effect_kind {
    /* Let the plugin decide about the records of the request, in the order of
     * these effects for its queue; then lane_decided(). */
    LANE_ASK,
    /* Cut the request's bytes into `parts`, without asking the plugin; then
     * lane_decided() with LANE_SPLIT. If that is not possible: LANE_REJECTED
     * where another retry may succeed, LANE_FAILED otherwise. */
    LANE_CUT,
    /* Append the request's batch to the lane's log as it is, without a check of
     * its sequence; then lane_wrote(). A batch with a serial is refused unless
     * that gate is open in the turn that appends. */
    LANE_WRITE,
    /* Append `value` to the journal, as a record; then lane_journaled(). Apart
     * from the memo, a receipt is smaller than its batch; an entry of a note
     * has about note_bytes, or the receipts of one client. */
    LANE_JOURNAL,
    /* Send parts[index] of the request to its home, with the request's serial;
     * then lane_sent(). */
    LANE_SEND,
    /* Ask `home` for the last committed part of producer_id; then
     * lane_probed(). */
    LANE_PROBE,
    /* Answer the request. */
    LANE_ANSWER,
    /* The lane has forgotten the request. */
    LANE_RELEASE,
    /* The journal is not needed below `offset`: raise its start. */
    LANE_TRIM,
};

/* Which members count, the kind says. */
struct lane_effect {
    enum lane_effect_kind kind;
    struct lane_request *request; /* all but JOURNAL, PROBE and TRIM */
    /* ANSWER: an error; or moved, where the client learns no offset; or the
     * batch's offset in the lane's log. */
    enum err err;
    bool moved;
    int64_t offset;         /* ANSWER, TRIM */
    int64_t append_time_ms; /* ANSWER: as LogAppendTime; -1: not known */
    /* CUT: all parts of the batch; those that are stored have no runs and need
     * not be cut. SEND: the same array. The part becomes a batch with
     * producer_id and the epoch and sequence of parts[index]: they may differ
     * from those of an earlier SEND. producer_id -1: with none of the three. */
    const struct receipt_part *parts;
    int32_t parts_count;
    int32_t index;
    int64_t producer_id;      /* SEND, PROBE */
    struct receipt_home home; /* PROBE */
    uint64_t write;           /* JOURNAL: counts up by one */
    struct str value;         /* JOURNAL; CUT: the memo of the decision */
};

/* What is to be done, in order. Zero is a valid empty list. What effects point
 * to stays until the lane's next event; value until the list is cleared. */
struct lane_effects {
    struct lane_effect *list;
    uint32_t count;
    uint32_t capacity;  /* private */
    struct arena arena; /* private */
};

enum lane_verdict {
    LANE_STAYS,
    LANE_SPLIT,
    LANE_REJECTED,
    /* After LANE_CUT: the client gets err and has to take a new epoch, as if it
     * had given the batch up. Stored parts stay. */
    LANE_FAILED,
};

struct lane_decision {
    enum lane_verdict verdict;
    enum err err;       /* REJECTED: the answer, unless there is a receipt */
    int64_t generation; /* of the plugin */
    int64_t now_ms;     /* wall clock; what the client hears as append time */
    /* SPLIT, after LANE_ASK: home and runs of each part, each home once; the
     * lane copies them and sets the rest. Records in no part are dropped. The
     * place of a part here is its index in effects. */
    const struct receipt_part *parts;
    int32_t parts_count;
    struct str memo; /* copied into the receipt; may be empty */
};

/* How far a whole batch is. */
struct lane_wrote {
    enum err err;           /* it is not in the log, and will not be */
    bool is_stored;         /* below the high watermark; else only written */
    int64_t offset;         /* of its first record */
    int64_t append_time_ms; /* -1: the client's times hold */
};

/* What became of a part. Each but WRITTEN ends the sending. */
enum lane_part_result {
    LANE_PART_WRITTEN, /* in the home's log; another result follows. Optional */
    LANE_PART_STORED,  /* below the home's high watermark, now or already */
    LANE_PART_REFUSED, /* its epoch or sequence is not what the home expects */
    LANE_PART_BUSY,    /* not now: no room, no leader, another leader since it
                          was written, no connection. The home gets nothing more
                          until lane_home_ready(); then the part comes again */
    LANE_PART_DELETED, /* the home does not exist any more: counts as stored */
    LANE_PART_ENDED,   /* its transaction is over. The request waits until the
                          lane's own gate closes */
    LANE_PART_LOST,    /* the home cannot take it in this transaction: the batch
                          fails with POLICY_VIOLATION */
};

/* The result for a home's answer. serial: of the part's request. */
enum lane_part_result lane_part_result_of(enum err err, int64_t serial);

enum lane_probe_result {
    LANE_PROBE_ANSWERED,
    LANE_PROBE_BUSY, /* as LANE_PART_BUSY, or the last part is not committed */
    LANE_PROBE_UNSUPPORTED, /* the home's broker is too old to answer */
    LANE_PROBE_DELETED,
};

/* What a home knows of the parts of one client. */
struct lane_probe {
    enum lane_probe_result result;
    int16_t epoch; /* of the last part; -1: the home does not know the id */
    int32_t last_sequence;
    int64_t since_ms; /* it may have forgotten parts up to this wall time */
};

/* The gates of the lane's partition. */
struct lane_gates {
    /* The serial of the client's open gate; 0: it has none. */
    int64_t (*open_serial)(const void *arg, int64_t producer_id);
    const void *arg;
};

/* The answer to a batch whose gate has closed with markers of marker_epoch. */
static inline enum err lane_gate_error(int16_t epoch, int16_t marker_epoch)
{
    return epoch < marker_epoch ? ERR_INVALID_PRODUCER_EPOCH
                                : ERR_INVALID_TXN_STATE;
}

/* options: copied. */
struct lane *lane_open(const struct lane_options *options);
/* Frees the lane. Requests that it still has are forgotten. */
void lane_close(struct lane *lane);

/* Before the journal: the lane drops the receipts of transactions without an
 * open gate. gates: copied, and asked until lane_seeded(). Without this call,
 * no gate is open. */
void lane_seed_gates(struct lane *lane, const struct lane_gates *gates);
/* The value of a record of the journal.
 * Errors: as receipt_decode(); nothing was taken. */
MUST_USE enum err lane_seed_journal(struct lane *lane, struct str value,
                                    struct why *why);
/* A producer that the lane's log knows: a client, whose whole batches are here,
 * or an id of a lane, whose parts are. After the journal. */
void lane_seed_log(struct lane *lane, const struct producer_entry *entry);
/* All was seeded. now_ms: wall clock. */
void lane_seeded(struct lane *lane, int64_t now_ms);

/* A batch has come from a client. now_ms: wall clock.
 * Answers: OUT_OF_ORDER_SEQUENCE_NUMBER and INVALID_PRODUCER_EPOCH as Kafka,
 * INVALID_RECORD to a producer id without epoch or sequence, and to an id of a
 * lane; NOT_LEADER_OR_FOLLOWER to the first try to skip a rejected batch, and
 * to the first try of an unknown client that does not begin with sequence 0,
 * and to a new epoch until the homes have told what they have of the old one.
 * With may_retry_late, DUPLICATE_SEQUENCE_NUMBER to a batch that is older than
 * the client's last five and known to be stored. INVALID_TXN_STATE to a batch
 * without a serial whose client is in a transaction. */
void lane_arrive(struct lane *lane, struct lane_request *request,
                 int64_t now_ms, struct lane_effects *out);
/* The result of LANE_ASK and LANE_CUT; they may come in any order. */
void lane_decided(struct lane *lane, struct lane_request *request,
                  const struct lane_decision *decision,
                  struct lane_effects *out);
/* The result of LANE_WRITE: written, then stored; or stored at once; or an
 * error. */
void lane_wrote(struct lane *lane, struct lane_request *request,
                const struct lane_wrote *wrote, struct lane_effects *out);
/* The result of LANE_JOURNAL, in the order of the writes. ERR_NONE: the record
 * is below the journal's high watermark, at offset. An error holds for this
 * write and for all that the lane has asked for since: none of them is in the
 * journal, nor will be. */
void lane_journaled(struct lane *lane, uint64_t write, enum err err,
                    int64_t offset, struct lane_effects *out);
/* The result of LANE_SEND. */
void lane_sent(struct lane *lane, struct lane_request *request, int32_t index,
               enum lane_part_result result, struct lane_effects *out);
/* The result of LANE_PROBE, with that effect's producer_id and home. */
void lane_probed(struct lane *lane, int64_t producer_id,
                 struct receipt_home home, const struct lane_probe *probe,
                 struct lane_effects *out);
/* Whether a batch that came after since_ms lacks parts that only its client's
 * retry can bring, or may lack some. Asks the homes about such doubts. */
bool lane_probe_all(struct lane *lane, int64_t since_ms,
                    struct lane_effects *out);
/* A home that was busy can be tried again: it has room or a leader, or a pause
 * is over. */
void lane_home_ready(struct lane *lane, struct receipt_home home,
                     struct lane_effects *out);
/* The client went away, or its time is over and the caller has answered with
 * REQUEST_TIMED_OUT: the lane does not answer. The batch goes on, but for parts
 * whose home is busy: a retry sends them. */
void lane_leave(struct lane *lane, struct lane_request *request,
                struct lane_effects *out);
/* The client's transaction is decided, either way. Answers its waiting requests
 * with lane_gate_error(), and drops its receipts and parts. The results of
 * effects that are under way must still be reported; their requests are
 * released then. */
void lane_gate_closed(struct lane *lane, int64_t producer_id, int64_t serial,
                      int16_t marker_epoch, struct lane_effects *out);
/* Forgets expired clients, and all but the recent ones while memory is short.
 * Goes on with a note. Call it now and then. */
void lane_tick(struct lane *lane, int64_t now_ms, struct lane_effects *out);
/* The lane is led elsewhere, or ends: answers with err and releases all
 * requests. Results that are still to come must not be reported; only
 * lane_close() may follow. */
void lane_abandon(struct lane *lane, enum err err, struct lane_effects *out);

/* bytes_max are held: the caller does not read from connections that produce to
 * this lane until a LANE_RELEASE has brought it below. */
bool lane_is_full(const struct lane *lane);
/* Whether it holds so many clients that it needs lane_tick() when idle, too. */
bool lane_is_large(const struct lane *lane);
/* Aborts where an invariant does not hold. For tests. */
void lane_check(const struct lane *lane);

/* Empties the list; its memory stays. */
void lane_effects_clear(struct lane_effects *effects);
/* Frees the list. */
void lane_effects_fini(struct lane_effects *effects);

#endif
