/* rewrite_doubts.c - warns about comparisons, sorts and sums of values of the
 * wrong form. They are valid SQL and may be meant, so their results stay. */
#include "tools/sql/rewrite_private.h"

#include "base/date.h"
#include "base/decimal.h"
#include "base/must.h"
#include "base/units.h"

#include <sqlite3.h>
#include <stdlib.h>

/* The constant or operation that a value meets, and for which it may have the
 * wrong type. */
enum doubt_use {
    DOUBT_NONE,
    DOUBT_NUMBER,       /* 7 */
    DOUBT_TRUTH,        /* true */
    DOUBT_QUOTED_TRUTH, /* 'true' */
    DOUBT_UNIT,         /* '1KB' */
    DOUBT_ARITHMETIC,
    DOUBT_CAST, /* to a type that SQLite takes for a number */
};

static const char doubt_truth[] =
    "a text, such as a header, is compared with true or false; write 'true' or "
    "'false' in quotes";
static const char doubt_unit[] =
    "a number is compared with text, and is less than any text; write it "
    "without quotes or a unit, as in bytes > 1000 or tls = true";
static const char doubt_date[] =
    "a date is text, so arithmetic uses only its year; write julianday(a) - "
    "julianday(b) for days, or date(a, '+1 day')";
static const char doubt_type[] =
    "SQLite does not know this type, so the cast keeps only the leading "
    "digits; write date(x), time(x), datetime(x) or cast(x as text)";

static void doubt_watch(struct rewrite *r, const struct term *term,
                        enum doubt_use use)
{
    if (r->matching_count == 0) {
        rewrite_wrap(r, term, "warn_if_unlike(",
                     arena_printf(r->arena, ", %d)", (int)use).ptr);
    }
}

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

/* The warning for a value in such a use, or NULL. */
static const char *doubt_explain(sqlite3_value *value, int constant)
{
    int type = sqlite3_value_type(value);
    const char *text =
        type == SQLITE_TEXT ? (const char *)sqlite3_value_text(value) : NULL;
    struct date date;

    if (constant == DOUBT_UNIT &&
        (type == SQLITE_INTEGER || type == SQLITE_FLOAT)) {
        return doubt_unit;
    }
    if (constant == DOUBT_ARITHMETIC && text != NULL &&
        (date_parse(text, &date) ||
         sqlite3_strglob("[0-2][0-9]:[0-5][0-9]*", text) == 0)) {
        return doubt_date;
    }
    if (constant == DOUBT_CAST && text != NULL && !doubt_is_numeral(text)) {
        return doubt_type;
    }
    if (constant == DOUBT_QUOTED_TRUTH && type == SQLITE_INTEGER) {
        return "JSON's true and false are 1 and 0 here, which equal no text; "
               "write true or false without quotes";
    }
    if (constant == DOUBT_TRUTH && text != NULL && doubt_is_truth(text)) {
        return doubt_truth;
    }
    if (constant == DOUBT_NUMBER && text != NULL && doubt_is_numeral(text)) {
        return "a text, such as a header, is compared with a number, and is "
               "greater than any number; convert it, as in cast(headers ->> "
               "'n' as numeric) = 7";
    }
    return NULL;
}

/* warn_if_unlike(value, enum doubt_use): the value. */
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

/* Without an exponent, which would make numbers of some hexadecimal ids. */
static bool doubt_is_decimal(struct str text)
{
    return decimal_is_valid(text) && memchr(text.ptr, 'e', text.len) == NULL &&
           memchr(text.ptr, 'E', text.len) == NULL;
}

/* The collation warn_if_numbers: as BINARY, but it warns if two numbers get the
 * wrong order. */
