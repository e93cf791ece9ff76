/* delivery.c - one attempt to append a lane's batch to a partition.
 *
 * On this broker: delivery_start() -> the replica's loop -> delivery_run().
 * Elsewhere: bundle_add() or delivery_send() -> a PARTS link ->
 * delivery_serve.c, which starts a delivery of its own. */
#include "route/delivery.h"

#include "route/bundle.h"
#include "wire/parts.h"

/* Bounds how long a batch is kept for a sender that is gone. */
enum { DELIVERY_TIMEOUT_MS = 120000 };

bool delivery_is_uncertain(enum err err)
{
    return err == ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND ||
           err == ERR_NOT_LEADER_OR_FOLLOWER || err == ERR_REQUEST_TIMED_OUT ||
           err == ERR_UNKNOWN_TOPIC_OR_PARTITION || err == ERR_STOPPING;
}

static void delivery_finish(struct delivery *delivery, enum err err)
{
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

/* --- to another broker --- */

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

    bundle_flush(route, to->via);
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

void delivery_start(const struct route *route, struct delivery *delivery)
{
    delivery->is_remote = delivery->to.leader != route_node_id(route);
    if (!delivery->is_remote) {
        delivery_append(route, delivery);
    } else if (!str_is_null(delivery->batch) &&
               route_image(route)->feature_level >= STATE_SCHEMA_OF_FEATURES) {
        bundle_add(route, delivery);
    } else {
        delivery_send(route, delivery);
    }
}

void delivery_cancel(struct delivery *delivery)
{
    if (!delivery->is_remote) {
        return;
    }
    if (delivery->bundle != NULL) {
        bundle_remove(delivery);
    } else {
        mesh_call_end(&delivery->remote);
    }
    delivery_finish(delivery, ERR_NOT_LEADER_OR_FOLLOWER);
}
