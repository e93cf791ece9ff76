/* given.c - see given.h. */
#include "plugin/view/given.h"

#include "base/decimal.h"
#include "plugin/lua/lookalike.h"
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

struct given given_entry(const struct given *table, size_t index)
{
    return (struct given){.check = table->check,
                          .value = &table->value->table.items[index],
                          .key = table->value->table.keys[index],
                          .table = table};
}

/* "views.eu.where"; NULL if the outermost part is not in a config. */
// NOLINTNEXTLINE(misc-no-recursion): a definition has five levels
static const char *given_path(const struct given *given)
{
    struct arena *arena = given->check->complaints->arena;
    const char *outer;

    if (given->table == NULL) {
        return given->check->root;
    }
    outer = given_path(given->table);
    return outer == NULL ? NULL
                         : arena_printf(arena, "%s.%s", outer,
                                        value_escape(arena, given->key).ptr)
                               .ptr;
}

const char *given_show(const struct given *given)
{
    if (value_is_table(given->value) && given->value->table.count == 0) {
        return "an empty table";
    }
    return value_show(given->check->complaints->arena, given->value).ptr;
}

void given_refuse(const struct given *given, const char *format, ...)
{
    struct why why;
    va_list args;

    given->check->is_wrong = true;
    if (given->value->kind == VALUE_MISSING) {
        return;
    }
    va_start(args, format);
    (void)vsnprintf(why.text, sizeof(why.text), format, args);
    va_end(args);
    complaint_add(given->check->complaints, given->value->place,
                  given_path(given), "%s", why.text);
}

void given_miss(const struct given *table, const char *text)
{
    table->check->is_wrong = true;
    complaint_add_missing(table->check->complaints, table->value->place,
                          given_path(table), "%s", text);
}

int given_find_key(const struct given *entry, const char *const *names,
                   size_t count, const char *remedy)
{
    const char *remark;
    const char *nearest;

    for (size_t i = 0; i < count; i++) {
        if (str_eq(entry->key, str_of(names[i]))) {
            return (int)i;
        }
    }
    remark = lookalike_remark(entry->check->complaints->arena, entry->key);
    nearest = complaint_nearest(entry->key, names, count);
    if (nearest != NULL) {
        given_refuse(entry, "unknown key; did you mean \"%s\"?%s", nearest,
                     remark);
    } else {
        given_refuse(entry, "unknown key: %s%s", remedy, remark);
    }
    return -1;
}

bool given_flag(const struct given *given)
{
    if (given->value->kind != VALUE_BOOL) {
        given_refuse(given, "expected true or false, not %s",
                     given_show(given));
        return false;
    }
    return given->value->flag;
}

static bool given_from_number(struct str text, struct value *out)
{
    char copy[DECIMAL_BYTES_MAX];

    out->kind = VALUE_INT;
    if (str_to_i64(text, &out->integer)) {
        return true;
    }
    if (!str_copy(text, copy, sizeof(copy))) {
        return false;
    }
    out->kind = VALUE_NUMBER;
    out->number = strtod(copy, NULL);
    return decimal_is_shortest(text, out->number);
}

bool given_from_json(const struct jsonscan_value *json, struct arena *arena,
                     struct value *out)
{
    char *room;

    *out = (struct value){.kind = VALUE_BOOL};
    switch (json->kind) {
    case JSONSCAN_TEXT:
        room = arena_alloc(arena, json->text.len + 1);
        out->kind = VALUE_TEXT;
        out->text = str_sub(room, jsonscan_unescape(json->text, room));
        return !jsonscan_has_half_pair(json->text);
    case JSONSCAN_NUMBER:
        return given_from_number(json->text, out);
    case JSONSCAN_TRUE:
        out->flag = true;
        return true;
    default:
        return json->kind == JSONSCAN_FALSE;
    }
}
