/* settings_fields.c - see settings_fields.h. */
#include "config/settings/settings_fields.h"

#include "base/text.h"

#include <stdarg.h>

void settings_fields_refuse(struct settings_work *work,
                            const struct setting_given *given,
                            const char *format, ...)
{
    struct why why;
    va_list args;

    va_start(args, format);
    (void)vsnprintf(why.text, sizeof(why.text), format, args);
    va_end(args);
    complaint_add(&work->complaints, given->value->place, given->path, "%s",
                  why.text);
}

struct setting_given settings_fields_entry(struct settings_work *work,
                                           const struct setting_given *table,
                                           size_t at)
{
    return (struct setting_given){
        &table->value->table.items[at],
        arena_printf(work->complaints.arena, "%s.%.*s", table->path,
                     STR_ARG(table->value->table.keys[at]))
            .ptr,
        table->source};
}

/* The end of the message about an unknown key. */
static const char *fields_hint(struct arena *arena, const struct value *table,
                               const struct setting *fields, struct str key)
{
    for (size_t i = 0; fields == settings_of_pipeline && i < table->table.count;
         i++) {
        if (str_eq(table->table.keys[i], STR_LIT("processor"))) {
            return arena_printf(arena,
                                " (for an option of the processor, write "
                                "processor = { \"NAME\", %.*s = ... })",
                                STR_ARG(key))
                .ptr;
        }
    }
    return "";
}

static void fields_refuse_key(struct settings_work *work,
                              const struct setting_given *table, size_t at,
                              const struct setting *fields, size_t count)
{
    struct arena *arena = work->complaints.arena;
    const char **names =
        (const char **)arena_array(arena, count, sizeof(*names));
    struct str key = table->value->table.keys[at];
    struct setting_given given = {&table->value->table.items[at], table->path,
                                  table->source};
    const char *hint = fields_hint(arena, table->value, fields, key);
    const char *all = "";
    const char *nearest;
    int64_t position;

    for (size_t i = 0; i < count; i++) {
        names[i] = fields[i].path;
        all = arena_printf(arena, "%s%s%s", all, i == 0 ? "" : ", ", names[i])
                  .ptr;
    }
    nearest = complaint_nearest(key, names, count);
    if (str_to_i64(key, &position)) {
        settings_fields_refuse(work, &given,
                               "a value has no name; the keys are %s", all);
    } else if (fields == settings_of_pipeline &&
               str_eq(key, STR_LIT("on_error"))) {
        given = settings_fields_entry(work, table, at);
        settings_fields_refuse(work, &given,
                               "belongs to the processor: write processor = { "
                               "\"NAME\", on_error = ... }");
    } else if (fields == settings_of_alert && str_eq(key, STR_LIT("query"))) {
        settings_fields_refuse(work, &given,
                               "unknown key \"query\"; write sql");
    } else if (nearest != NULL) {
        settings_fields_refuse(work, &given,
                               "unknown key \"%.*s\"; did you mean \"%s\"?%s",
                               STR_ARG(key), nearest, hint);
    } else {
        settings_fields_refuse(work, &given,
                               "unknown key \"%.*s\"; the keys are %s%s",
                               STR_ARG(key), all, hint);
    }
}

bool settings_fields_take(struct settings_work *work,
                          const struct setting_given *table,
                          const char *example, const struct setting *fields,
                          size_t count, struct setting_given *slots)
{
    const struct value *value = table->value;
    bool is_good = value->kind == VALUE_MAP;

    if (!is_good && value->kind != VALUE_MISSING) {
        settings_fields_refuse(work, table,
                               "expected a table such as %s, got %s", example,
                               value_kind_name(value->kind));
    }
    for (size_t i = 0; value->kind == VALUE_MAP && i < value->table.count;
         i++) {
        struct setting_given *slot =
            take_field(fields, count, slots, value->table.keys[i]);

        if (slot == NULL) {
            fields_refuse_key(work, table, i, fields, count);
        } else {
            *slot = settings_fields_entry(work, table, i);
        }
        is_good = is_good && slot != NULL && slot->value->kind != VALUE_MISSING;
    }
    return is_good;
}

size_t settings_fields_count_entries(struct settings_work *work,
                                     const struct setting_given *list,
                                     const char *example)
{
    const struct value *value = list->value;

    if (list->source == SETTING_NOT_GIVEN || value->kind == VALUE_MISSING ||
        (value->kind == VALUE_MAP && value->table.count == 0)) {
        return 0;
    }
    if (value->kind != VALUE_LIST) {
        settings_fields_refuse(
            work, list, "%s a list of tables such as { %s }",
            list->source == SETTING_FROM_SET
                ? "cannot be given with --set: in config.lua, write"
                : "expected",
            example);
        return 0;
    }
    return value->table.count;
}

/* The parts of "a,b". */
static size_t fields_split(struct str text, struct arena *arena,
                           struct str **out)
{
    size_t count = 0;

    *out = arena_array(arena, text.len + 1, sizeof(**out));
    for (const char *at = text.ptr; *at != '\0';) {
        size_t bytes = strcspn(at, ",");

        (*out)[count++] = arena_str(arena, take_trim(str_sub(at, bytes)));
        at += bytes + (at[bytes] == ',');
    }
    return count;
}

size_t settings_fields_take_texts(struct settings_work *work,
                                  const struct setting_given *given,
                                  const struct setting *field, struct str **out)
{
    struct arena *arena = &work->out->arena;
    const struct value *value = given->value;
    const struct value *items = value;
    size_t count = 1;

    if (given->source == SETTING_NOT_GIVEN) {
        return 0;
    }
    if (given->source == SETTING_FROM_SET && value->kind == VALUE_TEXT) {
        return fields_split(value->text, arena, out);
    }
    if (value->kind == VALUE_LIST ||
        (value->kind == VALUE_MAP && value->table.count == 0)) {
        items = value->table.items;
        count = value->table.count;
    }
    *out = arena_array(arena, count, sizeof(**out));
    for (size_t i = 0; i < count; i++) {
        if (items[i].kind == VALUE_MISSING) {
            return 0;
        }
        if (items[i].kind != VALUE_TEXT || !text_is_utf8(items[i].text)) {
            settings_fields_refuse(work, given,
                                   "expected UTF-8 text, as in %s = %s",
                                   field->path, field->example);
            return 0;
        }
        (*out)[i] = arena_str(arena, take_trim(items[i].text));
    }
    return count;
}

void settings_fields_trim(struct settings_work *work,
                          struct setting_given *slot)
{
    struct taken taken = {slot->value, slot->path, slot->source};

    if (slot->value != NULL) {
        *slot = (struct setting_given){0};
        take_give(work, slot, &taken);
    }
}
