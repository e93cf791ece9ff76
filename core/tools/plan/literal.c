/* literal.c - strings, keys, numbers and tables of Lua. */
#include "tools/plan/literal.h"

#include "base/escape.h"
#include "plugin/lua/lexer.h"

#include <ctype.h>
#include <stdlib.h>

enum { LITERAL_SHORT_TABLE_BYTES = 70 }; /* of JSON; it stays on one line */

static bool literal_is_plain(struct str text)
{
    while (text.len > 0) {
        size_t bytes = text.ptr[0] == '\n' || text.ptr[0] == '\t'
                           ? 1
                           : escape_safe_bytes(text);

        if (bytes == 0) {
            return false;
        }
        text = str_sub(text.ptr + bytes, text.len - bytes);
    }
    return true;
}

/* The number of "=" with which the text cannot end a long bracket. */
static size_t literal_level(struct str text)
{
    size_t level = 0;

    for (size_t i = 0; i < text.len; i++) {
        size_t end = i + 1;

        if (text.ptr[i] != ']') {
            continue;
        }
        while (end < text.len && text.ptr[end] == '=') {
            end++;
        }
        if (end == text.len || text.ptr[end] == ']') {
            level = MAX(level, end - i);
        }
    }
    return level;
}

static void literal_bracket(FILE *out, char bracket, size_t level)
{
    fputc(bracket, out);
    for (size_t i = 0; i < level; i++) {
        fputc('=', out);
    }
    fputc(bracket, out);
}

static void literal_quoted(FILE *out, struct str text)
{
    size_t safe_end = 0;

    fputc('"', out);
    for (size_t i = 0; i < text.len; i++) {
        unsigned char c = (unsigned char)text.ptr[i];

        if (i >= safe_end) {
            safe_end =
                i + escape_safe_bytes(str_sub(text.ptr + i, text.len - i));
        }
        if (c == '\n') {
            fputs("\\n", out);
        } else if (i >= safe_end) {
            fprintf(out, "\\x%02x", c);
        } else {
            fputs(c == '"' || c == '\\' ? "\\" : "", out);
            fputc(c, out);
        }
    }
    fputc('"', out);
}

void literal_text(FILE *out, struct str text)
{
    if (text.len == 0 || memchr(text.ptr, '\n', text.len) == NULL ||
        !literal_is_plain(text)) {
        literal_quoted(out, text);
        return;
    }
    literal_bracket(out, '[', literal_level(text));
    fputc('\n', out); /* Lua drops the first line end */
    fwrite(text.ptr, 1, text.len, out);
    literal_bracket(out, ']', literal_level(text));
}

static bool literal_is_name(struct str name)
{
    static const char *const keywords[] = {
        "and",      "break",  "do",   "else", "elseif", "end",   "false", "for",
        "function", "goto",   "if",   "in",   "local",  "nil",   "not",   "or",
        "repeat",   "return", "then", "true", "until",  "while",
    };
    bool is_name = name.len > 0 && !isdigit((unsigned char)name.ptr[0]);

    for (size_t i = 0; is_name && i < name.len; i++) {
        unsigned char c = (unsigned char)name.ptr[i];

        is_name = c < 0x80 && (isalnum(c) || c == '_');
    }
    for (size_t i = 0; is_name && i < ARRAY_COUNT(keywords); i++) {
        is_name = !str_eq(name, str_of(keywords[i]));
    }
    return is_name;
}

void literal_key(FILE *out, struct str name)
{
    if (literal_is_name(name)) {
        fprintf(out, "%.*s = ", STR_ARG(name));
        return;
    }
    fputc('[', out);
    literal_quoted(out, name);
    fputs("] = ", out);
}

struct jsonscan literal_members(struct str json)
{
    return (struct jsonscan){.at = json.ptr, .end = json.ptr + json.len};
}

struct str literal_unescape(const struct jsonscan_value *value,
                            struct arena *arena)
{
    char *text = arena_alloc(arena, value->text.len + 1);

    return str_sub(text, jsonscan_unescape(value->text, text));
}

static void literal_number(FILE *out, const struct jsonscan_value *value,
                           struct arena *arena)
{
    struct str text = arena_str(arena, value->text);
    double number = strtod(text.ptr, NULL);
    struct str shorter = arena_printf(arena, "%.15g", number);

