/* sasl_handshake.c - the SaslHandshake request (api key 17).
 *
 * It chooses the mechanism and starts a login. After version 0 the messages of
 * the mechanism are bare frames; after version 1 they are SaslAuthenticate
 * requests. A client that has logged in may log in again with version 1 and the
 * same mechanism. On a listener with SASL, an error closes the connection.
 *
 * Source: KIP-43, KIP-152, KIP-368. */
#include "server/api/dispatch.h"
#include "server/api/session_private.h"
#include "base/mem.h"
#include "wire/sasl_handshake.h"

enum { NAME_BYTES_SHOWN = 20 }; /* the longest name that RFC 4422 allows */

static void sasl_handshake_tell_mechanism(struct api_request *r,
                                          struct str name)
{
    name.len = MIN(name.len, (size_t)NAME_BYTES_SHOWN);
    api_tell_closed(
        r, arena_printf(r->arena,
                        "asks for the mechanism \"%.*s\", which listener %s "
                        "does not offer: in the client, set sasl.mechanism to "
                        "%s",
                        STR_ARG(name), api_listener(r)->name,
                        login_report_mechanisms(r))
               .ptr);
}

static enum err sasl_handshake_check(struct api_request *r,
                                     const struct session *session,
                                     struct str name)
{
    const struct api_listener *listener = api_listener(r);
    enum mechanism mechanism = mechanism_find(name);

    if (listener->mechanisms == 0) {
        login_report_needless(r);
        return ERR_ILLEGAL_SASL_STATE;
    }
    if ((listener->mechanisms & MECHANISM_BIT(mechanism)) == 0) {
        sasl_handshake_tell_mechanism(r, name);
        return ERR_UNSUPPORTED_SASL_MECHANISM;
    }
    if (session->state != SESSION_NEW &&
        (session->state != SESSION_OPEN || r->version == 0 ||
         mechanism != session->mechanism)) {
        api_tell_closed(r, "cannot start a second login: that needs a complete "
                           "first login, its mechanism, and version 1");
        return ERR_ILLEGAL_SASL_STATE;
    }
    return ERR_NONE;
}

static void sasl_handshake_start(struct api_request *r, struct session *session,
                                 enum mechanism mechanism)
{
    struct login *login = MEM_NEW(struct login);

    login->session = session;
    login->is_bare = r->version == 0;
    login->attempt.mechanism = mechanism;
    login->attempt.controller = r->api->options.controller;
    login->attempt.checks = &sessions_loop_of(r)->checks;
    login->attempt.issuer = sessions_loop_of(r)->issuer;
    login->attempt.address = session_address(session);
    login->attempt.arena.budget = r->arena->budget;
    session->login = login;
    session->state =
        session->state == SESSION_NEW ? SESSION_EXCHANGING : SESSION_RENEWING;
}

void handle_sasl_handshake(struct api_request *r)
{
    struct session *session = session_of(r);
    struct str offered[MECHANISM_COUNT];
    struct sasl_handshake_response response = {.mechanisms = offered};
    struct sasl_handshake_request body;
    enum err err;

    if (!API_DECODE(r, sasl_handshake, &body)) {
        return;
    }
    err = sasl_handshake_check(r, session, body.mechanism);
    if (err == ERR_NONE) {
        sasl_handshake_start(r, session, mechanism_find(body.mechanism));
    } else if (api_listener(r)->mechanisms != 0) {
        session_end(session);
    }
    for (enum mechanism at = 0; at < MECHANISM_COUNT; at++) {
        if ((api_listener(r)->mechanisms & MECHANISM_BIT(at)) != 0) {
            offered[response.mechanisms_count++] = str_of(mechanism_name(at));
        }
    }
    response.error_code = err_wire(err);
    API_ANSWER(r, sasl_handshake, &response, 128);
}
