/* registry_decoder.c - the verb registry.decoder: all that another process
 * needs to decode or encode a topic's records. tools/client/schema_lookup.c
 * asks. Any user may read all schemas, so only the topic needs a right. */
#include "server/admin/live.h"

#include "base/map.h"
#include "plugin/format/schema_references.h"
#include "server/api/api.h"

struct decoder_answer {
    struct admin_call *call;
    const struct registry *registry;
    struct map written_ids;
};

static void decoder_write_schema(struct decoder_answer *answer, int32_t id)
{
    const struct registry_schema *schema =
        registry_find_schema(answer->registry, id);

    if (schema != NULL && map_put(&answer->written_ids,
                                  str_sub(&id, sizeof(id)), answer) == NULL) {
        ADMIN_ROW(answer->call, JSON_NUMBER("id", id),
                  JSON_WORD("type", registry_type_name(schema->type)),
                  JSON_TEXT("fingerprint", schema->fingerprint),
                  JSON_TEXT("text", schema->text),
                  JSON_TEXT("references", schema->references),
                  JSON_BASE64("form_base64", schema->form));
    }
}

static void decoder_write_version(struct decoder_answer *answer,
                                  const struct registry_version *version)
{
    decoder_write_schema(answer, version->schema_id);
    ADMIN_ROW(answer->call, JSON_NUMBER("id", version->schema_id),
              JSON_TEXT("subject", version->subject),
              JSON_NUMBER("version", version->version),
              JSON_BOOL("deleted", version->is_deleted));
}

/* Avro's form lacks defaults and aliases, so writers read all the texts. */
static void decoder_write_references(struct decoder_answer *answer, int32_t id)
{
    const struct registry_schema *schema =
        registry_find_schema(answer->registry, id);
    struct schema_references all = {0};
    struct arena arena = {0};

    if (schema != NULL && schema->type == REGISTRY_AVRO) {
        all = schema_references_of(answer->registry, schema, &arena);
    }
    for (size_t i = 0; i < all.count; i++) {
        decoder_write_version(answer, &all.versions[i]);
    }
    arena_reset(&arena);
}

static void decoder_write_subject(struct decoder_answer *answer,
                                  struct str subject)
{
    const struct registry *registry = answer->registry;
    const struct registry_version first = {.subject = subject};
    int32_t place = registry_seek(registry, REGISTRY_VERSIONS, &first);
    const struct registry_version *at;

    while ((at = registry_at(registry, REGISTRY_VERSIONS, place++)) != NULL &&
           str_eq(at->subject, subject)) {
        decoder_write_version(answer, at);
        decoder_write_references(answer, at->schema_id);
    }
}

/* Older commands ask without versions, and take each row for one of this id. */
static void decoder_write_id(struct decoder_answer *answer, int32_t id,
                             bool with_versions)
{
    const struct registry *registry = answer->registry;
    const struct registry_version first = {.schema_id = id};
    int32_t place = registry_seek(registry, REGISTRY_USES, &first);
    const struct registry_version *use;
    struct str last = STR_NULL;

    decoder_write_schema(answer, id);
    while ((use = registry_at(registry, REGISTRY_USES, place++)) != NULL &&
           use->schema_id == id) {
        if (with_versions && !str_eq(use->subject, last)) {
            decoder_write_subject(answer, use->subject);
        } else if (!with_versions && !use->is_deleted) {
            decoder_write_version(answer, use);
        }
        last = use->subject;
    }
}

void registry_decoder(struct admin_call *call)
{
    const struct jsontree *id = admin_member(call, "id");
    const struct jsontree *versions = admin_member(call, "versions");
    struct decoder_answer answer = {.call = call};
    struct decoder decoder;

    if (!admin_require_topic(call, ACL_DESCRIBE)) {
        return;
    }
    decoder = api_decoder(controller_image(call->options->controller),
                          admin_text(call, "topic"), &call->arena);
    answer.registry = decoder.registry;
    ADMIN_ROW(call, JSON_NUMBER("revision", registry_revision(answer.registry)),
              JSON_NUMBER("last_id", answer.registry == NULL
                                         ? 0
                                         : answer.registry->last_id),
              JSON_BOOL("decodes", !decoder.is_off),
              JSON_BOOL("gives_subjects", true));
    if (id != NULL && id->whole == (int32_t)id->whole) {
        decoder_write_id(&answer, (int32_t)id->whole,
                         versions != NULL && versions->whole != 0);
    }
    if (admin_text(call, "subject").len > 0) {
        decoder_write_subject(&answer, admin_text(call, "subject"));
    }
    map_fini(&answer.written_ids);
    admin_done(call);
}
