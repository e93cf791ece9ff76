/* schema_references.c - see schema_references.h. */
#include "plugin/format/schema_references.h"

#include "base/array.h"
#include "base/jsontree.h"
#include "base/map.h"

/* Adds the schema's direct references. seen: by their addresses. */
static void references_add(struct schema_references *all, struct map *seen,
                           const struct registry *registry,
                           const struct registry_schema *schema,
                           struct arena *arena)
{
    struct jsontree *list;

    if (schema->references.len == 0 ||
        jsontree_parse(schema->references, arena, &list, NULL)) {
        return;
    }
    for (const struct jsontree *it = list->first; it != NULL; it = it->next) {
        const struct registry_version key = {
            .subject = jsontree_member(it, "subject")->text,
            .version = (int32_t)jsontree_number(it, "version")};
        const struct registry_version *found =
            registry_find(registry, REGISTRY_VERSIONS, &key);
        uintptr_t address = (uintptr_t)found;

        if (found != NULL &&
            registry_find_schema(registry, found->schema_id) != NULL &&
            map_put(seen, str_sub(&address, sizeof(address)), all) == NULL) {
            *ARRAY_PUSH_LEAN(arena, all->versions, all->count) = *found;
        }
    }
}

struct schema_references
schema_references_of(const struct registry *registry,
                     const struct registry_schema *schema, struct arena *arena)
{
    struct schema_references all = {0};
    struct map seen = {0};

    references_add(&all, &seen, registry, schema, arena);
    for (size_t i = 0; i < all.count; i++) {
        schema = registry_find_schema(registry, all.versions[i].schema_id);
        references_add(&all, &seen, registry, schema, arena);
    }
    map_fini(&seen);
    return all;
}
