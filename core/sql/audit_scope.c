/* audit_scope.c - see audit_scope.h. */
#include "sql/audit_scope.h"

#include "sql/tokens.h"

#include <strings.h>

/* SQLite accepts a table's name in any kind of quotes. */
static bool audit_scope_names_table(struct token token)
{
    return token_is(token, "audit") ||
           (token.text.len == 7 &&
            strncasecmp(token.text.ptr + 1, "audit", 5) == 0);
}

/* rest: the text behind the table's name. */
static struct str audit_scope_read_condition(struct str rest)
{
    struct token value;
    struct token next;

    if (!token_is(token_take(&rest), "where") ||
        !token_is(token_take(&rest), "event") ||
        !token_is(token_take(&rest), "= ==")) {
        return STR_NULL;
    }
    value = token_take(&rest);
    next = token_take(&rest);
    return value.kind == TOKEN_STRING &&
                   (next.kind == TOKEN_END ||
                    token_is(next, "and group order limit ) ;"))
               ? str_sub(value.text.ptr + 1, value.text.len - 2)
               : STR_NULL;
}

struct str audit_scope_event(struct str query)
{
    struct str event = STR_NULL;
    bool follows_from = false;
    int names = 0;

    for (struct token token = token_take(&query);
         token.kind != TOKEN_END && token.kind != TOKEN_UNCLOSED;
         token = token_take(&query)) {
        if (token_is(token, "or")) {
            return STR_NULL;
        }
        if (audit_scope_names_table(token)) {
            names++;
            event = follows_from ? audit_scope_read_condition(query) : STR_NULL;
        }
        follows_from = token_is(token, "from");
    }
    return names == 1 ? event : STR_NULL;
}
