/* masker.c - see masker.h. A full cache is emptied as a whole. */
#include "plugin/format/masker.h"

#include "base/array.h"
#include "base/registry.h"
#include "plugin/format/avro_mask_core.h"
#include "plugin/format/protobuf_mask_core.h"
#include "plugin/format/schema_cache.h"
#include <ctype.h>
#include <stdlib.h>

enum { MASKER_BYTES_MAX = 4 << 20, MASKER_SPARE_BYTES = 128 };

/* The rules of a job, for one type of values. */
struct masker_entry {
    int64_t revision;
    struct str fingerprint; /* the ids of a plan are only provisional */
    const char *fault;
    bool is_foreign;         /* the id seems to come from another registry */
    struct mask_path *paths; /* sorted */
    size_t count;
    struct mask_names names; /* of the last rule */
};

/* A checked value. It is valid until the thread loads another schema. */
struct masker_value {
    struct mask_target target;
    const struct avro_type *avro; /* NULL: it is Protobuf */
    struct avro_cursor cursor;
    struct protobuf_found message;
};

void masker_fini(struct masker *masker)
{
    map_fini(&masker->known);
    map_fini(&masker->shared);
    arena_reset(&masker->arena);
    masker->keys_bytes = 0;
}

static enum err masker_find_schema(const struct masker_job *job,
                                   struct mask_target *out, struct why *why)
{
    struct decoder known = decoder_resolve_versions(job->decoder, job->value);

    out->registry = known.registry;
    out->topic = job->is_of_any_topic ? STR_NULL : known.topic;
    out->schema = decoder_find(&known, job->value);
    if (out->schema != NULL && out->schema->type != REGISTRY_JSON) {
        return ERR_NONE;
    }
    return why_set(
        why, ERR_NOT_FOUND, "%s",
        known.is_off
            ? "the topic has tidemark.decode=false"
            : "the registry has no Avro or Protobuf schema with its id");
}

/* Whether the type's indexes can mean another message. Clients that share an id
 * may count any number of the maps before a nested message. */
static bool masker_is_ambiguous(const struct protobuf_type *type)
{
    for (; type->parent != NULL; type = type->parent) {
        const struct protobuf_scope *all = &type->parent->nested;
        const struct protobuf_type *last = all->messages[all->count - 1];
        size_t declared = last->normalized_index + !last->is_map_entry;

        if (declared > 1 && declared < all->count && type->index > 0 &&
            type != last) {
            return true;
        }
    }
    return false;
}

/* out: has its schema. */
static enum err masker_check(const struct masker_job *job,
                             struct masker_value *out, struct why *why)
{
    const struct protobuf_reader reader = {.value = job->value, .why = why};
    const struct registry_schema *schema = out->target.schema;
    const struct loaded_schema *loaded =
        job->is_hurried
            ? schema_cache_find(schema)
            : schema_cache_load_detailed(out->target.registry, schema);

    if (loaded == NULL || (job->is_hurried && !loaded->has_details)) {
        return ERR_BUSY;
    }
    if (loaded->fault != NULL) {
        return why_set(why, ERR_NOT_FOUND, "schema id %d cannot be loaded: %s",
                       schema->id, loaded->fault);
    }
    out->avro = loaded->avro;
    if (out->avro != NULL && out->avro->kind == AVRO_BYTES) {
        return why_set(why, ERR_NOT_FOUND, "schema id %d has only bytes",
                       schema->id);
    }
    if (out->avro != NULL
            ? avro_open_registered(out->avro, job->value, &out->cursor, why)
            : protobuf_open(&reader, &loaded->protobuf, &out->message)) {
        return why_set(why, ERR_NOT_FOUND, "it does not fit schema id %d",
                       schema->id);
    }
    if (out->avro == NULL &&
        out->message.entry.bytes.len > job->value.len - job->added_bytes) {
        return why_set(why, ERR_NOT_FOUND,
                       "its header names no message of schema id %d",
                       schema->id);
    }
    if (out->avro == NULL && masker_is_ambiguous(out->message.type)) {
        return why_set(why, ERR_NOT_FOUND,
                       "clients number the messages beside a map differently: "
                       "declare %.*s at the top level",
                       STR_ARG(out->message.type->name));
    }
    out->target.message = out->avro ? STR_NULL : out->message.type->name;
    return ERR_NONE;
}

/* Leaves out the texts, which a script may change for each record. */
static struct str masker_key(const struct masker_job *job,
                             const struct mask_target *target,
                             struct arena *arena)
{
    struct writer key;

    writer_init(&key, arena, MASKER_SPARE_BYTES);
    writer_i32(&key, target->schema->id);
    writer_bytes(&key, true, true, target->message);
    writer_bytes(&key, true, true, target->topic);
    for (size_t i = 0; i < job->count; i++) {
        writer_bytes(&key, true, true, job->rules[i].path);
        writer_bool(&key, str_is_null(job->rules[i].text));
    }
    return writer_output(&key);
}

static int masker_compare(const void *a, const void *b)
{
    return str_cmp(((const struct mask_path *)a)->path,
                   ((const struct mask_path *)b)->path);
}

/* Whether the subject is OTHER-value or OTHER-key. Copies such as dc1.orders
 * and orders-retry count as the topic orders. */
static bool masker_names_other_topic(struct str subject, struct str topic)
{
    const char *dash = memrchr(subject.ptr, '-', subject.len);
    size_t len = dash == NULL ? 0 : (size_t)(dash - subject.ptr);
    struct str suffix = str_sub(subject.ptr + len, subject.len - len);

    for (size_t at = 0; at + len <= topic.len; at++) {
        if (memcmp(topic.ptr + at, subject.ptr, len) == 0 &&
            (at == 0 || ispunct((unsigned char)topic.ptr[at - 1])) &&
            (at + len == topic.len ||
             ispunct((unsigned char)topic.ptr[at + len]))) {
            return false;
        }
    }
    return str_eq(suffix, STR_LIT("-value")) || str_eq(suffix, STR_LIT("-key"));
}

