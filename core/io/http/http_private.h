/* http_private.h - what the files of the HTTP server share. */
#ifndef HTTP_HTTP_PRIVATE_H
#define HTTP_HTTP_PRIVATE_H

#include "base/trace.h"
#include "io/http/http_chunks.h"
#include "io/http/http_server.h"
#include "io/net/tls_queue.h"
#include "io/loop/loop.h"
#include <uv.h>

enum { HTTP_LINES_A_SECOND = 1 };

struct http_server {
    struct http_server_options options;
    struct env *env;
    uv_tcp_t listener;
    struct list waiting;   /* for their clients; the longest wait first */
    struct list answering; /* the oldest request first */
    struct list due;       /* for the next part of their bodies */
    struct env_timer turn; /* makes one */
    uint32_t open_count;   /* connections in waiting and answering */
    uint32_t conns_count;  /* with those that close */
    size_t contents_bytes; /* of the contents that are being read */
    size_t unsent_bytes;   /* the sum of text_bytes */
    struct tls_queue handshakes;
    struct trace_gate gate;
    bool is_closed; /* the listener is */
    void (*done)(void *arg);
    void *done_arg;
};

/* The content of a request. */
struct http_content {
    uint64_t left_bytes; /* that the client has yet to send */
    char *bytes;         /* from mem_ */
    size_t count;
    size_t capacity; /* of bytes; it is part of contents_bytes */
    bool is_chunked; /* then left_bytes is 0 */
    struct http_chunks chunks;
    int refusal; /* see http_conn_content_refusal() */
    bool expects_continue;
    void (*done)(void *arg,
                 struct str content); /* NULL: it is not being read */
    void *arg;
};

struct http_conn {
    uv_tcp_t tcp;
    struct http_server *server;
    struct list node;       /* in waiting or answering */
    struct env_timer timer; /* closes the connection */
    struct list due_node;   /* in due, or in handshakes */
    char *bytes;            /* of requests that were not handed on; from mem_ */
    size_t count;           /* of them */
    size_t searched;        /* for the end of a header */
    int64_t asked_ms;       /* when the request was handed on */
    struct http_content content;
    uv_write_t write; /* one at a time */
    uv_shutdown_t shutdown;
    char *text; /* being written; open_memstream()'s */
    size_t text_bytes;
    char chunk[24];         /* the line before it, with its size */
    struct http_body *body; /* NULL: there is none, or it has ended */
    struct tls *tls;        /* NULL: plain, or no byte has come */
    char *records;          /* the text with TLS, being written; from mem_ */
    bool has_begun;         /* bytes of the next request have come */
    bool is_in_handle;      /* bytes still begins with the header */
    bool is_asked;          /* the handler has not answered yet */
    bool is_head;           /* of the request, as the next two */
    bool is_1_0;
    bool keeps_alive;
    bool resets;     /* see http_conn_set_reset() */
    bool is_last;    /* no other request is read */
    bool is_closing; /* uv_close() was called */
    bool is_closed;
};

/* http_server.c */

/* Looks for a request in the bytes that came; reads on if there is none. */
void http_conn_next(struct http_conn *conn);
/* Reads during an answer, only to notice that the client leaves. */
void http_conn_watch(struct http_conn *conn);
/* The answer has left: waits for the next request, or for the client's end. */
void http_conn_answered(struct http_conn *conn);
/* Whether the end of this process, too, resets the connection. */
void http_conn_set_reset(struct http_conn *conn, bool resets);
/* Frees a closed connection unless its handler has yet to answer. */
void http_conn_free_maybe(struct http_conn *conn);

/* http_content.c */

/* Moves bytes that came to the content. True: it is whole, or refused. */
bool http_content_gather(struct http_conn *conn);
/* Hands the content to its reader, if it has one. */
void http_content_end(struct http_conn *conn);

/* http_answer.c */

/* An answer is due from here on. */
void http_conn_take(struct http_conn *conn);
/* Answers the request in conn->bytes with a sentence; no other one is read. */
void http_conn_refuse(struct http_conn *conn, int status, const char *text);
/* Sends bytes that are not part of an answer. bytes: from mem_; taken. */
void http_conn_send_raw(struct http_conn *conn, char *bytes, size_t count);
/* Makes the next part of the body that has waited longest. */
void http_server_turn(struct env_timer *timer);
/* Nobody reads the body any more, or there is no more of it. */
void http_conn_end_body(struct http_conn *conn);

/* http_tls.c */

/* Takes so many bytes of records, which lie behind those of requests. */
void http_tls_receive(struct http_conn *conn, size_t count);
void http_tls_step(struct list *node);
/* Adds decrypted bytes to those of requests. False: the input has ended. */
MUST_USE bool http_tls_decrypt(struct http_conn *conn);
/* Replaces the buffers by their records. False: TLS has failed. */
MUST_USE bool http_tls_encrypt(struct http_conn *conn, uv_buf_t buffers[2]);
/* Sends a short text that is not part of an answer. */
void http_tls_send_text(struct http_conn *conn, const char *text);
/* Tells the client that the answer is complete. */
void http_tls_shutdown(struct http_conn *conn);

#endif
