/* csv_field.c - see csv_field.h. */
#include "tools/topic/csv_field.h"

#include "base/csv.h"

/* Whether a field suits a column better than the best field so far. */
static bool field_is_better(struct str name, struct str column,
                            const struct csv_field *best)
{
    return str_eq(name, column) ||
           (str_is_null(best->name) && csv_is_same_title(name, column));
}

/* A union of different types takes its cells as text. */
static void field_allow(struct csv_field *field, enum csv_type type)
{
    field->type =
        field->type == CSV_UNTYPED || field->type == type ? type : CSV_TEXT;
}

static void field_allow_avro(struct csv_field *field,
                             const struct avro_type *type)
{
    if (type->kind == AVRO_NULL) {
        field->is_nullable = true;
    } else if (type->kind == AVRO_BOOLEAN) {
        field_allow(field, CSV_BOOL);
    } else if (type->kind <= AVRO_DOUBLE || type->logical == AVRO_DECIMAL) {
        const struct logical_type *logical = avro_logical_of(type);

        field->takes_fraction |=
            type->kind != AVRO_INT && type->kind != AVRO_LONG;
        field_allow(field, CSV_NUMBER);
        field->time = logical->unit_ns != 0 ? logical : field->time;
    } else if (type->kind == AVRO_RECORD || type->kind >= AVRO_ARRAY) {
        field_allow(field, CSV_NESTED);
        field->avro = type->kind == AVRO_RECORD ? type : field->avro;
        field->is_closed = true;
    } else {
        field_allow(field, CSV_TEXT);
    }
}

struct csv_field csv_field_of_avro(const struct avro_type *type)
{
    struct csv_field field = {.is_binary = true};

    if (type->kind != AVRO_UNION) {
        field_allow_avro(&field, type);
    }
    for (size_t i = 0; type->kind == AVRO_UNION && i < type->count; i++) {
        field_allow_avro(&field, type->members[i].type);
    }
    return field;
}

struct csv_field csv_field_of_protobuf(const struct protobuf_type *message)
{
    return (struct csv_field){.type = CSV_NESTED,
                              .is_binary = true,
                              .is_closed = true,
                              .is_nullable = true,
                              .protobuf = message};
}

/* in: has no parts. */
static void field_allow_scalar(struct csv_field *field,
                               const struct protobuf_field *in)
{
    bool is_text = in->kind == PROTOBUF_STRING || in->kind == PROTOBUF_BYTES ||
                   in->kind == PROTOBUF_ENUM;

    field->type = is_text                     ? CSV_TEXT
                  : in->kind == PROTOBUF_BOOL ? CSV_BOOL
                                              : CSV_NUMBER;
    field->takes_fraction =
        in->kind == PROTOBUF_FLOAT || in->kind == PROTOBUF_DOUBLE;
}

static struct csv_field field_of_protobuf(const struct protobuf_field *in)
{
    struct csv_field field = {.is_binary = true};

    if (!in->is_repeated && in->kind != PROTOBUF_MESSAGE) {
        field_allow_scalar(&field, in);
        return field;
    }
    field = csv_field_of_protobuf(in->is_repeated ? NULL : in->type);
    if (protobuf_is_decimal(field.protobuf)) {
        field.type = CSV_NUMBER;
        field.takes_fraction = true;
    } else if (protobuf_logical(field.protobuf)->kind == LOGICAL_WRAPPER &&
               in->type->count == 1) {
        field_allow_scalar(&field, in->type->fields);
        field.is_wrapped = true;
    }
    return field;
}

/* Whether a keyword's value is this word, or a list with it. */
static bool field_lists(const struct jsontree *value, struct str word)
{
    const struct jsontree *at = value->first;

    while (at != NULL && !str_eq(at->text, word)) {
        at = at->next;
    }
    return at != NULL || str_eq(value->text, word);
}

/* Whether the keyword's schema refuses some or all values. */
static bool field_limits(const struct jsontree *schema, const char *keyword)
{
    const struct jsontree *rule = jsontree_member(schema, keyword);

    return rule->kind == JSONTREE_BOOL ? rule->whole == 0 : rule->first != NULL;
}

