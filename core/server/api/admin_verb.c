/* admin_verb.c - request 10000: a verb of admin.sock from another machine.
 *
 * Each verb gets a socket pair, whose other end server/admin/ serves under the
 * caller's principal; it also checks the rights. One request takes one piece of
 * the answer from the pair, so a slow client slows the verb.
 *
 *   verb_start -> (control loop) verb_hand_over -> verb_handed_over -> verb_got
 */
#include "server/api/admin_verb.h"

#include "server/api/session.h"
#include "base/mem.h"
#include "io/net/byte_stream.h"
#include "io/net/line_server.h"
#include "wire/verb_request.h"

#define VERB_ERROR(text) STR_LIT("{\"error\":\"" text "\"}\n")

/* Belongs to its connection. */
struct verb_answer {
    struct env *env;
    struct byte_stream *stream;  /* NULL: no verb is under way */
    struct api_request *waiting; /* for a piece */
    struct env_timer idle;       /* gives the caller's place back */
};

/* In the arena of the request. */
struct verb_start {
    struct call call;
    struct api_request *r;
    struct principal principal;
    struct str line;
    int fd;
    bool is_served;
    bool is_gone;
};

static void verb_respond(struct api_request *r, struct str piece)
{
    writer_bytes(api_answer_begin(r, piece.len), false, false, piece);
    api_answer_end(r);
}

static void verb_drop(struct verb_answer *answer)
{
    env_timer_stop(answer->env, &answer->idle);
    byte_stream_close(answer->stream);
    answer->stream = NULL;
}

void verb_answer_free(struct verb_answer *answer)
{
    if (answer != NULL) {
        verb_drop(answer);
        mem_free(answer);
    }
}

static void verb_idles(struct env_timer *timer)
{
    verb_drop(container_of(timer, struct verb_answer, idle));
}

static struct verb_answer *verb_answer_of(const struct api_request *r)
{
    struct verb_answer **answer = session_verb_answer(r);

    if (*answer == NULL) {
        *answer = MEM_NEW(struct verb_answer);
        (*answer)->env = loop_env(conn_loop(r->request->conn));
        (*answer)->idle.fire = verb_idles;
    }
    return *answer;
}

static void verb_got(void *arg, struct str piece)
{
    struct verb_answer *answer = arg;
    struct api_request *r = answer->waiting;

    answer->waiting = NULL;
    if (piece.len == 0) {
        verb_drop(answer);
    } else {
        env_timer_set(answer->env, &answer->idle, LINE_SERVER_IDLE_MS);
    }
    verb_respond(r, piece);
}

static void verb_gone(struct request *request)
{
    verb_got(verb_answer_of(request->context), STR_LIT(""));
}

static void verb_wait(struct api_request *r)
{
    struct verb_answer *answer = verb_answer_of(r);

    if (answer->stream == NULL) {
        verb_respond(r, STR_LIT(""));
        return;
    }
    env_timer_stop(answer->env, &answer->idle);
    answer->waiting = r;
    r->request->gone = verb_gone;
    byte_stream_read(answer->stream);
}

/* On the control loop. */
static void verb_hand_over(struct call *call)
{
    struct verb_start *start = container_of(call, struct verb_start, call);
    const struct api_options *options = &start->r->api->options;

    start->is_served = options->serve_verb(
        options->arg, start->fd, &start->principal,
        str_of(conn_peer(start->r->request->conn)), start->line.len);
    call_return(call);
}

static void verb_handed_over(struct call *call)
{
    const struct verb_start *start =
        container_of(call, struct verb_start, call);
    struct verb_answer *answer = verb_answer_of(start->r);

    if (start->is_gone) {
        verb_drop(answer);
    } else if (start->is_served) {
        byte_stream_write(answer->stream, start->line);
    }
    verb_wait(start->r);
}

static void verb_start_gone(struct request *request)
{
    const struct api_request *r = request->context;

    ((struct verb_start *)r->own)->is_gone = true;
}

static void verb_start(struct api_request *r, struct str line)
{
    struct verb_start *start = ARENA_NEW(r->arena, struct verb_start);
    struct verb_answer *answer = verb_answer_of(r);
    struct byte_stream_handler handler = {.read = verb_got, .arg = answer};

    *start = (struct verb_start){
        .call = {.run = verb_hand_over, .done = verb_handed_over},
        .r = r,
        .principal = principal_copy(api_principal(r), r->arena),
        .line = line};
    verb_drop(answer);
    answer->stream = byte_stream_open_pair(conn_loop(r->request->conn),
                                           &handler, &start->fd);
    if (answer->stream == NULL) {
        verb_respond(r, VERB_ERROR("the broker has no descriptors left"));
        return;
    }
    r->own = start;
    r->request->gone = verb_start_gone;
    call_start(&start->call, controller_loop(r->api->options.controller));
}

bool admin_verb_take(struct api_request *r)
{
    bool has_logged_in = api_principal(r)->has_logged_in;
    struct str line;

    if (r->version != 0 || verb_request_decode(&r->body, &line) != ERR_NONE ||
        (line.len == 0 && !has_logged_in)) {
        return false;
    }
    if (!has_logged_in) {
        verb_respond(
            r, VERB_ERROR("this command needs a login, and this listener has "
                          "none: use a listener with `sasl` or `client_ca`, "
                          "or run the command on a broker's machine"));
    } else if (line.len > 0) {
        verb_start(r, line);
    } else {
        verb_wait(r);
    }
    return true;
}
