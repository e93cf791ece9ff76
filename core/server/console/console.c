/* console.c - the listeners of the console, and where each request goes. */
#include "server/console/console_private.h"

#include "base/jsonwrite.h"
#include "base/mem.h"
#include "base/memtext.h"
#include "server/console/sql_call_core.h"

/* In every answer. The last field makes nginx pass rows on at once. */
#define CONSOLE_FIELDS                                                         \
    "Content-Security-Policy: default-src 'self'; frame-ancestors 'none'; "    \
    "base-uri 'none'; form-action 'none'; object-src 'none'\r\n"               \
    "Cross-Origin-Opener-Policy: same-origin\r\n"                              \
    "Cross-Origin-Resource-Policy: same-origin\r\n"                            \
    "Referrer-Policy: same-origin\r\n"                                         \
    "X-Accel-Buffering: no\r\n"

void console_refuse_with(struct http_conn *conn, int status, const char *fields,
                         const char *reason)
{
    struct memtext text;

    JSON_ROW(memtext_open(&text), JSON_WORD("error", reason));
    http_conn_send(conn, &(struct http_answer){.status = status,
                                               .type = "application/json",
                                               .fields = fields,
                                               .body = memtext_get(&text)});
    memtext_free(&text);
}

void console_refuse(struct http_conn *conn, int status, const char *reason)
{
    console_refuse_with(conn, status, status == 405 ? "Allow: POST\r\n" : NULL,
                        reason);
}

bool console_read_content(struct http_conn *conn,
                          const struct http_request *request, size_t bytes_max,
                          void (*done)(void *arg, struct str content),
                          void *arg)
{
    if (request->content_bytes > bytes_max) {
        char reason[64];

        snprintf(reason, sizeof(reason), "the request exceeds %zu KiB",
                 bytes_max >> 10);
        console_refuse(conn, 413, reason);
        return false;
    }
    if (!http_conn_read_content(conn, done, arg)) {
        console_refuse(conn, 503, CONSOLE_NO_ROOM);
        return false;
    }
    return true;
}

const char *console_trouble(const struct console *console)
{
    if (!console_is_built()) {
        return CONSOLE_NOT_BUILT;
    }
    if (console->is_stopping) {
        return "the broker is stopping";
    }
    return console->verbs == NULL ? "the broker is starting" : NULL;
}

struct browser_site console_address(const struct site *site)
{
    const struct settings_listener *listener = site->listener;

    return (struct browser_site){.has_tls = listener->tls != NULL,
                                 .host = listener->advertise_host,
                                 .port = listener->advertise_port != 0
                                             ? listener->advertise_port
                                             : site->port};
}

/* The one way to /api/. */
static void console_call(struct site *site, struct str name,
                         struct http_conn *conn,
                         const struct http_request *request)
{
    struct browser_site address = console_address(site);
    const char *reason = console_trouble(site->console);
    int status =
        reason != NULL ? 503 : browser_check_call(&address, request, &reason);
    struct login *login;

    if (status != 200) {
        console_refuse(conn, status, reason);
        return;
    }
    if (str_eq(name, STR_LIT("login"))) {
        login_answer(site, conn, request);
        return;
    }
    login = login_find(site, request->fields[HTTP_FIELD_X_CSRF_TOKEN]);
    if (login == NULL || !browser_has_cookie(request, str_of(login->cookie))) {
        console_refuse(conn, 401,
                       "log in first: a call needs the cookie and the "
                       "X-CSRF-Token of a login that has not ended");
    } else if (str_eq(name, STR_LIT("session"))) {
        login_answer_session(site, login, conn);
    } else if (str_eq(name, STR_LIT("logout"))) {
        login_answer_logout(login, conn, request);
    } else {
        verb_call_answer(site, login, name, conn, request);
    }
}

/* http_server_options.handle */
static void console_handle(void *arg, struct http_conn *conn,
                           const struct http_request *request)
{
    struct site *site = arg;
    struct str name = browser_call_name(request->path);

    if (str_eq(request->path, STR_LIT("/sql"))) {
        sql_call_answer(site, conn, request);
    } else if (request->is_chunked) {
        console_refuse(conn, 411,
                       "only /sql takes chunks: send Content-Length");
    } else if (!str_is_null(name)) {
        console_call(site, name, conn, request);
    } else if (request->is_post) {
        console_refuse(conn, 404, "the path of a POST is /sql or /api/VERB");
    } else if (site->is_declared &&
               (str_eq(request->path, STR_LIT("/metrics")) ||
                str_eq(request->path, STR_LIT("/health")))) {
        monitoring_answer(site, conn, request);
    } else {
        files_answer(conn, request);
    }
}

