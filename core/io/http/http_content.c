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

bool http_conn_read_content(struct http_conn *conn,
                            void (*done)(void *arg, struct str content),
                            void *arg)
{
    struct http_server *server = conn->server;
    struct http_content *content = &conn->content;

    must(conn->is_asked && content->done == NULL);
    if (conn->is_closing ||
        (content->left_bytes > HTTP_SERVER_SMALL_CONTENT_BYTES &&
         server->contents_bytes + content->left_bytes >
             HTTP_SERVER_CONTENTS_BYTES_MAX)) {
        return false;
    }
    server->contents_bytes += content->left_bytes;
    content->bytes = mem_alloc(content->left_bytes + 1);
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

bool http_content_gather(struct http_conn *conn)
{
    struct http_content *content = &conn->content;
    size_t count = MIN(conn->count, content->left_bytes);

    memcpy(content->bytes + content->count, conn->bytes, count);
    content->count += count;
    content->left_bytes -= count;
    conn->count -= count;
    memmove(conn->bytes, conn->bytes + count, conn->count);
    return content->left_bytes == 0;
}

void http_content_end(struct http_conn *conn)
{
    struct http_content content = conn->content;

    if (content.done == NULL) {
        return;
    }
    conn->content = (struct http_content){0};
    conn->server->contents_bytes -= content.count + content.left_bytes;
    if (conn->is_closing) {
        content.done(content.arg, STR_NULL);
    } else {
        list_remove(&conn->node);
        list_push(&conn->server->answering, &conn->node);
        content.done(content.arg, str_sub(content.bytes, content.count));
    }
    explicit_bzero(content.bytes, content.count); /* it may hold a password */
    mem_free(content.bytes);
}
