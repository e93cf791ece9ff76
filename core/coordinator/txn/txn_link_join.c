/* txn_link_join.c - both ends of Join.
 *
 * txn_link_take_join() -> the end of the turn -> the coordinator, here or over
 * the mesh -> txn_link_reply() -> the wait for the index -> gate_join_end().
 *
 * The batches of one Produce request share a call, which names all partitions
 * of the request. The parts of one transaction share it within a turn. No other
 * batch may use the reply: it may be older than that batch. */
#include "coordinator/txn/txn_link_private.h"

#include "base/mem.h"
#include "wire/txn_link.h"

/* Longer than the coordinator holds a Join. */
enum { JOIN_CALL_TIMEOUT_MS = 5000 };

/* Has no padding: its bytes are the key of a map. */
struct join_key {
    struct gate_request *request;
    int64_t producer_id;
    int64_t epoch;
    int64_t serial;
};

/* The coordinator's end. */
struct join_served {
    struct txn_link_join join;
    struct txn_link *link;
    struct mesh_request *request; /* NULL: it is part of a join_sender */
};

/* The leader's end. */
struct join_sender {
    struct txn_link *link;
    struct join_key key; /* has a reference to the request */
    bool is_shared;      /* it is in link->shared */
    struct list node;
    struct list joins; /* of struct gate_join */
    struct join_served local;
    struct mesh_call call; /* its arena also serves a local call */
    struct txn_link_wait wait;
};

static struct str join_key_bytes(const struct join_key *key)
{
    return str_sub(key, sizeof(*key));
}

/* --- the leader's end --- */

static void join_sender_unshare(struct join_sender *sender)
{
    if (sender->is_shared) {
        sender->is_shared = false;
        map_remove(&sender->link->shared, join_key_bytes(&sender->key));
    }
}

/* Whether the error is the coordinator's final answer. A limit has its own
 * code, because a lane takes INVALID_TXN_STATE for the end of the
 * transaction. */
static bool join_call_is_verdict(enum err err)
{
    return err == ERR_INVALID_PRODUCER_ID_MAPPING ||
           err == ERR_INVALID_PRODUCER_EPOCH || err == ERR_INVALID_TXN_STATE ||
           err == ERR_POLICY_VIOLATION;
}

/* The error for the producer. */
static enum err join_call_translate(enum err err)
{
    if (err == ERR_NONE || join_call_is_verdict(err)) {
        return err;
    }
    if (err == ERR_PRODUCER_FENCED) {
        return ERR_INVALID_PRODUCER_EPOCH;
    }
    return err_is_retriable(err) ? ERR_NOT_ENOUGH_REPLICAS
                                 : ERR_INVALID_TXN_STATE;
}

/* Gates hear of changes only while the state has their leader epoch. So after
 * that, a missing gate says nothing about the transaction. */
static bool join_call_is_current(const struct txn_link *link,
                                 const struct gate_join *join)
{
    const struct topic_partition *partition =
        txn_link_find_partition(link, &join->partition);

    return partition != NULL &&
           partition->leader == controller_node_id(link->controller) &&
           partition->leader_epoch == join->leader_epoch;
}

static void join_sender_answer(struct join_sender *sender, enum err err)
{
    struct list *node;

    while ((node = list_pop(&sender->joins)) != NULL) {
        struct gate_join *join = container_of(node, struct gate_join, node);

        gate_join_end(join, join_call_is_current(sender->link, join)
                                ? err
                                : ERR_NOT_LEADER_OR_FOLLOWER);
    }
}

static void join_sender_finish(struct join_sender *sender, enum err err)
{
    join_sender_unshare(sender);
    join_sender_answer(sender, join_call_translate(err));
    list_remove(&sender->node);
    mesh_call_end(&sender->call);
    gate_request_unref(sender->key.request);
    mem_free(sender);
}

static void join_sender_caught_up(struct txn_link_wait *wait, enum err err)
{
    join_sender_finish(container_of(wait, struct join_sender, wait),
                       err != ERR_NONE ? ERR_NOT_COORDINATOR : ERR_NONE);
}

