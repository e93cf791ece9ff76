/* registry_http.h - the listeners of the schema registry. Control loop. */
#ifndef SERVER_REGISTRY_HTTP_H
#define SERVER_REGISTRY_HTTP_H

#include "io/http/http_server.h"
#include "server/admin/admin.h"

struct registry_http;
struct settings_listener;

/* Nothing listens yet. descriptors: how many a listener may use. */
struct registry_http *registry_http_open(struct loop *loop,
                                         uint64_t descriptors);
/* Listens; requests get 503 until registry_http_serve().
 * listener, tls: borrowed. Errors: those of port_listen(). */
MUST_USE enum err registry_http_listen(struct registry_http *http,
                                       const struct settings_listener *listener,
                                       const struct port_listen *port,
                                       struct tls_server *tls,
                                       uint16_t *bound_port, struct why *why);
/* Serves requests from here on, and logs the URLs. parts: borrowed. */
void registry_http_serve(struct registry_http *http,
                         const struct admin_options *parts);
/* Closes the listeners, waits for their requests, and frees http. Stop the
 * calls and the console first, so that no request waits long.
 * done: perhaps at once. */
void registry_http_close(struct registry_http *http, void (*done)(void *arg),
                         void *arg);

#endif
