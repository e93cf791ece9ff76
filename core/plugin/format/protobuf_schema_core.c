/* protobuf_schema_core.c - reads a descriptor set.
 *
 * The set is itself Protobuf. Its messages and enums are collected first, and
 * then each field is linked to its type by name. A type may be missing, because
 * protoc leaves out imported files by default. */
#include "plugin/format/protobuf_schema_core.h"

#include "plugin/format/protobuf_standard_core.h"
#include "plugin/format/protobuf_wire_core.h"
#include <stdlib.h>

/* Field numbers of descriptor.proto. */
enum {
    ANY_NAME = 1,
    SET_FILE = 1,
    FILE_PACKAGE = 2,
    FILE_MESSAGE = 4,
    FILE_ENUM = 5,
    FILE_OPTIONS = 8,
    FILE_SYNTAX = 12,
    FILE_OPTIONS_FEATURES = 50,
    TYPE_FIELD = 2, /* also the value of an enum */
    MESSAGE_NESTED = 3,
    MESSAGE_ENUM = 4,
    MESSAGE_OPTIONS = 7,
    MESSAGE_ONEOF = 8,
    MESSAGE_OPTIONS_MAP_ENTRY = 7,
    FIELD_NUMBER = 3,
    FIELD_LABEL = 4,
    FIELD_TYPE = 5,
    FIELD_TYPE_NAME = 6,
    FIELD_DEFAULT = 7,
    FIELD_OPTIONS = 8,
    FIELD_ONEOF = 9,
    FIELD_JSON_NAME = 10,
    FIELD_OPTIONS_PACKED = 2,
    FIELD_OPTIONS_FEATURES = 21,
    VALUE_NUMBER = 2,
    FEATURES_PRESENCE = 1,
    FEATURES_ENCODING = 5,
};

enum { LABEL_REQUIRED = 2, LABEL_REPEATED };
enum { PRESENCE_EXPLICIT = 1, PRESENCE_IMPLICIT, PRESENCE_REQUIRED };
enum { ENCODING_DELIMITED = 2 };

struct features {
    uint32_t presence;
    uint32_t encoding; /* of messages */
};

struct loader {
    const struct format_memory *memory;
    struct protobuf_type *types; /* the latest first */
    size_t count;
    uint32_t file;            /* counts the files so far */
    struct features features; /* of the current file */
    bool is_proto2;           /* the current file */
    bool is_damaged;
    bool is_registered;
    struct protobuf_scope top; /* of the current file */
};

/* Reads the next text or message with this number. */
static bool load_next(struct loader *loader, struct protobuf_scan *scan,
                      uint32_t number, struct str *out)
{
    struct protobuf_entry entry;

    while (protobuf_scan_next(scan, &entry)) {
        if (entry.number == number && entry.wire == PROTOBUF_WIRE_LEN) {
            *out = entry.bytes;
            return true;
        }
    }
    loader->is_damaged |= scan->fault != NULL;
    return false;
}

/* Returns the text or message with this number, or null. */
static struct str load_bytes(struct loader *loader, struct str message,
                             uint32_t number)
{
    struct str bytes = STR_NULL;

    load_next(loader, &(struct protobuf_scan){.rest = message}, number, &bytes);
    return bytes;
}

static struct str load_name(struct loader *loader, struct str message)
{
    struct str name = load_bytes(loader, message, ANY_NAME);

    loader->is_damaged |= name.len == 0;
    return name.len == 0 ? STR_LIT("") : name;
}

static uint32_t load_number(struct str message, uint32_t number,
                            uint32_t otherwise)
{
    struct protobuf_scan scan = {.rest = message};
    struct protobuf_entry entry;

    while (protobuf_scan_next(&scan, &entry)) {
        if (entry.number == number && entry.wire == PROTOBUF_WIRE_VARINT) {
            return (uint32_t)entry.bits;
        }
    }
    return otherwise;
}

