/* session.c - the life of a session, and the gate before a login. */
#include "server/api/session_private.h"

#include "metadata/model/feature_core.h"
#include "server/api/admin_verb.h"
#include "metadata/model/names_core.h"
#include "base/mem.h"
#include "server/queue/queues.h"

enum { LAST_ANSWER_MS = 100 };

void session_drop_login(struct session *session)
{
    if (session->login != NULL) {
        attempt_end(&session->login->attempt);
        mem_free(session->login);
        session->login = NULL;
    }
}

static void session_free(void *arg)
{
    struct session *session = arg;

    verb_answer_free(session->verb_answer);
    share_client_close(session->share_client);
    nearest_client_fini(&session->nearest_client);
    session_drop_login(session);
    env_timer_stop(session_env(session), &session->timer);
    list_remove(&session->node);
    arena_reset(&session->roles);
    mem_free(session->name);
    mem_free(session);
}

static struct session *session_new(struct conn *conn, enum session_state state)
{
    struct session *session = MEM_NEW(struct session);

    session->conn = conn;
    session->state = state;
    session->expires_ms = INT64_MAX;
    session->principal = principal_anonymous(str_of(conn_peer(conn)));
    session->mechanism = MECHANISM_COUNT;
    list_init(&session->node);
    conn_set_session(conn, session, session_free);
    return session;
}

void session_set_principal(struct session *session, struct str name,
                           const struct str *roles, int32_t roles_count)
{
    struct str *copies = NULL;

    if (session->name == NULL) {
        session->name = str_dup(name);
        session->principal.name = str_of(session->name);
    }
    arena_reset(&session->roles);
    if (roles_count > 0) {
        copies =
            arena_array(&session->roles, (size_t)roles_count, sizeof(*copies));
    }
    for (int32_t i = 0; i < roles_count; i++) {
        copies[i] = arena_str(&session->roles, roles[i]);
    }
    session->principal.roles = copies;
    session->principal.roles_count = roles_count;
    session->principal.has_logged_in = true;
}

void session_adopt(struct conn *conn, const struct principal *principal)
{
    struct session *session = session_new(conn, SESSION_OPEN);

    session_set_principal(session, principal->name, principal->roles,
                          principal->roles_count);
    session->principal.address = principal->address;
    session->principal.has_logged_in = principal->has_logged_in;
    session->principal.is_admin_socket = principal->is_admin_socket;
    conn_set_login(conn, session->principal.name, NULL);
    if (!str_is_null(principal_mirror(principal))) {
        conn_exempt(conn);
    }
}

/* The TLS handshake has verified the certificate. */
static void session_use_certificate(const struct api_request *r,
                                    struct session *session)
{
    struct str user = conn_certificate_principal(session->conn);
    struct why why;

    if (names_check_user(user, &why) != ERR_NONE) {
        session->state = SESSION_ENDED;
        login_report_failure(r, MECHANISM_COUNT, STR_NULL, why.text);
        return;
    }
    session_set_principal(
        session, arena_printf(r->arena, "User:%.*s", STR_ARG(user)), NULL, 0);
    session->state = SESSION_OPEN;
    login_report_success(r, MECHANISM_COUNT);
}

/* Without a stored mode, a client with a login could do everything. */
static bool session_lacks_mode(const struct api_request *r)
{
    return api_listener(r)->has_login &&
           controller_image(r->api->options.controller)->auth->mode ==
               AUTH_MODE_UNSET;
}

static struct session *session_start(const struct api_request *r)
{
    const struct api_listener *listener = api_listener(r);
    struct session *session = session_new(r->request->conn, SESSION_NEW);

    if (session_lacks_mode(r)) {
        session->state = SESSION_ENDED;
        return session;
    }
    if (listener->mechanisms != 0) {
        return session;
    }
    if (listener->has_login) {
        session_use_certificate(r, session);
    } else {
        session->state = SESSION_OPEN;
        conn_set_login(session->conn, session->principal.name, NULL);
    }
    return session;
}

