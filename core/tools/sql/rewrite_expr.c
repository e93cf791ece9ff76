/* rewrite_expr.c - reads expressions, with the precedence of SQLite's
 * operators. */
#include "tools/sql/rewrite_private.h"

#include <stdlib.h>

enum expr_level {
    LEVEL_NONE,
    LEVEL_OR,
    LEVEL_AND,
    LEVEL_NOT,
    LEVEL_EQUAL,
    LEVEL_ORDER,
    LEVEL_BITS,
    LEVEL_SUM,
    LEVEL_PRODUCT,
    LEVEL_TEXT,
    LEVEL_COLLATE,
    LEVEL_SIGN,
};

static const char *const expr_operators[LEVEL_SIGN] = {
    [LEVEL_OR] = "or",
    [LEVEL_AND] = "and",
    [LEVEL_EQUAL] =
        "= == != <> is in between like glob regexp match isnull notnull not",
    [LEVEL_ORDER] = "< <= > >=",
    [LEVEL_BITS] = "& | << >>",
    [LEVEL_SUM] = "+ -",
    [LEVEL_PRODUCT] = "* / %",
    [LEVEL_TEXT] = "|| -> ->>",
    [LEVEL_COLLATE] = "collate",
};

static struct term *expr_above(struct rewrite *r, enum expr_level level);

/* The expression from this token up to the last one that was read. */
static struct term *expr_new(struct rewrite *r, size_t first, struct type type)
{
    struct term *term = ARENA_NEW(r->arena, struct term);

    *term = (struct term){.type = type, .first = first, .last = r->at - 1};
    return term;
}

static struct term *expr_of(struct rewrite *r, size_t first,
                            enum type_kind kind)
{
    return expr_new(r, first, (struct type){.kind = kind});
}

/* The result of an operator, a function or CASE. */
static struct term *expr_computed(struct rewrite *r, size_t first,
                                  struct type type)
{
    type.is_computed = true;
    type.is_quoted = type.converts_text = false;
    return expr_new(r, first, type);
}

/* Reads "(" to ")": a query, a row, or one expression. */
static struct term *expr_parentheses(struct rewrite *r)
{
    size_t first = r->at;
    size_t after = rewrite_skip(r, r->at++);
    bool is_query = rewrite_is(r, r->at, "select with values");
    struct term *items =
        is_query ? select_read(r, after - 1) : expr_read_all(r, after - 1);
    struct term *term;

    r->at = after;
    term = expr_of(r, first, TYPE_UNKNOWN);
    term->is_query = is_query;
    term->items = items;
    if (items != NULL && items->next == NULL) {
        term->type = items->type;
        term->name = is_query ? STR_NULL : items->name;
        term->choices = is_query ? NULL : items;
    }
    return term;
}

/* Reads from after CASE, which is the token `first`. */
static struct term *expr_case(struct rewrite *r, size_t first)
{
    struct term *base = rewrite_is(r, r->at, "when") ? NULL : expr_read(r);
    struct type type = {.kind = TYPE_NULL};
    struct term *last = base;
    struct term *choices = NULL;
    struct term *term;

    while (rewrite_is(r, r->at, "when else")) {
        if (rewrite_take(r, "when")) {
            struct term *when = expr_read(r);

            if (last != NULL) {
                last = last->next = when;
            } else {
                (void)field_use(r, when, FIELD_VALUE);
            }
        }
        (void)rewrite_take(r, "then else");
        term = expr_read(r);
        type = type_either(type, term->type);
        term->next = choices;
        choices = term;
    }
    (void)rewrite_take(r, "end");
    type_compare(r, base, false);
    term = expr_computed(r, first, type);
    term->choices = choices;
    return term;
}

/* Reads from after CAST. */
static struct type expr_cast(struct rewrite *r)
{
    size_t after = rewrite_skip(r, r->at++);
    const struct term *term = expr_read(r);
    struct token to = rewrite_token(r, r->at + 1);

    doubt_cast(r, term, to);
    if (type_of_cast(term->type, to).converts_text) {
        (void)field_use(r, term, FIELD_VALUE);
    }
    r->at = after;
    return type_of_cast(term->type, to);
}

static bool expr_is_headers(const struct term *term)
{
    return term != NULL &&
           token_is((struct token){TOKEN_WORD, term->name}, "headers");
}

/* Reads from after the name of a function, which is the token `first`. */
static struct term *expr_call(struct rewrite *r, size_t first)
{
    struct token function = rewrite_token(r, first);
    struct term *arguments = expr_parentheses(r)->items;
    struct term *term;
    struct type type;