static size_t load_count(struct loader *loader, struct str message,
                         uint32_t number)
{
    struct protobuf_scan scan = {.rest = message};
    struct str bytes;
    size_t count = 0;

    while (load_next(loader, &scan, number, &bytes)) {
        count++;
    }
    return count;
}

static void *load_array(const struct loader *loader, size_t count, size_t bytes)
{
    return loader->memory->take(loader->memory->arg, count * bytes);
}

/* Applies the features of an edition that the options have. */
static struct features load_features(struct loader *loader, struct str options,
                                     uint32_t number, struct features inherited)
{
    struct str own = load_bytes(loader, options, number);

    return (struct features){
        .presence = load_number(own, FEATURES_PRESENCE, inherited.presence),
        .encoding = load_number(own, FEATURES_ENCODING, inherited.encoding)};
}

static void load_field(struct loader *loader, struct str source,
                       struct protobuf_field *out)
{
    uint32_t kind = load_number(source, FIELD_TYPE, 0);
    uint32_t label = load_number(source, FIELD_LABEL, 0);
    struct str options = load_bytes(loader, source, FIELD_OPTIONS);
    struct features features = load_features(
        loader, options, FIELD_OPTIONS_FEATURES, loader->features);

    if ((kind == PROTOBUF_UNDEFINED && !loader->is_registered) ||
        kind > PROTOBUF_SINT64) {
        loader->is_damaged = true;
        return;
    }
    out->kind = kind == PROTOBUF_GROUP ? PROTOBUF_MESSAGE : kind;
    out->is_repeated = label == LABEL_REPEATED;
    out->is_required =
        label == LABEL_REQUIRED || features.presence == PRESENCE_REQUIRED;
    out->is_packed =
        load_number(options, FIELD_OPTIONS_PACKED, !loader->is_proto2) != 0;
    out->is_group =
        kind == PROTOBUF_GROUP || features.encoding == ENCODING_DELIMITED;
    out->json_name = load_bytes(loader, source, FIELD_JSON_NAME);
    out->initial = load_bytes(loader, source, FIELD_DEFAULT);
    out->has_presence =
        out->kind == PROTOBUF_MESSAGE || features.presence != PRESENCE_IMPLICIT;
    if (out->kind == PROTOBUF_MESSAGE || out->kind == PROTOBUF_ENUM ||
        out->kind == PROTOBUF_UNDEFINED) {
        struct str name = load_bytes(loader, source, FIELD_TYPE_NAME);
        size_t dot = name.len > 0 && name.ptr[0] == '.';

        loader->is_damaged |= name.len == 0;
        out->type_name =
            name.len == 0 ? name : str_sub(name.ptr + dot, name.len - dot);
    }
}

/* Gives the fields of a message, which are not sorted yet, their oneofs. */
static void load_oneofs(struct loader *loader, struct str source,
                        struct protobuf_type *type)
{
    size_t count = load_count(loader, source, MESSAGE_ONEOF);
    struct protobuf_scan scan = {.rest = source};
    struct str *names;
    struct str bytes;

    if (count == 0) {
        return;
    }
    loader->is_damaged |= count > UINT16_MAX;
    type->oneofs_count = (uint32_t)count;
    names = load_array(loader, count, sizeof(names[0]));
    for (size_t i = 0; load_next(loader, &scan, MESSAGE_ONEOF, &bytes); i++) {
        names[i] = load_name(loader, bytes);
    }
    scan = (struct protobuf_scan){.rest = source};
    for (size_t i = 0; load_next(loader, &scan, TYPE_FIELD, &bytes); i++) {
        uint32_t index = load_number(bytes, FIELD_ONEOF, UINT32_MAX);

        if (index < count && !type->fields[i].is_repeated) {
            type->fields[i].oneof = names[index];
            type->fields[i].oneof_index = (uint16_t)index;
            type->fields[i].has_presence = true;
            type->fields[i].initial = STR_NULL;
        }
    }
}

static int load_compare_fields(const void *a, const void *b)
{
    const struct protobuf_field *x = a;
    const struct protobuf_field *y = b;

    if (x->number != y->number) {
        return x->number < y->number ? -1 : 1;
    }
    return (x->position > y->position) - (x->position < y->position);
}

