/* login_link.c - the verb console.link, which `tidemark console` sends. */
#include "server/console/console_private.h"

#include "base/jsonwrite.h"
#include "config/settings/container.h"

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

/* A proxy adds TLS if advertise says so, or if it maps a port such as 443 or
 * 8443 to the listener. */
static bool link_is_https(const struct site *site)
{
    struct browser_site address = console_address(site);

    return address.has_tls || site->listener->advertises_https ||
           (address.host != NULL && address.port == PORT_HTTPS) ||
           (address.port != site->port && address.port % 1000 == PORT_HTTPS);
}

/* A remote caller gets a placeholder if the site listens on all addresses. */
static const char *link_url(const struct site *site, bool is_remote,
                            struct arena *arena)
{
    struct browser_site address = console_address(site);
    const char *host =
        address.host != NULL ? address.host : site->listener->bind_host;
    bool is_v6;

    if (strcmp(host, "0.0.0.0") == 0) {
        host = is_remote ? "BROKER_IP" : "127.0.0.1";
    } else if (strcmp(host, "::") == 0) {
        host = is_remote ? "BROKER_IP" : "::1";
    }
    is_v6 = strchr(host, ':') != NULL;
    return arena_printf(arena, "%s://%s%s%s:%u/",
                        link_is_https(site) ? "https" : "http",
                        is_v6 ? "[" : "", host, is_v6 ? "]" : "", address.port)
        .ptr;
}

/* How well another machine can reach the site; 0: not at all. */
static int link_reach(const struct site *site)
{
    return site->listener->advertise_host != NULL ? 2
                                                  : !site->listener->loopback;
}

/* Tells a remote caller where to log in instead. */
static struct str link_remedy(struct admin_call *call)
{
    const struct site *best = NULL;

    list_each(node, &call->options->console->sites)
    {
        const struct site *site = container_of(node, struct site, node);

        if (site->is_declared &&
            (best == NULL || link_reach(site) > link_reach(best))) {
            best = site;
        }
    }
    if (best == NULL) {
        return STR_LIT("run `tidemark console` there without a profile, or "
                       "declare a listener with console = true");
    }
    return arena_printf(&call->arena, "open %s%s and log in with a password",
                        link_url(best, true, &call->arena),
                        link_reach(best) == 0 ? " on that machine" : "");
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
        admin_deny(call, "a link is given only on a broker's machine",
                   link_remedy(call));
        return;
    }
    if (trouble != NULL) {
        admin_fail(call, "%s", trouble);
        return;
    }
    if (list_is_empty(&console->sites) && container_is_image()) {
        admin_fail(call,
                   "the console needs a published port: add -p "
                   "127.0.0.1:9644:9644, and this listener to "
                   "/etc/tidemark/config.lua: { bind = \"0.0.0.0:9644\", http "
                   "= true, console = true, allow_insecure = true }");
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
    /* A browser does not send the part behind "#", so no proxy logs it. */
    ADMIN_ROW(
        call,
        JSON_TEXT("url", arena_printf(&call->arena, "%s#token=%s",
                                      link_url(site, false, &call->arena),
                                      link->csrf)),
        JSON_BOOL("read_only", site->listener->console == CONSOLE_READ_ONLY));
    admin_done(call);
}

const struct admin_verb console_verbs[] = {
    {"console.link",
     "Gives a \"url\" that logs a browser in as a superuser, once, within five "
     "minutes. Opens a console on loopback if none listens. Only admin.sock "
     "gets a link; others get the address of the console.",
     link_make, ADMIN_UNRELAYED, ADMIN_PER_ITEM},
    {0},
};
