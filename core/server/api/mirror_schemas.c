/* mirror_schemas.c - see mirror_schemas.h. */
#include "server/api/mirror_schemas.h"

#include "base/array.h"
#include "metadata/model/registry_core.h"
#include "server/api/session.h"

/* The caller stores an answer with one command. */
enum { SCHEMAS_ANSWER_BYTES = 256 << 10 };

static void schemas_add(struct command_change_registry *out,
                        const struct registry_schema *s, struct arena *arena)
{
    *ARRAY_PUSH_LEAN(arena, out->schemas, out->schemas_count) =
        (struct command_change_registry_schema){s->id,          (int8_t)s->type,
                                                s->fingerprint, s->text,
                                                s->references,  s->form};
}

static void schemas_list_index(const struct registry *registry,
                               struct command_change_registry *out,
                               struct arena *arena)
{
    const struct registry_schema *schema;
    const struct registry_version *v;
    const struct registry_subject *s;
    const struct registry_conflict *c;

    for (int32_t i = 0;
         (schema = registry_at(registry, REGISTRY_SCHEMAS, i)) != NULL; i++) {
        schemas_add(out,
                    &(struct registry_schema){
                        schema->id, schema->type, schema->fingerprint,
                        .text = str_sub(schema->text.ptr, 0),
                        .references = schema->references},
                    arena);
    }
    for (int32_t i = 0; (v = registry_at(registry, REGISTRY_VERSIONS, i));
         i++) {
        *ARRAY_PUSH_LEAN(arena, out->versions, out->versions_count) =
            (struct command_change_registry_version){
                v->subject, v->version, v->schema_id,
                .is_deleted = v->is_deleted};
    }
    for (int32_t i = 0; (s = registry_at(registry, REGISTRY_SUBJECTS, i));
         i++) {
        *ARRAY_PUSH_LEAN(arena, out->subjects, out->subjects_count) =
            (struct command_change_registry_subject){
                s->name, s->compatibility, s->mode, .normalize = s->normalize};
    }
    for (int32_t i = 0; (c = registry_at(registry, REGISTRY_CONFLICTS, i));
         i++) {
        *ARRAY_PUSH_LEAN(arena, out->conflicts, out->conflicts_count) =
            (struct command_change_registry_conflict){c->id, c->mirror};
    }
}

static void schemas_list_texts(const struct registry *registry,
                               const struct describe_cluster_request *in,
                               struct command_change_registry *out,
                               struct arena *arena)
{
    size_t bytes = 0;

    for (int32_t i = 0;
         i < in->schema_ids_count && bytes < SCHEMAS_ANSWER_BYTES; i++) {
        const struct registry_schema *schema =
            registry_find(registry, REGISTRY_SCHEMAS,
                          &(struct registry_schema){.id = in->schema_ids[i]});

        if (schema != NULL) {
            schemas_add(out, schema, arena);
            bytes += sizeof(*schema) + schema->text.len +
                     schema->references.len + schema->form.len;
        }
    }
}

enum err mirror_schemas_read(struct api_request *r,
                             const struct describe_cluster_request *in,
                             struct str *out)
{
    const struct image *image = controller_image(r->api->options.controller);
    const struct registry *registry = image->registry;
    const struct principal *caller = api_principal(r);
    struct command answer = {
        .type = COMMAND_CHANGE_REGISTRY,
        .change_registry = {.revision = registry_revision(registry),
                            .last_id = registry_last_id(registry)}};

    *out = STR_LIT("");
    if (image->auth->mode == AUTH_MODE_ENFORCE && !caller->has_logged_in &&
        !caller->is_admin_socket) {
        return ERR_CLUSTER_AUTHORIZATION_FAILED;
    }
    if (in->schema_ids_count > 0) {
        schemas_list_texts(registry, in, &answer.change_registry, r->arena);
    } else if (in->known_revision != registry_revision(registry)) {
        schemas_list_index(registry, &answer.change_registry, r->arena);
    } else {
        return ERR_NONE;
    }
    return command_encode(&answer, STATE_SCHEMA_OF_STANDBYS, r->arena, out);
}
