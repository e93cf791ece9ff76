/* http_fetch.h - gets a small document by HTTPS, with OpenSSL's HTTP client.
 *
 * It blocks, so it never runs on a loop. It verifies the server's chain and
 * host name, uses no proxy and follows no redirect. */
#ifndef NET_HTTP_FETCH_H
#define NET_HTTP_FETCH_H

#include "base/err.h"

struct http_fetch {
    const char *url; /* "https://..."; "http://..." is fetched without TLS */
    const char *ca;  /* a PEM file; NULL: the CAs of the system */
    size_t bytes_max;
    int timeout_s;
};

/* *body: from mem_, followed by a NUL.
 * Errors: ERR_INVALID (the URL or the CA file), ERR_CLOSED (anything else). */
MUST_USE enum err http_fetch(const struct http_fetch *fetch, char **body,
                             size_t *bytes, struct why *why);

#endif
