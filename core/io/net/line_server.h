/* line_server.h - a Unix socket on which lines of text come in and go out.
 *
 * For a few programs on this machine, not for clients. All on one loop, the
 * one that opened it. A connection has one line at a time with the handler; the
 * others wait in the kernel. A connection that is silent for a minute, that
 * sends a line which is too long, or does not read its answer, is closed.
 *
 * An answer of any length is written in parts, each in a turn of its own:
 * line_conn_continue() calls for the next part when the other side has read the
 * last one. So an answer holds one part in memory, and the loop serves others
 * in between. */
#ifndef NET_LINE_SERVER_H
#define NET_LINE_SERVER_H

#include "base/err.h"
#include "base/str.h"

enum {
    LINE_SERVER_CONNECTIONS_MAX = 16,
    /* The longest is a plugin with its libraries: 8 MiB, and as JSON a half
     * more. */
    LINE_SERVER_LINE_BYTES_MAX = 12 << 20,
    LINE_SERVER_OUTPUT_BYTES_MAX = 8 << 20, /* written and not read yet */
    LINE_SERVER_IDLE_MS = 60000,
};

struct loop;
struct line_server;
/* A connection with a line that is being answered. */
struct line_conn;

/* line: without its end, valid until line_conn_done(). The handler must call
 * that, now or later, also when the other side has gone. */
typedef void (*line_server_cb)(void *arg, struct line_conn *conn,
                               struct str line);

/* Makes the socket, which only this user can open, in place of one that was
 * left there. The caller knows that no other process uses it.
 * Errors: ERR_EXISTS (something else has this name), ERR_NOT_FOUND, ERR_DENIED,
 *         ERR_SYSTEM. */
MUST_USE enum err line_server_open(struct loop *loop, const char *folder,
                                   const char *name, line_server_cb handle,
                                   void *arg, struct line_server **out,
                                   struct why *why);
/* Removes the socket and closes the connections; done when all lines are
 * answered. */
void line_server_close(struct line_server *server, void (*done)(void *arg),
                       void *arg);

/* Serves a connected socket like an accepted one, and closes it in the end. It
 * does not count against LINE_SERVER_CONNECTIONS_MAX and may be silent for any
 * time. release(context) is called when the connection is freed. */
void line_server_adopt(struct line_server *server, int fd, void *context,
                       void (*release)(void *context));
/* NULL for an accepted connection. */
void *line_conn_context(const struct line_conn *conn);

/* Sends text; copied. False: the connection is gone, or takes no more, and the
 * rest of the answer need not be made. */
bool line_conn_write(struct line_conn *conn, struct str text);
/* Calls next once, in a later turn: when the kernel has taken all that was
 * written, or the connection is gone. Until then nothing may be written. A
 * reader that takes nothing for LINE_SERVER_IDLE_MS loses its connection. */
void line_conn_continue(struct line_conn *conn, void (*next)(void *arg),
                        void *arg);
/* Gives the caller a descriptor of its own for the socket; -1: there is none
 * left. The connection still sends this answer, but reads no further line. */
int line_conn_detach(struct line_conn *conn);
/* The line is answered. */
void line_conn_done(struct line_conn *conn);

#endif
