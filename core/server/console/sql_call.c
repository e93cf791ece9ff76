/* sql_call.c - /sql: one query for a program, as JSON or CSV.
 *
 *   guards -> login -> content -> the verb `sql` -> hold back -> stream
 *
 * A job formats the rows. Their first MiB is held back, so that most failures
 * get a status. After that, a failure cuts the answer. The next piece is read
 * from the job when the client has taken the last one. */
#include "server/console/console_private.h"

#include "base/csv.h"
#include "base/digest.h"
#include "base/mem.h"
#include "base/memtext.h"
#include "server/console/sql_call_core.h"

#define SQL_CALL_TOO_LARGE "the content exceeds 1 MiB"

enum { SQL_CALL_HELD_BYTES = 1 << 20 };

struct sql_call {
    struct http_body body;
    struct program_login login;
    struct site *site;
    struct principal principal;
    struct sql_asked asked;
    struct login_query query;
    struct byte_stream *stream;
    struct memtext lines; /* of the verb, that are not taken yet */
    struct memtext held;  /* of the body, that is not sent yet */
    int status;           /* 0: the query runs */
    const char *reason;   /* of a status other than 200; in the arena */
    bool is_new_query;    /* the audit log gets it */
    bool is_streaming;    /* the client has got status 200 */
    struct arena arena;
};

static void sql_call_free(struct http_body *body)
{
    struct sql_call *call = container_of(body, struct sql_call, body);

    byte_stream_close(call->stream);
    memtext_free(&call->lines);
    memtext_free(&call->held);
    arena_reset(&call->arena);
    mem_free(call);
}

static void sql_call_refuse(struct sql_call *call, int status,
                            const char *reason)
{
    console_refuse_with(call->login.conn, status,
                        status == 401 ? LOGIN_CHALLENGE : NULL, reason);
    sql_call_free(&call->body);
}

static void sql_call_finish(struct sql_call *call, int status,
                            struct str reason)
{
    call->status = status;
    call->reason = arena_printf(&call->arena, "%.*s", STR_ARG(reason)).ptr;
}

/* The entry that remembers the audited queries of this user and address. It is
 * in a list of its own, so it cannot serve as a login. */
static struct login *sql_call_caller(const struct sql_call *call)
{
    struct console *console = call->site->console;
    const struct principal *principal = &call->principal;
    int64_t now_ms = env_now_ms(console->env);
    struct login model = {.name = principal->name,
                          .site = call->site,
                          .ends_ms = now_ms + LOGIN_MS};
    struct login *caller;

    _Static_assert(DIGEST_SHA256_BYTES + sizeof(principal->address.bytes) <=
                       LOGIN_SECRET_DIGITS,
                   "the key must fit");
    digest_sha256(principal->name, (uint8_t *)model.csrf);
    memcpy(model.csrf + DIGEST_SHA256_BYTES, principal->address.bytes,
           sizeof(principal->address.bytes));
    caller = logins_find(&console->sql_callers, call->site,
                         str_sub(model.csrf, LOGIN_SECRET_DIGITS), now_ms);
    return caller != NULL ? caller
                          : logins_add(&console->sql_callers, &model, now_ms);
}

/* --- the answer --- */

static void sql_call_add_field(struct sql_call *call, struct str field)
{
    const char *fields = call->body.fields == NULL ? "" : call->body.fields;

    call->body.fields =
        arena_printf(&call->arena, "%s%s", fields, field.ptr).ptr;
}

/* Takes the whole lines, up to the one that ends the query. */
static void sql_call_take_lines(struct sql_call *call, struct str piece)
{
    struct arena arena = {0};
    const char *end;

    while (call->status == 0 &&
           (end = memchr(piece.ptr, '\n', piece.len)) != NULL) {
        size_t bytes = (size_t)(end - piece.ptr);
        struct str text;
        int status;

        fwrite(piece.ptr, 1, bytes, call->lines.out);
        status = sql_call_take(&call->asked, memtext_get(&call->lines), &arena,
                               &text);
        if (status == 0) {
            fwrite(text.ptr, 1, text.len, call->held.out);
        } else if (status == SQL_CALL_FIELD) {
            sql_call_add_field(call, text);
        } else {
            sql_call_finish(call, status, text);
        }
        must(fseeko(call->lines.out, 0, SEEK_SET) == 0);
        piece = str_sub(end + 1, piece.len - bytes - 1);
    }
    fwrite(piece.ptr, 1, piece.len, call->lines.out);
    arena_reset(&arena);
}

/* The reason for a person who looks at the end of the cut answer. */
static void sql_call_write_failure(struct sql_call *call)
{
    struct str row = JSON_PRINT(&call->arena, JSON_WORD("error", call->reason));

    fputc('\n', call->held.out);
    if (call->asked.is_csv) {
        csv_write_text(call->held.out, row, CSV_SAFE);
    } else {
        fputs(row.ptr, call->held.out);
    }
    fputc('\n', call->held.out);
}

/* http_body.ask */
static void sql_call_ask(struct http_body *body)
{
    struct sql_call *call = container_of(body, struct sql_call, body);
    struct str part = memtext_get(&call->held);

    if (call->status == 200) {
        http_conn_give(call->login.conn, part, true);
    } else if (part.len > 0) {
        http_conn_give(call->login.conn, part, false);
        must(fseeko(call->held.out, 0, SEEK_SET) == 0);
    } else if (call->status == 0) {
        byte_stream_read(call->stream);
    } else {
        http_conn_close(call->login.conn);
    }
}

