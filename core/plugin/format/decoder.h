/* decoder.h - checks a key or value, and turns it into JSON, by the schema id
 * in its prefix. decoder_identify() also reads the record's headers, and gives
 * bytes with a prefix in either case. Any thread. */
#ifndef FORMAT_DECODER_H
#define FORMAT_DECODER_H

#include "base/arena.h"
#include "base/err.h"
#include "base/registry.h"
#include "plugin/format/schema_header_core.h"

struct json_marks;
struct json_origins;
struct registry;
struct registry_schema;

/* The part of the registry that a caller needs: an id, a guid or a subject. */
struct decoder_need {
    int32_t id;
    struct str guid;
    bool with_versions; /* of all subjects that have the id */
    struct str subject;
    bool must_be_current;
};

/* The schemas for the records of one topic. Zero knows none. */
struct decoder {
    const struct registry *registry; /* borrowed */
    bool is_off;                     /* the topic has tidemark.decode=false */
    /* Outside the broker: gives the other members for one need. They are
     * valid until the next call. */
    struct decoder (*look_up)(void *arg, struct decoder_need need);
    void *arg;
    /* Masks distrust the subjects of other topics. Null: they trust all. */
    struct str topic;
    uint64_t mirror_key; /* of the mirror that copied the records; 0: none */
};

/* Returns a decoder without look_up, which serves for these bytes. */
struct decoder decoder_resolve(const struct decoder *decoder, struct str bytes);
/* The same, with all versions of each subject that has their id. */
struct decoder decoder_resolve_versions(const struct decoder *decoder,
                                        struct str bytes);
/* A registry with all versions of the subject, also the softly deleted ones;
 * NULL is the empty registry. Outside the broker it may lag behind the cluster,
 * so ask again with must_be_current before you refuse a value. */
const struct registry *decoder_resolve_subject(const struct decoder *decoder,
                                               struct str subject,
                                               bool must_be_current);
/* The schema by which readers decode the bytes. NULL: they have no known id, it
 * is in conflict with the mirror's source, or decoding is off. */
const struct registry_schema *decoder_find(const struct decoder *decoder,
                                           struct str bytes);

/* A key or value, and its schema. */
struct decoder_found {
    const struct registry_schema *schema; /* as for decoder_find() */
    /* For the functions below. A header has become a prefix, with the id 0 if
     * the header is malformed or its guid is unknown. */
    struct str bytes;
    size_t added_bytes; /* that prefix, and Protobuf's indexes; 0: no header */
    struct str
        payload; /* the record's own bytes, behind a prefix that counts */
    bool has_stale_header; /* the bytes do not fit it, so it is ignored */
};

/* False: decoder_identify() would find no schema. For hot paths. */
static inline bool decoder_may_identify(const struct record *record,
                                        enum schema_part part)
{
    struct str bytes = schema_part_of(record, part);

    return registry_has_prefix(bytes) ||
           (!str_is_null(bytes) && schema_header_is_possible(record));
}

/* The schema of a record's key or value. A header goes before a prefix, as in
 * Confluent's deserializers, unless the bytes do not fit it: programs often
 * copy headers to records that they encode anew. Only a header takes memory
 * from the arena. */
struct decoder_found decoder_identify(const struct decoder *decoder,
                                      const struct record *record,
                                      enum schema_part part,
                                      struct arena *arena);

/* Checks that the bytes fit the schema of their id. For a JSON Schema, any JSON
 * fits. Errors: ERR_INVALID. */
MUST_USE enum err decoder_check(const struct registry_schema *schema,
                                struct str bytes, struct why *why);
/* The same, and gives their JSON, in the arena or in the bytes.
 * Errors: ERR_INVALID, ERR_TOO_LARGE; out is then unchanged. */
MUST_USE enum err decoder_json(const struct registry_schema *schema,
                               struct str bytes, struct arena *arena,
                               struct str *out, struct why *why);
/* The same, and lists the marks of that JSON, in the arena. After an error,
 * the list is empty. marks: zero, or the list of an earlier call. */
MUST_USE enum err decoder_json_marked(const struct registry_schema *schema,
                                      struct str bytes, struct arena *arena,
                                      struct str *out, struct json_marks *marks,
                                      struct why *why);
/* The same for the origins. origins: an empty list, or NULL. */
MUST_USE enum err decoder_json_traced(const struct registry_schema *schema,
                                      struct str bytes, struct arena *arena,
                                      struct str *out,
                                      struct json_origins *origins,
                                      struct why *why);
/* The full name of the Protobuf message of checked bytes; null for other
 * formats. It is valid until the thread loads another schema. */
struct str decoder_message(const struct registry_schema *schema,
                           struct str bytes);
/* Whether the types of two values are two messages, or two branches of a union,
 * in the schema of either value. Otherwise one may be the other's new name. */
bool decoder_have_rival_types(const struct decoder *decoder, struct str a,
                              struct str b);
/* As decoder_json(), but a standard type of Protobuf stays Base64 or a number
 * if its path has opaque_depth steps. With 0, all are decoded. */
MUST_USE enum err decoder_json_opaque(const struct registry_schema *schema,
                                      struct str bytes, int opaque_depth,
                                      struct arena *arena, struct str *out,
                                      struct why *why);

/* Returns the JSON of a key or value in Avro or Protobuf of a known schema, in
 * the arena. Returns all other bytes as they are. */
struct str decoder_read(const struct decoder *decoder,
                        const struct record *record, enum schema_part part,
                        struct arena *arena);

#endif
