/* avro_schema_core.c - reads an Avro schema.
 *
 * An invalid logical type is ignored, as the specification demands. */
#include "plugin/format/avro_schema_core.h"

#include "base/map.h"

enum { AVRO_UUID_BYTES = 16, AVRO_NAME_LISTS = 1024 };

static const char *const avro_kind_names[] = {
    [AVRO_NULL] = "null",     [AVRO_BOOLEAN] = "boolean",
    [AVRO_INT] = "int",       [AVRO_LONG] = "long",
    [AVRO_FLOAT] = "float",   [AVRO_DOUBLE] = "double",
    [AVRO_BYTES] = "bytes",   [AVRO_STRING] = "string",
    [AVRO_RECORD] = "record", [AVRO_ENUM] = "enum",
    [AVRO_FIXED] = "fixed",   [AVRO_ARRAY] = "array",
    [AVRO_MAP] = "map",
};

struct parser {
    const struct format_memory *memory;
    struct avro_type *named[AVRO_NAME_LISTS]; /* by the hash of the name */
    bool is_registered;
    int depth;
    bool has_place; /* why names a field */
    struct why *why;
};

/* These functions return NULL or false after an error. space: the namespace. */
static const struct avro_type *parse_type(struct parser *parser,
                                          const struct jsontree *json,
                                          struct str space);

static bool parse_refuse(const struct parser *parser, const char *reason)
{
    why_set(parser->why, ERR_INVALID, "%s", reason);
    return false;
}

/* Returns the kind with this name, or AVRO_UNION, which has none. */
static enum avro_kind parse_kind(struct str name)
{
    for (size_t i = 0; i < ARRAY_COUNT(avro_kind_names); i++) {
        if (str_eq(name, str_of(avro_kind_names[i]))) {
            return (enum avro_kind)i;
        }
    }
    return str_eq(name, STR_LIT("error")) ? AVRO_RECORD : AVRO_UNION;
}

/* Returns a member that is a string, or null. */
static struct str parse_text(const struct jsontree *json, const char *name)
{
    const struct jsontree *member = jsontree_member(json, name);

    return member->kind == JSONTREE_TEXT ? member->text : STR_NULL;
}

static struct avro_type *parse_new(const struct parser *parser,
                                   enum avro_kind kind)
{
    struct avro_type *type =
        parser->memory->take(parser->memory->arg, sizeof(*type));

    type->kind = kind;
    return type;
}

static struct str parse_full_name(const struct parser *parser, struct str name,
                                  struct str space)
{
    bool is_full = memchr(name.ptr, '.', name.len) != NULL;

    if (is_full && name.ptr[0] == '.') { /* in no namespace */
        name = str_sub(name.ptr + 1, name.len - 1);
    }
    return format_join(parser->memory, is_full ? STR_NULL : space, name);
}

static const struct avro_type *parse_find(const struct parser *parser,
                                          struct str name)
{
    const struct avro_type *type =
        parser->named[map_hash(name) % AVRO_NAME_LISTS];

    while (type != NULL && !str_eq(type->name, name)) {
        type = type->next;
    }
    return type;
}

/* Resolves the name of a primitive type, or of an earlier named type. */
static const struct avro_type *
parse_reference(const struct parser *parser, struct str name, struct str space)
{
    const struct avro_type *type;

    if (parse_kind(name) <= AVRO_STRING) {
        return parse_new(parser, parse_kind(name));
    }
    type = parse_find(parser, parse_full_name(parser, name, space));
    type = type != NULL ? type : parse_find(parser, name);
    if (type == NULL) {
        why_set(parser->why, ERR_INVALID,
                "unknown type \"%.*s\"; define a named type in the same "
                "schema, where it is first used",
                STR_ARG(name));
    }
    return type;
}

static struct str parse_space_of(struct str full_name)
{
    const char *dot = memrchr(full_name.ptr, '.', full_name.len);

