/* conn_login.c - see conn_login.h. */
#include "io/net/conn_login.h"

#include "base/must.h"
#include "io/net/net_private.h"

void conn_set_session(struct conn *conn, void *session,
                      void (*free_session)(void *session))
{
    must(conn->session == NULL);
    conn->session = session;
    conn->free_session = free_session;
}

void *conn_session(const struct conn *conn)
{
    return conn->session;
}

uint64_t conn_id(const struct conn *conn)
{
    return conn->id;
}

void conn_set_login(struct conn *conn, struct str principal,
                    const char *mechanism)
{
    if (conn->mechanism == NULL) {
        conn->login_request_count = conn->request_count;
    }
    conn->principal = principal;
    conn->mechanism = mechanism;
}

void conn_exempt(struct conn *conn)
{
    conn->is_exempt = true;
}

bool conn_is_unused(const struct conn *conn)
{
    return conn->request_count <= 1 ||
           conn->request_count == conn->login_request_count;
}

bool conn_is_open(const struct conn *conn)
{
    return !conn->closing;
}

void conn_drop(struct conn *conn)
{
    conn_close(conn);
}
