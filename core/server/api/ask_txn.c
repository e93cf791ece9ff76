/* ask_txn.c - see ask_txn.h. */
#include "server/api/ask_txn.h"

#include "server/api/authorize.h"
#include "io/net/conn_login.h"

bool ask_txn_is_available(const struct api_request *r)
{
    return controller_image(r->api->options.controller)->feature_level >=
           STATE_SCHEMA_OF_FEATURES;
}

enum err ask_txn_check_id(struct api_request *r, struct str id)
{
    enum err err = authorize(r, ACL_TRANSACTIONAL_ID, id, NULL);

    if (err != ERR_NONE) {
        return err;
    }
    if (id.len == 0) {
        return ERR_INVALID_REQUEST;
    }
    return ask_txn_is_available(r) ? ERR_NONE
                                   : ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
}

struct txn_ask ask_txn_make(const struct api_request *r, enum txn_kind kind,
                            struct str id, struct txn_producer producer,
                            void (*done)(struct txn_ask *ask))
{
    const struct conn *conn = r->request->conn;
    /* kafkajs gives no name. It never repeats an EndTxn, so the coordinator
     * must not ask it to. */
    bool repeats = conn_software(conn).len > 0;

    return (struct txn_ask){
        .txn = r->api->options.txn,
        .request = {.kind = kind,
                    .id = id,
                    .producer = producer,
                    .connection = repeats ? conn_id(conn) : 0},
        .done = done};
}

void ask_txn_start(struct txn_ask *ask, enum err err)
{
    if (err == ERR_NONE) {
        txn_ask(ask);
        return;
    }
    ask->request.err = err;
    ask->request.given = TXN_NO_PRODUCER;
    ask->done(ask);
}

int16_t ask_txn_code(const struct api_request *r, enum err err,
                     int16_t fenced_since)
{
    return err_wire(err == ERR_PRODUCER_FENCED && r->version < fenced_since
                        ? ERR_INVALID_PRODUCER_EPOCH
                        : err);
}
