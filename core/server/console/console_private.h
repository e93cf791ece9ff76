/* console_private.h - what the files of the console share. */
#ifndef CONSOLE_CONSOLE_PRIVATE_H
#define CONSOLE_CONSOLE_PRIVATE_H

#include "base/map.h"
#include "base/trace.h"
#include "io/net/byte_stream.h"
#include "server/console/login_cache.h"
#include "server/console/logins_core.h"
#include "server/console/browser_core.h"
#include "security/sasl/checks.h"
#include "security/sasl/delays_core.h"
#include "config/settings/settings.h"

#define CONSOLE_NOT_BUILT                                                      \
    "this program was built without the web console: install libjs-chart.js, " \
    "libjs-codemirror and esbuild, and build it again"

#define CONSOLE_NO_ROOM "too many large requests are arriving: try again later"

/* A listener with a console. */
struct site {
    struct list node;
    struct console *console;
    const struct settings_listener *listener;
    struct http_server *server;
    uint16_t port;
    bool is_declared; /* false: `tidemark console` has opened it */
};

struct console {
    struct console_options options;
    struct env *env;
    struct list sites;
    struct admin *admin;
    const struct admin_options *verbs; /* NULL: the broker is starting */
    struct request_counts *counts;
    struct logins logins;
    struct logins links;       /* not used yet; the csrf of each is its token */
    struct logins sql_callers; /* see sql_call_caller() */
    struct map cached;         /* of login_cache.c */
    struct list cached_by_age;
    struct list password_checks;
    struct checks checks;
    struct delays delays;
    struct trace_gate failures;
    bool is_stopping;
    unsigned closing; /* sites, and console_close() itself */
    void (*done)(void *arg);
    void *done_arg;
};

/* console.c */

/* Opens a site on a free loopback port. Errors: those of port_listen(). */
MUST_USE enum err console_listen_locally(struct console *console,
                                         struct why *why);
/* Why no call can be served now; NULL: calls are served. */
const char *console_trouble(const struct console *console);
/* How browsers reach the site. */
struct browser_site console_address(const struct site *site);
/* Answers {"error":reason}. */
void console_refuse(struct http_conn *conn, int status, const char *reason);
/* The same with header fields, as in struct http_answer. */
void console_refuse_with(struct http_conn *conn, int status, const char *fields,
                         const char *reason);
/* As http_conn_read_content(). False: the request was refused. */
MUST_USE bool console_read_content(struct http_conn *conn,
                                   const struct http_request *request,
                                   size_t bytes_max,
                                   void (*done)(void *arg, struct str content),
                                   void *arg);

/* Each of these answers one kind of request. */
void files_answer(struct http_conn *conn, const struct http_request *request);
void monitoring_answer(struct site *site, struct http_conn *conn,
                       const struct http_request *request);
void login_answer(struct site *site, struct http_conn *conn,
                  const struct http_request *request);
void login_answer_session(const struct site *site, const struct login *login,
                          struct http_conn *conn);
void login_answer_logout(struct login *login, struct http_conn *conn,
                         const struct http_request *request);
void verb_call_answer(struct site *site, const struct login *login,
                      struct str name, struct http_conn *conn,
                      const struct http_request *request);
void sql_call_answer(struct site *site, struct http_conn *conn,
                     const struct http_request *request);
/* http_server_options.refuse, for /sql. */
void sql_call_refuse_header(struct http_conn *conn, int status,
                            const char *fields, const char *sentence);

/* verb_call.c */

/* Sends a line to server/admin/ as this principal. Returns the stream of the
 * answer; NULL: there are no descriptors left. */
struct byte_stream *verb_call_open(struct console *console,
                                   const struct principal *principal,
                                   const char *peer, struct str line,
                                   enum admin_origin origin,
                                   const struct byte_stream_handler *handler);

/* login_calls.c */

/* Fills in new secrets, and adds a copy of the model to the list. */
struct login *login_add(const struct console *console, struct logins *logins,
                        struct login model);
/* The login with this secret. NULL: there is none, or it has ended. */
struct login *login_find(const struct site *site, struct str csrf);
/* The caller of the login's verbs; its texts are borrowed from the login. */
struct principal login_principal(const struct login *login, const char *peer);

/* password.c */

/* Makes all checks end soon. */
void password_hurry(struct console *console);

#endif
