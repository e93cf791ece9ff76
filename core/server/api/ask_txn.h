/* ask_txn.h - what the handlers of transactions share. */
#ifndef API_ASK_TXN_H
#define API_ASK_TXN_H

#include "server/api/api.h"
#include "coordinator/txn/txn.h"

/* False until all brokers of the cluster have a version with transactions. */
bool ask_txn_is_available(const struct api_request *r);
/* Checks the request's right on a transactional id, then the id itself.
 * Errors: ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED (also while transactions
 * are not available, as every client then gives up), ERR_INVALID_REQUEST. */
MUST_USE enum err ask_txn_check_id(struct api_request *r, struct str id);
/* A request to the transaction coordinator from this connection. */
struct txn_ask ask_txn_make(const struct api_request *r, enum txn_kind kind,
                            struct str id, struct txn_producer producer,
                            void (*done)(struct txn_ask *ask));
/* Sends it. If err is an error, calls done() with that error instead. */
void ask_txn_start(struct txn_ask *ask, enum err err);
/* The answer's error code. Versions below fenced_since do not know
 * PRODUCER_FENCED, and get INVALID_PRODUCER_EPOCH (KIP-588). */
int16_t ask_txn_code(const struct api_request *r, enum err err,
                     int16_t fenced_since);

#endif
