/* rewrite_doubts.c - warns about comparisons with a constant of the wrong
 * form. They are valid SQL and may be meant, so their results stay. */
#include "tools/sql/rewrite_private.h"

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

void doubt_compare(struct rewrite *r, struct term *a, struct term *b,
                   bool is_ordered)
{
    doubt_operand(r, a, b->type, is_ordered);
    doubt_operand(r, b, a->type, is_ordered);
}
