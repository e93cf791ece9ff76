/* store_url_core.c - see store_url_core.h. Source: RFC 3986. */
#include "io/store/store_url_core.h"

#include <arpa/inet.h>

enum { URL_LOOPBACK_NET = 127, URL_ESCAPE_BYTES = 3 };

static const char url_digits[] = "0123456789ABCDEF";

static bool url_is_among(char c, const char *others)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
           (c >= '0' && c <= '9') || (c != '\0' && strchr(others, c) != NULL);
}

bool store_url_is_name(struct str text, const char *others)
{
    for (size_t i = 0; i < text.len; i++) {
        if (!url_is_among(text.ptr[i], others)) {
            return false;
        }
    }
    return text.len > 0;
}

const char *store_url_encode(struct str text, const char *kept,
                             struct arena *arena)
{
    char *encoded = arena_raw(arena, URL_ESCAPE_BYTES * text.len + 1);
    char *at = encoded;

    for (size_t i = 0; i < text.len; i++) {
        char c = text.ptr[i];

        if (url_is_among(c, "-._~") || url_is_among(c, kept)) {
            *at++ = c;
        } else {
            *at++ = '%';
            *at++ = url_digits[(uint8_t)c >> 4];
            *at++ = url_digits[(uint8_t)c & 0xf];
        }
    }
    *at = '\0';
    return encoded;
}

/* -1: it is not a hexadecimal digit. */
static int url_digit(char c)
{
    const char *at =
        memchr(url_digits, c >= 'a' && c <= 'f' ? c - 'a' + 'A' : c,
               sizeof(url_digits) - 1);

    return at == NULL ? -1 : (int)(at - url_digits);
}

/* Decodes the path first, so that it is encoded once however it was written. */
static const char *url_take_path(const char *text, struct arena *arena,
                                 struct store_url *out)
{
    char *path = arena_raw(arena, strlen(text) + 1);
    size_t len = 0;

    for (; *text != '\0'; text++) {
        char c = *text;

        if (c == '%') {
            if (url_digit(text[1]) < 0 || url_digit(text[2]) < 0) {
                return "a % must be followed by two hexadecimal digits: write "
                       "%25 for the sign itself";
            }
            c = (char)(url_digit(text[1]) << 4 | url_digit(text[2]));
            text += 2;
        }
        if ((uint8_t)c < ' ' || *text == ' ') {
            return "the path has a blank or a control character: remove it";
        }
        path[len++] = c;
    }
    len -= len > 0 && path[len - 1] == '/';
    path[len] = '/';
    if (memmem(path, len + 1, "//", strlen("//")) != NULL ||
        memmem(path, len + 1, "/./", strlen("/./")) != NULL ||
        memmem(path, len + 1, "/../", strlen("/../")) != NULL) {
        return "the path has \"//\", \".\" or \"..\": remove that part";
    }
    out->path = store_url_encode(str_sub(path, len), "/", arena);
    return NULL;
}

static bool url_take_name(struct str name, struct arena *arena,
                          struct store_url *out)
{
    static const uint8_t loopback[sizeof(struct in6_addr)] = {[15] = 1};
    uint8_t address[sizeof(struct in6_addr)];

    if (name.len > 2 && name.ptr[0] == '[' && name.ptr[name.len - 1] == ']') {
        name = arena_str(arena, str_sub(name.ptr + 1, name.len - 2));
        out->is_address = inet_pton(AF_INET6, name.ptr, address) == 1;
        out->is_loopback =
            out->is_address && memcmp(address, loopback, sizeof(address)) == 0;
        return out->is_address;
    }
    if (inet_pton(AF_INET, arena_str(arena, name).ptr, address) == 1) {
        out->is_address = true;
        out->is_loopback = address[0] == URL_LOOPBACK_NET;
    } else if (str_eq(name, STR_LIT("localhost"))) {
        out->is_address = true;
        out->is_loopback = true;
    }
    return store_url_is_name(name, "-._");
}

static const char *url_take_host(struct str host, struct arena *arena,
                                 struct store_url *out)
{
    const char *colon = memrchr(host.ptr, ':', host.len);
    struct str name = host;
    int64_t port;

    if (colon != NULL && host.ptr[host.len - 1] != ']') {
        name.len = (size_t)(colon - host.ptr);
        if (!str_to_i64(str_sub(colon + 1, host.len - name.len - 1), &port) ||
            port < 1 || port > UINT16_MAX) {
            return "the port must be a number from 1 to 65535";
        }
    }
    if (!url_take_name(name, arena, out)) {
        return "expected a host name or an IP address after the \"//\"";
    }
    out->host = arena_str(arena, host).ptr;
    return NULL;
}

const char *store_url_parse(const char *text, struct arena *arena,
                            struct store_url *out)
{
    bool uses_tls = strncmp(text, "https://", strlen("https://")) == 0;
    const char *host;
    const char *path;
    const char *mistake;

    *out = (struct store_url){.uses_tls = uses_tls};
    if (!uses_tls && strncmp(text, "http://", strlen("http://")) != 0) {
        return "expected a URL that begins with https:// and the server's name";
    }
    if (strchr(text, '@') != NULL) {
        return "a URL must not have a user or a password: remove them, or "
               "write %40 for an @ in the path";
    }
    if (strchr(text, '?') != NULL || strchr(text, '#') != NULL) {
        return "the URL must end with its path: remove the ? or # and the rest";
    }
    host = strchr(text, '/') + strlen("//");
    path = strchr(host, '/');
    path = path != NULL ? path : host + strlen(host);
    out->origin = arena_str(arena, str_sub(text, (size_t)(path - text))).ptr;
    mistake = url_take_host(str_sub(host, (size_t)(path - host)), arena, out);
    return mistake != NULL ? mistake : url_take_path(path, arena, out);
}
