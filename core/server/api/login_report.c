/* login_report.c - the one place where the result of a login is counted and
 * logged. */
#include "server/api/session_private.h"

#include "security/audit/audit.h"

enum {
    FAILURE_LINES_A_SECOND = 10, /* of one loop */
    USER_BYTES_SHOWN = 100,
};

/* reason: NULL for a success. */
static void login_report_audit(const struct api_request *r,
                               enum mechanism mechanism, struct str principal,
                               const char *reason)
{
    audit_record(controller_audit(r->api->options.controller),
                 &(struct audit_event){
                     .kind = reason == NULL ? AUDIT_LOGIN : AUDIT_LOGIN_FAILED,
                     .principal = principal,
                     .address = str_of(conn_peer(r->request->conn)),
                     .client_id = r->client_id,
                     .request = str_of(mechanism_login_name(mechanism)),
                     .reason = str_of(reason)});
}

void login_report_success(const struct api_request *r, enum mechanism mechanism)
{
    const struct session *session = session_of(r);

    counter_add(&r->counts->logins[mechanism], 1);
    login_report_audit(r, mechanism, session->principal.name, NULL);
    conn_set_login(session->conn, session->principal.name,
                   mechanism_login_name(mechanism));
    trace(TRACE_DEBUG, "%s logged in from %s (%s)", session->name,
          conn_peer(session->conn), mechanism_login_name(mechanism));
}

void login_report_failure(const struct api_request *r, enum mechanism mechanism,
                          struct str user, const char *reason)
{
    const char *who = "";

    if (user.len > 0) {
        user.len = MIN(user.len, (size_t)USER_BYTES_SHOWN);
        who = arena_printf(r->arena, " of \"%.*s\"", STR_ARG(user)).ptr;
    }
    counter_add(&r->counts->failed_logins[mechanism], 1);
    login_report_audit(r, mechanism,
                       user.len > 0
                           ? arena_printf(r->arena, "User:%.*s", STR_ARG(user))
                           : STR_NULL,
                       reason);
    trace_gated(&sessions_loop_of(r)->failures,
                env_now_ms(loop_env(conn_loop(r->request->conn))),
                FAILURE_LINES_A_SECOND, "login%s from %s failed (%s): %s", who,
                conn_peer(r->request->conn), mechanism_login_name(mechanism),
                reason);
}

void login_report_needless(const struct api_request *r)
{
    const struct api_listener *listener = api_listener(r);

    trace_gated(&sessions_loop_of(r)->failures,
                env_now_ms(loop_env(conn_loop(r->request->conn))),
                FAILURE_LINES_A_SECOND,
                "%s tries to log in, but listener %s has no SASL: in the "
                "client, set security.protocol=%s",
                conn_peer(r->request->conn), listener->name,
                listener->has_tls ? "SSL" : "PLAINTEXT");
}

const char *login_report_mechanisms(const struct api_request *r)
{
    uint32_t left = api_listener(r)->mechanisms;
    struct str text = STR_LIT("");

    for (enum mechanism at = 0; at < MECHANISM_COUNT; at++) {
        if ((left & MECHANISM_BIT(at)) != 0) {
            const char *between = left == MECHANISM_BIT(at) ? " or " : ", ";

            left &= ~MECHANISM_BIT(at);
            text =
                arena_printf(r->arena, "%s%s%s", text.ptr,
                             text.len == 0 ? "" : between, mechanism_name(at));
        }
    }
    return text.ptr;
}
