/* produce_order.c - what the earlier batches of a connection mean for a later
 * one.
 *
 * Errors are adapted as plugin/route/answer_order_core.h says. Besides, a
 * partition lets an unknown producer begin with any sequence. So after a
 * refused first batch it would take the second, whose success librdkafka counts
 * for both. */
#include "server/api/produce_private.h"

#include "base/mem.h"
#include "plugin/route/answer_order_core.h"

enum {
    /* After a refusal is sent, older batches may arrive for so long. */
    PRODUCE_ORDER_WARY_MS = 1000,
    /* With so many refused first batches, all producers count as refused. */
    PRODUCE_ORDER_REFUSED_MAX = 4096,
};

/* The state of a connection that has had an error. */
struct produce_order {
    struct answer_order answers;
    struct map refused; /* a set of struct produce_order_key */
    uint32_t refusing;  /* requests with has_refused_first, not yet answered */
    int64_t wary_until_ms;
};

/* Has no padding: its bytes are the key of a map. */
struct produce_order_key {
    struct uuid topic;
    int64_t partition;
    int64_t producer_id;
};

static void produce_order_free(void *state)
{
    struct produce_order *order = state;

    answer_order_fini(&order->answers);
    map_fini(&order->refused);
    mem_free(order);
}

static struct produce_order *produce_order_find_or_create(struct conn *conn)
{
    struct produce_order *order = conn_state(conn);

    if (order == NULL) {
        order = MEM_NEW(struct produce_order);
        order->answers.is_librdkafka = conn_mark(conn) == API_CLIENT_LIBRDKAFKA;
        conn_set_state(conn, order, produce_order_free);
    }
    return order;
}

/* As in struct answer_order_batch. Of the clients that reuse sequences after an
 * abort, only librdkafka has several batches in flight. */
static bool produce_order_may_overtake(const struct produce_part *part)
{
    const struct produce *p = part->produce;

    return part->lane != NULL ||
           (p->gate_request != NULL &&
            conn_mark(p->r->request->conn) == API_CLIENT_LIBRDKAFKA);
}

/* Reads the header again, as the batch may have failed before it was checked.
 * This broker may not know the topic yet, so a hash of its name stands in for
 * the id in requests that have none. False: the batch has no header. */
static bool produce_order_describe(const struct produce_part *part,
                                   struct answer_order_batch *out)
{
    const struct wire_records *records = &part->in->records;
    struct batch_header header;

    if (batch_header_parse(records->ptr, (size_t)MAX(records->bytes, 0),
                           &header) != ERR_NONE) {
        return false;
    }
    *out = (struct answer_order_batch){
        .topic = part->topic->topic_id,
        .partition = part->in->index,
        .producer_id = header.producer_id,
        .epoch = header.producer_epoch,
        .base_sequence = header.base_sequence,
        .is_transactional = (header.attributes & BATCH_TRANSACTIONAL) != 0,
        .may_overtake = produce_order_may_overtake(part)};
    if (part->produce->r->version < 13) {
        uint64_t hash = map_hash(part->topic->name);

        memcpy(out->topic.bytes, &hash, sizeof(hash));
    }
    return true;
}

/* --- refused first batches --- */

static int64_t produce_order_now_ms(const struct conn *conn)
{
    return env_now_ms(loop_env(conn_loop(conn)));
}

static bool produce_order_is_wary(const struct produce_order *order,
                                  const struct conn *conn)
{
    return order->refusing > 0 ||
           produce_order_now_ms(conn) < order->wary_until_ms;
}

void produce_order_note(struct produce_part *part)
{
    struct produce *p = part->produce;
    struct conn *conn = p->r->request->conn;
    struct answer_order_batch batch;
    struct produce_order_key key;
    struct produce_order *order;

    if (!err_is_retriable((enum err)produce_wire_err(part->err)) ||
        !produce_order_describe(part, &batch) || batch.producer_id < 0 ||
        batch.base_sequence != 0) {
        return;
    }
    order = produce_order_find_or_create(conn);
    if (!produce_order_is_wary(order, conn)) {
        map_fini(&order->refused);
        order->refused = (struct map){0};
    }
    key = (struct produce_order_key){batch.topic, batch.partition,
                                     batch.producer_id};
    if (map_count(&order->refused) < PRODUCE_ORDER_REFUSED_MAX) {
        (void)map_put(&order->refused, str_sub(&key, sizeof(key)), order);
    }
    order->refusing += p->has_refused_first ? 0 : 1;
    p->has_refused_first = true;
}

bool produce_order_follows_refusal(const struct produce_part *part)
{
    const struct conn *conn = part->produce->r->request->conn;
    const struct produce_order *order = conn_state(conn);
    struct answer_order_batch batch;
    struct produce_order_key key;

    if (order == NULL || !produce_order_is_wary(order, conn) ||
        !produce_order_describe(part, &batch)) {
        return false;
    }
    key = (struct produce_order_key){batch.topic, batch.partition,
                                     batch.producer_id};
    return map_count(&order->refused) == PRODUCE_ORDER_REFUSED_MAX ||
           map_find(&order->refused, str_sub(&key, sizeof(key))) != NULL;
}

void produce_order_end(struct produce *p)
{
    const struct conn *conn = p->r->request->conn;
    struct produce_order *order = conn_state(conn);

    if (p->has_refused_first) {
        order->refusing--;
        order->wary_until_ms =
            produce_order_now_ms(conn) + PRODUCE_ORDER_WARY_MS;
    }
}

/* --- errors --- */

static void produce_order_part(struct answer_order *order,
                               struct produce_part *part)
{
    enum err own = (enum err)produce_wire_err(part->err);
    struct answer_order_batch batch;
    enum err err = produce_order_describe(part, &batch)
                       ? answer_order_apply(order, &batch, own)
                       : own;

    if (err != own) {
        part->err = err;
        part->checked.text = "an earlier batch of this producer failed: send "
                             "this batch again";
        part->checked.errors_count = 0;
    }
}

static void produce_order_parts(struct produce *p)
{
    struct produce_order *order =
        produce_order_find_or_create(p->r->request->conn);

    for (uint32_t i = 0; i < p->part_count; i++) {
        produce_order_part(&order->answers, &p->parts[i]);
    }
}

static void produce_take_turn(struct request *request)
{
    struct api_request *r = request->context;

    flow_resume(&r->flow, ERR_NONE);
}

static bool produce_order_may_replace_success(const struct produce *p)
{
    for (uint32_t i = 0; i < p->part_count; i++) {
        if (produce_order_may_overtake(&p->parts[i]) &&
            p->parts[i].checked.header.producer_id >= 0) {
            return true;
        }
    }
    return false;
}

/* A success that cannot be replaced never waits. If it is ready before an
 * earlier answer, an error may stay remembered, which costs at most one retry.
 */
enum flow_verdict produce_order(struct flow *flow)
{
    struct produce *p = api_own(flow);
    struct request *request = p->r->request;
    const struct produce_order *order = conn_state(request->conn);
    bool has_failed = produce_has_failed(p);
    bool has_errors = has_failed || (order != NULL &&
                                     !answer_order_is_empty(&order->answers));
    bool may_change = has_failed || produce_order_may_replace_success(p);

    if (p->body.acks == 0 || (!has_errors && !may_change)) {
        return FLOW_NEXT;
    }
    if (conn_has_turn(request)) {
        if (has_errors) {
            produce_order_parts(p);
        }
    } else if (may_change) {
        conn_await_turn(request, produce_take_turn);
        return FLOW_AGAIN;
    }
    return FLOW_NEXT;
}
