/* init_producer_id.c - the InitProducerId request (api key 22).
 *
 * An idempotent producer gets an id that nobody had, with epoch 0; one that
 * brings its id along (KIP-360, after a lost batch) gets a new one as well: a
 * fresh id fences nothing and needs nothing to be remembered.
 *
 * A transactional id keeps its producer id. Its coordinator raises the epoch,
 * which fences earlier producers, and aborts their open transaction.
 *
 * Source: KIP-98, KIP-360, KIP-588. */
#include "server/api/ask_txn.h"
#include "server/api/dispatch.h"
#include "server/api/producer_ids.h"
#include "wire/init_producer_id.h"

struct init_producer_id {
    struct api_request *r;
    struct producer_ids_take take;
    struct txn_ask ask;
};

static void init_producer_id_answer(struct api_request *r, enum err err,
                                    struct txn_producer given)
{
    struct init_producer_id_response response;

    init_producer_id_response_init(&response);
    response.error_code = ask_txn_code(r, err, 4);
    response.producer_id = err == ERR_NONE ? given.id : -1;
    response.producer_epoch = (int16_t)(err == ERR_NONE ? given.epoch : -1);
    API_ANSWER(r, init_producer_id, &response, 32);
}

static void init_producer_id_taken(struct producer_ids_take *take)
{
    struct init_producer_id *init =
        container_of(take, struct init_producer_id, take);

    /* All clients retry this error at the same broker. After
     * COORDINATOR_NOT_AVAILABLE, kafka-python 3 looks for the coordinator of a
     * transactional id that it does not have, and never recovers. Apache Kafka
     * answers the same when it has no id to give. */
    init_producer_id_answer(
        init->r,
        take->err == ERR_NONE ? ERR_NONE : ERR_COORDINATOR_LOAD_IN_PROGRESS,
        (struct txn_producer){.id = take->producer_id, .epoch = 0});
}

static void init_producer_id_asked(struct txn_ask *ask)
{
    init_producer_id_answer(container_of(ask, struct init_producer_id, ask)->r,
                            ask->request.err, ask->request.given);
}

static enum err
init_producer_id_check(struct api_request *r,
                       const struct init_producer_id_request *in)
{
    enum err err = str_is_null(in->transactional_id)
                       ? authorize_idempotence(r)
                       : ask_txn_check_id(r, in->transactional_id);

    return err == ERR_NONE &&
                   (in->producer_id == -1) != (in->producer_epoch == -1)
               ? ERR_INVALID_REQUEST
               : err;
}

void handle_init_producer_id(struct api_request *r)
{
    struct init_producer_id *init =
        ARENA_NEW(r->arena, struct init_producer_id);
    struct init_producer_id_request body;
    enum err err;

    if (!API_DECODE(r, init_producer_id, &body)) {
        return;
    }
    init->r = r;
    err = init_producer_id_check(r, &body);
    if (err != ERR_NONE) {
        init_producer_id_answer(r, err, TXN_NO_PRODUCER);
    } else if (str_is_null(body.transactional_id)) {
        init->take.ids = r->api->producer_ids;
        init->take.done = init_producer_id_taken;
        producer_ids_take(&init->take);
    } else {
        init->ask = ask_txn_make(
            r, TXN_INIT, body.transactional_id,
            (struct txn_producer){body.producer_id, body.producer_epoch},
            init_producer_id_asked);
        init->ask.request.timeout_ms = body.transaction_timeout_ms;
        txn_ask(&init->ask);
    }
}