static int load_compare_names(const void *a, const void *b)
{
    return str_cmp(((const struct protobuf_field *)a)->name,
                   ((const struct protobuf_field *)b)->name);
}

/* Sorts the fields by number. Those of a message must have different names and
 * numbers. */
static void load_sort(struct loader *loader, struct protobuf_type *type)
{
    struct protobuf_field *fields = type->fields;

    qsort(fields, type->count, sizeof(fields[0]), load_compare_names);
    for (size_t i = 1; i < type->count; i++) {
        loader->is_damaged |= str_eq(fields[i - 1].name, fields[i].name);
    }
    qsort(fields, type->count, sizeof(fields[0]), load_compare_fields);
    for (size_t i = 1; i < type->count && !type->is_enum; i++) {
        loader->is_damaged |= fields[i - 1].number == fields[i].number;
    }
}

/* Adds a message or an enum, without the types that are nested in it. */
static struct protobuf_type *load_type(struct loader *loader, struct str source,
                                       struct str scope, bool is_enum)
{
    struct protobuf_type *type = load_array(loader, 1, sizeof(*type));
    struct protobuf_scan scan = {.rest = source};
    struct str bytes;

    type->name = format_join(loader->memory, scope, load_name(loader, source));
    type->logical_id = is_enum ? 0 : logical_find_protobuf(type->name);
    type->is_enum = is_enum;
    type->is_closed = is_enum && loader->is_proto2;
    type->file = loader->file;
    type->count = load_count(loader, source, TYPE_FIELD);
    type->fields = load_array(loader, type->count, sizeof(type->fields[0]));
    for (uint32_t i = 0; load_next(loader, &scan, TYPE_FIELD, &bytes); i++) {
        struct protobuf_field *field = &type->fields[i];

        field->name = load_name(loader, bytes);
        field->number =
            load_number(bytes, is_enum ? VALUE_NUMBER : FIELD_NUMBER, 0);
        field->position = i;
        if (!is_enum) {
            load_field(loader, bytes, field);
        }
    }
    if (!is_enum) {
        load_oneofs(loader, source, type);
    }
    load_sort(loader, type);
    type->next = loader->types;
    loader->types = type;
    loader->count++;
    return type;
}

/* Notes if the message is the entry of a map. Its key and value are never
 * missing. */
static void load_map_entry(struct loader *loader, struct str source,
                           struct protobuf_type *type)
{
    struct str options = load_bytes(loader, source, MESSAGE_OPTIONS);

    if (load_number(options, MESSAGE_OPTIONS_MAP_ENTRY, 0) == 0) {
        return;
    }
    type->is_map_entry = true;
    loader->is_damaged |= type->count != 2 ||
                          !str_is_null(type->fields[0].type_name) ||
                          type->fields[0].kind < PROTOBUF_INT64;
    for (size_t i = 0; i < type->count; i++) {
        struct protobuf_field *field = &type->fields[i];

        field->has_presence = field->is_group = false;
        loader->is_damaged |= field->is_repeated || field->number != i + 1 ||
                              !str_is_null(field->oneof) ||
                              !str_is_null(field->initial);
    }
}

/* Adds the types within a file, or within the message `parent`. */
static void load_scope(struct loader *loader, struct str source,
                       struct protobuf_type *parent, int depth)
{
    bool is_file = parent == NULL;
    struct str scope =
        is_file ? load_bytes(loader, source, FILE_PACKAGE) : parent->name;
    struct protobuf_scope *nested = is_file ? &loader->top : &parent->nested;
    uint32_t number = is_file ? FILE_MESSAGE : MESSAGE_NESTED;
    struct protobuf_scan enums = {.rest = source};
    struct protobuf_scan messages = {.rest = source};
    struct str bytes;
    uint32_t index = 0;
    uint32_t maps = 0;

