/* registry_private.h - what the files of this folder share. */
#ifndef SERVER_REGISTRY_PRIVATE_H
#define SERVER_REGISTRY_PRIVATE_H

#include "config/settings/settings.h"
#include "plugin/registry/registry_call.h"
#include "server/console/login_cache.h"
#include "server/registry/registry_http.h"

struct registry_http {
    struct loop *loop;
    const struct admin_options *parts; /* NULL: the broker is starting */
    struct list sites;
    uint32_t connections_max; /* of each site */
    size_t held_bytes;        /* by all requests that have their content */
    unsigned closing;         /* sites, and registry_http_close() itself */
    void (*done)(void *arg);
    void *done_arg;
};

/* A listener. */
struct registry_site {
    struct list node;
    struct registry_http *http;
    const struct settings_listener *listener;
    struct http_server *server;
    struct tls_server *tls;
    uint16_t port;
};

/* registry_exchange.c: handle and refuse of struct http_server_options. */
void registry_exchange_start(void *site, struct http_conn *conn,
                             const struct http_request *request);
void registry_exchange_refuse(struct http_conn *conn, int status,
                              const char *fields, const char *sentence);

/* registry_login.c */

/* Ends with login->done(), perhaps at once. */
void registry_login_start(const struct registry_site *site,
                          struct program_login *login,
                          const struct http_request *request);
/* The stored mode. Without one, a listener with a login means "enforce". */
enum auth_mode registry_login_mode(const struct registry_site *site);

/* registry_rights.c */

struct registry_caller {
    struct controller *controller;
    const struct principal *principal;
    struct str peer;
    enum auth_mode mode;
};

/* Whether the caller may go on. The audit log gets each denial. */
bool registry_rights_allow(const struct registry_caller *caller,
                           enum registry_right right, struct str subject,
                           struct why *why);

#endif
