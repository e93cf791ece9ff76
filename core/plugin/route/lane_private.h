/* lane_private.h - the state of a lane, as its files share it.
 *
 *   lane_core.c          requests: they arrive, are decided about, leave
 *   lane_answer_core.c   when a request is answered and released
 *   lane_client_core.c   clients: whose turn it is, and what is taken back
 *   lane_admit_core.c    which clients and batches are let in or forgotten
 *   lane_part_core.c     parts on the way to their homes
 *   lane_probe_core.c    asks homes about the parts of an earlier leader
 *   lane_resend_core.c   batches that come again in a new epoch
 *   lane_journal_core.c  writes of the journal; notes
 *   lane_txn_core.c      the transaction of a client begins and ends
 *   lane_seed_core.c     recovery
 *   lane_effects_core.c  the list of effects
 *   lane_check_core.c    what holds in every state */
#ifndef ROUTE_LANE_PRIVATE_H
#define ROUTE_LANE_PRIVATE_H

#include "base/heap.h"
#include "base/map.h"
#include "plugin/route/lane_core.h"

enum { LANE_DEPTH = 5 }; /* batches that are remembered of a client, as Kafka */

/* How far a batch is. */
enum lane_phase {
    LANE_ARRIVING, /* the plugin decides */
    LANE_READY,    /* it has; the batch waits for its turn */
    LANE_WRITING,  /* to the log, or its receipt to the journal */
    LANE_KNOWN,    /* in the log, or its receipt is on disk */
};

enum lane_part_state {
    LANE_PART_IDLE, /* nobody sends it: it is missing, or after a recovery
                       perhaps at its home */
    LANE_PART_HELD, /* until its receipt, or a restart, is on disk */
    LANE_PART_QUEUED,
    LANE_PART_SENT,
    LANE_PART_THERE, /* written, not stored */
    LANE_PART_DONE,
};

/* Why an IDLE part counts as stored, until the client repeats its batch. */
enum lane_presumed {
    LANE_PRESUMED_NOT,
    LANE_PRESUMED_UNASKED,   /* the home cannot tell; no restart passes it */
    LANE_PRESUMED_FORGOTTEN, /* by its home or client, or the home is gone */
};

struct lane_part {
    struct heap_node node; /* in its home's queue while QUEUED */
    struct lane_batch *batch;
    int32_t index;
    enum lane_part_state state;
    enum lane_presumed presumed;
    bool is_missing;    /* IDLE, and the home does not have it for certain */
    bool was_refused;   /* in a transaction, behind stored parts */
    int64_t order;      /* of sending */
    int16_t sent_epoch; /* the numbers of the last SEND */
    int32_t sent_sequence;
};

struct lane_batch {
    struct list node;           /* in client->arriving or client->batches */
    struct list asked;          /* in lane->asked */
    struct lane_client *client; /* NULL: no producer id, taken back, dropped */
    int16_t epoch;
    int32_t base_sequence;
    int32_t count;
    uint32_t records_crc; /* as in its request; 0: unknown */
    enum lane_phase phase;
    bool is_split;
    bool is_stored;    /* whole, or all of its parts */
    bool is_promised;  /* a client was told that it is, when it was written */
    bool is_inherited; /* from the log or the journal of an earlier leader */
    bool is_doubted;   /* only a probe tells whether an IDLE part is stored */
    bool is_resent; /* it has the missing parts of an earlier epoch's batch */
    bool was_repeated;  /* this lane has seen a retry */
    bool has_failed;    /* its last retry ended with LANE_FAILED */
    bool is_cutting;    /* for a retry */
    bool is_decided;    /* stands in lane->asked behind one that is not */
    bool is_taken_back; /* waits in lane->asked to be forgotten */
    int32_t retries;    /* since the last retry of an earlier batch */
    enum lane_verdict verdict;
    enum err err;
    int64_t offset;
    int64_t append_time_ms;
    int64_t generation;
    struct lane_request *source; /* whose bytes are in use; NULL: nobody's */
    struct list waiting;         /* requests to be answered */
    struct receipt_part *parts;  /* in one block with states and runs */
    struct lane_part *states;
    int32_t parts_count;
    int32_t missing;  /* parts that are */
    int32_t holes;    /* of these, as counted in client->holes */
    int32_t presumed; /* parts that are */
    int32_t moving;   /* parts that are HELD, QUEUED or SENT */
    int32_t there;    /* parts that are */
    int32_t done;     /* parts that are */
    char *memo;       /* until all parts are stored */
    size_t memo_bytes;
};

