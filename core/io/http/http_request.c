/* http_request.c - see http_request.h.
 *
 * The parser is given a whole header at once, so each of its callbacks comes
 * with a whole text. It must end where the header ends: a server that sees the
 * end of a request elsewhere than a proxy in front of it can be tricked. */
#include "io/http/http_request.h"

#include <arpa/inet.h>
#include <http_parser.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

/* What the callbacks of the parser have found. */
struct http_header {
    struct str url;
    struct str name; /* of the field whose value comes next */
    struct str fields[HTTP_FIELDS];
    unsigned counts[HTTP_FIELDS];
    uint64_t content_bytes; /* UINT64_MAX: there is no Content-Length */
    bool has_transfer_encoding;
    unsigned codings; /* the number of such fields */
    bool is_chunked;  /* and there is no other coding */
    bool expects_continue;
    bool keeps_alive;
    bool is_whole;
};

static const char *const http_field_names[HTTP_FIELDS] = {
    [HTTP_FIELD_HOST] = "Host",
    [HTTP_FIELD_ORIGIN] = "Origin",
    [HTTP_FIELD_SEC_FETCH_SITE] = "Sec-Fetch-Site",
    [HTTP_FIELD_COOKIE] = "Cookie",
    [HTTP_FIELD_X_CSRF_TOKEN] = "X-CSRF-Token",
    [HTTP_FIELD_AUTHORIZATION] = "Authorization",
    [HTTP_FIELD_CONTENT_TYPE] = "Content-Type",
    [HTTP_FIELD_ACCEPT_ENCODING] = "Accept-Encoding",
    [HTTP_FIELD_IF_NONE_MATCH] = "If-None-Match",
    [HTTP_FIELD_ACCEPT] = "Accept",
};

bool http_text_is(struct str text, const char *other)
{
    return text.len > 0 && text.len == strlen(other) &&
           strncasecmp(text.ptr, other, text.len) == 0;
}

static struct str http_trim(struct str text)
{
    while (text.len > 0 && (text.ptr[0] == ' ' || text.ptr[0] == '\t')) {
        text = str_sub(text.ptr + 1, text.len - 1);
    }
    while (text.len > 0 &&
           (text.ptr[text.len - 1] == ' ' || text.ptr[text.len - 1] == '\t')) {
        text.len--;
    }
    return text;
}

struct str http_list_next(struct str *list, char separator)
{
    struct str item = *list;
    const char *end =
        item.len == 0 ? NULL : memchr(item.ptr, separator, item.len);

    *list = STR_LIT("");
    if (end != NULL) {
        *list = str_sub(end + 1, item.len - (size_t)(end - item.ptr) - 1);
        item.len = (size_t)(end - item.ptr);
    }
    return http_trim(item);
}

size_t http_request_end(struct str bytes, size_t searched)
{
    /* The line before the empty one may have been the last to come. */
    size_t at = searched < 2 ? 0 : searched - 2;

    while (at < bytes.len) {
        const char *line = memchr(bytes.ptr + at, '\n', bytes.len - at);

        if (line == NULL) {
            return 0;
        }
        at = (size_t)(line - bytes.ptr) + 1;
        if (at < bytes.len && bytes.ptr[at] == '\n') {
            return at + 1;
        }
        if (at + 1 < bytes.len && bytes.ptr[at] == '\r' &&
            bytes.ptr[at + 1] == '\n') {
            return at + 2;
        }
    }
    return 0;
}

static int http_header_url(http_parser *parser, const char *at, size_t bytes)
{
    struct http_header *header = parser->data;

    header->url = str_sub(at, bytes);
    return 0;
}

static int http_header_name(http_parser *parser, const char *at, size_t bytes)
{
    struct http_header *header = parser->data;

    header->name = str_sub(at, bytes);
    return 0;
}

static int http_header_value(http_parser *parser, const char *at, size_t bytes)
{
    struct http_header *header = parser->data;

    for (int i = 0; i < HTTP_FIELDS; i++) {
        if (http_text_is(header->name, http_field_names[i])) {
            header->fields[i] = http_trim(str_sub(at, bytes));
            header->counts[i]++;
        }
    }
    if (http_text_is(http_trim(header->name), "Transfer-Encoding")) {
        header->is_chunked =
            ++header->codings == 1 &&
            http_text_is(header->name, "Transfer-Encoding") &&
            http_text_is(http_trim(str_sub(at, bytes)), "chunked");
    }
    if (http_text_is(header->name, "Expect")) {
        header->expects_continue =
            http_text_is(http_trim(str_sub(at, bytes)), "100-continue");
    }
    return 0;
}

static int http_header_fields_end(http_parser *parser)
{
    struct http_header *header = parser->data;

    header->has_transfer_encoding =
        parser->uses_transfer_encoding || header->codings > 0;
    header->content_bytes = parser->content_length;
    header->keeps_alive = http_should_keep_alive(parser) != 0;
    return 1; /* whatever follows is not read as a body */
}

static int http_header_end(http_parser *parser)
{
    struct http_header *header = parser->data;

    header->is_whole = true;
    return 0;
}

static int http_refuse(struct why *why, int status, const char *format, ...)
    PRINTF_LIKE(3, 4);

static int http_refuse(struct why *why, int status, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vsnprintf(why->text, sizeof(why->text), format, args);
    va_end(args);
    return status;
}

/* The host of "name:port", "[::1]:port", or either without a port. */
static struct str http_host_name(struct str host)
{
    const char *end;

    if (host.len > 0 && host.ptr[0] == '[') {
        end = memchr(host.ptr, ']', host.len);
        return end == NULL
                   ? STR_NULL
                   : str_sub(host.ptr + 1, (size_t)(end - host.ptr) - 1);
    }
    end = memchr(host.ptr, ':', host.len);
    return end == NULL ? host : str_sub(host.ptr, (size_t)(end - host.ptr));
}

