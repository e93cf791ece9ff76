/* delivery.c - one attempt to append a lane's batch to a partition.
 *
 * On this broker: delivery_start() -> a queue of lingering batches -> the
 * replica's loop -> delivery_run().
 * Elsewhere: bundle_add() or delivery_send() -> a PARTS link ->
 * delivery_serve.c, which starts a delivery of its own. */
#include "plugin/route/delivery.h"

#include "base/mem.h"
#include "wire/parts.h"

/* Bounds how long a batch is kept for a sender that is gone. */
enum { DELIVERY_TIMEOUT_MS = 120000 };

/* Batches that wait for others. */
struct delivery_queue {
    const struct route *route;
    struct list batches;
    struct env_timer timer;
    struct env_task task;
};

struct delivery_loop {
    struct bundles bundles;
    struct delivery_queue parts;
    struct linger linger; /* of parts */
    struct delivery_queue receipts;
    int32_t deciding; /* batches at plugin threads */
};

bool delivery_is_uncertain(enum err err)
{
    return err == ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND ||
           err == ERR_NOT_LEADER_OR_FOLLOWER || err == ERR_REQUEST_TIMED_OUT ||
           err == ERR_UNKNOWN_TOPIC_OR_PARTITION || err == ERR_STOPPING;
}

static void delivery_finish(struct delivery *delivery, enum err err)
{
    if (delivery->linger != NULL) {
        linger_finish(delivery->linger);
    }
    delivery->err = err;
    delivery->done(delivery);
}

/* --- to this broker --- */

static void delivery_written(struct replica_append *append)
{
    struct delivery *delivery = container_of(append, struct delivery, append);

    delivery->written(delivery);
}

static void delivery_appended(struct replica_append *append)
{
    call_return(&container_of(append, struct delivery, append)->call);
}

/* On the replica's loop, so its epoch cannot change before the append. */
static void delivery_run(struct call *call)
{
    struct delivery *delivery = container_of(call, struct delivery, call);
    struct replica_append *append = &delivery->append;

    if (replica_leader_epoch(append->replica) != delivery->to.leader_epoch) {
        append->err = ERR_NOT_LEADER_OR_FOLLOWER;
        call_return(call);
    } else if (str_is_null(delivery->batch)) {
        append->err = replica_last_sequence(
            append->replica, delivery->producer_id, &delivery->last);
        call_return(call);
    } else {
        replica_append(append);
    }
}

static void delivery_returned(struct call *call)
{
    struct delivery *delivery = container_of(call, struct delivery, call);

    delivery->base_offset = delivery->append.base_offset;
    delivery_finish(delivery, delivery->append.err);
}

static void delivery_append(const struct route *route,
                            struct delivery *delivery)
{
    struct replica *replica = replicas_find(
        route_replicas(route), delivery->to.topic_id, delivery->to.partition);

    if (replica == NULL) {
        delivery_finish(delivery, ERR_NOT_LEADER_OR_FOLLOWER);
        return;
    }
    delivery->append = (struct replica_append){
        .replica = replica,
        .batch = (uint8_t *)(uintptr_t)delivery->batch.ptr,
        .bytes = (uint32_t)delivery->batch.len,
        .acks = -1,
        .timeout_ms = DELIVERY_TIMEOUT_MS,
        .through_guest = true,
        .on_disk = true,
        .serial = delivery->serial,
        .written = delivery->written == NULL ? NULL : delivery_written,
        .done = delivery_appended,
    };
    delivery->call.run = delivery_run;
    delivery->call.done = delivery_returned;
    call_start(&delivery->call, replica_loop(replica));
}

/* The callback of a batch that fails at once may add batches or call this
 * again, so each batch stays in the queue until its turn. */
static void delivery_queue_release(struct delivery_queue *queue)
{
    struct list *node;

    while ((node = list_pop(&queue->batches)) != NULL) {
        struct delivery *delivery = container_of(node, struct delivery, node);

        if (list_is_empty(&queue->batches)) {
            env_timer_stop(loop_env(loop_current()), &queue->timer);
        }
        if (delivery->linger != NULL && delivery->linger->waiting > 0) {
            linger_release(delivery->linger);
        }
        delivery->is_lingering = false;
        delivery_append(queue->route, delivery);
    }
}

void delivery_release(const struct route *route)
{
    delivery_queue_release(&route_deliveries(route)->receipts);
    delivery_queue_release(&route_deliveries(route)->parts);
}