    return str_sub(full_name.ptr,
                   dot == NULL ? 0 : (size_t)(dot - full_name.ptr));
}

/* Names the type, and sets the namespace for the types within it. */
static bool parse_name(struct parser *parser, const struct jsontree *json,
                       struct avro_type *type, struct str *space)
{
    struct str name = parse_text(json, "name");
    struct str own = parse_text(json, "namespace");
    struct avro_type **list;

    if (name.len == 0) {
        return parse_refuse(parser, "a record, enum or fixed needs a \"name\"");
    }
    type->name = parse_full_name(parser, name, str_is_null(own) ? *space : own);
    if (parse_find(parser, type->name) != NULL) {
        why_set(
            parser->why, ERR_INVALID,
            "\"%.*s\" is defined twice; write only its name the second time",
            STR_ARG(type->name));
        return false;
    }
    list = &parser->named[map_hash(type->name) % AVRO_NAME_LISTS];
    type->next = *list;
    *list = type;
    *space = parse_space_of(type->name);
    return true;
}

static bool parse_field(struct parser *parser, const struct jsontree *json,
                        struct avro_member *out, struct str space)
{
    struct str name =
        json->kind == JSONTREE_OBJECT ? parse_text(json, "name") : STR_NULL;

    if (name.len == 0) {
        return parse_refuse(parser, "each field needs a \"name\"");
    }
    out->name = format_join(parser->memory, STR_NULL, name);
    out->type = parse_type(parser, jsontree_member(json, "type"), space);
    if (out->type == NULL && !parser->has_place) {
        why_wrap(parser->why, ERR_INVALID, "field \"%.*s\"", STR_ARG(name));
        parser->has_place = true;
    }
    return out->type != NULL;
}

/* Whether the record's fields up to this one have different names. */
static bool parse_is_unique(const struct parser *parser,
                            const struct avro_type *type, size_t last)
{
    struct str name = type->members[last].name;

    for (size_t i = 0; type->kind == AVRO_RECORD && i < last; i++) {
        if (str_eq(type->members[i].name, name)) {
            why_set(parser->why, ERR_INVALID,
                    "two fields are named \"%.*s\"; rename one", STR_ARG(name));
            return false;
        }
    }
    return true;
}

static bool parse_member(struct parser *parser, const struct jsontree *json,
                         enum avro_kind kind, struct avro_member *out,
                         struct str space)
{
    if (kind == AVRO_RECORD) {
        return parse_field(parser, json, out, space);
    }
    if (kind == AVRO_UNION) {
        out->type = parse_type(parser, json, space);
        if (out->type != NULL && out->type->kind == AVRO_UNION) {
            return parse_refuse(parser, "a union cannot contain a union");
        }
        return out->type != NULL;
    }
    if (json->kind != JSONTREE_TEXT) {
        return parse_refuse(parser, "each symbol must be a string");
    }
    out->name = format_join(parser->memory, STR_NULL, json->text);
    return true;
}

/* Reads the fields, symbols or branches of the type. */
static bool parse_members(struct parser *parser, const struct jsontree *list,
                          struct avro_type *type, struct str space)
{
    /* An empty Lua table becomes {}. */
    bool is_empty = list->kind == JSONTREE_OBJECT && list->first == NULL;
    size_t i = 0;

    if (list->kind != JSONTREE_ARRAY && !is_empty) {
        return parse_refuse(parser,
                            type->kind == AVRO_RECORD
                                ? "a record needs a list of \"fields\""
                                : "an enum needs a list of \"symbols\"");
    }
    for (const struct jsontree *it = list->first; it != NULL; it = it->next) {
        type->count++;
    }
    type->members = parser->memory->take(
        parser->memory->arg, type->count * sizeof(type->members[0]));
    for (const struct jsontree *it = list->first; it != NULL; it = it->next) {
        if (!parse_member(parser, it, type->kind, &type->members[i], space) ||
            (!parser->is_registered && !parse_is_unique(parser, type, i))) {
            return false;
        }
        i++;
    }
    return true;
}

