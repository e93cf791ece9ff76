/* registry_decoder.c - the verb registry.decoder: all that another process
 * needs to decode a topic's records. tools/client/schema_lookup.c asks. */
#include "server/admin/live.h"

#include "server/api/api.h"

static void decoder_write_schema(struct admin_call *call,
                                 const struct registry *registry,
                                 const struct registry_schema *schema)
{
    const struct registry_version first = {.schema_id = schema->id};
    int32_t place = registry_seek(registry, REGISTRY_USES, &first);
    const struct registry_version *use;

    ADMIN_ROW(call, JSON_WORD("type", registry_type_name(schema->type)),
              JSON_TEXT("fingerprint", schema->fingerprint),
              JSON_TEXT("text", schema->text),
              JSON_BASE64("form_base64", schema->form));
    while ((use = registry_at(registry, REGISTRY_USES, place++)) != NULL &&
           use->schema_id == schema->id) {
        if (!use->is_deleted) {
            ADMIN_ROW(call, JSON_TEXT("subject", use->subject),
                      JSON_NUMBER("version", use->version));
        }
    }
}

void registry_decoder(struct admin_call *call)
{
    const struct jsontree *id = admin_member(call, "id");
    const struct registry_schema *schema = NULL;
    const struct registry *registry;
    struct decoder decoder;

    if (!admin_require_topic(call, ACL_DESCRIBE)) {
        return;
    }
    decoder = api_decoder(controller_image(call->options->controller),
                          admin_text(call, "topic"), &call->arena);
    registry = decoder.registry;
    ADMIN_ROW(call, JSON_NUMBER("revision", registry_revision(registry)),
              JSON_NUMBER("last_id", registry == NULL ? 0 : registry->last_id),
              JSON_BOOL("decodes", !decoder.is_off));
    if (id != NULL && id->whole == (int32_t)id->whole) {
        schema = registry_find_schema(registry, (int32_t)id->whole);
    }
    if (schema != NULL) {
        decoder_write_schema(call, registry, schema);
    }
    admin_done(call);
}
