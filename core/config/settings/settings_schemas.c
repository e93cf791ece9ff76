/* settings_schemas.c - reads the table `schemas`. Only a plan parses the texts.
 *
 *   schemas = { ["users-value"] = { schema = include "user.avsc" } } */
#include "config/settings/settings_schemas.h"

#include "base/text.h"
#include "base/wildcard.h"
#include "config/settings/settings_fields.h"

#define SCHEMAS_EXAMPLE "{ type = \"avro\", schema = include \"user.avsc\" }"

static void schemas_take_slots(struct settings_work *work,
                               const struct value *table, const char *path,
                               struct setting_given *slots)
{
    struct setting_given given = {table, path, SETTING_FROM_FILE};

    (void)settings_fields_take(work, &given, SCHEMAS_EXAMPLE,
                               settings_of_subject, SUBJECT_FIELDS, slots);
    for (int i = 0; i < SUBJECT_FIELDS; i++) {
        /* Trimming a schema would shift the line numbers in its errors. */
        if (i != SUBJECT_SCHEMA) {
            settings_fields_trim(work, &slots[i]);
        }
    }
}

/* Takes "SUBJECT" or { subject = "SUBJECT", version = 1 }. */
static bool schemas_read_reference(const struct value *value,
                                   struct arena *arena,
                                   struct settings_reference *out)
{
    if (value->kind == VALUE_MAP && value->table.count == 2 &&
        str_eq(value->table.keys[0], STR_LIT("subject")) &&
        str_eq(value->table.keys[1], STR_LIT("version"))) {
        const struct value *version = &value->table.items[1];

        if (version->kind != VALUE_INT || version->integer < 1 ||
            version->integer > INT32_MAX) {
            return false;
        }
        out->version = (int32_t)version->integer;
        value = &value->table.items[0];
    }
    if (value->kind == VALUE_TEXT) {
        out->subject = arena_str(arena, value->text);
    }
    return out->subject.len > 0;
}

static void schemas_take_references(struct settings_work *work,
                                    const struct setting_given *given,
                                    struct settings_subject *out)
{
    const struct value *all = given->value;
    struct arena *arena = &work->out->arena;

    if (all == NULL ||
        !take_is_map(work, all, given->path,
                     settings_of_subject[SUBJECT_REFERENCES].example)) {
        return;
    }
    out->references_count = all->table.count;
    out->references =
        arena_array(arena, all->table.count, sizeof(*out->references));
    for (size_t i = 0; i < all->table.count; i++) {
        out->references[i].name = arena_str(arena, all->table.keys[i]);
        if (!schemas_read_reference(&all->table.items[i], arena,
                                    &out->references[i])) {
            complaint_add(&work->complaints, all->place, given->path,
                          "\"%s\" needs the name of a subject, or { subject = "
                          "\"NAME\", version = 1 }",
                          all->table.keys[i].ptr);
        }
    }
}

static enum err schemas_take_text(struct settings *settings,
                                  const struct setting_given *slots,
                                  struct settings_subject *out, struct why *why)
{
    const struct value *value = slots[SUBJECT_SCHEMA].value;
    const char *file = value->place.file;
    bool lacks_type;

    if (value->kind != VALUE_TEXT) {
        return why_set(why, ERR_INVALID,
                       "the schema must be text, not a table or a binary "
                       "file: write " SCHEMAS_EXAMPLE);
    }
    out->schema = arena_str(&settings->arena, value->text);
    if (value->place.line == 0 && file != NULL &&
        strcmp(file, settings->config_path) != 0) {
        out->schema_file = arena_str(&settings->arena, str_of(file)).ptr;
    } else if (strchr(value->text.ptr, '.') != NULL &&
               strpbrk(value->text.ptr, "\"{;\n") == NULL) {
        return why_set(why, ERR_INVALID,
                       "to read a file, write schema = include \"%s\"",
                       value->text.ptr);
    }
    lacks_type = out->schema_file != NULL && slots[SUBJECT_TYPE].value == NULL;
    if (lacks_type && wildcard_matches("*.proto", file)) {
        out->type = REGISTRY_PROTOBUF;
    } else if (lacks_type && !wildcard_matches("*.avsc", file)) {
        return why_set(why, ERR_INVALID,
                       "needs the type of %s: add type = \"avro\", "
                       "\"protobuf\" or \"json\"",
                       file);
    }
    return text_check_utf8(value->text, STR_LIT("schema"), 1, why);
}

