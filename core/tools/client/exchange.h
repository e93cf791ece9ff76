/* exchange.h - one request over a connection, and its answer.
 *
 *   err = client_exchange(client, CLIENT_ANY, &x, API_METADATA, 12, why);
 *   if (!err) {
 *       err = EXCHANGE_ASK(metadata, &x, &request, &response, why);
 *   }
 *
 * Memory is the arena's, which the caller sets before he begins. A connection
 * that fails in any way is closed: what was sent may or may not have arrived,
 * so nothing is sent twice by itself. */
#ifndef CLIENT_EXCHANGE_H
#define CLIENT_EXCHANGE_H

#include "tools/client/connection.h"
#include "wire/apis.h"
#include "wire/reader.h"
#include "wire/writer.h"

enum {
    EXCHANGE_TIMEOUT_MS = 30000,
    EXCHANGE_FRAME_BYTES_MAX = 256 << 20,
};

struct exchange {
    struct arena *arena;  /* borrowed */
    struct writer writer; /* write the request here ... */
    struct reader reader; /* ... read the answer here */
    int16_t version;
    int timeout_ms; /* EXCHANGE_TIMEOUT_MS; may be changed before run */
    /* private from here on */
    struct connection *connection;
    const struct api_info *api;
    int32_t correlation_id;
    enum err err; /* of EXCHANGE_ASK */
};

/* Connects if it is not connected: starts TLS, asks for the versions and logs
 * in, as its credentials say. It first waits for a throttle. It logs in again
 * shortly before a login ends, and connects anew if the broker refuses that.
 * Errors: those of connection_dial(), connection_start_tls(), login_run() and
 *         mismatch_explain(); ERR_MALFORMED (that is not Kafka). */
MUST_USE enum err exchange_connect(struct connection *connection,
                                   struct why *why);
/* Begins a request over a connection that is connected, in the newest version
 * that both sides know, at most version_max.
 * Errors: ERR_UNSUPPORTED (the broker lacks it). */
MUST_USE enum err exchange_begin(struct exchange *x,
                                 struct connection *connection,
                                 enum api_key key, int16_t version_max,
                                 struct why *why);
/* The same for a request of wire/verb_request.h, which is not advertised. */
void exchange_begin_own(struct exchange *x, struct connection *connection,
                        const struct api_info *api);
/* Sends and waits for the answer; reader then stands behind its header.
 * Errors: ERR_CLOSED, ERR_TIMEOUT, ERR_CANCELLED, ERR_MALFORMED, ERR_DENIED. */
MUST_USE enum err exchange_run(struct exchange *x, struct why *why);
/* Writes a request of the message NAME, runs it, reads the answer to its end.
 * response: what it holds is in the arena or in the frame, which is there, too.
 * Errors: those of exchange_run() and exchange_finish(). */
#define EXCHANGE_ASK(NAME, x, request, response, why)                          \
    (NAME##_request_encode(&(x)->writer, (x)->version, request),               \
     ((x)->err = exchange_run(x, why)) != ERR_NONE                             \
         ? (x)->err                                                            \
         : (NAME##_response_init(response),                                    \
            NAME##_response_decode(&(x)->reader, (x)->arena, (x)->version,     \
                                   response),                                  \
            exchange_finish(x, why)))
/* The two halves of exchange_run(). With acks=0, no answer comes. If the second
 * fails, the caller closes the connection. */
MUST_USE enum err exchange_send(struct exchange *x, struct why *why);
MUST_USE enum err exchange_receive(struct exchange *x, struct why *why);
/* Makes the connection's next request wait for the throttle time of this answer
 * (KIP-219), so that a quota does not look like a silent broker. */
void exchange_throttle(struct exchange *x, int32_t throttle_ms);
/* Whether the answer was read to its end: ERR_MALFORMED. */
MUST_USE enum err exchange_finish(struct exchange *x, struct why *why);

/* Replaces the client id "tidemark-cli" in this process, before its first
 * request. id: borrowed. */
void exchange_set_default_id(const char *id);

/* What follows "closes connections at once" in a message. */
#define EXCHANGE_TURNED_AWAY                                                   \
    "a broker does that at limits.connections, limits.connections_per_ip or "  \
    "ulimit -n, and while it waits for its cluster; a proxy does it when its " \
    "broker is down; so may a port that is not for Kafka. See the broker's "   \
    "log, or run `tidemark cluster status "                                    \
    "--data FOLDER` on its machine"

#endif