enum lane_probe_state {
    LANE_PROBE_NONE,
    LANE_PROBE_UNDER_WAY,
    LANE_PROBE_OUTDATED, /* under way, but older than the last request */
};

/* How parts are numbered for a home. */
struct lane_stream {
    struct receipt_stream now;
    bool is_restarting; /* that is on its way to the journal */
    enum lane_probe_state probe;
};

/* Whether a client may go on behind its last batch, which was rejected. */
enum lane_skip {
    LANE_SKIP_NONE,
    LANE_SKIP_POSSIBLE,
    LANE_SKIP_TRIED,
};

struct lane_client {
    int64_t id;
    int16_t epoch; /* -1: none yet */
    int32_t next_sequence;
    int64_t serial; /* of its open gate and of all its batches; 0: none */
    /* Of this epoch and transaction; nothing in it is presumed. */
    struct sequence_run stored;
    enum lane_skip skip;
    int32_t skip_to;   /* the sequence behind the rejected batch */
    uint32_t skip_crc; /* of the batch that has tried */
    /* The client was unknown and did not begin with sequence 0. No batch of it
     * is accepted yet; next_sequence is the lowest that it has tried. */
    bool is_resuming;
    bool is_wary;       /* its last request had follows_refusal */
    int32_t last_tried; /* the sequence of its last request, while it resumes */
    int16_t part_epoch; /* the highest in use */
    bool has_parts;     /* homes may remember its id */
    int64_t seen_ms;
    struct list arriving; /* batches ARRIVING and READY, in order */
    struct list batches;  /* those that came further, before them in order */
    int32_t batches_count;
    struct list resends; /* batches of earlier epochs that may come again */
    int32_t resends_count;
    int64_t resends_end; /* they come before this sequence, or never */
    int32_t live;        /* batches that have a source */
    int32_t cutting;     /* batches that are; these five make invariant 2 */
    int32_t receipts_writing;
    int32_t wholes_unstored;
    int32_t wholes_writing;
    int32_t own_parts; /* for the lane itself, not in its log yet */
    int32_t holes;     /* parts of this epoch that are missing; no retry of
                          their batches is under way */
    struct lane_stream *streams; /* by home */
    int32_t streams_count;
    int32_t streams_capacity;
    int32_t pairs;    /* the most streams that it has had */
    struct list idle; /* in lane->idle while live and serial are 0 */
    struct list note; /* in lane->noted or lane->unnoted */
};

struct lane_home {
    struct receipt_home home;
    struct heap queue; /* of parts, by order; empty unless it is busy */
    bool is_busy;
    bool owes_probes; /* a request waits until the home can be asked */
};

/* On its way to the journal: a receipt, a restart or an entry of a note. */
struct lane_journal_write {
    struct list node;
    uint64_t number;
    int64_t client_id;        /* receipt, restart */
    struct lane_batch *batch; /* receipt */
    bool is_dropped;          /* a receipt whose transaction has ended */
    bool is_note;
    bool is_first; /* of the note's */
    bool is_last;
    struct receipt_restart restart;
};

struct lane {
    struct lane_options options;
    struct lane_gates gates; /* until lane_seeded() */
    int64_t now_ms;
    struct map clients; /* by id */
    int64_t pairs;      /* of all clients */
    struct list idle;   /* clients, the longest silent first */
    struct map homes;   /* that were busy or probed, by struct receipt_home */
    struct list asked[LANE_QUEUES]; /* batches, in the order of the lane */
    struct list plain;              /* batches without a client */
    struct list requests;           /* all that were not released */
    uint64_t bytes;                 /* of them */
    int64_t order;                  /* of the next part */
    struct list writes;             /* to the journal */
    uint64_t next_write;
    int16_t first_epoch;    /* for parts of a client that is not known */
    uint64_t journal_bytes; /* since the last note began */
    uint64_t note_bytes;    /* of the last note */
    int64_t note_offset;    /* of its first entry */
    int32_t note_index;     /* of the next entry */
    bool is_noting;
    bool note_writing;
    struct list noted; /* clients */
    struct list unnoted;
};

