/* txn_rules_core.h - Kafka's rules for one request: it gets an answer, waits,
 * or needs a step. Pure; any thread.
 *
 * Source: KIP-98, KIP-360, KIP-890. */
#ifndef TXN_TXN_RULES_CORE_H
#define TXN_TXN_RULES_CORE_H

#include "coordinator/txn/txn_request.h"

enum txn_action {
    TXN_ANSWER,
    TXN_WAIT,      /* until the ending transaction is complete */
    TXN_STORE,     /* the step; its outcome is the answer */
    TXN_STORE_WAIT /* the step; then the request is judged again */
};

struct txn_verdict {
    enum txn_action action;
    enum err err;         /* of TXN_ANSWER */
    struct txn_step step; /* without its time */
};

/* head: txn_head_none() for an unknown id. Limits and the connection rule are
 * left to the caller, as are joins of partitions that have joined already. */
struct txn_verdict txn_rules_judge(const struct txn_head *head,
                                   const struct txn_request *request);

/* A step that fits the head; one that needs a transaction opens it. */
struct txn_step txn_rules_step(const struct txn_head *head,
                               enum txn_step_kind kind, enum txn_bump bump);

#endif
