/* rewrite_times.c - which expressions are times, and how their operands are
 * converted. */
#include "tools/sql/rewrite_private.h"

#include "base/date.h"
#include "base/units.h"
#include "tools/sql/time_functions.h"

#include <inttypes.h>
#include <sqlite3.h>
#include <stdlib.h>

enum { TYPE_SECOND_MS = 1000 };

static const char type_use_a_date[] =
    "SQLite does not read this as a time; " TIME_REMEDY;

static struct type type_of(enum type_kind kind)
{
    return (struct type){.kind = kind};
}

static struct type type_time(double unit_ms)
{
    return (struct type){.kind = TYPE_TIME, .unit_ms = unit_ms};
}

static bool type_is_time(struct type type)
{
    return type.kind == TYPE_TIME || type.kind == TYPE_STAMP;
}

static bool type_is_string(struct type type)
{
    return type.kind == TYPE_DATE || type.kind == TYPE_TEXT;
}

static bool type_is_ms_or_seconds(struct type time)
{
    return time.unit_ms == 1 || time.unit_ms == TYPE_SECOND_MS;
}

bool sql_is_time_name(struct str name)
{
    return str_eq(name, STR_LIT("at")) || str_eq(name, STR_LIT("timestamp")) ||
           (name.len > 3 && memcmp(name.ptr + name.len - 3, "_at", 3) == 0);
}

static bool type_is_config(const char *table, const char *name)
{
    return strcmp(name, "value") == 0
               ? sqlite3_strglob("*_configs", table) == 0 ||
                     strcmp(table, "settings") == 0
               : strcmp(name, "old_value") == 0 ||
                     strcmp(name, "new_value") == 0;
}

struct type type_of_column(const char *table, const char *name,
                           const char *declared)
{
    bool is_text = sqlite3_stricmp(declared, "text") == 0 ||
                   sqlite3_strnicmp(table, "readable_", 9) == 0;
    struct type type = type_time(1);

    if (name == NULL) {
        return type_of(TYPE_UNKNOWN);
    }
    if (!sql_is_time_name(str_of(name)) &&
        !(sqlite3_stricmp(table, "alerts") == 0 &&
          strcmp(name, "since") == 0)) {
        /* The computed columns of a view have no declared type. */
        bool is_number = declared != NULL
                             ? sqlite3_stricmp(declared, "integer") == 0
                             : sqlite3_strglob("*_ms", name) == 0 ||
                                   strcmp(name, "partition") == 0;
        bool is_config = !is_number && type_is_config(table, name);

        return (struct type){.kind = is_number ? TYPE_NUMBER : TYPE_UNKNOWN,
                             .converts_text = is_number,
                             .is_text = is_text,
                             .is_config = is_config,
                             .hides_numbers = is_config,
                             .words = words_of_column(table, name)};
    }
    type.is_column = true;
    return is_text ? type_of(TYPE_STAMP) : type;
}

struct type type_of_string(struct str value)
{
    struct type type = {.is_quoted = value.len > 0};
    struct date date;
    int64_t number;
    char *end;
    double real = strtod(value.ptr, &end);

    if (date_parse(value.ptr, &date)) {
        type.kind = TYPE_DATE;
        type.width = value.len == TYPE_DATE_WIDTH ? TYPE_DATE_WIDTH : 0;
    } else if (str_to_i64(value, &number) &&
               ((number >= 1900 && number < 2200) ||
                (number >= 19000101 && number < 22000101))) {
        /* '2026' and '20260131' are meant as dates, not as early 1970. */
        type.kind = TYPE_MISTAKEN;
        type.is_year = number < 2200;
    } else if (*end == '\0') {
        type.value = real;
    } else {
        type.kind = TYPE_TEXT;
    }
    return type;
}

