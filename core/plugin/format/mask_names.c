/* mask_names.c - see mask_names.h.
 *
 * A field's key is its name in Avro, and its number in Protobuf. For each step
 * of the path in turn, a walk over all versions collects the keys that the step
 * covers. A last walk finds the fields with these keys in the target. */
#include "plugin/format/mask_names.h"

#include "base/array.h"
#include "base/checksum.h"
#include "plugin/format/avro_mask_core.h"
#include "plugin/format/protobuf_mask_core.h"
#include "plugin/format/schema_cache.h"

enum {
    NAMES_PATHS_MAX = 4096,
    NAMES_VISITS_MAX = 100000,
    NAMES_LAYOUT_MIN = 3, /* fewer fields have equal types by chance */
};

/* How a version's message relates to the target's. The closest kind counts. */
enum names_likeness { NAMES_SAME, NAMES_MOVED, NAMES_RENAMED, NAMES_OTHER };

struct names_list {
    struct str *items;
    size_t count;
};

/* The findings about one step in all versions. */
struct names_cover {
    struct map keys; /* a set; a member of the step's oneof maps to the cover */
    bool is_oneof;   /* and the next step names one of its members */
    bool is_found;   /* as a field, or it may be a key of a map or Struct */
    struct arena_cleanup cleanup;
};

struct names_step {
    struct names_list names; /* the path's own name, then the target's */
    struct names_cover *cover;
    struct map links; /* Avro: by name, a names_list of its direct aliases */
};

struct names_field {
    struct str name;
    enum protobuf_kind kind;
    bool is_repeated;
};

/* A type that the first `level` steps lead to. */
struct names_visit {
    const void *type;
    size_t level;
    /* A hash of the steps that are Protobuf fields, and of the chosen members
     * of oneofs. Other routes lead to unrelated messages, whose numbers link
     * nothing. */
    uint64_t route;
};

struct names_search {
    const struct mask_target *target;
    const struct mask_rule *rule;
    struct names_step steps[FORMAT_DEPTH_MAX];
    size_t depth;
    size_t goal; /* the step that is collected; `depth` in the last walk */
    struct str message;     /* of the target */
    struct map messages;    /* the set of the full names in the target's file */
    struct map short_names; /* of these messages */
    struct map fields; /* of the target's message: names_field, by number */
    uint64_t messages_hash;
    bool has_compared_fields; /* so the covers hold only for this target */
    struct names_visit *todo;
    size_t todo_count;
    size_t todo_capacity;
    struct map visited;
    struct mask_names found;
    struct arena arena;
};

static void names_add(struct names_search *s, struct names_list *list,
                      struct str name)
{
    *ARRAY_PUSH_LEAN(&s->arena, list->items, list->count) =
        arena_str(&s->arena, name);
}

static void names_visit(struct names_search *s, const void *type, size_t level,
                        uint64_t route)
{
    struct names_visit visit = {type, level, route};
    const uint64_t key[] = {(uintptr_t)type, level, route};

    if (type != NULL && level <= s->goal && level < s->depth &&
        map_put(&s->visited, str_sub(key, sizeof(key)), s) == NULL) {
        *ARRAY_PUSH(&s->arena, s->todo, s->todo_count, s->todo_capacity) =
            visit;
    }
}

static void names_mark_found(struct names_search *s)
{
    if (s->goal < s->depth) {
        s->steps[s->goal].cover->is_found = true;
    }
}

/* The key of a map may contain dots, and so take several steps. */
static void names_visit_map(struct names_search *s, const void *item,
                            size_t level, uint64_t route)
{
    names_mark_found(s);
    while (++level < s->depth) {
        names_visit(s, item, level, route);
    }
}

/* Notes a field that a step covers, if this is the last walk. */
static void names_take(struct names_search *s, size_t level, struct str name,
                       struct str zero)
{
    struct names_list *names = &s->steps[level].names;
    bool is_new = names->count <= NAMES_PATHS_MAX;

    if (s->goal < s->depth) {
        return;
    }
    for (size_t i = 0; is_new && i < names->count; i++) {
        is_new = !str_eq(names->items[i], name);
    }
    if (is_new) {
        names_add(s, names, name);
    }
    if (level + 1 == s->depth && str_is_null(s->found.zero)) {
        s->found.is_field = true;
        s->found.zero = arena_str(&s->arena, zero);
    }
}

/* --- Avro --- */

