/* session.h - the login of a connection: its principal, and which requests it
 * may send before it has one. All on the connection's loop. */
#ifndef API_SESSION_H
#define API_SESSION_H

#include "server/api/api.h"
#include "security/acl/principal_core.h"

/* The caller of a request: never NULL, and User:ANONYMOUS without a login.
 * Borrowed as long as the request. Its name never changes on a connection once
 * requests other than those of the login are served. */
const struct principal *api_principal(const struct api_request *r);

/* For a connection that needs no login, because it came through admin.sock or
 * the mesh. Call it before the first request. principal: copied. */
void session_adopt(struct conn *conn, const struct principal *principal);

/* Where request 10000 keeps its state; it is freed with the connection. */
struct verb_answer **session_verb_answer(const struct api_request *r);
/* How the connection's client follows the markers of views. */
struct skip_client *session_skip_client(const struct api_request *r);
/* When a Fetch last made the client refresh its metadata; 0: never. */
int64_t *session_refreshed_ms(const struct api_request *r);
/* The redirects that its fetches have got. */
struct nearest_client *session_nearest_client(const struct api_request *r);

/* The connection's share sessions; NULL before its first ShareFetch. */
struct share_client **session_share_client(const struct api_request *r);

/* Where ConsumerGroupHeartbeat keeps a fingerprint of the last member that got
 * UNKNOWN_MEMBER_ID on this connection. It starts at 0. */
uint64_t *session_unknown_member(const struct api_request *r);

/* After SaslHandshake 0, frames are bare SASL messages without a header. True:
 * this frame was one, and the request is void. */
MUST_USE bool session_take_bare_message(struct api_request *r);
/* The gate, once the header is read. Without a valid login only the requests of
 * a login pass. False: the connection was closed, and the request
 * is void. */
MUST_USE bool session_admit(struct api_request *r);

/* The state that the sessions of a broker share. Control loop. */
struct sessions *sessions_open(const struct api_options *options);
/* No connection may be left. */
void sessions_close(struct sessions *sessions);

#endif
