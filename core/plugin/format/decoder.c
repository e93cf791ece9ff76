/* decoder.c - see decoder.h. */
#include "plugin/format/decoder.h"

#include "base/jsonscan.h"
#include "base/text.h"
#include "plugin/format/avro_json_core.h"
#include "plugin/format/protobuf_json_core.h"
#include "plugin/format/protobuf_write_core.h"
#include "plugin/format/schema_cache.h"

/* Names and defaults take no bytes, so a tiny value could have a huge JSON. */
enum {
    DECODER_BASE_BYTES = 64 << 10,
    DECODER_GROWTH_MAX = 256,
    DECODER_BYTES_MAX = 16 << 20,
    DECODER_FIRST_BYTES = 512,
};

static struct decoder decoder_resolve_id(const struct decoder *decoder,
                                         struct str bytes, bool with_versions)
{
    struct decoder_need need = {.with_versions = with_versions};

    if (!registry_has_prefix(bytes)) {
        return (struct decoder){0};
    }
    need.id = registry_id(bytes);
    return decoder->look_up == NULL ? *decoder
                                    : decoder->look_up(decoder->arg, need);
}

struct decoder decoder_resolve(const struct decoder *decoder, struct str bytes)
{
    return decoder_resolve_id(decoder, bytes, false);
}

struct decoder decoder_resolve_versions(const struct decoder *decoder,
                                        struct str bytes)
{
    return decoder_resolve_id(decoder, bytes, true);
}

const struct registry *decoder_resolve_subject(const struct decoder *decoder,
                                               struct str subject,
                                               bool must_be_current)
{
    struct decoder_need need = {.subject = subject,
                                .must_be_current = must_be_current};

    return decoder->look_up == NULL
               ? decoder->registry
               : decoder->look_up(decoder->arg, need).registry;
}

const struct registry_schema *decoder_find(const struct decoder *decoder,
                                           struct str bytes)
{
    struct decoder known = decoder_resolve(decoder, bytes);

    return known.registry == NULL || known.is_off ||
                   registry_has_conflict(known.registry, known.mirror_key,
                                         registry_id(bytes))
               ? NULL
               : registry_find_schema(known.registry, registry_id(bytes));
}

/* Takes the id or guid off a header. Returns its schema, or NULL. */
static const struct registry_schema *
decoder_take_name(const struct decoder *decoder, struct str *header)
{
    struct decoder_need need = {0};
    struct str first;

    if (registry_has_prefix(*header)) {
        first = *header;
        *header = registry_payload(first);
        return registry_find_schema(decoder_resolve(decoder, first).registry,
                                    registry_id(first));
    }
    if (!format_bytes(header, 1, &first) || first.ptr[0] != 1 ||
        !format_bytes(header, REGISTRY_GUID_BYTES, &need.guid)) {
        return NULL;
    }
    return registry_find_guid(
        decoder->look_up == NULL
            ? decoder->registry
            : decoder->look_up(decoder->arg, need).registry,
        need.guid);
}

/* Puts the header before the payload, as a prefix. */
static struct decoder_found decoder_frame(const struct decoder *decoder,
                                          struct str header, struct str payload,
                                          struct arena *arena)
{
    const struct registry_schema *schema = decoder_take_name(decoder, &header);
    struct decoder_found found = {.payload = payload};
    struct str indexes = STR_LIT("");
    struct writer out;

    if (schema != NULL && schema->type == REGISTRY_PROTOBUF) {
        indexes = protobuf_find_indexes(header);
    }
    found.added_bytes = REGISTRY_PREFIX_BYTES + indexes.len;
    writer_init(&out, arena, found.added_bytes + payload.len);
    writer_u8(&out, 0);
    writer_i32(&out, schema == NULL || str_is_null(indexes) ? 0 : schema->id);
    writer_raw(&out, indexes.ptr, indexes.len);
    writer_raw(&out, payload.ptr, payload.len);
    found.bytes = writer_output(&out);
    found.schema = decoder_find(decoder, found.bytes);
    return found;
}

/* Avro without a prefix may begin with a zero byte too. */
static bool decoder_has_likely_prefix(const struct decoder *decoder,
                                      struct str bytes)
{
    struct str payload = registry_payload(bytes);