/* How far a is behind b; sequences run in a circle. */
static inline int32_t lane_distance(int32_t a, int32_t b)
{
    return (int32_t)(((uint32_t)a - (uint32_t)b) & INT32_MAX);
}

/* Whether a comes before b. */
static inline bool lane_is_before(int32_t a, int32_t b)
{
    return a != b && lane_distance(b, a) < (1 << 30);
}

/* Epochs of parts run in a circle, too. */
static inline int16_t lane_epoch_next(int16_t epoch)
{
    return (int16_t)((epoch + 1) & INT16_MAX);
}

/* Whether a is newer than b. */
static inline bool lane_epoch_is_after(int16_t a, int16_t b)
{
    return a != b && ((a - b) & INT16_MAX) < (1 << 14);
}

/* Whether the batch belongs to an open transaction. */
static inline bool lane_batch_is_in_txn(const struct lane_batch *batch)
{
    return batch->client != NULL && batch->client->serial != 0;
}

/* No client retries for so long, and homes have forgotten the batch's parts.
 * They never forget those of an open transaction. */
static inline bool lane_batch_is_expired(const struct lane *lane,
                                         const struct lane_batch *batch)
{
    return !lane_batch_is_in_txn(batch) &&
           batch->append_time_ms <= lane->now_ms - lane->options.expiration_ms;
}

/* From its place in client->arriving, client->batches or lane->plain. */
static inline struct lane_batch *lane_batch_of(struct list *node)
{
    return container_of(node, struct lane_batch, node);
}

/* lane_answer_core.c */
/* Answers one request. */
void lane_answer(struct lane *lane, struct lane_request *request, enum err err,
                 struct lane_effects *out);
/* Answers all requests that wait for the batch. */
void lane_answer_all(struct lane *lane, struct lane_batch *batch, enum err err,
                     struct lane_effects *out);
/* Answers and releases the client's requests whose turn it is. */
void lane_answer_client(struct lane *lane, struct lane_client *client,
                        struct lane_effects *out);
/* Ends the wait of the client's retries, if one of its begun batches needs a
 * home that takes no writes. lane_client_follow() must come next. */
void lane_answer_blocked_retries(struct lane *lane, struct lane_client *client,
                                 struct lane_effects *out);
/* After a change of the batch: lane_client_follow(), or the same for a batch
 * without a producer id. The batch may be gone. */
void lane_batch_follow(struct lane *lane, struct lane_batch *batch,
                       struct lane_effects *out);
/* Whether later batches may succeed: the batch is stored, counts as stored, or
 * its client was told that it has failed. */
bool lane_batch_is_settled(const struct lane_batch *batch);
/* The request waits no more. Its bytes may still be in use. */
void lane_unwait(struct lane *lane, struct lane_request *request,
                 struct lane_effects *out);
/* Forgets the request. */
void lane_release(struct lane *lane, struct lane_request *request,
                  struct lane_effects *out);
/* Nobody uses the bytes of the batch any more. */
void lane_release_source(struct lane *lane, struct lane_batch *batch,
                         struct lane_effects *out);
/* The request's bytes are the batch's. */
void lane_set_source(struct lane_batch *batch, struct lane_request *request);

/* lane_client_core.c */
struct lane_client *lane_client_find(const struct lane *lane, int64_t id);
struct lane_client *lane_client_add(struct lane *lane, int64_t id);
void lane_client_forget(struct lane *lane, struct lane_client *client);
/* After a change of live or serial: the client is in lane->idle, as the newest,
 * if it may be forgotten. */
void lane_client_file(struct lane *lane, struct lane_client *client);
/* The client has a newer epoch: its sequences begin at 0. */
void lane_client_begin(struct lane *lane, struct lane_client *client,
                       int16_t epoch, struct lane_effects *out);
