/* registry_decoder.c - the verb registry.decoder: all that another process
 * needs to decode or encode a topic's records. tools/client/schema_lookup.c
 * asks. Any user may read all schemas, so only the topic needs a right. */
#include "server/admin/live.h"

#include "base/array.h"
#include "base/base64.h"
#include "base/map.h"
#include "plugin/format/schema_references.h"
#include "server/api/api.h"

/* The versions of a subject can exceed a connection's buffer, so they are
 * listed first, and written as fast as the caller reads. */
struct decoder_answer {
    struct admin_call *call;
    const struct registry *registry;
    uint64_t mirror_key; /* the schemas in conflict with it are left out */
    bool is_for_writer;  /* it needs whole subjects, and references */
    struct registry_version *versions;
    size_t count;
    size_t next;
    struct map listed; /* those versions, by their addresses */
    struct map written_ids;
};

/* version: an item of the registry. */
static void decoder_list(struct decoder_answer *answer,
                         const struct registry_version *version)
{
    uintptr_t address = (uintptr_t)version;

    if (map_put(&answer->listed, str_sub(&address, sizeof(address)), answer) ==
        NULL) {
        *ARRAY_PUSH_LEAN(&answer->call->arena, answer->versions,
                         answer->count) = *version;
    }
}

/* Avro's form lacks defaults and aliases, so writers read all the texts. */
static void decoder_list_references(struct decoder_answer *answer,
                                    const struct registry_schema *schema)
{
    struct arena arena = {0};
    struct schema_references all =
        schema_references_of(answer->registry, schema, &arena);

    for (size_t i = 0; i < all.count; i++) {
        decoder_list(answer, registry_find(answer->registry, REGISTRY_VERSIONS,
                                           &all.versions[i]));
    }
    arena_reset(&arena);
}

static void decoder_list_subject(struct decoder_answer *answer,
                                 struct str subject)
{
    const struct registry *registry = answer->registry;
    const struct registry_version first = {.subject = subject};
    int32_t place = registry_seek(registry, REGISTRY_VERSIONS, &first);
    const struct registry_version *at;

    while ((at = registry_at(registry, REGISTRY_VERSIONS, place++)) != NULL &&
           str_eq(at->subject, subject)) {
        decoder_list(answer, at);
    }
}

/* An older command takes each row for a live version with this id. */
static void decoder_list_uses(struct decoder_answer *answer, int32_t id)
{
    const struct registry *registry = answer->registry;
    const struct registry_version first = {.schema_id = id};
    int32_t place = registry_seek(registry, REGISTRY_USES, &first);
    const struct registry_version *use;
    struct str last = STR_NULL;

    while ((use = registry_at(registry, REGISTRY_USES, place++)) != NULL &&
           use->schema_id == id) {
        if (answer->is_for_writer && !str_eq(use->subject, last)) {
            decoder_list_subject(answer, use->subject);
        } else if (!use->is_deleted) {
            decoder_list(answer, use);
        }
        last = use->subject;
    }
}

static void decoder_write_schema(struct decoder_answer *answer, int32_t id)
{
    const struct registry_schema *schema =
        registry_find_schema(answer->registry, id);

    if (schema == NULL ||
        registry_has_conflict(answer->registry, answer->mirror_key, id) ||
        map_put(&answer->written_ids, str_sub(&id, sizeof(id)), answer) !=
            NULL) {
        return;
    }
    ADMIN_ROW(answer->call, JSON_NUMBER("id", id),
              JSON_WORD("type", registry_type_name(schema->type)),
              JSON_TEXT("fingerprint", schema->fingerprint),
              JSON_TEXT("text", schema->text),
              JSON_TEXT("references", schema->references),
              JSON_BASE64("form_base64", schema->form));
    if (answer->is_for_writer && schema->type == REGISTRY_AVRO) {
        decoder_list_references(answer, schema);
    }
}

static bool decoder_write_next(struct admin_call *call)
{
    struct decoder_answer *answer = call->own;
    struct registry_version version;

    if (answer->next == answer->count) {
        return false;
    }
    version = answer->versions[answer->next++];
    decoder_write_schema(answer, version.schema_id);
    ADMIN_ROW(call, JSON_NUMBER("id", version.schema_id),
              JSON_TEXT("subject", version.subject),
              JSON_NUMBER("version", version.version),
              JSON_BOOL("deleted", version.is_deleted));
    return true;
}

static void decoder_end(struct admin_call *call)
{
    struct decoder_answer *answer = call->own;

    map_fini(&answer->listed);
    map_fini(&answer->written_ids);
    admin_done(call);
}

/* The id that the caller has asked for, by itself or by a guid; or 0. */
static int32_t decoder_find_id(struct admin_call *call,
                               const struct registry *registry)
{
    const struct jsontree *id = admin_member(call, "id");
    const struct registry_schema *schema;
    struct str guid = STR_NULL;

    if (id != NULL) {
        return id->whole == (int32_t)id->whole ? (int32_t)id->whole : 0;
    }
    if (!base64_read(admin_text(call, "guid_base64"), &call->arena, &guid)) {
        return 0;
    }
    schema = registry_find_guid(registry, guid);
    return schema == NULL ? 0 : schema->id;
}

void registry_decoder(struct admin_call *call)
{
    const struct jsontree *versions = admin_member(call, "versions");
    struct str subject = admin_text(call, "subject");
    struct str topic = admin_text(call, "topic");
    struct decoder_answer *answer =
        ARENA_NEW(&call->arena, struct decoder_answer);
    const struct registry *registry;
    struct decoder decoder;
    int32_t id;

    if (!admin_require_topic(call, ACL_DESCRIBE)) {
        return;
    }
    decoder = api_decoder(controller_image(call->options->controller), topic,
                          &call->arena);
    registry = decoder.registry;
    *answer = (struct decoder_answer){
        .call = call,
        .registry = registry,
        /* Another subject is for a value that goes to another topic. */
        .mirror_key =
            subject.len == 0 ||
                    str_eq(subject, arena_printf(&call->arena, "%.*s-value",
                                                 STR_ARG(topic)))
                ? decoder.mirror_key
                : 0,
        .is_for_writer =
            subject.len > 0 || (versions != NULL && versions->whole != 0)};
    ADMIN_ROW(call, JSON_NUMBER("revision", registry_revision(registry)),
              JSON_NUMBER("last_id", registry_last_id(registry)),
              JSON_BOOL("decodes", !decoder.is_off),
              JSON_BOOL("checks_subjects", str_eq(decoder.topic, topic)),
              JSON_BOOL("gives_subjects", true));
    id = decoder_find_id(call, registry);
    if (id > 0) {
        decoder_write_schema(answer, id);
        decoder_list_uses(answer, id);
    }
    if (subject.len > 0) {
        decoder_list_subject(answer, subject);
    }
    call->own = answer;
    admin_rows(call, decoder_write_next, decoder_end);
}
