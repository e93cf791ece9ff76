/* connect.c - the verb "connect": turns the caller's socket into a Kafka
 * connection.
 *
 * For this broker, io/net/ takes over the socket. For another broker, a tunnel
 * carries its bytes over MESH_ASK to connected.c, one piece at a time in each
 * direction:
 *
 *   up:   dialed_got -> WRITE -> dialed_written -> the next read
 *   down: READ -> dialed_early -> dialed_wrote -> the next READ
 *
 * The call OPEN lasts as long as the tunnel, so both ends notice a lost link.
 * Its first early reply is empty, and says that the tunnel is open. */
#include "server/admin/admin_private.h"

#include "base/bytes.h"
#include "base/mem.h"
#include "io/net/byte_stream.h"
#include "config/settings/settings.h"

enum { CONNECT_TIMEOUT_MS = 8000 }; /* less than ASK_TIMEOUT_MS */

/* This end of a tunnel. */
struct dialed {
    struct admin *admin;
    struct list node;
    uint64_t number;
    struct admin_call *call;    /* until the tunnel is open */
    struct byte_stream *stream; /* from then on */
    struct env_timer timeout;
    struct mesh_call open;
    struct mesh_call write;
};

/* The caller's socket. -1: the call has failed. */
static int connect_take_socket(struct admin_call *call)
{
    int fd = line_conn_detach(admin_socket(call));

    if (fd < 0) {
        admin_fail(call, "the broker has no descriptors left");
    } else {
        admin_done(call);
    }
    return fd;
}

static struct loop *dialed_loop(const struct dialed *dialed)
{
    return controller_loop(dialed->admin->options.controller);
}

static struct mesh *dialed_mesh(const struct dialed *dialed)
{
    return controller_mesh(dialed->admin->options.controller);
}

static bool dialed_send(const struct dialed *dialed, enum admin_mesh_kind kind)
{
    uint8_t number[sizeof(dialed->number)];

    bytes_put_u64(number, dialed->number);
    return mesh_send(dialed_mesh(dialed), dialed->open.to, MESH_ASK,
                     (uint8_t)kind, str_sub(number, sizeof(number)));
}

/* err: the reason for a caller that still waits. */
static void dialed_close(struct dialed *dialed, enum err err)
{
    if (dialed->call != NULL) {
        admin_fail(dialed->call,
                   "broker %d did not answer (%s): see `tidemark cluster "
                   "status`",
                   dialed->open.to, err_text(err));
    }
    (void)dialed_send(dialed, ADMIN_MESH_CLOSE);
    env_timer_stop(loop_env(dialed_loop(dialed)), &dialed->timeout);
    byte_stream_close(dialed->stream);
    mesh_call_end(&dialed->open);
    mesh_call_end(&dialed->write);
    list_remove(&dialed->node);
    mem_free(dialed);
}

static void dialed_written(struct mesh_call *write)
{
    struct dialed *dialed = container_of(write, struct dialed, write);
    enum err err = write->err;

    mesh_call_end(write);
    if (err != ERR_NONE) {
        dialed_close(dialed, err);
    } else {
        byte_stream_read(dialed->stream);
    }
}

static void dialed_got(void *arg, struct str piece)
{
    struct dialed *dialed = arg;
    struct writer *w;

    if (piece.len == 0) {
        dialed_close(dialed, ERR_CLOSED);
        return;
    }
    dialed->write = (struct mesh_call){.to = dialed->open.to,
                                       .purpose = MESH_ASK,
                                       .kind = ADMIN_MESH_WRITE,
                                       .done = dialed_written};
    w = mesh_call_begin(&dialed->write);
    writer_i64(w, (int64_t)dialed->number);
    writer_raw(w, piece.ptr, piece.len);
    mesh_call(dialed_mesh(dialed), &dialed->write);
}

static void dialed_wrote(void *arg)
{
    if (!dialed_send(arg, ADMIN_MESH_READ)) {
        dialed_close(arg, ERR_BUSY);
    }
}

