/* login.h - logs a connection in with SASL: SCRAM, PLAIN or OAUTHBEARER. */
#ifndef CLIENT_LOGIN_H
#define CLIENT_LOGIN_H

#include "tools/client/connection.h"

/* Logs in with the connection's credentials, also again (KIP-368), and sets
 * its login_due_ms. The connection is open, and knows the broker's versions.
 * Errors: those of exchange.h; ERR_SASL_AUTHENTICATION_FAILED (final);
 *         ERR_UNSUPPORTED_SASL_MECHANISM (the broker offers another suitable
 *         mechanism: connect again, and the next login uses it). */
MUST_USE enum err login_run(struct connection *connection, struct why *why);

/* Asks whether the listener wants a login. The connection is of no use
 * afterwards. */
bool login_is_required(struct connection *connection, int timeout_ms);

#endif