static void field_allow_types(struct csv_field *field,
                              const struct jsontree *schema)
{
    static const struct {
        const char *word;
        enum csv_type type;
    } types[] = {{"string", CSV_TEXT},    {"number", CSV_NUMBER},
                 {"integer", CSV_NUMBER}, {"boolean", CSV_BOOL},
                 {"object", CSV_NESTED},  {"array", CSV_NESTED}};
    const struct jsontree *given = jsontree_member(schema, "type");
    const struct jsontree *choice = jsontree_member(schema, "enum")->first;

    for (size_t i = 0; i < ARRAY_COUNT(types); i++) {
        if (field_lists(given, str_of(types[i].word))) {
            field_allow(field, types[i].type);
        }
    }
    if (choice != NULL && choice->kind == JSONTREE_TEXT) {
        field_allow(field, CSV_TEXT);
    }
    if (jsontree_member(schema, "properties")->first != NULL) {
        field_allow(field, CSV_NESTED);
        field->json = schema;
    }
    field->takes_fraction |= field_lists(given, STR_LIT("number"));
    field->is_closed |= field_limits(schema, "additionalProperties") ||
                        field_limits(schema, "unevaluatedProperties");
    field->is_nullable |= field_lists(given, STR_LIT("null"));
}

/* Follows references and alternatives. They can form a cycle, so it looks at a
 * limited number of schemas. */
static struct csv_field field_of_json(const struct jsontree *schema,
                                      const struct jsontree *definitions)
{
    static const char *const lists[] = {"anyOf", "oneOf", "allOf"};
    const size_t prefix = strlen("#/$defs/");
    const struct jsontree *queue[FORMAT_DEPTH_MAX] = {schema};
    struct csv_field field = {.definitions = definitions};
    size_t count = 1;

    for (size_t i = 0; i < count; i++) {
        struct str ref = jsontree_member(queue[i], "$ref")->text;
        char name[16];

        field_allow_types(&field, queue[i]);
        if (ref.len > prefix && count < ARRAY_COUNT(queue) &&
            str_copy(str_sub(ref.ptr + prefix, ref.len - prefix), name,
                     sizeof(name))) {
            queue[count++] = jsontree_member(definitions, name);
        }
        for (size_t k = 0; k < ARRAY_COUNT(lists); k++) {
            const struct jsontree *at =
                jsontree_member(queue[i], lists[k])->first;

            for (; at != NULL && count < ARRAY_COUNT(queue); at = at->next) {
                queue[count++] = at;
            }
        }
    }
    return field;
}

struct csv_field csv_field_of_json(const struct jsontree *form)
{
    return field_of_json(form, jsontree_member(form, "$defs"));
}

struct csv_field csv_field_find(const struct csv_field *record, struct str name)
{
    const struct protobuf_type *message = record->protobuf;
    const struct avro_type *avro = record->avro;
    const struct jsontree *json = record->json;
    const struct jsontree *property =
        json == NULL ? NULL : jsontree_member(json, "properties")->first;
    struct csv_field best = {.is_binary = record->is_binary};

    for (size_t i = 0; avro != NULL && i < avro->count; i++) {
        if (field_is_better(avro->members[i].name, name, &best)) {
            best = csv_field_of_avro(avro->members[i].type);
            best.name = avro->members[i].name;
        }
    }
    for (size_t i = 0; message != NULL && i < message->count; i++) {
        if (field_is_better(message->fields[i].name, name, &best) ||
            (str_is_null(best.name) &&
             str_eq(message->fields[i].json_name, name))) {
            best = field_of_protobuf(&message->fields[i]);
            best.name = message->fields[i].name;
        }
    }
    for (; property != NULL; property = property->next) {
        if (field_is_better(property->name, name, &best)) {
            best = field_of_json(property, record->definitions);
            best.name = property->name;
            best.is_optional =
                !field_lists(jsontree_member(json, "required"), best.name);
        }
    }
    return best;
}
