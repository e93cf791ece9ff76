/* rewrite_doubts.c - warns about comparisons with a constant of the wrong
 * form. They are valid SQL and may be meant, so their results stay. */
#include "tools/sql/rewrite_private.h"

#include "base/must.h"

#include <sqlite3.h>
#include <stdlib.h>

/* A constant that never equals a value that only looks the same. */
enum doubt_constant {
    DOUBT_NONE,
    DOUBT_NUMBER,       /* 7 */
    DOUBT_TRUTH,        /* true */
    DOUBT_QUOTED_TRUTH, /* 'true' */
};

/* As milliseconds, all these numbers are before March 1973. Smaller ones, such
 * as 0 and -1, are usually meant as they are. */
static void doubt_time(struct rewrite *r, double number)
{
    if (number >= 19000101 && number < 22000101) {
        rewrite_warn(r, arena_printf(r->arena,
                                     "%.0f is read as milliseconds since 1970; "
                                     "write a date in quotes, such as "
                                     "'2026-01-31'",
                                     number)
                            .ptr);
    } else if (number >= 1e8 && number < 1e11) {
        rewrite_warn(r, arena_printf(r->arena,
                                     "%.0f is read as milliseconds since 1970; "
                                     "if it counts seconds, write %.0f * 1000",
                                     number, number)
                            .ptr);
    }
}

static void doubt_operand(struct rewrite *r, struct term *term,
                          struct type other, bool is_ordered)
{
    struct type type = term->type;
    bool is_number = type.kind == TYPE_NUMBER || type.kind == TYPE_DERIVED;
    bool is_word = other.kind == TYPE_TEXT || other.kind == TYPE_DATE;

    if (type.kind == TYPE_STAMP ||
        (type.kind == TYPE_TIME && type.unit_ms == 1 && !type.is_shifted)) {
        doubt_time(r, other.value);
    }
    /* Only the rows tell whether max(x) or value ->> 'x' is a number. Such a
     * value may also be a word: ifnull(x, 'none') = 'none' is fine. */
    if (type.is_computed && other.is_quoted &&
        (is_number ||
         (type.kind == TYPE_UNKNOWN && (is_ordered || !is_word)))) {
        rewrite_wrap(r, term, "warn_if_number(", ")");
        term->type.is_computed = false; /* once is enough for a list */
    }
}

static bool doubt_is_truth(const char *text)
{
    return sqlite3_stricmp(text, "true") == 0 ||
           sqlite3_stricmp(text, "false") == 0;
}

static bool doubt_is_numeral(const char *text)
{
    char *end;

    (void)strtod(text, &end);
    return end != text && *end == '\0' &&
           text[strspn(text, "0123456789+-.eE")] == '\0';
}

/* The warning for a value that is compared with such a constant, or NULL. */
static const char *doubt_explain(sqlite3_value *value, int constant)
{
    int type = sqlite3_value_type(value);
    const char *text =
        type == SQLITE_TEXT ? (const char *)sqlite3_value_text(value) : NULL;

    if (constant == DOUBT_QUOTED_TRUTH && type == SQLITE_INTEGER) {
        return "JSON's true and false are 1 and 0 here, which equal no text; "
               "write true or false without quotes";
    }
    if (constant == DOUBT_TRUTH && text != NULL && doubt_is_truth(text)) {
        return "a text, such as a header, is compared with true or false; "
               "write 'true' or 'false' in quotes";
    }
    if (constant == DOUBT_NUMBER && text != NULL && doubt_is_numeral(text)) {
        return "a text, such as a header, is compared with a number, and is "
               "greater than any number; convert it, as in cast(headers ->> "
               "'n' as numeric) = 7";
    }
    return NULL;
}

/* warn_if_unlike(value, enum doubt_constant): the value. */
static void doubt_warn_if_unlike(sqlite3_context *context, int count,
                                 sqlite3_value **values)
{
    struct why *warning = sqlite3_user_data(context);
    const char *text = doubt_explain(values[0], sqlite3_value_int(values[1]));

    (void)count;
    if (text != NULL && warning->text[0] == '\0') {
        (void)why_set(warning, ERR_INVALID, "%s", text);
    }
    sqlite3_result_value(context, values[0]);
}

void rewrite_register(sqlite3 *db, struct why *warning)
{
    must(sqlite3_create_function(
             db, "warn_if_unlike", 2,
             SQLITE_UTF8 | SQLITE_INNOCUOUS | SQLITE_DETERMINISTIC, warning,
             doubt_warn_if_unlike, NULL, NULL) == SQLITE_OK);
}

/* Checks a computed value of unknown type, such as a field of JSON, if the
 * other operand is a constant. */
static void doubt_field(struct rewrite *r, struct term *term,
                        const struct term *other)
{
    struct token token = rewrite_token(r, other->last);
    enum doubt_constant constant = DOUBT_NONE;

    if (!term->type.is_computed || term->type.kind != TYPE_UNKNOWN ||
        term->is_watched ||
        other->first + rewrite_is(r, other->first, "-") != other->last) {
        return;
    }
    if (token.kind == TOKEN_NUMBER) {
        constant = DOUBT_NUMBER;
    } else if (token_is(token, "true false")) {
        constant = DOUBT_TRUTH;
    } else if (token.kind == TOKEN_STRING) {
        const char *text = token_value(token, r->arena).ptr;

        if (doubt_is_truth(text)) {
            constant = DOUBT_QUOTED_TRUTH;
        } else if (rewrite_is(r, term->last - 1, "->") &&
                   strchr("\"{[", text[0]) == NULL &&
                   strcmp(text, "null") != 0 && !doubt_is_numeral(text)) {
            rewrite_warn(r, "-> gives JSON, in which a text has double quotes; "
                            "write ->> to get the text");
        }
    }
    if (constant != DOUBT_NONE) {
        rewrite_wrap(r, term, "warn_if_unlike(",
                     arena_printf(r->arena, ", %d)", (int)constant).ptr);
        term->is_watched = true;
    }
}

void doubt_compare(struct rewrite *r, struct term *a, struct term *b,
                   bool is_ordered)
{
    field_compare(r, a, b, is_ordered);
    field_compare(r, b, a, is_ordered);
    doubt_field(r, a, b);
    doubt_field(r, b, a);
    doubt_operand(r, a, b->type, is_ordered);
    doubt_operand(r, b, a->type, is_ordered);
}

void doubt_path(struct rewrite *r)
{
    struct token token = rewrite_token(r, r->at);
    const char *at =
        token.kind == TOKEN_STRING ? token_value(token, r->arena).ptr : "";

    if (*at != '$') {
        return; /* json_field() reads the index */
    }
    /* Dots behind a double quote may be part of a name. */
    for (; *at != '\0' && *at != '"'; at++) {
        size_t digits = *at == '.' ? strspn(at + 1, "0123456789") : 0;

        if (digits > 0 && (at[digits + 1] == '.' || at[digits + 1] == '\0')) {
            rewrite_warn(r, "a number behind a dot is a name in a JSON path; "
                            "write an array's index in brackets, as in "
                            "'$.items[0].sku', or a name in double quotes");
        }
    }
}
