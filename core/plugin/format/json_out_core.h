/* json_out_core.h - the JSON of a decoded value.
 *
 * base/jsonwrite.h needs a stream, which costs more than decoding a record.
 * Here each value is followed by a comma, which a closing bracket replaces. */
#ifndef FORMAT_JSON_OUT_CORE_H
#define FORMAT_JSON_OUT_CORE_H

#include "plugin/format/format_core.h"
#include "plugin/format/json_marks.h"
#include "plugin/format/json_origins.h"
#include "wire/writer.h"

struct json_out {
    struct writer writer;
    size_t bytes_max;
    size_t unwritten_bytes; /* other work, which counts towards that limit */
    struct json_marks marks;
    size_t marks_capacity;
    struct json_origins *origins; /* NULL: they are not needed */
    int opaque_depth;             /* see decoder_json_opaque() */
};

/* The keys of an open map. Start with zero. */
struct json_out_map {
    struct json_out_key *keys;
    size_t count;
};

/* Once it is full, the output is not JSON, and callers must end their loops. */
static inline bool json_out_is_full(const struct json_out *out)
{
    return writer_total(&out->writer) + out->unwritten_bytes > out->bytes_max;
}

/* Bytes must be UTF-8. NaN and the infinities become null. */
void json_out_scalar(struct json_out *out, const struct format_scalar *scalar);
/* Notes the logical type of the next value. */
void json_out_mark_logical(struct json_out *out, uint8_t id);
/* Notes the type of the next value, which is not null. Needs `origins`. */
void json_out_mark_type(struct json_out *out, uint64_t type);
/* Notes the number of the next value, a name of a standard enum. */
void json_out_mark_enum(struct json_out *out, uint8_t number);
void json_out_base64(struct json_out *out, struct str bytes);
void json_out_name(struct json_out *out, struct str name);
void json_out_close(struct json_out *out, char bracket);

/* The same for a map. Of equal keys, only the last one stays. */
void json_out_key(struct json_out *out, struct json_out_map *map,
                  struct str key);
void json_out_close_map(struct json_out *out, struct json_out_map *map);

#endif
