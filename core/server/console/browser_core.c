/* browser_core.c - see browser_core.h. */
#include "server/console/browser_core.h"

#include "base/base64.h"
#include "base/digest.h"

#include <stdio.h>

enum { PORT_HTTP = 80, PORT_DIGITS_MAX = 5 };

/* Returns the text behind the prefix, or null if it lacks the prefix. */
static struct str browser_after(struct str text, const char *prefix)
{
    size_t bytes = strlen(prefix);

    return text.len >= bytes && memcmp(text.ptr, prefix, bytes) == 0
               ? str_sub(text.ptr + bytes, text.len - bytes)
               : STR_NULL;
}

struct str browser_call_name(struct str path)
{
    return browser_after(path, "/api/");
}

/* Browsers leave out the usual port of the scheme. */
static bool browser_is_advertised(const struct browser_site *site,
                                  struct str address, uint16_t usual_port)
{
    bool is_v6 = strchr(site->host, ':') != NULL;
    char port[sizeof(":65535")] = "";
    char own[300];

    if (site->port != usual_port) {
        snprintf(port, sizeof(port), ":%u", site->port);
    }
    snprintf(own, sizeof(own), "%s%s%s%s", is_v6 ? "[" : "", site->host,
             is_v6 ? "]" : "", port);
    return http_text_is(address, own);
}

/* Another port of the same host is another origin. A proxy may add TLS, and may
 * replace the Host field. */
static bool browser_is_own_origin(const struct browser_site *site,
                                  const struct http_request *request)
{
    struct str origin = request->fields[HTTP_FIELD_ORIGIN];
    struct str address = browser_after(origin, "https://");
    bool is_https = !str_is_null(address);

    if (!is_https) {
        address = browser_after(origin, "http://");
    }
    if (address.len == 0 ||
        (is_https != site->has_tls && (site->has_tls || site->host == NULL))) {
        return false;
    }
    return str_eq(address, request->fields[HTTP_FIELD_HOST]) ||
           (site->host != NULL &&
            browser_is_advertised(site, address,
                                  is_https ? PORT_HTTPS : PORT_HTTP));
}

/* Programs send neither field. A browser sends Origin with each POST. */
static bool browser_is_foreign(const struct browser_site *site,
                               const struct http_request *request)
{
    struct str relation = request->fields[HTTP_FIELD_SEC_FETCH_SITE];

    return (!str_is_null(relation) && !http_text_is(relation, "same-origin")) ||
           (!str_is_null(request->fields[HTTP_FIELD_ORIGIN]) &&
            !browser_is_own_origin(site, request));
}

int browser_check_call(const struct browser_site *site,
                       const struct http_request *request, const char **reason)
{
    struct str type = request->fields[HTTP_FIELD_CONTENT_TYPE];

    if (!request->is_post) {
        *reason = "a call must be a POST";
        return 405;
    }
    if (browser_is_foreign(site, request)) {
        *reason =
            "the request comes from a page of another site or port; behind a "
            "proxy, set advertise in the listener to the proxy's name and port";
        return 403;
    }
    /* A form of another site cannot send this type. */
    if (!http_text_is(http_list_next(&type, ';'), "application/json")) {
        *reason = "a call needs Content-Type: application/json";
        return 415;
    }
    return 200;
}

bool browser_is_https(const struct browser_site *site,
                      const struct http_request *request)
{
    return site->has_tls ||
           !str_is_null(
               browser_after(request->fields[HTTP_FIELD_ORIGIN], "https://"));
}

void browser_cookie_name(const struct http_request *request,
                         char name[BROWSER_COOKIE_NAME_BYTES])
{
    struct str host = request->fields[HTTP_FIELD_HOST];
    size_t at = host.len;

    while (at > 0 && host.len - at < PORT_DIGITS_MAX &&
           host.ptr[at - 1] >= '0' && host.ptr[at - 1] <= '9') {
        at--;
    }
    if (at > 0 && host.ptr[at - 1] == ':') {
        snprintf(name, BROWSER_COOKIE_NAME_BYTES, "tidemark_%.*s",
                 (int)(host.len - at), host.ptr + at);
    } else {
        snprintf(name, BROWSER_COOKIE_NAME_BYTES, "tidemark");
    }
}

/* Another port may have set a cookie of the same name, so all are tried. */
bool browser_has_cookie(const struct http_request *request, struct str secret)
{
    struct str cookies = request->fields[HTTP_FIELD_COOKIE];
    char name[BROWSER_COOKIE_NAME_BYTES];

    browser_cookie_name(request, name);
    while (cookies.len > 0) {
        struct str value = browser_after(
            browser_after(http_list_next(&cookies, ';'), name), "=");

        if (value.len > 0 && value.len == secret.len &&
            digest_eq_bytes(value.ptr, secret.ptr, secret.len)) {
            return true;
        }
    }
    return false;
}

bool browser_read_basic(const struct http_request *request, struct arena *arena,
                        struct str *user, struct str *password)
{
    struct str rest = request->fields[HTTP_FIELD_AUTHORIZATION];
    struct str both;
    const char *colon;

    if (!http_text_is(http_list_next(&rest, ' '), "Basic") ||
        !base64_read(rest, arena, &both) || both.len == 0) {
        return false;
    }
    colon = memchr(both.ptr, ':', both.len);
    if (colon == NULL) {
        return false;
    }
    *user = str_sub(both.ptr, (size_t)(colon - both.ptr));
    *password = str_sub(colon + 1, both.len - user->len - 1);
    return true;
}

/* A client that adds a weight, as in "gzip;q=0", gets the plain file. */
bool browser_accepts_gzip(const struct http_request *request)
{
    struct str codings = request->fields[HTTP_FIELD_ACCEPT_ENCODING];

    while (codings.len > 0) {
        if (http_text_is(http_list_next(&codings, ','), "gzip")) {
            return true;
        }
    }
    return false;
}

bool browser_has_version(const struct http_request *request, const char *etag)
{
    struct str etags = request->fields[HTTP_FIELD_IF_NONE_MATCH];

    while (etags.len > 0) {
        if (str_eq(http_list_next(&etags, ','), str_of(etag))) {
            return true;
        }
    }
    return false;
}

static struct str browser_skip_blanks(struct str text)
{
    while (text.len > 0 && text.ptr[0] != '\0' &&
           strchr(" \t\r\n", text.ptr[0]) != NULL) {
        text = str_sub(text.ptr + 1, text.len - 1);
    }
    return text;
}

/* The content is not parsed here. It cannot name another verb, because
 * server/admin/ refuses an object that has a member twice. It cannot begin a
 * second line, because each LF becomes a CR, which JSON treats alike. */
struct str browser_verb_line(const char *verb, struct str content,
                             struct arena *arena)
{
    struct str members =
        browser_skip_blanks(browser_after(browser_skip_blanks(content), "{"));
    struct str head;
    char *line;

    if (members.len == 0) {
        return STR_NULL;
    }
    head = arena_printf(arena, "{\"verb\":\"%s\"%s", verb,
                        members.ptr[0] == '}' ? "" : ",");
    line = arena_raw(arena, head.len + members.len + 1);
    memcpy(line, head.ptr, head.len);
    for (size_t i = 0; i < members.len; i++) {
        line[head.len + i] =
            (char)(members.ptr[i] == '\n' ? '\r' : members.ptr[i]);
    }
    line[head.len + members.len] = '\n';
    return str_sub(line, head.len + members.len + 1);
}
