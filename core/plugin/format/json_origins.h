/* json_origins.h - the facts that the JSON of a decoded value lacks, and that
 * the encoder needs to write the same value again. */
#ifndef FORMAT_JSON_ORIGINS_H
#define FORMAT_JSON_ORIGINS_H

#include "base/checksum.h"

struct json_origin {
    size_t offset; /* in the JSON */
    union {
        double number; /* of a null: NaN or an infinity */
        uint64_t type; /* of other values: a message, or a branch of a union */
    };
};

/* Zero is an empty list. */
struct json_origins {
    struct json_origin *items; /* by ascending offsets */
    size_t count;
    bool has_numbers;
};

/* Identifies a type across schemas, in bounded time. Never 0. */
static inline uint64_t json_origins_hash(struct str name)
{
    size_t bytes = MIN(name.len, (size_t)256);
    struct str tail = str_sub(name.ptr + name.len - bytes, bytes);

    return checksum_xxh64(tail, name.len) | 1;
}

#endif
