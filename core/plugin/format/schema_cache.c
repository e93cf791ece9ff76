/* schema_cache.c - see schema_cache.h. A full cache is emptied as a whole. */
#include "plugin/format/schema_cache.h"

#include "base/map.h"
#include "base/must.h"
#include "plugin/format/schema_references.h"
#include <pthread.h>
#include <setjmp.h>

enum { CACHE_BYTES_MAX = 32 << 20, CACHE_SCHEMA_BYTES_MAX = 16 << 20 };

static _Thread_local struct {
    struct map by_id;
    struct arena arena;
} cache;
static pthread_key_t cache_key; /* empties the cache when its thread ends */

struct cache_loading {
    const struct registry *registry; /* NULL: without details */
    struct arena scratch;
    struct datum *texts;
    size_t texts_count;
    size_t bytes;
    jmp_buf too_large;
};

static void cache_empty(void *unused)
{
    (void)unused;
    map_fini(&cache.by_id);
    arena_reset(&cache.arena);
}

static void cache_make_key(void)
{
    must(pthread_key_create(&cache_key, cache_empty) == 0);
}

static void *cache_take(void *arg, size_t bytes)
{
    struct cache_loading *loading = arg;

    loading->bytes += bytes;
    if (loading->bytes > CACHE_SCHEMA_BYTES_MAX) {
        longjmp(loading->too_large, 1);
    }
    return arena_alloc(&cache.arena, bytes);
}

/* Parses the texts of an Avro schema and of its references. */
static enum err cache_parse_texts(struct cache_loading *loading,
                                  const struct registry_schema *schema,
                                  struct why *why)
{
    struct arena *scratch = &loading->scratch;
    struct schema_references references =
        schema_references_of(loading->registry, schema, scratch);
    enum err err;

    loading->texts_count = references.count + 1;
    loading->texts =
        arena_array(scratch, loading->texts_count, sizeof(struct datum));
    err = datum_parse(schema->text, scratch, &loading->texts[0], why);
    for (size_t i = 0; !err && i < references.count; i++) {
        schema = registry_find_schema(loading->registry,
                                      references.versions[i].schema_id);
        err = datum_parse(schema->text, scratch, &loading->texts[i + 1], why);
    }
    return err;
}

static enum err cache_parse(struct cache_loading *loading,
                            const struct registry_schema *schema,
                            struct loaded_schema *out, struct why *why)
{
    const struct format_memory memory = {cache_take, loading};
    struct jsontree *json;

    if (setjmp(loading->too_large) != 0) {
        return why_set(why, ERR_INVALID, "it needs more than %d MiB",
                       CACHE_SCHEMA_BYTES_MAX >> 20);
    }
    if (schema->type == REGISTRY_PROTOBUF) {
        return protobuf_schema_load_registered(
            arena_str(&cache.arena, schema->form), &memory, &out->protobuf,
            why);
    }
    if (jsontree_parse(schema->form, &loading->scratch, &json, why) ||
        (loading->registry != NULL &&
         cache_parse_texts(loading, schema, why))) {
        return ERR_INVALID;
    }
    return avro_schema_load_registered(
        json, loading->texts, loading->texts_count, &memory, &out->avro, why);
}

static const struct loaded_schema *
cache_add(const struct registry *registry, const struct registry_schema *schema)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct cache_loading loading = {.registry = registry};
    struct loaded_schema *loaded;
    struct why why;

    must(pthread_once(&once, cache_make_key) == 0);
    must(pthread_setspecific(cache_key, &cache) == 0);
    if (arena_used_bytes(&cache.arena) > CACHE_BYTES_MAX) {
        cache_empty(NULL);
    }
    loaded = ARENA_NEW(&cache.arena, struct loaded_schema);
    loaded->fingerprint = arena_str(&cache.arena, schema->fingerprint);
    loaded->has_details = registry != NULL || schema->type != REGISTRY_AVRO;
    if (cache_parse(&loading, schema, loaded, &why)) {
        loaded->fault = arena_str(&cache.arena, str_of(why.text)).ptr;
    }
    arena_reset(&loading.scratch);
    map_put(&cache.by_id, str_sub(&schema->id, sizeof(schema->id)), loaded);
    return loaded;
}

const struct loaded_schema *
schema_cache_find(const struct registry_schema *schema)
{
    const struct loaded_schema *loaded =
        map_find(&cache.by_id, str_sub(&schema->id, sizeof(schema->id)));

    /* The ids of a plan are only provisional. */
    return loaded != NULL && str_eq(loaded->fingerprint, schema->fingerprint)
               ? loaded
               : NULL;
}

const struct loaded_schema *
schema_cache_load(const struct registry_schema *schema)
{
    const struct loaded_schema *loaded = schema_cache_find(schema);
    /* A fault in the details does not prevent decoding. */
    bool may_decode =
        loaded != NULL && (loaded->fault == NULL || !loaded->has_details ||
                           schema->type != REGISTRY_AVRO);

    return may_decode ? loaded : cache_add(NULL, schema);
}

const struct loaded_schema *
schema_cache_load_detailed(const struct registry *registry,
                           const struct registry_schema *schema)
{
    const struct loaded_schema *loaded = schema_cache_find(schema);

    return loaded != NULL && loaded->has_details ? loaded
                                                 : cache_add(registry, schema);
}
