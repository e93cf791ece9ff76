/* list_transactions.c - the ListTransactions request (api key 66).
 *
 * Clients ask every broker. Only the coordinator lists ids, and only those that
 * the caller may describe.
 *
 * There may be a million ids, so each turn handles one slice: the control loop
 * copies it, and the request's loop filters it and encodes it into a piece. The
 * answer begins with the count, so the pieces are copied into it at the end.
 *
 * Source: KIP-664, KIP-994 (duration), KIP-1152 (pattern). */
#include "wire/list_transactions.h"
#include "server/api/ask_txn.h"
#include "server/api/dispatch.h"
#include "base/regex.h"
#include "plugin/lua/watchdog.h"

enum {
    LIST_SLICE_IDS = 4096,
    LIST_SLICE_BYTES = 256 << 10, /* of ids */
    LIST_COPY_BYTES = 2 << 20,    /* of pieces, in one turn */
    LIST_PAUSE_MS = 1,
};

struct list_transactions_piece {
    struct str bytes;
    struct list node;
};

struct list_transactions {
    struct api_request *r;
    struct list_transactions_request body;
    struct list_transactions_response response;
    struct txn_read read;
    uint32_t states;       /* a bit for each wanted enum txn_state */
    struct map producers;  /* the wanted producer ids, as a set; empty: all */
    struct regex *pattern; /* NULL: none */
    int64_t now_ms;
    struct transactions_cursor cursor;
    bool has_more;
    struct arena scratch; /* has the slice */
    struct list_transactions_response_transaction_state *slice;
    size_t slice_count;
    struct list pieces;
    size_t bytes;  /* of all pieces */
    int32_t count; /* of their ids */
    struct env_timer pause;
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

/* Returns the number of bytes that it has copied. */
static size_t list_transactions_take(struct list_transactions *l,
                                     const struct transaction *it)
{
    if (!list_transactions_wants(l, &it->head)) {
        return 0;
    }
    l->slice[l->slice_count++] =
        (struct list_transactions_response_transaction_state){
            .transactional_id = arena_str(&l->scratch, it->id),
            .producer_id = it->head.producer.id,
            .transaction_state = str_of(txn_state_name(it->head.state))};
    return it->id.len;
}

/* On the control loop. */
static void list_transactions_read(struct txn_read *read,
                                   const struct state *state)
{
    const uint32_t idle_states =
        1U << TXN_EMPTY | 1U << TXN_COMPLETE_COMMIT | 1U << TXN_COMPLETE_ABORT;
    struct list_transactions *l =
        container_of(read, struct list_transactions, read);
    const struct transactions *all = &state->transactions;
    size_t room = MIN(transactions_count(all) + 1, (size_t)LIST_SLICE_IDS);
    const struct transaction *it = NULL;
    size_t bytes = 0;

    l->now_ms = env_stamp_now(loop_env(loop_current()));
    l->slice = arena_array(&l->scratch, room, sizeof(*l->slice));
    l->slice_count = 0;
    if ((l->states & idle_states) == 0 && !l->has_more &&
        all->active_count <= LIST_SLICE_IDS) {
        while ((it = transactions_next_active(all, it)) != NULL) {
            (void)list_transactions_take(l, it);
        }
        return;
    }
    for (size_t i = 0; i < room && bytes < LIST_SLICE_BYTES &&
                       (it = transactions_step(all, &l->cursor)) != NULL;
         i++) {
        bytes += list_transactions_take(l, it);
    }
    l->has_more = it != NULL;
}

/* Applies the filters that need no state, and makes a piece of the rest. */
static enum err list_transactions_encode_slice(struct list_transactions *l)
{
    struct list_transactions_piece *piece =
        ARENA_NEW(l->r->arena, struct list_transactions_piece);
    struct regex_search search = {.regex = l->pattern,
                                  .cpu_ns = watchdog_cpu_ns};
    struct writer w;

    writer_init(&w, &l->scratch, 64 * l->slice_count + 64);
    for (size_t i = 0; i < l->slice_count; i++) {
        struct str id = l->slice[i].transactional_id;
        enum regex_result result = REGEX_NO_MATCH;

        if (authorize_lists(l->r, ACL_TRANSACTIONAL_ID, id)) {
            result =
                l->pattern == NULL ? REGEX_MATCH : regex_match(&search, id);
        }
        if (result == REGEX_MATCH) {
            writer_str(&w, true, false, id);
            writer_i64(&w, l->slice[i].producer_id);
            writer_str(&w, true, false, l->slice[i].transaction_state);
            writer_uvarint(&w, 0);
            l->count++;
        } else if (result != REGEX_NO_MATCH) {
            return ERR_INVALID_REGULAR_EXPRESSION;
        }
    }
    piece->bytes = arena_str(l->r->arena, writer_output(&w));
    list_push(&l->pieces, &piece->node);
    l->bytes += piece->bytes.len;
    return ERR_NONE;
}

/* The pieces and the answer together may take half of limits.memory. */
static enum err list_transactions_check_memory(struct list_transactions *l)
{
    struct budget *budget = l->r->arena->budget;
    struct loop *loop = loop_current();

