/* http_tls.c - TLS on a connection of the HTTP server.
 *
 * libuv owns the socket, so records pass through memory. The socket is not read
 * while a step of the handshake waits in the server's queue. */
#include "io/http/http_private.h"

#include "base/mem.h"
#include "io/net/peers.h"
#include "io/net/tls.h"
#include "io/net/tls_server.h"

static void http_tls_send(struct http_conn *conn)
{
    size_t count;
    char *records = tls_take_output(conn->tls, &count);

    if (records != NULL) {
        http_conn_send_raw(conn, records, count);
    }
}

void http_tls_send_text(struct http_conn *conn, const char *text)
{
    if (tls_write(conn->tls, text, strlen(text)) == TLS_DONE) {
        http_tls_send(conn);
    }
}

static void http_tls_refuse(struct http_conn *conn, const char *reason)
{
    struct http_server *server = conn->server;
    char peer[PEERS_TEXT_BYTES];

    http_conn_print_peer(conn, peer);
    trace_gated(&server->gate, env_now_ms(server->env), HTTP_LINES_A_SECOND,
                "closed %s: listener %s serves HTTPS: %s", peer,
                server->options.name, reason);
    http_conn_close(conn);
}

static bool http_tls_open(struct http_conn *conn)
{
    struct http_server *server = conn->server;
    struct sockaddr_storage local = {0};
    int bytes = sizeof(local);
    struct why why;

    (void)uv_tcp_getsockname(&conn->tcp, (struct sockaddr *)&local, &bytes);
    if (tls_server_accept(server->options.tls, -1, &local,
                          env_wall_ms(server->env), &conn->tls, &why)) {
        http_tls_refuse(conn, why.text);
        return false;
    }
    return true;
}

void http_tls_receive(struct http_conn *conn, size_t count)
{
    if (conn->tls == NULL && !http_tls_open(conn)) {
        return;
    }
    tls_feed(conn->tls, conn->bytes + conn->count, count);
    if (tls_is_established(conn->tls)) {
        http_conn_next(conn);
    } else {
        tls_queue_add(&conn->server->handshakes, &conn->due_node);
    }
}

void http_tls_step(struct list *node)
{
    struct http_conn *conn = container_of(node, struct http_conn, due_node);
    enum tls_status status = tls_handshake(conn->tls);
    int first_byte = tls_first_byte(conn->tls);
    struct why why;

    http_tls_send(conn);
    if (status == TLS_DONE || status == TLS_WANT_READ) {
        http_conn_next(conn);
    } else if (first_byte >= 'A' && first_byte <= 'Z') {
        http_tls_refuse(conn, "the client has to ask by https, not http");
    } else {
        tls_explain(conn->tls, &why);
        http_tls_refuse(conn, why.text);
    }
}

bool http_tls_decrypt(struct http_conn *conn)
{
    size_t room = HTTP_SERVER_HEADER_BYTES_MAX - conn->count;
    size_t count;
    enum tls_status status;

    if (!tls_is_established(conn->tls) || room == 0) {
        return true;
    }
    status = tls_read(conn->tls, conn->bytes + conn->count, room, &count);
    conn->count += count;
    return status == TLS_DONE || status == TLS_WANT_READ;
}

bool http_tls_encrypt(struct http_conn *conn, uv_buf_t buffers[2])
{
    size_t count;

    for (int i = 0; i < 2; i++) {
        for (size_t at = 0; at < buffers[i].len; at += TLS_WRITE_BYTES_MAX) {
            if (tls_write(conn->tls, buffers[i].base + at,
                          MIN(buffers[i].len - at,
                              (size_t)TLS_WRITE_BYTES_MAX)) != TLS_DONE) {
                return false;
            }
        }
    }
    mem_free(conn->records);
    conn->records = tls_take_output(conn->tls, &count);
    buffers[0].len = 0;
    buffers[1] = uv_buf_init(conn->records, (unsigned)count);
    return true;
}

void http_tls_shutdown(struct http_conn *conn)
{
    tls_shutdown(conn->tls);
    http_tls_send(conn);
}