static void names_link(struct names_search *s, struct str from, struct str to)
{
    struct map *links = &s->steps[s->goal].links;
    struct names_list *list = map_find(links, from);

    if (list == NULL) {
        list = ARENA_NEW(&s->arena, struct names_list);
        (void)map_put(links, from, list);
    }
    if (list->count == 0 || !str_eq(list->items[list->count - 1], to)) {
        names_add(s, list, to);
    }
}

/* Gives the step all names that a chain of aliases connects with its own. */
static void names_follow_links(struct names_search *s, struct names_step *step)
{
    struct names_list queue = {0};

    names_add(s, &queue, step->names.items[0]);
    for (size_t i = 0; i < queue.count; i++) {
        const struct names_list *next =
            map_remove(&step->links, queue.items[i]);

        (void)map_put(&step->cover->keys, queue.items[i], s);
        for (size_t j = 0; next != NULL && j < next->count; j++) {
            names_add(s, &queue, next->items[j]);
        }
    }
}

static void names_walk_avro(struct names_search *s,
                            const struct avro_type *type, size_t level)
{
    if (type->kind == AVRO_ARRAY) {
        names_visit(s, type->item, level, 0);
    } else if (type->kind == AVRO_MAP) {
        names_visit_map(s, type->item, level, 0);
    }
    for (size_t i = 0; type->kind == AVRO_UNION && i < type->count; i++) {
        names_visit(s, type->members[i].type, level, 0);
    }
    for (size_t i = 0; type->kind == AVRO_RECORD && i < type->count; i++) {
        const struct avro_member *field = &type->members[i];

        if (level == s->goal &&
            str_eq(field->name, s->steps[level].names.items[0])) {
            names_mark_found(s);
        }
        for (size_t j = 0; level == s->goal && j < field->aliases_count; j++) {
            names_link(s, field->name, field->aliases[j]);
            names_link(s, field->aliases[j], field->name);
        }
        if (level < s->goal &&
            map_find(&s->steps[level].cover->keys, field->name) != NULL) {
            names_take(s, level, field->name,
                       avro_mask_name_zero(field->type, s->rule));
            names_visit(s, field->type, level + 1, 0);
        }
    }
}

/* --- Protobuf --- */

static struct str names_number(const struct protobuf_field *field)
{
    return str_sub(&field->number, sizeof(field->number));
}

static bool names_is_called(const struct protobuf_field *field, struct str name)
{
    return str_eq(field->name, name) || str_eq(field->json_name, name) ||
           protobuf_schema_is_camel_case(field, name);
}

/* A number links fields on one route, and also in one message on any route. */
static void names_put_field(struct names_cover *cover,
                            const struct protobuf_type *type,
                            const struct protobuf_field *field, uint64_t route,
                            void *value)
{
    const uint64_t on_route[] = {route, field->number};
    const uint64_t in_type[] = {map_hash(type->name), field->number};

    (void)map_put(&cover->keys, str_sub(on_route, sizeof(on_route)), value);
    (void)map_put(&cover->keys, str_sub(in_type, sizeof(in_type)), value);
}

static const void *names_find_field(const struct names_cover *cover,
                                    const struct protobuf_type *type,
                                    const struct protobuf_field *field,
                                    uint64_t route)
{
    const uint64_t on_route[] = {route, field->number};
    const uint64_t in_type[] = {map_hash(type->name), field->number};
    const void *found =
        map_find(&cover->keys, str_sub(on_route, sizeof(on_route)));

    return found != NULL
               ? found
               : map_find(&cover->keys, str_sub(in_type, sizeof(in_type)));
}

/* Gives a field to the step `goal`, if the step names the field or its oneof.
 * As in a union of Avro, a path leads into each member of a oneof. */
static void names_collect_field(struct names_search *s,
                                const struct protobuf_type *type,
                                const struct protobuf_field *field,
                                uint64_t route)
{
    struct names_cover *cover = s->steps[s->goal].cover;
    struct str name = s->steps[s->goal].names.items[0];
    bool is_member = str_eq(field->oneof, name);
    bool is_last = s->goal + 1 == s->depth;

    if (is_member && !is_last) {
        cover->is_oneof |=
            names_is_called(field, s->steps[s->goal + 1].names.items[0]);
    }
    if (names_is_called(field, name) || (is_member && is_last)) {
        names_put_field(cover, type, field, route, s);
        cover->is_found = true;
    } else if (is_member &&
               names_find_field(cover, type, field, route) == NULL) {
        names_put_field(cover, type, field, route, cover);
    }
}