static struct type type_common(struct type a, struct type b)
{
    if (a.kind == TYPE_NULL || b.kind == TYPE_NULL) {
        return a.kind == TYPE_NULL ? b : a;
    }
    if (b.kind != a.kind && a.kind != TYPE_TIME && type_is_time(b)) {
        return type_common(b, a);
    }
    if (a.kind == TYPE_TIME && b.kind == TYPE_TIME && a.unit_ms != b.unit_ms) {
        return type_of(TYPE_DERIVED);
    }
    if (a.kind != b.kind && !type_is_time(a)) {
        if (a.kind == TYPE_DERIVED || b.kind == TYPE_DERIVED) {
            return type_of(TYPE_DIGITS);
        }
        return type_of(type_is_string(a) && type_is_string(b) ? TYPE_TEXT
                                                              : TYPE_UNKNOWN);
    }
    a.is_mixed |=
        b.is_mixed ||
        (a.kind != b.kind && (a.kind == TYPE_STAMP || b.kind != TYPE_NUMBER));
    a.width = a.width == b.width ? a.width : 0;
    a.is_unix &= b.is_unix;
    a.is_made |= b.is_made;
    a.is_column &= b.is_column;
    a.is_shifted |= b.is_shifted;
    a.is_quoted &= b.is_quoted;
    a.is_computed &= b.is_computed;
    a.is_config &= b.is_config;
    a.words = a.words == b.words ? a.words : NULL;
    a.value = a.value == b.value ? a.value : 0;
    return a;
}

struct type type_either(struct type a, struct type b)
{
    struct type type = type_common(a, b);

    type.field = a.field != NULL ? a.field : b.field;
    type.hides_numbers = a.hides_numbers || b.hides_numbers;
    return type;
}

/* ---- conversions ---- */

/* The text of a call that converts an expression. */
struct conversion {
    const char *before; /* NULL: the expression needs no conversion */
    const char *after;
};

/* What happens to text that is not a time. Where it only fails to be equal, as
 * in a join, "no match" is the right answer. Where the other side may be text
 * too, the query may be right. */
static enum time_other type_on_other(struct type from, struct type to,
                                     bool is_ordered)
{
    if ((type_is_time(from) && from.is_mixed) ||
        !(is_ordered || (from.kind == TYPE_TEXT && !to.is_mixed))) {
        return TIME_OTHER_STAYS;
    }
    return to.kind == TYPE_STAMP || to.is_mixed ? TIME_OTHER_WARNS
                                                : TIME_OTHER_FAILS;
}

/* Fails the query, or only warns if `time` may also be another text. */
static void type_refuse(struct rewrite *r, size_t at, struct type time,
                        const char *message)
{
    if (time.is_mixed) {
        rewrite_warn(r, message);
    } else {
        rewrite_fail(r, at, message);
    }
}

/* to: of TYPE_TIME. */
static struct conversion type_to_number(struct rewrite *r, size_t at,
                                        struct type from, struct type to,
                                        bool is_ordered)
{
    bool is_scaled = from.is_unix && to.unit_ms == 1;

    /* With another unit, the query has converted the time itself, as in
     * at / 86400000.0 + 2440587.5 < julianday('now'). */
    if (from.kind == TYPE_MISTAKEN ||
        ((from.kind == TYPE_JULIAN || from.kind == TYPE_NUMERAL) &&
         type_is_ms_or_seconds(to))) {
        type_refuse(r, at, to, type_use_a_date);
        return (struct conversion){0};
    }
    if (from.kind == TYPE_TIME && (from.is_made || is_scaled)) {
        /* unixepoch() counts seconds, and strftime('%s') gives them as text. */
        return (struct conversion){"((", is_scaled ? ") * 1000)" : ") + 0)"};
    }
    if (from.kind == TYPE_NULL || from.kind == TYPE_NUMBER ||
        from.kind == TYPE_DERIVED || from.kind == TYPE_JULIAN ||
        (from.kind == TYPE_TIME && !from.is_mixed)) {
        return (struct conversion){0};
    }
    return (struct conversion){
        "time_number(", arena_printf(r->arena, ", %.17g, %d)", to.unit_ms,
                                     (int)type_on_other(from, to, is_ordered))
                            .ptr};
}

/* to: of TYPE_STAMP. */
static struct conversion type_to_stamp(struct rewrite *r, size_t at,
                                       struct type from, struct type to,
                                       bool is_ordered)
{
    /* A year in quotes is the start of a time as text, and compares well. */
    if ((from.kind == TYPE_MISTAKEN && !from.is_year) ||
        from.kind == TYPE_JULIAN) {
        type_refuse(r, at, to, type_use_a_date);
        return (struct conversion){0};
    }
    if (from.kind == TYPE_TIME) {
        return (struct conversion){
            "time_text((",
            arena_printf(r->arena, ") * %.17g, 0)", from.unit_ms).ptr};
    }
    if (from.kind == TYPE_NULL ||
        (from.kind == TYPE_STAMP && !from.is_made && !from.is_mixed)) {
        return (struct conversion){0};
    }
    return (struct conversion){
        "time_text(", arena_printf(r->arena, ", %d)",
                                   (int)type_on_other(from, to, is_ordered))
                          .ptr};
}

