/* log_headers.c - see log_headers.h. */
#include "storage/log/log_headers.h"

enum { WALK_SMALL_BYTES = 4096 }; /* cheaper to copy than a system call */

void log_headers_init(struct log_headers *walk, const struct log_range *range)
{
    walk->range = range;
    walk->next = walk->from = walk->until = 0;
    walk->ahead = WALK_SMALL_BYTES;
}

enum err log_headers_next(struct log_headers *walk, struct batch_header *out)
{
    uint32_t left = walk->range->bytes - walk->next;
    enum err err;

    if (left < BATCH_HEADER_BYTES) {
        return ERR_NOT_FOUND;
    }
    if (walk->next + BATCH_HEADER_BYTES > walk->until) {
        struct log_range part = *walk->range;

        part.position += walk->next;
        part.bytes = MIN(left, walk->ahead);
        if (log_range_read(&part, walk->window, NULL)) {
            return ERR_DISK;
        }
        walk->from = walk->next;
        walk->until = walk->next + part.bytes;
    }
    err =
        batch_header_parse(walk->window + (walk->next - walk->from), left, out);
    if (err) {
        return err == ERR_TORN ? ERR_NOT_FOUND : ERR_DAMAGED;
    }
    walk->next += (uint32_t)out->bytes;
    walk->ahead =
        out->bytes < WALK_SMALL_BYTES ? LOG_HEADERS_BYTES : BATCH_HEADER_BYTES;
    return ERR_NONE;
}
