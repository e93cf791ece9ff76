/* sql_rewrite.c - fuzzes the reader of queries that converts times.
 *
 * The input is a query. If SQLite accepts it, it must also accept the rewritten
 * query, with as many columns. */
#include "base/must.h"
#include "tools/sql/records.h"
#include "tools/sql/rewrite.h"
#include "tools/sql/time_functions.h"

#include <sqlite3.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

static sqlite3 *database(void)
{
    static struct why warning;
    static struct json_fields json = {.warning = &warning};
    static sqlite3 *db;

    if (db == NULL) {
        must(sqlite3_open(":memory:", &db) == SQLITE_OK);
        must(sqlite3_exec(db,
                          "create table t(at integer, n integer, s text);"
                          "create table readable_t(at text, n integer)",
                          NULL, NULL, NULL) == SQLITE_OK);
        must(sqlite3_db_config(db, SQLITE_DBCONFIG_DQS_DML, 0, NULL) ==
             SQLITE_OK);
        time_functions_register(db, &warning);
        rewrite_register(db, &warning);
        json_field_register(db, &json);
        must(records_register(db, &(struct records_options){0}, NULL) ==
             ERR_NONE);
    }
    return db;
}

static void check(sqlite3_stmt *query, struct str text)
{
    sqlite3_stmt *changed = NULL;

    if (sqlite3_prepare_v2(database(), text.ptr, -1, &changed, NULL) ==
        SQLITE_OK) {
        must(sqlite3_column_count(changed) == sqlite3_column_count(query));
    } else {
        /* The inserted calls may exceed SQLite's limit of depth. */
        must(strstr(sqlite3_errmsg(database()), "stack overflow") != NULL);
    }
    sqlite3_finalize(changed);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct arena arena = {0};
    struct str text =
        arena_str(&arena, str_sub(bytes ? data : (void *)"", bytes));
    struct sql_mistake mistake;
    struct rewritten rewritten;
    sqlite3_stmt *query = NULL;

    /* Some pragmas act while they are prepared. */
    if (strcasestr(text.ptr, "pragma") != NULL) {
        arena_reset(&arena);
        return 0;
    }
    (void)sql_is_terminated(text);
    (void)sql_is_unfinished(text);
    (void)sqlite3_prepare_v2(database(), text.ptr, -1, &query, NULL);
    if (query != NULL &&
        rewrite_query(query, &arena, &rewritten, &mistake) == ERR_NONE &&
        !str_is_null(rewritten.text)) {
        check(query, rewritten.text);
    }
    sqlite3_finalize(query);
    arena_reset(&arena);
    return 0;
}