/* How to convert a value that is compared with a value of the type `to`. Fails
 * at the token if that is not possible. */
static struct conversion type_convert(struct rewrite *r, size_t at,
                                      struct type from, struct type to,
                                      bool is_ordered)
{
    if (to.kind == TYPE_TIME && !to.is_made) {
        return type_to_number(r, at, from, to, is_ordered);
    }
    if (to.kind == TYPE_STAMP) {
        return type_to_stamp(r, at, from, to, is_ordered);
    }
    if ((to.kind == TYPE_DERIVED &&
         (type_is_string(from) || from.kind == TYPE_STAMP)) ||
        (to.kind == TYPE_DIGITS && from.kind == TYPE_DATE)) {
        rewrite_fail(r, at,
                     "this text is compared with a value that is computed from "
                     "milliseconds; compare the time itself, as in at > "
                     "'2026-01-31' or at > ago('1h')");
    }
    return (struct conversion){0};
}

static void type_apply(struct rewrite *r, const struct term *term,
                       struct type to, bool is_ordered)
{
    struct conversion call =
        type_convert(r, term->first, term->type, to, is_ordered);

    if (call.before != NULL) {
        rewrite_wrap(r, term, call.before, call.after);
    }
}

/* Of two operands, the one with the higher rank keeps its form. */
static int type_rank(struct type type)
{
    switch (type.kind) {
    case TYPE_TIME:
        return type.is_made ? 0 : 4;
    case TYPE_STAMP:
        return 3;
    case TYPE_DERIVED:
        return 2;
    default:
        return type.kind == TYPE_DIGITS;
    }
}

static struct type type_target(struct type a, struct type b)
{
    if (a.kind == TYPE_DATE && b.kind == TYPE_TIME) {
        return type_target(b, a);
    }
    if (a.kind == TYPE_TIME && b.kind == TYPE_DATE) {
        a.is_made = false; /* unixepoch() > '2026-01-31' */
    }
    return type_rank(b) > type_rank(a) ||
                   (a.is_unix && b.unit_ms == 1 && !b.is_made)
               ? b
               : a;
}

void type_require_alike(struct rewrite *r, size_t at, struct type a,
                        struct type b)
{
    struct type to = type_target(a, b);

    /* Two texts are equal or not as they are. */
    if (to.kind == TYPE_STAMP && a.kind != TYPE_TIME && b.kind != TYPE_TIME) {
        return;
    }
    if (a.kind != b.kind && a.kind != TYPE_UNKNOWN && b.kind != TYPE_UNKNOWN &&
        (type_convert(r, at, a, to, false).before != NULL ||
         type_convert(r, at, b, to, false).before != NULL)) {
        type_refuse(r, at, to,
                    "this compares a time with a value of another form; "
                    "compare these two columns with = in an ON or WHERE "
                    "clause, which converts them");
    }
}

/* ---- comparisons ---- */

static bool type_is_row(const struct term *term)
{
    return term->items != NULL && term->items->next != NULL;
}

/* Looks through further parentheses around a row: ((a, b)). */
static void type_unwrap(struct term *term)
{
    while (!term->is_query && term->items != NULL && !type_is_row(term)) {
        term->is_query = term->items->is_query;
        term->items = term->items->items;
    }
}

/* Compares rows column by column, by taking their items. */
static void type_compare_rows(struct rewrite *r, struct term *rows,
                              bool is_ordered)
{
    while (rows->items != NULL) {
        struct type to = rows->items->type;
        bool has_query = false;

        for (struct term *at = rows; at && at->items; at = at->next) {
            to = type_target(to, at->items->type);
            has_query |= at->is_query;
            if (at != rows && !has_query) {
                doubt_compare(r, rows->items, at->items, is_ordered);
            }
        }
        for (struct term *at = rows; at && at->items; at = at->next) {
            /* The columns of a query cannot be converted, and texts only
             * compare if all or none of them are. */
            if (at->is_query || (has_query && to.kind == TYPE_STAMP)) {
                type_require_alike(r, at->first, at->items->type, to);
            } else {
                type_apply(r, at->items, to, is_ordered);
            }
            at->items = at->items->next;
        }
    }
}

