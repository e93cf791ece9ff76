/* schema_lookup.c - see schema_lookup.h. server/admin/registry_decoder.c
 * answers. */
#include "tools/client/schema_lookup.h"

#include "metadata/model/registry_core.h"
#include "tools/client/ask.h"
#include "tools/client/client.h"
#include <poll.h>

enum { LOOKUP_RETRY_MS = 200, LOOKUP_IDS_MAX = 4096 };

struct lookup_answer {
    struct schema_lookup *lookup;
    int32_t id;
    struct registry *draft; /* NULL without an id */
    struct arena arena;
};

static void lookup_forget(struct schema_lookup *lookup)
{
    struct str key;
    void *registry;

    for (size_t at = 0; map_next(&lookup->by_id, &at, &key, &registry);) {
        registry_unref(registry);
    }
    map_fini(&lookup->by_id);
}

static void lookup_take_row(void *arg, const struct jsontree *row,
                            struct str text)
{
    struct lookup_answer *answer = arg;
    struct schema_lookup *lookup = answer->lookup;
    struct registry_schema schema = {.id = answer->id};
    int64_t revision = jsontree_number(row, "revision");

    (void)text;
    if (revision >= 0) {
        if (revision != lookup->revision ||
            map_count(&lookup->by_id) > LOOKUP_IDS_MAX) {
            lookup_forget(lookup);
        }
        lookup->has_answered = true;
        lookup->revision = revision;
        lookup->last_id = jsontree_number(row, "last_id");
        lookup->is_off = jsontree_member(row, "decodes")->whole == 0;
    } else if (answer->draft == NULL) {
        return;
    } else if (registry_type_of(jsontree_member(row, "type")->text,
                                &schema.type)) {
        schema.fingerprint = jsontree_member(row, "fingerprint")->text;
        schema.text = jsontree_member(row, "text")->text;
        schema.form = jsontree_bytes(row, "form", &answer->arena);
        registry_put_schema(answer->draft, &schema);
    } else {
        registry_put_version(
            answer->draft,
            &(struct registry_version){
                .subject = jsontree_member(row, "subject")->text,
                .version = (int32_t)jsontree_number(row, "version"),
                .schema_id = answer->id});
    }
}

/* Learns the revision. With a draft, also puts the id's schema into it. */
static void lookup_ask(struct schema_lookup *lookup, int32_t id,
                       struct registry *draft)
{
    struct lookup_answer answer = {.lookup = lookup, .id = id, .draft = draft};
    struct str request =
        JSON_PRINT(&answer.arena, JSON_WORD("verb", "registry.decoder"),
                   JSON_TEXT("topic", lookup->topic),
                   JSON_IF(draft != NULL, JSON_NUMBER("id", id)));
    int64_t deadline_ms = client_now_ms() + CLIENT_FAILOVER_MS;
    enum err err;

    while ((err = ask(lookup->place, request, lookup_take_row, &answer,
                      &lookup->why)) == ERR_CLOSED &&
           lookup->revision > 0 && client_now_ms() < deadline_ms) {
        (void)poll(NULL, 0, LOOKUP_RETRY_MS);
    }
    if (lookup->is_required || lookup->revision > 0) {
        lookup->err = err;
    } else if (!lookup->has_answered) {
        lookup->has_given_up = true;
    }
    lookup->is_fresh = true;
    arena_reset(&answer.arena);
}

static const struct registry *lookup_find(struct schema_lookup *lookup,
                                          int32_t id)
{
    struct str key = str_sub(&id, sizeof(id));
    struct registry *registry;

    if (!lookup->err && !lookup->is_fresh) {
        lookup_ask(lookup, id, NULL);
    }
    if (lookup->err || id > lookup->last_id) {
        return NULL;
    }
    registry = map_find(&lookup->by_id, key);
    if (registry == NULL) {
        registry = registry_draft(NULL);
        lookup_ask(lookup, id, registry);
        registry->revision = lookup->revision;
        map_put(&lookup->by_id, key, registry);
    }
    return registry;
}

static bool lookup_can_ask(struct schema_lookup *lookup)
{
    if (lookup->find_place != NULL) {
        lookup->place = lookup->find_place(lookup->arg, &lookup->why);
        lookup->find_place = NULL;
        lookup->has_given_up = lookup->place == NULL;
        if (lookup->has_given_up && lookup->is_required) {
            lookup->err = ERR_NOT_FOUND;
        }
    }
    return lookup->place != NULL && !lookup->has_given_up;
}

static struct decoder lookup_resolve(void *arg, int32_t id)
{
    struct schema_lookup *lookup = arg;
    const struct registry *registry;

    if (id < 1 || !lookup_can_ask(lookup)) {
        return (struct decoder){0};
    }
    if (lookup->fetches != NULL && *lookup->fetches != lookup->seen_fetches) {
        lookup->seen_fetches = *lookup->fetches;
        lookup->is_fresh = lookup->is_synced = false;
    }
    registry = lookup_find(lookup, id);
    if (lookup->syncs && !lookup->is_synced && !lookup->err &&
        registry_find_schema(registry, id) == NULL) {
        lookup->err = ask_sync(lookup->place, &lookup->why);
        lookup->is_synced = true;
        lookup->is_fresh = false;
        registry = lookup_find(lookup, id);
    }
    return (struct decoder){.registry = registry, .is_off = lookup->is_off};
}

struct decoder schema_lookup_decoder(struct schema_lookup *lookup)
{
    return (struct decoder){.look_up = lookup_resolve, .arg = lookup};
}

static struct str lookup_json(struct schema_lookup *lookup, struct str bytes)
{
    struct decoder decoder = schema_lookup_decoder(lookup);
    const struct registry_schema *schema = decoder_find(&decoder, bytes);
    struct str json = STR_NULL;
    struct why why;

    return schema == NULL ||
                   decoder_json(schema, bytes, &lookup->arena, &json, &why)
               ? bytes
               : json;
}

struct record schema_lookup_decode(struct schema_lookup *lookup,
                                   const struct record *record)
{
    struct record decoded = *record;

    arena_reset(&lookup->arena);
    decoded.key = lookup_json(lookup, record->key);
    decoded.value = lookup_json(lookup, record->value);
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
