/* produce_private.h - a Produce request, as its files share it. */
#ifndef API_PRODUCE_PRIVATE_H
#define API_PRODUCE_PRIVATE_H

#include "server/api/dispatch.h"
#include "server/api/lookup.h"
#include "cluster/replica/gate.h"
#include "plugin/route/route.h"
#include "wire/produce.h"
#include "wire/validate.h"

/* What a partition needs beside, where a plugin distributes its records. */
struct produce_lane {
    struct produce_part *part;
    struct route_append append;
    struct arena unpacked;  /* the records */
    struct refusal refusal; /* in the request's arena */
    bool needs_check;       /* as in struct route_append */
};

/* One partition of the request. */
struct produce_part {
    struct produce *produce;
    const struct produce_request_topic *topic;
    const struct produce_request_partition *in;
    struct replica_append append;
    struct produce_lane *lane; /* NULL: its records stay */
    struct validate_result checked;
    enum err err;
    bool is_late_retry;     /* a success without an offset */
    int64_t append_time_ms; /* -1: the topic keeps the producer's time */
    /* Of a transactional batch, when it arrived. */
    struct uuid topic_id;
    int32_t leader_epoch;
};

struct produce {
    struct api_request *r;
    struct produce_request body;
    struct produce_part *parts;
    uint32_t part_count;
    uint32_t pending;
    int32_t throttle_ms;
    bool has_refused_first; /* a producer's batch with sequence 0 */
    /* Of its transactional batches; NULL: none has passed the checks. */
    struct gate_request *gate_request;
    const struct batch_header *txn_batch; /* the first of them */
};

/* produce.c */
/* The code that clients get for an error. */
int16_t produce_wire_err(enum err err);
/* Whether any partition of the request has an error. */
bool produce_has_failed(const struct produce *p);

/* produce_txn.c */
/* Checks a valid transactional batch, and adds its partition to the request's
 * Join. Sets the part's text on an error. */
MUST_USE enum err produce_txn_check(struct produce_part *part,
                                    const struct lookup_partition *found);
/* Gives a transactional batch that its partition has refused the code and the
 * text for the client. */
void produce_txn_explain(struct produce_part *part);

/* produce_duplicate.c */

/* For a transactional batch that its partition has found to be a duplicate.
 * Calls done, perhaps at once: with err if the batch is a retry, otherwise with
 * ERR_NOT_LEADER_OR_FOLLOWER or ERR_OUT_OF_ORDER_SEQUENCE_NUMBER. */
void produce_duplicate_confirm(struct produce_part *part, enum err err,
                               void (*done)(struct produce_part *part,
                                            enum err err));

/* produce_order.c */
/* Call it whenever a part fails. Remembers a refused first batch. */
void produce_order_note(struct produce_part *part);
/* Whether the first batch of the part's producer was refused, and the client
 * may have sent this one before it learned of that. */
bool produce_order_follows_refusal(const struct produce_part *part);
/* The step that adapts errors to the connection's earlier answers. */
enum flow_verdict produce_order(struct flow *flow);
/* The request is about to be answered. */
void produce_order_end(struct produce *p);

#endif
