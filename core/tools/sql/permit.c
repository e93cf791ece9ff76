/* permit.c - allows what reads, refuses the rest and says why. */
#include "tools/sql/permit.h"

#include <sqlite3.h>
#include <stdio.h>
#include <string.h>

/* These only tell something, also with an argument: the name of a table. */
static const char *const permit_pragmas_of_a_table[] = {
    "foreign_key_list", "index_info",      "index_list",
    "index_xinfo",      "integrity_check", "quick_check",
    "table_info",       "table_list",      "table_xinfo",
};

/* These tell something, but an argument would change it. */
static const char *const permit_pragmas[] = {
    "application_id", "collation_list", "compile_options", "data_version",
    "database_list",  "encoding",       "freelist_count",  "function_list",
    "module_list",    "page_count",     "page_size",       "pragma_list",
    "schema_version", "user_version",
};

/* Functions that reach outside. Those of the sqlite3 shell are not built in,
 * but a distribution's library may have more than the plain one. */
static const char *const permit_functions[] = {
    "edit",     "fts3_tokenizer", "load_extension",
    "readfile", "sqlar_compress", "writefile",
};

/* Patterns for GLOB, of a table and of its column. */
struct permit_column {
    const char *table;
    const char *column;
};

static const struct permit_column permit_rates[] = {
    {"lag", "*_per_second"},
    {"lag", "catch_up_ms"},
    {"lag_status", "status"},
    {"history*", "*"},
};

static bool permit_has(const char *const *names, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        if (sqlite3_stricmp(names[i], name) == 0) {
            return true;
        }
    }
    return false;
}

static int permit_pragma(struct permit *permit, const char *name,
                         const char *argument)
{
    if (permit_has(permit_pragmas_of_a_table,
                   ARRAY_COUNT(permit_pragmas_of_a_table), name) ||
        (argument == NULL &&
         permit_has(permit_pragmas, ARRAY_COUNT(permit_pragmas), name))) {
        return SQLITE_OK;
    }
    snprintf(permit->denied, sizeof(permit->denied),
             "use PRAGMA %.40s%s: it may change how the database works", name,
             argument == NULL ? "" : " with a value");
    return SQLITE_DENY;
}

static int permit_function(struct permit *permit, const char *name)
{
    if (!permit_has(permit_functions, ARRAY_COUNT(permit_functions), name)) {
        return SQLITE_OK;
    }
    snprintf(permit->denied, sizeof(permit->denied),
             "call %.40s(): it reaches files or programs", name);
    return SQLITE_DENY;
}

static bool permit_has_column(const struct permit_column *columns, size_t count,
                              const char *table, const char *column)
{
    for (size_t i = 0; i < count; i++) {
        if (sqlite3_strglob(columns[i].table, table) == 0 &&
            sqlite3_strglob(columns[i].column, column) == 0) {
            return true;
        }
    }
    return false;
}

static int permit_read_for_alert(struct permit *permit, const char *table,
                                 const char *column)
{
    permit->has_used_rates |= permit_has_column(
        permit_rates, ARRAY_COUNT(permit_rates), table, column);
    if (strcmp(table, "pipelines") != 0 || strcmp(column, "error") != 0) {
        return SQLITE_OK;
    }
    snprintf(permit->denied, sizeof(permit->denied),
             "select pipelines.error for an alert, because that may quote a "
             "record; name other columns");
    return SQLITE_DENY;
}

static const char permit_writes[] =
    "change anything; `tidemark topic` and `tidemark group` change topics and "
    "groups";

/* sqlite3_set_authorizer()'s function */
static int permit_ask(void *arg, int action, const char *first,
                      const char *second, const char *schema,
                      const char *inside)
{
    struct permit *permit = arg;
    const char *denied = permit_writes;

    (void)schema;
    (void)inside;
    if (permit->is_ours) {
        return SQLITE_OK;
    }
    switch (action) {
    case SQLITE_SELECT:
    case SQLITE_RECURSIVE:
        return SQLITE_OK;
    case SQLITE_READ:
        return permit->for_alert ? permit_read_for_alert(permit, first, second)
                                 : SQLITE_OK;
    case SQLITE_FUNCTION:
        return permit_function(permit, second);
    case SQLITE_PRAGMA:
        return permit_pragma(permit, first, second);
    case SQLITE_ATTACH:
    case SQLITE_DETACH:
        denied = "attach or detach a database";
        break;
    case SQLITE_TRANSACTION:
    case SQLITE_SAVEPOINT:
        denied = "begin or end a transaction: each query has its own";
        break;
    default:
        break;
    }
    snprintf(permit->denied, sizeof(permit->denied), "%s", denied);
    return SQLITE_DENY;
}

void permit_install(struct permit *permit, struct sqlite3 *db)
{
    sqlite3_set_authorizer(db, permit_ask, permit);
}

bool permit_statement(struct permit *permit, struct sqlite3_stmt *statement)
{
    if (permit->denied[0] == '\0' && !sqlite3_stmt_readonly(statement)) {
        snprintf(permit->denied, sizeof(permit->denied), "%s", permit_writes);
    }
    return permit->denied[0] == '\0';
}

enum err permit_table_for_alert(const char *table, struct why *why)
{
    if (strcmp(table, "plugin_errors") == 0) {
        return why_set(why, ERR_DENIED,
                       "an alert cannot read the table plugin_errors, because "
                       "it may quote a record: plugin_stats has the counts");
    }
    return strcmp(table, "user_passwords") != 0 &&
                   strcmp(table, "security") != 0
               ? ERR_NONE
               : why_set(why, ERR_DENIED,
                         "an alert cannot read the table %s, because it has "
                         "sealed keys: remove it from the query",
                         table);
}

void permit_explain_alert(struct sqlite3 *db, struct why *why)
{
    const char *error = sqlite3_errmsg(db);

    if (sqlite3_strlike("no such table: records", error, 0) == 0 ||
        sqlite3_strlike("no such table: %.records", error, 0) == 0) {
        (void)why_set(why, ERR_DENIED,
                      "an alert cannot read the table records: let a pipeline "
                      "copy the records of interest to a topic, and query "
                      "that topic in `partitions`");
    }
}
