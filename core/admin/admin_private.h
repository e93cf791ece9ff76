/* admin_private.h - shared by admin.c, relay.c and relayed.c. */
#ifndef ADMIN_ADMIN_PRIVATE_H
#define ADMIN_ADMIN_PRIVATE_H

#include "admin/admin.h"

#define ADMIN_DONE_LINE "{\"done\":true}\n"

/* Of a long answer, in one turn of the loop: some hundred microseconds. */
enum { ADMIN_PART_ROWS = 256, ADMIN_PART_BYTES = 64 << 10 };

struct admin {
    struct admin_options options;
    struct line_server *server;
    unsigned users; /* the socket, and each open request of another broker */
    void (*done)(void *arg);
    void *done_arg;
};

/* The fields of struct admin_call with these names. */
struct admin_caller {
    struct principal principal;
    struct str peer;
    bool is_job;
};

extern const struct admin_caller admin_socket_caller;

/* A deep copy in one block, from mem_. */
struct admin_caller *caller_copy(const struct principal *principal,
                                 struct str peer, bool is_job);

/* Where an answer goes. The functions behave like line_conn_write(),
 * line_conn_continue() and line_conn_done(). */
struct admin_channel {
    bool (*write)(void *conn, struct str text);
    void (*resume)(void *conn, void (*next)(void *arg), void *arg);
    void (*done)(void *conn);
};

/* Reads a request, finds its verb and checks its right. caller: borrowed until
 * the call ends. NULL: it was refused and is answered. */
struct admin_call *admin_begin(struct admin *admin,
                               const struct admin_caller *caller,
                               const struct admin_channel *channel, void *conn,
                               struct str line);
/* Frees a call whose last line has been written. */
void admin_end(struct admin_call *call);
/* Drops a user. The last one completes admin_close(). */
void admin_release(void *arg);

/* Runs the call on the brokers that must answer it. line: the request, borrowed
 * until the call ends. */
void relay_start(struct admin_call *call, struct str line);

/* Starts and stops taking requests of other brokers. */
void relayed_open(struct admin *admin);
void relayed_close(const struct admin *admin);

#endif
