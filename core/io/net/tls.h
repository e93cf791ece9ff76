/* tls.h - one TLS connection, as a filter between a socket and its user.
 *
 * The socket does not block. A call that cannot go on says what it waits for,
 * and the caller polls the socket and calls again. Records are sent and
 * received several at a time, and an idle connection holds no buffer.
 *
 * tls_client.h and tls_server.h create a struct tls. It belongs to one thread.
 */
#ifndef NET_TLS_H
#define NET_TLS_H

#include "base/err.h"
#include "base/str.h"

enum { TLS_WRITE_BYTES_MAX = 64 * 1024 };

enum tls_status {
    TLS_DONE,
    TLS_WANT_READ,  /* call again when the socket is readable */
    TLS_WANT_WRITE, /* call again when it is writable */
    TLS_CLOSED,     /* by the peer or the network */
    TLS_FAILED,     /* see tls_explain() */
};

/* Of a certificate, or the first ones of a chain; milliseconds since 1970. */
struct tls_expiry {
    int64_t end_ms;
    /* From then on its renewal is overdue: 14 days before the end, or the last
     * sixth of a shorter life. */
    int64_t due_ms;
    int64_t begin_ms; /* it is not valid before that */
};

struct tls;

/* Continues the handshake. TLS_DONE: it is complete, and the peer's certificate
 * is verified if one is required. */
MUST_USE enum tls_status tls_handshake(struct tls *tls);

/* Reads 1 to capacity bytes with TLS_DONE. Otherwise *bytes is 0. It never
 * returns TLS_WANT_WRITE. */
MUST_USE enum tls_status tls_read(struct tls *tls, void *into, size_t capacity,
                                  size_t *bytes);
/* Whether input is buffered, so that tls_read() is due although the socket may
 * not become readable. */
bool tls_has_input(const struct tls *tls);

/* Takes all of 1 to TLS_WRITE_BYTES_MAX bytes. After TLS_WANT_WRITE, call
 * tls_flush() until it is done, before the next write. */
MUST_USE enum tls_status tls_write(struct tls *tls, const void *bytes,
                                   size_t count);
/* Sends the records that the socket has not taken yet. */
MUST_USE enum tls_status tls_flush(struct tls *tls);

/* Queues the alert that ends the output. */
void tls_shutdown(struct tls *tls);

/* Without a socket, the caller moves the records. Writes never wait. */
void tls_feed(struct tls *tls, const void *bytes, size_t count);
/* Gives the records to send, from mem_; NULL: there are none. */
char *tls_take_output(struct tls *tls, size_t *count);
/* Whether the handshake is complete. */
bool tls_is_established(const struct tls *tls);
/* The first byte that the peer sent; -1: none yet. */
int tls_first_byte(const struct tls *tls);

/* After TLS_FAILED or TLS_CLOSED: the reason and its remedy, for a person on
 * this side. It does not name the peer: "its certificate has expired". */
void tls_explain(const struct tls *tls, struct why *why);
/* prefix: of the client's options ca, cert and key, such as "--". */
void tls_explain_client(const struct tls *tls, const char *prefix,
                        struct why *why);

/* Tells the peer that nothing more comes, if the socket takes that at once.
 * Call it before the socket is closed, which is the caller's job. tls: NULL is
 * accepted. */
void tls_free(struct tls *tls);

#endif
