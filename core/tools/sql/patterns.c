/* patterns.c - see patterns.h.
 *
 * The matchers are those of SQLite and base/regex. Both need UTF-8, so a byte
 * that they cannot read becomes a character for private use. The time of like
 * and glob is at most the length of the value times that of the pattern. */
#include "tools/sql/patterns.h"

#include "base/mem.h"
#include "base/must.h"
#include "base/regex.h"
#include "base/text.h"
#include "plugin/lua/watchdog.h"
#include "tools/sql/records_text.h"

#include <sqlite3.h>

enum {
    PATTERNS_PRIVATE = 0x10ff00, /* plus a byte: the character for that byte */
    PATTERNS_ESCAPE = 1,         /* this byte needs no such character */
};

/* An argument as UTF-8 that ends in a NUL. */
struct patterns_text {
    struct str escape; /* in: of a pattern; empty: none */
    bool keeps_nul;    /* in */
    struct str text;
    char *copy; /* for sqlite3_free(); NULL: the text is SQLite's */
};

static void patterns_add_private(sqlite3_str *out, uint8_t byte)
{
    const uint8_t utf8[] = {0xf4, 0x8f, (uint8_t)(0xbc | byte >> 6),
                            (uint8_t)(0x80 | (byte & 0x3f))};

    sqlite3_str_append(out, (const char *)utf8, sizeof(utf8));
}

/* It replaces the escape too, because sqlite3_strlike() would take % or _ for a
 * wildcard. False: out of memory. */
static bool patterns_convert(struct patterns_text *it)
{
    sqlite3_str *out = sqlite3_str_new(NULL);
    bool is_escaped = false;

    for (struct str rest = it->text; rest.len > 0;) {
        size_t bytes = text_character(rest);
        struct str one = str_sub(rest.ptr, MAX(bytes, (size_t)1));

        is_escaped = !is_escaped && str_eq(one, it->escape);
        if (is_escaped) {
            patterns_add_private(out, PATTERNS_ESCAPE);
        } else if (bytes == 0 || (one.ptr[0] == '\0' && !it->keeps_nul)) {
            patterns_add_private(out, (uint8_t)one.ptr[0]);
        } else {
            sqlite3_str_append(out, one.ptr, (int)one.len);
        }
        rest = str_sub(rest.ptr + one.len, rest.len - one.len);
    }
    it->text.len = (size_t)sqlite3_str_length(out);
    it->text.ptr = it->copy = sqlite3_str_finish(out);
    return it->copy != NULL;
}

/* False: the result is NULL or an error. */
static bool patterns_read(sqlite3_context *context, sqlite3_value *value,
                          struct patterns_text *it)
{
    it->text.ptr = (const char *)sqlite3_value_text(value);
    it->text.len = (size_t)sqlite3_value_bytes(value);
    if (it->text.len > 0 && it->text.ptr != NULL &&
        (it->escape.len > 0 || !records_is_text(it->text)) &&
        !patterns_convert(it)) {
        sqlite3_result_error_nomem(context);
    }
    return it->text.ptr != NULL;
}

/* Sets the result. Warns if JSON's escapes may have hidden a match. */
static void patterns_answer(sqlite3_context *context, sqlite3_value *pattern,
                            struct str value, bool matches)
{
    struct why *warning = sqlite3_user_data(context);
    const unsigned char *at = sqlite3_value_text(pattern);

    sqlite3_result_int(context, matches);
    if (matches || at == NULL || warning->text[0] != '\0') {
        return;
    }
    while (*at != '\0' && *at < 0x80) {
        at++;
    }
    if (*at != '\0' && memmem(value.ptr, value.len, "\\u", 2) != NULL) {
        (void)why_set(warning, ERR_INVALID,
                      "a value has JSON escapes such as \\u00f6, which the "
                      "pattern's non-ASCII characters do not match; search a "
                      "field, as in value ->> 'city' like ...");
    }
}

static void patterns_match(sqlite3_context *context, sqlite3_value **values,
                           struct str escape, bool is_glob)
{
    struct patterns_text pattern = {.escape = escape};
    struct patterns_text value = {0};

