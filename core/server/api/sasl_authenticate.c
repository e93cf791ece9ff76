/* sasl_authenticate.c - the SaslAuthenticate request (api key 36), and the bare
 * messages that follow SaslHandshake 0.
 *
 * Each message is a step of the session's attempt. A failure is answered after
 * a delay, and then the connection is closed. A bare message cannot carry an
 * error, so its client sees only the close.
 *
 * Source: KIP-152, KIP-368. */
#include "server/api/authorize.h"
#include "server/api/dispatch.h"
#include "server/api/session_private.h"
#include "base/bytes.h"
#include "wire/sasl_authenticate.h"

/* Before the first login, io/net/ has a lower limit. */
enum { AUTH_BYTES_MAX = 64 << 10 };

static void
sasl_authenticate_answer(struct api_request *r,
                         const struct sasl_authenticate_response *response)
{
    API_ANSWER(r, sasl_authenticate, response, 128 + response->auth_bytes.len);
}

static void sasl_authenticate_answer_bare(struct api_request *r,
                                          struct str reply)
{
    struct part *part = ARENA_NEW(r->arena, struct part);
    uint8_t *frame = arena_raw(r->arena, 4 + reply.len);

    bytes_put_u32(frame, (uint32_t)reply.len);
    memcpy(frame + 4, reply.ptr, reply.len);
    *part = (struct part){.ptr = frame, .bytes = (uint32_t)(4 + reply.len)};
    conn_respond(r->request, part, 1);
}

/* An answer can free the session, so it always comes last. */
static void sasl_authenticate_reply(struct login *login, int64_t lifetime_ms)
{
    struct api_request *r = login->r;
    bool is_bare = login->is_bare;
    struct sasl_authenticate_response response = {
        .auth_bytes = arena_str(r->arena, login->attempt.reply),
        .session_lifetime_ms = lifetime_ms};

    login->r = NULL;
    if (login->attempt.verdict == ATTEMPT_SUCCEEDED) {
        session_drop_login(login->session);
    }
    if (is_bare) {
        sasl_authenticate_answer_bare(r, response.auth_bytes);
    } else {
        sasl_authenticate_answer(r, &response);
    }
}

static void sasl_authenticate_refuse(struct api_request *r, enum err err,
                                     const char *text)
{
    struct sasl_authenticate_response response = {.error_code = err_wire(err),
                                                  .error_message = str_of(text),
                                                  .auth_bytes = STR_LIT("")};

    sasl_authenticate_answer(r, &response);
}

static void sasl_authenticate_delayed(struct env_timer *timer)
{
    struct login *login = container_of(timer, struct login, delay);
    struct api_request *r = login->r;

    if (login->is_bare) {
        api_close(r);
        return;
    }
    session_end(login->session);
    sasl_authenticate_refuse(
        r, ERR_SASL_AUTHENTICATION_FAILED,
        arena_printf(r->arena, "Authentication failed with %s: %s",
                     mechanism_name(login->attempt.mechanism),
                     login->attempt.told)
            .ptr);
}

static void sasl_authenticate_gone(struct request *request)
{
    struct api_request *r = request->context;
    struct login *login = session_of(r)->login;

    if (login->delay.fire == NULL) {
        attempt_abandon(&login->attempt);
    } else {
        env_timer_stop(session_env(login->session), &login->delay);
        api_close(r);
    }
}

/* If the broker could not decide, the connection is only closed: clients try
 * again then, whereas most give up after SASL_AUTHENTICATION_FAILED. */
static void sasl_authenticate_fail(struct login *login)
{
    const struct attempt *attempt = &login->attempt;
    struct api_request *r = login->r;
    struct env *env = session_env(login->session);

    login_report_failure(r, attempt->mechanism, attempt->user,
                         attempt->reason.text);
    if (attempt->verdict == ATTEMPT_UNAVAILABLE ||
        !conn_is_open(r->request->conn)) {
        api_close(r);
        return;
    }
    login->delay.fire = sasl_authenticate_delayed;
    env_timer_set(env, &login->delay,
                  delays_fail(&sessions_loop_of(r)->delays, attempt->user,
                              attempt->address, env_now_ms(env)));
}

static void sasl_authenticate_succeed(struct login *login, struct str name)
{
    const struct attempt *attempt = &login->attempt;
    struct session *session = login->session;
    struct api_request *r = login->r;
    int64_t lifetime_ms = r->api->options.reauth_ms;

    if (attempt->lifetime_ms > 0 &&
        (lifetime_ms == 0 || attempt->lifetime_ms < lifetime_ms)) {
        lifetime_ms = attempt->lifetime_ms;
    }
    session_set_principal(session, name, attempt->roles, attempt->roles_count);
    authorize_forget(r);
    session->state = SESSION_OPEN;
    session->mechanism = attempt->mechanism;
    session->password = attempt->password;
    session->expires_ms = lifetime_ms == 0
                              ? INT64_MAX
                              : env_now_ms(session_env(session)) + lifetime_ms;
    conn_admit(session->conn);
    login_report_success(r, attempt->mechanism);
    r->request->gone = NULL;
    if (session->password.number != 0) {
        sessions_watch(sessions_loop_of(r), session);
    }
    /* Longer times overflow the timers of clients in Node.js and Java. */
    sasl_authenticate_reply(login, MIN(lifetime_ms, (int64_t)INT32_MAX));
}

static void sasl_authenticate_stepped(struct attempt *attempt)
{
    struct login *login = container_of(attempt, struct login, attempt);
    const struct session *session = login->session;
    struct str name;

    if (attempt->verdict == ATTEMPT_CONTINUES) {
        sasl_authenticate_reply(login, 0);
        return;
    }
    if (attempt->verdict != ATTEMPT_SUCCEEDED) {
        sasl_authenticate_fail(login);
        return;
    }
    name = arena_printf(login->r->arena, "User:%.*s", STR_ARG(attempt->user));
    if (session->name != NULL && !str_eq(name, session->principal.name)) {
        attempt->told = "a connection cannot change its user";
        why_set(&attempt->reason, ERR_SASL_AUTHENTICATION_FAILED,
                "the connection belongs to %s", session->name);
        sasl_authenticate_fail(login);
    } else if (!conn_is_open(session->conn)) {
        api_close(login->r);
    } else {
        sasl_authenticate_succeed(login, name);
    }
}

void sasl_authenticate_step(struct api_request *r, struct str message)
{
    struct login *login = session_of(r)->login;

    conn_run_alone(r->request); /* a bare message may look like a Produce */
    r->request->gone = sasl_authenticate_gone;
    login->r = r;
    login->attempt.done = sasl_authenticate_stepped;
    attempt_step(&login->attempt, message);
}

void handle_sasl_authenticate(struct api_request *r)
{
    struct session *session = session_of(r);
    struct sasl_authenticate_request body;

    if (!API_DECODE(r, sasl_authenticate, &body)) {
        return;
    }
    if (session->state == SESSION_NEW) {
        api_tell_closed(r, "came without a SaslHandshake");
        session_end(session);
    }
    if (session->login == NULL) {
        sasl_authenticate_refuse(r, ERR_ILLEGAL_SASL_STATE,
                                 "SaslHandshake must come first");
        return;
    }
    if (body.auth_bytes.len > AUTH_BYTES_MAX) {
        api_malformed(r);
        return;
    }
    sasl_authenticate_step(r, body.auth_bytes);
}
