/* encoder.c - see encoder.h. */
#include "plugin/format/encoder.h"

#include "plugin/format/avro_write_core.h"
#include "plugin/format/json_origins.h"
#include "plugin/format/protobuf_write_core.h"
#include "plugin/format/schema_cache.h"

enum {
    ENCODER_FIRST_BYTES = 256,
    /* A value that takes less work is within all limits of the decoder. */
    ENCODER_SMALL_WORK = 64 << 10,
    ENCODER_CHOICES = 61,
};

struct encoder {
    const struct registry *registry;
    const struct encoder_options *options;
    struct encoder_value *value;
    struct str message; /* null until a Protobuf version is tried */
    bool has_protobuf;  /* among the versions that were tried */
    struct encoding encoding;
};

/* Recent results of encoder_choose_message(), which reads all versions. */
static _Thread_local struct encoder_choice {
    uint64_t question;
    uint64_t message; /* the hash of its name */
} encoder_choices[ENCODER_CHOICES];

/* The place behind the newest version that the options allow. */
static int32_t encoder_seek_end(const struct encoder *encoder)
{
    const struct encoder_options *options = encoder->options;
    const struct registry_version last = {
        .subject = options->subject,
        .version = options->version == 0 ? INT32_MAX : options->version};

    return registry_seek(encoder->registry, REGISTRY_VERSIONS, &last) +
           (registry_find(encoder->registry, REGISTRY_VERSIONS, &last) != NULL);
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

static enum err encoder_prepare(const struct encoder *encoder,
                                const struct registry_schema *schema)
{
    const struct encoder_options *options = encoder->options;

    return options->prepare == NULL
               ? ERR_NONE
               : options->prepare(options->arg, encoder->registry, schema,
                                  encoder->value, encoder->encoding.why);
}

/* The messages of a Protobuf schema, until another schema is loaded. Other
 * schemas have none. schema: NULL is accepted. */
static struct protobuf_scope
encoder_load_file(const struct encoder *encoder,
                  const struct registry_schema *schema)
{
    const struct loaded_schema *loaded =
        schema == NULL || schema->type != REGISTRY_PROTOBUF ||
                encoder_prepare(encoder, schema)
            ? NULL
            : schema_cache_load(schema);

    return loaded == NULL || loaded->fault != NULL ? (struct protobuf_scope){0}
                                                   : loaded->protobuf;
}

/* Chooses one message for all versions: the origin, if any version has it, or
 * else as encoder_default_message(). */
static struct str encoder_choose_message(const struct encoder *encoder,
                                         const struct registry_schema *newest,
                                         uint64_t origin, struct arena *arena)
{
    int32_t place = encoder_seek_end(encoder);
    const struct registry_version *version;
    struct str chosen = STR_NULL;

    while ((version = encoder_next_version(encoder, &place)) != NULL) {
        struct protobuf_scope file = encoder_load_file(
            encoder,
            registry_find_schema(encoder->registry, version->schema_id));
        const struct protobuf_type *own =
            protobuf_write_find_origin(&file, origin);

        if (own != NULL) {
            return arena_str(arena, own->name);
        }
        if (file.count > 0 && !str_eq(file.messages[0]->name, chosen)) {
            struct str first = arena_str(arena, file.messages[0]->name);

            file = encoder_load_file(encoder, newest);
            chosen = protobuf_write_find(&file, first) != NULL ? first : chosen;
        }
    }
    return chosen;
}

/* The same, but quick if the thread has made this choice before. */
static struct str encoder_recall_message(const struct encoder *encoder,
                                         const struct registry_schema *newest,
                                         uint64_t origin, struct arena *arena)
{
    const uint64_t facts[] = {origin,
                              (uint64_t)registry_revision(encoder->registry),
                              (uint64_t)encoder->options->version,
                              json_origins_hash(newest->fingerprint)};
    uint64_t question =
        checksum_xxh64(encoder->options->subject,
                       checksum_xxh64(str_sub(facts, sizeof(facts)), 0));
    struct encoder_choice *choice =
        &encoder_choices[question % ENCODER_CHOICES];
    const struct protobuf_type *known = protobuf_write_find_origin(
        &schema_cache_load(newest)->protobuf,
        choice->question == question ? choice->message : 0);
    struct str name =
        known != NULL ? arena_str(arena, known->name)
                      : encoder_choose_message(encoder, newest, origin, arena);

    if (known == NULL && !str_is_null(name)) {
        *choice = (struct encoder_choice){question, json_origins_hash(name)};
    }
    return name;
}

struct str encoder_default_message(const struct registry *registry,
                                   struct str subject,
                                   const struct registry_schema *newest,
                                   struct arena *arena)
{
    const struct encoder_options options = {.subject = subject};
    const struct encoder encoder = {.registry = registry, .options = &options};

    return encoder_choose_message(&encoder, newest, 0, arena);
}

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
               : protobuf_write(e, &loaded->protobuf, encoder->message,
                                value->datum);
    if (e->fatal == ERR_INVALID) {
        e->fatal = ERR_NONE; /* an older union may leave no doubt */
    }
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
    struct encoder_value *value = encoder->value;
    struct encoding *e = &encoder->encoding;
    enum err err = encoder_prepare(encoder, schema);

    if (err) {
        e->fatal = err == ERR_INVALID ? ERR_NONE : err;
        return false;
    }
    encoder->has_protobuf |= schema->type == REGISTRY_PROTOBUF;
    if (schema->type == REGISTRY_PROTOBUF && str_is_null(encoder->message)) {
        encoder->message = encoder_recall_message(
            encoder, schema, value->datum == NULL ? 0 : value->datum->type,
            e->writer.arena);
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
static enum err encoder_try_form(struct encoder *encoder, struct why *why)
{
    const struct encoder_options *options = encoder->options;
    int32_t place = encoder_seek_end(encoder);
    struct encoding *e = &encoder->encoding;
    const struct registry_version *version;
    enum err err = ERR_NONE;

    encoder->message = options->message;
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

/* Protobuf's standard JSON comes second, so that a value goes to a version that
 * has its exact names and types. */
static enum err encoder_try_versions(struct encoder *encoder, struct why *why)
{
    struct encoding *e = &encoder->encoding;
    enum err err;

    e->form = ENCODING_DECODED;
    err = encoder_try_form(encoder, why);
    if (err && !e->fatal && encoder->has_protobuf) {
        e->form = ENCODING_STANDARD;
        err = encoder_try_form(encoder, why);
    }
    return err;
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
        .encoding = {.is_text = options->is_text,
                     .takes_any_time = options->takes_any_time,
                     .why = &reason}};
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
