/* audit_scope.c - see audit_scope.h. */
#include "tools/sql/audit_scope.h"

#include "tools/sql/tokens.h"

#include <strings.h>

/* SQLite accepts a table's name in any kind of quotes. */
static bool audit_scope_names_table(struct token token)
{
    return token_is(token, "audit") ||
           (token.text.len == 7 &&
            strncasecmp(token.text.ptr + 1, "audit", 5) == 0);
}

/* Whether the text is a number, or a call of ago() or time_number() with
 * constants. rewrite.h makes the latter from a date. */
static bool audit_scope_is_time(struct str text)
{
    struct token token = token_take(&text);

    if (token_is(token, "ago time_number") &&
        token_is(token_take(&text), "(")) {
        do {
            token = token_take(&text);
        } while (token.kind == TOKEN_STRING || token.kind == TOKEN_NUMBER ||
                 token_is(token, ","));
        return token_is(token, ")") && token_take(&text).kind == TOKEN_END;
    }
    return token.kind == TOKEN_NUMBER && token_take(&text).kind == TOKEN_END;
}

static void audit_scope_narrow(struct audit_scope *scope, struct str condition,
                               struct arena *arena)
{
    struct token column = token_take(&condition);
    struct token sign = token_take(&condition);
    struct token value;

    if (token_is(column, "at") && token_is(sign, "> >=") &&
        audit_scope_is_time(condition)) {
        scope->since = condition;
    }
    value = token_take(&condition);
    /* U+FFFD in a row may stand for other bytes in the broker's file. */
    if (!token_is(sign, "= ==") || value.kind != TOKEN_STRING ||
        token_take(&condition).kind != TOKEN_END ||
        memmem(value.text.ptr, value.text.len, "\xef\xbf\xbd", 3) != NULL) {
        return;
    }
    if (token_is(column, "event")) {
        scope->event = token_value(value, arena);
    } else if (token_is(column, "principal")) {
        scope->principal = token_value(value, arena);
    }
}

/* rest: the text behind WHERE. */
static struct audit_scope audit_scope_read(struct str rest, struct arena *arena)
{
    struct audit_scope scope = {0};
    const char *begin = rest.ptr;
    int betweens = 0; /* that wait for their AND */
    int depth = 0;

    for (;;) {
        struct str condition = str_sub(begin, (size_t)(rest.ptr - begin));
        struct token token = token_take(&rest);

        if (token.kind == TOKEN_UNCLOSED ||
            (depth == 0 && token_is(token, "or case"))) {
            return (struct audit_scope){0};
        }
        if (token.kind == TOKEN_END ||
            (depth == 0 &&
             token_is(token, "group having order limit union except "
                             "intersect ) ;"))) {
            audit_scope_narrow(&scope, condition, arena);
            return scope;
        }
        depth += token_is(token, "(") - token_is(token, ")");
        betweens += depth == 0 && token_is(token, "between");
        if (depth > 0 || !token_is(token, "and")) {
            continue;
        }
        if (betweens > 0) {
            betweens--;
        } else {
            audit_scope_narrow(&scope, condition, arena);
            begin = rest.ptr;
        }
    }
}

struct audit_scope audit_scope_of(struct str query, struct arena *arena)
{
    struct str behind = STR_LIT("");
    bool follows_from = false;
    int names = 0;

    for (struct token token = token_take(&query);
         token.kind != TOKEN_END && token.kind != TOKEN_UNCLOSED;
         token = token_take(&query)) {
        if (audit_scope_names_table(token)) {
            names++;
            behind = follows_from ? query : behind;
        }
        follows_from = token_is(token, "from");
    }
    return names == 1 && token_is(token_take(&behind), "where")
               ? audit_scope_read(behind, arena)
               : (struct audit_scope){0};
}