/* Prepares an operand for its comparison with a number that is not a time. */
static void type_meet_number(struct rewrite *r, const struct term *term,
                             bool is_ordered)
{
    struct token token = rewrite_token(r, term->first);
    int64_t ms;

    if (term->type.kind == TYPE_NUMERAL) {
        rewrite_wrap(r, term, "cast(", " as numeric)");
    } else if (is_ordered && term->type.kind == TYPE_TEXT &&
               token.kind == TOKEN_STRING &&
               units_duration(token_value(token, r->arena), &ms)) {
        rewrite_fail(r, term->first,
                     arena_printf(r->arena,
                                  "this length of time is compared with a "
                                  "number; write it in milliseconds: %" PRId64,
                                  ms)
                         .ptr);
    }
}

void type_compare(struct rewrite *r, struct term *operands, bool is_ordered)
{
    size_t mixed_count = 0;
    bool has_number = false;
    bool are_alike = true;
    bool are_words = true; /* all operands that are not times */
    struct type to;

    if (operands == NULL) {
        return;
    }
    for (struct term *at = operands; at != NULL; at = at->next) {
        type_unwrap(at);
    }
    if (type_is_row(operands)) {
        type_compare_rows(r, operands, is_ordered);
        return;
    }
    to = operands->type;
    for (const struct term *at = operands; at != NULL; at = at->next) {
        to = type_target(to, at->type);
    }
    for (struct term *at = operands; at != NULL; at = at->next) {
        /* It becomes a number, and so does a date among the other operands. */
        if (to.kind == TYPE_TIME && !to.is_made &&
            at->type.kind == TYPE_UNKNOWN) {
            at->type.is_computed = false;
            (void)field_meet(r, at, to);
        }
        if (at != operands) {
            doubt_compare(r, operands, at, is_ordered);
        }
        are_words &= at->type.is_mixed || at->type.kind == TYPE_TEXT ||
                     at->type.kind == TYPE_MISTAKEN;
        mixed_count += at->type.is_mixed;
        has_number |= at->type.kind == TYPE_NUMBER;
        are_alike &= at->type.width == operands->type.width;
    }
    /* A conversion would cost a join on days its index. */
    if (are_alike && to.width != 0) {
        return;
    }
    for (const struct term *at = operands; at != NULL; at = at->next) {
        if (has_number && type_rank(to) == 0) {
            type_meet_number(r, at, is_ordered);
        } else if (!(at->type.is_mixed && mixed_count == 1 && are_words)) {
            /* Names among times stay as they are, to compare with a word. */
            type_apply(r, at, to, is_ordered);
        }
    }
}

void type_compare_in(struct rewrite *r, struct term *left, struct term *set)
{
    struct conversion call;
    struct type to;

    type_unwrap(left);
    if (!set->is_query || type_is_row(left) || set->items == NULL) {
        left->next = set->is_query ? set : set->items;
        type_compare(r, left, false);
        return;
    }
    to = type_target(left->type, set->items->type);
    field_compare_in(r, left, set->items);
    type_apply(r, left, to, false);
    call = type_convert(r, set->first, set->items->type, to, false);
    if (call.before != NULL) {
        rewrite_wrap(r, set, "(with \"in \"(v) as (select * from ",
                     arena_printf(r->arena, ") select %sv%s from \"in \")",
                                  call.before, call.after)
                         .ptr);
    }
}

void type_match(struct rewrite *r, const struct term *left,
                const struct term *pattern)
{
    struct token token = rewrite_token(r, pattern->first);
    const char *text = token_value(token, r->arena).ptr;

    if (left->type.kind == TYPE_TIME && !left->type.is_made &&
        (pattern->first != pattern->last || token.kind != TOKEN_STRING ||
         sqlite3_strglob("*[0-9%_*?]-[0-9][0-9]*", text) == 0 ||
         sqlite3_strglob("*[0-9%_*?][:T]*", text) == 0 ||
         sqlite3_strglob("*20[0-9][0-9][-%*]*", text) == 0)) {
        type_refuse(r, pattern->first, left->type,
                    "a time is a number, which a pattern of a date never "
                    "matches; write date(at) = '2026-01-31', or "
                    "datetime(at) like '2026-01%'");
    }
}

