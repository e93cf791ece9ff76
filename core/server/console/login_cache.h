/* login_cache.h - the logins of programs, for /sql and the schema registry.
 *
 * Each request brings its password or token, whose check takes milliseconds. So
 * equal requests from one address share a check, and its success is cached.
 * Control loop, after console_serve(). */
#ifndef CONSOLE_LOGIN_CACHE_H
#define CONSOLE_LOGIN_CACHE_H

#include "server/console/password.h"

/* The header field of a refusal with status 401. */
#define LOGIN_CHALLENGE                                                        \
    "WWW-Authenticate: Basic realm=\"Tidemark\", charset=\"UTF-8\"\r\n"

/* What a login depends on. */
struct login_proof {
    struct password_id password;
    int64_t expires_ms; /* of a token, by env_now_ms(); else INT64_MAX */
};

/* The login of one request. Caller's memory, in use until done. */
struct program_login {
    const char *service; /* for the audit log: "registry" or "sql" */
    struct http_conn *conn;
    /* Perhaps at once. Status 200 has a principal, and others have a refusal;
     * both are valid until it returns. */
    void (*done)(struct program_login *login, const struct principal *principal,
                 int status, const char *refusal);
    char peer[PEERS_TEXT_BYTES]; /* out */
    struct login_proof proof;    /* out, with status 200 */
    struct list node;            /* private */
};

/* Checks the request's HTTP Basic or bearer token. False: it has neither, and
 * done is not called. */
MUST_USE bool login_cache_check(struct console *console,
                                struct program_login *login,
                                const struct http_request *request);
/* Whether the password has been changed or removed, or the token has expired.
 * name: "User:alice". */
bool login_cache_has_ended(const struct console *console, struct str name,
                           struct login_proof proof);
/* Drops the oldest logins. count: those that stay, with all running checks. */
void login_cache_trim(struct console *console, size_t count);

#endif