/* Whether all subjects of the schema belong to other topics. */
static bool masker_is_of_other_topics(const struct mask_target *target)
{
    const struct registry_version first = {.schema_id = target->schema->id};
    int32_t place = registry_seek(target->registry, REGISTRY_USES, &first);
    const struct registry_version *use;
    bool is_other = !str_is_null(target->topic);

    while (is_other &&
           (use = registry_at(target->registry, REGISTRY_USES, place++)) !=
               NULL &&
           use->schema_id == first.schema_id) {
        is_other = masker_names_other_topic(use->subject, target->topic);
    }
    return is_other;
}

static struct masker_entry *masker_translate(const struct masker_job *job,
                                             struct mask_target target,
                                             struct arena *arena)
{
    struct masker_entry *entry = ARENA_NEW(arena, struct masker_entry);
    bool is_unknown = job->count > 0;
    struct why why;

    entry->revision = target.registry->revision;
    entry->fingerprint = arena_str(arena, target.schema->fingerprint);
    target.message = arena_str(arena, target.message);
    for (size_t i = 0; i < job->count; i++) {
        if (arena_used_bytes(arena) > 2 * (size_t)MASKER_BYTES_MAX) {
            entry->fault = "the mask has too many paths";
            return entry;
        }
        if (mask_names_find(&target, &job->rules[i], arena, &entry->names,
                            &why)) {
            entry->fault = arena_str(arena, str_of(why.text)).ptr;
            return entry;
        }
        is_unknown &= entry->names.is_unknown;
        for (size_t j = 0; j < entry->names.count; j++) {
            *ARRAY_PUSH_LEAN(arena, entry->paths, entry->count) =
                (struct mask_path){entry->names.paths[j], i};
        }
    }
    entry->is_foreign = is_unknown && masker_is_of_other_topics(&target);
    if (entry->count > 1) {
        qsort(entry->paths, entry->count, sizeof(*entry->paths),
              masker_compare);
    }
    return entry;
}

/* Checks the value, and finds or makes its entry. */
static enum err masker_open(struct masker *masker, const struct masker_job *job,
                            struct arena *arena, struct masker_value *value,
                            struct masker_entry **out, struct why *why)
{
    const struct mask_target *target = &value->target;
    enum err err = masker_find_schema(job, &value->target, why);
    struct str key;

    err = err ? err : masker_check(job, value, why);
    if (err) {
        return err;
    }
    key = masker_key(job, target, arena);
    *out = map_find(&masker->known, key);
    if (*out == NULL || (*out)->revision != target->registry->revision ||
        !str_eq((*out)->fingerprint, target->schema->fingerprint)) {
        if (job->is_hurried) {
            return ERR_BUSY;
        }
        if (arena_used_bytes(&masker->arena) + masker->keys_bytes >
            MASKER_BYTES_MAX) {
            masker_fini(masker);
        }
        value->target.shared = &masker->shared;
        *out = masker_translate(job, *target, &masker->arena);
        (void)map_put(&masker->known, key, *out);
        masker->keys_bytes += key.len;
        /* The other versions may have pushed its schema out of the cache. */
        err = masker_check(job, value, why);
    }
    return (*out)->fault == NULL
               ? err
               : why_set(why, ERR_INVALID, "%s", (*out)->fault);
}

enum err masker_run(struct masker *masker, const struct masker_job *job,
                    struct arena *arena, struct str *out, struct why *why)
{
    struct mask mask = {.rules = job->rules, .bytes_max = job->bytes_max};
    struct masker_entry *entry = NULL;
    struct masker_value value = {0};
    struct mask_place top;
    enum err err = masker_open(masker, job, arena, &value, &entry, why);

    if (err) {
        return err;
    }
    if (entry->is_foreign) {
        return why_set(why, ERR_INVALID,
                       "schema id %d may be from another registry: here it "
                       "belongs to other topics, and has no hidden field. If "
                       "it is right, register it under %.*s-value",
                       value.target.schema->id, STR_ARG(value.target.topic));
    }
    top = (struct mask_place){.paths = entry->paths, .count = entry->count};
    writer_init(&mask.out, arena, job->value.len + MASKER_SPARE_BYTES);
    if (value.avro != NULL) {
        mask_copy(&mask, job->value.ptr, value.cursor.rest.ptr);
        avro_mask_write(&mask, &value.cursor, value.avro, top);
    } else {
        mask_copy(&mask, job->value.ptr, value.message.entry.bytes.ptr);
        protobuf_mask_write(&mask, &value.message, top);
    }
    if (!mask_has_room(&mask, 0)) {
        return why_set(why, ERR_INVALID, "%s", mask.fault);
    }
    *out = mask.is_changed ? writer_output(&mask.out) : job->value;
    *out = str_sub(out->ptr + job->added_bytes, out->len - job->added_bytes);
    return ERR_NONE;
}

struct mask_names masker_names(struct masker *masker,
                               const struct decoder *decoder, struct str value,
                               const struct mask_rule *rule)
{
    const struct masker_job job = {
        .decoder = decoder, .value = value, .rules = rule, .count = 1};
    struct masker_entry *entry = NULL;
    struct masker_value checked = {0};
    struct arena arena = {0};
    struct why why;
    bool is_known = registry_has_prefix(value) &&
                    !masker_open(masker, &job, &arena, &checked, &entry, &why);

    arena_reset(&arena);
    return is_known ? entry->names
                    : (struct mask_names){.paths = &rule->path, .count = 1};
}
