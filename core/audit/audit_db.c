/* audit_db.c - see audit_db.h. */
#include "audit/audit_db.h"

#include "base/digest.h"
#include "base/mem.h"
#include "run/file.h"
#include <sqlite3.h>

enum { AUDIT_PAGE_ROWS = 256, AUDIT_KEY_BYTES = 16 };

/* Freed pages are used again, so the file stays within the limits. */
static const char AUDIT_SCHEMA[] =
    "pragma journal_mode = wal; pragma synchronous = full;"
    "pragma journal_size_limit = 4194304; pragma cache_size = -1024;"
    "create table if not exists audit (id integer primary key,"
    " key blob not null unique, bytes integer not null, at integer not null,"
    " count integer not null, event text not null, principal text,"
    " address text, client_id text, request text, operation text,"
    " resource_type text, resource text, reason text);"
    "create index if not exists audit_by_event on audit (event, id);";

static int audit_prepare(const struct audit_db *db, const char *text,
                         sqlite3_stmt **out)
{
    return sqlite3_prepare_v2(db->sql, text, -1, out, NULL);
}

static void audit_bind_text(sqlite3_stmt *statement, int place, struct str text)
{
    sqlite3_bind_text64(statement, place, text.ptr, text.len, SQLITE_STATIC,
                        SQLITE_UTF8);
}

static struct str audit_column_text(sqlite3_stmt *row, int column)
{
    const unsigned char *text = sqlite3_column_text(row, column);

    return str_sub(text, (size_t)sqlite3_column_bytes(row, column));
}

/* Runs a statement that gives no rows. */
static int audit_run(sqlite3_stmt *statement)
{
    sqlite3_step(statement);
    return sqlite3_reset(statement);
}

/* Frees a statement. Gives rc, or else the error of its last step. */
static int audit_finish(sqlite3_stmt *statement, int rc)
{
    int last = sqlite3_finalize(statement);

    return rc != SQLITE_OK ? rc : last;
}

void audit_db_close(struct audit_db *db)
{
    sqlite3_close(db->sql);
    db->sql = NULL;
}

/* Closes the file, which also rolls back; the next call opens it again. */
static enum err audit_db_fail(struct audit_db *db, int rc, struct why *why)
{
    char *aside;
    enum err err;

    audit_db_close(db);
    if (rc != SQLITE_CORRUPT && rc != SQLITE_NOTADB) {
        return why_set(why, rc == SQLITE_FULL ? ERR_FULL : ERR_DISK,
                       "could not use \"%s\": %s", db->path,
                       sqlite3_errstr(rc));
    }
    aside = mem_printf("%s.damaged", db->path);
    err = disk_rename(disk_real(), db->path, aside, why);
    if (err == ERR_NONE) {
        err = why_set(
            why, ERR_DAMAGED,
            "\"%s\" was damaged, and is now \"%s\"; a new file takes its place",
            db->path, aside);
    }
    mem_free(aside);
    return err;
}

static int audit_count_bytes(struct audit_db *db)
{
    sqlite3_stmt *row = NULL;
    int rc = audit_prepare(
        db, "select event, sum(bytes) from audit group by event", &row);

    memset(db->bytes, 0, sizeof(db->bytes));
    while (rc == SQLITE_OK && sqlite3_step(row) == SQLITE_ROW) {
        enum audit_kind kind = audit_kind_of(audit_column_text(row, 0));

        if (kind < AUDIT_KINDS) {
            db->bytes[kind] = sqlite3_column_int64(row, 1);
        }
    }
    return audit_finish(row, rc);
}

static enum err audit_db_open(struct audit_db *db, struct why *why)
{
    struct file *file = NULL;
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
    rc = rc ? rc : sqlite3_exec(db->sql, AUDIT_SCHEMA, NULL, NULL, NULL);
    rc = rc ? rc : audit_count_bytes(db);
    return rc == SQLITE_OK ? ERR_NONE : audit_db_fail(db, rc, why);
}

/* Clients choose the texts, so the key's hash must resist collisions. */
static int audit_store_row(struct audit_db *db, sqlite3_stmt *update,
                           sqlite3_stmt *insert, const struct audit_row *row)
{
    const struct audit_event *event = &row->event;
    int64_t bytes = (int64_t)audit_row_bytes(row);
    uint8_t key[DIGEST_SHA256_BYTES];
    int rc;

    digest_sha256(row->key, key);
    sqlite3_bind_int64(update, 1, event->count);
    sqlite3_bind_blob(update, 2, key, AUDIT_KEY_BYTES, SQLITE_TRANSIENT);
    rc = audit_run(update);
    if (rc != SQLITE_OK || sqlite3_changes(db->sql) > 0) {
        return rc;
    }
    sqlite3_bind_blob(insert, 1, key, AUDIT_KEY_BYTES, SQLITE_TRANSIENT);
    sqlite3_bind_int64(insert, 2, bytes);
    sqlite3_bind_int64(insert, 3, event->at_ms);
    sqlite3_bind_int64(insert, 4, event->count);
    audit_bind_text(insert, 5, str_of(audit_kind_name(event->kind)));
    for (int i = 0; i < AUDIT_FIELDS; i++) {
        audit_bind_text(insert, 6 + i, event->fields[i]);
    }
    db->bytes[event->kind] += bytes;
    return audit_run(insert);
}

