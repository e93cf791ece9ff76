/* browser_core.h - what the console makes of a browser's request. Pure. */
#ifndef CONSOLE_BROWSER_CORE_H
#define CONSOLE_BROWSER_CORE_H

#include "base/arena.h"
#include "io/http/http_request.h"

enum { BROWSER_COOKIE_NAME_BYTES = 16, PORT_HTTPS = 443 };

/* How browsers reach a listener. */
struct browser_site {
    bool has_tls;
    /* Its advertised address, perhaps that of a proxy; NULL: it has none. */
    const char *host;
    uint16_t port;
};

/* The NAME of "/api/NAME"; null for any other path. */
struct str browser_call_name(struct str path);
/* The guards of each call, before its login is looked at. Gives 200, or the
 * status of the refusal and its *reason. */
int browser_check_call(const struct browser_site *site,
                       const struct http_request *request, const char **reason);
/* Whether the browser uses HTTPS, perhaps to a proxy. */
bool browser_is_https(const struct browser_site *site,
                      const struct http_request *request);

/* "tidemark_9644". The port is the one that the browser sees, so that the
 * logins at several brokers of one host do not replace each other. */
void browser_cookie_name(const struct http_request *request,
                         char name[BROWSER_COOKIE_NAME_BYTES]);
/* Whether the cookie of that name has this value. */
bool browser_has_cookie(const struct http_request *request, struct str secret);
/* Reads HTTP Basic into the arena. False: the request has none. */
MUST_USE bool browser_read_basic(const struct http_request *request,
                                 struct arena *arena, struct str *user,
                                 struct str *password);
bool browser_accepts_gzip(const struct http_request *request);
/* Whether the client has the version with this ETag already. */
bool browser_has_version(const struct http_request *request, const char *etag);

/* Makes one line for admin.sock of a verb and the content of its call, in the
 * arena. Null: the content does not begin as a JSON object. */
struct str browser_verb_line(const char *verb, struct str content,
                             struct arena *arena);

#endif
