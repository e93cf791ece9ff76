/* live_connections.c - the verb live.connections.
 *
 * Connections belong to many loops: each is asked for a page at a time, and the
 * next page when the reader has the last one. */
#include "server/admin/live.h"

#include "io/net/net.h"
#include "config/settings/settings.h"

struct live_connections {
    struct admin_call *call;
    struct net_page page;
    uint32_t at; /* of the page's items */
};

static void live_connections_write(struct admin_call *call,
                                   const struct net_connection *connection)
{
    const struct settings *settings = call->options->settings;

    ADMIN_ROW(
        call, JSON_NUMBER("connection_id", connection->id),
        JSON_TEXT("client_id", connection->client_id),
        JSON_TEXT("software", connection->software),
        JSON_TEXT("software_version", connection->software_version),
        JSON_WORD("address", connection->peer),
        JSON_WORD("listener",
                  connection->listener < settings->listener_count
                      ? settings->listeners[connection->listener].name
                      : ADMIN_SOCKET),
        JSON_NUMBER_OR_NULL("opened_at", connection->opened_at_ms),
        JSON_NUMBER("requests", connection->requests),
        JSON_NUMBER_OR_NULL("last_request_at", connection->last_request_at_ms),
        JSON_TEXT("principal", connection->principal),
        JSON_WORD("mechanism", connection->mechanism),
        JSON_NUMBER("tls", connection->is_tls), live_name_broker(call));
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