static int audit_store(struct audit_db *db, const struct audit_batch *batch)
{
    sqlite3_stmt *update = NULL;
    sqlite3_stmt *insert = NULL;
    int rc = audit_prepare(
        db, "update audit set count = count + ? where key = ?", &update);

    rc = rc ? rc
            : audit_prepare(db,
                            "insert into audit values "
                            "(null, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
                            &insert);
    for (const struct audit_row *row = batch->first;
         row != NULL && rc == SQLITE_OK; row = row->next) {
        rc = audit_store_row(db, update, insert, row);
    }
    return audit_finish(insert, audit_finish(update, rc));
}

/* Deletes the oldest rows of a kind while they are expired or too many. */
static int audit_trim(struct audit_db *db, enum audit_kind kind, int64_t now_ms)
{
    struct str name = str_of(audit_kind_name(kind));
    sqlite3_stmt *statement = NULL;
    int64_t last_id = 0;
    int rc = audit_prepare(
        db, "select id, at, bytes from audit where event = ? order by id",
        &statement);

    audit_bind_text(statement, 1, name);
    while (rc == SQLITE_OK && sqlite3_step(statement) == SQLITE_ROW &&
           (db->bytes[kind] > db->kind_bytes_max ||
            sqlite3_column_int64(statement, 1) < now_ms - db->retention_ms)) {
        last_id = sqlite3_column_int64(statement, 0);
        db->bytes[kind] -= sqlite3_column_int64(statement, 2);
    }
    rc = audit_finish(statement, rc);
    if (rc != SQLITE_OK || last_id == 0) {
        return rc;
    }
    rc = audit_prepare(db, "delete from audit where event = ? and id <= ?",
                       &statement);
    audit_bind_text(statement, 1, name);
    sqlite3_bind_int64(statement, 2, last_id);
    return audit_finish(statement, rc ? rc : audit_run(statement));
}

enum err audit_db_write(struct audit_db *db, const struct audit_batch *batch,
                        int64_t now_ms, struct why *why)
{
    enum err err = audit_db_open(db, why);
    int rc;

    if (err != ERR_NONE) {
        return err;
    }
    rc = sqlite3_exec(db->sql, "begin immediate", NULL, NULL, NULL);
    rc = rc ? rc : audit_store(db, batch);
    for (enum audit_kind kind = 0; kind < AUDIT_KINDS && rc == SQLITE_OK;
         kind++) {
        rc = audit_trim(db, kind, now_ms);
    }
    rc = rc ? rc : sqlite3_exec(db->sql, "commit", NULL, NULL, NULL);
    return rc == SQLITE_OK ? ERR_NONE : audit_db_fail(db, rc, why);
}

static void audit_read_row(struct audit_page *page, sqlite3_stmt *row)
{
    struct audit_event *event = &page->events[page->count++];

    page->after = sqlite3_column_int64(row, 0);
    event->kind = page->kind;
    event->at_ms = sqlite3_column_int64(row, 3);
    event->count = sqlite3_column_int64(row, 4);
    for (int i = 0; i < AUDIT_FIELDS; i++) {
        event->fields[i] =
            arena_str(&page->arena, audit_column_text(row, 6 + i));
    }
}

enum err audit_db_read(struct audit_db *db, struct audit_page *page,
                       int64_t now_ms, struct why *why)
{
    sqlite3_stmt *row = NULL;
    enum err err;
    int rc;

    arena_reset(&page->arena);
    page->count = 0;
    if (db->sql == NULL && !disk_exists(disk_real(), db->path)) {
        return ERR_NONE;
    }
    err = audit_db_open(db, why);
    if (err != ERR_NONE) {
        return err;
    }
    page->events =
        arena_array(&page->arena, AUDIT_PAGE_ROWS, sizeof(*page->events));
    rc = audit_prepare(
        db,
        "select * from audit where event = ?1 and id > ?2 and at >= ?3 "
        "and (?4 is null or principal = ?4) order by id",
        &row);
    audit_bind_text(row, 1, str_of(audit_kind_name(page->kind)));
    sqlite3_bind_int64(row, 2, page->after);
    sqlite3_bind_int64(row, 3, MAX(page->since_ms, now_ms - db->retention_ms));
    audit_bind_text(row, 4, page->principal);
    while (rc == SQLITE_OK && page->count < AUDIT_PAGE_ROWS &&
           sqlite3_step(row) == SQLITE_ROW) {
        audit_read_row(page, row);
    }
    rc = audit_finish(row, rc);
    return rc == SQLITE_OK ? ERR_NONE : audit_db_fail(db, rc, why);
}