static bool parse_logical(const struct parser *parser,
                          const struct jsontree *json, struct avro_type *type)
{
    enum logical_kind kind =
        logical_types[logical_find_avro(parse_text(json, "logicalType"))].kind;
    int64_t precision = jsontree_number(json, "precision");
    int64_t scale = jsontree_member(json, "scale")->kind == JSONTREE_NULL
                        ? 0
                        : jsontree_number(json, "scale");

    if (kind == LOGICAL_UUID && type->count == AVRO_UUID_BYTES) {
        type->logical = AVRO_UUID;
    }
    if (kind != LOGICAL_DECIMAL || precision < 1 || scale < 0 ||
        scale > precision) {
        return true;
    }
    if (scale > AVRO_SCALE_MAX) {
        why_set(parser->why, ERR_INVALID, "a decimal's scale is at most %d",
                AVRO_SCALE_MAX);
        return false;
    }
    type->logical = AVRO_DECIMAL;
    type->scale = (int)scale;
    type->precision = (int)MIN(precision, INT32_MAX);
    return true;
}

/* Reads the attributes of a type whose kind is known. */
static bool parse_attributes(struct parser *parser, const struct jsontree *json,
                             struct avro_type *type, struct str space)
{
    const char *inner = type->kind == AVRO_RECORD  ? "fields"
                        : type->kind == AVRO_ENUM  ? "symbols"
                        : type->kind == AVRO_ARRAY ? "items"
                                                   : "values";

    switch (type->kind) {
    case AVRO_RECORD:
    case AVRO_ENUM:
        return parse_name(parser, json, type, &space) &&
               parse_members(parser, jsontree_member(json, inner), type, space);
    case AVRO_ARRAY:
    case AVRO_MAP:
        type->item = parse_type(parser, jsontree_member(json, inner), space);
        return type->item != NULL;
    case AVRO_FIXED:
        if (jsontree_number(json, "size") < 0) {
            return parse_refuse(parser, "a fixed needs a \"size\" in bytes");
        }
        type->count = (size_t)jsontree_number(json, "size");
        return parse_name(parser, json, type, &space) &&
               parse_logical(parser, json, type);
    case AVRO_BYTES:
        return parse_logical(parser, json, type);
    default:
        return true;
    }
}

static const struct avro_type *parse_object(struct parser *parser,
                                            const struct jsontree *json,
                                            struct str space)
{
    enum avro_kind kind = parse_kind(parse_text(json, "type"));
    struct avro_type *type;

    if (kind == AVRO_UNION) { /* "type" is a reference or a schema */
        return parse_type(parser, jsontree_member(json, "type"), space);
    }
    type = parse_new(parser, kind);
    return parse_attributes(parser, json, type, space) ? type : NULL;
}

static const struct avro_type *
parse_type(struct parser *parser, const struct jsontree *json, struct str space)
{
    const struct avro_type *type = NULL;

    if (++parser->depth > FORMAT_DEPTH_MAX) {
        parse_refuse(parser, "types are nested too deeply");
    } else if (json->kind == JSONTREE_TEXT) {
        type = parse_reference(parser, json->text, space);
    } else if (json->kind == JSONTREE_OBJECT) {
        type = parse_object(parser, json, space);
    } else if (json->kind == JSONTREE_ARRAY) {
        struct avro_type *choice = parse_new(parser, AVRO_UNION);

        type = parse_members(parser, json, choice, space) ? choice : NULL;
    } else {
        parse_refuse(parser, "a type is missing; write one such as \"string\" "
                             "under \"type\", \"items\" or \"values\"");
    }
    parser->depth--;
    return type;
}

/* --- details --- */

