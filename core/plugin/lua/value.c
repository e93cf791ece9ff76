/* value.c - plain data that came out of Lua, as messages show it. */
#include "base/escape.h"
#include "plugin/lua/value.h"
#include "base/text.h"
#include <inttypes.h>

enum { VALUE_SHOWN_CHARACTERS = 48 };

const char *value_kind_name(enum value_kind kind)
{
    static const char *const names[] = {
        [VALUE_BOOL] = "true or false", [VALUE_INT] = "an integer",
        [VALUE_NUMBER] = "a number",    [VALUE_TEXT] = "text",
        [VALUE_LIST] = "a list",        [VALUE_MAP] = "a table",
        [VALUE_SECRET] = "a secret",    [VALUE_INLINE] = "Lua source",
        [VALUE_MISSING] = "nothing",    [VALUE_OTHER] = "no data",
    };
    return names[kind];
}

struct str value_escape(struct arena *arena, struct str text)
{
    static const char digits[] = "0123456789abcdef";
    char *out = arena_raw(arena, text.len * 4 + 1);
    size_t count = 0;

    for (size_t at = 0; at < text.len;) {
        struct str rest = str_sub(text.ptr + at, text.len - at);
        size_t bytes = escape_safe_bytes(rest);

        if (bytes > 0) {
            memcpy(out + count, text.ptr + at, bytes);
            count += bytes;
            at += bytes;
            continue;
        }
        bytes = text_character(rest);
        for (size_t end = at + MAX(bytes, (size_t)1); at < end; at++) {
            unsigned char c = (unsigned char)text.ptr[at];

            out[count++] = '\\';
            out[count++] = 'x';
            out[count++] = digits[c >> 4];
            out[count++] = digits[c & 15];
        }
    }
    out[count] = '\0';
    return str_sub(out, count);
}

/* Quoted, and shortened between two characters. */
static struct str value_show_text(struct arena *arena, struct str text)
{
    size_t bytes = 0;

    for (int i = 0; i < VALUE_SHOWN_CHARACTERS && bytes < text.len; i++) {
        size_t next =
            text_character(str_sub(text.ptr + bytes, text.len - bytes));

        bytes += MAX(next, (size_t)1);
    }
    return arena_printf(arena, bytes < text.len ? "\"%.*s...\"" : "\"%.*s\"",
                        STR_ARG(value_escape(arena, str_sub(text.ptr, bytes))));
}

struct str value_show(struct arena *arena, const struct value *value)
{
    switch (value->kind) {
    case VALUE_BOOL:
        return value->flag ? STR_LIT("true") : STR_LIT("false");
    case VALUE_INT:
        return arena_printf(arena, "%" PRId64, value->integer);
    case VALUE_NUMBER:
        return arena_printf(arena, "%.14g", value->number);
    case VALUE_TEXT:
        return value_show_text(arena, value->text);
    case VALUE_OTHER:
        return value->text;
    default:
        return str_of(value_kind_name(value->kind));
    }
}
