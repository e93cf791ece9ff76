/* http_request.h - reads the header of an HTTP request: GET, HEAD, DELETE, and
 * POST and PUT with one Content-Length or with chunks.
 *
 * Pure; any thread. The bytes are read by the library http-parser. */
#ifndef HTTP_HTTP_REQUEST_H
#define HTTP_HTTP_REQUEST_H

#include "base/str.h"
#include "base/why.h"

/* The fields of a header that handlers read. */
enum http_field {
    HTTP_FIELD_HOST,
    HTTP_FIELD_ORIGIN,
    HTTP_FIELD_SEC_FETCH_SITE,
    HTTP_FIELD_COOKIE,
    HTTP_FIELD_X_CSRF_TOKEN,
    HTTP_FIELD_AUTHORIZATION,
    HTTP_FIELD_CONTENT_TYPE,
    HTTP_FIELD_ACCEPT_ENCODING,
    HTTP_FIELD_IF_NONE_MATCH,
    HTTP_FIELD_ACCEPT, /* it may be repeated; the last one counts */
    HTTP_FIELDS,
};

struct http_rules {
    /* A name, besides "localhost" and IP addresses, by which clients may call
     * this server; NULL: none. A page in a browser that has another name point
     * at this machine gets nothing (DNS rebinding). */
    const char *own_host;
    /* It also refuses a request that repeats an enum http_field. */
    bool takes_post;
    bool takes_put_and_delete; /* only with takes_post */
    size_t chunked_bytes_max;  /* of a content in chunks; 0: it is refused */
};

struct http_request {
    const char *method; /* "GET"; a constant */
    struct str target;  /* the path and the query, as they were sent */
    struct str path;    /* "/metrics", without "?" and what follows it */
    struct str fields[HTTP_FIELDS]; /* null: it was not sent */
    uint64_t content_bytes;         /* that follow the header */
    bool is_chunked;                /* a content of unknown length follows */
    bool is_post;
    bool expects_continue; /* the client waits before it sends the content */
    bool is_head;          /* the client wants the header of the answer only */
    bool keeps_alive;      /* another request may follow */
    bool is_1_0;           /* the client does not know chunks */
};

/* How many of the bytes are the header of a request, with the empty line at its
 * end; 0: more must come. searched: so many of the bytes were there at the last
 * call. */
size_t http_request_end(struct str bytes, size_t searched);

/* Gives 200, or the status of the refusal, and why has a sentence for it.
 * header: as http_request_end() says; the texts of out point into it. */
int http_request_read(struct str header, const struct http_rules *rules,
                      struct http_request *out, struct why *why);

/* Whether the texts are equal but for the case of their letters. */
bool http_text_is(struct str text, const char *other);
/* Removes the next item from a list such as "a=1; b=2", and returns it without
 * the blanks around it. The list is empty after its last item. */
struct str http_list_next(struct str *list, char separator);

#endif