    if (l->bytes <= LIST_COPY_BYTES ||
        (l->bytes <= MIN(budget->limit_bytes / 4, (uint64_t)INT32_MAX / 2) &&
         !budget_is_over(budget))) {
        return ERR_NONE;
    }
    trace_gated(&l->r->api->gates[loop_index(loop)].slow,
                env_now_ms(loop_env(loop)), 1,
                "ListTransactions of %s is refused: its answer does not fit "
                "into limits.memory. Filter by state or pattern, or use "
                "`tidemark transaction list --all`",
                conn_peer(l->r->request->conn));
    return ERR_UNKNOWN_SERVER_ERROR;
}

static void list_transactions_pause(struct list_transactions *l,
                                    void (*then)(struct env_timer *pause))
{
    l->pause.fire = then;
    env_timer_set(loop_env(loop_current()), &l->pause, LIST_PAUSE_MS);
}

static void list_transactions_copy_pieces(struct env_timer *pause)
{
    struct list_transactions *l =
        container_of(pause, struct list_transactions, pause);
    struct writer *w = &l->r->writer;
    size_t end = writer_total(w) + LIST_COPY_BYTES;
    struct list *node;

    while ((node = list_pop(&l->pieces)) != NULL) {
        struct str bytes =
            container_of(node, struct list_transactions_piece, node)->bytes;

        writer_raw(w, bytes.ptr, bytes.len);
        if (writer_total(w) >= end) {
            list_transactions_pause(l, list_transactions_copy_pieces);
            return;
        }
    }
    writer_uvarint(w, 0);
    api_answer_end(l->r);
}

/* All versions have this layout. After an error, the pieces are dropped. */
static void list_transactions_answer(struct list_transactions *l, enum err err)
{
    const struct list_transactions_response *response = &l->response;
    size_t bytes = 256;
    struct writer *w;

    map_fini(&l->producers);
    if (err != ERR_NONE) {
        list_init(&l->pieces);
        l->bytes = 0;
        l->count = 0;
    }
    for (int32_t i = 0; i < response->unknown_state_filters_count; i++) {
        bytes += response->unknown_state_filters[i].len + 5;
    }
    w = api_answer_begin(l->r, bytes + l->bytes);
    writer_i32(w, response->throttle_time_ms);
    writer_error(w, err_wire(err));
    (void)writer_count(w, true, false, response->unknown_state_filters_count);
    for (int32_t i = 0; i < response->unknown_state_filters_count; i++) {
        writer_str(w, true, false, response->unknown_state_filters[i]);
    }
    (void)writer_count(w, true, false, l->count);
    list_transactions_copy_pieces(&l->pause);
}

static void list_transactions_read_more(struct env_timer *pause)
{
    txn_read(&container_of(pause, struct list_transactions, pause)->read);
}

static void list_transactions_done(struct txn_read *read)
{
    struct list_transactions *l =
        container_of(read, struct list_transactions, read);
    const struct api_options *options = &l->r->api->options;
    const struct image *image = controller_image(options->controller);
    enum err err = read->err;

    if (err == ERR_NONE) {
        err = list_transactions_encode_slice(l);
        err = err ? err : list_transactions_check_memory(l);
    } else if (err == ERR_NOT_COORDINATOR) {
        /* While the role moves, a short list would hide transactions. */
        err = l->has_more || image->controller_id == options->node_id ||
                      image->coordinators[0].broker_id == options->node_id
                  ? ERR_COORDINATOR_LOAD_IN_PROGRESS
                  : ERR_NONE;
    }
    arena_reset(&l->scratch);
    if (err == ERR_NONE && l->has_more) {
        list_transactions_pause(l, list_transactions_read_more);
    } else {
        list_transactions_answer(l, err);
    }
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

    if (!API_DECODE(r, list_transactions, body)) {
        return;
    }
    l->r = r;
    list_init(&l->pieces);
    list_transactions_response_init(&l->response);
    list_transactions_take_states(l);
    if (body->transactional_id_pattern.len > 0 &&
        regex_compile(body->transactional_id_pattern, r->arena, &l->pattern,
                      NULL)) {
        list_transactions_answer(l, ERR_INVALID_REGULAR_EXPRESSION);
        return;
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
