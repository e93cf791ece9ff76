/* schema_fields.c - see schema_fields.h. */
#include "plugin/format/schema_fields.h"

#include "base/array.h"
#include "plugin/format/schema_cache.h"

enum { FIELDS_VISITS_MAX = 1000 }; /* types may refer to themselves */

struct fields_walk {
    const struct str *path;
    size_t depth;
    const struct jsontree *root;
    int visits;
    struct arena *arena;
    struct schema_fields found;
};

/* Takes a field at this level. Returns whether the path leads into it. */
static bool fields_take(struct fields_walk *walk, size_t level, struct str name)
{
    if (level < walk->depth) {
        return str_eq(name, walk->path[level]);
    }
    *ARRAY_PUSH_LEAN(walk->arena, walk->found.names, walk->found.count) =
        arena_str(walk->arena, name);
    return false;
}

static void fields_of_avro(struct fields_walk *walk, size_t level,
                           const struct avro_type *type)
{
    bool is_union = type->kind == AVRO_UNION;

    if (walk->visits++ > FIELDS_VISITS_MAX) {
        return;
    }
    if (type->kind == AVRO_ARRAY) {
        fields_of_avro(walk, level, type->item);
    }
    for (size_t i = 0;
         (is_union || type->kind == AVRO_RECORD) && i < type->count; i++) {
        if (is_union || fields_take(walk, level, type->members[i].name)) {
            fields_of_avro(walk, level + !is_union, type->members[i].type);
        }
    }
}

static void fields_of_protobuf(struct fields_walk *walk, size_t level,
                               const struct protobuf_type *type)
{
    if (type == NULL || type->is_enum || type->is_map_entry) {
        return;
    }
    for (size_t i = 0; i < type->count; i++) {
        if (fields_take(walk, level, type->fields[i].name)) {
            fields_of_protobuf(walk, level + 1, type->fields[i].type);
        }
    }
}

/* Follows a reference such as "#/$defs/address". */
static const struct jsontree *fields_resolve(struct fields_walk *walk,
                                             struct str reference)
{
    const struct jsontree *node = walk->root;

    for (const char *at = strchr(arena_str(walk->arena, reference).ptr, '/');
         at != NULL; at = strchr(at + 1, '/')) {
        struct str name = str_sub(at + 1, strcspn(at + 1, "/"));

        node = jsontree_member(node, arena_str(walk->arena, name).ptr);
    }
    return node;
}

static void fields_of_json(struct fields_walk *walk, size_t level,
                           const struct jsontree *node)
{
    static const char *const lists[] = {"allOf", "anyOf", "oneOf"};
    const struct jsontree *at;

    if (node->kind != JSONTREE_OBJECT || walk->visits++ > FIELDS_VISITS_MAX) {
        return;
    }
    for (at = jsontree_member(node, "properties")->first; at; at = at->next) {
        if (fields_take(walk, level, at->name)) {
            fields_of_json(walk, level + 1, at);
        }
    }
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        for (at = jsontree_member(node, lists[i])->first; at; at = at->next) {
            fields_of_json(walk, level, at);
        }
    }
    fields_of_json(walk, level, jsontree_member(node, "items"));
    at = jsontree_member(node, "$ref");
    if (at->text.len > 0 && at->text.ptr[0] == '#') {
        fields_of_json(walk, level, fields_resolve(walk, at->text));
    }
}

struct schema_fields schema_fields_at(const struct registry_schema *schema,
                                      const struct str *path, size_t depth,
                                      struct arena *arena)
{
    struct fields_walk walk = {.path = path, .depth = depth, .arena = arena};
    const struct loaded_schema *loaded;
    struct jsontree *root;
    struct why why;

    if (schema->type == REGISTRY_JSON) {
        if (jsontree_parse(schema->form, arena, &root, &why) == ERR_NONE) {
            walk.root = root;
            fields_of_json(&walk, 0, root);
        }
        return walk.found;
    }
    loaded = schema_cache_load(schema);
    if (loaded->fault == NULL && loaded->avro != NULL) {
        fields_of_avro(&walk, 0, loaded->avro);
    }
    for (size_t i = 0; loaded->fault == NULL && i < loaded->protobuf.count;
         i++) {
        fields_of_protobuf(&walk, 0, loaded->protobuf.messages[i]);
    }
    return walk.found;
}

bool schema_fields_has(struct schema_fields fields, struct str name)
{
    for (size_t i = 0; i < fields.count; i++) {
        if (str_eq(fields.names[i], name)) {
            return true;
        }
    }
    return false;
}

/* Follows a path with indexes and keys. NULL: the message lacks it. */
static const struct logical_type *
fields_find_logical(const struct protobuf_type *type, struct str path)
{
    while (!str_is_null(path)) {
        const struct protobuf_field *field = NULL;
        struct str name = format_path_next(&path);

        for (size_t i = 0; type != NULL && i < type->count; i++) {
            field =
                str_eq(type->fields[i].name, name) ? &type->fields[i] : field;
        }
        if (field == NULL) {
            return NULL;
        }
        type =
            protobuf_is_map(field) ? field->type->fields[1].type : field->type;
        if (field->is_repeated && str_is_null(path)) {
            type = NULL;
        } else if (field->is_repeated) {
            (void)format_path_next_key(&path, false);
        }
    }
    return protobuf_logical(type);
}

const struct logical_type *
schema_fields_find_wrapper(const struct registry_schema *schema,
                           struct str path)
{
    const struct loaded_schema *loaded =
        schema->type == REGISTRY_PROTOBUF ? schema_cache_load(schema) : NULL;
    const struct logical_type *found = NULL;

    for (size_t i = 0; loaded && !loaded->fault && i < loaded->protobuf.count;
         i++) {
        const struct logical_type *own =
            fields_find_logical(loaded->protobuf.messages[i], path);

        if (own != NULL && own->part == NULL) {
            return NULL;
        }
        found = found == NULL ? own : found;
    }
    return found;
}
