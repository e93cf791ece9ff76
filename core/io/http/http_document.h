/* http_document.h - gets a small document from a server, and reads the answer:
 * with a length, in chunks, or up to the end of the connection. Any thread. */
#ifndef HTTP_HTTP_DOCUMENT_H
#define HTTP_HTTP_DOCUMENT_H

#include "io/net/http_fetch.h"

/* Blocks, and follows no redirect. *body: from mem_.
 * Errors: ERR_NOT_FOUND (status 404), ERR_DENIED (401 or 403), and those of
 *         http_fetch(). */
MUST_USE enum err http_document_get(const struct http_fetch *fetch,
                                    size_t bytes_max, char **body,
                                    size_t *bytes, struct why *why);

#endif
