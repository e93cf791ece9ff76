/* http_document.c - fuzzes the reader of a server's answer. The input takes the
 * place of the network, and its first byte gives the size of the pieces. */
#include "io/http/http_document.h"

#include "base/mem.h"
#include "base/must.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

enum { BODY_BYTES_MAX = 16 };

static struct str answer;
static size_t piece_bytes;

enum err http_fetch(const struct http_fetch *fetch, http_fetch_cb take,
                    void *arg, struct why *why)
{
    enum err err = ERR_BUSY;

    (void)fetch;
    for (size_t at = 0; err == ERR_BUSY;) {
        size_t count = MIN(piece_bytes, answer.len - at);

        err = take(arg, str_sub(answer.ptr + at, count), why);
        must(count > 0 || err != ERR_BUSY);
        at += count;
    }
    return err;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct why why = {""};
    struct http_document_head head;
    char *body;
    size_t count;

    if (bytes == 0) {
        return 0;
    }
    piece_bytes = (size_t)data[0] + 1;
    answer = str_sub(data + 1, bytes - 1);
    if (http_document_get(NULL, BODY_BYTES_MAX, &head, &body, &count, &why)) {
        must(why.text[0] != '\0' && head.retry_after_s >= 0);
    } else {
        must(count <= BODY_BYTES_MAX);
        mem_free(body);
    }
    return 0;
}