    return registry_has_prefix(bytes) &&
           ((payload.len > 0 && payload.ptr[0] == '{') ||
            decoder_find(decoder, bytes) != NULL);
}

/* JSON can fit a binary schema by chance, but no encoder of that writes it. */
static bool decoder_is_json_with_names(struct str bytes)
{
    struct jsonscan scan = {.at = bytes.ptr, .end = bytes.ptr + bytes.len};
    struct jsonscan_value value;

    return jsonscan_read(&scan, &value) && jsonscan_ends(&scan) &&
           value.kind >= JSONSCAN_OBJECT &&
           memchr(bytes.ptr, ':', bytes.len) != NULL;
}

/* Whether the bytes are not of the schema that their header names. */
static bool decoder_is_stale(const struct decoder_found *found, bool has_prefix)
{
    struct why why;

    if (found->schema == NULL) {
        return has_prefix;
    }
    return has_prefix
               ? decoder_check(found->schema, found->bytes, &why) != ERR_NONE
               : found->schema->type != REGISTRY_JSON &&
                     decoder_is_json_with_names(found->payload);
}

struct decoder_found decoder_identify(const struct decoder *decoder,
                                      const struct record *record,
                                      enum schema_part part,
                                      struct arena *arena)
{
    struct str bytes = schema_part_of(record, part);
    struct str header = str_is_null(bytes) || !schema_header_is_possible(record)
                            ? STR_NULL
                            : schema_header_find(record, part).value;

    if (!str_is_null(header)) {
        bool has_prefix = decoder_has_likely_prefix(decoder, bytes);
        struct decoder_found found =
            decoder_frame(decoder, header, bytes, arena);

        if (!decoder_is_stale(&found, has_prefix)) {
            return found;
        }
    }
    return (struct decoder_found){.schema = registry_has_prefix(bytes)
                                                ? decoder_find(decoder, bytes)
                                                : NULL,
                                  .bytes = bytes,
                                  .has_stale_header = !str_is_null(header),
                                  .payload = registry_payload(bytes)};
}

/* For Avro and Protobuf. out: NULL only checks the bytes. */
static enum err decoder_run(const struct registry_schema *schema,
                            struct str bytes, struct json_out *out,
                            struct why *why)
{
    const struct loaded_schema *loaded = schema_cache_load(schema);
    const struct protobuf_reader reader = {.value = bytes, .why = why};
    struct protobuf_found message;
    struct avro_cursor cursor;
    enum err err;

    if (loaded->fault != NULL) {
        return why_set(why, ERR_INVALID, "the schema cannot be loaded: %s",
                       loaded->fault);
    }
    if (schema->type == REGISTRY_AVRO) {
        err = avro_open_registered(loaded->avro, bytes, &cursor, why);
        if (!err && out != NULL) {
            avro_json_write(out, &cursor, loaded->avro);
        }
        return err;
    }
    err = protobuf_open(&reader, &loaded->protobuf, &message);
    if (!err && out != NULL) {
        protobuf_json_write(out, &message);
    }
    return err;
}

enum err decoder_check(const struct registry_schema *schema, struct str bytes,
                       struct why *why)
{
    struct str text = registry_payload(bytes);
    struct jsonscan scan = {.at = text.ptr, .end = text.ptr + text.len};
    struct jsonscan_value value;

    if (schema->type != REGISTRY_JSON) {
        return decoder_run(schema, bytes, NULL, why);
    }
    return jsonscan_read(&scan, &value) && jsonscan_ends(&scan) &&
                   text_is_utf8(text)
               ? ERR_NONE
               : why_set(why, ERR_INVALID, "not JSON in UTF-8");
}

/* json: zero, except for its origins and opaque_depth. */
static enum err decoder_print(const struct registry_schema *schema,
                              struct str bytes, struct arena *arena,
                              struct str *out, struct json_out *json,
                              struct why *why)
{
    enum err err;

    if (schema->type == REGISTRY_JSON) {
        err = decoder_check(schema, bytes, why);
        *out = err ? *out : registry_payload(bytes);
        return err;
    }
    json->bytes_max = MIN(DECODER_BASE_BYTES + DECODER_GROWTH_MAX * bytes.len,
                          (size_t)DECODER_BYTES_MAX);
    writer_init(&json->writer, arena, DECODER_FIRST_BYTES);
    err = decoder_run(schema, bytes, json, why);
    if (err) {
        return err;
    }
    if (json_out_is_full(json)) {
        return why_set(why, ERR_TOO_LARGE, "its JSON would be too large");
    }
    *out = writer_output(&json->writer);
    out->len--; /* the comma */
    json->marks.json = out->ptr;
    return ERR_NONE;
}

