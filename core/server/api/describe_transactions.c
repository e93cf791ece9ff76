/* describe_transactions.c - the DescribeTransactions request (api key 65).
 *
 * An id that is named twice is answered once. Topics that the caller may not
 * describe are left out.
 *
 * Source: KIP-664. */
#include "wire/describe_transactions.h"
#include "server/api/ask_txn.h"
#include "server/api/dispatch.h"

struct describe_transactions {
    struct api_request *r;
    struct describe_transactions_response response;
    struct txn_read read;
};

/* The partitions of one topic are neighbours. */
static void describe_transactions_add_topics(
    struct arena *arena, const struct state *state,
    const struct transaction *transaction,
    struct describe_transactions_response_transaction_state *out)
{
    size_t count = (size_t)transaction->partitions_count;
    int32_t *indexes = arena_array(arena, count, sizeof(*indexes));
    const struct topic *last = NULL;

    out->topics = arena_array(arena, count, sizeof(*out->topics));
    for (size_t i = 0; i < count; i++) {
        const struct topic *topic =
            topics_find_id(&state->topics, transaction->partitions[i].topic_id);

        if (topic == NULL) {
            continue;
        }
        if (topic != last) {
            out->topics[out->topics_count].topic =
                arena_str(arena, topic->name);
            out->topics[out->topics_count++].partitions = &indexes[i];
            last = topic;
        }
        indexes[i] = transaction->partitions[i].index;
        out->topics[out->topics_count - 1].partitions_count++;
    }
}

/* On the control loop. */
static void describe_transactions_read(struct txn_read *read,
                                       const struct state *state)
{
    struct describe_transactions *d =
        container_of(read, struct describe_transactions, read);

    for (int32_t i = 0; i < d->response.transaction_states_count; i++) {
        struct describe_transactions_response_transaction_state *out =
            &d->response.transaction_states[i];
        const struct transaction *transaction;

        if (out->error_code != 0) {
            continue;
        }
        transaction =
            transactions_find(&state->transactions, out->transactional_id);
        if (transaction == NULL) {
            out->error_code = err_wire(ERR_TRANSACTIONAL_ID_NOT_FOUND);
            continue;
        }
        out->transaction_state =
            str_of(txn_state_name(transaction->head.state));
        out->transaction_timeout_ms = transaction->head.timeout_ms;
        out->transaction_start_time_ms = transaction->head.started_at_ms;
        out->producer_id = transaction->head.producer.id;
        out->producer_epoch = transaction->head.producer.epoch;
        describe_transactions_add_topics(d->r->arena, state, transaction, out);
    }
}

static void describe_transactions_done(struct txn_read *read)
{
    struct describe_transactions *d =
        container_of(read, struct describe_transactions, read);

    for (int32_t i = 0; i < d->response.transaction_states_count; i++) {
        struct describe_transactions_response_transaction_state *out =
            &d->response.transaction_states[i];
        int32_t kept = 0;

        if (out->error_code == 0) {
            out->error_code = err_wire(read->err);
        }
        for (int32_t j = 0; j < out->topics_count; j++) {
            if (authorize_lists(d->r, ACL_TOPIC, out->topics[j].topic)) {
                out->topics[kept++] = out->topics[j];
            }
        }
        out->topics_count = kept;
    }
    API_ANSWER(d->r, describe_transactions, &d->response, 256);
}

void handle_describe_transactions(struct api_request *r)
{
    struct describe_transactions *d =
        ARENA_NEW(r->arena, struct describe_transactions);
    struct describe_transactions_response *response = &d->response;
    struct describe_transactions_request body;
    struct map seen = {0};

    if (!API_DECODE(r, describe_transactions, &body)) {
        return;
    }
    describe_transactions_response_init(response);
    response->transaction_states =
        arena_array(r->arena, (size_t)body.transactional_ids_count,
                    sizeof(*response->transaction_states));
    for (int32_t i = 0; i < body.transactional_ids_count; i++) {
        struct str id = body.transactional_ids[i];
        struct describe_transactions_response_transaction_state *out =
            &response->transaction_states[response->transaction_states_count];

        if (map_put(&seen, id, d) == NULL) {
            describe_transactions_response_transaction_state_init(out);
            out->transactional_id = id;
            out->error_code = err_wire(ask_txn_check_id(r, id));
            response->transaction_states_count++;
        }
    }
    map_fini(&seen);
    d->r = r;
    d->read = (struct txn_read){.txn = r->api->options.txn,
                                .read = describe_transactions_read,
                                .done = describe_transactions_done};
    txn_read(&d->read);
}
