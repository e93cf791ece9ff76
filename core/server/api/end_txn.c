/* end_txn.c - the EndTxn request (api key 26).
 *
 * It is answered when the decision is stored; the markers follow. From version
 * 5 on, each end raises the producer's epoch.
 *
 * Source: KIP-98, KIP-588, KIP-890. */
#include "wire/end_txn.h"
#include "server/api/ask_txn.h"
#include "server/api/dispatch.h"
#include "server/api/handover.h"

struct end_txn {
    struct api_request *r;
    struct txn_ask ask;
};

static void end_txn_done(struct txn_ask *ask)
{
    struct api_request *r = container_of(ask, struct end_txn, ask)->r;
    struct end_txn_response response;

    end_txn_response_init(&response);
    response.error_code = ask_txn_code(r, ask->request.err, 2);
    response.producer_id = ask->request.given.id;
    response.producer_epoch = ask->request.given.epoch;
    API_ANSWER(r, end_txn, &response, 32);
}

void handle_end_txn(struct api_request *r)
{
    struct end_txn *end = ARENA_NEW(r->arena, struct end_txn);
    struct end_txn_request body;

    if (!API_DECODE(r, end_txn, &body)) {
        return;
    }
    handover_note_end(r);
    end->r = r;
    end->ask = ask_txn_make(
        r, TXN_END, body.transactional_id,
        (struct txn_producer){body.producer_id, body.producer_epoch},
        end_txn_done);
    end->ask.request.is_v2 = r->version >= 5;
    end->ask.request.is_commit = body.committed;
    ask_txn_start(&end->ask, ask_txn_check_id(r, body.transactional_id));
}
