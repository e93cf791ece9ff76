/* http_server.c - connections: requests in, and how each of them ends.
 *
 * 1. http_conn_read(): bytes are gathered until there is a whole header.
 * 2. http_conn_ask(): the handler gets the request. Nothing is read meanwhile,
 *    but for the request's content, if the handler asks for it.
 * 3. http_answer.c sends the answer.
 * 4. http_conn_answered(): the next request, or the end: the client is told
 *    that nothing more comes, and what it still sends is thrown away. A socket
 *    that is closed with unread bytes would take the answer back.
 *
 * Invariants:
 * 1. A connection is freed when its handle is closed, its handler has answered
 *    and the body has ended.
 * 2. Its timer always runs: nobody can hold a place for ever.
 * 3. It is in one of the two lists until it closes. */
#include "io/http/http_private.h"

#include "base/mem.h"
#include "base/must.h"
#include "io/net/tls.h"

#include <poll.h>
#include <unistd.h>

enum {
    BACKLOG = 128,
    LINGER_MS = 2000,   /* for the client's end, behind the last answer */
    PATIENCE_MS = 5000, /* an answer that takes longer may lose its place */
};

/* --- the end of things --- */

static void http_server_free_maybe(struct http_server *server)
{
    if (server->is_closed && server->conns_count == 0) {
        void (*done)(void *) = server->done;
        void *arg = server->done_arg;

        mem_free(server);
        done(arg);
    }
}

/* Invariant 1. */
void http_conn_free_maybe(struct http_conn *conn)
{
    struct http_server *server = conn->server;

    if (conn->is_closed && !conn->is_asked) {
        must(conn->body == NULL);
        tls_free(conn->tls);
        mem_free(conn->records);
        mem_free(conn->bytes);
        mem_free(conn);
        server->conns_count--;
        http_server_free_maybe(server);
    }
}

static void http_conn_closed(uv_handle_t *handle)
{
    struct http_conn *conn = handle->data;

    http_content_end(conn); /* its reader answers, which must not free conn */
    conn->is_closed = true;
    http_conn_end_body(conn);
    http_conn_free_maybe(conn);
}

void http_conn_close(struct http_conn *conn)
{
    if (!conn->is_closing) {
        conn->is_closing = true;
        conn->server->open_count--;
        list_remove(&conn->node);
        list_remove(&conn->due_node);
        env_timer_stop(conn->server->env, &conn->timer);
        /* HTTP/1.0 has no last chunk, so only a reset marks a cut answer. */
        if (!conn->is_1_0 || (conn->body == NULL && conn->text == NULL) ||
            uv_tcp_close_reset(&conn->tcp, http_conn_closed) != 0) {
            uv_close((uv_handle_t *)&conn->tcp, http_conn_closed);
        }
    }
}

void http_conn_set_reset(struct http_conn *conn, bool resets)
{
    struct linger linger = {.l_onoff = resets};
    int fd;

    if (conn->resets != resets &&
        uv_fileno((const uv_handle_t *)&conn->tcp, &fd) == 0) {
        (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &linger, sizeof(linger));
        conn->resets = resets;
    }
}

bool http_conn_is_gone(const struct http_conn *conn)
{
    struct pollfd poller = {.events = POLLRDHUP};

    return conn->is_closing ||
           uv_fileno((const uv_handle_t *)&conn->tcp, &poller.fd) != 0 ||
           poll(&poller, 1, 0) > 0;
}

static void http_conn_time_over(struct env_timer *timer)
{
    http_conn_close(container_of(timer, struct http_conn, timer));
}

/* --- requests in --- */

void http_conn_print_peer(const struct http_conn *conn,
                          char text[PEERS_TEXT_BYTES])
{
    struct sockaddr_storage address = {0};
    int bytes = sizeof(address);

    (void)uv_tcp_getpeername(&conn->tcp, (struct sockaddr *)&address, &bytes);
    peers_print(&address, text);
}

struct tls *http_conn_tls(const struct http_conn *conn)
{
    return conn->tls;
}

/* The client speaks another protocol: says so to whoever runs the broker. */
static void http_conn_close_stranger(struct http_conn *conn)
{
    struct http_server *server = conn->server;
    char peer[PEERS_TEXT_BYTES];
    const char *what = "not HTTP";

    if (conn->bytes[0] == 0) {
        what = "Kafka's protocol: it needs the port of another listener";
    } else if (conn->bytes[0] == 0x16) {
        what = "TLS: it has to ask by http, not https";
    }
    http_conn_print_peer(conn, peer);
    trace_gated(&server->gate, env_now_ms(server->env), HTTP_LINES_A_SECOND,
                "closed %s: listener %s serves HTTP, and this client speaks %s",
                peer, server->options.name, what);
    http_conn_close(conn);
}

