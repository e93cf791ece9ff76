/* verb_request.c - see verb_request.h. */
#include "wire/verb_request.h"

const struct api_info verb_request_info = {
    .key = VERB_REQUEST_KEY, .flexible_min = INT16_MAX, .name = "AdminVerb"};

enum err verb_request_decode(struct reader *r, struct str *line)
{
    *line = reader_bytes(r, false);
    if (r->failed || (line->len > 0 && memchr(line->ptr, '\n', line->len) !=
                                           line->ptr + line->len - 1)) {
        return ERR_MALFORMED;
    }
    return ERR_NONE;
}