/* The client's next parts count from 0 for each home. */
void lane_client_begin_parts(struct lane_client *client);
/* Cancels the batches that have not had their turn and lie behind `after`. */
void lane_client_cancel_behind(struct lane *lane, struct lane_client *client,
                               const struct list *after, enum err err,
                               struct lane_effects *out);
/* After any change of the client: answers requests, forgets old batches, asks
 * homes, and writes the batches whose turn it is. Batches may be gone. */
void lane_client_follow(struct lane *lane, struct lane_client *client,
                        struct lane_effects *out);
/* The batch gives its place back; so do those behind it. */
void lane_client_take_back(struct lane *lane, struct lane_batch *batch,
                           enum err err, struct lane_effects *out);
/* Frees the parts of a stored batch without a source. A retry needs only its
 * sequences. */
void lane_batch_drop_parts(struct lane_batch *batch);
/* Forgets all but the last LANE_DEPTH batches. */
void lane_client_trim(struct lane_client *client);
/* Forgets batches from a sequence on; nobody uses them. */
void lane_client_drop_from(struct lane_client *client, int32_t sequence);
void lane_batch_free(struct lane_batch *batch);
/* Replaces the memo with a copy of this one. */
void lane_batch_set_memo(struct lane_batch *batch, struct str memo);
/* NULL: none. */
struct lane_stream *lane_stream_find(const struct lane_client *client,
                                     struct receipt_home home);
/* Made with the client's epoch for parts when there is none. */
struct lane_stream *lane_stream_put(struct lane *lane,
                                    struct lane_client *client,
                                    struct receipt_home home);

/* lane_admit_core.c */
/* Counts clients and pairs that come, or with negative numbers, go. */
void lane_admit_charge(struct lane *lane, int64_t clients, int64_t pairs);
/* Forgets the clients that have expired, and those that are not recent while
 * the lane has too many or memory is short. */
void lane_admit_shed(struct lane *lane);
/* Makes room for the unknown client of a request. Sets its obstacle.
 * Errors: ERR_NOT_LEADER_OR_FOLLOWER. */
MUST_USE enum err lane_admit_client(struct lane *lane,
                                    struct lane_request *request);
/* A home that takes no writes, and that one of the client's begun batches still
 * needs; NULL: none. */
const struct receipt_home *
lane_admit_closed_for(const struct lane *lane,
                      const struct lane_client *client);
/* Whether a decided batch may be written now. Sets the obstacle of its source.
 * Errors: ERR_NOT_ENOUGH_REPLICAS, ERR_NOT_LEADER_OR_FOLLOWER. */
MUST_USE enum err lane_admit_batch(const struct lane *lane,
                                   const struct lane_batch *batch);

/* lane_part_core.c */
/* Copies the parts, all IDLE or DONE. */
void lane_parts_set(struct lane_batch *batch, const struct receipt_part *parts,
                    int32_t count);
/* Numbers the parts of a new batch, and holds them. */
void lane_parts_number(struct lane *lane, struct lane_batch *batch);
/* The opposite; no later numbers are in use. */
void lane_parts_unnumber(struct lane *lane, struct lane_batch *batch);
/* Sends all parts that are IDLE or HELD, where nothing holds them. */
void lane_parts_go(struct lane *lane, struct lane_batch *batch,
                   struct lane_effects *out);
/* Somebody does not wait any more: gives up parts that wait for a busy home, if
 * nobody else does. */
void lane_parts_leave(struct lane *lane, struct lane_batch *batch);
/* Gives up all parts that are held or queued. */
void lane_parts_withdraw(struct lane *lane, struct lane_batch *batch);
/* Brings client->holes up to date, after the batch has changed. */
void lane_parts_count_holes(struct lane_batch *batch);
/* The part is at its home, on disk. */
void lane_part_finish(struct lane *lane, struct lane_part *part);
/* The home does not have the part, and nobody sends it. */
void lane_part_miss(struct lane *lane, struct lane_part *part);
/* Nobody sends the part. The retry of an inherited batch may be a late copy of
 * one that an earlier leader has acknowledged, so its part is probed first. */
