/* registry_http.c - see registry_http.h. */
#include "server/registry/registry_private.h"

#include "base/mem.h"
#include "base/trace.h"

enum { CONNECTIONS_MAX = 1000 };

struct registry_http *registry_http_open(struct loop *loop,
                                         uint64_t descriptors)
{
    struct registry_http *http = MEM_NEW(struct registry_http);

    http->loop = loop;
    http->connections_max =
        (uint32_t)MIN(descriptors, (uint64_t)CONNECTIONS_MAX);
    list_init(&http->sites);
    return http;
}

enum err registry_http_listen(struct registry_http *http,
                              const struct settings_listener *listener,
                              const struct port_listen *port,
                              struct tls_server *tls, uint16_t *bound_port,
                              struct why *why)
{
    struct registry_site *site = MEM_NEW(struct registry_site);
    struct http_server_options options = {
        .loop = http->loop,
        .name = listener->name,
        .rules = {.own_host = listener->advertise_host,
                  .takes_post = true,
                  .takes_put_and_delete = true,
                  .chunked_bytes_max = REGISTRY_BODY_BYTES_MAX},
        .tls = tls,
        .connections_max = http->connections_max,
        .refuse = registry_exchange_refuse,
        .handle = registry_exchange_start,
        .arg = site};
    enum err err =
        http_server_open(&options, port, &site->server, bound_port, why);

    if (err) {
        mem_free(site);
        return err;
    }
    site->http = http;
    site->listener = listener;
    site->tls = tls;
    site->port = *bound_port;
    list_push(&http->sites, &site->node);
    http_server_start(site->server);
    return ERR_NONE;
}

void registry_http_serve(struct registry_http *http,
                         const struct admin_options *parts)
{
    http->parts = parts;
    list_each(node, &http->sites)
    {
        const struct registry_site *site =
            container_of(node, struct registry_site, node);
        const char *host = site->listener->bind_host;
        bool is_v6 = strchr(host, ':') != NULL;

        trace(TRACE_INFO, "schema registry at %s://%s%s%s:%u",
              site->listener->tls == NULL ? "http" : "https", is_v6 ? "[" : "",
              host, is_v6 ? "]" : "", site->port);
    }
}

static void registry_http_closed(void *arg)
{
    struct registry_http *http = arg;

    if (--http->closing > 0) {
        return;
    }
    list_each_safe(node, &http->sites)
    {
        mem_free(container_of(node, struct registry_site, node));
    }
    http->done(http->done_arg);
    mem_free(http);
}

void registry_http_close(struct registry_http *http, void (*done)(void *arg),
                         void *arg)
{
    http->done = done;
    http->done_arg = arg;
    http->closing = 1;
    list_each(node, &http->sites)
    {
        http->closing++;
        http_server_close(
            container_of(node, struct registry_site, node)->server,
            registry_http_closed, http);
    }
    registry_http_closed(http);
}
