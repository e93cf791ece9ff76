/* http_answer.c - answers out: whole ones, and long ones in parts.
 *
 * A part is made when the one before has left, and one part of all answers in a
 * turn: so an answer of any length holds one part in memory, and the loop
 * serves others in between. Each part is a chunk (RFC 9112, 7.1); a client of
 * HTTP/1.0 gets the bare bytes, and the end of the connection is theirs. */
#include "io/http/http_private.h"

#include "base/mem.h"
#include "base/must.h"

#include <http_parser.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static void http_conn_wrote(uv_write_t *write, int status);

struct http_raw {
    uv_write_t write;
    char *bytes;
};

static void http_raw_wrote(uv_write_t *write, int status)
{
    struct http_raw *raw = container_of(write, struct http_raw, write);

    (void)status; /* the next read or write fails too */
    mem_free(raw->bytes);
    mem_free(raw);
}

void http_conn_send_raw(struct http_conn *conn, char *bytes, size_t count)
{
    struct http_raw *raw = MEM_NEW(struct http_raw);
    uv_buf_t buffer = uv_buf_init(bytes, (unsigned)count);

    raw->bytes = bytes;
    if (uv_write(&raw->write, (uv_stream_t *)&conn->tcp, &buffer, 1,
                 http_raw_wrote) != 0) {
        http_raw_wrote(&raw->write, 0);
    }
}

/* An answer in the making: its bytes become conn->text. */
struct http_text {
    FILE *out;
    char *text;
    size_t bytes;
};

static void http_text_open(struct http_text *text)
{
    text->out = open_memstream(&text->text, &text->bytes);
    must(text->out != NULL);
}

/* Sends conn->chunk and the text; http_conn_wrote() frees it. */
static void http_text_send(struct http_text *text, struct http_conn *conn)
{
    uv_buf_t buffers[2];

    must(fclose(text->out) == 0 && conn->text == NULL);
    conn->text = text->text;
    buffers[0] = uv_buf_init(conn->chunk, (unsigned)strlen(conn->chunk));
    buffers[1] = uv_buf_init(text->text, (unsigned)text->bytes);
    if ((conn->tls != NULL && !http_tls_encrypt(conn, buffers)) ||
        uv_write(&conn->write, (uv_stream_t *)&conn->tcp, buffers,
                 ARRAY_COUNT(buffers), http_conn_wrote) != 0) {
        free(conn->text);
        conn->text = NULL;
        http_conn_close(conn);
        return;
    }
    conn->text_bytes = text->bytes;
    conn->server->unsent_bytes += text->bytes;
}

size_t http_server_unsent_bytes(const struct http_server *server)
{
    return server->unsent_bytes;
}

/* The header, up to the fields that say how long the body is. */
static void http_write_header(struct http_conn *conn, FILE *out,
                              const struct http_answer *answer)
{
    time_t now = (time_t)(env_wall_ms(conn->server->env) / 1000);
    const char *common = conn->server->options.fields;
    struct tm tm;
    char date[64] = "";

    /* Unread content must not be taken for the next request. */
    conn->keeps_alive = conn->keeps_alive && conn->content.left_bytes == 0 &&
                        !conn->content.is_chunked && conn->content.refusal == 0;
    gmtime_r(&now, &tm);
    strftime(date, sizeof(date), "%a, %d %b %Y %H:%M:%S GMT", &tm);
    fprintf(out,
            "HTTP/1.1 %d %s\r\nDate: %s\r\nContent-Type: %s\r\n"
            "Cache-Control: %s\r\nX-Content-Type-Options: nosniff\r\n"
            "Connection: %s\r\n%s%s",
            answer->status, http_status_str((enum http_status)answer->status),
            date, answer->type, answer->etag == NULL ? "no-store" : "no-cache",
            conn->keeps_alive ? "keep-alive" : "close",
            common == NULL ? "" : common,
            answer->fields == NULL ? "" : answer->fields);
    if (answer->etag != NULL) {
        fprintf(out, "ETag: %s\r\n", answer->etag);
    }
}

void http_conn_take(struct http_conn *conn)
{
    struct http_server *server = conn->server;

    must(!conn->is_asked && conn->body == NULL);
    conn->is_asked = true;
    conn->asked_ms = env_now_ms(server->env);
    list_remove(&conn->node);
    list_push(&server->answering, &conn->node);
    env_timer_set(server->env, &conn->timer, HTTP_SERVER_ANSWER_MS);
}

/* Whether the client is there still; the handler has answered. */
static bool http_conn_is_there(struct http_conn *conn)
{
    must(conn->is_asked);
    conn->is_asked = false;
    if (conn->is_closing) {
        http_conn_free_maybe(conn);
        return false;
    }
    return true;
}

void http_conn_send(struct http_conn *conn, const struct http_answer *answer)
{
    struct http_text text;

    if (!http_conn_is_there(conn)) {
        return;
    }
    http_text_open(&text);
    http_write_header(conn, text.out, answer);
    fprintf(text.out, "Content-Length: %zu\r\n\r\n", answer->body.len);
    if (!conn->is_head && answer->status != 304) {
        fwrite(answer->body.ptr, 1, answer->body.len, text.out);
    }
    http_text_send(&text, conn);
}

void http_conn_answer(struct http_conn *conn, int status, const char *type,
                      struct str body)
{
    http_conn_send(conn, &(struct http_answer){
                             .status = status, .type = type, .body = body});
}

/* Whether the request begins with "METHOD PATH", although it is refused. */
static bool http_conn_has_path(const struct http_conn *conn, const char *path)
{
    struct str rest = str_sub(conn->bytes, conn->count);
    struct str target;

    (void)http_list_next(&rest, ' ');
    target = http_list_next(&rest, ' ');
    return str_eq(http_list_next(&target, '?'), str_of(path));
}

