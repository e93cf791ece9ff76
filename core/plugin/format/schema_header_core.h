/* schema_header_core.h - the headers that name the schema of a key or value.
 *
 * Such a header takes the place of the registry's prefix. It has the byte 1 and
 * a guid, or the byte 0 and an id. For Protobuf, the message indexes follow.
 * Pure; any thread. Source: Confluent Schema Registry, "Wire format". */
#ifndef FORMAT_SCHEMA_HEADER_CORE_H
#define FORMAT_SCHEMA_HEADER_CORE_H

#include "base/arena.h"
#include "wire/record.h"

enum schema_part { SCHEMA_KEY, SCHEMA_VALUE };

struct schema_header {
    /* Of the last one, which Confluent's Java client reads. Null: there is
     * none, so the prefix counts. */
    struct str value;
    bool is_contested; /* an earlier one differs; Python's client reads that */
};

static inline struct str schema_part_of(const struct record *record,
                                        enum schema_part part)
{
    return part == SCHEMA_KEY ? record->key : record->value;
}

/* False: the record has neither header. Every record pays for this, so it only
 * searches for "__", 16 bytes at a time. Both headers are longer than that. */
static inline bool schema_header_is_possible(const struct record *record)
{
    typedef char block __attribute__((vector_size(16)));
    const struct str all = record->headers;
    uint64_t halves[2];
    block found = {0};

    if (all.len <= sizeof(block)) {
        return false;
    }
    for (size_t i = 0; i < all.len - 1; i += sizeof(block)) {
        const char *at = all.ptr + MIN(i, all.len - 1 - sizeof(block));
        block first;
        block second;

        memcpy(&first, at, sizeof(block));
        memcpy(&second, at + 1, sizeof(block));
        found |= (block)((first == '_') & (second == '_'));
    }
    memcpy(halves, &found, sizeof(halves));
    return (halves[0] | halves[1]) != 0;
}

/* "__key_schema_id" or "__value_schema_id". */
const char *schema_header_name(enum schema_part part);
struct schema_header schema_header_find(const struct record *record,
                                        enum schema_part part);
/* Removes all headers of the part. The others move to the arena. */
void schema_header_remove(struct record *record, enum schema_part part,
                          struct arena *arena);

#endif
