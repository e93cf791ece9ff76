/* json_field.c - fuzzes the search for a field of JSON.
 *
 * The input is a path, a line end and a text. For a path with `$`, the value or
 * the error must be that of SQLite's own operator. */
#include "base/must.h"
#include "tools/sql/json_field.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

static sqlite3 *database(void)
{
    static struct why warning;
    static struct json_fields fields = {.warning = &warning};
    static sqlite3 *db;

    if (db == NULL) {
        must(sqlite3_open(":memory:", &db) == SQLITE_OK);
        json_field_register(db, &fields);
    }
    warning.text[0] = '\0';
    return db;
}

/* Returns the result of the query, or its error, for sqlite3_free(). */
static char *ask(const char *text, struct str json, struct str path)
{
    sqlite3 *db = database();
    sqlite3_stmt *query = NULL;
    char *answer;

    must(sqlite3_prepare_v2(db, text, -1, &query, NULL) == SQLITE_OK);
    sqlite3_bind_text(query, 1, json.ptr, (int)json.len, SQLITE_TRANSIENT);
    sqlite3_bind_text(query, 2, path.ptr, (int)path.len, SQLITE_TRANSIENT);
    answer =
        sqlite3_mprintf("%s", sqlite3_step(query) == SQLITE_ROW
                                  ? (const char *)sqlite3_column_text(query, 0)
                                  : sqlite3_errmsg(db));
    sqlite3_finalize(query);
    return answer;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    const uint8_t *end = bytes == 0 ? NULL : memchr(data, '\n', bytes);
    struct str path, json;
    char *ours, *plain;

    if (end == NULL) {
        return 0;
    }
    path = str_sub(data, (size_t)(end - data));
    json = str_sub(end + 1, bytes - path.len - 1);
    ours =
        ask("select quote(json_field_value(json_field(?1, ?2)))", json, path);
    plain = ask("select quote(?1 ->> ?2)", json, path);
    /* SQLite 3.40 does not find a name that has an escape. */
    must(data[0] != '$' || strcmp(ours, plain) == 0 ||
         memchr(json.ptr, '\\', json.len) != NULL);
    sqlite3_free(ours);
    sqlite3_free(plain);
    return 0;
}
