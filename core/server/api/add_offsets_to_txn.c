/* add_offsets_to_txn.c - the AddOffsetsToTxn request (api key 25).
 *
 * One broker coordinates both groups and transactions, so the group need not be
 * noted. The request only opens a transaction if none is open.
 *
 * Source: KIP-98, KIP-588. */
#include "wire/add_offsets_to_txn.h"
#include "server/api/ask_txn.h"
#include "server/api/dispatch.h"
#include "server/api/handover.h"

struct add_offsets {
    struct api_request *r;
    struct txn_ask ask;
};

static void add_offsets_done(struct txn_ask *ask)
{
    struct api_request *r = container_of(ask, struct add_offsets, ask)->r;
    struct add_offsets_to_txn_response response;

    if (ask->request.err == ERR_NONE) {
        handover_expect_offsets(r, ask->request.producer.id);
    }
    add_offsets_to_txn_response_init(&response);
    response.error_code = ask_txn_code(r, ask->request.err, 2);
    API_ANSWER(r, add_offsets_to_txn, &response, 32);
}

void handle_add_offsets_to_txn(struct api_request *r)
{
    struct add_offsets *add = ARENA_NEW(r->arena, struct add_offsets);
    struct add_offsets_to_txn_request body;
    enum err err;

    if (!API_DECODE(r, add_offsets_to_txn, &body)) {
        return;
    }
    add->r = r;
    add->ask = ask_txn_make(
        r, TXN_ADD, body.transactional_id,
        (struct txn_producer){body.producer_id, body.producer_epoch},
        add_offsets_done);
    err = ask_txn_check_id(r, body.transactional_id);
    if (err == ERR_NONE) {
        err = authorize(r, ACL_GROUP, body.group_id, NULL);
    }
    ask_txn_start(&add->ask, err);
}
