/* answer_order_core.h - no final error follows a retriable one.
 *
 * After a retriable error a batch may be stored or not, and only a retry with
 * the same sequence settles that. A final error for a batch behind it makes the
 * client take a new epoch first, in which its retry is a second copy; or, in
 * librdkafka, it ends the producer. So the later batch gets the same retriable
 * error, and its final error when the client repeats it.
 *
 * An error is replaced only while sequences rise. A client that repeats a batch
 * therefore gets the true error, even if it gave the earlier batch up. Pure. */
#ifndef ROUTE_ANSWER_ORDER_CORE_H
#define ROUTE_ANSWER_ORDER_CORE_H

#include "base/err.h"
#include "base/map.h"
#include "base/uuid.h"

enum {
    /* A connection remembers the errors of at least so many pairs of producer
     * and partition, and of at most twice as many. */
    ANSWER_ORDER_ENTRIES = 2048,
    /* At most so many errors in a row are replaced, for clients that never
     * repeat a batch. Others have at most five batches in flight. */
    ANSWER_ORDER_REPLACED_MAX = 16,
};

/* The state of one connection. Zero is a new connection. */
struct answer_order {
    /* Set by the caller. librdkafka counts a batch with an unknown outcome as
     * acknowledged. If its retry is then rejected, OUT_OF_ORDER_SEQUENCE_NUMBER
     * for the next batch is fatal. With this flag, that batch gets
     * NOT_LEADER_OR_FOLLOWER, and the client repeats it in its new epoch.
     * The flag also defers a sequence error that follows no other error. */
    bool is_librdkafka;

    struct map recent; /* private from here on */
    struct map older;
};

struct answer_order_batch {
    struct uuid topic;
    int32_t partition;
    int64_t producer_id; /* -1: not idempotent; its errors stay as they are */
    int32_t base_sequence;
    int16_t epoch;
    bool is_transactional;
    /* Its success proves nothing about the earlier batch, and is replaced too.
     * A lane can store a batch behind one that has failed for good. And after
     * an abort, the earlier batch may reuse the sequences of aborted records.
     */
    bool may_overtake;
};

/* Returns the error to send in place of err. Call it for each answer, in the
 * order in which the answers leave the connection. */
MUST_USE enum err answer_order_apply(struct answer_order *order,
                                     const struct answer_order_batch *batch,
                                     enum err err);
/* True if no error is remembered. The caller may then skip successes. */
bool answer_order_is_empty(const struct answer_order *order);
/* Frees all entries and leaves the state of a new connection. */
void answer_order_fini(struct answer_order *order);

#endif
