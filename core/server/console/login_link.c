/* login_link.c - the verb console.link, which `tidemark console` sends. */
#include "server/console/console_private.h"

#include "base/jsonwrite.h"

enum { PORT_HTTPS = 443 };

/* A console that allows changes is preferred. */
static struct site *link_site(const struct console *console)
{
    list_each(node, &console->sites)
    {
        struct site *site = container_of(node, struct site, node);

        if (site->listener->console == CONSOLE_ON) {
            return site;
        }
    }
    return container_of(console->sites.next, struct site, node);
}

/* A browser does not send the part behind "#", so no proxy logs the token. */
static struct str link_url(const struct site *site, const char *token,
                           struct arena *arena)
{
    struct browser_site address = console_address(site);
    const char *host =
        address.host != NULL ? address.host : site->listener->bind_host;
    bool is_https =
        address.has_tls || (address.host != NULL && address.port == PORT_HTTPS);
    bool is_v6;

    if (strcmp(host, "0.0.0.0") == 0) {
        host = "127.0.0.1";
    } else if (strcmp(host, "::") == 0) {
        host = "::1";
    }
    is_v6 = strchr(host, ':') != NULL;
    return arena_printf(arena, "%s://%s%s%s:%u/#token=%s",
                        is_https ? "https" : "http", is_v6 ? "[" : "", host,
                        is_v6 ? "]" : "", address.port, token);
}

static void link_make(struct admin_call *call)
{
    struct console *console = call->options->console;
    const char *trouble = console_trouble(console);
    struct str author = admin_author(call).principal;
    const struct login *link;
    const struct site *site;
    struct why why = {""};

    /* A link has the rights of admin.sock, which exceed those of any user. */
    if (!call->principal->is_admin_socket ||
        !str_eq(call->peer, STR_LIT(ADMIN_SOCKET))) {
        admin_fail(call, "a link is given only on a broker's machine; "
                         "elsewhere, open a listener with console = true in a "
                         "browser, and log in with a password");
        return;
    }
    if (trouble != NULL) {
        admin_fail(call, "%s", trouble);
        return;
    }
    if (list_is_empty(&console->sites) &&
        console_listen_locally(console, &why) != ERR_NONE) {
        admin_fail(call, "%s", why.text);
        return;
    }
    site = link_site(console);
    link = login_add(
        console, &console->links,
        (struct login){.name = author.len > 0 ? author : call->principal->name,
                       .site = site,
                       .is_link = true,
                       .ends_ms = env_now_ms(console->env) + LOGIN_LINK_MS});
    ADMIN_ROW(
        call, JSON_TEXT("url", link_url(site, link->csrf, &call->arena)),
        JSON_BOOL("read_only", site->listener->console == CONSOLE_READ_ONLY));
    admin_done(call);
}

const struct admin_verb console_verbs[] = {
    {"console.link",
     "Gives a \"url\" that logs a browser in as a superuser, once, within five "
     "minutes. Opens a console on loopback if none listens.",
     link_make, ADMIN_UNRELAYED, ADMIN_SUPERUSER},
    {0},
};
