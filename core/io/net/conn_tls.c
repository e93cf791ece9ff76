/* conn_tls.c - TLS on a connection: the handshake, and bytes in and out.
 *
 * 1. Until the handshake is complete, each event of the socket puts the
 *    connection into the loop's queue, and the socket is not watched meanwhile.
 * 2. conn_tls_send() copies answers into one buffer, to fill whole records.
 *    Those bytes count as unsent until the socket has taken their records, so
 *    the rules of conn_out.c hold unchanged. */
#include "io/net/net_private.h"

#include "base/must.h"
#include "io/loop/cached.h"
#include "io/net/refill.h"
#include "io/net/tls_private.h"
#include "io/net/tls_server.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

/* A client that connects and leaves without a byte is a health check. */
static void conn_tls_log_failure(struct conn *conn)
{
    int first_byte = conn->tls->first_byte;
    struct why why;

    if (first_byte == 0) {
        why_set(&why, ERR_CLOSED,
                "it speaks Kafka's protocol without TLS: set "
                "security.protocol=%s in the client",
                conn->guard->has_sasl ? "SASL_SSL" : "SSL");
    } else {
        tls_explain(conn->tls, &why);
    }
    if (first_byte >= 0) {
        conn_log_closing(conn, &why);
    }
}

void conn_tls_await_step(struct conn *conn)
{
    conn_set_events(conn, 0);
    tls_queue_add(&conn->net_loop->handshakes, &conn->handshake_node);
}

/* With SASL the login names the user, so the certificate does not have to. */
static void conn_tls_finish_handshake(struct conn *conn)
{
    struct why why;
    int one = 1;

    /* Nothing answers the client's last message. A client with Nagle's
     * algorithm would hold its first request until our delayed ACK. */
    setsockopt(conn->fd, IPPROTO_TCP, TCP_QUICKACK, &one, sizeof(one));
    if (tls_server_principal(conn->guard->tls, conn->tls,
                             &conn->certificate_principal, &why) &&
        !conn->guard->has_sasl) {
        conn_log_closing(conn, &why);
        conn_close(conn);
        return;
    }
    conn->is_in_handshake = false;
    conn->stage_begun_ms = conn_now(conn);
    if (!conn->guard->has_sasl) {
        conn_admit(conn);
    }
    conn_update_events(conn);
}

void conn_tls_step(struct list *node)
{
    struct conn *conn = container_of(node, struct conn, handshake_node);
    enum tls_status status;
    struct why why;

    if (conn->tls == NULL) {
        conn->stage_begun_ms = conn_now(conn);
        if (tls_server_accept(conn->guard->tls, conn->fd, &conn->local,
                              env_wall_ms(conn->net_loop->env), &conn->tls,
                              &why)) {
            conn_log_closing(conn, &why);
            conn_close(conn);
            return;
        }
    }
    must(conn->tls != NULL);
    status = tls_handshake(conn->tls);
    if (status == TLS_DONE) {
        conn_tls_finish_handshake(conn);
    } else if (status == TLS_WANT_READ || status == TLS_WANT_WRITE) {
        conn_set_events(conn,
                        status == TLS_WANT_READ ? UV_READABLE : UV_WRITABLE);
    } else {
        conn_tls_log_failure(conn);
        conn_close(conn);
    }
}

ssize_t conn_tls_receive(struct conn *conn, uint8_t *into, size_t capacity)
{
    size_t bytes;
    enum tls_status status = tls_read(conn->tls, into, capacity, &bytes);

    if (status == TLS_WANT_READ) {
        errno = EAGAIN;
        return -1;
    }
    if (status == TLS_FAILED) {
        conn_tls_log_failure(conn);
    }
    return (ssize_t)bytes;
}

bool conn_tls_may_have_input(const struct conn *conn)
{
    return tls_may_have_input(conn->tls);
}

/* Copies the next bytes of the answers that are ready, and says whether more
 * are. Gives their number; 0: a file cannot be read at once. */
static size_t conn_tls_gather(struct conn *conn, uint8_t *into, bool *has_more)
{
    size_t count = 0;

    *has_more = false;
    if (conn->refill != NULL) {
        struct str bytes = refill_bytes(conn->refill);

        count = MIN(bytes.len, (size_t)TLS_WRITE_BYTES_MAX);
        memcpy(into, bytes.ptr, count);
        return count;
    }
    list_each(node, &conn->requests)
    {
        struct request *request = container_of(node, struct request, node);
        uint32_t skip = request->part_sent_bytes;

        if (!request->answered) {
            break;
        }
        for (uint32_t i = request->parts_sent; i < request->parts_count; i++) {
            const struct part *part = &request->parts[i];
            size_t left = part->bytes - skip;
            size_t bytes = MIN(left, TLS_WRITE_BYTES_MAX - count);

            if (part->ptr != NULL) {
                memcpy(into + count, part->ptr + skip, bytes);
            } else if (bytes > 0 &&
                       !cached_read(part->fd, part->position + skip,
                                    into + count, bytes)) {
                return count;
            }
            count += bytes;
            if (bytes < left) {
                *has_more = true;
                return count;
            }
            skip = 0;
        }
    }
    return count;
}

static enum tls_status conn_tls_write(struct conn *conn)
{
    uint8_t buffer[TLS_WRITE_BYTES_MAX];
    bool has_more;
    size_t bytes = conn_tls_gather(conn, buffer, &has_more);

    if (bytes == 0) {
        conn_out_refill(conn);
        return TLS_WANT_WRITE;
    }
    conn->encrypted_bytes = (uint32_t)bytes;
    budget_charge(conn_options(conn)->budget, bytes);
    tls_set_more(conn->tls, has_more);
    return tls_write(conn->tls, buffer, bytes);
}

static uint32_t conn_tls_uncharge(struct conn *conn)
{
    uint32_t bytes = conn->encrypted_bytes;

    budget_give(conn_options(conn)->budget, bytes);
    conn->encrypted_bytes = 0;
    return bytes;
}

ssize_t conn_tls_send(struct conn *conn)
{
    enum tls_status status =
        conn->encrypted_bytes > 0 ? tls_flush(conn->tls) : conn_tls_write(conn);

    if (status == TLS_DONE) {
        return conn_tls_uncharge(conn);
    }
    errno = EPIPE;
    return status == TLS_WANT_WRITE ? 0 : -1;
}

void conn_tls_free(struct conn *conn)
{
    conn_tls_uncharge(conn);
    tls_free(conn->tls);
    conn->tls = NULL;
}
