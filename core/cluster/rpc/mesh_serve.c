/* mesh_serve.c - hands the frames of accepted links to their handlers. */
#include "cluster/rpc/mesh_private.h"

#include "base/mem.h"

/* Unanswered requests of one link; further requests get ERR_BUSY. */
enum { OPEN_REQUESTS_MAX = 65536 };

/* An accepted link. */
struct mesh_guest {
    struct link *link;
    uint64_t id;
    struct list open;
    uint32_t open_count;
};

/* A request, from its arrival until its reply has left. */
struct mesh_served {
    struct mesh_request request;
    struct mesh_guest *guest; /* NULL: the link has closed */
    struct list node;
    struct link_frame *frame; /* NULL: the body was dropped */
    uint32_t id;
    struct writer writer;
    struct link_send send;
};

void mesh_serve_up(struct mesh_loop *here, struct link *link)
{
    struct mesh_guest *guest = MEM_NEW(struct mesh_guest);

    guest->link = link;
    guest->id = ++here->guests_seen * LOOPS_MAX + loop_index(here->loop);
    list_init(&guest->open);
    link_set_context(link, guest);
}

void mesh_serve_closed(struct link *link)
{
    struct mesh_guest *guest = link_context(link);
    struct list *node;

    while ((node = list_pop(&guest->open)) != NULL) {
        struct mesh_served *served =
            container_of(node, struct mesh_served, node);

        served->guest = NULL;
        if (served->request.gone != NULL) {
            served->request.gone(&served->request);
        }
    }
    mem_free(guest);
}

static void serve_request(struct mesh_guest *guest,
                          const struct mesh_handler *handler,
                          struct link_frame *frame)
{
    struct mesh_served *served = MEM_NEW(struct mesh_served);

    served->request = (struct mesh_request){
        .from = link_peer(guest->link)->node,
        .kind = frame->header.kind,
        .link_id = guest->id,
        .body = str_sub(frame->body, frame->header.bytes)};
    served->guest = guest;
    served->frame = frame;
    served->id = frame->header.id;
    list_push(&guest->open, &served->node);
    if (++guest->open_count > OPEN_REQUESTS_MAX ||
        link_queued_bytes(guest->link) > MESH_QUEUE_BYTES_MAX) {
        mesh_refuse(&served->request, ERR_BUSY);
    } else if (handler->request == NULL) {
        mesh_refuse(&served->request, ERR_BROKER_NOT_AVAILABLE);
    } else {
        handler->request(handler->arg, &served->request);
    }
}

void mesh_serve_frame(struct mesh_loop *here, struct link *link,
                      struct link_frame *frame)
{
    const struct link_identity *peer = link_peer(link);
    struct mesh_handler handler = mesh_handler_of(here->mesh, peer->purpose);
    bool is_handled = handler.request != NULL || handler.message != NULL;

    if (is_handled && mesh_loop_for(here->mesh, &handler, peer) != here) {
        /* The link is older than the handler. The peer will dial again. */
        link_close(link);
    } else if (frame->header.type == LINK_REQUEST) {
        serve_request(link_context(link), &handler, frame);
        return;
    } else if (handler.message != NULL) {
        handler.message(handler.arg, peer->node, frame->header.kind,
                        str_sub(frame->body, frame->header.bytes));
    }
    link_frame_free(frame);
}

static void serve_release(struct link_send *send)
{
    struct mesh_served *served = container_of(send, struct mesh_served, send);

    arena_reset(&served->request.arena);
    link_frame_free(served->frame);
    mem_free(served);
}

static void serve_answer(struct mesh_served *served, enum err err)
{
    struct mesh_guest *guest = served->guest;

    if (guest == NULL) {
        serve_release(&served->send);
        return;
    }
    list_remove(&served->node);
    guest->open_count--;
    served->send.header = (struct link_header){
        .type = LINK_REPLY, .code = (int16_t)err, .id = served->id};
    served->send.release = serve_release;
    link_send(guest->link, &served->send);
}

void mesh_drop_body(struct mesh_request *request)
{
    struct mesh_served *served =
        container_of(request, struct mesh_served, request);

    link_frame_free(served->frame);
    served->frame = NULL;
    request->body = STR_NULL;
}

struct writer *mesh_reply_begin(struct mesh_request *request)
{
    struct mesh_served *served =
        container_of(request, struct mesh_served, request);

    return mesh_body_begin(&served->writer, &request->arena);
}

void mesh_reply(struct mesh_request *request)
{
    struct mesh_served *served =
        container_of(request, struct mesh_served, request);

    if (mesh_body_bytes(&served->writer) > MESH_BODY_BYTES_MAX) {
        serve_answer(served, ERR_TOO_LARGE);
        return;
    }
    mesh_body_attach(&served->writer, &served->send);
    serve_answer(served, ERR_NONE);
}

void mesh_reply_early(struct mesh_request *request, struct str body)
{
    const struct mesh_served *served =
        container_of(request, struct mesh_served, request);

    if (served->guest != NULL) {
        link_send_copy(served->guest->link,
                       (struct link_header){.type = LINK_REPLY,
                                            .kind = MESH_REPLY_EARLY,
                                            .id = served->id},
                       body);
    }
}

void mesh_refuse(struct mesh_request *request, enum err err)
{
    serve_answer(container_of(request, struct mesh_served, request), err);
}