/* Whether a path that names a oneof at this level leads into its member. The
 * schema does not show the fields in a text, bytes or a wrapper, so these count
 * unless the path names another member. route: inside the member. */
static bool names_enters_member(const struct names_search *s,
                                const struct protobuf_field *member,
                                size_t level, uint64_t route)
{
    const struct protobuf_type *type = member->type;
    bool enters = level + 1 == s->goal; /* that step has no cover yet */

    if (member->kind != PROTOBUF_MESSAGE || protobuf_mask_is_wrapper(type)) {
        return !s->steps[level].cover->is_oneof &&
               protobuf_wire_of(member->kind) == PROTOBUF_WIRE_LEN;
    }
    for (size_t i = 0; !enters && i < type->count; i++) {
        enters = names_find_field(s->steps[level + 1].cover, type,
                                  &type->fields[i], route) != NULL;
    }
    return enters;
}

/* Follows a field that an earlier step than `goal` covers. */
static void names_enter_field(struct names_search *s,
                              const struct protobuf_field *field, size_t level,
                              uint64_t route, bool is_member)
{
    const uint64_t turn[] = {level, is_member ? field->number : 0};
    uint64_t inner = checksum_xxh64(str_sub(turn, sizeof(turn)), route);

    if (!is_member || names_enters_member(s, field, level, inner)) {
        names_take(s, level, field->name,
                   protobuf_mask_name_zero(field, s->rule));
        names_visit(s, field->type, level + 1, inner);
    }
}

static void names_walk_protobuf(struct names_search *s,
                                const struct protobuf_type *type, size_t level,
                                uint64_t route)
{
    const struct names_cover *cover = s->steps[level].cover;

    if (type->is_map_entry) {
        names_visit_map(s, type->fields[1].type, level, route);
        return;
    }
    if (protobuf_logical(type)->kind >= LOGICAL_STRUCT) {
        names_mark_found(s);
        s->found.has_struct |= s->goal == s->depth;
    }
    /* In "oneof.member", the first name is not a step in the value. */
    if (cover->is_oneof) {
        names_take(s, level, STR_NULL, STR_NULL);
        names_visit(s, type, level + 1, route);
    }
    for (size_t i = 0; !type->is_enum && i < type->count; i++) {
        const struct protobuf_field *field = &type->fields[i];
        const void *found;

        if (level == s->goal) {
            names_collect_field(s, type, field, route);
        } else if ((found = names_find_field(cover, type, field, route))) {
            names_enter_field(s, field, level, route, found == cover);
        }
    }
}

static struct str names_shorten(struct str name)
{
    struct str last = name;

    while (!str_is_null(name)) {
        last = format_path_next(&name);
    }
    return last;
}

static void names_list_messages(struct names_search *s,
                                const struct protobuf_scope *scope)
{
    for (size_t i = 0; i < scope->count; i++) {
        const struct protobuf_type *type = scope->messages[i];

        if (str_is_null(s->message)) {
            s->message = arena_str(&s->arena, type->name);
        }
        (void)map_put(&s->messages, type->name, s);
        s->messages_hash += map_hash(type->name);
        (void)map_put(&s->short_names, names_shorten(type->name), s);
        for (size_t j = 0; str_eq(type->name, s->message) && j < type->count;
             j++) {
            const struct protobuf_field *at = &type->fields[j];
            struct names_field *copy = ARENA_NEW(&s->arena, struct names_field);

            *copy = (struct names_field){arena_str(&s->arena, at->name),
                                         at->kind, at->is_repeated};
            (void)map_put(&s->fields, names_number(at), copy);
        }
        names_list_messages(s, &type->nested);
    }
}

/* A subject may also hold unrelated messages, whose numbers link nothing. A
 * renamed message keeps most names of its fields, or all their types. Messages
 * with only one type, such as strings, are too common to count. */
