/* client.h - a small blocking Kafka client: the brokers of a cluster.
 *
 * One connection for each broker it talks to, one request at a time. What it
 * says about failures is for the person at the terminal: what, where, and what
 * to do. Belongs to one thread. */
#ifndef CLIENT_CLIENT_H
#define CLIENT_CLIENT_H

#include "tools/client/exchange.h"
#include "wire/metadata.h"

enum { CLIENT_ANY = -1 /* whichever known broker answers */ };

enum { CLIENT_FAILOVER_MS = 15000 }; /* a usual failover is over by then */

struct client;

/* servers: "HOST:PORT[,HOST:PORT...]", copied. Connects to nothing yet.
 * Errors: ERR_INVALID (not an address). */
MUST_USE enum err client_open(const char *servers, struct client **out,
                              struct why *why);
/* The same for a client that reaches all brokers by a route. route: copied, and
 * its place, from mem_, is taken over. name: of the first broker, for messages.
 */
struct client *client_open_route(const struct connection_route *route,
                                 struct str name);
/* client: NULL is accepted. */
void client_close(struct client *client);

/* Once this is true (Ctrl-C), waiting ends with ERR_CANCELLED. The flag is the
 * caller's and outlives the client; NULL: nothing stops it. */
void client_set_stop(struct client *client, const volatile bool *stop);
/* Makes all later connections use TLS and log in. credentials: borrowed. */
void client_set_credentials(struct client *client,
                            const struct credentials *credentials);
/* Gives up on any broker that is silent for 8 s, whatever the request. */
void client_set_impatient(struct client *client);
/* Makes CLIENT_ANY always mean the first broker, also after its failures. */
void client_set_pinned(struct client *client);
/* Replaces the client id "tidemark-cli". id: borrowed. */
void client_set_id(struct client *client, struct str id);

/* Connects where needed to a node of the last metadata, or to CLIENT_ANY.
 * out: borrowed as long as the client. Errors: as for client_exchange(). */
MUST_USE enum err client_connect(struct client *client, int32_t id,
                                 struct connection **out, struct why *why);
/* Prepares a further connection to a node, for a client with a route. The
 * caller connects it, and ends it with connection_fini() before the client. */
void client_init_connection(const struct client *client, int32_t node,
                            struct connection *out);
/* Connects where needed and begins a request to a node of the last metadata, or
 * to CLIENT_ANY. x: its arena is set.
 * Errors: those of exchange_connect() and exchange_begin(); ERR_CLOSED for a
 *         node that nobody has told of. */
MUST_USE enum err client_exchange(struct client *client, int32_t node,
                                  struct exchange *x, enum api_key key,
                                  int16_t version_max, struct why *why);

/* Topics to be asked for; count -1: all. */
struct client_topics {
    const struct str *names;
    int32_t count;
    bool create;      /* those that are not there may be made */
    bool with_rights; /* fills in topic_authorized_operations */
};

/* Asks for topics and learns where the brokers are. response: in the arena. */
MUST_USE enum err client_metadata(struct client *client,
                                  const struct client_topics *topics,
                                  struct arena *arena,
                                  struct metadata_response *response,
                                  struct why *why);

/* The coordinator of a group; learns its address.
 * Errors: what the broker says, e.g. ERR_COORDINATOR_NOT_AVAILABLE. */
MUST_USE enum err client_coordinator(struct client *client, struct str group,
                                     int32_t *node, struct why *why);

/* An error code out of an answer: a number we do not know becomes
 * ERR_UNKNOWN_SERVER_ERROR. */
enum err client_error(int16_t code);

/* The end of a message about this error: "; " and the remedy if the broker has
 * denied a right, otherwise nothing. */
const char *client_remedy(enum err err);

/* Makes CLIENT_ANY begin with the next broker: this one may be cut off. */
void client_try_another(struct client *client);
/* Whether there are several brokers, and a failover may mend this error. */
bool client_is_failover(const struct client *client, enum err err);
/* For loops: pauses and returns true after such an error, until the deadline.
 */
bool client_retry(struct client *client, enum err err, int64_t deadline_ms);

/* Sleeps; less when stop became true. */
void client_sleep(const struct client *client, int ms);
/* Monotonic. */
int64_t client_now_ms(void);

#endif
