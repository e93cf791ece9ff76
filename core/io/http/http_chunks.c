/* http_chunks.c - see http_chunks.h.
 *
 * Only CRLF ends a line, and a lone CR or LF is an error. Otherwise a proxy and
 * this server could disagree on where a request ends. */
#include "io/http/http_chunks.h"

#include <ctype.h>

enum { DIGITS_MAX = 16 }; /* they fill left_bytes */

static enum http_chunks_state chunks_end_line(struct http_chunks *chunks)
{
    switch (chunks->state) {
    case HTTP_CHUNKS_DATA_END:
        chunks->digits = 0;
        return HTTP_CHUNKS_SIZE;
    case HTTP_CHUNKS_TRAILER_START:
        return HTTP_CHUNKS_WHOLE;
    default: /* a size, or a trailer after the size 0 */
        return chunks->digits == 0      ? HTTP_CHUNKS_BROKEN
               : chunks->left_bytes > 0 ? HTTP_CHUNKS_DATA
                                        : HTTP_CHUNKS_TRAILER_START;
    }
}

/* Takes a byte within a line. */
static enum http_chunks_state chunks_take(struct http_chunks *chunks, int c)
{
    if (chunks->state == HTTP_CHUNKS_SIZE && isxdigit(c) &&
        chunks->digits < DIGITS_MAX) {
        int digit = isdigit(c) ? c - '0' : tolower(c) - 'a' + 10;

        chunks->left_bytes = chunks->left_bytes * 16 + (uint64_t)digit;
        chunks->digits++;
        return HTTP_CHUNKS_SIZE;
    }
    if ((c < ' ' && c != '\t') ||
        ++chunks->ignored_bytes > HTTP_CHUNKS_IGNORED_BYTES_MAX) {
        return HTTP_CHUNKS_BROKEN;
    }
    switch (chunks->state) {
    case HTTP_CHUNKS_SIZE:
    case HTTP_CHUNKS_SIZE_END:
        return c == ';'     ? HTTP_CHUNKS_EXTENSION
               : isblank(c) ? HTTP_CHUNKS_SIZE_END
                            : HTTP_CHUNKS_BROKEN;
    case HTTP_CHUNKS_EXTENSION:
        return HTTP_CHUNKS_EXTENSION;
    case HTTP_CHUNKS_TRAILER_START:
    case HTTP_CHUNKS_TRAILER:
        return HTTP_CHUNKS_TRAILER;
    default:
        return HTTP_CHUNKS_BROKEN;
    }
}

static struct str chunks_consume(struct str *input, size_t count)
{
    struct str start = str_sub(input->ptr, count);

    *input = str_sub(input->ptr + count, input->len - count);
    return start;
}

struct str http_chunks_next(struct http_chunks *chunks, struct str *input)
{
    while (input->len > 0 && chunks->state < HTTP_CHUNKS_WHOLE) {
        int c;

        if (chunks->state == HTTP_CHUNKS_DATA) {
            size_t count = MIN(input->len, chunks->left_bytes);

            chunks->left_bytes -= count;
            if (chunks->left_bytes == 0) {
                chunks->state = HTTP_CHUNKS_DATA_END;
            }
            return chunks_consume(input, count);
        }
        c = (unsigned char)chunks_consume(input, 1).ptr[0];
        if (chunks->is_after_cr) {
            chunks->state =
                c == '\n' ? chunks_end_line(chunks) : HTTP_CHUNKS_BROKEN;
        } else if (c != '\r') {
            chunks->state = chunks_take(chunks, c);
        }
        chunks->is_after_cr = c == '\r';
    }
    return STR_LIT("");
}