struct session *session_of(const struct api_request *r)
{
    struct session *session = conn_session(r->request->conn);

    return session != NULL ? session : session_start(r);
}

const struct principal *api_principal(const struct api_request *r)
{
    return &session_of(r)->principal;
}

struct skip_client *session_skip_client(const struct api_request *r)
{
    return &session_of(r)->skip_client;
}

int64_t *session_refreshed_ms(const struct api_request *r)
{
    return &session_of(r)->refreshed_ms;
}

struct nearest_client *session_nearest_client(const struct api_request *r)
{
    return &session_of(r)->nearest_client;
}

struct share_client **session_share_client(const struct api_request *r)
{
    return &session_of(r)->share_client;
}

static void session_close(struct env_timer *timer)
{
    conn_drop(container_of(timer, struct session, timer)->conn);
}

void session_end(struct session *session)
{
    session->state = SESSION_ENDED;
    list_remove(&session->node);
    session->timer.fire = session_close;
    env_timer_set(session_env(session), &session->timer, LAST_ANSWER_MS);
}

bool session_take_bare_message(struct api_request *r)
{
    const struct session *session = conn_session(r->request->conn);

    if (session == NULL || session->state != SESSION_EXCHANGING ||
        !session->login->is_bare) {
        return false;
    }
    r->key = API_SASL_AUTHENTICATE;
    sasl_authenticate_step(r, str_sub(r->request->frame, r->request->bytes));
    return true;
}

static void session_tell_refusal(struct api_request *r,
                                 const struct session *session)
{
    const struct api_listener *listener = api_listener(r);

    if (session_lacks_mode(r)) {
        api_tell_closed(
            r, controller_image(r->api->options.controller)->feature_level <
                       STATE_SCHEMA_OF_FEATURES
                   ? "came to a listener with a login, which needs feature "
                     "level 8: " FEATURE_REMEDY
                   : "came to a listener with a login before security.mode was "
                     "stored: if this repeats, run `tidemark apply`");
    } else if (session->state == SESSION_OPEN ||
               session->state == SESSION_RENEWING) {
        api_tell_closed(r, "came after the login had expired; the client must "
                           "log in again in time (KIP-368), or connect again");
    } else if (session->state == SESSION_EXCHANGING) {
        api_tell_closed(r, "came before the login was complete");
    } else if (session->state == SESSION_NEW) {
        api_tell_closed(
            r, arena_printf(r->arena,
                            "came without a login, which listener %s requires: "
                            "in the client, set security.protocol=%s, "
                            "sasl.mechanism (%s) and the credentials",
                            listener->name,
                            listener->has_tls ? "SASL_SSL" : "SASL_PLAINTEXT",
                            login_report_mechanisms(r))
                   .ptr);
    }
}

/* As in Kafka, a client whose login has expired can only log in again. */
static bool session_admits_without_login(const struct session *session, int key)
{
    switch (session->state) {
    case SESSION_NEW:
    case SESSION_EXCHANGING:
        return key == API_API_VERSIONS || key == API_SASL_HANDSHAKE ||
               key == API_SASL_AUTHENTICATE;
    case SESSION_OPEN:
        return key == API_SASL_HANDSHAKE;
    case SESSION_RENEWING:
        return key == API_SASL_AUTHENTICATE;
    case SESSION_ENDED:
        break;
    }
    return false;
}

bool session_admit(struct api_request *r)
{
    const struct session *session = session_of(r);

    if ((session->state == SESSION_OPEN ||
         session->state == SESSION_RENEWING) &&
        r->request->begun_ms < session->expires_ms) {
        return true;
    }
    if (session_admits_without_login(session, r->key)) {
        return true;
    }
    session_tell_refusal(r, session);
    api_close(r);
    return false;
}

struct verb_answer **session_verb_answer(const struct api_request *r)
{
    return &session_of(r)->verb_answer;
}

uint64_t *session_unknown_member(const struct api_request *r)
{
    return &session_of(r)->unknown_member;
}