static bool names_may_be_renamed(const struct names_search *s,
                                 const struct protobuf_type *type)
{
    size_t same = 0;
    size_t shared = 0;
    size_t typed = 0;
    bool is_mixed = false;
    bool keeps_types;

    for (size_t i = 0; i < type->count; i++) {
        const struct protobuf_field *at = &type->fields[i];
        const struct names_field *own = map_find(&s->fields, names_number(at));

        if (own != NULL) {
            shared++;
            same += str_eq(own->name, at->name);
            typed +=
                own->kind == at->kind && own->is_repeated == at->is_repeated;
            is_mixed |= at->kind != type->fields[0].kind;
        }
    }
    keeps_types = is_mixed && typed >= NAMES_LAYOUT_MIN &&
                  typed == MIN(type->count, map_count(&s->fields));
    return !type->is_map_entry &&
           (keeps_types || shared - same <= MAX(same, (size_t)1)) &&
           map_find(&s->short_names, names_shorten(type->name)) == NULL;
}

static enum names_likeness names_compare(struct names_search *s,
                                         const struct protobuf_type *type)
{
    if (map_find(&s->messages, type->name) != NULL) {
        return str_eq(type->name, s->message) ? NAMES_SAME : NAMES_OTHER;
    }
    if (str_eq(names_shorten(type->name), names_shorten(s->message))) {
        return NAMES_MOVED;
    }
    s->has_compared_fields = true;
    return names_may_be_renamed(s, type) ? NAMES_RENAMED : NAMES_OTHER;
}

static void names_visit_messages(struct names_search *s,
                                 const struct protobuf_scope *scope,
                                 enum names_likeness wanted)
{
    for (size_t i = 0; i < scope->count; i++) {
        if (names_compare(s, scope->messages[i]) == wanted) {
            names_visit(s, scope->messages[i], 0, 0);
        }
        names_visit_messages(s, &scope->messages[i]->nested, wanted);
    }
}

/* --- both --- */

static enum err names_refuse(struct why *why)
{
    return why_set(why, ERR_INVALID,
                   "a path has too many meanings in the schema: hide a field "
                   "nearer to the top");
}

static enum err names_walk(struct names_search *s,
                           const struct registry_schema *schema,
                           struct why *why)
{
    const struct loaded_schema *loaded =
        schema_cache_load_detailed(s->target->registry, schema);

    if (loaded->fault != NULL) {
        return why_set(why, ERR_INVALID,
                       "schema id %d of its subject cannot be loaded: %s",
                       schema->id, loaded->fault);
    }
    if (schema->type == REGISTRY_AVRO) {
        names_visit(s, loaded->avro, 0, 0);
    }
    for (enum names_likeness i = 0; i < NAMES_OTHER && s->todo_count == 0;
         i++) {
        names_visit_messages(s, &loaded->protobuf, i);
    }
    while (s->todo_count > 0 && map_count(&s->visited) < NAMES_VISITS_MAX) {
        struct names_visit at = s->todo[--s->todo_count];

        if (schema->type == REGISTRY_AVRO) {
            names_walk_avro(s, at.type, at.level);
        } else {
            names_walk_protobuf(s, at.type, at.level, at.route);
        }
    }
    map_fini(&s->visited);
    return s->todo_count > 0 ? names_refuse(why) : ERR_NONE;
}

static enum err names_walk_subject(struct names_search *s, struct str subject,
                                   struct why *why)
{
    const struct registry *registry = s->target->registry;
    const struct registry_version first = {.subject = subject};
    int32_t place = registry_seek(registry, REGISTRY_VERSIONS, &first);
    const struct registry_version *at;

    while ((at = registry_at(registry, REGISTRY_VERSIONS, place++)) != NULL &&
           str_eq(at->subject, subject)) {
        const struct registry_schema *schema =
            registry_find_schema(registry, at->schema_id);

        if (schema != NULL && schema != s->target->schema &&
            schema->type == s->target->schema->type &&
            names_walk(s, schema, why)) {
            return ERR_INVALID;
        }
    }
    return ERR_NONE;
}

/* Collects the keys of the step `goal`. */
static enum err names_collect(struct names_search *s, struct why *why)
{
    const struct registry *registry = s->target->registry;
    const struct registry_version first = {.schema_id = s->target->schema->id};
    int32_t place = registry_seek(registry, REGISTRY_USES, &first);
    enum err err = names_walk(s, s->target->schema, why);
    const struct registry_version *use;

    while (!err &&
           (use = registry_at(registry, REGISTRY_USES, place++)) != NULL &&
           use->schema_id == first.schema_id) {
        err = names_walk_subject(s, use->subject, why);
    }
    if (s->target->schema->type == REGISTRY_AVRO) {
        names_follow_links(s, &s->steps[s->goal]);
    }
    return err;
}

