/* http_request.c - fuzzes what a server of pages makes of bytes: where a header
 * ends, whatever pieces it comes in, and what it asks for.
 *
 * The first byte is the size of the pieces. An odd one allows all methods. */
#include "io/http/http_request.h"

#include "base/must.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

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
                             .takes_put_and_delete = takes_all},
        &request, &why);
    if (status == 200) {
        must(request.path.len > 0 && request.path.ptr[0] == '/');
        must(request.path.ptr > text.ptr &&
             request.target.ptr + request.target.len < text.ptr + end);
        must(request.target.ptr == request.path.ptr &&
             request.target.len >= request.path.len);
        must(request.content_bytes == 0 ||
             (takes_all && !request.is_head &&
              strcmp(request.method, "GET") != 0));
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
