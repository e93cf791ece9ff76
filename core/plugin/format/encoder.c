/* encoder.c - see encoder.h. */
#include "plugin/format/encoder.h"

#include "plugin/format/avro_write_core.h"
#include "plugin/format/protobuf_write_core.h"
#include "plugin/format/schema_cache.h"

enum {
    ENCODER_FIRST_BYTES = 256,
    /* A value that takes less work is within all limits of the decoder. */
    ENCODER_SMALL_WORK = 64 << 10,
};

struct encoder {
    const struct registry *registry;
    const struct encoder_options *options;
    struct encoder_value *value;
    struct encoding encoding;
};

/* Checks that readers can decode the output. */
static enum err encoder_read_back(const struct encoding *e,
                                  const struct registry_schema *schema)
{
    struct arena scratch = {0};
    struct str json = STR_NULL;
    enum err err = decoder_json(schema, writer_output(&e->writer), &scratch,
                                &json, e->why);

    arena_reset(&scratch);
    return err;
}

static enum err encoder_parse(struct encoder_value *value, struct arena *arena,
                              struct why *why)
{
    struct datum *datum = ARENA_NEW(arena, struct datum);
    enum err err = datum_parse(value->json, arena, datum, why);

    value->datum = err ? NULL : datum;
    return err;
}

static bool encoder_try_binary(struct encoder *encoder,
                               const struct registry_schema *schema)
{
    const struct loaded_schema *loaded =
        schema_cache_load_detailed(encoder->registry, schema);
    struct encoder_value *value = encoder->value;
    struct encoding *e = &encoder->encoding;
    size_t work = e->work;
    bool fits;

    if (loaded->fault != NULL) {
        return encoding_refuse(e, "the schema cannot be loaded: %s",
                               loaded->fault);
    }
    if (value->datum == NULL && encoder_parse(value, e->writer.arena, e->why)) {
        e->fatal = ERR_INVALID;
        return false;
    }
    fits = schema->type == REGISTRY_AVRO
               ? avro_write(e, loaded->avro, value->datum)
               : protobuf_write(e, &loaded->protobuf, encoder->options->message,
                                value->datum);
    if (fits && e->work - work > ENCODER_SMALL_WORK &&
        encoder_read_back(e, schema)) {
        e->fatal = why_wrap(e->why, ERR_TOO_LARGE,
                            "readers could not decode the value");
        return false;
    }
    return fits;
}

static bool encoder_try(struct encoder *encoder,
                        const struct registry_schema *schema)
{
    const struct encoder_options *options = encoder->options;
    struct encoder_value *value = encoder->value;
    struct encoding *e = &encoder->encoding;
    enum err err = options->prepare == NULL
                       ? ERR_NONE
                       : options->prepare(options->arg, encoder->registry,
                                          schema, value, e->why);

    if (err) {
        e->fatal = err == ERR_INVALID ? ERR_NONE : err;
        return false;
    }
    e->writer.at = e->writer.start;
    writer_u8(&e->writer, 0);
    writer_i32(&e->writer, schema->id);
    if (schema->type != REGISTRY_JSON) {
        return encoder_try_binary(encoder, schema);
    }
    writer_raw(&e->writer, value->json.ptr, value->json.len);
    return encoding_spend(e, value->json.len) && !encoder_read_back(e, schema);
}

/* Moves `place` back to the next version that the options allow, or gives NULL.
 */
static const struct registry_version *
encoder_next_version(const struct encoder *encoder, int32_t *place)
{
    const struct encoder_options *options = encoder->options;
    const struct registry_version *version;

    while ((version = registry_at(encoder->registry, REGISTRY_VERSIONS,
                                  --*place)) != NULL &&
           str_eq(version->subject, options->subject) &&
           version->version >= options->version) {
        if (!version->is_deleted) {
            return version;
        }
    }
    return NULL;
}

static enum err encoder_refuse_subject(const struct encoder_options *options,
                                       struct why *why)
{
    return options->version == 0
               ? why_set(why, ERR_NOT_FOUND,
                         "subject \"%.*s\" has no schema; declare it under "
                         "`schemas` in config.lua, or use `tidemark schema "
                         "register`",
                         STR_ARG(options->subject))
               : why_set(why, ERR_NOT_FOUND,
                         "subject \"%.*s\" has no version %d; `tidemark schema "
                         "list` shows its latest one",
                         STR_ARG(options->subject), options->version);
}

/* Tries the versions from the newest one, whose misfit is the reason. */
static enum err encoder_try_versions(struct encoder *encoder, struct why *why)
{
    const struct encoder_options *options = encoder->options;
    const struct registry_version last = {
        .subject = options->subject,
        .version = options->version == 0 ? INT32_MAX : options->version};
    int32_t place =
        registry_seek(encoder->registry, REGISTRY_VERSIONS, &last) +
        (registry_find(encoder->registry, REGISTRY_VERSIONS, &last) != NULL);
    struct encoding *e = &encoder->encoding;
    const struct registry_version *version;
    enum err err = ERR_NONE;

    while (!e->fatal &&
           (version = encoder_next_version(encoder, &place)) != NULL) {
        const struct registry_schema *schema =
            registry_find_schema(encoder->registry, version->schema_id);

        e->is_quiet = err != ERR_NONE;
        if (schema == NULL) {
            continue;
        }
        if (encoder_try(encoder, schema)) {
            return ERR_NONE;
        }
        if (!err || e->fatal) {
            err = why_set(why, e->fatal ? e->fatal : ERR_INVALID,
                          "%s (subject \"%.*s\", version %d)", e->why->text,
                          STR_ARG(version->subject), version->version);
        }
    }
    return err ? err : encoder_refuse_subject(options, why);
}

enum err encoder_write(const struct decoder *schemas,
                       const struct encoder_options *options,
                       struct encoder_value *value, struct arena *arena,
                       struct str *out, struct why *why)
{
    struct why reason;
    struct encoder encoder = {
        .registry = decoder_resolve_subject(schemas, options->subject, false),
        .options = options,
        .value = value,
        .encoding = {.is_text = options->is_text, .why = &reason}};
    int64_t revision = registry_revision(encoder.registry);
    enum err err;

    writer_init(&encoder.encoding.writer, arena, ENCODER_FIRST_BYTES);
    err = encoder_try_versions(&encoder, why);
    /* Outside the broker, the known versions may be out of date. */
    if (err && !encoder.encoding.fatal) {
        encoder.registry =
            decoder_resolve_subject(schemas, options->subject, true);
        if (registry_revision(encoder.registry) != revision) {
            err = encoder_try_versions(&encoder, why);
        }
    }
    *out = err ? STR_NULL : writer_output(&encoder.encoding.writer);
    return err;
}
