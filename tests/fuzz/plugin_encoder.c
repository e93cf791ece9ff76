/* plugin_encoder.c - fuzzes the encoder, with and without cells of CSV.
 *
 * The input is an Avro schema or a descriptor set, "|||", and JSON. A misfit
 * must have a reason, and the decoder must read all output. */
#include "base/must.h"
#include "metadata/model/registry_core.h"
#include "plugin/format/encoder.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

static void encode(const struct registry *registry, struct str json,
                   bool is_text)
{
    const struct encoder_options options = {.subject = STR_LIT("s"),
                                            .is_text = is_text};
    struct arena arena = {0};
    struct str bytes;
    struct why why;

    if (encoder_write(&(struct decoder){.registry = registry}, &options,
                      &(struct encoder_value){.json = json}, &arena, &bytes,
                      &why)) {
        must(why.text[0] >= 'a' && why.text[0] <= 'z');
    } else {
        must(!decoder_json(registry_find_schema(registry, 1), bytes, &arena,
                           &json, &why));
    }
    arena_reset(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    const uint8_t *bar = memmem(data, bytes, "|||", 3);
    struct registry_schema schema = {.id = 1};
    struct registry *registry;
    struct str json;

    if (bar == NULL) {
        return 0;
    }
    schema.type = data[0] == '\n' ? REGISTRY_PROTOBUF : REGISTRY_AVRO;
    schema.text = schema.form = schema.fingerprint =
        str_sub(data, (size_t)(bar - data));
    json = str_sub(bar + 3, bytes - schema.text.len - 3);
    registry = registry_draft(NULL);
    registry_put_schema(registry, &schema);
    registry_put_version(
        registry, &(struct registry_version){
                      .subject = STR_LIT("s"), .version = 1, .schema_id = 1});
    encode(registry, json, false);
    encode(registry, json, true);
    registry_unref(registry);
    return 0;
}
