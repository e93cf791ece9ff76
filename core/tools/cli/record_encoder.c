/* record_encoder.c - see record_encoder.h. */
#include "tools/cli/record_encoder.h"

#include "base/jsonscan.h"
#include "base/jsonwrite.h"
#include "base/memtext.h"
#include "metadata/model/registry_core.h"
#include "plugin/format/encoder.h"
#include "plugin/host/validator.h"

struct record_subject record_encoder_find(const struct decoder *decoder,
                                          struct str name, bool must_be_current)
{
    const struct registry *registry =
        decoder_resolve_subject(decoder, name, must_be_current);
    const struct registry_version first = {.subject = name};
    int32_t place = registry_seek(registry, REGISTRY_VERSIONS, &first);
    struct record_subject subject = {.name = name, .registry = registry};
    const struct registry_version *at;

    while ((at = registry_at(registry, REGISTRY_VERSIONS, place++)) != NULL &&
           str_eq(at->subject, name)) {
        if (!at->is_deleted) {
            subject.newest = registry_find_schema(registry, at->schema_id);
            subject.versions++;
        }
    }
    return subject;
}

enum err record_encoder_open(struct record_encoder *encoder,
                             const struct decoder *decoder, struct str topic,
                             struct input *input, struct arena *arena,
                             struct why *why)
{
    struct str name = arena_printf(arena, "%.*s-value", STR_ARG(topic));

    encoder->value = record_encoder_find(decoder, name, true);
    registry_ref(encoder->value.registry);
    if (encoder->value.newest == NULL && encoder->value.versions > 0) {
        return why_set(
            why, ERR_NOT_FOUND,
            "--encode: the id of \"%s\" has two meanings in this topic, "
            "because a mirror has copied it; " REGISTRY_CONFLICT_REMEDY,
            name.ptr);
    }
    if (encoder->value.newest == NULL) {
        return why_set(
            why, ERR_NOT_FOUND,
            "--encode: the subject \"%s\" does not exist; check the topic's "
            "name, or run `tidemark schema register %s FILE`",
            name.ptr, name.ptr);
    }
    encoder->key = record_encoder_find(
        decoder, arena_printf(arena, "%.*s-key", STR_ARG(topic)), true);
    registry_ref(encoder->key.registry);
    encoder->validator = validator_open();
    input->encodes_values = true;
    input->encodes_keys = encoder->key.newest != NULL;
    return ERR_NONE;
}

static bool record_is_json(struct str text, struct jsonscan_value *value)
{
    struct jsonscan scan = {.at = text.ptr, .end = text.ptr + text.len};

    return jsonscan_read(&scan, value) && jsonscan_ends(&scan);
}

static enum err record_write(struct record_encoder *encoder,
                             const struct record_subject *subject,
                             int32_t version, struct str json, struct str *out,
                             struct why *why)
{
    const struct encoder_options options = {
        .subject = subject->name,
        .version = version,
        .message = subject == &encoder->value ? encoder->message : STR_NULL,
        .is_text = encoder->is_text,
        .prepare = validator_prepare,
        .arg = encoder->validator};

    return encoder_write(&(struct decoder){.registry = subject->registry},
                         &options, &(struct encoder_value){.json = json},
                         &encoder->arena, out, why)
               ? ERR_INVALID
               : ERR_NONE;
}

/* The key 42 is a number if the schema allows that, and otherwise text. */
static enum err record_write_key(struct record_encoder *encoder,
                                 int32_t version, struct str key,
                                 struct str *out, struct why *why)
{
    struct jsonscan_value value;
    bool is_json = record_is_json(key, &value);
    struct memtext quoted;
    struct why ignored;
    struct json bare;
    enum err err;

    if (!text_is_utf8(key) || memchr(key.ptr, 0, key.len) != NULL) {
        return why_set(why, ERR_INVALID,
                       "it is binary; give it as text or JSON");
    }
    if (is_json) {
        err = record_write(encoder, &encoder->key, version, key, out, why);
        if (!err || value.kind >= JSONSCAN_TEXT) {
            return err;
        }
    }
    bare = jsonwrite_bare(memtext_open(&quoted));
    JSON_ADD(&bare, JSON_TEXT(NULL, key));
    err = record_write(encoder, &encoder->key, version, memtext_get(&quoted),
                       out, is_json ? &ignored : why);
    memtext_free(&quoted);
    return err;
}

enum err record_encoder_apply(struct record_encoder *encoder,
                              struct batch_record *record, struct why *why)
{
    struct jsonscan_value value;
    struct str key = record->key;

    arena_reset(&encoder->arena);
    if (encoder->key.newest != NULL && !str_is_null(key) &&
        record_write_key(encoder, encoder->key_version, key, &record->key,
                         why)) {
        if (record_write_key(encoder, 0, key, &record->key, why)) {
            return why_wrap(why, ERR_INVALID, "the key");
        }
        encoder->has_other_keys = true;
    }
    if (str_is_null(record->value) || (record_is_json(record->value, &value) &&
                                       value.kind == JSONSCAN_NULL)) {
        record->value = STR_NULL;
        return ERR_NONE;
    }
    return record_write(encoder, &encoder->value, 0, record->value,
                        &record->value, why);
}

void record_encoder_fini(struct record_encoder *encoder)
{
    validator_close(encoder->validator);
    registry_unref(encoder->value.registry);
    registry_unref(encoder->key.registry);
    arena_reset(&encoder->arena);
}