static int doubt_collate(void *arg, int a_bytes, const void *a_text,
                         int b_bytes, const void *b_text)
{
    struct why *warning = arg;
    struct str a = str_sub(a_bytes == 0 ? "" : a_text, (size_t)a_bytes);
    struct str b = str_sub(b_bytes == 0 ? "" : b_text, (size_t)b_bytes);
    int order = memcmp(a.ptr, b.ptr, MIN(a.len, b.len));

    order = order != 0 ? order : a_bytes - b_bytes;
    if (order != 0 && warning->text[0] == '\0' && doubt_is_decimal(a) &&
        doubt_is_decimal(b) &&
        decimal_compare(a, b) * (order < 0 ? -1 : 1) < 0) {
        struct str first = order < 0 ? a : b;
        struct str second = order < 0 ? b : a;

        (void)why_set(warning, ERR_INVALID,
                      "numbers are compared as text, so %.*s is less than "
                      "%.*s; write cast(... as numeric), or ->> instead of ->",
                      (int)MIN(first.len, (size_t)40), first.ptr,
                      (int)MIN(second.len, (size_t)40), second.ptr);
    }
    return order;
}

void rewrite_register(sqlite3 *db, struct why *warning)
{
    field_types_register(db);
    must(sqlite3_create_collation(db, "warn_if_numbers", SQLITE_UTF8, warning,
                                  doubt_collate) == SQLITE_OK);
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
    enum doubt_use constant = DOUBT_NONE;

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
        doubt_watch(r, term, constant);
        term->is_watched = true;
    }
}

void doubt_order(struct rewrite *r, const struct term *term, struct type type)
{
    if (type.hides_numbers && !r->has_collation && r->matching_count == 0) {
        rewrite_wrap(r, term, "(", " collate warn_if_numbers)");
    }
}

/* Whether more than white space follows a number, as in '1KB'. */
static bool doubt_has_suffix(const char *text)
{
    char *end;

    (void)strtod(text, &end);
    return end != text && end[strspn(end, " \t\r\n")] != '\0';
}

/* Whether the text does not begin with a number. */
static bool doubt_is_word(const char *text)
{
    char *end;

    (void)strtod(text, &end);
    return end == text;
}

/* Checks a column that is compared with a constant. */
static void doubt_column(struct rewrite *r, struct term *term,
                         const struct term *other, bool is_ordered)
{
    struct type type = term->type;
    const char *text =
        other->type.kind == TYPE_TEXT ? rewrite_string(r, other) : NULL;
    int64_t number;
    bool has_unit = text != NULL && (units_duration(str_of(text), &number) ||
                                     units_size(str_of(text), &number));

    if (type.is_config && has_unit) {
        rewrite_warn(
            r, arena_printf(
                   r->arena,
                   "configs have no units, so '%.40s' is compared as text; "
                   "write cast(value as numeric), and %lld for '%.40s'",
                   text, (long long)number, text)
                   .ptr);
    } else if (type.is_config && other->first == other->last &&
               rewrite_is(r, other->first, "true false")) {
        rewrite_warn(r, doubt_truth);
    } else if (type.converts_text && other->type.is_quoted &&
               (other->type.kind == TYPE_DATE ||
                (text != NULL && (doubt_has_suffix(text) ||
                                  (doubt_is_word(text) && !r->has_switch))))) {
        rewrite_warn(r, doubt_unit);
    } else if (type.kind == TYPE_UNKNOWN && !type.is_computed &&
               !type.is_text && !str_is_null(term->name) && !term->is_watched &&
               text != NULL &&
               (has_unit || (is_ordered && doubt_has_suffix(text)))) {
        /* The computed columns of a view do not declare that they are numbers.
         */
        doubt_watch(r, term, DOUBT_UNIT);
        term->is_watched = true;
    }
}

/* As text, '03:42:00' is less than '2:00'. */
static void doubt_hour(struct rewrite *r, const struct term *term,
                       const struct term *other)
{
    const char *text = rewrite_string(r, other);

    if (text != NULL && rewrite_is(r, term->first, "time strftime") &&
        sqlite3_strglob("[0-9]:[0-9][0-9]*", text) == 0) {
        rewrite_warn(r, "times of day compare as text; write the hour with two "
                        "digits, as in '02:00'");
    }
}