/* Whether the client asked for this server, and not for a name that somebody
 * made point at it. */
static bool http_host_is_own(struct str host, const char *own_host)
{
    struct in6_addr address;
    char name[256];

    if (!str_copy(http_host_name(host), name, sizeof(name))) {
        return false;
    }
    return strcasecmp(name, "localhost") == 0 ||
           (own_host != NULL && strcasecmp(name, own_host) == 0) ||
           inet_pton(host.ptr[0] == '[' ? AF_INET6 : AF_INET, name, &address) ==
               1;
}

/* The library has refused a second Content-Length already. It has no
 * maintainer, so its reader of chunks is never used. */
static int http_check_method(const http_parser *parser,
                             const struct http_header *header,
                             const struct http_rules *rules, struct why *why)
{
    bool has_length = header->content_bytes != UINT64_MAX;
    const char *method = http_method_str((enum http_method)parser->method);
    bool is_delete = parser->method == HTTP_DELETE;

    if ((parser->method == HTTP_POST && rules->takes_post) ||
        ((parser->method == HTTP_PUT || is_delete) &&
         rules->takes_put_and_delete)) {
        bool takes_chunks =
            rules->chunked_bytes_max > 0 && parser->http_minor == 1;

        if (header->has_transfer_encoding
                ? takes_chunks && header->is_chunked && !has_length
                : has_length || is_delete) {
            return 200;
        }
        return http_refuse(why, 411, "A %s needs Content-Length, %s.", method,
                           takes_chunks
                               ? "or else Transfer-Encoding: chunked"
                               : "and must not have Transfer-Encoding");
    }
    if (parser->method != HTTP_GET && parser->method != HTTP_HEAD) {
        return http_refuse(why, 405, "This server answers %s, not %s.",
                           rules->takes_put_and_delete
                               ? "GET, HEAD, POST, PUT and DELETE"
                           : rules->takes_post ? "GET, HEAD and POST"
                                               : "GET and HEAD",
                           method);
    }
    if (header->has_transfer_encoding ||
        (has_length && header->content_bytes > 0)) {
        return http_refuse(why, 400, "A request for a page has no body.");
    }
    return 200;
}

static int http_check(const http_parser *parser,
                      const struct http_header *header,
                      const struct http_rules *rules, struct why *why)
{
    struct str host = header->fields[HTTP_FIELD_HOST];
    unsigned hosts = header->counts[HTTP_FIELD_HOST];
    int status;
    bool is_1_0 = parser->http_major == 1 && parser->http_minor == 0;

    if (!is_1_0 && (parser->http_major != 1 || parser->http_minor != 1)) {
        return http_refuse(why, 400, "This server speaks HTTP/1.1.");
    }
    status = http_check_method(parser, header, rules, why);
    if (status != 200) {
        return status;
    }
    /* Browsers always send the field; some health checks, by HTTP/1.0, do not.
     */
    if (hosts > 1 || (hosts == 0 && !is_1_0)) {
        return http_refuse(why, 400, "A request has one Host field, not %u.",
                           hosts);
    }
    if (hosts == 1 && !http_host_is_own(host, rules->own_host)) {
        return http_refuse(why, 403,
                           "This server is not called \"%.*s\". Ask it by its "
                           "IP address or as localhost, or set advertise in "
                           "its listener to the name that clients use.",
                           (int)MIN(host.len, (size_t)100), host.ptr);
    }
    for (int i = 0; i < HTTP_FIELDS && rules->takes_post; i++) {
        if (header->counts[i] > 1 && i != HTTP_FIELD_ACCEPT) {
            return http_refuse(why, 400, "A request has at most one %s field.",
                               http_field_names[i]);
        }
    }
    if (header->url.len == 0 || header->url.ptr[0] != '/') {
        return http_refuse(why, 400, "The path of a page begins with \"/\".");
    }
    return 200;
}

int http_request_read(struct str header, const struct http_rules *rules,
                      struct http_request *out, struct why *why)
{
    static const http_parser_settings settings = {
        .on_url = http_header_url,
        .on_header_field = http_header_name,
        .on_header_value = http_header_value,
        .on_headers_complete = http_header_fields_end,
        .on_message_complete = http_header_end,
    };
    struct http_header found = {.url = STR_NULL};
    http_parser parser;
    size_t bytes;
    const char *query;
    int status;

    http_parser_init(&parser, HTTP_REQUEST);
    parser.data = &found;
    bytes = http_parser_execute(&parser, &settings, header.ptr, header.len);
    if (parser.http_errno != HPE_OK) {
        return http_refuse(
            why, 400, "This is not an HTTP request: %s.",
            http_errno_description((enum http_errno)parser.http_errno));
    }
    if (!found.is_whole || bytes != header.len) {
        return http_refuse(why, 400, "The header of the request is broken.");
    }
    status = http_check(&parser, &found, rules, why);
    query = memchr(found.url.ptr, '?', found.url.len);
    *out = (struct http_request){
        .method = http_method_str((enum http_method)parser.method),
        .target = found.url,
        .path = query == NULL
                    ? found.url
                    : str_sub(found.url.ptr, (size_t)(query - found.url.ptr)),
        .content_bytes =
            found.content_bytes == UINT64_MAX ? 0 : found.content_bytes,
        .is_chunked = found.is_chunked,
        .is_post = parser.method == HTTP_POST,
        .expects_continue = found.expects_continue && parser.http_minor != 0,
        .is_head = parser.method == HTTP_HEAD,
        .keeps_alive = found.keeps_alive,
        .is_1_0 = parser.http_minor == 0};
    memcpy(out->fields, found.fields, sizeof(out->fields));
    return status;
}