    loader->is_damaged |= depth > FORMAT_DEPTH_MAX;
    if (loader->is_registered) {
        nested->count = load_count(loader, source, number);
        nested->messages = (const struct protobuf_type **)load_array(
            loader, nested->count, sizeof(struct protobuf_type *));
    }
    while (
        load_next(loader, &enums, is_file ? FILE_ENUM : MESSAGE_ENUM, &bytes)) {
        load_type(loader, bytes, scope, true);
    }
    while (!loader->is_damaged &&
           load_next(loader, &messages, number, &bytes)) {
        struct protobuf_type *type = load_type(loader, bytes, scope, false);

        if (loader->is_registered) {
            nested->messages[index] = type;
        }
        type->parent = parent;
        type->index = index++;
        type->normalized_index = type->index - maps;
        load_map_entry(loader, bytes, type);
        maps += type->is_map_entry;
        load_scope(loader, bytes, type, depth + 1);
    }
}

static int load_compare_types(const void *a, const void *b)
{
    return str_cmp((*(const struct protobuf_type *const *)a)->name,
                   (*(const struct protobuf_type *const *)b)->name);
}

/* type: NULL if the set lacks it, or the field needs none. */
static void load_link_field(struct loader *loader, struct protobuf_field *field,
                            const struct protobuf_type *type)
{
    if (type == NULL && loader->is_registered && field->type_name.len > 0) {
        type = protobuf_standard_find(field);
    }
    field->type = type;
    if (field->kind == PROTOBUF_UNDEFINED) {
        field->has_presence |= type == NULL || !type->is_enum;
        if (type != NULL) {
            field->kind = type->is_enum ? PROTOBUF_ENUM : PROTOBUF_MESSAGE;
        }
    } else if (type != NULL) {
        loader->is_damaged |= type->is_enum != (field->kind == PROTOBUF_ENUM);
    } else if (loader->is_registered && !str_is_null(field->type_name)) {
        field->kind =
            field->kind == PROTOBUF_ENUM ? PROTOBUF_INT32 : PROTOBUF_UNDEFINED;
        field->initial = STR_NULL;
    }
}

/* Links each field to its message or enum. */
static void load_link(struct loader *loader)
{
    const size_t size = sizeof(struct protobuf_type *);
    struct protobuf_type **sorted =
        (struct protobuf_type **)load_array(loader, loader->count, size);
    size_t count = 0;

    for (struct protobuf_type *t = loader->types; t != NULL; t = t->next) {
        sorted[count++] = t;
    }
    qsort((void *)sorted, count, size, load_compare_types);
    for (struct protobuf_type *t = loader->types; t != NULL; t = t->next) {
        for (size_t i = 0; i < t->count; i++) {
            struct protobuf_field *field = &t->fields[i];
            const struct protobuf_type wanted = {.name = field->type_name};
            const struct protobuf_type *key = &wanted;
            struct protobuf_type **found =
                wanted.name.len == 0
                    ? NULL
                    : (struct protobuf_type **)bsearch(
                          (const void *)&key, (const void *)sorted, count, size,
                          load_compare_types);

            load_link_field(loader, field, found == NULL ? NULL : *found);
        }
    }
}

static bool load_is_main(const struct loader *loader,
                         const struct protobuf_type *type)
{
    return !type->is_enum && type->parent == NULL && type->file == loader->file;
}

bool protobuf_schema_is_short_for(struct str name,
                                  const struct protobuf_type *type)
{
    size_t before = type->name.len - name.len;

    return !type->is_enum && type->name.len > name.len &&
           type->name.ptr[before - 1] == '.' &&
           memcmp(type->name.ptr + before, name.ptr, name.len) == 0;
}

/* Adds the first messages of the set's last file to the reason. */
static enum err load_suggest(const struct loader *loader, struct why *why)
{
    enum { SHOWN_MAX = 5 };
    const char *before = "; its last file has ";