/* Hands on the request whose header has so many bytes, or refuses it. */
static void http_conn_ask(struct http_conn *conn, size_t header_bytes)
{
    struct http_server *server = conn->server;
    struct http_request request = {.path = STR_NULL};
    struct why why = {""};
    int status = http_request_read(str_sub(conn->bytes, header_bytes),
                                   &server->options.rules, &request, &why);

    conn->is_head = request.is_head;
    conn->is_1_0 = request.is_1_0;
    conn->keeps_alive = request.keeps_alive && status == 200;
    conn->content.left_bytes = request.content_bytes;
    conn->content.is_chunked = request.is_chunked;
    conn->content.expects_continue = request.expects_continue;
    http_conn_take(conn);
    if (status == 200) {
        conn->is_in_handle = true;
        server->options.handle(server->options.arg, conn, &request);
        conn->is_in_handle = false;
    } else {
        http_conn_refuse(conn, status, why.text);
    }
    conn->count -= header_bytes;
    memmove(conn->bytes, conn->bytes + header_bytes, conn->count);
    conn->searched = 0;
}

static void http_conn_read(uv_stream_t *stream, ssize_t count,
                           const uv_buf_t *buffer);

static void http_conn_alloc(uv_handle_t *handle, size_t hint, uv_buf_t *out)
{
    struct http_conn *conn = handle->data;

    (void)hint;
    if (conn->bytes == NULL) {
        conn->bytes = mem_alloc(HTTP_SERVER_HEADER_BYTES_MAX);
    }
    *out = uv_buf_init(conn->bytes + conn->count,
                       (unsigned)(HTTP_SERVER_HEADER_BYTES_MAX - conn->count));
}

/* Gathers the content of a request; reads on until it is whole. */
static void http_conn_next_content(struct http_conn *conn)
{
    bool has_ended = false;
    bool is_over;

    while (!(is_over = http_content_gather(conn))) {
        has_ended = conn->tls != NULL && !http_tls_decrypt(conn);
        if (conn->count == 0) {
            break;
        }
    }
    if (is_over) {
        http_content_end(conn);
    } else if (has_ended) {
        http_conn_close(conn);
    } else {
        must(uv_read_start((uv_stream_t *)&conn->tcp, http_conn_alloc,
                           http_conn_read) == 0);
    }
}

static void http_conn_next_header(struct http_conn *conn)
{
    size_t header_bytes;
    bool has_ended = conn->tls != NULL && !http_tls_decrypt(conn);

    header_bytes =
        http_request_end(str_sub(conn->bytes, conn->count), conn->searched);
    conn->searched = conn->count;
    if (header_bytes > 0) {
        http_conn_ask(conn, header_bytes);
    } else if (conn->count == HTTP_SERVER_HEADER_BYTES_MAX) {
        conn->is_head = false; /* the last request may have been one */
        http_conn_take(conn);
        http_conn_refuse(conn, 400, HTTP_SERVER_LONG_HEADER);
        conn->count = 0;
    } else if (conn->count > 0 && (unsigned char)conn->bytes[0] < ' ' &&
               conn->bytes[0] != '\r' && conn->bytes[0] != '\n') {
        http_conn_close_stranger(conn);
    } else if (has_ended) {
        http_conn_close(conn);
    } else {
        must(uv_read_start((uv_stream_t *)&conn->tcp, http_conn_alloc,
                           http_conn_read) == 0);
    }
}

void http_conn_next(struct http_conn *conn)
{
    if (conn->content.done == NULL) {
        http_conn_next_header(conn);
    }
    if (conn->content.done != NULL) {
        http_conn_next_content(conn);
    }
}

static void http_conn_read(uv_stream_t *stream, ssize_t count,
                           const uv_buf_t *buffer)
{
    struct http_conn *conn = stream->data;

    (void)buffer;
    if (count < 0) {
        http_conn_close(conn);
        return;
    }
    if (count == 0 || conn->is_last) {
        return;
    }
    if (conn->body != NULL) { /* a request that did not wait is dropped */
        conn->keeps_alive = false;
        return;
    }
    if (!conn->has_begun) {
        conn->has_begun = true;
        env_timer_set(conn->server->env, &conn->timer, HTTP_SERVER_HEADER_MS);
    }
    uv_read_stop(stream);
    if (conn->server->options.tls != NULL) {
        http_tls_receive(conn, (size_t)count);
        return;
    }
    conn->count += (size_t)count;
    http_conn_next(conn);
}

void http_conn_watch(struct http_conn *conn)
{
    must(uv_read_start((uv_stream_t *)&conn->tcp, http_conn_alloc,
                       http_conn_read) == 0);
}

