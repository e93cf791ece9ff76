/* password.h - logins by HTTP, for the console, /sql and the schema registry.
 * All share the limits and the delays. Control loop, after console_serve(). */
#ifndef CONSOLE_PASSWORD_H
#define CONSOLE_PASSWORD_H

#include "base/mechanism.h"
#include "security/sasl/passwords.h"
#include "server/console/console.h"

#define PASSWORD_NO_PLACE                                                      \
    "too many logins are under way: try again in a few seconds"

struct password_result {
    int status;          /* 200, 401, 429 or 503 */
    const char *refusal; /* for the client */
    struct str name;     /* "User:alice" */
    struct password_id password;
    const struct attempt *attempt; /* with a token's roles and lifetime */
};

/* Checks a password as SASL PLAIN does, and delays a failure. With a null user,
 * the password is a bearer token. Both are copied.
 * service: "console", "sql" or "registry".
 * done: perhaps at once; it answers conn. */
void password_check(
    struct console *console, const char *service, const struct http_conn *conn,
    struct str user, struct str password,
    void (*done)(void *arg, const struct password_result *result), void *arg);
/* False: a check from this address would get 429. */
bool password_has_place(const struct console *console,
                        const struct principal_address *address);

/* Tells the audit log, the metrics and the broker's log of a login.
 * mechanism: MECHANISM_COUNT for a link. reason: NULL for a success. */
void login_audit(struct console *console, const char *service, const char *peer,
                 struct str name, enum mechanism mechanism, const char *reason);

#endif
