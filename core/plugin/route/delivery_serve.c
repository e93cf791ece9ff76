/* delivery_serve.c - takes parts and probes from other brokers, starts a
 * delivery for each, and replies with the results. */
#include "plugin/route/delivery.h"

#include "base/mem.h"
#include "plugin/route/drain.h"
#include "wire/batch.h"
#include "wire/parts.h"

static bool delivery_target_is_valid(const struct delivery_target *to)
{
    return to->partition >= 0 && to->leader >= 0;
}

/* Whether the bytes are exactly one batch with a right checksum, which is
 * transactional if and only if it has a serial. */
static bool delivery_batch_is_valid(struct str batch, int64_t serial)
{
    struct batch_header header;

    return !batch_parse(batch.ptr, batch.len, &header) &&
           (size_t)header.bytes == batch.len && serial >= 0 &&
           ((header.attributes & BATCH_TRANSACTIONAL) != 0) == (serial != 0);
}

/* --- one part or probe --- */

/* Lives in the arena of its request. */
struct delivery_received {
    struct delivery delivery;
    struct mesh_request *request;
};

static void delivery_reply(struct delivery *delivery)
{
    struct mesh_request *request =
        container_of(delivery, struct delivery_received, delivery)->request;

    if (delivery->err) {
        mesh_refuse(request, delivery->err);
        return;
    }
    if (request->kind == DELIVERY_PROBE) {
        remote_probe_reply_encode(
            mesh_reply_begin(request), DELIVERY_VERSION,
            &(struct remote_probe_reply){.epoch = delivery->last.epoch,
                                         .last_sequence =
                                             delivery->last.last_sequence,
                                         .since_ms = delivery->last.since_ms});
    }
    mesh_reply(request);
}

/* False: the request is malformed. */
static bool delivery_decode_part(struct reader *reader, struct arena *arena,
                                 struct delivery *delivery)
{
    struct remote_part part;

    remote_part_decode(reader, arena, DELIVERY_VERSION, &part);
    delivery->to = (struct delivery_target){.topic_id = part.topic_id,
                                            .partition = part.partition,
                                            .leader = part.leader_id,
                                            .leader_epoch = part.leader_epoch};
    delivery->batch = part.batch;
    delivery->wait = DELIVERY_WITH_PARTS;
    return !reader_finish(reader) && delivery_batch_is_valid(part.batch, 0);
}

/* False: the request is malformed. */
static bool delivery_decode_probe(struct reader *reader, struct arena *arena,
                                  struct delivery *delivery)
{
    struct remote_probe probe;

    remote_probe_decode(reader, arena, DELIVERY_VERSION, &probe);
    delivery->to = (struct delivery_target){.topic_id = probe.topic_id,
                                            .partition = probe.partition,
                                            .leader = probe.leader_id,
                                            .leader_epoch = probe.leader_epoch};
    delivery->producer_id = probe.producer_id;
    return !reader_finish(reader);
}

static enum err delivery_decode(struct mesh_request *request,
                                struct delivery *delivery)
{
    struct reader reader;
    bool is_valid;

    reader_init(&reader, request->body.ptr, request->body.len);
    if (request->kind == DELIVERY_PART) {
        is_valid = delivery_decode_part(&reader, &request->arena, delivery);
    } else if (request->kind == DELIVERY_PROBE) {
        is_valid = delivery_decode_probe(&reader, &request->arena, delivery);
    } else {
        return ERR_UNSUPPORTED_VERSION;
    }
    return is_valid && delivery_target_is_valid(&delivery->to)
               ? ERR_NONE
               : ERR_CORRUPT_MESSAGE;
}

static void delivery_receive_one(const struct route *route,
                                 struct mesh_request *request)
{
    struct delivery_received *received =
        ARENA_NEW(&request->arena, struct delivery_received);
    enum err err = delivery_decode(request, &received->delivery);

    if (err) {
        mesh_refuse(request, err);
        return;
    }
    received->request = request;
    received->delivery.to.via = received->delivery.to.leader;
    received->delivery.done = delivery_reply;
    delivery_start(route, &received->delivery);
}

/* --- a bundle --- */

/* Lives in the arena of its request. */
struct delivery_bundle {
    struct mesh_request *request;
    struct env_task task;
    struct remote_parts_reply reply; /* the results of this turn */
    int32_t waiting;                 /* parts without a result */
};

/* Has its own copy of the batch, so that a slow part does not keep the bytes
 * of the other parts in memory. */
struct delivery_bundled {
    struct delivery delivery;
    struct delivery_bundle *bundle;
    int32_t index;
    char batch[];
};