static void delivery_queue_expire(struct env_timer *timer)
{
    delivery_queue_release(container_of(timer, struct delivery_queue, timer));
}

static void delivery_release_parts(struct env_task *task)
{
    delivery_queue_release(container_of(task, struct delivery_queue, task));
}

/* Another batch may have gone to a plugin thread later in the turn. */
static void delivery_release_receipts(struct env_task *task)
{
    struct delivery_loop *loop =
        container_of(task, struct delivery_loop, receipts.task);

    if (loop->deciding == 0) {
        delivery_queue_release(&loop->receipts);
    }
}

static void delivery_queue_init(struct delivery_queue *queue,
                                const struct route *route,
                                void (*run)(struct env_task *task))
{
    queue->route = route;
    queue->timer.fire = delivery_queue_expire;
    queue->task.run = run;
    list_init(&queue->batches);
}

struct delivery_loop *delivery_loop_new(const struct route *route)
{
    struct delivery_loop *loop = MEM_NEW(struct delivery_loop);

    bundles_init(&loop->bundles, route_mesh(route), route_budget(route));
    delivery_queue_init(&loop->parts, route, delivery_release_parts);
    delivery_queue_init(&loop->receipts, route, delivery_release_receipts);
    return loop;
}

/* The replica is looked up later, as it may close first. */
static void delivery_queue_add(struct delivery_queue *queue,
                               struct delivery *delivery)
{
    delivery->is_lingering = true;
    list_push(&queue->batches, &delivery->node);
}

bool delivery_is_lingering(const struct delivery *delivery)
{
    return delivery->is_lingering;
}

static void delivery_linger_part(struct delivery_loop *loop,
                                 struct delivery *delivery)
{
    struct env *env = loop_env(loop_current());
    int64_t wait_ms;

    if (loop->linger.waiting == 0) { /* a single broker can form a cluster */
        loop->linger.is_in_cluster = mesh_is_configured(loop->bundles.mesh);
    }
    wait_ms = linger_add(&loop->linger, delivery->batch.len, env_now_ms(env));
    delivery->linger = &loop->linger;
    delivery_queue_add(&loop->parts, delivery);
    if (wait_ms == 0) {
        env_soon(env, &loop->parts.task);
    } else {
        env_timer_set(env, &loop->parts.timer, wait_ms);
    }
}

static void delivery_linger_receipt(struct delivery_loop *loop,
                                    struct delivery *delivery)
{
    struct env *env = loop_env(loop_current());

    if (list_is_empty(&loop->receipts.batches)) {
        env_timer_set(env, &loop->receipts.timer, LINGER_RECEIPT_MS);
    }
    delivery_queue_add(&loop->receipts, delivery);
    env_soon(env, &loop->receipts.task);
}

void delivery_expect_receipts(const struct route *route, int32_t change)
{
    struct delivery_loop *loop = route_deliveries(route);

    loop->deciding += change;
    if (loop->deciding == 0 && !list_is_empty(&loop->receipts.batches)) {
        env_soon(loop_env(loop_current()), &loop->receipts.task);
    }
}

static void delivery_start_here(const struct route *route,
                                struct delivery *delivery)
{
    if (delivery->wait == DELIVERY_WITH_PARTS) {
        delivery_linger_part(route_deliveries(route), delivery);
    } else if (delivery->wait == DELIVERY_WITH_RECEIPTS) {
        delivery_linger_receipt(route_deliveries(route), delivery);
    } else {
        if (str_is_null(delivery->batch)) {
            delivery_release(route); /* a probe must not pass a part */
        }
        delivery_append(route, delivery);
    }
}

/* --- to another broker --- */

/* Spreads the work over the loops of the receiver. */
static uint8_t delivery_shard(void)
{
    return (uint8_t)loop_index(loop_current());
}

static struct bundle_link delivery_link(const struct route *route, int32_t via)
{
    return (struct bundle_link){&route_deliveries(route)->bundles, via,
                                delivery_shard()};
}

int32_t delivery_choose_via(const struct route *route, int32_t leader)
{
    struct mesh *mesh = route_mesh(route);
    int32_t controller = route_image(route)->controller_id;
    int32_t self = route_node_id(route);
    enum mesh_state state;

    if (leader < 0 || leader == self || controller < 0 || controller == self) {
        return leader;
    }
    state = mesh_state_shard(mesh, leader, MESH_PARTS, delivery_shard());
    if (state == MESH_UP || state == MESH_UNKNOWN) {
        return leader;
    }
    /* The leader ignores this message, but it makes the mesh dial again. */
    (void)mesh_send_shard(mesh, leader, MESH_PARTS, delivery_shard(),
                          DELIVERY_PART, STR_LIT(""));
    return controller;
}

