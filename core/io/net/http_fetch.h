/* http_fetch.h - sends one GET of HTTP/1.1, and passes on the bytes of the
 * answer. io/http/http_document.h reads them.
 *
 * It blocks, so it never runs on a loop. It verifies the server's chain and
 * host name, and uses no proxy. */
#ifndef NET_HTTP_FETCH_H
#define NET_HTTP_FETCH_H

#include "base/err.h"
#include "base/str.h"

struct http_fetch {
    const char *url;   /* "https://..."; "http://..." is fetched without TLS */
    const char *ca;    /* a PEM file; NULL: the CAs of the system */
    const char *basic; /* a login: USER:PASSWORD in Base64; NULL: none */
    int timeout_s;
};

/* Takes a piece of the answer; an empty one is the end of the connection.
 * ERR_NONE: the answer is complete. ERR_BUSY: more must come. */
typedef enum err (*http_fetch_cb)(void *arg, struct str piece, struct why *why);

/* Errors: ERR_INVALID (the URL or the CA file), ERR_CLOSED, those of take. */
MUST_USE enum err http_fetch(const struct http_fetch *fetch, http_fetch_cb take,
                             void *arg, struct why *why);

#endif