static void join_sender_replied(struct mesh_call *call)
{
    struct join_sender *sender = container_of(call, struct join_sender, call);
    struct join_call_reply reply;
    struct reader reader;

    if (call->err != ERR_NONE) {
        join_sender_finish(sender, join_call_is_verdict(call->err)
                                       ? call->err
                                       : ERR_NOT_COORDINATOR);
        return;
    }
    reader_init(&reader, call->reply.ptr, call->reply.len);
    join_call_reply_decode(&reader, &call->arena, TXN_LINK_VERSION, &reply);
    if (reader_finish(&reader) != ERR_NONE) {
        join_sender_finish(sender, ERR_NOT_COORDINATOR);
        return;
    }
    sender->wait.done = join_sender_caught_up;
    txn_link_await_index(sender->link, &sender->wait, reply.index);
}

static void join_sender_list_homes(struct join_sender *sender,
                                   struct txn_link_join *join)
{
    struct txn_partition *homes;
    size_t count = 0;

    list_each(node, &sender->joins)
    {
        count++;
    }
    homes = arena_array(join->arena, count, sizeof(*homes));
    list_each(node, &sender->joins)
    {
        homes[join->partitions_count++] =
            container_of(node, struct gate_join, node)->partition;
    }
    join->partitions = homes;
}

static struct txn_link_join join_sender_describe(struct join_sender *sender)
{
    const struct gate_request *request = sender->key.request;
    struct txn_link_join join = {.kind = TXN_LINK_PART,
                                 .transactional_id = STR_NULL,
                                 .producer_id = sender->key.producer_id,
                                 .epoch = (int16_t)sender->key.epoch,
                                 .serial = sender->key.serial,
                                 .arena = &sender->call.arena};

    if (request == NULL) {
        join_sender_list_homes(sender, &join);
        return join;
    }
    join.kind = request->may_add ? TXN_LINK_ADD : TXN_LINK_VERIFY;
    join.transactional_id = request->transactional_id;
    join.partitions = request->partitions;
    join.partitions_count = request->may_add ? request->partitions_count : 0;
    return join;
}

static void join_sender_call(struct join_sender *sender, int32_t to,
                             const struct txn_link_join *join)
{
    struct join_call body = {.kind = (int8_t)join->kind,
                             .transactional_id = join->kind == TXN_LINK_PART
                                                     ? STR_LIT("")
                                                     : join->transactional_id,
                             .producer_id = join->producer_id,
                             .producer_epoch = join->epoch,
                             .serial = join->serial,
                             .partitions_count = join->partitions_count};

    body.partitions = arena_array(join->arena, (size_t)join->partitions_count,
                                  sizeof(*body.partitions));
    for (int32_t i = 0; i < join->partitions_count; i++) {
        body.partitions[i] = (struct join_call_partition){
            .topic_id = join->partitions[i].topic_id,
            .partition = join->partitions[i].index};
    }
    sender->call.to = to;
    sender->call.purpose = MESH_TXN;
    sender->call.kind = TXN_LINK_JOIN;
    sender->call.timeout_ms = JOIN_CALL_TIMEOUT_MS;
    sender->call.done = join_sender_replied;
    join_call_encode(mesh_call_begin(&sender->call), TXN_LINK_VERSION, &body);
    mesh_call(controller_mesh(sender->link->controller), &sender->call);
}

static void join_served_start(struct join_served *served)
{
    const struct txn_link *link = served->link;

    if (link->serve == NULL) {
        txn_link_reply(&served->join, ERR_NOT_COORDINATOR);
    } else {
        link->serve(link->serve_arg, &served->join);
    }
}

static void join_sender_send(struct join_sender *sender)
{
    struct txn_link *link = sender->link;
    int32_t to = controller_image(link->controller)->controller_id;
    struct txn_link_join join = join_sender_describe(sender);

    if (join.kind == TXN_LINK_PART) {
        join_sender_unshare(sender);
    }
    if (to < 0) {
        join_sender_finish(sender, ERR_NOT_COORDINATOR);
    } else if (to == controller_node_id(link->controller)) {
        sender->local = (struct join_served){.join = join, .link = link};
        join_served_start(&sender->local);
    } else {
        join_sender_call(sender, to, &join);
    }
}

