/* verb_call.c - POST /api/VERB: a verb of admin.sock for a browser.
 *
 * Each call gets a socket pair, whose other end server/admin/ serves under the
 * login's principal; it also checks the rights. A piece of the answer is read
 * only when the one before has left, so a slow browser slows the verb. A
 * browser that leaves closes the pair, which ends the verb.
 *
 *   verb_call_answer -> verb_call_start -> verb_call_ask <-> verb_call_got
 */
#include "server/console/console_private.h"

#include "base/mem.h"

#define CALL_DONE  "{\"done\":true}\n"
#define CALL_ENDED "{\"error\":\"the login has ended: log in again\"}\n"

enum { CALL_CONTENT_BYTES_MAX = 4 << 20 };

struct verb_call {
    struct http_body body;
    struct site *site;
    struct http_conn *conn;
    const struct admin_verb *verb;
    char csrf[LOGIN_SECRET_DIGITS + 1]; /* the login may end during the call */
    struct byte_stream *stream;
    struct login_query query;
    bool is_new_query; /* the audit log gets it */
    bool is_in_row;    /* the last piece has ended within a line */
};

static void verb_call_end(struct http_body *body)
{
    struct verb_call *call = container_of(body, struct verb_call, body);

    byte_stream_close(call->stream);
    mem_free(call);
}

static void verb_call_ask(struct http_body *body)
{
    byte_stream_read(container_of(body, struct verb_call, body)->stream);
}

static bool verb_call_is_done(struct str piece)
{
    size_t bytes = strlen(CALL_DONE);

    return piece.len >= bytes &&
           memcmp(piece.ptr + piece.len - bytes, CALL_DONE, bytes) == 0;
}

static void verb_call_got(void *arg, struct str piece)
{
    struct verb_call *call = arg;
    struct login *login = login_find(call->site, str_of(call->csrf));

    if (piece.len == 0) {
        http_conn_give(call->conn, piece, true);
        return;
    }
    if (login == NULL) { /* \030 is ASK_CANCEL */
        http_conn_give(
            call->conn,
            str_of(call->is_in_row ? "\030\n" CALL_ENDED : CALL_ENDED), true);
        return;
    }
    /* A query that failed may have been refused before it was audited. */
    if (call->is_new_query && verb_call_is_done(piece)) {
        login_note_audited(login, call->query,
                           env_now_ms(call->site->console->env));
    }
    call->is_in_row = piece.ptr[piece.len - 1] != '\n';
    http_conn_give(call->conn, piece, false);
}

struct byte_stream *verb_call_open(struct console *console,
                                   const struct principal *principal,
                                   const char *peer, struct str line,
                                   enum admin_origin origin,
                                   const struct byte_stream_handler *handler)
{
    int fd;
    struct byte_stream *stream =
        byte_stream_open_pair(console->options.loop, handler, &fd);

    if (stream != NULL && admin_serve_remote(console->admin, fd, principal,
                                             str_of(peer), line.len, origin)) {
        byte_stream_write(stream, line);
        byte_stream_end(stream);
    }
    return stream;
}

/* False: there are no descriptors left. */
static bool verb_call_send(struct verb_call *call, const struct login *login,
                           struct str line)
{
    struct console *console = call->site->console;
    struct byte_stream_handler handler = {.read = verb_call_got, .arg = call};
    char peer[PEERS_TEXT_BYTES];
    struct principal principal;
    bool is_repeat = false;

    if ((call->verb->right & ADMIN_CONSOLE_CHANGES) == 0) {
        call->query = login_query_of(line);
        is_repeat =
            login_has_audited(login, call->query, env_now_ms(console->env));
        call->is_new_query = !is_repeat;
    }
    http_conn_print_peer(call->conn, peer);
    principal = login_principal(login, peer);
    call->stream = verb_call_open(
        console, &principal, peer, line,
        is_repeat ? ADMIN_FROM_REFRESH : ADMIN_FROM_CONSOLE, &handler);
    return call->stream != NULL;
}

static void verb_call_refuse(struct verb_call *call, int status,
                             const char *reason)
{
    console_refuse(call->conn, status, reason);
    mem_free(call);
}

static void verb_call_start(void *arg, struct str content)
{
    struct verb_call *call = arg;
    const char *trouble = console_trouble(call->site->console);
    const struct login *login = login_find(call->site, str_of(call->csrf));
    struct arena arena = {0};
    struct str line = browser_verb_line(call->verb->name, content, &arena);

    if (str_is_null(line)) {
        verb_call_refuse(call, 400, "a call needs a JSON object, such as {}");
    } else if (trouble != NULL) {
        verb_call_refuse(call, 503, trouble);
    } else if (login == NULL) {
        verb_call_refuse(call, 401, "the login has ended: log in again");
    } else if (!verb_call_send(call, login, line)) {
        verb_call_refuse(call, 503, "the broker has no descriptors left");
    } else {
        http_conn_stream(call->conn, "application/x-ndjson", &call->body);
    }
    arena_reset(&arena);
}

void verb_call_answer(struct site *site, const struct login *login,
                      struct str name, struct http_conn *conn,
                      const struct http_request *request)
{
    const struct admin_verb *verb = admin_find(site->console->verbs, name);
    struct verb_call *call;

    if (verb == NULL ||
        (verb->right & (ADMIN_CONSOLE_READS | ADMIN_CONSOLE_CHANGES)) == 0) {
        console_refuse(conn, 404, "the console has no such verb");
        return;
    }
    if ((verb->right & ADMIN_CONSOLE_CHANGES) != 0 &&
        site->listener->console == CONSOLE_READ_ONLY) {
        console_refuse(
            conn, 403,
            "this console is read-only: use the command line for changes");
        return;
    }
    call = MEM_NEW(struct verb_call);
    call->body = (struct http_body){.ask = verb_call_ask, .end = verb_call_end};
    call->site = site;
    call->conn = conn;
    call->verb = verb;
    memcpy(call->csrf, login->csrf, sizeof(call->csrf));
    if (!console_read_content(conn, request, CALL_CONTENT_BYTES_MAX,
                              verb_call_start, call)) {
        mem_free(call);
    }
}