enum err decoder_json(const struct registry_schema *schema, struct str bytes,
                      struct arena *arena, struct str *out, struct why *why)
{
    return decoder_print(schema, bytes, arena, out, &(struct json_out){0}, why);
}

enum err decoder_json_marked(const struct registry_schema *schema,
                             struct str bytes, struct arena *arena,
                             struct str *out, struct json_marks *marks,
                             struct why *why)
{
    struct json_out json = {.marks.wants_times = marks->wants_times};
    enum err err = decoder_print(schema, bytes, arena, out, &json, why);

    *marks = json.marks;
    marks->count = err ? 0 : marks->count;
    return err;
}

enum err decoder_json_traced(const struct registry_schema *schema,
                             struct str bytes, struct arena *arena,
                             struct str *out, struct json_origins *origins,
                             struct why *why)
{
    struct json_out json = {.origins = origins};
    enum err err = decoder_print(schema, bytes, arena, out, &json, why);

    if (err && origins != NULL) {
        *origins = (struct json_origins){0};
    }
    return err;
}

enum err decoder_json_opaque(const struct registry_schema *schema,
                             struct str bytes, int opaque_depth,
                             struct arena *arena, struct str *out,
                             struct why *why)
{
    struct json_out json = {.opaque_depth = opaque_depth};

    return decoder_print(schema, bytes, arena, out, &json, why);
}

struct str decoder_message(const struct registry_schema *schema,
                           struct str bytes)
{
    return schema->type == REGISTRY_PROTOBUF
               ? protobuf_find_message(bytes,
                                       &schema_cache_load(schema)->protobuf)
                     .type->name
               : STR_NULL;
}

/* Hashes the name of the value's type. 0: it has none, or does not fit. */
static uint64_t decoder_hash_type(const struct registry_schema *schema,
                                  struct str bytes)
{
    struct str name;
    struct why why;

    if (schema == NULL || decoder_check(schema, bytes, &why)) {
        return 0;
    }
    name = decoder_message(schema, bytes);
    if (schema->type == REGISTRY_AVRO) {
        struct avro_cursor cursor = {.rest = registry_payload(bytes)};

        name = avro_branch(&cursor, schema_cache_load(schema)->avro)->name;
    }
    return str_is_null(name) ? 0 : json_origins_hash(name);
}

/* Whether a whole value of the schema can have the type, among others. */
static bool decoder_offers_type(const struct registry_schema *schema,
                                uint64_t type)
{
    const struct loaded_schema *loaded =
        schema == NULL || schema->type == REGISTRY_JSON
            ? NULL
            : schema_cache_load(schema);
    const struct avro_type *avro;

    if (loaded == NULL || loaded->fault != NULL) {
        return false;
    }
    avro = loaded->avro;
    for (size_t i = 0; avro && avro->kind == AVRO_UNION && i < avro->count;
         i++) {
        if (avro_json_origin(avro->members[i].type) == type) {
            return true;
        }
    }
    return protobuf_write_find_origin(&loaded->protobuf, type) != NULL;
}

bool decoder_have_rival_types(const struct decoder *decoder, struct str a,
                              struct str b)
{
    uint64_t of_a = decoder_hash_type(decoder_find(decoder, a), a);
    uint64_t of_b = decoder_hash_type(decoder_find(decoder, b), b);

    return of_a != of_b &&
           (decoder_offers_type(decoder_find(decoder, a), of_b) ||
            decoder_offers_type(decoder_find(decoder, b), of_a));
}

struct str decoder_read(const struct decoder *decoder,
                        const struct record *record, enum schema_part part,
                        struct arena *arena)
{
    struct decoder_found found = decoder_identify(decoder, record, part, arena);
    struct str json = STR_NULL;
    struct why why;

    return found.schema == NULL || found.schema->type == REGISTRY_JSON ||
                   decoder_json(found.schema, found.bytes, arena, &json, &why)
               ? schema_part_of(record, part)
               : json;
}