    if (rewrite_is(r, r->at + 1, "(") && rewrite_take(r, "filter")) {
        (void)expr_parentheses(r);
    }
    if (rewrite_is(r, r->at, "over") && !rewrite_is(r, r->at + 1, ", ) from")) {
        if (rewrite_is(r, ++r->at, "(")) {
            (void)expr_parentheses(r);
        } else {
            r->at++;
        }
    }
    function.text = token_value(function, r->arena);
    function.kind = TOKEN_WORD;
    type = type_of_call(r, function, arguments);
    type.field = field_of_call(r, function, arguments);
    type.hides_numbers |=
        token_is(function, "json_extract") && expr_is_headers(arguments);
    term = expr_computed(r, first, type);
    term->choices = field_choices(function, arguments);
    term->compares_choices = token_is(function, "min max nullif") &&
                             arguments != NULL && arguments->next != NULL;
    term->site = json_rewrite_call(r, function, arguments);
    field_pass(r, function, arguments);
    doubt_call(r, function, arguments);
    return term;
}

/* Reads from after the first name of [[schema.]table.]column. */
static struct term *expr_column(struct rewrite *r, size_t first)
{
    struct str name = token_value(rewrite_token(r, first), r->arena);
    struct str table = STR_NULL;
    struct term *term;

    while (rewrite_take(r, ".")) {
        table = name;
        name = token_value(rewrite_token(r, r->at++), r->arena);
    }
    term = expr_new(r, first, select_find(r, table, name));
    term->name = name;
    term->record = select_find_record(r, table, name);
    return term;
}

static struct term *expr_primary(struct rewrite *r)
{
    size_t first = r->at;
    struct token token = rewrite_token(r, first);

    if (token_is(token, "(")) {
        return expr_parentheses(r);
    }
    r->at++;
    if (token_is(token, "not")) {
        (void)field_use(r, expr_above(r, LEVEL_NOT), FIELD_VALUE);
        return expr_of(r, first, TYPE_NUMBER);
    }
    if (token_is(token, "+ - ~")) {
        const struct term *operand = expr_above(r, LEVEL_SIGN);

        if (token_is(token, "+")) {
            return expr_computed(r, first, operand->type);
        }
        (void)field_use(r, operand, FIELD_VALUE);
        return expr_computed(r, first, (struct type){.kind = TYPE_NUMBER});
    }
    if (token_is(token, "case")) {
        return expr_case(r, first);
    }
    if (token_is(token, "null true false")) {
        return expr_of(r, first, TYPE_NULL);
    }
    if (token_is(token, "current_date current_timestamp")) {
        return expr_of(r, first, TYPE_DATE);
    }
    if (token.kind == TOKEN_STRING && !rewrite_is(r, r->at, ".")) {
        return expr_new(r, first, type_of_string(token_value(token, r->arena)));
    }
    if (token.kind == TOKEN_NUMBER) {
        double value = strtod(token_value(token, r->arena).ptr, NULL);

        return expr_new(r, first,
                        (struct type){.kind = TYPE_NUMBER, .value = value});
    }
    if (token.kind != TOKEN_WORD && token.kind != TOKEN_QUOTED &&
        token.kind != TOKEN_STRING) {
        return expr_of(r, first, TYPE_UNKNOWN);
    }
    /* These keywords may stand before an expression, and are not functions. */
    if (!rewrite_is(r, r->at, "(") ||
        token_is(token, "offset rows range groups")) {
        return expr_column(r, first);
    }
    return token_is(token, "cast") ? expr_new(r, first, expr_cast(r))
                                   : expr_call(r, first);
}

static bool expr_has_collation(const struct rewrite *r, const struct term *term)
{
    size_t at = term->first;

    while (at <= term->last && !rewrite_is(r, at, "collate")) {
        at++;
    }
    return at <= term->last;
}

/* Reads from after IN. */
static void expr_in(struct rewrite *r, struct term *left, bool is_negated)
{
    size_t first = r->at;
    struct term *set;

    if (rewrite_is(r, first, "(")) {
        set = expr_parentheses(r);
    } else {
        struct term *columns = select_table(r);

        r->at = rewrite_is(r, r->at, "(") ? rewrite_skip(r, r->at) : r->at;
        set = expr_of(r, first, TYPE_UNKNOWN);
        set->is_query = true;
        set->items = columns;
    }
    /* SQLite offers a list of rows to `records` only if it is one SELECT.
     * A COLLATE would lose its precedence inside that SELECT. */
    if (left->items != NULL && left->items->next != NULL &&
        rewrite_is(r, first, "(") && set->items != NULL &&
        !set->items->is_query && !expr_has_collation(r, set)) {
        struct term rows = {.first = first + 1, .last = set->last - 1};

        rewrite_wrap(
            r, &rows,
            set->is_query ? "select * from (" : "select * from (values ", ")");
    }
    type_compare_in(r, left, set);
    if (!is_negated) {
        days_compare_in(r, left, set);
    }
}

