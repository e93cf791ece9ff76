/* delivery.c - one attempt to append a lane's batch to a partition.
 *
 * On this broker: delivery_start() -> the queue of lingering parts -> the
 * replica's loop -> delivery_run().
 * Elsewhere: bundle_add() or delivery_send() -> a PARTS link ->
 * delivery_serve.c, which starts a delivery of its own. */
#include "route/delivery.h"

#include "route/linger_core.h"
#include "wire/parts.h"

/* Bounds how long a batch is kept for a sender that is gone. */
enum { DELIVERY_TIMEOUT_MS = 120000 };

/* The parts that wait on this loop. It is not in the route, because a part can
 * end after the route has closed. */
static _Thread_local struct {
    struct linger linger;
    struct list parts; /* use delivery_lingering() */
    struct env_timer timer;
    struct env_task task;
} delivery_queue;

bool delivery_is_uncertain(enum err err)
{
    return err == ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND ||
           err == ERR_NOT_LEADER_OR_FOLLOWER || err == ERR_REQUEST_TIMED_OUT ||
           err == ERR_UNKNOWN_TOPIC_OR_PARTITION || err == ERR_STOPPING;
}

static void delivery_finish(struct delivery *delivery, enum err err)
{
    if (delivery->route != NULL) {
        linger_finish(&delivery_queue.linger);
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
        .written = delivery->written == NULL ? NULL : delivery_written,
        .done = delivery_appended,
    };
    delivery->call.run = delivery_run;
    delivery->call.done = delivery_returned;
    call_start(&delivery->call, replica_loop(replica));
}

static struct list *delivery_lingering(void)
{
    if (delivery_queue.parts.next == NULL) {
        list_init(&delivery_queue.parts);
    }
    return &delivery_queue.parts;
}

/* The callback of a part that fails at once may add parts or call this again,
 * so each part stays in the queue until its turn. */
void delivery_release(void)
{
    struct list *node;

    while ((node = list_pop(delivery_lingering())) != NULL) {
        struct delivery *delivery = container_of(node, struct delivery, node);

        if (delivery_queue.linger.waiting > 0) {
            env_timer_stop(loop_env(loop_current()), &delivery_queue.timer);
            linger_release(&delivery_queue.linger);
        }
        delivery_append(delivery->route, delivery);
    }
}

static void delivery_release_late(struct env_timer *timer)
{
    (void)timer;
    delivery_release();
}

static void delivery_release_soon(struct env_task *task)
{
    (void)task;
    delivery_release();
}

/* Queues the part. Its replica is looked up later, as it may close first. */
static void delivery_linger(const struct route *route,
                            struct delivery *delivery)
{
    struct env *env = loop_env(loop_current());
    bool is_first = delivery_queue.linger.waiting == 0;
    int64_t wait_ms = linger_add(&delivery_queue.linger, delivery->batch.len,
                                 env_now_ms(env));

    delivery->route = route;
    list_push(delivery_lingering(), &delivery->node);
    if (wait_ms == 0) {
        delivery_queue.task.run = delivery_release_soon;
        env_soon(env, &delivery_queue.task);
    } else if (is_first) {
        delivery_queue.timer.fire = delivery_release_late;
        env_timer_set(env, &delivery_queue.timer, wait_ms);
    }
}

static void delivery_start_here(const struct route *route,
                                struct delivery *delivery)
{
    if (delivery->may_linger) {
        delivery_linger(route, delivery);
        return;
    }
    if (str_is_null(delivery->batch)) {
        delivery_release(); /* a probe must not pass a part */
    }
    delivery_append(route, delivery);
}

/* --- to another broker --- */

/* Spreads the work over the loops of the receiver. */
static uint8_t delivery_shard(void)
{
    return (uint8_t)loop_index(loop_current());
}

static struct bundle_link delivery_link(const struct route *route, int32_t via)
{
    return (struct bundle_link){route_mesh(route), via, delivery_shard()};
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
                                      .batch = delivery->batch},
                             .done = delivery_bundle_replied};
    bundle_add(delivery_link(route, to->via), &delivery->bundled);
}

void delivery_start(const struct route *route, struct delivery *delivery)
{
    delivery->is_remote = delivery->to.leader != route_node_id(route);
    if (!delivery->is_remote) {
        delivery_start_here(route, delivery);
    } else if (!str_is_null(delivery->batch) &&
               route_image(route)->feature_level >= STATE_SCHEMA_OF_FEATURES) {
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