/* Sends the results of this turn. The last ones end the request. */
static void delivery_bundle_reply(struct env_task *task)
{
    struct delivery_bundle *bundle =
        container_of(task, struct delivery_bundle, task);
    struct arena arena = {0};
    struct writer writer;

    if (bundle->waiting == 0) {
        remote_parts_reply_encode(mesh_reply_begin(bundle->request),
                                  BUNDLE_VERSION, &bundle->reply);
        mesh_reply(bundle->request);
        return;
    }
    writer_init(&writer, &arena, 512);
    remote_parts_reply_encode(&writer, BUNDLE_VERSION, &bundle->reply);
    mesh_reply_early(bundle->request, writer_output(&writer));
    bundle->reply.results_count = 0;
    arena_reset(&arena);
}

static void delivery_bundle_note(struct delivery_bundle *bundle, int32_t index,
                                 enum err err)
{
    bundle->reply.results[bundle->reply.results_count++] =
        (struct remote_parts_reply_result){.index = index,
                                           .error = (int16_t)err};
    bundle->waiting--;
    env_soon(loop_env(loop_current()), &bundle->task);
}

static void delivery_bundled_done(struct delivery *delivery)
{
    struct delivery_bundled *part =
        container_of(delivery, struct delivery_bundled, delivery);

    delivery_bundle_note(part->bundle, part->index, delivery->err);
    budget_give(part->bundle->request->arena.budget,
                sizeof(*part) + delivery->batch.len);
    mem_free(part);
}

/* A malformed part fails alone. */
static void delivery_bundled_start(const struct route *route,
                                   struct delivery_bundle *bundle,
                                   int32_t index,
                                   const struct remote_parts_part *sent)
{
    const struct delivery_target to = {.topic_id = sent->topic_id,
                                       .partition = sent->partition,
                                       .leader = sent->leader_id,
                                       .leader_epoch = sent->leader_epoch,
                                       .via = sent->leader_id};
    struct delivery_bundled *part;

    if (!delivery_target_is_valid(&to) ||
        !delivery_batch_is_valid(sent->batch, sent->serial)) {
        delivery_bundle_note(bundle, index, ERR_CORRUPT_MESSAGE);
        return;
    }
    budget_charge(route_budget(route), sizeof(*part) + sent->batch.len);
    part = mem_alloc(sizeof(*part) + sent->batch.len);
    part->delivery =
        (struct delivery){.to = to,
                          .batch = str_sub(part->batch, sent->batch.len),
                          .serial = sent->serial,
                          .wait = DELIVERY_WITH_PARTS,
                          .done = delivery_bundled_done};
    part->bundle = bundle;
    part->index = index;
    memcpy(part->batch, sent->batch.ptr, sent->batch.len);
    delivery_start(route, &part->delivery);
}

static void delivery_bundle_start(const struct route *route,
                                  struct mesh_request *request,
                                  const struct remote_parts *message)
{
    struct arena *arena = &request->arena;
    struct delivery_bundle *bundle = ARENA_NEW(arena, struct delivery_bundle);

    bundle->request = request;
    bundle->task.run = delivery_bundle_reply;
    bundle->waiting = message->parts_count;
    bundle->reply.results = arena_array(arena, (size_t)message->parts_count,
                                        sizeof(*bundle->reply.results));
    for (int32_t i = 0; i < message->parts_count; i++) {
        delivery_bundled_start(route, bundle, i, &message->parts[i]);
    }
    mesh_drop_body(request);
}

static void delivery_receive_bundle(const struct route *route,
                                    struct mesh_request *request)
{
    struct remote_parts message;
    struct arena arena = {0};
    struct reader reader;

    reader_init(&reader, request->body.ptr, request->body.len);
    reader.arena_bytes_max = 2 * sizeof(*message.parts) * BUNDLE_PARTS_MAX;
    remote_parts_decode(&reader, &arena, BUNDLE_VERSION, &message);
    if (reader_finish(&reader) || message.parts_count < 1) {
        mesh_refuse(request, ERR_CORRUPT_MESSAGE);
    } else {
        delivery_bundle_start(route, request, &message);
    }
    arena_reset(&arena);
}

/* --- any call --- */

/* The link has closed, perhaps because the broker stops. */
static void delivery_gone(struct mesh_request *request)
{
    delivery_release(request->context);
}

static void delivery_receive(void *route, struct mesh_request *request)
{
    request->arena.budget = route_budget(route);
    request->context = route;
    request->gone = delivery_gone;
    if (request->kind == BUNDLE_KIND) {
        delivery_receive_bundle(route, request);
    } else if (request->kind == DRAIN_KIND) {
        drain_receive(route_drain_state(route), request);
    } else {
        delivery_receive_one(route, request);
    }
}

void delivery_listen(struct route *route)
{
    mesh_handle(route_mesh(route), MESH_PARTS,
                &(struct mesh_handler){.request = delivery_receive,
                                       .on_any_loop = true,
                                       .arg = route});
}
