/* schema_lookup.c - see schema_lookup.h. server/admin/registry_decoder.c
 * answers. */
#include "tools/client/schema_lookup.h"

#include "metadata/model/registry_core.h"
#include "plugin/format/schema_cache.h"
#include "plugin/lua/watchdog.h"
#include "tools/client/ask.h"
#include "tools/client/client.h"
#include <poll.h>

enum { LOOKUP_RETRY_MS = 200, LOOKUP_QUESTIONS_MAX = 4096 };

struct lookup_answer {
    struct schema_lookup *lookup;
    int32_t id; /* the rows of an older broker lack it */
    struct arena arena;
};

static void lookup_forget(struct schema_lookup *lookup)
{
    registry_unref(lookup->known);
    lookup->known = NULL;
    map_fini(&lookup->asked_ids);
    map_fini(&lookup->asked_subjects);
}

static void lookup_take_head(struct schema_lookup *lookup,
                             const struct jsontree *row)
{
    int64_t revision = jsontree_number(row, "revision");

    if (lookup->known == NULL || revision != lookup->revision ||
        map_count(&lookup->asked_ids) + map_count(&lookup->asked_subjects) >
            LOOKUP_QUESTIONS_MAX) {
        lookup_forget(lookup);
        lookup->known = registry_draft(NULL);
    }
    lookup->known->revision = lookup->revision = revision;
    lookup->last_id = jsontree_number(row, "last_id");
    lookup->is_off = jsontree_member(row, "decodes")->whole == 0;
    lookup->checks_subjects =
        jsontree_member(row, "checks_subjects")->whole != 0;
    lookup->gives_subjects = jsontree_member(row, "gives_subjects")->whole != 0;
}

static void lookup_take_row(void *arg, const struct jsontree *row,
                            struct str text)
{
    struct lookup_answer *answer = arg;
    struct registry *known = answer->lookup->known;
    int32_t id = (int32_t)jsontree_number(row, "id");
    struct registry_schema schema = {.id = id < 0 ? answer->id : id};

    (void)text;
    if (known == NULL || jsontree_number(row, "revision") >= 0) {
        lookup_take_head(answer->lookup, row);
    } else if (!registry_type_of(jsontree_member(row, "type")->text,
                                 &schema.type)) {
        registry_put_version(
            known,
            &(struct registry_version){
                .subject = jsontree_member(row, "subject")->text,
                .version = (int32_t)jsontree_number(row, "version"),
                .schema_id = schema.id,
                .is_deleted = jsontree_member(row, "deleted")->whole != 0});
    } else if (registry_find_schema(known, schema.id) == NULL) {
        schema.fingerprint = jsontree_member(row, "fingerprint")->text;
        schema.text = jsontree_member(row, "text")->text;
        schema.references = jsontree_member(row, "references")->text;
        schema.form = jsontree_bytes(row, "form", &answer->arena);
        registry_put_schema(known, &schema);
    }
}

/* Learns the revision, and the schemas of the need, which may be empty. */
static void lookup_ask(struct schema_lookup *lookup, struct decoder_need need)
{
    struct lookup_answer answer = {.lookup = lookup, .id = need.id};
    struct str request = JSON_PRINT(
        &answer.arena, JSON_WORD("verb", "registry.decoder"),
        JSON_TEXT("topic", lookup->topic),
        JSON_IF(need.id > 0, JSON_NUMBER("id", need.id)),
        JSON_IF(need.guid.len > 0, JSON_BASE64("guid_base64", need.guid)),
        JSON_IF(need.with_versions, JSON_BOOL("versions", true)),
        JSON_IF(need.subject.len > 0, JSON_TEXT("subject", need.subject)));
    int64_t deadline_ms = client_now_ms() + CLIENT_FAILOVER_MS;
    enum err err;

    watchdog_pause();
    while ((err = ask(lookup->place, request, lookup_take_row, &answer,
                      &lookup->why)) == ERR_CLOSED &&
           lookup->revision > 0 && client_now_ms() < deadline_ms) {
        (void)poll(NULL, 0, LOOKUP_RETRY_MS);
    }
    watchdog_resume();
    if (lookup->is_required || lookup->revision > 0) {
        lookup->err = err;
    } else if (lookup->known == NULL) {
        lookup->has_given_up = true;
    }
    lookup->is_fresh = true;
    arena_reset(&answer.arena);
}

static const struct registry *lookup_find(struct schema_lookup *lookup,
                                          struct decoder_need need)
{
    const int32_t id_key[] = {need.id, need.with_versions};
    bool is_subject = need.subject.len > 0;
    struct str key = is_subject          ? need.subject
                     : need.guid.len > 0 ? need.guid
                                         : str_sub(id_key, sizeof(id_key));
    struct map *asked =
        is_subject ? &lookup->asked_subjects : &lookup->asked_ids;

