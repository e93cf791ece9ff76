/* sql_unfinished.c - whether a query goes on in the next line: for prompts. */
#include "tools/sql/sql.h"

#include "tools/sql/tokens.h"

#include <sqlite3.h>

/* Stands for a function that only a connection to a broker has. */
static void sql_no_function(sqlite3_context *context, int count,
                            sqlite3_value **values)
{
    (void)count;
    (void)values;
    sqlite3_result_null(context);
}

/* Whether more text may help this query. There are no tables in the database
 * that says so: a column is unknown where "from" is missing. */
static bool sql_may_go_on(sqlite3 *db, struct str query)
{
    static const char unknown[] = "no such function: ";
    sqlite3_stmt *statement;

    while (sqlite3_prepare_v2(db, query.ptr, (int)query.len, &statement,
                              NULL) != SQLITE_OK) {
        const char *message = sqlite3_errmsg(db);
        char name[64];

        if (strncmp(message, unknown, strlen(unknown)) != 0) {
            return strcmp(message, "incomplete input") == 0 ||
                   strcmp(message, "no tables specified") == 0 ||
                   strncmp(message, "no such column", 14) == 0;
        }
        if (!str_copy(str_of(message + strlen(unknown)), name, sizeof(name)) ||
            sqlite3_create_function(db, name, -1, SQLITE_UTF8, NULL,
                                    sql_no_function, NULL, NULL) != SQLITE_OK) {
            return false;
        }
    }
    sqlite3_finalize(statement);
    return false;
}

bool sql_is_unfinished(struct str text)
{
    struct str query = STR_NULL; /* after the last ";" */
    bool lacks_table = false;    /* count(*) without FROM */
    bool has_table = false;
    bool is_unfinished;
    sqlite3 *db = NULL;

    for (struct token token, last = {0};
         (token = token_take(&text)).kind != TOKEN_END; last = token) {
        if (token.kind == TOKEN_UNCLOSED) {
            return true;
        }
        if (token_is(token, ";")) {
            query = STR_NULL;
            lacks_table = has_table = false;
        } else if (str_is_null(query)) {
            query = str_sub(token.text.ptr, token.text.len + text.len);
        }
        lacks_table |= token_is(last, "(") && token_is(token, "*");
        has_table |= token_is(token, "from");
    }
    if (str_is_null(query)) {
        return false;
    }
    is_unfinished = (lacks_table && !has_table) ||
                    (sqlite3_open(":memory:", &db) == SQLITE_OK &&
                     sql_may_go_on(db, query));
    sqlite3_close(db);
    return is_unfinished;
}

bool sql_is_terminated(struct str text)
{
    bool is_terminated = true;

    for (struct token token; (token = token_take(&text)).kind != TOKEN_END;) {
        is_terminated = token_is(token, ";");
    }
    return is_terminated;
}
