/* sql_params.c - fuzzes the replacement of parameters with constants.
 *
 * The input is a line of params, and a query. The new query must be one whole
 * statement with as many columns, and without a parameter. */
#include "base/must.h"
#include "tools/sql/params.h"

#include <sqlite3.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

static void check(sqlite3_stmt *query, struct str text)
{
    sqlite3 *db = sqlite3_db_handle(query);
    sqlite3_stmt *changed = NULL;
    const char *end;

    if (str_is_null(text)) {
        must(sqlite3_bind_parameter_count(query) == 0);
    } else if (sqlite3_prepare_v2(db, text.ptr, -1, &changed, &end) ==
               SQLITE_OK) {
        must(end == text.ptr + text.len);
        must(sqlite3_column_count(changed) == sqlite3_column_count(query));
        must(sqlite3_bind_parameter_count(changed) == 0);
    } else {
        /* A constant may exceed a limit, or differ from one that a name
         * repeats. */
        must(strstr(sqlite3_errmsg(db), "syntax error") == NULL);
        must(strstr(sqlite3_errmsg(db), "unrecognized token") == NULL);
    }
    sqlite3_finalize(changed);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    static sqlite3 *db;
    struct arena arena = {0};
    struct str text =
        arena_str(&arena, str_sub(bytes ? data : (void *)"", bytes));
    const char *end = strchr(text.ptr, '\n');
    sqlite3_stmt *query = NULL;
    struct why why;

    must(db != NULL || sqlite3_open(":memory:", &db) == SQLITE_OK);
    /* Some pragmas act while they are prepared. */
    if (end != NULL && strcasestr(end, "pragma") == NULL) {
        (void)sqlite3_prepare_v2(db, end, -1, &query, NULL);
    }
    if (query != NULL &&
        params_insert(str_of(sqlite3_sql(query)),
                      str_sub(text.ptr, (size_t)(end - text.ptr)), &arena,
                      &text, &why) == ERR_NONE) {
        check(query, text);
    }
    sqlite3_finalize(query);
    arena_reset(&arena);
    return 0;
}
