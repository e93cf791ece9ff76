/* verb_request.c - see verb_request.h. */
#include "wire/verb_request.h"

const struct api_info verb_request_info = {
    .key = VERB_REQUEST_KEY, .flexible_min = INT16_MAX, .name = "AdminVerb"};
const struct api_info mirror_append_info = {.key = MIRROR_APPEND_KEY,
                                            .flexible_min = INT16_MAX,
                                            .name = "MirrorAppend"};

static bool verb_request_is_line(struct str line)
{
    const struct str verb = STR_LIT("\"verb\":");

    return line.ptr[0] == '{' &&
           memmem(line.ptr, line.len, verb.ptr, verb.len) != NULL &&
           memchr(line.ptr, '\n', line.len) == line.ptr + line.len - 1;
}

enum err verb_request_decode(struct reader *r, struct str *line)
{
    *line = reader_bytes(r, false);
    if (reader_finish(r) != ERR_NONE ||
        (line->len > 0 && !verb_request_is_line(*line))) {
        return ERR_MALFORMED;
    }
    return ERR_NONE;
}
