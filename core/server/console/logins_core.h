/* logins_core.h - the logins of browsers, in this broker's memory.
 *
 * A login has two secrets. Browsers send a cookie to all ports of a host, so
 * another server there learns the first one. Only the console's own pages know
 * the second one. Pure. */
#ifndef CONSOLE_LOGINS_CORE_H
#define CONSOLE_LOGINS_CORE_H

#include "base/list.h"
#include "security/sasl/passwords.h"

enum {
    LOGIN_MS = 12 * 3600 * 1000,
    LOGIN_LINK_MS = 5 * 60 * 1000,
    LOGIN_SECRET_DIGITS = 48,
    /* Beyond these, the login that was unused for the longest time ends. */
    LOGINS_MAX = 1000,
    LOGINS_OF_USER_MAX = 100,
    LOGIN_QUERIES = 64,           /* that a login remembers */
    LOGIN_QUERY_MS = 3600 * 1000, /* for so long */
};

/* The start of a request's SHA-256. */
struct login_query {
    uint8_t digest[16];
};

struct login {
    char cookie[LOGIN_SECRET_DIGITS + 1];
    char csrf[LOGIN_SECRET_DIGITS + 1];
    struct str name;  /* "User:alice" */
    const void *site; /* it is valid only there */
    bool is_link; /* from `tidemark console`: a superuser without a password */
    struct password_id password;
    int64_t ends_ms;

    struct list node; /* private from here on */
    struct {
        struct login_query query;
        int64_t until_ms;
    } audited[LOGIN_QUERIES];
};

/* list_init() it. The login that was used last is at the end. */
struct logins {
    struct list list;
};

/* Adds a copy of the model and of its name. Other logins may end. */
struct login *logins_add(struct logins *logins, const struct login *model,
                         int64_t now_ms);
/* NULL: the site has no such login, or its time is over. */
struct login *logins_find(struct logins *logins, const void *site,
                          struct str csrf, int64_t now_ms);
void logins_remove(struct login *login);
void logins_clear(struct logins *logins);

/* request: the whole line, with its verb. */
struct login_query login_query_of(struct str request);
/* Whether the audit log has got this query of this login in the last hour. */
bool login_has_audited(const struct login *login, struct login_query query,
                       int64_t now_ms);
void login_note_audited(struct login *login, struct login_query query,
                        int64_t now_ms);

#endif
