/* conn_login.h - the support that a login needs from a connection. All on the
 * connection's loop. */
#ifndef NET_CONN_LOGIN_H
#define NET_CONN_LOGIN_H

#include "net/conn.h"

/* The handler's record of the login: like conn_set_state(), and beside it. */
void conn_set_session(struct conn *conn, void *session,
                      void (*free_session)(void *session));
void *conn_session(const struct conn *conn);
/* Of no other connection in this run. */
uint64_t conn_id(const struct conn *conn);

#endif
