/* http_request.c - fuzzes what a server of pages makes of bytes: where a header
 * and its chunks end, whatever pieces they come in, and what it asks for.
 *
 * The first byte is the size of the pieces. An odd one allows all methods. */
#include "io/http/http_request.h"

#include "base/must.h"
#include "io/http/http_chunks.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

struct content {
    struct http_chunks chunks;
    size_t end;
    uint32_t hash;
};

static struct content read_chunks(struct str text, size_t start, size_t piece)
{
    struct content out = {.end = start};

    while (out.end < text.len && out.chunks.state < HTTP_CHUNKS_WHOLE) {
        struct str input =
            str_sub(text.ptr + out.end, MIN(piece, text.len - out.end));
        struct str data = http_chunks_next(&out.chunks, &input);

        must(input.ptr > text.ptr + out.end);
        must(data.len > 0 || input.len == 0 ||
             out.chunks.state >= HTTP_CHUNKS_WHOLE);
        for (size_t i = 0; i < data.len; i++) {
            out.hash = out.hash * 31 + (uint8_t)data.ptr[i] + 1;
        }
        out.end = (size_t)(input.ptr - text.ptr);
    }
    return out;
}

/* Returns the end of the chunks; 0: they are broken or cut off. */
static size_t skip_chunks(struct str text, size_t start, size_t piece)
{
    struct content whole = read_chunks(text, start, text.len);
    struct content cut = read_chunks(text, start, piece);

    must(whole.chunks.state == cut.chunks.state && whole.end == cut.end &&
         whole.hash == cut.hash);
    if (whole.chunks.state != HTTP_CHUNKS_WHOLE) {
        return 0;
    }
    must(memcmp(text.ptr + whole.end - 4, "\r\n\r\n", 4) == 0);
    return whole.end;
}

/* Reads one request; gives where the next one begins, 0: nowhere. */
static size_t read_one(struct str text, size_t piece)
{
    struct http_request request = {.path = STR_NULL};
    struct why why = {""};
    bool takes_all = piece % 2 == 0;
    size_t come = 0;
    size_t end = 0;
    int status;

    while (end == 0 && come < text.len) {
        size_t searched = come;

        come = MIN(come + piece, text.len);
        end = http_request_end(str_sub(text.ptr, come), searched);
    }
    must(end == http_request_end(text, 0));
    if (end == 0) {
        return 0;
    }
    must(end <= come);
    status = http_request_read(
        str_sub(text.ptr, end),
        &(struct http_rules){.own_host = "broker1.example",
                             .takes_post = takes_all,
                             .takes_put_and_delete = takes_all,
                             .chunked_bytes_max = 1 << 20},
        &request, &why);
    if (status == 200) {
        must(request.path.len > 0 && request.path.ptr[0] == '/');
        must(request.path.ptr > text.ptr &&
             request.target.ptr + request.target.len < text.ptr + end);
        must(request.target.ptr == request.path.ptr &&
             request.target.len >= request.path.len);
        must((request.content_bytes == 0 && !request.is_chunked) ||
             (takes_all && !request.is_head &&
              strcmp(request.method, "GET") != 0));
        if (request.is_chunked) {
            must(request.content_bytes == 0 && !request.is_1_0);
            return skip_chunks(text, end, piece);
        }
    } else {
        must(status == 400 || status == 403 || status == 405 ||
             (takes_all && status == 411));
        must(why.text[0] != '\0');
    }
    return end;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct str text;
    size_t end;

    if (bytes == 0) {
        return 0;
    }
    text = str_sub(data + 1, bytes - 1);
    do {
        end = read_one(text, (size_t)data[0] + 1);
        text = str_sub(text.ptr + end, text.len - end);
    } while (end > 0);
    return 0;
}
