/* connection.h - one connection to a broker, with deadlines and perhaps TLS.
 *
 * The socket does not block; waiting happens in poll(), so that deadlines and
 * Ctrl-C (the flag at stop) are obeyed. Closed by every failure. */
#ifndef CLIENT_CONNECTION_H
#define CLIENT_CONNECTION_H

#include "base/err.h"
#include "base/str.h"
#include "security/sasl/credentials.h"

enum { CONNECTION_APIS_MAX = 128, CONNECTION_DIAL_MS = 10000 };

struct tls;

struct connection_range {
    int16_t min;
    int16_t max; /* min > max: the broker lacks it */
};

/* A way to brokers that is not TCP. */
struct connection_route {
    /* Gives a connected socket. node: -1 for any broker.
     * Errors: ERR_UNSUPPORTED (use TCP for this node); any other is final. */
    enum err (*dial)(const char *place, int32_t node, int *fd, struct why *why);
    char *place;
};

struct connection {
    const struct connection_route *route; /* borrowed; NULL: TCP */
    int32_t node;                         /* for the route */
    char *host;                           /* from mem_ */
    uint16_t port;
    char *address;             /* "host:port", for messages; from mem_ */
    const volatile bool *stop; /* borrowed; NULL: never stops */
    struct str client_id;      /* borrowed; null: "tidemark-cli" */
    const struct credentials *credentials; /* borrowed; NULL: none */
    int silence_ms;   /* the longest wait for a byte; 0: only deadlines count */
    int fd;           /* -1: closed */
    int error;        /* errno of the last connect() that failed */
    struct tls *tls;  /* NULL: closed, or without TLS */
    bool may_probe;   /* it has served no request yet: see mismatch.h */
    bool is_tidemark; /* the broker announces our feature level */
    int16_t known_level;  /* the highest that its program knows; else 0 */
    uint32_t mechanisms;  /* that the broker offers; 0: not known */
    int64_t login_due_ms; /* when to log in again; 0: never */
    int64_t throttled_ms; /* until then the broker reads no request */
    int64_t dials;        /* how often exchange_connect() has dialled */
    struct connection_range apis[CONNECTION_APIS_MAX]; /* by the exchange */
};

/* Closed to begin with; names are copied. */
void connection_init(struct connection *connection, struct str host,
                     uint16_t port);
void connection_fini(struct connection *connection);
/* Connects to the first address of the host that answers.
 * Errors: ERR_CLOSED (no such name, or nobody answers: why says what to do),
 *         ERR_TIMEOUT, ERR_CANCELLED. */
MUST_USE enum err connection_dial(struct connection *connection,
                                  struct why *why);
/* Does the TLS handshake of its credentials, after connection_dial().
 * Errors: ERR_DENIED (a certificate is refused), ERR_INVALID (a file of the
 *         credentials), ERR_CLOSED, ERR_TIMEOUT, ERR_CANCELLED. */
MUST_USE enum err connection_start_tls(struct connection *connection,
                                       struct why *why);
/* Whether it can be used: between requests a broker says nothing, so what can
 * be read is its end. */
bool connection_is_open(const struct connection *connection);
/* A closed one is accepted. */
void connection_close(struct connection *connection);
/* Errors: ERR_CLOSED, ERR_TIMEOUT, ERR_CANCELLED; ERR_DENIED (TLS 1.3 refuses
 * a client certificate after the handshake). */
MUST_USE enum err connection_write(struct connection *connection,
                                   struct str out, int64_t deadline_ms,
                                   struct why *why);
/* Reads so many bytes. Errors: as above. */
MUST_USE enum err connection_read(struct connection *connection, void *into,
                                  size_t bytes, int64_t deadline_ms,
                                  struct why *why);

/* The monotonic clock of all deadlines here. */
int64_t connection_now_ms(void);

/* The host to dial. For "::", that is a loopback address that this machine has:
 * containers often lack ::1. */
const char *connection_host(const char *host);

#endif
