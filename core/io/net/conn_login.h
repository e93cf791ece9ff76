/* conn_login.h - the support that a login needs from a connection. All on the
 * connection's loop. */
#ifndef NET_CONN_LOGIN_H
#define NET_CONN_LOGIN_H

#include "io/net/conn.h"

/* The handler's record of the login: like conn_set_state(), and beside it. */
void conn_set_session(struct conn *conn, void *session,
                      void (*free_session)(void *session));
void *conn_session(const struct conn *conn);
/* Of no other connection in this run. */
uint64_t conn_id(const struct conn *conn);
/* For reports. Both are borrowed as long as the connection; mechanism may be
 * NULL. */
void conn_set_login(struct conn *conn, struct str principal,
                    const char *mechanism);
/* For a child process that bounds its requests itself: its frames may have any
 * size, and take nothing from the budget of the clients. */
void conn_exempt(struct conn *conn);
/* Whether it has carried nothing but its first request and its login. */
bool conn_is_unused(const struct conn *conn);
/* False once it is being closed. */
bool conn_is_open(const struct conn *conn);
/* Closes it now, also while requests wait: their gone() is called. It is freed
 * in a later turn. */
void conn_drop(struct conn *conn);

#endif