void http_conn_refuse(struct http_conn *conn, int status, const char *text)
{
    const struct http_server_options *options = &conn->server->options;
    char line[sizeof(struct why) + 1];
    int bytes = snprintf(line, sizeof(line), "%s\n", text);
    struct http_answer answer = {.status = status,
                                 .type = "text/plain; charset=utf-8",
                                 .body = str_sub(line, (size_t)bytes)};

    if (status == 405) {
        answer.fields = options->rules.takes_put_and_delete
                            ? "Allow: GET, HEAD, POST, PUT, DELETE\r\n"
                        : options->rules.takes_post
                            ? "Allow: GET, HEAD, POST\r\n"
                            : "Allow: GET, HEAD\r\n";
    }
    conn->keeps_alive = false;
    if (options->refuse != NULL &&
        (options->refuse_path == NULL ||
         http_conn_has_path(conn, options->refuse_path))) {
        options->refuse(conn, status, answer.fields, text);
    } else {
        http_conn_send(conn, &answer);
    }
}

void http_conn_stream(struct http_conn *conn, const char *type,
                      struct http_body *body)
{
    struct http_text text;

    if (!http_conn_is_there(conn)) {
        body->end(body);
        return;
    }
    conn->body = body;
    conn->keeps_alive = conn->keeps_alive && !conn->is_1_0;
    http_conn_set_reset(conn, conn->is_1_0);
    http_text_open(&text);
    http_write_header(conn, text.out,
                      &(struct http_answer){
                          .status = 200, .type = type, .fields = body->fields});
    fputs(conn->is_1_0 ? "\r\n" : "Transfer-Encoding: chunked\r\n\r\n",
          text.out);
    if (conn->is_head) {
        http_conn_end_body(conn);
    } else if (body->ask != NULL) {
        http_conn_watch(conn);
    }
    http_text_send(&text, conn);
}

void http_conn_end_body(struct http_conn *conn)
{
    struct http_body *body = conn->body;

    if (body != NULL) {
        conn->body = NULL;
        body->end(body);
    }
}

/* Makes a chunk of the part: its size, and the end of it or of all. */
static void http_part_to_chunk(struct http_conn *conn, struct http_text *part,
                               bool is_last)
{
    snprintf(conn->chunk, sizeof(conn->chunk), "%zx\r\n", part->bytes);
    fputs(is_last && part->bytes > 0 ? "\r\n0\r\n\r\n" : "\r\n", part->out);
}

/* The next part of the body is due. */
static void http_conn_continue(struct http_conn *conn)
{
    if (conn->body->ask != NULL) {
        env_timer_set(conn->server->env, &conn->timer, HTTP_SERVER_PART_MS);
        conn->body->ask(conn->body);
        return;
    }
    list_push(&conn->server->due, &conn->due_node);
    env_timer_set(conn->server->env, &conn->server->turn, 0);
}

void http_conn_resume(struct http_conn *conn)
{
    must(conn->body != NULL && conn->body->is_paused);
    conn->body->is_paused = false;
    if (!conn->is_closing) {
        http_conn_continue(conn);
    }
}

static void http_conn_send_part(struct http_conn *conn, struct http_text *part,
                                bool is_last)
{
    if (!conn->is_1_0) {
        http_part_to_chunk(conn, part, is_last);
    }
    if (is_last) {
        http_conn_end_body(conn);
    }
    http_text_send(part, conn);
}

void http_conn_give(struct http_conn *conn, struct str part, bool is_last)
{
    struct http_text text;

    must(conn->body != NULL && (part.len > 0 || is_last));
    if (conn->is_closing) {
        return; /* the body ends with the connection */
    }
    if (is_last) { /* the next request may come before this write has ended */
        uv_read_stop((uv_stream_t *)&conn->tcp);
    }
    env_timer_set(conn->server->env, &conn->timer, HTTP_SERVER_PART_MS);
    http_text_open(&text);
    fwrite(part.ptr, 1, part.len, text.out);
    must(fflush(text.out) == 0);
    http_conn_send_part(conn, &text, is_last);
}

static void http_conn_make_part(struct http_conn *conn)
{
    struct http_text part;
    bool is_last;

    http_text_open(&part);
    is_last = !conn->body->part(conn->body, part.out);
    must(fflush(part.out) == 0);
    if (part.bytes == 0 && !is_last) {
        fclose(part.out);
        free(part.text);
        if (!conn->body->is_paused) {
            http_conn_continue(conn);
        }
        return;
    }
    http_conn_send_part(conn, &part, is_last);
}

void http_server_turn(struct env_timer *timer)
{
    struct http_server *server = container_of(timer, struct http_server, turn);
    struct http_conn *conn;

    if (list_is_empty(&server->due)) {
        return; /* it was closed meanwhile */
    }
    conn = container_of(list_pop(&server->due), struct http_conn, due_node);
    if (!list_is_empty(&server->due)) {
        env_timer_set(server->env, timer, 0);
    }
    http_conn_make_part(conn);
}

static void http_conn_wrote(uv_write_t *write, int status)
{
    struct http_conn *conn = container_of(write, struct http_conn, write);

    conn->server->unsent_bytes -= conn->text_bytes;
    free(conn->text);
    conn->text = NULL;
    mem_free(conn->records);
    conn->records = NULL;
    conn->chunk[0] = '\0';
    if (conn->is_closing) {
        return;
    }
    if (status != 0) {
        http_conn_close(conn);
    } else if (conn->body != NULL) {
        http_conn_continue(conn);
    } else {
        http_conn_answered(conn);
    }
}