/* ---- operators and functions ---- */

/* The value of a number, or of a product such as (60 * 1000); 0 for other
 * expressions. */
static double type_constant(const struct rewrite *r, const struct term *term)
{
    double product = 1;

    for (size_t at = term->first; at <= term->last; at++) {
        struct token token = rewrite_token(r, at);

        if (token.kind == TOKEN_NUMBER) {
            product *= strtod(token_value(token, r->arena).ptr, NULL);
        } else if (!token_is(token, "( * )")) {
            return 0;
        }
    }
    return product;
}

/* Whether the tokens are a date without quotes: 2026-01-31, 01/31/2026. */
static bool type_lacks_quotes(const struct rewrite *r, size_t first,
                              size_t last)
{
    const char *begin = rewrite_token(r, first).text.ptr;
    struct str end = rewrite_token(r, last).text;
    struct date date;
    const char *text;

    if (last != first + 4 || end.ptr + end.len - begin > TYPE_DATE_WIDTH) {
        return false;
    }
    text =
        arena_str(r->arena, str_sub(begin, (size_t)(end.ptr + end.len - begin)))
            .ptr;
    return date_parse(text, &date) ||
           sqlite3_strglob("20[0-9][0-9]/[0-9]*/[0-9]*", text) == 0 ||
           sqlite3_strglob("[0-9]*[-/][0-9]*[-/]20[0-9][0-9]", text) == 0;
}

static struct type type_of_sum(struct rewrite *r, struct term *left,
                               struct term *right)
{
    struct type to = type_target(left->type, right->type);
    struct type a = left->type;
    struct type b = right->type;
    const struct term *other = a.kind == TYPE_TIME ? right : left;

    if (to.kind == TYPE_TIME && !to.is_made) {
        if (type_is_string(other->type) || other->type.kind == TYPE_STAMP) {
            type_apply(r, other, to, true);
            return type_of(TYPE_DERIVED);
        }
        /* A field of a record may be a date, of which SQLite takes the year. */
        if (other->type.kind == TYPE_UNKNOWN) {
            type_apply(r, other, to, false);
        }
    }
    if (a.kind == TYPE_DATE || a.kind == TYPE_STAMP ||
        (a.kind == TYPE_MISTAKEN && !a.is_year) ||
        type_lacks_quotes(r, left->first, right->last)) {
        return type_of(TYPE_MISTAKEN);
    }
    if (a.kind == TYPE_TIME && b.kind == TYPE_TIME) {
        return type_of(TYPE_DERIVED);
    }
    if (a.kind == TYPE_TIME || b.kind == TYPE_TIME) {
        to = a.kind == TYPE_TIME ? a : b;
        to.is_column = to.is_mixed = false;
        to.is_shifted |= other->type.value == 0 || other->type.value >= 1e11;
        return to;
    }
    if (a.kind == TYPE_JULIAN && b.kind != TYPE_JULIAN) {
        return a;
    }
    return type_of(type_rank(to) > 0 ? TYPE_DERIVED : TYPE_NUMBER);
}

/* The result of an operator for two constants; 0 if either is unknown. */
static double type_fold(double a, struct token sign, double b)
{
    if (a == 0 || b == 0 || !token_is(sign, "+ - * /")) {
        return 0;
    }
    if (token_is(sign, "+ -")) {
        return token_is(sign, "+") ? a + b : a - b;
    }
    return token_is(sign, "*") ? a * b : a / b;
}

static struct type type_of_result(struct rewrite *r, struct term *left,
                                  struct token sign, struct term *right)
{
    struct type to = type_target(left->type, right->type);
    double factor = type_constant(r, right);

    if (token_is(sign, "+ -")) {
        return type_of_sum(r, left, right);
    }
    if (token_is(sign, "|| -> ->>")) {
        return type_of(TYPE_UNKNOWN);
    }
    if ((left->type.kind == TYPE_MISTAKEN && !left->type.is_year) ||
        type_lacks_quotes(r, left->first, right->last)) {
        return type_of(TYPE_MISTAKEN);
    }
    if (left->type.kind == TYPE_TIME && factor > 0 && factor < 1e15 &&
        token_is(sign, "* /")) {
        double unit_ms = token_is(sign, "/") ? left->type.unit_ms * factor
                                             : left->type.unit_ms / factor;

        if (unit_ms > 1e-15 && unit_ms < 1e15) {
            to = type_time(unit_ms);
            to.is_shifted = left->type.is_shifted;
            return to;
        }
    }
    return type_of(type_rank(to) > 0 ? TYPE_DERIVED : TYPE_NUMBER);
}

