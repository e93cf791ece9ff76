/* net.h - the listeners of the process and its connections on all loops.
 *
 * Loop 0 accepts and deals connections out in turn; each belongs to one loop
 * from then on. */
#ifndef NET_NET_H
#define NET_NET_H

#include "io/net/conn.h"
#include "io/net/port_listen.h"
#include "io/loop/call.h"

struct tls_server;

struct net_options {
    struct loops *loops;
    struct net_limits limits;
    struct net_handler handler;
    struct budget *budget;
    const char *congestion; /* e.g. "cubic"; NULL: the system's default */
};

/* On loop 0. Nothing listens yet. options: copied; what it points to outlives
 * the net. */
struct net *net_open(const struct net_options *options);

/* Binds the port and listens, with the net's `congestion`. Call before
 * net_start(); connections are taken from net_start() on.
 * bound_port, errors: as for port_listen(). */
MUST_USE enum err net_listen(struct net *net, struct port_listen port,
                             uint32_t listener, uint16_t *bound_port,
                             struct why *why);
/* The conditions under which a listener admits a connection. */
struct net_guard {
    struct tls_server *tls; /* outlives the net; NULL: no TLS */
    bool has_sasl;          /* the handler calls conn_admit() */
};

/* Call before net_start(). guard: copied. */
void net_guard(struct net *net, uint32_t listener,
               const struct net_guard *guard);
/* Closes every connection at once, until net_start(): clients then try another
 * broker. Loop 0. */
void net_turn_away(struct net *net);
/* Takes connections from here on. Loop 0. */
void net_start(struct net *net);

/* Serves a Unix socket as a local connection on loop 0, whatever the limits
 * say. peer: its name in reports. NULL: it was closed at once. Loop 0. */
struct conn *net_adopt(struct net *net, int fd, uint32_t listener,
                       struct str peer);

/* Stops listening, closes every connection once what runs on it has been
 * answered, at the latest after grace_ms, and frees all. Loop 0. */
void net_close(struct net *net, int64_t grace_ms, void (*done)(void *arg),
               void *arg);

/* Open connections of all loops. Any loop. */
uint32_t net_connections(const struct net *net);
/* On loop 0: connections that were accepted, and those that a limit refused. */
void net_count_connections(const struct net *net, uint64_t *accepted,
                           uint64_t *refused);

/* Why a listener closes a connection at once. */
enum net_refusal {
    NET_REFUSAL_LIMIT,       /* limits.connections */
    NET_REFUSAL_ADDRESS,     /* limits.connections_per_ip */
    NET_REFUSAL_DESCRIPTORS, /* the process or the machine has none left */
    NET_REFUSALS,
};

struct net_refusals {
    int64_t at_ms[NET_REFUSALS]; /* the last one, by env_now_ms(); 0: none */
    char address[64];            /* of the last NET_REFUSAL_ADDRESS */
    uint32_t limit;              /* of all connections */
};

/* On loop 0. */
struct net_refusals net_refusals(const struct net *net);

/* A connection, for reports. Times are milliseconds since 1970. */
struct net_connection {
    uint64_t id;          /* of no other connection in this run */
    struct str client_id; /* null: not told, as all texts here */
    struct str software;  /* "apache-kafka-java" */
    struct str software_version;
    const char *peer;  /* "127.0.0.1:53422" */
    uint32_t listener; /* its index */
    int64_t opened_at_ms;
    uint64_t requests;          /* that have come */
    int64_t last_request_at_ms; /* -1: none has come */
    struct str principal;       /* null: not known yet */
    const char *mechanism;      /* of its login; NULL: none */
    bool is_tls;
};

enum { NET_PAGE_CONNECTIONS = 256 };

/* Some connections, copied from their loop. Caller's memory, in use until
 * done. */
struct net_page {
    void (*done)(struct net_page *page); /* on loop 0, maybe at once */
    struct arena arena; /* holds what items point to; the caller resets it */
    struct net_connection items[NET_PAGE_CONNECTIONS];
    uint32_t count; /* maybe 0 */
    bool is_last;

    struct net *net; /* private from here on */
    unsigned loop;   /* where the next page begins */
    uint32_t at;
    struct call call;
};

/* Fills the page with the next connections; one that is zero but for done gets
 * the first ones. One that is open all the time is in exactly one page. On loop
 * 0. False, and done is not called: net_close() was called. */
MUST_USE bool net_list(struct net *net, struct net_page *page);

/* Calls visit on each loop, by mail, with the requests that run there: those
 * that the handler has and has not answered; their order means nothing.
 * running: borrowed for the call. On loop 0; does nothing once net_close() was
 * called. */
void net_visit(struct net *net,
               void (*visit)(void *arg, struct request **running, size_t count),
               void *arg);

#endif