/* Reads from after an operator of LEVEL_EQUAL. */
static void expr_test(struct rewrite *r, struct term *left, struct token sign)
{
    bool is_negated = token_is(sign, "not");

    if (is_negated) {
        sign = rewrite_token(r, r->at++);
    }
    if (token_is(sign, "isnull notnull null")) {
        return;
    }
    if (token_is(sign, "in")) {
        expr_in(r, left, is_negated);
        return;
    }
    while (token_is(sign, "is") && rewrite_is(r, r->at, "not distinct from")) {
        /* NOT and DISTINCT each turn the meaning around. */
        is_negated ^= !rewrite_is(r, r->at++, "from");
    }
    left->next =
        expr_above(r, token_is(sign, "between") ? LEVEL_AND : LEVEL_EQUAL);
    if (token_is(sign, "like glob regexp match")) {
        type_match(r, left, left->next);
        field_match(r, left, left->next);
        if (rewrite_take(r, "escape")) {
            (void)expr_above(r, LEVEL_EQUAL);
        }
        return;
    }
    if (token_is(sign, "between")) {
        if (!rewrite_take(r, "and")) {
            return; /* the frame of a window: ROWS BETWEEN 1 PRECEDING */
        }
        left->next->next = expr_above(r, LEVEL_EQUAL);
    }
    type_compare(r, left, token_is(sign, "between"));
    if (!is_negated && token_is(sign, "= == is between")) {
        days_compare(r, left, sign);
    }
}

/* Reads the operator of this level that follows `left`, and its operands. */
static struct term *expr_operator(struct rewrite *r, struct term *left,
                                  enum expr_level level)
{
    struct token sign = rewrite_token(r, r->at++);
    struct type type = {.kind = TYPE_NUMBER};
    struct json_site *site = NULL;
    struct term *term;

    if (level == LEVEL_COLLATE) {
        left->last = r->at++;
        left->record = 0;
        return left;
    }
    if (token_is(sign, "-> ->>")) {
        doubt_path(r);
    }
    if (level == LEVEL_EQUAL) {
        expr_test(r, left, sign);
    } else if (level == LEVEL_ORDER) {
        left->next = expr_above(r, level);
        type_compare(r, left, true);
        days_compare(r, left, sign);
    } else if (level >= LEVEL_SUM) {
        struct term *right = expr_above(r, level);

        if (token_is(sign, "+ - * /")) {
            doubt_arithmetic(r, left, right);
        }
        if (level != LEVEL_TEXT) {
            const struct type none = {0};

            (void)field_meet(r, left, level == LEVEL_SUM ? right->type : none);
            (void)field_meet(r, right, level == LEVEL_SUM ? left->type : none);
        }
        type = type_of_operator(r, left, sign, right);
        type.field = NULL;
        if (token_is(sign, "-> ->>")) {
            type.field = field_below(r, left->type.field, right);
            type.hides_numbers = token_is(sign, "->") || expr_is_headers(left);
            site = json_rewrite_arrow(r, left, right);
        }
    } else {
        (void)field_use(r, left, FIELD_VALUE);
        (void)field_use(r, expr_above(r, level), FIELD_VALUE);
    }
    term = expr_computed(r, left->first, type);
    term->site = site;
    return term;
}

static enum expr_level expr_next_level(const struct rewrite *r)
{
    for (int level = LEVEL_OR; level < LEVEL_SIGN; level++) {
        if (expr_operators[level] != NULL &&
            rewrite_is(r, r->at, expr_operators[level])) {
            return (enum expr_level)level;
        }
    }
    return LEVEL_NONE;
}

/* Reads an expression whose operators bind tighter than this level. */
static struct term *expr_above(struct rewrite *r, enum expr_level level)
{
    enum expr_level next;
    struct term *term;

    if (!rewrite_enter(r)) {
        return expr_of(r, r->at++, TYPE_UNKNOWN);
    }
    term = expr_primary(r);
    while ((next = expr_next_level(r)) > level) {
        term = expr_operator(r, term, next);
    }
    r->depth--;
    return term;
}

struct term *expr_read(struct rewrite *r)
{
    return expr_above(r, LEVEL_NONE);
}

struct term *expr_read_all(struct rewrite *r, size_t end)
{
    struct term *list = NULL;
    struct term **last = &list;
    bool is_order = false;

    while (r->at < end) {
        is_order |= rewrite_is(r, r->at, "order");
        if (!rewrite_take(r, ", * where group by having order limit as "
                             "distinct all")) {
            *last = expr_read(r);
            if (rewrite_is(r, (*last)->first - 1, "where having on")) {
                (void)field_use(r, *last, FIELD_VALUE);
            }
            /* In ORDER BY, a result hides a column of the same name. */
            if (is_order && ((*last)->first != (*last)->last ||
                             !select_has_result(r, (*last)->name))) {
                field_order(r, *last);
                doubt_order(r, *last, (*last)->type);
            }
            last = &(*last)->next;
        }
    }
    return list;
}