struct console *console_open(const struct console_options *options)
{
    struct console *console = MEM_NEW(struct console);

    console->options = *options;
    console->env = loop_env(options->loop);
    list_init(&console->sites);
    list_init(&console->logins.list);
    list_init(&console->links.list);
    list_init(&console->sql_callers.list);
    list_init(&console->cached_by_age);
    list_init(&console->password_checks);
    return console;
}

static enum err console_add_site(struct site model,
                                 const struct port_listen *port,
                                 struct tls_server *tls, struct why *why)
{
    struct console *console = model.console;
    struct site *site = MEM_NEW(struct site);
    struct http_server_options options = {
        .loop = console->options.loop,
        .name = model.listener->name,
        .rules = {.own_host = model.listener->advertise_host,
                  .takes_post = true,
                  .chunked_bytes_max = SQL_CALL_QUERY_BYTES_MAX},
        .fields = CONSOLE_FIELDS,
        .tls = tls,
        .refuse = sql_call_refuse_header,
        .refuse_path = "/sql",
        .handle = console_handle,
        .arg = site};
    enum err err =
        http_server_open(&options, port, &model.server, &model.port, why);

    if (err) {
        mem_free(site);
        return err;
    }
    *site = model;
    list_push(&console->sites, &site->node);
    http_server_start(site->server);
    return ERR_NONE;
}

enum err console_listen(struct console *console,
                        const struct settings_listener *listener,
                        const struct port_listen *port, struct tls_server *tls,
                        uint16_t *bound_port, struct why *why)
{
    enum err err = console_add_site((struct site){.console = console,
                                                  .listener = listener,
                                                  .is_declared = true},
                                    port, tls, why);

    if (err) {
        return err;
    }
    *bound_port = container_of(console->sites.prev, struct site, node)->port;
    if (!console_is_built()) {
        trace(
            TRACE_WARN,
            "listener %s serves only /metrics and /health: " CONSOLE_NOT_BUILT,
            listener->name);
    }
    return ERR_NONE;
}

enum err console_listen_locally(struct console *console, struct why *why)
{
    static const struct settings_listener local = {.name = "CONSOLE",
                                                   .bind_host = "127.0.0.1",
                                                   .is_http = true,
                                                   .console = CONSOLE_ON,
                                                   .loopback = true};
    enum err err = console_add_site(
        (struct site){.console = console, .listener = &local},
        &(struct port_listen){.host = local.bind_host, .setting = "console"},
        NULL, why);

    if (!err) {
        console->options.started(console->options.arg);
    }
    return err;
}

void console_serve(struct console *console, struct admin *admin,
                   const struct admin_options *verbs,
                   struct request_counts *counts)
{
    console->admin = admin;
    console->verbs = verbs;
    console->counts = counts;
    if (!list_is_empty(&console->sites) && console_is_built()) {
        console->options.started(console->options.arg);
    }
}

void console_stop(struct console *console)
{
    console->is_stopping = true;
}

static void console_closed(void *arg)
{
    struct console *console = arg;

    if (--console->closing == 0) {
        console->done(console->done_arg);
    }
}

void console_close(struct console *console, void (*done)(void *arg), void *arg)
{
    console->is_stopping = true;
    console->done = done;
    console->done_arg = arg;
    console->closing = 1;
    list_each(node, &console->sites)
    {
        console->closing++;
        http_server_close(container_of(node, struct site, node)->server,
                          console_closed, console);
    }
    password_hurry(console);
    console_closed(console);
}

void console_free(struct console *console)
{
    list_each_safe(node, &console->sites)
    {
        mem_free(container_of(node, struct site, node));
    }
    logins_clear(&console->logins);
    logins_clear(&console->links);
    logins_clear(&console->sql_callers);
    login_cache_trim(console, 0);
    map_fini(&console->cached);
    mem_free(console);
}
