/* receiver.h - fetches records of one topic.
 *
 * A list of partitions, each with a position and perhaps an end; every poll
 * asks their leaders once and hands the records on, in order within a
 * partition. Leaders that move are followed.
 *
 * It reads committed records only, and waits at an open transaction; it reports
 * a long wait. An end that must not wait comes from PLACE_STABLE_END. */
#ifndef CLIENT_RECEIVER_H
#define CLIENT_RECEIVER_H

#include "cluster/replica/holdup_core.h"
#include "tools/client/client.h"
#include "tools/client/isolation_core.h"
#include "wire/batch.h"

enum { RECEIVER_NO_END = -1 };

struct receiver_partition {
    int32_t index;
    int32_t leader;
    int64_t position; /* of the next record */
    int64_t end;      /* stops before it; RECEIVER_NO_END: never */
    /* Out, of the last answer: when its request was sent (client_now_ms()), and
     * the partition's two ends. */
    int64_t asked_ms;
    int64_t high_watermark;
    int64_t stable_end;
    int64_t missed; /* out: offsets that were deleted before they were read */
    /* With checks_epochs. No record before the position has a higher leader
     * epoch than this; -1: unknown. */
    int32_t epoch;
    /* Out: the log was cut below the position, and has no new record yet. */
    bool is_cut;
    int32_t cut_epoch;
    int64_t cut_offset;
    int64_t lost; /* out: how far the position went back, to cut_offset */
    /* Private: since when a transaction or a failure holds it; 0: none does. */
    int64_t held_since_ms;
    /* Out: all missed offsets lie between these, since the caller has set
     * gap_end to 0. */
    int64_t gap_first;
    int64_t gap_end;
    struct holdup holdup; /* out, of the last answer; only a worker is told */
    /* Out: the store of tiered storage has failed for it, or takes long. */
    bool lacks_store;
    int64_t store_since_ms; /* private: since when it waits; 0: it does not */
};

struct receiver_record {
    int32_t partition;
    int64_t offset;
    int64_t timestamp_ms;
    int64_t producer_id; /* -1: none */
    const struct record *record;
    const struct batch_header *batch; /* set only by a receiver */
};

/* False: enough; nothing more is handed on, and the record counts as taken. */
typedef bool (*receiver_cb)(void *arg, const struct receiver_record *record);

struct receiver {
    struct client *client; /* borrowed, as are topic and partitions */
    struct str topic;
    struct receiver_partition *partitions;
    int32_t partition_count;
    bool reads_uncommitted;  /* also open and aborted transactions */
    bool checks_epochs;      /* a log that was cut is read again from the cut */
    bool outlasts_store;     /* it waits for the store silently, without end */
    int32_t partition_bytes; /* of one fetch; 0: 1 MiB */
    receiver_cb take;
    /* Gets the header of each marker and aborted batch. May be NULL. */
    void (*skip)(void *arg, int32_t partition,
                 const struct batch_header *batch);
    void *arg;
    int64_t fetched_bytes; /* out: of all batches that have come */
    int64_t answers;       /* out: how many have come */
    /* private from here on */
    struct receiver_fetch *fetches; /* of receiver_follow() */
    bool enough;
    bool told_held;
    bool told_store;
    bool stale;       /* a leader has moved */
    enum err failed;  /* of the present round of receiver_follow() */
    enum err refused; /* a retriable error of a leader, in the last poll */
    int64_t failing_since_ms;
};

/* One round. wait_ms: how long the brokers may wait for more.
 * Errors: ERR_CANCELLED, and what is final. While a broker cannot be reached,
 *         or refuses with a retriable error, polls succeed for a minute. */
MUST_USE enum err receiver_poll(struct receiver *receiver, int wait_ms,
                                struct why *why);
/* The same for receivers of a client with a route, which read without end. Each
 * keeps a fetch waiting at each leader, so a quiet leader delays no other. It
 * returns after the first answers, a signal, or return_ms. After take() has had
 * enough, the next call goes on there. receiver_fini() must follow. */
MUST_USE enum err receiver_follow(struct receiver *receivers, int32_t count,
                                  int wait_ms, int return_ms, struct why *why);
void receiver_fini(struct receiver *receiver);
/* Hands on the batches of a partition's answer; the last may be cut off. */
MUST_USE enum err receiver_records(struct receiver *receiver,
                                   struct receiver_partition *part,
                                   const struct wire_records *records,
                                   struct isolation *isolation,
                                   struct why *why);
/* Whether all partitions have come to their ends, or it was enough. */
bool receiver_is_done(const struct receiver *receiver);

#endif