    for (uint32_t index = 0; index < SHOWN_MAX; index++) {
        for (struct protobuf_type *t = loader->types; t != NULL; t = t->next) {
            if (load_is_main(loader, t) && t->index == index) {
                const struct why so_far = *why;

                why_set(why, ERR_INVALID, "%s%s\"%.*s\"", so_far.text, before,
                        STR_ARG(t->name));
                before = ", ";
            }
        }
    }
    return ERR_INVALID;
}

static enum err load_choose(const struct loader *loader, struct str name,
                            const struct protobuf_type **out, struct why *why)
{
    size_t matches = 0;

    for (struct protobuf_type *t = loader->types; t != NULL; t = t->next) {
        if (!t->is_enum && str_eq(t->name, name)) {
            *out = t;
            return ERR_NONE;
        }
        if (str_is_null(name) ? load_is_main(loader, t)
                              : protobuf_schema_is_short_for(name, t)) {
            *out = t;
            matches++;
        }
    }
    if (matches == 1) {
        return ERR_NONE;
    }
    if (str_is_null(name)) {
        why_set(why, ERR_INVALID, "name the message of the descriptor set");
    } else {
        why_set(why, ERR_INVALID,
                "the descriptor set has %s \"%.*s\": write its full name",
                matches == 0 ? "no message" : "several messages",
                STR_ARG(name));
    }
    return load_suggest(loader, why);
}

/* False: it is not a descriptor set. */
static bool load_set(struct loader *loader, struct str set)
{
    struct protobuf_scan scan = {.rest = set};
    struct str file;

    while (load_next(loader, &scan, SET_FILE, &file)) {
        struct str syntax = load_bytes(loader, file, FILE_SYNTAX);
        struct features usual = {.presence = str_eq(syntax, STR_LIT("proto3"))
                                                 ? PRESENCE_IMPLICIT
                                                 : PRESENCE_EXPLICIT};

        loader->file++;
        loader->is_proto2 =
            syntax.len == 0 || str_eq(syntax, STR_LIT("proto2"));
        loader->features =
            load_features(loader, load_bytes(loader, file, FILE_OPTIONS),
                          FILE_OPTIONS_FEATURES, usual);
        load_scope(loader, file, NULL, 0);
    }
    load_link(loader);
    return !loader->is_damaged && loader->file > 0;
}

enum err protobuf_schema_load_registered(struct str set,
                                         const struct format_memory *memory,
                                         struct protobuf_scope *out,
                                         struct why *why)
{
    struct loader loader = {.memory = memory, .is_registered = true};

    if (!load_set(&loader, set)) {
        return why_set(why, ERR_INVALID, "its descriptors are invalid");
    }
    *out = loader.top;
    return ERR_NONE;
}

enum err protobuf_schema_load(struct str set, struct str name,
                              const struct format_memory *memory,
                              const struct protobuf_type **out, struct why *why)
{
    struct loader loader = {.memory = memory};

    if (!load_set(&loader, set)) {
        return why_set(why, ERR_INVALID,
                       "not a descriptor set: make one with `protoc "
                       "--include_imports --descriptor_set_out=x.desc "
                       "x.proto`, and pass it as include \"x.desc\" or with "
                       "--option NAME=@x.desc");
    }
    return load_choose(&loader, name, out, why);
}

const struct protobuf_field *
protobuf_schema_field(const struct protobuf_type *type, uint32_t number)
{
    size_t low = 0;
    size_t high = type->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (type->fields[middle].number < number) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < type->count && type->fields[low].number == number
               ? &type->fields[low]
               : NULL;
}

bool protobuf_schema_is_camel_case(const struct protobuf_field *field,
                                   struct str camel)
{
    struct str name = field->name;
    size_t count = 0;

    for (size_t i = 0; i < name.len; i++) {
        int c = (unsigned char)name.ptr[i];

        if (i > 0 && name.ptr[i - 1] == '_' && c >= 'a' && c <= 'z') {
            c += 'A' - 'a';
        }
        if (c != '_' && (count == camel.len || camel.ptr[count] != c)) {
            return false;
        }
        count += c != '_';
    }
    return count == camel.len;
}
