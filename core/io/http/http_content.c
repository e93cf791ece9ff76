/* http_content.c - the content of a request.
 *
 * It is read only if the handler asks for it, so the handler can check a login
 * and the length first. */
#include "io/http/http_private.h"

#include "base/mem.h"
#include "base/must.h"

/* Without this, curl waits a second before it sends a large content. */
static void http_content_invite(struct http_conn *conn)
{
    const char *text = "HTTP/1.1 100 Continue\r\n\r\n";

    if (conn->tls != NULL) {
        http_tls_send_text(conn, text);
    } else {
        http_conn_send_raw(conn, mem_printf("%s", text), strlen(text));
    }
}

/* False: the server reads too much content already. */
static bool http_content_reserve(struct http_conn *conn, size_t capacity)
{
    struct http_content *content = &conn->content;
    size_t all = conn->server->contents_bytes - content->capacity + capacity;

    if (capacity > HTTP_SERVER_SMALL_CONTENT_BYTES &&
        all > HTTP_SERVER_CONTENTS_BYTES_MAX) {
        return false;
    }
    conn->server->contents_bytes = all;
    content->capacity = capacity;
    content->bytes = mem_realloc(content->bytes, capacity + 1);
    return true;
}

bool http_conn_read_content(struct http_conn *conn,
                            void (*done)(void *arg, struct str content),
                            void *arg)
{
    struct http_server *server = conn->server;
    struct http_content *content = &conn->content;

    must(conn->is_asked && content->done == NULL);
    if (conn->is_closing || !http_content_reserve(conn, content->left_bytes)) {
        return false;
    }
    content->done = done;
    content->arg = arg;
    /* A client that sends slowly may lose its place to a new one. */
    list_remove(&conn->node);
    list_push(&server->waiting, &conn->node);
    if (content->expects_continue) {
        http_content_invite(conn);
    }
    if (!conn->is_in_handle) {
        http_conn_next(conn);
    }
    return true;
}

int http_conn_content_refusal(const struct http_conn *conn)
{
    return conn->content.refusal;
}

/* Consumes chunks from the input. Returns 0, or the status of a refusal. */
static int http_content_take_chunks(struct http_conn *conn, struct str *input)
{
    struct http_content *content = &conn->content;
    struct str data;

    while ((data = http_chunks_next(&content->chunks, input)).len > 0) {
        size_t count = content->count + data.len;

        if (count > conn->server->options.rules.chunked_bytes_max) {
            return 413;
        }
        while (count > content->capacity) {
            if (!http_content_reserve(
                    conn, MAX(2 * content->capacity, (size_t)1024))) {
                return 503;
            }
        }
        memcpy(content->bytes + content->count, data.ptr, data.len);
        content->count = count;
    }
    return content->chunks.state == HTTP_CHUNKS_BROKEN ? 400 : 0;
}

bool http_content_gather(struct http_conn *conn)
{
    struct http_content *content = &conn->content;
    struct str input = str_sub(conn->bytes, conn->count);
    bool is_over;

    if (content->is_chunked) {
        content->refusal = http_content_take_chunks(conn, &input);
        is_over =
            content->refusal != 0 || content->chunks.state == HTTP_CHUNKS_WHOLE;
    } else {
        size_t count = MIN(input.len, content->left_bytes);

        memcpy(content->bytes + content->count, input.ptr, count);
        content->count += count;
        content->left_bytes -= count;
        input = str_sub(input.ptr + count, input.len - count);
        is_over = content->left_bytes == 0;
    }
    memmove(conn->bytes, input.ptr, input.len);
    conn->count = input.len;
    return is_over;
}

void http_content_end(struct http_conn *conn)
{
    struct http_content content = conn->content;

    if (content.done == NULL) {
        return;
    }
    conn->content = (struct http_content){.refusal = content.refusal};
    conn->server->contents_bytes -= content.capacity;
    if (conn->is_closing) {
        content.done(content.arg, STR_NULL);
    } else {
        list_remove(&conn->node);
        list_push(&conn->server->answering, &conn->node);
        content.done(content.arg, content.refusal != 0
                                      ? STR_NULL
                                      : str_sub(content.bytes, content.count));
    }
    explicit_bzero(content.bytes, content.count); /* it may hold a password */
    mem_free(content.bytes);
}