static enum err delivery_decode_reply(struct delivery *delivery)
{
    struct mesh_call *call = &delivery->remote;
    struct remote_probe_reply reply;
    struct reader reader;

    reader_init(&reader, call->reply.ptr, call->reply.len);
    remote_probe_reply_decode(&reader, &call->arena, DELIVERY_VERSION, &reply);
    delivery->last =
        (struct replica_sequence){.epoch = reply.epoch,
                                  .last_sequence = reply.last_sequence,
                                  .since_ms = reply.since_ms};
    return reader_finish(&reader) ? ERR_CORRUPT_MESSAGE : ERR_NONE;
}

static void delivery_replied(struct mesh_call *call)
{
    struct delivery *delivery = container_of(call, struct delivery, remote);
    enum err err = call->err;

    if (!err && call->kind == DELIVERY_PROBE) {
        err = delivery_decode_reply(delivery);
    }
    mesh_call_end(call);
    delivery_finish(delivery, err);
}

/* Sends a part or a probe in a call of its own. */
static void delivery_send(const struct route *route, struct delivery *delivery)
{
    const struct delivery_target *to = &delivery->to;
    bool is_probe = str_is_null(delivery->batch);

    bundle_flush(delivery_link(route, to->via));
    delivery->remote =
        (struct mesh_call){.to = to->via,
                           .purpose = MESH_PARTS,
                           .shard = delivery_shard(),
                           .kind = is_probe ? DELIVERY_PROBE : DELIVERY_PART,
                           .done = delivery_replied};
    if (is_probe) {
        remote_probe_encode(
            mesh_call_begin(&delivery->remote), DELIVERY_VERSION,
            &(struct remote_probe){.topic_id = to->topic_id,
                                   .partition = to->partition,
                                   .leader_id = to->leader,
                                   .leader_epoch = to->leader_epoch,
                                   .producer_id = delivery->producer_id});
    } else {
        remote_part_encode(
            mesh_call_begin(&delivery->remote), DELIVERY_VERSION,
            &(struct remote_part){.topic_id = to->topic_id,
                                  .partition = to->partition,
                                  .leader_id = to->leader,
                                  .leader_epoch = to->leader_epoch,
                                  .batch = delivery->batch});
    }
    mesh_call(route_mesh(route), &delivery->remote);
}

static void delivery_bundle_replied(struct bundle_part *part, enum err err)
{
    delivery_finish(container_of(part, struct delivery, bundled), err);
}

static void delivery_send_bundled(const struct route *route,
                                  struct delivery *delivery)
{
    const struct delivery_target *to = &delivery->to;

    delivery->is_bundled = true;
    delivery->bundled =
        (struct bundle_part){.body = {.topic_id = to->topic_id,
                                      .partition = to->partition,
                                      .leader_id = to->leader,
                                      .leader_epoch = to->leader_epoch,
                                      .serial = delivery->serial,
                                      .batch = delivery->batch},
                             .done = delivery_bundle_replied};
    bundle_add(delivery_link(route, to->via), &delivery->bundled);
}

/* Only a bundle has room for a serial. A serial proves feature level 8, even if
 * this broker only passes the part on and its own metadata is behind. */
static bool delivery_takes_bundle(const struct route *route,
                                  const struct delivery *delivery)
{
    return !str_is_null(delivery->batch) &&
           (delivery->serial != 0 ||
            route_image(route)->feature_level >= STATE_SCHEMA_OF_FEATURES);
}

void delivery_start(const struct route *route, struct delivery *delivery)
{
    delivery->is_remote = delivery->to.leader != route_node_id(route);
    if (!delivery->is_remote) {
        delivery_start_here(route, delivery);
    } else if (delivery_takes_bundle(route, delivery)) {
        delivery_send_bundled(route, delivery);
    } else {
        delivery_send(route, delivery);
    }
}

void delivery_cancel(struct delivery *delivery)
{
    if (!delivery->is_remote) {
        return;
    }
    if (delivery->is_bundled) {
        bundle_remove(&delivery->bundled);
    } else {
        mesh_call_end(&delivery->remote);
    }
    delivery_finish(delivery, ERR_NOT_LEADER_OR_FOLLOWER);
}