/* Checks one side of a comparison. */
static void doubt_side(struct rewrite *r, struct term *term,
                       const struct term *other, bool is_ordered)
{
    struct type type = term->type;

    field_compare(r, term, other, is_ordered);
    doubt_field(r, term, other);
    doubt_hour(r, term, other);
    doubt_column(r, term, other, is_ordered);
    doubt_operand(r, term, other->type, is_ordered);
    if (is_ordered) {
        /* A column of text turns the number into text. */
        type.hides_numbers |= type.is_text && other->type.kind == TYPE_NUMBER;
        doubt_order(r, term, type);
    } else {
        words_compare(r, term, other);
    }
}

void doubt_compare(struct rewrite *r, struct term *a, struct term *b,
                   bool is_ordered)
{
    doubt_side(r, a, b, is_ordered);
    doubt_side(r, b, a, is_ordered);
}

static bool doubt_is_date(struct type type)
{
    return (type.kind == TYPE_DATE || type.kind == TYPE_STAMP) &&
           !type.is_mixed;
}

void doubt_arithmetic(struct rewrite *r, const struct term *a,
                      const struct term *b)
{
    const struct term *operands[] = {a, b};

    for (size_t i = 0; i < ARRAY_COUNT(operands); i++) {
        struct type type = operands[i]->type;
        struct type other = operands[1 - i]->type;

        if (other.kind == TYPE_TIME && !other.is_made) {
            continue; /* the date is converted */
        }
        if (doubt_is_date(type)) {
            rewrite_warn(r, doubt_date);
        } else if (type.kind == TYPE_UNKNOWN && type.is_computed) {
            doubt_watch(r, operands[i], DOUBT_ARITHMETIC);
        }
    }
}

void doubt_call(struct rewrite *r, struct token function,
                const struct term *arguments)
{
    for (const struct term *at = arguments; at != NULL; at = at->next) {
        if (token_is(function, "min max")) {
            doubt_order(r, at, at->type);
        } else if (token_is(function, "avg sum total") &&
                   doubt_is_date(at->type)) {
            rewrite_warn(r, doubt_date);
        } else if (token_is(function, "avg") && at->type.kind == TYPE_UNKNOWN &&
                   at->type.is_computed) {
            doubt_watch(r, at, DOUBT_ARITHMETIC);
        }
    }
}

/* Tries a string constant on a date. Three modifiers work only on numbers. */
static bool doubt_is_modifier(struct rewrite *r, struct token modifier)
{
    struct token word = {TOKEN_WORD, token_value(modifier, r->arena)};
    const char *call = arena_printf(r->arena, "date('2026-01-31', %.*s)",
                                    STR_ARG(modifier.text))
                           .ptr;

    return token_is(word, "unixepoch julianday auto") ||
           rewrite_evaluate(r, call, NULL) != SQLITE_NULL;
}

void doubt_modifiers(struct rewrite *r, const struct term *modifiers)
{
    for (const struct term *at = modifiers; at != NULL; at = at->next) {
        const char *text = rewrite_string(r, at);

        if (text != NULL &&
            !doubt_is_modifier(r, rewrite_token(r, at->first))) {
            rewrite_warn(r,
                         arena_printf(r->arena,
                                      "SQLite does not know the modifier "
                                      "'%.40s', so the result is NULL; write "
                                      "'+01:00', '-1 day' or 'localtime'",
                                      text)
                             .ptr);
        }
    }
}

void doubt_cast(struct rewrite *r, const struct term *term, struct token to)
{
    if (token_is(to, "date time")) {
        rewrite_warn(r, doubt_type);
    } else if (token_is(to, "datetime timestamp timestamptz interval string "
                            "uuid json jsonb bool boolean")) {
        doubt_watch(r, term, DOUBT_CAST);
    }
}

void doubt_path(struct rewrite *r)
{
    struct token token = rewrite_token(r, r->at);
    const char *at =
        token.kind == TOKEN_STRING ? token_value(token, r->arena).ptr : "";

    if (*at == '.' ||
        (*at != '\0' && *at != '$' && at[strlen(at) - 1] == '.')) {
        rewrite_warn(r, "a dot at the start or end of a path is part of a "
                        "field's name; write 'city' or 'address.city'");
    }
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