/* Checks that the keys fit together, and takes the schema. */
static enum err schemas_take_schema(struct settings *settings,
                                    const struct setting_given *slots,
                                    struct settings_subject *out,
                                    struct why *why)
{
    bool has_schema = slots[SUBJECT_SCHEMA].value != NULL;
    bool has_only_settings =
        !has_schema && !out->absent && slots[SUBJECT_TYPE].value == NULL &&
        out->references == NULL && out->compatibility.len + out->mode.len > 0;

    if (out->name.len == 0) {
        return why_set(why, ERR_INVALID,
                       "a subject needs a name, such as \"users-value\"");
    }
    if (str_eq(out->name, STR_LIT(REGISTRY_DEFAULTS)) && !has_only_settings) {
        return why_set(why, ERR_INVALID,
                       "sets the defaults: give only compatibility or mode");
    }
    if (has_only_settings || out->absent) {
        return ERR_NONE;
    }
    return has_schema ? schemas_take_text(settings, slots, out, why)
                      : why_set(why, ERR_INVALID,
                                "needs a schema: write " SCHEMAS_EXAMPLE);
}

static struct str schemas_word(int field, int32_t place)
{
    return place < 0 ? STR_NULL
                     : str_of(settings_of_subject[field].words[place]);
}

static void schemas_take_one(struct settings_work *work, struct str name,
                             const struct value *table)
{
    struct settings *settings = work->out;
    struct complaints *complaints = &work->complaints;
    const char *path =
        arena_printf(complaints->arena, "schemas.%s", name.ptr).ptr;
    struct settings_subject *out = &settings->subjects[settings->subject_count];
    struct subject_given given = {.compatibility = -1, .mode = -1};
    struct setting_given slots[SUBJECT_FIELDS] = {0};
    size_t before = complaints->count;
    struct why why;

    if (!take_is_map(work, table, path, SCHEMAS_EXAMPLE)) {
        return;
    }
    schemas_take_slots(work, table, path, slots);
    for (int i = SUBJECT_TYPE; i < SUBJECT_FIELDS; i++) {
        settings_store(work, &settings_of_subject[i], &slots[i], &given);
    }
    *out = (struct settings_subject){
        .name = arena_str(&settings->arena, name),
        .file = arena_str(&settings->arena, str_of(table->place.file)).ptr,
        .line = table->place.line,
        .absent = given.state == 1,
        .type = (enum registry_type)given.type,
        .compatibility = schemas_word(SUBJECT_LEVEL, given.compatibility),
        .mode = schemas_word(SUBJECT_MODE, given.mode)};
    settings->subject_count++;
    schemas_take_references(work, &slots[SUBJECT_REFERENCES], out);
    if (complaints->count == before &&
        schemas_take_schema(settings, slots, out, &why) != ERR_NONE) {
        complaint_add(complaints, table->place, path, "%s", why.text);
    }
}

void settings_check_schemas(struct settings_work *work)
{
    const struct value *all = work->schemas;

    if (all == NULL ||
        !take_is_map(work, all, "schemas",
                     "{ [\"users-value\"] = " SCHEMAS_EXAMPLE " }")) {
        return;
    }
    work->out->subjects = arena_array(&work->out->arena, all->table.count,
                                      sizeof(*work->out->subjects));
    for (size_t i = 0; i < all->table.count; i++) {
        schemas_take_one(work, all->table.keys[i], &all->table.items[i]);
    }
}