static void detail_field(const struct format_memory *memory,
                         const struct datum *json, struct avro_member *field)
{
    const struct datum *initial = datum_find(json, STR_LIT("default"));
    const struct datum *aliases = datum_member(json, "aliases");

    if (initial != NULL) {
        struct datum *copy = memory->take(memory->arg, sizeof(*copy));

        *copy = *initial;
        datum_detach(copy, memory);
        field->initial = copy;
    }
    field->aliases_count = aliases->count;
    field->aliases =
        memory->take(memory->arg, aliases->count * sizeof(struct str));
    for (size_t i = 0; i < aliases->count; i++) {
        field->aliases[i] =
            format_join(memory, STR_NULL, datum_text(&aliases->parts[i]));
    }
}

/* type: the loaded type at this place of the text. It is NULL in the parts of a
 * reference that the schema does not use. */
static void detail_type(const struct parser *parser, const struct datum *json,
                        const struct avro_type *type, struct str space);

/* For the fields of a record, or the branches of a union. */
static void detail_members(const struct parser *parser,
                           const struct datum *list, enum avro_kind kind,
                           const struct avro_type *type, struct str space)
{
    bool is_loaded =
        type != NULL && type->kind == kind && type->count == list->count;

    for (size_t i = 0; i < list->count; i++) {
        const struct datum *json = &list->parts[i];

        if (is_loaded && kind == AVRO_RECORD) {
            detail_field(parser->memory, json, &type->members[i]);
        }
        detail_type(parser,
                    kind == AVRO_RECORD ? datum_member(json, "type") : json,
                    is_loaded ? type->members[i].type : NULL, space);
    }
}

static void detail_type(const struct parser *parser, const struct datum *json,
                        const struct avro_type *type, struct str space)
{
    enum avro_kind kind = parse_kind(datum_text(datum_member(json, "type")));
    struct str logical = datum_text(datum_member(json, "logicalType"));
    struct str own = datum_text(datum_member(json, "namespace"));
    struct str name = datum_text(datum_member(json, "name"));

    if (kind >= AVRO_RECORD && kind <= AVRO_FIXED && name.len > 0) {
        name = parse_full_name(parser, name, str_is_null(own) ? space : own);
        space = parse_space_of(name);
        type = parse_find(parser, name);
    }
    if (type != NULL && type->kind == kind && !str_is_null(logical)) {
        ((struct avro_type *)(uintptr_t)type)->logical_id =
            logical_find_avro(logical);
    }
    if (json->kind == DATUM_ARRAY) {
        detail_members(parser, json, AVRO_UNION, type, space);
    } else if (kind == AVRO_RECORD) {
        detail_members(parser, datum_member(json, "fields"), kind, type, space);
    } else if (kind == AVRO_ARRAY || kind == AVRO_MAP) {
        detail_type(parser,
                    datum_member(json, kind == AVRO_MAP ? "values" : "items"),
                    type == NULL ? NULL : type->item, space);
    }
}

/* --- loading --- */

enum err avro_schema_load(const struct jsontree *json,
                          const struct format_memory *memory,
                          const struct avro_type **out, struct why *why)
{
    struct parser parser = {.memory = memory, .why = why};

    *out = parse_type(&parser, json, STR_NULL);
    return *out != NULL ? ERR_NONE : ERR_INVALID;
}

enum err avro_schema_load_registered(const struct jsontree *json,
                                     const struct datum *texts,
                                     size_t texts_count,
                                     const struct format_memory *memory,
                                     const struct avro_type **out,
                                     struct why *why)
{
    struct parser parser = {
        .memory = memory, .is_registered = true, .why = why};

    *out = parse_type(&parser, json, STR_NULL);
    for (size_t i = 0; *out != NULL && i < texts_count; i++) {
        detail_type(&parser, &texts[i], i == 0 ? *out : NULL, STR_NULL);
    }
    return *out != NULL ? ERR_NONE : ERR_INVALID;
}

struct str avro_schema_name_of(const struct avro_type *type)
{
    if (type->kind == AVRO_UNION) {
        return STR_LIT("union");
    }
    return str_is_null(type->name) ? str_of(avro_kind_names[type->kind])
                                   : type->name;
}
