/* http_server.h - pages over HTTP/1.1, for monitoring.
 *
 * All on one loop, the one that opened it. GET and HEAD are answered; whatever
 * else comes gets a status and a sentence. A client has one request at a time
 * with the handler, and bounded time for each step: to send a request, and to
 * read the answer. When too many are connected, a new one takes the place of
 * the one that has waited longest. */
#ifndef NET_HTTP_SERVER_H
#define NET_HTTP_SERVER_H

#include "net/http_request.h"
#include "net/port_listen.h"
#include <stdio.h>

enum {
    HTTP_SERVER_CONNECTIONS_MAX = 100,
    HTTP_SERVER_HEADER_BYTES_MAX = 16 << 10,
    HTTP_SERVER_HEADER_MS = 10000, /* from its first byte to its end */
    HTTP_SERVER_ANSWER_MS = 30000, /* until all of it is read */
    HTTP_SERVER_IDLE_MS = 300000,  /* between two requests */
};

struct loop;
struct http_server;
struct tls_server;
/* A connection with a request that is being answered. */
struct http_conn;

struct http_server_options {
    struct loop *loop;
    const char *name;       /* of the listener, for messages; borrowed */
    const char *own_host;   /* of http_request_read(); borrowed */
    struct tls_server *tls; /* borrowed; NULL: no TLS */
    /* Ends with http_conn_answer() or http_conn_stream(), now or later, also
     * when the client has gone. request: valid until it returns. */
    void (*handle)(void *arg, struct http_conn *conn,
                   const struct http_request *request);
    void *arg;
};

/* Binds the port; clients wait. Errors: those of port_listen(). */
MUST_USE enum err http_server_open(const struct http_server_options *options,
                                   const struct port_listen *port,
                                   struct http_server **out,
                                   uint16_t *bound_port, struct why *why);
/* Takes connections from here on. */
void http_server_start(struct http_server *server);
/* Closes the connections; done when no handler has a request any more. */
void http_server_close(struct http_server *server, void (*done)(void *arg),
                       void *arg);

/* A whole answer. type: "text/plain; charset=utf-8". body: copied. */
void http_conn_answer(struct http_conn *conn, int status, const char *type,
                      struct str body);

/* The body of a long answer, which is made while the client reads it. */
struct http_body {
    /* Writes the next part, some milliseconds of work at most; each part has a
     * turn of its own. False: that was the last one. */
    bool (*part)(struct http_body *body, FILE *out);
    /* Once: the client has everything, or has gone. */
    void (*end)(struct http_body *body);
};

/* An answer with status 200. body: in use until its end(). */
void http_conn_stream(struct http_conn *conn, const char *type,
                      struct http_body *body);

#endif
