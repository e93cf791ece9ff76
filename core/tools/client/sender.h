/* sender.h - produces records to one topic: batches, retries, each once.
 *
 * Records wait per partition until sender_flush() sends them, one request to
 * each broker. With acks=all the producer is idempotent (where the broker
 * offers it), so a batch that is sent again after a lost answer is written
 * once. */
#ifndef CLIENT_SENDER_H
#define CLIENT_SENDER_H

#include "tools/client/client.h"
#include "wire/batch.h"

struct sender;
struct transactor;

struct sender_options {
    struct str topic;  /* borrowed */
    int codec;         /* enum codec */
    int16_t acks;      /* 0, 1 or -1 */
    int32_t partition; /* -1: by key, or by turns where there is none */
    bool ignores_keys; /* all records go where sender_record.partition says */
    /* Compresses a record that is too large, harder after each refusal. */
    bool compresses_to_fit;
    /* Gets each record that is invalid or too large; these are then not errors,
     * and the other records are written. May be NULL. */
    void (*refused)(void *arg, int64_t line, struct str reason);
    void *arg;
    /* Writes in its transactions, with acks=all, and never creates the topic.
     * The client needs a route. Flush before each commit. Borrowed; NULL: none.
     */
    const struct transactor *transactor;
};

struct sender_totals {
    int64_t records; /* acknowledged (sent, with acks=0) */
    int64_t bytes;   /* of their keys and values */
};

/* Asks for the topic (which may create it) and for a producer id.
 * Errors: what client_metadata() gives; ERR_INVALID (no such partition). */
MUST_USE enum err sender_open(struct client *client,
                              const struct sender_options *options,
                              struct sender **out, struct why *why);
/* sender: NULL is accepted. */
void sender_close(struct sender *sender);
struct sender_record {
    struct batch_record record;
    int64_t line;      /* tells a refused record from others */
    int32_t partition; /* where a record without a key goes, modulo their
                          number; -1: by turns */
};

/* Copies the record. Sends all that wait when they are many. A large record is
 * sent at once and alone, so an error of its own is told by this call.
 * Errors: those of sender_flush(). */
MUST_USE enum err sender_add(struct sender *sender,
                             const struct sender_record *record,
                             struct why *why);
/* Whether compresses_to_fit can make a batch of at most this size from it. */
bool sender_can_fit(const struct batch_record *record, size_t bytes_max);
/* Sends all records that wait, and waits for the answers.
 * Errors: ERR_MESSAGE_TOO_LARGE (all were written but those that
 *         sender_refused() tells), and what is final. */
MUST_USE enum err sender_flush(struct sender *sender, struct why *why);
/* While this is set, a flush discards the waiting records. options.refused may
 * set it, if all waiting records are for one partition. */
void sender_set_discarding(struct sender *sender, bool is_discarding);
/* The records that were too large. */
struct sender_refusal {
    int64_t count;
    int64_t line;      /* of the first one */
    int64_t last_line; /* of the last record that was added */
};
struct sender_refusal sender_refused(const struct sender *sender);
/* The effect of the topic's plugins on the acknowledged records. A broker does
 * not report it with acks=0. */
struct sender_report {
    int64_t dead_letters;
    int64_t dropped;
    bool is_incomplete; /* the counts lack a batch that was sent twice */
    bool is_changed;    /* some records are not stored as they were sent */
    int64_t line;       /* of the first dead letter */
    struct why reason;
};
const struct sender_report *sender_report(const struct sender *sender);
struct sender_totals sender_totals(const struct sender *sender);
int32_t sender_partitions(const struct sender *sender);
/* -1: it is not idempotent. */
int64_t sender_producer_id(const struct sender *sender);

/* The records that one partition got: index counts from 0. False: there is no
 * such partition. */
struct sender_partition_totals {
    int32_t partition;
    int64_t first_offset; /* negative: unknown (acks=0, or records moved) */
    int64_t records;
    int64_t diverted;         /* of these: dead letters and dropped records */
    int64_t last_base_offset; /* of the last batch that got one; -1: none */
    int32_t last_epoch; /* of its leader; only a pipeline's worker learns it */
};
MUST_USE bool sender_partition_totals(const struct sender *sender,
                                      int32_t index,
                                      struct sender_partition_totals *out);

#endif
