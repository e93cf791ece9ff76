/* http_server.h - a server of HTTP/1.1, for monitoring, the console and the
 * schema registry.
 *
 * All on one loop, the one that opened it. A request that its rules refuse
 * gets a status and a sentence. A client has one request at a time
 * with the handler, and bounded time for each step: to send a request, and to
 * read the answer. When too many are connected, a new one takes the place of
 * the one that has waited longest. */
#ifndef HTTP_HTTP_SERVER_H
#define HTTP_HTTP_SERVER_H

#include "io/http/http_request.h"
#include "io/net/peers.h"
#include "io/net/port_listen.h"
#include <stdio.h>

enum {
    HTTP_SERVER_CONNECTIONS_MAX = 100,
    HTTP_SERVER_HEADER_BYTES_MAX = 16 << 10,
    HTTP_SERVER_HEADER_MS = 10000, /* from its first byte to its end */
    HTTP_SERVER_ANSWER_MS = 30000, /* until all of it is read */
    HTTP_SERVER_PART_MS = 60000, /* for each part of a body that is asked for */
    HTTP_SERVER_IDLE_MS = 300000, /* between two requests */
    /* Of all contents that are being read. A small one is never refused. */
    HTTP_SERVER_CONTENTS_BYTES_MAX = 32 << 20,
    HTTP_SERVER_SMALL_CONTENT_BYTES = 64 << 10,
};

#define HTTP_SERVER_LONG_HEADER "The header of a request has at most 16 KiB."

struct loop;
struct http_server;
struct tls_server;
/* A connection with a request that is being answered. */
struct http_conn;

struct http_server_options {
    struct loop *loop;
    const char *name;        /* of the listener, for messages; borrowed */
    struct http_rules rules; /* its text is borrowed */
    const char
        *fields; /* header lines of every answer, each with CRLF; or NULL */
    struct tls_server *tls;   /* borrowed; NULL: no TLS */
    uint32_t connections_max; /* 0: HTTP_SERVER_CONNECTIONS_MAX */
    /* Sends the server's own refusals. fields: as in struct http_answer.
     * NULL: they are sent as plain text. */
    void (*refuse)(struct http_conn *conn, int status, const char *fields,
                   const char *sentence);
    const char *refuse_path; /* refuse serves only this path; NULL: all */
    /* Ends with http_conn_answer(), _send() or _stream(), now or later, also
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

/* The client's address and port. */
void http_conn_print_peer(const struct http_conn *conn,
                          char text[PEERS_TEXT_BYTES]);
/* NULL: the connection is not encrypted. */
struct tls *http_conn_tls(const struct http_conn *conn);
/* Whether the client has closed its connection while it waits for an answer.
 * The handler must still answer. */
bool http_conn_is_gone(const struct http_conn *conn);
/* The size of all answers that wait for their clients to read them. */
size_t http_server_unsent_bytes(const struct http_server *server);

/* Reads the content of a request, whose length the handler has accepted.
 * Without this call, the connection ends after the answer.
 * done: never within handle, else perhaps at once; then the answer is due.
 * content: valid until done returns; null if the client has gone, or its
 * chunks were refused.
 * False: the server reads too much content already, or the connection has
 * ended; done is not called. */
MUST_USE bool
http_conn_read_content(struct http_conn *conn,
                       void (*done)(void *arg, struct str content), void *arg);
/* Why the chunks of a content were refused: 400 (they are malformed), 413 (they
 * exceed chunked_bytes_max) or 503 (the server is busy). 0: they were not. */
int http_conn_content_refusal(const struct http_conn *conn);

/* A whole answer; all of it is copied. */
struct http_answer {
    int status;
    const char *type;   /* "text/plain; charset=utf-8" */
    const char *fields; /* more header lines, each with CRLF; or NULL */
    const char *etag; /* with its quotes; NULL: no client may keep the answer */
    struct str body;
};

/* With status 304 the body gives only the length. */
void http_conn_send(struct http_conn *conn, const struct http_answer *answer);
/* The same for an answer without further fields. */
void http_conn_answer(struct http_conn *conn, int status, const char *type,
                      struct str body);

/* The body of a long answer, which is made while the client reads it. It has
 * either part or ask. */
struct http_body {
    /* Writes the next part, some milliseconds of work at most; each part has a
     * turn of its own. False: that was the last one. */
    bool (*part)(struct http_body *body, FILE *out);
    /* Once: the client has everything, or has gone. */
    void (*end)(struct http_body *body);
    /* Asks for one later call of http_conn_give(). Such a body may last for any
     * time, and ends as soon as the client closes its connection. */
    void (*ask)(struct http_body *body);
    const char *fields; /* as in struct http_answer */
    /* Set by a part that writes nothing: the next one waits for
     * http_conn_resume(). */
    bool is_paused;
};

/* An answer with status 200. body: in use until its end(). */
void http_conn_stream(struct http_conn *conn, const char *type,
                      struct http_body *body);
/* Lets the paused body make its next part. */
void http_conn_resume(struct http_conn *conn);
/* Sends the part that was asked for; copied. Only the last one may be empty,
 * and the body's end() may be called within this call. */
void http_conn_give(struct http_conn *conn, struct str part, bool is_last);
/* Closes the connection. Before the last part of a body, the client can tell
 * that the body is incomplete. The body's end() follows in a later turn. */
void http_conn_close(struct http_conn *conn);

#endif