void lane_part_give_up(struct lane *lane, struct lane_part *part);
/* Sets what is presumed of an IDLE part. With LANE_PRESUMED_NOT it is unknown
 * whether the home has it. */
void lane_part_presume(struct lane *lane, struct lane_part *part,
                       enum lane_presumed presumed);
/* The batch's part with the home and the epoch of `other`; NULL: none. */
struct lane_part *lane_part_beside(const struct lane_batch *batch,
                                   const struct receipt_part *other);
/* Finds the home, or adds it. */
struct lane_home *lane_home_put(struct lane *lane, struct receipt_home home);
/* Whether it is a part for the lane itself. */
bool lane_part_is_own(const struct lane *lane, const struct lane_part *part);
/* Numbers parts as the restart says. */
void lane_stream_restart(struct lane *lane, struct lane_client *client,
                         const struct receipt_restart *restart);
/* The restart is on disk, or could not be written. */
void lane_stream_restarted(struct lane *lane, struct lane_client *client,
                           const struct receipt_restart *restart, bool is_ok,
                           struct lane_effects *out);

/* lane_probe_core.c */
/* The request has arrived. Inherited parts before it that were missing become
 * unknown again. */
void lane_probe_again(struct lane *lane, struct lane_client *client,
                      const struct lane_request *request);
/* A retry of the batch has arrived. Gives up earlier batches that the client
 * does not repeat any more. */
void lane_probe_count_retry(struct lane *lane, struct lane_batch *batch);
/* Asks about the unknown parts that hold up a request of the client. */
void lane_probe_client(struct lane *lane, struct lane_client *client,
                       struct lane_effects *out);
/* Asks about the unknown parts of one batch. */
void lane_probe_batch(struct lane *lane, const struct lane_batch *batch,
                      struct lane_effects *out);
/* The home is not busy any more: sends the probes that waited for it. */
void lane_probe_resume(struct lane *lane, struct lane_home *home,
                       struct lane_effects *out);

/* lane_resend_core.c */
/* The request would begin a new epoch. Keeps the batches that may come again.
 * Errors: ERR_NOT_LEADER_OR_FOLLOWER (the lane does not know yet which of their
 *         parts are stored). */
MUST_USE enum err lane_resend_prepare(struct lane *lane,
                                      struct lane_client *client,
                                      const struct lane_request *request,
                                      struct lane_effects *out);
/* The new epoch begins. Sets for how long the kept batches are expected. */
void lane_resend_begin(struct lane_client *client);
/* Keeps a copy of the batch without its stored parts. */
void lane_resend_keep(struct lane_client *client,
                      const struct lane_batch *batch);
/* Takes the kept batch that has the records of a new request; NULL: none. */
struct lane_batch *lane_resend_take(struct lane_client *client,
                                    const struct lane_request *request);
void lane_resend_forget(struct lane_client *client);

/* lane_txn_core.c */
/* Drops all batches of the client, and answers their requests with err. Its
 * next batches belong to `serial`, which may be 0. */
void lane_txn_switch(struct lane *lane, struct lane_client *client,
                     int64_t serial, enum err err, struct lane_effects *out);
/* A request with this serial has arrived.
 * Errors: ERR_INVALID_TXN_STATE (it has none, but the client has). */
MUST_USE enum err lane_txn_enter(struct lane *lane, struct lane_client *client,
                                 int64_t serial, struct lane_effects *out);

/* lane_journal_core.c */
void lane_journal_receipt(struct lane *lane, struct lane_batch *batch,
                          struct lane_effects *out);
void lane_journal_restart(struct lane *lane,
                          const struct receipt_restart *restart,
                          struct lane_effects *out);
/* Writes the next entry of a note, if one is due. */
void lane_journal_note(struct lane *lane, struct lane_effects *out);

/* lane_effects_core.c */
/* One more effect, to be filled in; holds until the next. */
struct lane_effect *lane_effect(struct lane_effects *out,
                                enum lane_effect_kind kind,
                                struct lane_request *request);

#endif
