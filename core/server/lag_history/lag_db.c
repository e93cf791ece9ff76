/* lag_db.c - opens and closes history.db, and runs its statements. */
#include "server/lag_history/lag_db_private.h"

#include "base/mem.h"
#include "io/loop/file.h"

/* Version 2 has compact periods, which programs of level 10 cannot read. */
enum { LAG_DB_VERSION_MAX = 2 };

/* With a rollback journal, the file is alone on the disk between two samples.
 */
static const char LAG_DB_SCHEMA[] =
    "pragma auto_vacuum = incremental; begin;"
    "create table periods (id integer primary key, first_at integer not null,"
    " last_at integer not null, every_ms integer not null);"
    "create table changes (period integer not null,"
    " group_hash integer not null, change blob not null);"
    "create index changes_by_group on changes (period, group_hash);"
    "create table rebalances (run integer not null, number integer not null,"
    " at integer not null, group_id blob not null, generation integer not null,"
    " reason text not null, members integer not null,"
    " duration_ms integer not null, unique (run, number));"
    "pragma user_version = 1; commit";

/* Programs of level 10 ignore these tables. Only compact periods have links. */
static const char LAG_DB_ADDITIONS[] =
    "create table if not exists links (period integer primary key,"
    " chain integer not null);"
    "create table if not exists cut (at integer not null,"
    " kept_ms integer not null, bytes_max integer not null);"
    "create temp view chained as select id, first_at, last_at, every_ms,"
    " ifnull(chain, id) as chain, chain is not null as is_compact"
    " from periods left join links on period = id";

/* ---- statements ---- */

int lag_prepare(const struct lag_db *db, sqlite3_stmt **out, const char *text,
                const int64_t *numbers, size_t count)
{
    int rc = sqlite3_prepare_v2(db->sql, text, -1, out, NULL);

    for (size_t i = 0; rc == SQLITE_OK && i < count; i++) {
        rc = sqlite3_bind_int64(*out, (int)i + 1, numbers[i]);
    }
    return rc;
}

int lag_finish(sqlite3_stmt *statement, int rc)
{
    int last = sqlite3_finalize(statement);

    return rc != SQLITE_OK ? rc : last;
}

int lag_run(const struct lag_db *db, int64_t *first, const char *text,
            const int64_t *numbers, size_t count)
{
    sqlite3_stmt *statement = NULL;
    int rc = lag_prepare(db, &statement, text, numbers, count);
    bool has_row = rc == SQLITE_OK && sqlite3_step(statement) == SQLITE_ROW;

    if (first != NULL) {
        *first = has_row ? sqlite3_column_int64(statement, 0) : 0;
    }
    return lag_finish(statement, rc);
}

int lag_exec(const struct lag_db *db, const char *text)
{
    return sqlite3_exec(db->sql, text, NULL, NULL, NULL);
}

struct str lag_column_bytes(sqlite3_stmt *row, int column)
{
    const void *bytes = sqlite3_column_blob(row, column);

    return str_sub(bytes == NULL ? "" : bytes,
                   (size_t)sqlite3_column_bytes(row, column));
}

/* ---- the file ---- */

static void lag_db_disconnect(struct lag_db *db)
{
    sqlite3_close(db->sql);
    db->sql = NULL;
}

/* The next sample begins a period. */
static void lag_db_forget(struct lag_db *db)
{
    mem_free(db->states);
    db->states = NULL;
    db->states_bytes = 0;
    db->period = (struct lag_period){0};
    db->chain = (struct lag_chain){0};
    db->cut = (struct lag_cut){0};
    db->has_recalled = false;
}

void lag_db_close(struct lag_db *db)
{
    lag_db_disconnect(db);
    lag_db_forget(db);
}

/* Our statements are fixed, so SQLITE_ERROR means that the schema is damaged.
 */
enum err lag_db_fail(struct lag_db *db, int rc, struct why *why)
{
    lag_db_disconnect(db);
    if (rc != SQLITE_CORRUPT && rc != SQLITE_NOTADB && rc != SQLITE_ERROR &&
        rc != SQLITE_CONSTRAINT) {
        return why_set(why, rc == SQLITE_FULL ? ERR_FULL : ERR_DISK,
                       "could not use \"%s\": %s", db->path,
                       sqlite3_errstr(rc));
    }
    lag_db_forget(db);
    return disk_set_aside(disk_real(), db->path, why);
}

bool lag_db_exists(struct lag_db *db)
{
    int has_moved = 0;
    bool exists;

    if (db->sql != NULL) {
        sqlite3_file_control(db->sql, "main", SQLITE_FCNTL_HAS_MOVED,
                             &has_moved);
    }
    if (has_moved) {
        lag_db_close(db);
    }
    exists = db->sql != NULL || disk_exists(disk_real(), db->path);
    if (!exists && db->chain.id != 0) {
        lag_db_forget(db);
    }
    return exists;
}

enum err lag_db_open(struct lag_db *db, struct why *why)
{
    struct file *file = NULL;
    int64_t version = 0;
    enum err err;
    int rc;

    if (db->sql != NULL) {
        return ERR_NONE;
    }
    /* SQLite would make the file readable for everybody. */
    err = file_open(disk_real(), db->path, FILE_WRITE, &file, why);
    if (err != ERR_NONE) {
        return err;
    }
    file_close(file);
    rc = sqlite3_open_v2(db->path, &db->sql, SQLITE_OPEN_READWRITE, NULL);
    sqlite3_busy_timeout(db->sql, 1000); /* somebody may read it with sqlite3 */
    rc = rc ? rc
            : lag_exec(db, "pragma synchronous = full; pragma cache_size = "
                           "-2048; pragma cell_size_check = on; "
                           "pragma temp_store = memory");
    rc = rc ? rc : lag_run(db, &version, "pragma user_version", NULL, 0);
    if (rc == SQLITE_OK && version == 0) {
        /* A file that was emptied lacks the changes of the current chain. */
        rc = db->chain.id != 0 ? SQLITE_CORRUPT : lag_exec(db, LAG_DB_SCHEMA);
    } else if (rc == SQLITE_OK &&
               (version < 0 || version > LAG_DB_VERSION_MAX)) {
        rc = SQLITE_NOTADB;
    }
    rc = rc ? rc : lag_exec(db, LAG_DB_ADDITIONS);
    return rc == SQLITE_OK ? ERR_NONE : lag_db_fail(db, rc, why);
}
