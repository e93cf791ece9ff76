/* producer_state_core.h - which batches of idempotent producers a partition
 * has seen: the last five of each, as Kafka keeps them. Of older batches it
 * remembers only the latest unbroken run of sequences.
 *
 * An id under which a lane sends a client's records on (wire/lane_id.h) is a
 * *pair* of client and lane. An unknown pair must begin with sequence 0, and
 * all up to its last known sequence counts as a duplicate. So outside a
 * transaction, a pair needs only its last batch. producer_table_core.h says
 * when pairs and clients are forgotten.
 *
 * A producer that is unknown may begin with any sequence: its state may have
 * been forgotten. But where its first batch was refused while others were in
 * flight, it is remembered with the sequence that it must come with again; of
 * that nothing is stored, for it is of no batch in the log.
 *
 * A transactional batch is a duplicate only of one in its open transaction. Of
 * a client's batches a marker keeps the last one, for the next sequence. It
 * removes a lane id.
 *
 * Invariants:
 * 1. slots hold the entries of clients and of pairs, which do not await, and of
 *    refused, which do; count of them.
 * 2. taken is in the order of producer_state_take(); undone from its end, it
 *    leaves what was there before the first.
 * 3. An entry that awaits has no batches.
 *
 * Pure. Owner loop. Source: KIP-98, KIP-360. */
#ifndef LOG_PRODUCER_STATE_CORE_H
#define LOG_PRODUCER_STATE_CORE_H

#include "storage/producer/txn_ledger_core.h"
#include "base/list.h"
#include "storage/producer/producer_memory.h"
#include "storage/producer/producers.h"
#include "storage/producer/sequence_run.h"

enum { PRODUCER_STATE_DEPTH = 5 };

struct producer_entry;
struct producer_taken;

struct producer_state {
    struct log_producers producers; /* the interface; first */
    struct txn_ledger ledger;
    struct producer_entry **slots; /* private from here on */
    uint32_t slot_count;           /* a power of two, or 0 */
    uint32_t count;
    uint32_t pairs_count;         /* of them */
    uint32_t deep_pairs_count;    /* the same */
    uint32_t charged_count;       /* the same */
    struct list clients;          /* of entries, the longest silent first */
    struct list pairs;            /* the same */
    struct list refused;          /* of those that await */
    struct producer_taken *taken; /* on their way into the log */
    uint32_t taken_count;
    uint32_t taken_capacity;
    int64_t expiration_ms;
    int64_t forgotten_ms; /* the latest seen_ms of an evicted pair; 0: none */
    /* The owner may set these three after producer_state_init(). */
    uint32_t limit;                 /* of clients; 0: none */
    struct producer_memory *memory; /* NULL: pairs count as clients */
    bool keeps_recent;              /* clients too, beyond the limit */
};

/* One batch, as it is remembered. */
struct producer_batch {
    int32_t last_sequence;
    int32_t offset_delta; /* last offset - base offset */
    int64_t last_offset;
    int64_t timestamp;
};

/* What is known of one producer. A short entry ends behind batches[0], so only
 * producer_table_copy() may copy an entry. */
struct producer_entry {
    int64_t producer_id;
    struct producer_entry *next; /* private; a search reads only these two */
    struct list node;            /* private */
    int64_t seen_ms;             /* by the broker: wall clock */
    int64_t txn_first_offset;    /* of the open transaction; -1: none */
    int32_t coordinator_epoch;   /* -1: no marker yet; ours say 0 */
    int16_t epoch;
    uint8_t count;     /* of batches */
    bool awaits : 1;   /* nothing of it is in the log: its first was refused */
    bool is_short : 1; /* private */
    bool is_charged : 1; /* private */
    union {
        struct sequence_run older; /* of this epoch, before batches[0] */
        int32_t awaited_sequence;  /* of its next batch, if it awaits */
    };
    struct producer_batch batches[PRODUCER_STATE_DEPTH]; /* oldest first */
};

/* expiration_ms: producer.id.expiration.ms. */
void producer_state_init(struct producer_state *state, int64_t expiration_ms);
void producer_state_fini(struct producer_state *state);

/* Errors: ERR_INVALID_PRODUCER_EPOCH, ERR_OUT_OF_ORDER_SEQUENCE_NUMBER,
 * ERR_INVALID_TXN_STATE. A batch without a producer id is accepted. */
MUST_USE enum err producer_state_check(const struct producer_state *state,
                                       const struct batch_header *batch,
                                       bool *duplicate, int64_t *base_offset);
/* Whether the log has the batch before the producer's last five. Its place is
 * not known: *last_offset is the highest that it can have. */
bool producer_state_has_older(const struct producer_state *state,
                              const struct batch_header *batch,
                              int64_t *last_offset);
/* The rest is as producers.h says. */
void producer_state_refuse(struct producer_state *state,
                           const struct batch_header *batch, int64_t seen_ms);
void producer_state_take(struct producer_state *state,
                         const struct batch_header *batch, int64_t seen_ms);
void producer_state_settle(struct producer_state *state, int64_t end_offset);
void producer_state_give_back(struct producer_state *state);
void producer_state_note(struct producer_state *state,
                         const struct batch_header *batch, int64_t seen_ms);
void producer_state_clear(struct producer_state *state);
/* Forgets who has no open transaction and was last seen expiration_ms ago. */
void producer_state_expire(struct producer_state *state, int64_t wall_ms);
/* Whether its owner should call producer_state_shed() now and then. */
static inline bool producer_state_is_large(const struct producer_state *state)
{
    return state->charged_count > PRODUCER_ENTRIES_FEW;
}
/* Forgets expired producers, and all but the recent ones while memory is short.
 * Its cost does not grow with the producers that stay. */
void producer_state_shed(struct producer_state *state, int64_t wall_ms);
/* NULL: nothing known. */
const struct producer_entry *
producer_state_find(const struct producer_state *state, int64_t producer_id);

/* The entry as it was before its batches at or above offset were taken; settled
 * batches stay in it. NULL: none of its batches was in the log then. */
const struct producer_entry *
producer_state_before(const struct producer_state *state,
                      const struct producer_entry *entry, int64_t offset);

/* Pairs that were last seen after this wall time are surely still known. */
int64_t producer_state_complete_since_ms(const struct producer_state *state,
                                         int64_t wall_ms);

/* Walks over all producers of which something is in the log: start with NULL;
 * NULL at the end. */
const struct producer_entry *
producer_state_next(const struct producer_state *state,
                    const struct producer_entry *entry);

/* The entry of the producer, made when there is none; it has no epoch then.
 * The entry of a pair has room for only one batch. */
struct producer_entry *producer_state_put(struct producer_state *state,
                                          int64_t producer_id);

#endif