static void sql_call_hold(struct sql_call *call)
{
    struct http_conn *conn = call->login.conn;
    struct str held = memtext_get(&call->held);
    const char *type =
        call->asked.is_csv ? "text/csv; charset=utf-8" : "application/json";

    if (call->status == 200) {
        http_conn_send(conn, &(struct http_answer){.status = 200,
                                                   .type = type,
                                                   .fields = call->body.fields,
                                                   .body = held});
        sql_call_free(&call->body);
    } else if (call->status != 0) {
        sql_call_refuse(call, call->status, call->reason);
    } else if (http_conn_is_gone(conn)) {
        sql_call_refuse(call, 400,
                        "the client closed its side of the connection before "
                        "the answer");
    } else if (held.len > SQL_CALL_HELD_BYTES) {
        call->is_streaming = true;
        http_conn_stream(conn, type, &call->body);
    } else {
        byte_stream_read(call->stream);
    }
}

/* A job sends a line at least four times a second. */
static void sql_call_got(void *arg, struct str piece)
{
    struct sql_call *call = arg;
    struct console *console = call->site->console;

    if (login_cache_has_ended(console, call->principal.name,
                              call->login.proof)) {
        sql_call_finish(call, 401,
                        STR_LIT("the password or token has ended during the "
                                "query: send the new one"));
    } else if (piece.len == 0) {
        sql_call_finish(call, 503,
                        STR_LIT("the broker has ended the query: try again"));
    } else {
        sql_call_take_lines(call, piece);
    }
    /* A query that failed may have been refused before it was audited. */
    if (call->status == 200 && call->is_new_query) {
        login_note_audited(sql_call_caller(call), call->query,
                           env_now_ms(console->env));
    }
    if (!call->is_streaming) {
        sql_call_hold(call);
        return;
    }
    if (call->status > 200) {
        sql_call_write_failure(call);
    }
    sql_call_ask(&call->body);
}

/* --- the request --- */

static void sql_call_send(struct sql_call *call, struct str line)
{
    struct byte_stream_handler handler = {.read = sql_call_got, .arg = call};
    struct console *console = call->site->console;

    call->query = login_query_of(line);
    call->is_new_query = !login_has_audited(sql_call_caller(call), call->query,
                                            env_now_ms(console->env));
    call->stream = verb_call_open(
        console, &call->principal, call->login.peer, line,
        call->is_new_query ? ADMIN_FROM_CLIENT : ADMIN_FROM_REFRESH, &handler);
    if (call->stream == NULL) {
        sql_call_refuse(call, 503, "the broker has no descriptors left");
    } else {
        byte_stream_read(call->stream);
    }
}

static void sql_call_start(void *arg, struct str content)
{
    struct sql_call *call = arg;
    const char *trouble = str_is_null(content)
                              ? "the client has left"
                              : console_trouble(call->site->console);
    int refusal = http_conn_content_refusal(call->login.conn);
    struct arena arena = {0};
    struct str line;
    struct why why;

    if (refusal != 0) {
        sql_call_refuse(
            call, refusal,
            refusal == 413 ? SQL_CALL_TOO_LARGE
            : refusal == 503
                ? CONSOLE_NO_ROOM
                : "the chunks of the content are malformed: check the client "
                  "and its proxy, or send Content-Length");
    } else if (trouble != NULL) {
        sql_call_refuse(call, 503, trouble);
    } else if (sql_call_line(&call->asked, content, &arena, &line, &why)) {
        sql_call_refuse(call, 400, why.text);
    } else {
        sql_call_send(call, line);
    }
    arena_reset(&arena);
}

static void sql_call_logged_in(struct program_login *login,
                               const struct principal *principal, int status,
                               const char *refusal)
{
    struct sql_call *call = container_of(login, struct sql_call, login);

    if (status != 200) {
        sql_call_refuse(call, status, refusal);
        return;
    }
    call->principal = principal_copy(principal, &call->arena);
    if (!http_conn_read_content(login->conn, sql_call_start, call)) {
        sql_call_refuse(call, 503, CONSOLE_NO_ROOM);
    }
}

void sql_call_refuse_header(struct http_conn *conn, int status,
                            const char *fields, const char *sentence)
{
    if (strcmp(sentence, HTTP_SERVER_LONG_HEADER) == 0) {
        console_refuse(conn, 413,
                       "the URL and the header exceed 16 KiB: POST the "
                       "content " SQL_CALL_JSON " instead");
    } else {
        console_refuse_with(conn, status, fields, sentence);
    }
}

void sql_call_answer(struct site *site, struct http_conn *conn,
                     const struct http_request *request)
{
    struct sql_call *call = MEM_NEW(struct sql_call);
    const char *trouble = console_trouble(site->console);
    struct why why;
    int status = sql_call_read(request, &call->arena, &call->asked, &why);

    call->body = (struct http_body){.ask = sql_call_ask, .end = sql_call_free};
    call->login = (struct program_login){
        .service = "sql", .conn = conn, .done = sql_call_logged_in};
    call->site = site;
    (void)memtext_open(&call->lines);
    (void)memtext_open(&call->held);
    if (!site->is_declared) {
        sql_call_refuse(call, 404,
                        "/sql needs a declared listener: add one with http = "
                        "true and console = \"read-only\" to config.lua");
    } else if (status != 200) {
        sql_call_refuse(call, status, why.text);
    } else if (trouble != NULL) {
        sql_call_refuse(call, 503, trouble);
    } else if (request->content_bytes > SQL_CALL_QUERY_BYTES_MAX) {
        sql_call_refuse(call, 413, SQL_CALL_TOO_LARGE);
    } else if (!login_cache_check(site->console, &call->login, request)) {
        sql_call_refuse(call, 401,
                        "/sql always needs a login: send a user and password "
                        "by HTTP Basic (curl -u NAME), or a bearer token; "
                        "`tidemark user add` creates a user");
    }
}