    if (sqlite3_value_bytes(values[0]) >
        sqlite3_limit(sqlite3_context_db_handle(context),
                      SQLITE_LIMIT_LIKE_PATTERN_LENGTH, -1)) {
        sqlite3_result_error(context, "LIKE or GLOB pattern too complex", -1);
    } else if (patterns_read(context, values[0], &pattern) &&
               patterns_read(context, values[1], &value)) {
        int differs = is_glob
                          ? sqlite3_strglob(pattern.text.ptr, value.text.ptr)
                          : sqlite3_strlike(pattern.text.ptr, value.text.ptr,
                                            PATTERNS_PRIVATE + PATTERNS_ESCAPE);

        patterns_answer(context, values[0], value.text, differs == 0);
    }
    sqlite3_free(pattern.copy);
    sqlite3_free(value.copy);
}

/* like(pattern, value [, escape]) */
static void patterns_like(sqlite3_context *context, int count,
                          sqlite3_value **values)
{
    struct str escape = STR_LIT("");

    if (count == 3) {
        escape = str_of((const char *)sqlite3_value_text(values[2]));
        if (str_is_null(escape)) {
            return;
        }
        if (escape.len == 0 ||
            MAX(text_character(escape), (size_t)1) != escape.len) {
            sqlite3_result_error(
                context, "ESCAPE expression must be a single character", -1);
            return;
        }
    }
    patterns_match(context, values, escape, false);
}

/* glob(pattern, value) */
static void patterns_glob(sqlite3_context *context, int count,
                          sqlite3_value **values)
{
    (void)count;
    patterns_match(context, values, STR_LIT(""), true);
}

/* ---- regexp ---- */

/* SQLite keeps it from row to row if the expression is a constant. */
struct patterns_regex {
    struct arena arena;
    struct regex *regex;
};

static void patterns_free_regex(void *arg)
{
    struct patterns_regex *it = arg;

    arena_reset(&it->arena);
    mem_free(it);
}

/* Compiles the expression so that it matches anywhere in a value. It is first
 * compiled alone, so that errors are about the user's text. NULL: the result is
 * NULL or an error. */
static struct patterns_regex *patterns_compile(sqlite3_context *context,
                                               sqlite3_value *value)
{
    const char *text = (const char *)sqlite3_value_text(value);
    struct patterns_regex *it;
    struct why why;

    if (text == NULL) {
        return NULL;
    }
    if (strlen(text) != (size_t)sqlite3_value_bytes(value)) {
        sqlite3_result_error(
            context, "write a NUL in a regular expression as \\x00", -1);
        return NULL;
    }
    it = MEM_NEW(struct patterns_regex);
    if (regex_compile(str_of(text), &it->arena, &it->regex, &why) ||
        regex_compile(arena_printf(&it->arena, "(?s:.*)(?:%s)(?s:.*)", text),
                      &it->arena, &it->regex, &why)) {
        sqlite3_result_error(context, why.text, -1);
        patterns_free_regex(it);
        return NULL;
    }
    return it;
}

/* regexp(expression, value) */
static void patterns_regexp(sqlite3_context *context, int count,
                            sqlite3_value **values)
{
    struct patterns_regex *kept = sqlite3_get_auxdata(context, 0);
    struct patterns_regex *it =
        kept != NULL ? kept : patterns_compile(context, values[0]);
    struct patterns_text value = {.keeps_nul = true};

    (void)count;
    if (it != NULL && patterns_read(context, values[1], &value)) {
        struct regex_search search = {.regex = it->regex,
                                      .cpu_ns = watchdog_cpu_ns};
        enum regex_result result = regex_match(&search, value.text);

        if (result == REGEX_MATCH || result == REGEX_NO_MATCH) {
            patterns_answer(context, values[0], value.text,
                            result == REGEX_MATCH);
        } else {
            sqlite3_result_error(context,
                                 "the regular expression is too complex for a "
                                 "value; simplify it, or use like",
                                 -1);
        }
    }
    sqlite3_free(value.copy);
    if (it != kept) {
        sqlite3_set_auxdata(context, 0, it, patterns_free_regex);
    }
}

void patterns_register(sqlite3 *db, struct why *warning)
{
    static const struct {
        const char *name;
        int arguments;
        void (*call)(sqlite3_context *, int, sqlite3_value **);
    } functions[] = {
        {"like", 2, patterns_like},
        {"like", 3, patterns_like},
        {"glob", 2, patterns_glob},
        {"regexp", 2, patterns_regexp},
    };
    int flags = SQLITE_UTF8 | SQLITE_INNOCUOUS | SQLITE_DETERMINISTIC;

    for (size_t i = 0; i < ARRAY_COUNT(functions); i++) {
        must(sqlite3_create_function(
                 db, functions[i].name, functions[i].arguments, flags, warning,
                 functions[i].call, NULL, NULL) == SQLITE_OK);
    }
}
