/* mask_core.h - the rules and the output that the masks of Avro and Protobuf
 * share.
 *
 * Paths mean the same as for JSON: they lead through arrays and unions without
 * a name, the key of a map is a name, and a name may contain dots. */
#ifndef FORMAT_MASK_CORE_H
#define FORMAT_MASK_CORE_H

#include "plugin/format/format_core.h"
#include "wire/writer.h"

struct mask_rule {
    struct str path;
    struct str text; /* UTF-8; null removes the field */
};

/* A rule's path with the names that one schema has for its fields. */
struct mask_path {
    struct str path;
    size_t rule; /* its index */
};

/* A place in a value. Zero: no rule applies here or further inside. */
struct mask_place {
    const struct mask_rule *rule;  /* that hides the place, or NULL */
    const struct mask_path *paths; /* that lead further; sorted */
    size_t count;
    size_t offset; /* of their next name */
};

/* The masking of one value. */
struct mask {
    const struct mask_rule *rules;
    struct writer out;
    size_t bytes_max;
    size_t steps; /* work that writes nothing; it counts towards that limit */
    bool is_changed;
    const char *fault; /* NULL, or why the output is unusable; quotes no data */
};

#define MASK_NO_ZERO "the type of a hidden field has no valid zero"
#define MASK_INTO_BYTES                                                        \
    "a path leads into bytes, a Variant or an Any: hide that whole field"

/* Moves to a field, or to an entry of a map. Of two rules for it, a removal
 * wins. */
struct mask_place mask_step(const struct mask *mask, struct mask_place from,
                            struct str name);

/* Keeps the first fault. */
void mask_fail(struct mask *mask, const char *fault);
/* Fails unless so many more bytes fit. False also after an earlier fault. */
bool mask_has_room(struct mask *mask, size_t bytes);
/* For a string or bytes that a path leads into: fails if they may hold fields.
 */
void mask_check_scalar(struct mask *mask, struct str bytes, bool is_string);

/* Replaces `bytes` bytes at a position of the output with a varint. */
void mask_patch(struct mask *mask, size_t position, size_t bytes,
                uint64_t number);

static inline void mask_copy(struct mask *mask, const char *from,
                             const char *to)
{
    writer_raw(&mask->out, from, (size_t)(to - from));
}

#endif
