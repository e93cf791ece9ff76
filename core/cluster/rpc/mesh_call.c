/* mesh_call.c - a request to another node, on the side that waits for it. */
#include "cluster/rpc/mesh_private.h"

#include "base/must.h"

/* Lives in the arena of its call. */
struct mesh_pending {
    struct mesh_call *call;
    struct env *env;
    struct mesh_channel *channel; /* NULL: no reply can come any more */
    struct list node;
    struct link_send send;
    struct env_timer timer;
    enum err timer_err; /* the result if the timer fires */
    struct link_frame *reply;
};

static struct str pending_key(const struct link_header *header)
{
    return str_sub(&header->id, sizeof(header->id));
}

static void pending_detach(struct mesh_pending *pending)
{
    struct mesh_channel *channel = pending->channel;

    env_timer_stop(pending->env, &pending->timer);
    list_remove(&pending->node);
    if (channel != NULL) {
        pending->channel = NULL;
        map_remove(&channel->calls_by_id, pending_key(&pending->send.header));
        link_withdraw(channel->link, &pending->send);
    }
}

static void pending_finish(struct mesh_pending *pending, enum err err)
{
    struct mesh_call *call = pending->call;

    pending_detach(pending);
    call->err = err;
    call->was_sent = pending->send.sent_bytes > 0;
    call->done(call);
}

static void pending_expire(struct env_timer *timer)
{
    struct mesh_pending *pending =
        container_of(timer, struct mesh_pending, timer);

    pending_finish(pending, pending->timer_err);
}

static void pending_sent(struct link_send *send)
{
    arena_reset(&container_of(send, struct mesh_pending, send)->call->body);
}

static void pending_send(struct mesh_pending *pending,
                         struct mesh_channel *channel)
{
    const struct mesh_call *call = pending->call;

    pending->channel = channel;
    pending->send.header = (struct link_header){
        .type = LINK_REQUEST, .kind = call->kind, .id = ++channel->last_id};
    list_push(&channel->calls, &pending->node);
    map_put(&channel->calls_by_id, pending_key(&pending->send.header), pending);
    mesh_body_attach(&call->writer, &pending->send);
    pending->send.release = pending_sent;
    link_send(channel->link, &pending->send);
    if (call->timeout_ms != 0) {
        pending->timer_err = ERR_REQUEST_TIMED_OUT;
        env_timer_set(pending->env, &pending->timer, call->timeout_ms);
    }
}

struct writer *mesh_call_begin(struct mesh_call *call)
{
    call->body.budget = call->budget;
    return mesh_body_begin(&call->writer, &call->body);
}

void mesh_call(struct mesh *mesh, struct mesh_call *call)
{
    struct mesh_loop *here = mesh_here(mesh);
    struct mesh_pending *pending = ARENA_NEW(&call->arena, struct mesh_pending);
    struct mesh_route route = {call->to, call->purpose, call->shard};
    struct mesh_channel *channel;

    must(call->pending == NULL);
    call->pending = pending;
    pending->call = call;
    pending->env = loop_env(here->loop);
    pending->timer.fire = pending_expire;
    list_init(&pending->node);
    pending->timer_err =
        mesh_channel_get(here, route, mesh_body_bytes(&call->writer), &channel);
    if (pending->timer_err) {
        /* Not 0 ms: a caller that retries at once must not hold up the loop. */
        env_timer_set(pending->env, &pending->timer, 1);
    } else {
        pending_send(pending, channel);
    }
}

void mesh_call_end(struct mesh_call *call)
{
    if (call->pending != NULL) {
        pending_detach(call->pending);
        link_frame_free(call->pending->reply);
    }
    call->pending = NULL;
    call->reply = STR_NULL;
    call->writer = (struct writer){0};
    arena_reset(&call->body);
    arena_reset(&call->arena);
}

void mesh_call_take_reply(struct mesh_channel *channel,
                          struct link_frame *frame)
{
    struct mesh_pending *pending =
        map_find(&channel->calls_by_id, pending_key(&frame->header));

    if (pending == NULL) {
        link_frame_free(frame); /* the call timed out or was cancelled */
        return;
    }
    if (frame->header.kind == MESH_REPLY_EARLY) {
        if (pending->call->early != NULL) {
            pending->call->early(pending->call,
                                 str_sub(frame->body, frame->header.bytes));
        }
        link_frame_free(frame);
        return;
    }
    pending->reply = frame;
    pending->call->reply = str_sub(frame->body, frame->header.bytes);
    pending_finish(pending, (enum err)frame->header.code);
}

void mesh_call_detach_all(struct mesh_channel *channel, struct list *into)
{
    list_init(into);
    list_each_safe(node, &channel->calls)
    {
        pending_detach(container_of(node, struct mesh_pending, node));
        list_push(into, node);
    }
}

/* A callback may cancel other calls, which takes them out of the list. */
void mesh_call_fail_all(struct list *calls, enum err err)
{
    struct list *node;

    while ((node = list_pop(calls)) != NULL) {
        pending_finish(container_of(node, struct mesh_pending, node), err);
    }
}
