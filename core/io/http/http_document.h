/* http_document.h - gets a small document from a server, and reads the answer:
 * with a length, in chunks, or up to the end of the connection. Any thread. */
#ifndef HTTP_HTTP_DOCUMENT_H
#define HTTP_HTTP_DOCUMENT_H

#include "io/net/http_fetch.h"

struct http_document_head {
    int status;        /* 0: no complete header has arrived */
    int retry_after_s; /* 0: the field is missing, or is not a number */
};

/* Blocks, and follows no redirect. *body: from mem_. head: may be NULL; it is
 * also set after an error.
 * Errors: ERR_NOT_FOUND (status 404), ERR_DENIED (401 or 403), ERR_TOO_LARGE,
 *         and those of http_fetch(). */
MUST_USE enum err http_document_get(const struct http_fetch *fetch,
                                    size_t bytes_max,
                                    struct http_document_head *head,
                                    char **body, size_t *bytes,
                                    struct why *why);

#endif
