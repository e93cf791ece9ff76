/* format_core.h - declarations that the readers of Protobuf and Avro share. */
#ifndef FORMAT_FORMAT_CORE_H
#define FORMAT_FORMAT_CORE_H

#include "base/arena.h"
#include "base/err.h"

enum { FORMAT_DEPTH_MAX = 100 }; /* of a value, a schema and a path */

/* The allocator of a schema, so that the schema counts towards the memory of
 * its plugin. take() returns zeroed memory that is aligned for pointers and
 * 64-bit numbers. It may longjmp, so its callers own nothing. */
struct format_memory {
    void *(*take)(void *arg, size_t bytes);
    void *arg;
};

enum format_kind {
    FORMAT_NULL,
    FORMAT_BOOL,
    FORMAT_INTEGER,
    FORMAT_UNSIGNED,
    FORMAT_FLOAT,
    FORMAT_BYTES,
};

/* A value without parts. */
struct format_scalar {
    enum format_kind kind;
    bool is_single; /* a float of 32 bits */
    uint64_t bits;  /* of a bool or an integer */
    double number;
    struct str bytes; /* borrowed from the input or the schema */
};

/* Takes the name before the first dot off a path. The path becomes null after
 * its last name. */
struct str format_path_next(struct str *path);
/* The same for the key of a map, which may have dots: in quotes, or if the
 * map's values have no fields, so that the key is the last name. */
struct str format_path_next_key(struct str *path, bool is_last);
/* Checks that the path is not too long. An empty path becomes null.
 * Errors: ERR_INVALID. */
MUST_USE enum err format_path_begin(struct str *path, struct why *why);
/* Reads a name of a path as an index. False: it is not one. */
bool format_path_index(struct str name, int64_t *out);

/* Returns a copy of "SCOPE.NAME", or of the name if the scope is empty. */
struct str format_join(const struct format_memory *memory, struct str scope,
                       struct str name);

/* These take a value off the front of the input. False: the input ends within
 * the value, or a varint has more than 64 bits. */
bool format_varint(struct str *in, uint64_t *out);
bool format_bytes(struct str *in, uint64_t count, struct str *out);
/* Reads a little-endian number of 4 or 8 bytes. */
bool format_fixed(struct str *in, size_t count, uint64_t *out);

/* Converts the bits of a float of 4 or 8 bytes. */
struct format_scalar format_float(uint64_t bits, size_t count);

static inline int64_t format_zigzag(uint64_t bits)
{
    return (int64_t)((bits >> 1) ^ (0 - (bits & 1)));
}

#endif