    if (!lookup->err && !lookup->is_fresh) {
        lookup_ask(lookup, (struct decoder_need){0});
    }
    if (lookup->err || lookup->last_id < MAX(need.id, 1)) {
        return NULL;
    }
    if (is_subject && !lookup->gives_subjects) {
        lookup->err = why_set(&lookup->why, ERR_UNSUPPORTED,
                              "the broker is too old to give the versions of "
                              "a subject: upgrade it");
    } else if (map_find(asked, key) == NULL) {
        lookup_ask(lookup, need);
        map_put(asked, key, lookup);
    }
    return lookup->err ? NULL : lookup->known;
}

/* Waits until the broker knows all schemas of the cluster. */
static void lookup_sync(struct schema_lookup *lookup)
{
    enum err err;

    watchdog_pause();
    err = ask_sync(lookup->place, &lookup->why);
    watchdog_resume();
    lookup->err = lookup->syncs ? err : ERR_NONE;
    lookup->is_synced = true;
    lookup->is_fresh = false;
}

static bool lookup_can_ask(struct schema_lookup *lookup)
{
    if (lookup->find_place != NULL) {
        watchdog_pause();
        lookup->place = lookup->find_place(lookup->arg, &lookup->why);
        watchdog_resume();
        lookup->find_place = NULL;
        lookup->has_given_up = lookup->place == NULL;
        if (lookup->has_given_up && lookup->is_required) {
            lookup->err = ERR_NOT_FOUND;
        }
    }
    return lookup->place != NULL && !lookup->has_given_up;
}

static struct decoder lookup_resolve(void *arg, struct decoder_need need)
{
    struct schema_lookup *lookup = arg;
    const struct registry *registry;

    if ((need.id < 1 && need.guid.len + need.subject.len == 0) ||
        !lookup_can_ask(lookup)) {
        return (struct decoder){0};
    }
    if (lookup->fetches != NULL && *lookup->fetches != lookup->seen_fetches) {
        lookup->seen_fetches = *lookup->fetches;
        lookup->is_fresh = lookup->is_synced = false;
    }
    registry = lookup_find(lookup, need);
    if (!lookup->is_synced && !lookup->err && !lookup->has_given_up &&
        (need.must_be_current ||
         (lookup->syncs && need.subject.len == 0 &&
          registry_find_schema(registry, need.id) == NULL &&
          registry_find_guid(registry, need.guid) == NULL))) {
        lookup_sync(lookup);
        registry = lookup_find(lookup, need);
    }
    return (struct decoder){.registry = registry,
                            .is_off = lookup->is_off,
                            .topic = lookup->checks_subjects ? lookup->topic
                                                             : STR_NULL};
}

struct decoder schema_lookup_decoder(struct schema_lookup *lookup)
{
    return (struct decoder){.look_up = lookup_resolve, .arg = lookup};
}

/* Loads the times of an Avro schema, which may be declared in its references.
 * Returns the schema again, because a question may replace the registry. */
static const struct registry_schema *
lookup_load_times(struct schema_lookup *lookup,
                  const struct registry_schema *schema)
{
    const struct loaded_schema *loaded = schema_cache_find(schema);
    struct decoder_need need = {.id = schema->id,
                                .with_versions =
                                    schema->references.len > strlen("[]")};
    const struct registry *registry;

    if (loaded != NULL && loaded->has_details) {
        return schema;
    }
    registry = lookup_find(lookup, need);
    schema = registry_find_schema(registry, need.id);
    if (schema != NULL) {
        (void)schema_cache_load_detailed(registry, schema);
    }
    return schema;
}

static struct str lookup_json(struct schema_lookup *lookup,
                              const struct record *record,
                              enum schema_part part)
{
    struct str json = schema_part_of(record, part);
    struct why why;

    lookup->marks.count = 0;
    if (decoder_may_identify(record, part)) {
        struct decoder decoder = schema_lookup_decoder(lookup);
        struct decoder_found found =
            decoder_identify(&decoder, record, part, &lookup->arena);

        if (lookup->marks.wants_times && found.schema != NULL &&
            found.schema->type == REGISTRY_AVRO) {
            found.schema = lookup_load_times(lookup, found.schema);
        }
        if (found.schema != NULL) { /* an error leaves the bytes */
            (void)!decoder_json_marked(found.schema, found.bytes,
                                       &lookup->arena, &json, &lookup->marks,
                                       &why);
        }
    }
    return json;
}

struct record schema_lookup_decode(struct schema_lookup *lookup,
                                   const struct record *record)
{
    struct record decoded = *record;

    arena_reset(&lookup->arena);
    decoded.key = lookup_json(lookup, record, SCHEMA_KEY);
    lookup->key_marks = lookup->marks;
    decoded.value = lookup_json(lookup, record, SCHEMA_VALUE);
    return decoded;
}

enum err schema_lookup_check(const struct schema_lookup *lookup,
                             struct why *why)
{
    return lookup->err
               ? why_set(why, ERR_INVALID, "could not look up a schema: %s",
                         lookup->why.text)
               : ERR_NONE;
}

void schema_lookup_fini(struct schema_lookup *lookup)
{
    lookup_forget(lookup);
    arena_reset(&lookup->arena);
}
