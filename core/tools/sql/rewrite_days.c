/* rewrite_days.c - adds conditions on `at` to a comparison of `date(at)` with
 * constant days. They change no result, but tell a history its period. */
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

/* '2026-01-31', date('now', '-1 day'), date(ago('1d')) or current_date */
static bool days_is_constant(const struct rewrite *r, const struct term *term)
{
    for (size_t at = term->first; at <= term->last; at++) {
        bool is_call = rewrite_is(r, at + 1, "(");

        if (rewrite_token(r, at).kind != TOKEN_STRING &&
            !rewrite_is(r, at,
                        is_call ? "date ago now ( ," : "( , ) current_date")) {
            return false;
        }
    }
    return rewrite_is(r, term->first, "current_date") ||
           ((term->type.kind == TYPE_DATE || term->type.kind == TYPE_STAMP) &&
            term->type.width == TYPE_DATE_WIDTH);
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
static void days_bound(struct rewrite *r, size_t first, struct str column,
                       const struct term *from, const struct term *to,
                       bool is_strict)
{
    if (str_is_null(column) || (from != NULL && !days_is_constant(r, from)) ||
        (to != NULL && !days_is_constant(r, to))) {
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
    const struct term *day = left->next;
    struct str column = days_column(r, left);
    const char *lower_signs = "= == > >=";
    const char *upper_signs = "= == < <=";

    if (token_is(sign, "between")) {
        days_bound(r, left->first, column, day, day->next, false);
        return;
    }
    if (str_is_null(column)) {
        column = days_column(r, day);
        day = left;
        lower_signs = "= == < <=";
        upper_signs = "= == > >=";
    }
    days_bound(r, left->first, column, token_is(sign, lower_signs) ? day : NULL,
               token_is(sign, upper_signs) ? day : NULL, token_is(sign, "< >"));
}

void days_compare_in(struct rewrite *r, const struct term *left,
                     const struct term *set)
{
    const struct term *from = set->items;
    const struct term *to = set->items;

    if (set->is_query || from == NULL) {
        return;
    }
    for (const struct term *day = from; day != NULL; day = day->next) {
        const char *text = rewrite_string(r, day);

        if (text == NULL || !days_is_constant(r, day)) {
            return;
        }
        from = strcmp(text, rewrite_string(r, from)) < 0 ? day : from;
        to = strcmp(text, rewrite_string(r, to)) > 0 ? day : to;
    }
    days_bound(r, left->first, days_column(r, left), from, to, false);
}
