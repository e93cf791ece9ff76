/* relayed.c - answers the requests that other brokers relay over MESH_ASK.
 *
 * Request and answer are the lines of admin.sock. The answer is gathered over
 * many turns and leaves as one reply. This broker checks the caller's right
 * again. */
#include "server/admin/admin_private.h"

/* live.partitions needs about 250 bytes for each partition. */
enum { RELAYED_ANSWER_BYTES_MAX = 64 << 20 };

/* In the arena of the request. */
struct peer_call {
    struct admin *admin;
    struct admin_caller caller;
    struct mesh_request *request;
    struct writer *answer;
    enum err err;
    struct env_timer timer;
    void (*next)(void *arg);
    void *next_arg;
};

static bool relayed_write(void *conn, struct str text)
{
    struct peer_call *peer = conn;

    if (writer_total(peer->answer) + text.len > RELAYED_ANSWER_BYTES_MAX) {
        peer->err = ERR_TOO_LARGE;
    }
    if (peer->err == ERR_NONE) {
        writer_raw(peer->answer, text.ptr, text.len);
    }
    return peer->err == ERR_NONE;
}

static void relayed_turn(struct env_timer *timer)
{
    struct peer_call *peer = container_of(timer, struct peer_call, timer);

    peer->next(peer->next_arg);
}

static void relayed_resume(void *conn, void (*next)(void *arg), void *arg)
{
    struct peer_call *peer = conn;

    peer->next = next;
    peer->next_arg = arg;
    env_timer_set(loop_env(controller_loop(peer->admin->options.controller)),
                  &peer->timer, 0);
}

static void relayed_done(void *conn)
{
    struct peer_call *peer = conn;
    struct admin *admin = peer->admin;

    if (peer->err == ERR_NONE) {
        mesh_reply(peer->request);
    } else {
        mesh_refuse(peer->request, peer->err);
    }
    admin_release(admin);
}

static void relayed_gone(struct mesh_request *request)
{
    ((struct peer_call *)request->context)->err = ERR_CLOSED;
}

static void relayed_verb(struct admin *admin, struct mesh_request *request)
{
    static const struct admin_channel channel = {relayed_write, relayed_resume,
                                                 relayed_done};
    struct peer_call *peer = ARENA_NEW(&request->arena, struct peer_call);
    struct admin_call *call;
    struct reader r;

    reader_init(&r, request->body.ptr, request->body.len);
    peer->caller = admin_socket_caller;
    if (request->kind == ADMIN_MESH_CALLER_LINE &&
        !caller_decode(&r, &request->arena, &peer->caller)) {
        mesh_refuse(request, ERR_INVALID_REQUEST);
        return;
    }
    peer->admin = admin;
    peer->request = request;
    peer->answer = mesh_reply_begin(request);
    peer->timer.fire = relayed_turn;
    request->context = peer;
    request->gone = relayed_gone;
    peer->admin->users++;
    call = admin_begin(admin, &peer->caller, &channel, peer,
                       str_sub(r.at, reader_left(&r)));
    if (call != NULL) {
        call->is_relayed = call->names_broker = true;
        call->verb->run(call);
    }
}

static void relayed_request(void *arg, struct mesh_request *request)
{
    if (request->kind <= ADMIN_MESH_CALLER_LINE) {
        relayed_verb(arg, request);
    } else {
        connected_request(arg, request);
    }
}

static void relayed_message(void *arg, int32_t from, uint8_t kind,
                            struct str body)
{
    connected_message(arg, from, kind, body);
}

void relayed_open(struct admin *admin)
{
    mesh_handle(controller_mesh(admin->options.controller), MESH_ASK,
                &(struct mesh_handler){.request = relayed_request,
                                       .message = relayed_message,
                                       .arg = admin});
}

void relayed_close(const struct admin *admin)
{
    mesh_handle(controller_mesh(admin->options.controller), MESH_ASK, NULL);
}
