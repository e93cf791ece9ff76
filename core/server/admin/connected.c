/* connected.c - the far end of the tunnels of connect.c.
 *
 * Each tunnel ends in a socket pair, whose other end io/net/ serves as a Kafka
 * connection. */
#include "server/admin/admin_private.h"

#include "base/mem.h"
#include "io/net/byte_stream.h"

struct served {
    struct list node;
    uint64_t number; /* among the tunnels of the broker open->from */
    struct byte_stream *stream;
    struct mesh_request *open;
    struct mesh_request *write; /* NULL: none is under way */
};

static void served_wrote(void *arg)
{
    struct served *served = arg;

    if (served->write != NULL) {
        mesh_reply(served->write);
        served->write = NULL;
    }
}

static void served_close(struct served *served)
{
    served_wrote(served);
    mesh_reply(served->open);
    byte_stream_close(served->stream);
    list_remove(&served->node);
    mem_free(served);
}

static void served_got(void *arg, struct str piece)
{
    struct served *served = arg;

    if (piece.len == 0) {
        served_close(served);
    } else {
        mesh_reply_early(served->open, piece);
    }
}

static void served_gone(struct mesh_request *open)
{
    served_close(open->context);
}

/* The newest one, because a broker that has restarted counts from 1 again. */
static struct served *served_find(const struct admin *admin, int32_t from,
                                  uint64_t number)
{
    for (struct list *at = admin->served.prev; at != &admin->served;
         at = at->prev) {
        struct served *served = container_of(at, struct served, node);

        if (served->number == number && served->open->from == from) {
            return served;
        }
    }
    return NULL;
}

static void served_open(struct admin *admin, struct mesh_request *request,
                        uint64_t number, const struct admin_caller *caller)
{
    const struct admin_options *options = &admin->options;
    struct served *served = MEM_NEW(struct served);
    struct byte_stream_handler handler = {served_got, served_wrote, served};
    int fd = -1;

    served->stream = byte_stream_open_pair(controller_loop(options->controller),
                                           &handler, &fd);
    if (served->stream == NULL) {
        mem_free(served);
        mesh_refuse(request, ERR_BROKER_NOT_AVAILABLE);
        return;
    }
    served->number = number;
    served->open = request;
    list_init(&served->node);
    list_push(&admin->served, &served->node);
    request->context = served;
    request->gone = served_gone;
    options->serve_kafka(options->arg, fd, &caller->principal, caller->peer);
    mesh_reply_early(request, STR_LIT(""));
}

void connected_request(struct admin *admin, struct mesh_request *request)
{
    struct admin_caller caller;
    struct served *served;
    struct reader r;
    uint64_t number;

    reader_init(&r, request->body.ptr, request->body.len);
    number = (uint64_t)reader_i64(&r);
    served = served_find(admin, request->from, number);
    if (request->kind == ADMIN_MESH_OPEN &&
        caller_decode(&r, &request->arena, &caller)) {
        served_open(admin, request, number, &caller);
    } else if (request->kind == ADMIN_MESH_WRITE && !r.failed &&
               served != NULL && served->write == NULL) {
        served->write = request;
        byte_stream_write(served->stream, str_sub(r.at, reader_left(&r)));
    } else {
        mesh_refuse(request, ERR_INVALID_REQUEST);
    }
}

void connected_message(struct admin *admin, int32_t from, uint8_t kind,
                       struct str body)
{
    struct served *served;
    struct reader r;

    reader_init(&r, body.ptr, body.len);
    served = served_find(admin, from, (uint64_t)reader_i64(&r));
    if (served != NULL && kind == ADMIN_MESH_READ) {
        byte_stream_read(served->stream);
    } else if (served != NULL && kind == ADMIN_MESH_CLOSE) {
        served_close(served);
    }
}

void connected_close_all(struct admin *admin)
{
    list_each_safe(node, &admin->served)
    {
        served_close(container_of(node, struct served, node));
    }
}