/* All that the covers depend on. */
static struct str names_describe(struct names_search *s)
{
    const struct registry *registry = s->target->registry;
    const struct registry_version first = {.schema_id = s->target->schema->id};
    int32_t place = registry_seek(registry, REGISTRY_USES, &first);
    const struct registry_version *use;
    uint64_t subjects = 0;
    struct writer key;

    while ((use = registry_at(registry, REGISTRY_USES, place++)) != NULL &&
           use->schema_id == first.schema_id) {
        subjects += map_hash(use->subject);
    }
    writer_init(&key, &s->arena, 1);
    writer_i64(&key, registry->revision);
    writer_i64(&key, subjects == 0 ? first.schema_id : (int64_t)subjects);
    writer_i64(&key, (int64_t)s->messages_hash);
    writer_bytes(&key, true, true, s->message);
    writer_bytes(&key, true, true, s->rule->path);
    return writer_output(&key);
}

static void names_free_cover(struct arena_cleanup *cleanup)
{
    map_fini(&container_of(cleanup, struct names_cover, cleanup)->keys);
}

/* The versions of a subject share their covers. Otherwise a reader of all
 * versions would take quadratic time. */
static enum err names_cover_steps(struct names_search *s, struct arena *arena,
                                  struct why *why)
{
    const struct loaded_schema *loaded =
        schema_cache_load_detailed(s->target->registry, s->target->schema);
    struct map *shared = s->target->shared;
    struct names_cover *known;
    struct names_cover *covers;
    enum err err = ERR_NONE;
    struct str key;

    if (loaded->fault == NULL) {
        names_list_messages(s, &loaded->protobuf);
    }
    key = names_describe(s);
    known = shared == NULL ? NULL : map_find(shared, key);
    covers = known ? known : arena_array(arena, s->depth, sizeof(*covers));
    for (; !err && s->goal < s->depth; s->goal++) {
        s->steps[s->goal].cover = &covers[s->goal];
        if (known == NULL) {
            covers[s->goal].cleanup.run = names_free_cover;
            arena_on_reset(arena, &covers[s->goal].cleanup);
            err = names_collect(s, why);
        }
    }
    if (!err && shared != NULL && !s->has_compared_fields) {
        (void)map_put(shared, key, covers);
    }
    return err;
}

/* Makes a path of each combination of the steps' names. */
static enum err names_combine(struct names_search *s, struct arena *arena,
                              struct why *why)
{
    struct str *paths;
    size_t count = 1;

    for (size_t level = 0; level < s->depth; level++) {
        count *= s->steps[level].names.count;
        if (count > NAMES_PATHS_MAX) {
            return names_refuse(why);
        }
    }
    s->found.paths = paths = arena_array(arena, count, sizeof(*paths));
    s->found.count = count;
    for (size_t i = 0; i < count; i++) {
        struct writer path;

        writer_init(&path, arena, s->rule->path.len + 1);
        for (size_t level = 0, left = i; level < s->depth; level++) {
            const struct names_list *names = &s->steps[level].names;
            struct str name = names->items[left % names->count];

            writer_raw(&path, name.ptr, name.len);
            writer_raw(&path, ".", !str_is_null(name) && level + 1 < s->depth);
            left /= names->count;
        }
        paths[i] = writer_output(&path);
    }
    return ERR_NONE;
}

enum err mask_names_find(const struct mask_target *target,
                         const struct mask_rule *rule, struct arena *arena,
                         struct mask_names *out, struct why *why)
{
    struct names_search s = {
        .target = target, .rule = rule, .message = target->message};
    struct str path = rule->path;
    enum err err = format_path_begin(&path, why);

    while (!err && !str_is_null(path)) {
        names_add(&s, &s.steps[s.depth++].names, format_path_next(&path));
    }
    err = err ? err : names_cover_steps(&s, arena, why);
    err = err ? err : names_walk(&s, target->schema, why);
    err = err ? err : names_combine(&s, arena, why);
    *out = s.found;
    out->is_unknown = !err && s.depth > 0 && !out->is_field &&
                      !s.steps[s.depth - 1].cover->is_found;
    out->zero = arena_str(arena, out->zero);
    for (size_t i = 0; i < s.depth; i++) {
        map_fini(&s.steps[i].links);
    }
    map_fini(&s.messages);
    map_fini(&s.short_names);
    map_fini(&s.fields);
    arena_reset(&s.arena);
    return err;
}
