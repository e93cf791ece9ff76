/* http_document.c - see http_document.h. */
#include "io/http/http_document.h"

#include "base/mem.h"

#include <http_parser.h>
#include <stdlib.h>
#include <strings.h>

enum { FIELD_BYTES = 200 };

struct document {
    http_parser parser;
    char *body;
    size_t bytes;
    size_t bytes_max;
    char name[FIELD_BYTES]; /* of the header field that is being read */
    char location[FIELD_BYTES];
    char retry_after[FIELD_BYTES];
    struct http_document_head head;
    bool is_in_value;
};

/* Keeps the start of a text that arrives in pieces, fit for a message. */
static void document_append(char text[FIELD_BYTES], const char *at,
                            size_t count)
{
    size_t used = strlen(text);

    for (size_t i = 0; i < count && used + 1 < FIELD_BYTES; i++) {
        text[used++] = (char)(at[i] >= ' ' && at[i] <= '~' ? at[i] : '?');
    }
    text[used] = '\0';
}

static int document_on_name(http_parser *parser, const char *at, size_t count)
{
    struct document *document = parser->data;

    if (document->is_in_value) {
        document->name[0] = '\0';
        document->is_in_value = false;
    }
    document_append(document->name, at, count);
    return 0;
}

static int document_on_value(http_parser *parser, const char *at, size_t count)
{
    struct document *document = parser->data;

    document->is_in_value = true;
    if (strcasecmp(document->name, "location") == 0) {
        document_append(document->location, at, count);
    } else if (strcasecmp(document->name, "retry-after") == 0) {
        document_append(document->retry_after, at, count);
    }
    return 0;
}

/* An interim answer, such as 103, has no body (1), and another one follows. */
static int document_on_header(http_parser *parser)
{
    struct document *document = parser->data;
    long seconds = strtol(document->retry_after, NULL, 10);

    if (parser->status_code / 100 == 1 && !parser->upgrade) {
        return 1;
    }
    document->head.status = (int)parser->status_code;
    document->head.retry_after_s =
        seconds < 0 ? 0 : (int)MIN(seconds, INT32_MAX);
    return parser->status_code == HTTP_STATUS_OK ? 0 : -1;
}

static int document_on_body(http_parser *parser, const char *at, size_t count)
{
    struct document *document = parser->data;

    if (count > document->bytes_max - document->bytes) {
        return -1;
    }
    memcpy(document->body + document->bytes, at, count);
    document->bytes += count;
    return 0;
}

static int document_on_end(http_parser *parser)
{
    http_parser_pause(parser, parser->status_code == HTTP_STATUS_OK);
    return 0;
}

static enum err document_refuse_status(const struct document *document,
                                       struct why *why)
{
    unsigned status = document->parser.status_code;
    enum err err = status == HTTP_STATUS_NOT_FOUND ? ERR_NOT_FOUND : ERR_CLOSED;

    if (status / 100 == 3 && document->location[0] != '\0') {
        return why_set(why, ERR_CLOSED,
                       "it answers with status %u and redirects to %s, but "
                       "redirects are not followed",
                       status, document->location);
    }
    if (status == HTTP_STATUS_UNAUTHORIZED || status == HTTP_STATUS_FORBIDDEN) {
        err = ERR_DENIED;
    }
    return why_set(why, err, "it answers with status %u (%s)", status,
                   http_status_str((enum http_status)status));
}

static enum err document_take(void *arg, struct str piece, struct why *why)
{
    static const http_parser_settings callbacks = {
        .on_header_field = document_on_name,
        .on_header_value = document_on_value,
        .on_headers_complete = document_on_header,
        .on_body = document_on_body,
        .on_message_complete = document_on_end};
    struct document *document = arg;
    http_parser *parser = &document->parser;

    http_parser_execute(parser, &callbacks, piece.ptr, piece.len);
    switch (parser->http_errno) {
    case HPE_PAUSED:
        return ERR_NONE;
    case HPE_OK:
    case HPE_INVALID_EOF_STATE:
        return piece.len > 0 ? ERR_BUSY
                             : why_set(why, ERR_CLOSED,
                                       "its answer is missing or cut off");
    case HPE_CB_headers_complete:
        return document_refuse_status(document, why);
    case HPE_CB_body:
        return why_set(why, ERR_TOO_LARGE,
                       "the document is larger than %zu bytes",
                       document->bytes_max);
    default:
        return why_set(why, ERR_CLOSED, "its answer is not valid HTTP (%s)",
                       http_errno_description(HTTP_PARSER_ERRNO(parser)));
    }
}

enum err http_document_get(const struct http_fetch *fetch, size_t bytes_max,
                           struct http_document_head *head, char **body,
                           size_t *bytes, struct why *why)
{
    struct document document = {.body = mem_alloc(bytes_max),
                                .bytes_max = bytes_max};
    enum err err;

    http_parser_init(&document.parser, HTTP_RESPONSE);
    document.parser.data = &document;
    err = http_fetch(fetch, document_take, &document, why);
    if (head != NULL) {
        *head = document.head;
    }
    if (err) {
        mem_free(document.body);
        return err;
    }
    *body = document.body;
    *bytes = document.bytes;
    return ERR_NONE;
}