struct type type_of_operator(struct rewrite *r, struct term *left,
                             struct token sign, struct term *right)
{
    struct type type = type_of_result(r, left, sign, right);

    type.value = type.kind == TYPE_NUMBER
                     ? type_fold(left->type.value, sign, right->type.value)
                     : 0;
    return type;
}

struct type type_of_cast(struct type from, struct token to)
{
    from.is_computed = false;
    if (token_is(to, "text varchar nvarchar char nchar character clob blob")) {
        return from.kind == TYPE_TIME || from.kind == TYPE_DERIVED
                   ? type_of(TYPE_DIGITS)
               : from.kind == TYPE_STAMP || type_is_string(from)
                   ? from
                   : type_of(TYPE_UNKNOWN);
    }
    /* SQLite has no type for dates: cast('2026-01-31' as date) is 2026. */
    if (token_is(to, "date datetime timestamp") && from.kind == TYPE_TIME) {
        return type_of(TYPE_DERIVED);
    }
    if (from.kind == TYPE_DATE || from.kind == TYPE_STAMP) {
        return type_of(TYPE_MISTAKEN);
    }
    from.is_column = from.is_mixed = false;
    return from.kind == TYPE_TIME || from.kind == TYPE_DERIVED
               ? from
               : (struct type){.kind = TYPE_NUMBER, .converts_text = true};
}

static bool type_is_literal(const struct rewrite *r, const struct term *term,
                            const char *text)
{
    struct token token = rewrite_token(r, term == NULL ? 0 : term->first);

    return term != NULL && token.kind == TOKEN_STRING &&
           sqlite3_stricmp(token_value(token, r->arena).ptr, text) == 0;
}

/* Prepares the argument of a date function that only the rows show to be a
 * time. takes_seconds: by the modifier 'unixepoch' or 'auto'. */
static void type_unknown_argument(struct rewrite *r, const struct term *time,
                                  bool takes_seconds)
{
    bool is_unknown = time->type.kind == TYPE_UNKNOWN;

    /* A modifier from a column may be 'unixepoch'. */
    if (type_is_literal(r, time->next, "julianday") ||
        (time->next != NULL && !str_is_null(time->next->name))) {
        (void)field_use(r, time, FIELD_VALUE);
        return;
    }
    (void)field_use(r, time, takes_seconds ? FIELD_SECONDS : FIELD_DATE_CALL);
    if (r->matching_count > 0) {
        return;
    }
    if (takes_seconds && is_unknown) {
        rewrite_wrap(r, time, "time_seconds(", ")");
    } else if (!takes_seconds &&
               (is_unknown || time->type.kind == TYPE_NUMBER)) {
        json_rewrite_day(r, time);
    }
}

/* Lets a date function read a time, which it would take for a Julian day. */
static void type_date_argument(struct rewrite *r, const struct term *time)
{
    double unit_ms = time->type.unit_ms;
    bool takes_seconds = type_is_literal(r, time->next, "unixepoch") ||
                         type_is_literal(r, time->next, "auto");

    if (time->type.kind != TYPE_TIME || time->type.is_made) {
        type_unknown_argument(r, time, takes_seconds);
        return;
    }
    (void)field_meet(r, time, time->type);
    if (takes_seconds) {
        if (unit_ms == 1) {
            rewrite_wrap(r, time, "time_seconds(", ")");
        }
    } else if (type_is_ms_or_seconds(time->type)) {
        rewrite_wrap(r, time, "time_text((",
                     unit_ms == 1 ? "), 0)" : ") * 1000, 0)");
    }
}

/* Whether a date function gives NULL for these strings, as it does for
 * datetime('yesterday'). False if an argument is not a string. */