static void http_conn_shut(uv_shutdown_t *request, int status)
{
    (void)request;
    (void)status;
}

/* Waits for the client in the list of those that do. */
static void http_conn_wait(struct http_conn *conn, int64_t wait_ms)
{
    list_remove(&conn->node);
    list_push(&conn->server->waiting, &conn->node);
    env_timer_set(conn->server->env, &conn->timer, wait_ms);
}

void http_conn_answered(struct http_conn *conn)
{
    http_conn_set_reset(conn, false); /* a reset would drop unsent bytes */
    conn->has_begun = conn->count > 0;
    conn->content.left_bytes = 0;
    if (conn->keeps_alive) {
        http_conn_wait(conn, conn->count == 0 ? HTTP_SERVER_IDLE_MS
                                              : HTTP_SERVER_HEADER_MS);
        http_conn_next(conn);
        return;
    }
    conn->is_last = true;
    conn->count = 0;
    http_conn_wait(conn, LINGER_MS);
    if (conn->tls != NULL) {
        http_tls_shutdown(conn);
    }
    if (uv_shutdown(&conn->shutdown, (uv_stream_t *)&conn->tcp,
                    http_conn_shut) != 0) {
        http_conn_close(conn);
        return;
    }
    must(uv_read_start((uv_stream_t *)&conn->tcp, http_conn_alloc,
                       http_conn_read) == 0);
}

/* --- connections --- */

/* Closes the connection that is the least loss, for the sake of a new one. */
static bool http_server_make_room(struct http_server *server)
{
    struct http_conn *conn;

    if (!list_is_empty(&server->waiting)) {
        conn = container_of(server->waiting.next, struct http_conn, node);
    } else {
        conn = container_of(server->answering.next, struct http_conn, node);
        if (env_now_ms(server->env) - conn->asked_ms < PATIENCE_MS) {
            return false;
        }
    }
    http_conn_close(conn);
    return true;
}

static void http_server_connected(uv_stream_t *stream, int status)
{
    struct http_server *server = stream->data;
    bool has_room = server->open_count < server->options.connections_max ||
                    http_server_make_room(server);
    struct http_conn *conn;

    if (status != 0) {
        return;
    }
    conn = MEM_NEW(struct http_conn);
    conn->server = server;
    conn->timer.fire = http_conn_time_over;
    conn->tcp.data = conn;
    list_init(&conn->node);
    list_init(&conn->due_node);
    server->conns_count++;
    server->open_count++;
    must(uv_tcp_init(stream->loop, &conn->tcp) == 0);
    if (uv_accept(stream, (uv_stream_t *)&conn->tcp) != 0 || !has_room) {
        http_conn_close(conn);
        return;
    }
    (void)uv_tcp_nodelay(&conn->tcp, 1);
    http_conn_wait(conn, HTTP_SERVER_IDLE_MS);
    http_conn_next(conn);
}

enum err http_server_open(const struct http_server_options *options,
                          const struct port_listen *port,
                          struct http_server **out, uint16_t *bound_port,
                          struct why *why)
{
    struct http_server *server;
    int fd;
    enum err err = port_listen(port, &fd, bound_port, why);

    if (err) {
        return err;
    }
    server = MEM_NEW(struct http_server);
    server->options = *options;
    if (options->connections_max == 0) {
        server->options.connections_max = HTTP_SERVER_CONNECTIONS_MAX;
    }
    server->env = loop_env(options->loop);
    server->listener.data = server;
    list_init(&server->waiting);
    list_init(&server->answering);
    list_init(&server->due);
    tls_queue_init(&server->handshakes, server->env, http_tls_step);
    server->turn.fire = http_server_turn;
    must(uv_tcp_init(loop_uv(options->loop), &server->listener) == 0);
    must(uv_tcp_open(&server->listener, fd) == 0);
    *out = server;
    return ERR_NONE;
}

void http_server_start(struct http_server *server)
{
    must(uv_listen((uv_stream_t *)&server->listener,
                   MAX((int)BACKLOG, (int)server->options.connections_max),
                   http_server_connected) == 0);
}

static void http_server_closed(uv_handle_t *handle)
{
    struct http_server *server = handle->data;

    server->is_closed = true;
    http_server_free_maybe(server);
}

void http_server_close(struct http_server *server, void (*done)(void *arg),
                       void *arg)
{
    server->done = done;
    server->done_arg = arg;
    list_each_safe(node, &server->waiting)
    {
        http_conn_close(container_of(node, struct http_conn, node));
    }
    list_each_safe(node, &server->answering)
    {
        http_conn_close(container_of(node, struct http_conn, node));
    }
    env_timer_stop(server->env, &server->turn);
    tls_queue_fini(&server->handshakes);
    uv_close((uv_handle_t *)&server->listener, http_server_closed);
}
