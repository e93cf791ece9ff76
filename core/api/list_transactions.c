/* list_transactions.c - the ListTransactions request (api key 66).
 *
 * Clients ask every broker. Only the coordinator lists ids, and only those that
 * the caller may describe.
 *
 * Source: KIP-664, KIP-994 (duration), KIP-1152 (pattern). */
#include "wire/list_transactions.h"
#include "api/ask_txn.h"
#include "api/dispatch.h"
#include "base/regex.h"

struct list_transactions {
    struct api_request *r;
    struct list_transactions_request body;
    struct list_transactions_response response;
    struct txn_read read;
    uint32_t states;       /* a bit for each wanted enum txn_state */
    struct map producers;  /* the wanted producer ids, as a set; empty: all */
    struct regex *pattern; /* NULL: none */
    int64_t now_ms;
};

static bool list_transactions_wants(const struct list_transactions *l,
                                    const struct txn_head *head)
{
    struct str producer = str_sub(&head->producer.id, sizeof(int64_t));

    return (l->states & 1U << head->state) != 0 &&
           (map_count(&l->producers) == 0 ||
            map_find(&l->producers, producer) != NULL) &&
           (l->body.duration_filter < 0 ||
            l->now_ms - head->started_at_ms > l->body.duration_filter);
}

/* Walks the active transactions, and then the idle ids if their states are
 * wanted: there may be a million of those. */
static const struct transaction *
list_transactions_next(const struct list_transactions *l,
                       const struct transactions *all,
                       const struct transaction *after)
{
    const uint32_t idle_states =
        1U << TXN_EMPTY | 1U << TXN_COMPLETE_COMMIT | 1U << TXN_COMPLETE_ABORT;
    const struct transaction *next;

    if (after != NULL && !txn_state_is_active(after->head.state)) {
        return transactions_next_idle(all, after);
    }
    next = transactions_next_active(all, after);
    return next == NULL && (l->states & idle_states) != 0
               ? transactions_next_idle(all, NULL)
               : next;
}

/* On the control loop. */
static void list_transactions_read(struct txn_read *read,
                                   const struct state *state)
{
    struct list_transactions *l =
        container_of(read, struct list_transactions, read);
    struct list_transactions_response *response = &l->response;
    const struct transactions *all = &state->transactions;
    const struct transaction *it = NULL;
    size_t count = 0;

    l->now_ms = env_wall_ms(loop_env(loop_current()));
    while ((it = list_transactions_next(l, all, it)) != NULL) {
        count += list_transactions_wants(l, &it->head);
    }
    response->transaction_states =
        arena_array(l->r->arena, count, sizeof(*response->transaction_states));
    while ((it = list_transactions_next(l, all, it)) != NULL) {
        if (list_transactions_wants(l, &it->head)) {
            response->transaction_states[response->transaction_states_count++] =
                (struct list_transactions_response_transaction_state){
                    .transactional_id = arena_str(l->r->arena, it->id),
                    .producer_id = it->head.producer.id,
                    .transaction_state =
                        str_of(txn_state_name(it->head.state))};
        }
    }
}

/* Applies the filters that are too slow for the control loop. */
static enum err list_transactions_filter(struct list_transactions *l)
{
    struct list_transactions_response *response = &l->response;
    int32_t kept = 0;

    for (int32_t i = 0; i < response->transaction_states_count; i++) {
        struct str id = response->transaction_states[i].transactional_id;

        if (authorize_lists(l->r, ACL_TRANSACTIONAL_ID, id) &&
            (l->pattern == NULL || regex_matches(l->pattern, id))) {
            response->transaction_states[kept++] =
                response->transaction_states[i];
        }
    }
    if (l->pattern != NULL && regex_is_spent(l->pattern)) {
        response->transaction_states_count = 0;
        return ERR_INVALID_REGULAR_EXPRESSION;
    }
    response->transaction_states_count = kept;
    return ERR_NONE;
}

static void list_transactions_answer(struct list_transactions *l, enum err err)
{
    map_fini(&l->producers);
    l->response.error_code = err_wire(err);
    list_transactions_response_encode(api_answer_begin(l->r, 256),
                                      l->r->version, &l->response);
    api_answer_end(l->r);
}

static void list_transactions_done(struct txn_read *read)
{
    struct list_transactions *l =
        container_of(read, struct list_transactions, read);
    const struct api_options *options = &l->r->api->options;
    const struct image *image = controller_image(options->controller);
    enum err err = read->err;

    if (err == ERR_NONE) {
        err = list_transactions_filter(l);
    } else if (err == ERR_NOT_COORDINATOR) {
        /* While the role moves, an empty list would hide all transactions. */
        err = image->controller_id == options->node_id ||
                      image->coordinators[0].broker_id == options->node_id
                  ? ERR_COORDINATOR_LOAD_IN_PROGRESS
                  : ERR_NONE;
    }
    list_transactions_answer(l, err);
}

static void list_transactions_take_states(struct list_transactions *l)
{
    struct list_transactions_response *response = &l->response;

    l->states = l->body.state_filters_count > 0 ? 0 : UINT32_MAX;
    response->unknown_state_filters =
        arena_array(l->r->arena, (size_t)l->body.state_filters_count,
                    sizeof(*response->unknown_state_filters));
    for (int32_t i = 0; i < l->body.state_filters_count; i++) {
        struct str name = l->body.state_filters[i];
        enum txn_state state = txn_state_of(name);

        l->states |= 1U << state;
        /* Kafka has two more states, in which no id is here. */
        if (state == TXN_STATES && !str_eq(name, STR_LIT("Dead")) &&
            !str_eq(name, STR_LIT("PrepareEpochFence"))) {
            response->unknown_state_filters
                [response->unknown_state_filters_count++] = name;
        }
    }
}

void handle_list_transactions(struct api_request *r)
{
    struct list_transactions *l = ARENA_NEW(r->arena, struct list_transactions);
    struct list_transactions_request *body = &l->body;

    list_transactions_request_init(body);
    list_transactions_request_decode(&r->body, r->arena, r->version, body);
    if (!api_decoded(r)) {
        return;
    }
    l->r = r;
    list_transactions_response_init(&l->response);
    list_transactions_take_states(l);
    if (body->transactional_id_pattern.len > 0) {
        l->pattern = regex_compile(body->transactional_id_pattern, r->arena);
        if (l->pattern == NULL) {
            list_transactions_answer(l, ERR_INVALID_REGULAR_EXPRESSION);
            return;
        }
    }
    if (!ask_txn_is_available(r)) {
        list_transactions_answer(l, ERR_NONE);
        return;
    }
    for (int32_t i = 0; i < body->producer_id_filters_count; i++) {
        (void)map_put(&l->producers,
                      str_sub(&body->producer_id_filters[i], sizeof(int64_t)),
                      l);
    }
    l->read = (struct txn_read){.txn = r->api->options.txn,
                                .read = list_transactions_read,
                                .done = list_transactions_done};
    txn_read(&l->read);
}
