/* session_private.h - what the files of the login share.
 *
 *   NEW --SaslHandshake--> EXCHANGING --SaslAuthenticate--> OPEN
 *                              |                              | SaslHandshake
 *                            ENDED <-------- failure ---- RENEWING --> OPEN
 *
 * A session starts as OPEN on a listener without SASL. */
#ifndef API_SESSION_PRIVATE_H
#define API_SESSION_PRIVATE_H

#include "server/api/nearest_core.h"
#include "server/api/session.h"
#include "io/net/conn_login.h"
#include "security/sasl/delays_core.h"
#include "security/sasl/attempt.h"
#include "plugin/view/skip_marker_core.h"

enum session_state {
    SESSION_NEW,
    SESSION_EXCHANGING,
    SESSION_OPEN,
    SESSION_RENEWING, /* the old login is valid until it expires */
    SESSION_ENDED,    /* the connection is about to be closed */
};

/* The part of struct sessions that belongs to one loop. */
struct sessions_loop {
    struct controller *controller;
    struct issuer *issuer; /* the same on all loops; NULL: none */
    struct list watched;   /* the sessions that depend on a password */
    struct checks checks;
    struct delays delays;
    struct trace_gate failures;
    struct trace_gate ends;
};

/* A login under way. */
struct login {
    struct attempt attempt;
    struct session *session;
    struct api_request *r; /* the one that waits; NULL between messages */
    bool is_bare;          /* after SaslHandshake 0 */
    struct env_timer delay;
};

/* Lives from the first request of a connection until the connection is freed.
 */
struct session {
    struct conn *conn;
    enum session_state state;
    int64_t expires_ms; /* monotonic; INT64_MAX: never */
    struct principal principal;
    char *name;         /* owned; NULL: the principal is anonymous */
    struct arena roles; /* of the principal */
    /* Of its login. MECHANISM_COUNT: it has not used SASL. */
    enum mechanism mechanism;
    struct password_id password;
    struct login *login;        /* owned; NULL: none is under way */
    struct sessions_loop *loop; /* NULL until it is watched */
    struct list node;
    struct verb_answer *verb_answer; /* owned */
    struct skip_client skip_client;
    struct nearest_client nearest_client;
    struct share_client *share_client; /* owned; may be NULL */
    uint64_t unknown_member;
    int64_t refreshed_ms;   /* see session_refreshed_ms() */
    struct env_timer timer; /* the end of its password, or of the connection */
};

/* session.c */
struct session *session_of(const struct api_request *r);
/* Copies the name, unless the session has one, and replaces the roles. */
void session_set_principal(struct session *session, struct str name,
                           const struct str *roles, int32_t roles_count);
/* Serves nothing more, and closes the connection when the client has had time
 * to read the last answer. */
void session_end(struct session *session);
/* Frees session->login, if there is one. */
void session_drop_login(struct session *session);

static inline struct env *session_env(const struct session *session)
{
    return loop_env(conn_loop(session->conn));
}

/* The same for all ports of a client. */
static inline struct str session_address(const struct session *session)
{
    return str_sub(session->principal.address.bytes,
                   sizeof(session->principal.address.bytes));
}

/* sessions.c */
struct sessions_loop *sessions_loop_of(const struct api_request *r);
/* Closes the connection when session->password ends. */
void sessions_watch(struct sessions_loop *loop, struct session *session);

/* sasl_authenticate.c: the next message of session->login. Answers r. */
void sasl_authenticate_step(struct api_request *r, struct str message);

/* login_report.c. Every login ends in exactly one of these two.
 * mechanism: MECHANISM_COUNT for a client certificate. */
void login_report_success(const struct api_request *r,
                          enum mechanism mechanism);
/* user: the name that the client gave, without "User:"; may be null. reason:
 * for the operator. */
void login_report_failure(const struct api_request *r, enum mechanism mechanism,
                          struct str user, const char *reason);
/* Logs that a client tries SASL on a listener that has none. */
void login_report_needless(const struct api_request *r);
/* "SCRAM-SHA-256, SCRAM-SHA-512 or PLAIN", in the request's arena. */
const char *login_report_mechanisms(const struct api_request *r);

#endif