    if (str_eq(text, STR_LIT("-9223372036854775808"))) {
        fputs("math.mininteger", out); /* the digits alone are a float */
        return;
    }
    if (!value->is_integer && strtod(shorter.ptr, NULL) == number) {
        text = shorter;
    }
    /* A config refuses 10.125, because some people mean 10125. */
    fprintf(out, "%s%s", text.ptr, lexer_is_grouped(text) ? "0" : "");
}

/* How many of the first keys must be written as numbers. A config sorts keys
 * that are numbers by their value, and puts them before all texts. */
static size_t literal_count_numbered(struct str object, struct arena *arena)
{
    struct jsonscan scan = literal_members(object);
    struct jsonscan_value key;
    struct jsonscan_value member;
    struct str before = STR_NULL;
    size_t count = 0;

    for (size_t i = 0; jsonscan_next(&scan, &key, &member); i++) {
        struct str name = literal_unescape(&key, arena);

        if (i > 0 && str_cmp(before, name) >= 0) {
            count = i;
        }
        before = name;
    }
    return count;
}

static void literal_member_key(FILE *out, struct str name, bool is_numbered)
{
    int64_t number;

    if (is_numbered && str_to_i64(name, &number)) {
        fprintf(out, "[%.*s] = ", STR_ARG(name));
    } else {
        literal_key(out, name);
    }
}

static void literal_table(FILE *out, const struct jsonscan_value *table,
                          int indent, struct arena *arena)
{
    bool is_object = table->kind == JSONSCAN_OBJECT;
    bool is_short = table->text.len <= LITERAL_SHORT_TABLE_BYTES;
    size_t numbered =
        is_object ? literal_count_numbered(table->text, arena) : 0;
    struct jsonscan scan = literal_members(table->text);
    struct jsonscan_value key;
    struct jsonscan_value member;
    size_t count = 0;

    fputc('{', out);
    for (; jsonscan_next(&scan, is_object ? &key : NULL, &member); count++) {
        if (is_short) {
            fputs(count == 0 ? " " : ", ", out);
        } else {
            fprintf(out, "\n%*s", indent + 2, "");
        }
        if (is_object) {
            literal_member_key(out, literal_unescape(&key, arena),
                               count < numbered);
        }
        literal_json(out, &member, indent + 2, arena);
        fputs(is_short ? "" : ",", out);
    }
    if (is_short) {
        fputs(count == 0 ? "}" : " }", out);
    } else {
        fprintf(out, "\n%*s}", indent, "");
    }
}

/* The place of the secret if the object is {"$secret":"env:NAME"}; else null.
 */
static struct str literal_find_secret(struct str object, struct arena *arena)
{
    struct jsonscan scan = literal_members(object);
    struct jsonscan_value key;
    struct jsonscan_value member;
    struct str where;

    if (!jsonscan_next(&scan, &key, &member) ||
        !str_eq(key.text, STR_LIT("$secret")) || member.kind != JSONSCAN_TEXT) {
        return STR_NULL;
    }
    where = literal_unescape(&member, arena);
    return jsonscan_next(&scan, &key, &member) ? STR_NULL : where;
}

void literal_json(FILE *out, const struct jsonscan_value *value, int indent,
                  struct arena *arena)
{
    struct str secret = value->kind == JSONSCAN_OBJECT
                            ? literal_find_secret(value->text, arena)
                            : STR_NULL;

    if (!str_is_null(secret)) {
        fputs("secret ", out);
        literal_quoted(out, secret);
        return;
    }
    switch (value->kind) {
    case JSONSCAN_NULL:
        fputs("nil", out);
        break;
    case JSONSCAN_FALSE:
    case JSONSCAN_TRUE:
        fputs(value->kind == JSONSCAN_TRUE ? "true" : "false", out);
        break;
    case JSONSCAN_NUMBER:
        literal_number(out, value, arena);
        break;
    case JSONSCAN_TEXT:
        literal_text(out, literal_unescape(value, arena));
        break;
    case JSONSCAN_OBJECT:
    case JSONSCAN_ARRAY:
        literal_table(out, value, indent, arena);
        break;
    }
}