void txn_link_send_joins(struct env_task *task)
{
    struct txn_link *link = container_of(task, struct txn_link, send);
    struct list *node;

    while ((node = list_pop(&link->gathered)) != NULL) {
        list_push(&link->sent, node);
        join_sender_send(container_of(node, struct join_sender, node));
    }
}

void txn_link_take_join(void *arg, struct gate_join *join)
{
    struct txn_link *link = arg;
    const struct join_key key = {join->request, join->producer_id, join->epoch,
                                 join->serial};
    struct join_sender *sender = map_find(&link->shared, join_key_bytes(&key));

    if (sender == NULL) {
        sender = MEM_NEW(struct join_sender);
        sender->link = link;
        sender->key = key;
        sender->is_shared = true;
        (void)gate_request_ref(key.request);
        list_init(&sender->joins);
        list_push(&link->gathered, &sender->node);
        map_put(&link->shared, join_key_bytes(&key), sender);
        env_soon(link->env, &link->send);
    }
    list_push(&sender->joins, &join->node);
}

void txn_link_stop_joins(struct txn_link *link)
{
    list_each_safe(node, &link->gathered)
    {
        join_sender_finish(container_of(node, struct join_sender, node),
                           ERR_NOT_COORDINATOR);
    }
    /* These are freed when the coordinator replies, or the mesh stops. */
    list_each(node, &link->sent)
    {
        join_sender_answer(container_of(node, struct join_sender, node),
                           ERR_NOT_ENOUGH_REPLICAS);
    }
}

/* --- the coordinator's end --- */

void txn_link_serve(struct txn_link *link,
                    void (*join)(void *arg, struct txn_link_join *join),
                    void *arg)
{
    link->serve = join;
    link->serve_arg = arg;
}

void txn_link_reply(struct txn_link_join *join, enum err err)
{
    struct join_served *served = container_of(join, struct join_served, join);
    struct mesh_request *request = served->request;

    if (request == NULL) {
        join_sender_finish(container_of(served, struct join_sender, local),
                           err);
    } else if (err != ERR_NONE || served->link->is_stopped) {
        mesh_refuse(request, err != ERR_NONE ? join_call_translate(err)
                                             : ERR_NOT_COORDINATOR);
    } else {
        join_call_reply_encode(
            mesh_reply_begin(request), TXN_LINK_VERSION,
            &(struct join_call_reply){.index = txn_link_index(served->link)});
        mesh_reply(request);
    }
}

void txn_link_serve_join(struct txn_link *link, struct mesh_request *request)
{
    struct arena *arena = &request->arena;
    struct txn_partition *partitions;
    struct join_served *served;
    struct join_call body;
    struct reader reader;

    reader_init(&reader, request->body.ptr, request->body.len);
    join_call_decode(&reader, arena, TXN_LINK_VERSION, &body);
    if (reader_finish(&reader) != ERR_NONE || body.kind < TXN_LINK_VERIFY ||
        body.kind > TXN_LINK_PART) {
        mesh_refuse(request, ERR_CORRUPT_MESSAGE);
        return;
    }
    partitions =
        arena_array(arena, (size_t)body.partitions_count, sizeof(*partitions));
    for (int32_t i = 0; i < body.partitions_count; i++) {
        partitions[i] = (struct txn_partition){body.partitions[i].topic_id,
                                               body.partitions[i].partition};
    }
    served = ARENA_NEW(arena, struct join_served);
    served->link = link;
    served->request = request;
    served->join = (struct txn_link_join){
        .kind = (enum txn_link_join_kind)body.kind,
        .transactional_id =
            body.kind == TXN_LINK_PART ? STR_NULL : body.transactional_id,
        .producer_id = body.producer_id,
        .epoch = body.producer_epoch,
        .serial = body.serial,
        .partitions = partitions,
        .partitions_count = body.partitions_count,
        .arena = arena};
    join_served_start(served);
}
