/* rewrite_days.c - comparisons of days with constants.
 *
 * A history must know the period of a query, to warn if it does not cover it.
 * So `date(at)` gets conditions on `at`, which change no result. SQLite does
 * not always pass them on, so the earliest day is also noted. */
#include "tools/sql/rewrite_private.h"

#include <sqlite3.h>

enum { DAY_MS = 86400000 };

/* The text of the column, if the term is `date(at)` or an alias of that.
 * Otherwise null. */
static struct str days_column(struct rewrite *r, const struct term *term)
{
    const struct term *day =
        term->first == term->last ? select_find_alias(r, term->name) : term;
    struct str table = STR_NULL;
    struct token name;

    if (day == NULL || day->type.kind != TYPE_STAMP ||
        !rewrite_is(r, day->first, "date")) {
        return STR_NULL;
    }
    if (day->last == day->first + 5 && rewrite_is(r, day->last - 2, ".")) {
        table = token_value(rewrite_token(r, day->first + 2), r->arena);
    } else if (day->last != day->first + 3) {
        return STR_NULL;
    }
    name = rewrite_token(r, day->last - 1);
    if (sqlite3_stricmp(token_value(name, r->arena).ptr, "at") != 0 ||
        !select_find(r, table, STR_LIT("at")).is_column) {
        return STR_NULL;
    }
    return arena_printf(r->arena, "%.*s%s%.*s",
                        STR_ARG(str_is_null(table)
                                    ? STR_LIT("")
                                    : rewrite_token(r, day->first + 2).text),
                        str_is_null(table) ? "" : ".", STR_ARG(name.text));
}

/* '2026-01-31', date('now', '-1 day'), ago('1d') or current_date */
static bool days_is_constant(const struct rewrite *r, const struct term *term)
{
    for (size_t at = term->first; at <= term->last; at++) {
        const char *words = rewrite_is(r, at + 1, "(")
                                ? "date datetime ago now ( ,"
                                : "( , ) current_date current_timestamp";

        if (rewrite_token(r, at).kind != TOKEN_STRING &&
            !rewrite_is(r, at, words)) {
            return false;
        }
    }
    return true;
}

static bool days_is_constant_day(const struct rewrite *r,
                                 const struct term *term)
{
    return days_is_constant(r, term) &&
           (rewrite_is(r, term->first, "current_date") ||
            ((term->type.kind == TYPE_DATE || term->type.kind == TYPE_STAMP) &&
             term->type.width == TYPE_DATE_WIDTH));
}

/* False: the term is not a constant time. */
static bool days_evaluate(struct rewrite *r, const struct term *term,
                          int64_t *ms)
{
    return days_is_constant(r, term) &&
           rewrite_evaluate(r,
                            arena_printf(r->arena, "time_number(%.*s, 1, 0)",
                                         STR_ARG(rewrite_text(r, term)))
                                .ptr,
                            ms) == SQLITE_INTEGER;
}

/* Notes and checks `from`, the lower limit that the query sets for `term`. */
static void days_check_start(struct rewrite *r, const struct term *term,
                             const struct term *from, bool is_equal)
{
    const char *text = rewrite_string(r, from);
    bool is_day = term->type.width == TYPE_DATE_WIDTH;
    int64_t ms = 0;

    if (term->type.kind != TYPE_STAMP || !term->type.is_made ||
        days_is_constant(r, term)) {
        return;
    }
    if (is_equal && text != NULL &&
        sqlite3_strglob("[0-9][0-9][0-9][0-9]-[0-9][0-9]", text) == 0) {
        rewrite_warn(r, "a date never equals a month; write date(at) like "
                        "'2026-01%'");
    } else if (days_evaluate(r, from, &ms)) {
        r->earliest_ms =
            r->earliest_ms == INT64_MIN ? ms : MIN(r->earliest_ms, ms);
        if (is_day && ms % DAY_MS != 0) {
            rewrite_warn(r, "date() gives the start of a day, and is compared "
                            "with a later time of day, so that day is missing; "
                            "compare the time itself, as in at > ago('1h')");
        }
    }
}

/* " and at >= ...", for the start of a day after `day`. Empty without a day. */
static const char *days_limit(struct rewrite *r, struct str column,
                              const char *sign, const struct term *day,
                              int days_after)
{
    return day == NULL
               ? ""
               : arena_printf(
                     r->arena, " and %.*s %s time_number(%.*s, 1, 0) + %d",
                     STR_ARG(column), sign, STR_ARG(rewrite_text(r, day)),
                     days_after * DAY_MS)
                     .ptr;
}

/* The comparison that was just read begins at the token `first`.
 * from, to: NULL if the period has no such end.
 * is_strict: these days themselves are not in it. */
static void days_bound(struct rewrite *r, size_t first, const struct term *term,
                       const struct term *from, const struct term *to,
                       bool is_strict)
{
    struct str column = days_column(r, term);

    if (str_is_null(column) ||
        (from != NULL && !days_is_constant_day(r, from)) ||
        (to != NULL && !days_is_constant_day(r, to))) {
        return;
    }
    rewrite_wrap(r, &(struct term){.first = first, .last = r->at - 1}, "(",
                 arena_printf(r->arena, "%s%s)",
                              days_limit(r, column, ">=", from, is_strict),
                              days_limit(r, column, "<", to, !is_strict))
                     .ptr);
}

void days_compare(struct rewrite *r, const struct term *left, struct token sign)
{
    bool is_between = token_is(sign, "between");
    bool is_mirrored = !is_between && days_is_constant(r, left);
    bool is_equal = token_is(sign, "= == is");
    bool is_upper = token_is(sign, is_mirrored ? "> >=" : "< <=");
    const struct term *term = is_mirrored ? left->next : left;
    const struct term *day = is_mirrored ? left : left->next;
    const struct term *to = is_between             ? day->next
                            : is_equal || is_upper ? day
                                                   : NULL;

    if (!is_upper) {
        days_check_start(r, term, day, is_equal);
    }
    days_bound(r, left->first, term, is_upper ? NULL : day, to,
               token_is(sign, "< >"));
}

void days_compare_in(struct rewrite *r, const struct term *left,
                     const struct term *set)
{
    const struct term *from = set->is_query ? NULL : set->items;
    const struct term *to = from;
    bool are_literal = from != NULL;

    for (const struct term *day = from; day != NULL; day = day->next) {
        const char *text = rewrite_string(r, day);

        days_check_start(r, left, day, true);
        are_literal &= text != NULL && days_is_constant_day(r, day);
        if (are_literal) {
            from = strcmp(text, rewrite_string(r, from)) < 0 ? day : from;
            to = strcmp(text, rewrite_string(r, to)) > 0 ? day : to;
        }
    }
    if (are_literal) {
        days_bound(r, left->first, left, from, to, false);
    }
}