static void dialed_opened(struct dialed *dialed)
{
    struct byte_stream_handler handler = {dialed_got, dialed_wrote, dialed};
    int fd = connect_take_socket(dialed->call);

    dialed->call = NULL;
    env_timer_stop(loop_env(dialed_loop(dialed)), &dialed->timeout);
    if (fd < 0) {
        dialed_close(dialed, ERR_CLOSED);
        return;
    }
    dialed->stream = byte_stream_open(dialed_loop(dialed), fd, &handler);
    byte_stream_read(dialed->stream);
    dialed_wrote(dialed);
}

static void dialed_early(struct mesh_call *open, struct str body)
{
    struct dialed *dialed = container_of(open, struct dialed, open);

    if (dialed->call != NULL) {
        dialed_opened(dialed);
    } else {
        byte_stream_write(dialed->stream, body);
    }
}

static void dialed_ended(struct mesh_call *open)
{
    dialed_close(container_of(open, struct dialed, open),
                 open->err != ERR_NONE ? open->err : ERR_CLOSED);
}

static void dialed_timed_out(struct env_timer *timer)
{
    dialed_close(container_of(timer, struct dialed, timeout),
                 ERR_REQUEST_TIMED_OUT);
}

static void connect_other(struct admin_call *call, int32_t to)
{
    struct dialed *dialed = MEM_NEW(struct dialed);
    struct writer *w;

    dialed->admin = call->admin;
    dialed->call = call;
    dialed->number = ++call->admin->last_tunnel;
    dialed->timeout.fire = dialed_timed_out;
    dialed->open = (struct mesh_call){.to = to,
                                      .purpose = MESH_ASK,
                                      .kind = ADMIN_MESH_OPEN,
                                      .early = dialed_early,
                                      .done = dialed_ended};
    list_init(&dialed->node);
    list_push(&call->admin->dialed, &dialed->node);
    env_timer_set(loop_env(dialed_loop(dialed)), &dialed->timeout,
                  CONNECT_TIMEOUT_MS);
    w = mesh_call_begin(&dialed->open);
    writer_i64(w, (int64_t)dialed->number);
    caller_encode(w, call);
    mesh_call(dialed_mesh(dialed), &dialed->open);
}

void connect_close_all(struct admin *admin)
{
    list_each_safe(node, &admin->dialed)
    {
        dialed_close(container_of(node, struct dialed, node), ERR_STOPPING);
    }
}

static void connect_here(struct admin_call *call)
{
    const struct admin_options *options = call->options;
    /* They belong to the line server's connection, which outlives the turn. */
    const struct principal *principal = call->principal;
    struct str peer = call->peer;
    int fd = connect_take_socket(call);

    if (fd >= 0) {
        options->serve_kafka(options->arg, fd, principal, peer);
    }
}

static bool connect_is_secured(const struct settings *settings)
{
    for (size_t i = 0; i < settings->listener_count; i++) {
        const struct settings_listener *listener = &settings->listeners[i];

        if (!listener->is_http &&
            (listener->tls != NULL || listener->mechanisms != 0)) {
            return true;
        }
    }
    return false;
}

static void connect_verb(struct admin_call *call)
{
    const struct jsontree *broker = admin_member(call, "broker");
    const struct line_conn *conn = admin_socket(call);
    int32_t self = controller_node_id(call->options->controller);

    if (conn == NULL || guests_is_remote(conn)) {
        admin_fail(call, "\"connect\" works only on " ADMIN_SOCKET
                         ": connect to the broker's listener instead");
    } else if (broker != NULL &&
               (broker->kind != JSONTREE_WHOLE || broker->whole < 0 ||
                broker->whole > INT32_MAX)) {
        admin_fail(call, "\"broker\" must be a node id");
    } else if (jsontree_member(call->request, "if_secured")->whole != 0 &&
               !connect_is_secured(call->options->settings)) {
        admin_fail(call, "no listener of this broker has TLS or a login");
    } else if (broker == NULL || broker->whole == self) {
        connect_here(call);
    } else if (relay_check_level(call)) {
        connect_other(call, (int32_t)broker->whole);
    }
}

const struct admin_verb admin_connect_verbs[] = {
    {"connect",
     "After its answer, the socket is a Kafka connection to \"broker\" (this "
     "one without it) that needs no login; with \"if_secured\":true only if a "
     "listener has TLS or a login.",
     connect_verb, ADMIN_UNRELAYED, ADMIN_SUPERUSER | ADMIN_OR_ANY_JOB},
    {0},
};
