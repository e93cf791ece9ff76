/* live_connections.c - the verb live.connections.
 *
 * Connections belong to many loops: each is asked for a page at a time, and the
 * next page when the reader has the last one. */
#include "admin/live.h"

#include "net/net.h"
#include "settings/settings.h"

struct live_connections {
    struct admin_call *call;
    struct net_page page;
    uint32_t at; /* of the page's items */
};

static void live_connections_write(struct admin_call *call,
                                   const struct net_connection *connection)
{
    const struct settings *settings = call->options->settings;

    live_number(call, "{\"connection_id\":", (int64_t)connection->id);
    live_text(call, ",\"client_id\":", connection->client_id);
    live_text(call, ",\"software\":", connection->software);
    live_text(call, ",\"software_version\":", connection->software_version);
    live_text(call, ",\"address\":", str_of(connection->peer));
    live_text(call, ",\"listener\":",
              str_of(connection->listener < settings->listener_count
                         ? settings->listeners[connection->listener].name
                         : ADMIN_SOCKET));
    live_number(call, ",\"opened_at\":", connection->opened_at_ms);
    live_number(call, ",\"requests\":", (int64_t)connection->requests);
    live_number(call, ",\"last_request_at\":", connection->last_request_at_ms);
    live_text(call, ",\"principal\":", connection->principal);
    live_text(call, ",\"mechanism\":", str_of(connection->mechanism));
    live_number(call, ",\"tls\":", connection->is_tls);
    live_name_broker(call);
    fputc('}', call->out);
    admin_end_row(call);
}

static bool live_connections_row(struct admin_call *call)
{
    struct live_connections *c = call->own;

    if (c->at == c->page.count) {
        return false;
    }
    live_connections_write(call, &c->page.items[c->at++]);
    return true;
}

static void live_connections_ask(struct admin_call *call);

static void live_connections_page_ends(struct admin_call *call)
{
    struct live_connections *c = call->own;

    arena_reset(&c->page.arena);
    if (c->page.is_last || call->is_gone) {
        admin_done(call);
    } else {
        admin_continue(call, live_connections_ask);
    }
}

static void live_connections_come(struct net_page *page)
{
    struct live_connections *c =
        container_of(page, struct live_connections, page);

    c->at = 0;
    admin_rows(c->call, live_connections_row, live_connections_page_ends);
}

static void live_connections_ask(struct admin_call *call)
{
    struct live_connections *c = call->own;
    struct net *net = call->options->net;

    if (net == NULL || !net_list(net, &c->page)) {
        admin_fail(call, "the broker stops");
    }
}

void live_connections(struct admin_call *call)
{
    struct live_connections *c =
        ARENA_NEW(&call->arena, struct live_connections);

    c->call = call;
    c->page.done = live_connections_come;
    call->own = c;
    live_connections_ask(call);
}
