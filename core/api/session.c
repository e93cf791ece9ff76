/* session.c - see session.h. */
#include "api/session.h"

#include "api/admin_verb.h"
#include "base/mem.h"
#include "net/conn_login.h"

struct session {
    struct verb_answer *verb_answer;
    struct principal principal;
    struct arena arena; /* of the principal's texts */
};

static void session_free(void *arg)
{
    struct session *session = arg;

    verb_answer_free(session->verb_answer);
    arena_reset(&session->arena);
    mem_free(session);
}

static struct session *session_of(struct conn *conn)
{
    struct session *session = conn_session(conn);

    if (session == NULL) {
        session = MEM_NEW(struct session);
        session->principal = principal_anonymous(str_of(conn_peer(conn)));
        conn_set_session(conn, session, session_free);
    }
    return session;
}

const struct principal *api_principal(const struct api_request *r)
{
    return &session_of(r->request->conn)->principal;
}

void session_adopt(struct conn *conn, const struct principal *principal)
{
    struct session *session = session_of(conn);
    struct str *roles = arena_array(
        &session->arena, (size_t)principal->roles_count, sizeof(*roles));

    for (int32_t i = 0; i < principal->roles_count; i++) {
        roles[i] = arena_str(&session->arena, principal->roles[i]);
    }
    session->principal = *principal;
    session->principal.name = arena_str(&session->arena, principal->name);
    session->principal.roles = roles;
}

struct verb_answer **session_verb_answer(const struct api_request *r)
{
    return &session_of(r->request->conn)->verb_answer;
}
