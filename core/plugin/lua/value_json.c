/* value_json.c - plain data as a JSON text. */
#include "plugin/lua/value.h"

#include "base/text.h"
#include "plugin/lua/secret.h"

#include <inttypes.h>
#include <math.h>

/* The text so far. It grows in the arena, by copies into twice the room. */
struct value_json {
    struct arena *arena;
    char *bytes;
    size_t count;
    size_t room;
    const struct value *refused; /* the first that JSON cannot say */
};

static void value_json_add(struct value_json *json, const char *bytes,
                           size_t count)
{
    if (json->room - json->count < count) {
        char *before = json->bytes;

        json->room = (json->room + count) * 2;
        json->bytes = arena_raw(json->arena, json->room);
        memcpy(json->bytes, before, json->count);
    }
    memcpy(json->bytes + json->count, bytes, count);
    json->count += count;
}

static void value_json_add_str(struct value_json *json, struct str text)
{
    value_json_add(json, text.ptr, text.len);
}

static void value_json_text(struct value_json *json, struct str text)
{
    value_json_add(json, "\"", 1);
    for (size_t i = 0; i < text.len; i++) {
        unsigned char c = (unsigned char)text.ptr[i];

        if (c < 0x20 || c == 0x7f) {
            value_json_add_str(json, arena_printf(json->arena, "\\u%04x", c));
        } else {
            if (c == '"' || c == '\\') {
                value_json_add(json, "\\", 1);
            }
            value_json_add(json, text.ptr + i, 1);
        }
    }
    value_json_add(json, "\"", 1);
}

static void value_json_value(struct value_json *json,
                             const struct value *value);

static void value_json_table(struct value_json *json, const struct value *table)
{
    bool is_list = table->kind == VALUE_LIST;

    value_json_add(json, is_list ? "[" : "{", 1);
    for (size_t i = 0; i < table->table.count && json->refused == NULL; i++) {
        if (i > 0) {
            value_json_add(json, ",", 1);
        }
        if (!is_list) {
            if (text_utf8(table->table.keys[i]) < table->table.keys[i].len) {
                json->refused = &table->table.items[i];
                return;
            }
            value_json_text(json, table->table.keys[i]);
            value_json_add(json, ":", 1);
        }
        value_json_value(json, &table->table.items[i]);
    }
    value_json_add(json, is_list ? "]" : "}", 1);
}

static void value_json_value(struct value_json *json, const struct value *value)
{
    switch (value->kind) {
    case VALUE_BOOL:
        value_json_add_str(json,
                           value->flag ? STR_LIT("true") : STR_LIT("false"));
        return;
    case VALUE_INT:
        value_json_add_str(
            json, arena_printf(json->arena, "%" PRId64, value->integer));
        return;
    case VALUE_NUMBER:
        if (isfinite(value->number)) {
            value_json_add_str(
                json, arena_printf(json->arena, "%.17g", value->number));
            return;
        }
        break;
    case VALUE_TEXT:
        if (text_utf8(value->text) == value->text.len) {
            value_json_text(json, value->text);
            return;
        }
        break;
    case VALUE_LIST:
    case VALUE_MAP:
        value_json_table(json, value);
        return;
    case VALUE_SECRET:
        value_json_add_str(json, STR_LIT(SECRET_REFERENCE));
        value_json_text(json, value->text);
        value_json_add(json, "}", 1);
        return;
    case VALUE_INLINE:
    case VALUE_MISSING:
    case VALUE_OTHER:
        break;
    }
    json->refused = value;
}

struct str value_json(struct arena *arena, const struct value *value,
                      const struct value **refused)
{
    struct value_json json = {
        .arena = arena, .bytes = arena_raw(arena, 256), .room = 256};

    value_json_value(&json, value);
    *refused = json.refused;
    if (json.refused != NULL) {
        return STR_NULL;
    }
    value_json_add(&json, "", 1);
    return str_sub(json.bytes, json.count - 1);
}