static bool type_is_no_date(struct rewrite *r, struct token function,
                            const struct term *arguments)
{
    sqlite3_str *text = sqlite3_str_new(r->db);
    const struct term *at = arguments;
    bool is_null;

    sqlite3_str_appendf(text, "%s(", function.text.ptr);
    for (; at != NULL && at->first == at->last &&
           rewrite_token(r, at->first).kind == TOKEN_STRING;
         at = at->next) {
        sqlite3_str_appendf(text, "%.*s%s",
                            STR_ARG(rewrite_token(r, at->first).text),
                            at->next == NULL ? "" : ",");
    }
    sqlite3_str_appendall(text, ")");
    is_null = at == NULL && sqlite3_str_errcode(text) == SQLITE_OK &&
              rewrite_evaluate(r, sqlite3_str_value(text), NULL) == SQLITE_NULL;
    sqlite3_free(sqlite3_str_finish(text));
    return is_null;
}

/* Whether a format of strftime() gives only digits, as '%Y%m' does. */
static bool type_is_numeral(const struct rewrite *r, const struct term *format)
{
    struct token token = rewrite_token(r, format->first);
    const char *text = token_value(token, r->arena).ptr;

    if (format->first != format->last || token.kind != TOKEN_STRING) {
        return false;
    }
    while (text[0] == '%' && text[1] != '\0' && strchr("YmdHMSjwW", text[1])) {
        text += 2;
    }
    return text[0] == '\0';
}

static struct type type_of_date_call(struct rewrite *r, struct token function,
                                     const struct term *arguments)
{
    const struct term *format =
        token_is(function, "strftime") ? arguments : NULL;
    const struct term *time = format == NULL ? arguments : format->next;
    bool is_of_column = time != NULL && type_rank(time->type) > 0;
    struct type seconds = type_time(TYPE_SECOND_MS);

    if (type_is_no_date(r, function, arguments)) {
        return type_of(TYPE_MISTAKEN);
    }
    if (time != NULL) {
        type_date_argument(r, time);
        doubt_modifiers(r, time->next);
    }
    if (token_is(function, "unixepoch") || type_is_literal(r, format, "%s")) {
        seconds.is_unix = true;
        seconds.is_made = !is_of_column;
        seconds.is_mixed = is_of_column && format != NULL;
        return seconds;
    }
    if (token_is(function, "julianday")) {
        return type_of(is_of_column ? TYPE_DERIVED : TYPE_JULIAN);
    }
    if (token_is(function, "date datetime")) {
        return (struct type){.kind = is_of_column ? TYPE_STAMP : TYPE_DATE,
                             .width = token_is(function, "date")
                                          ? TYPE_DATE_WIDTH
                                          : TYPE_DATETIME_WIDTH,
                             .is_made = true};
    }
    return type_of(format != NULL && type_is_numeral(r, format) ? TYPE_NUMERAL
                                                                : TYPE_UNKNOWN);
}

struct type type_of_call(struct rewrite *r, struct token function,
                         struct term *arguments)
{
    struct type all = type_of(TYPE_NULL);

    if (token_is(function, "now ago record_time sample_at live_newest_at "
                           "live_last_read_at")) {
        return type_time(1);
    }
    if (token_is(function, "date time datetime julianday unixepoch strftime")) {
        return type_of_date_call(r, function, arguments);
    }
    if (token_is(function, "count length exists")) {
        return type_of(TYPE_NUMBER);
    }
    if (arguments == NULL) {
        return type_of(TYPE_UNKNOWN);
    }
    for (const struct term *at = token_is(function, "iif") ? arguments->next
                                                           : arguments;
         at != NULL; at = at->next) {
        all = type_either(all, at->type);
    }
    /* These return an argument, so a time as text must keep its form. */
    if (token_is(function, "min max nullif") && arguments->next != NULL &&
        all.kind != TYPE_STAMP) {
        type_compare(r, arguments, !token_is(function, "nullif"));
    }
    if (token_is(function, "min max nullif coalesce ifnull iif")) {
        return all;
    }
    if (token_is(function, "lag lead") && arguments->next != NULL &&
        arguments->next->next != NULL) {
        return type_either(arguments->type, arguments->next->next->type);
    }
    if (token_is(function, "avg abs round floor ceil ceiling trunc lag lead "
                           "first_value last_value nth_value likely unlikely "
                           "likelihood")) {
        return arguments->type;
    }
    if (token_is(function, "sum total")) {
        return type_of(type_rank(all) > 0 ? TYPE_DERIVED : TYPE_NUMBER);
    }
    return type_of(all.kind == TYPE_TIME && !all.is_made ? TYPE_DIGITS
                                                         : TYPE_UNKNOWN);
}
