/* conn_about.c - connections as reports tell of them: what their clients say of
 * themselves, and lists of them in pages.
 *
 * A page is a call to one loop, which copies some connections from where the
 * last page ended. Whoever closes the net waits for no page: each is back
 * before the loop that was asked can say that it is drained, since mail of one
 * sender keeps its order. */
#include "io/net/net_private.h"

#include "base/mem.h"
#include "base/must.h"

enum { CONN_TEXT_BYTES_MAX = 255 };

/* Most often it is the same as before. */
static void conn_set_text(struct str *into, struct str text)
{
    text.len = MIN(text.len, (size_t)CONN_TEXT_BYTES_MAX);
    if (str_eq(*into, text) && str_is_null(*into) == str_is_null(text)) {
        return;
    }
    mem_free((void *)(uintptr_t)into->ptr);
    *into = str_is_null(text) ? STR_NULL : str_sub(str_dup(text), text.len);
}

void conn_set_client_id(struct conn *conn, struct str client_id)
{
    conn_set_text(&conn->client_id, client_id);
}

void conn_set_software(struct conn *conn, struct str name, struct str version)
{
    conn_set_text(&conn->software, name);
    conn_set_text(&conn->software_version, version);
}

struct str conn_software(const struct conn *conn)
{
    return conn->software;
}

void conn_forget_client(struct conn *conn)
{
    conn_set_client_id(conn, STR_NULL);
    conn_set_software(conn, STR_NULL, STR_NULL);
}

static void conn_describe(const struct conn *conn, struct arena *arena,
                          struct net_connection *out)
{
    *out = (struct net_connection){
        .id = conn->id,
        .client_id = arena_str(arena, conn->client_id),
        .software = arena_str(arena, conn->software),
        .software_version = arena_str(arena, conn->software_version),
        .peer = arena_str(arena, str_of(conn->peer)).ptr,
        .listener = conn->listener,
        .opened_at_ms = conn->opened_at_ms,
        .principal = arena_str(arena, conn->principal),
        .mechanism = conn->mechanism,
        .is_tls = conn_is_tls(conn),
        .requests = conn->request_count,
        .last_request_at_ms = conn->last_request_at_ms};
}

/* On the loop that is asked. */
static void net_page_fill(struct call *call)
{
    struct net_page *page = container_of(call, struct net_page, call);
    const struct net_loop *net_loop = &page->net->loops[page->loop];

    while (page->count < NET_PAGE_CONNECTIONS) {
        const struct conn *conn = roster_next(&net_loop->roster, &page->at);

        if (conn == NULL) {
            break;
        }
        if (!conn->closing) {
            conn_describe(conn, &page->arena, &page->items[page->count++]);
        }
    }
    call_return(call);
}

/* Back on loop 0. A page that is not full was the last one of its loop. */
static void net_page_filled(struct call *call)
{
    struct net_page *page = container_of(call, struct net_page, call);

    if (page->count < NET_PAGE_CONNECTIONS) {
        page->loop++;
        page->at = 0;
    }
    page->is_last = page->loop == page->net->loops_count;
    page->done(page);
}

bool net_list(struct net *net, struct net_page *page)
{
    must(loop_is_current(net->loops[0].loop) && !page->is_last);
    if (net->closed != NULL) {
        return false;
    }
    page->net = net;
    page->count = 0;
    page->call.run = net_page_fill;
    page->call.done = net_page_filled;
    call_start(&page->call, net->loops[page->loop].loop);
    return true;
}

int64_t conn_age_ms(const struct conn *conn)
{
    return env_now_ms(conn->net_loop->env) - conn->opened_ms;
}
