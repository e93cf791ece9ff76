/* audit_db.c - see audit_db.h. */
#include "security/audit/audit_db.h"

#include "base/digest.h"
#include "base/mem.h"
#include "io/loop/file.h"
#include <sqlite3.h>

enum {
    AUDIT_PAGE_ROWS = 256,
    AUDIT_MERGED_ROWS = 4096, /* that one page merges */
    AUDIT_KEY_BYTES = 16,
};

#define AUDIT_IS_SECURITY "(request is '" AUDIT_SECURITY_REQUEST "')"

/* Freed pages are used again, so the file stays within the limits. */
static const char AUDIT_SCHEMA[] =
    "pragma journal_mode = wal; pragma synchronous = full;"
    "pragma journal_size_limit = 4194304; pragma cache_size = -1024;"
    "pragma temp_store = memory;"
    "create table if not exists audit (id integer primary key,"
    " key blob not null unique, bytes integer not null, at integer not null,"
    " count integer not null, event text not null, principal text,"
    " address text, client_id text, request text, operation text,"
    " resource_type text, resource text, reason text);"
    "create index if not exists audit_by_event on audit (event, id);"
    "create index if not exists audit_by_pool on audit"
    " (event, " AUDIT_IS_SECURITY ", id);";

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
    audit_db_close(db);
    if (rc != SQLITE_CORRUPT && rc != SQLITE_NOTADB) {
        return why_set(why, rc == SQLITE_FULL ? ERR_FULL : ERR_DISK,
                       "could not use \"%s\": %s", db->path,
                       sqlite3_errstr(rc));
    }
    return disk_set_aside(disk_real(), db->path, why);
}

static int audit_count_bytes(struct audit_db *db)
{
    sqlite3_stmt *row = NULL;
    int rc = audit_prepare(db,
                           "select event, " AUDIT_IS_SECURITY
                           ", sum(bytes) from audit group by 1, 2",
                           &row);

    memset(db->bytes, 0, sizeof(db->bytes));
    while (rc == SQLITE_OK && sqlite3_step(row) == SQLITE_ROW) {
        enum audit_kind kind = audit_kind_of(audit_column_text(row, 0));

        if (kind < AUDIT_KINDS) {
            db->bytes[sqlite3_column_int(row, 1) ? AUDIT_POOL_SECURITY
                                                 : (int)kind] =
                sqlite3_column_int64(row, 2);
        }
    }
    return audit_finish(row, rc);
}

/* Rows in a deleted file would be lost at the next stop. */
static void audit_db_close_if_moved(struct audit_db *db)
{
    int has_moved = 0;

    if (db->sql != NULL) {
        sqlite3_file_control(db->sql, "main", SQLITE_FCNTL_HAS_MOVED,
                             &has_moved);
    }
    if (has_moved) {
        audit_db_close(db);
    }
}

static enum err audit_db_open(struct audit_db *db, struct why *why)
{
    struct file *file = NULL;
    enum err err;
    int rc;

    audit_db_close_if_moved(db);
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
    db->bytes[audit_pool_of(event)] += bytes;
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

static void audit_bind_pool(sqlite3_stmt *statement, int pool)
{
    bool is_security = pool == AUDIT_POOL_SECURITY;
    enum audit_kind kind = is_security ? AUDIT_CHANGE : (enum audit_kind)pool;

    audit_bind_text(statement, 1, str_of(audit_kind_name(kind)));
    sqlite3_bind_int(statement, 2, is_security);
}

/* Deletes the oldest rows of a pool while they are expired or too many. */
static int audit_trim(struct audit_db *db, int pool, int64_t bytes_max,
                      int64_t now_ms)
{
    sqlite3_stmt *statement = NULL;
    int64_t last_id = 0;
    int rc = audit_prepare(db,
                           "select id, at, bytes from audit where event = ? "
                           "and " AUDIT_IS_SECURITY " = ? order by id",
                           &statement);

    audit_bind_pool(statement, pool);
    while (rc == SQLITE_OK && sqlite3_step(statement) == SQLITE_ROW &&
           (db->bytes[pool] > bytes_max ||
            sqlite3_column_int64(statement, 1) < now_ms - db->retention_ms)) {
        last_id = sqlite3_column_int64(statement, 0);
        db->bytes[pool] -= sqlite3_column_int64(statement, 2);
    }
    rc = audit_finish(statement, rc);
    if (rc != SQLITE_OK || last_id == 0) {
        return rc;
    }
    rc =
        audit_prepare(db,
                      "delete from audit where event = ? and " AUDIT_IS_SECURITY
                      " = ? and id <= ?",
                      &statement);
    audit_bind_pool(statement, pool);
    sqlite3_bind_int64(statement, 3, last_id);
    return audit_finish(statement, rc ? rc : audit_run(statement));
}

/* Busy clients fill would_deny within hours, but `acl suggest` also needs the
 * right of a weekly job. So old rows go first if a newer one needs the same
 * right. This reads all rows, so it frees an eighth of the limit or more. */
static int audit_thin_out(struct audit_db *db, int64_t now_ms)
{
    sqlite3_stmt *statement = NULL;
    int rc = audit_prepare(
        db,
        "delete from audit where id in (select id from audit where event = ?1 "
        "and id not in (select max(id) from audit where event = ?1 group by "
        "principal, address, operation, resource_type, resource) order by id "
        "limit (select count(*) / 4 + 1 from audit where event = ?1))",
        &statement);

    audit_bind_text(statement, 1, str_of(audit_kind_name(AUDIT_WOULD_DENY)));
    rc = audit_finish(statement, rc ? rc : audit_run(statement));
    rc = rc ? rc : audit_count_bytes(db);
    return rc ? rc
              : audit_trim(db, AUDIT_WOULD_DENY, db->kind_bytes_max / 8 * 7,
                           now_ms);
}

/* Changes of security may take three quarters of the room for changes. */
static int audit_trim_all(struct audit_db *db, int64_t now_ms)
{
    int64_t max = db->kind_bytes_max;
    int rc = audit_trim(db, AUDIT_POOL_SECURITY, max / 4 * 3, now_ms);

    if (rc == SQLITE_OK && db->bytes[AUDIT_WOULD_DENY] > max) {
        rc = audit_thin_out(db, now_ms);
    }
    for (int kind = 0; kind < AUDIT_KINDS && rc == SQLITE_OK; kind++) {
        int64_t taken =
            kind == AUDIT_CHANGE ? db->bytes[AUDIT_POOL_SECURITY] : 0;

        rc = audit_trim(db, kind, max - taken, now_ms);
    }
    return rc;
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
    rc = rc ? rc : audit_trim_all(db, now_ms);
    rc = rc ? rc : sqlite3_exec(db->sql, "commit", NULL, NULL, NULL);
    return rc == SQLITE_OK ? ERR_NONE : audit_db_fail(db, rc, why);
}

#define AUDIT_PAGE                                                             \
    "select * from audit where event = ?1 and id > ?2 and at >= ?3 "           \
    "and (?4 is null or principal = ?4) order by id limit ?5"

static const char AUDIT_MERGED_PAGE[] =
    "select max(id), null, null, max(at), sum(count), null, principal,"
    " address, null, request, operation, resource_type, resource, reason"
    " from (" AUDIT_PAGE ") group by principal, address, request, operation,"
    " resource_type, resource, reason order by 1";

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
    int limit = page->merges ? AUDIT_MERGED_ROWS : AUDIT_PAGE_ROWS;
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
        arena_array(&page->arena, (size_t)limit, sizeof(*page->events));
    rc = audit_prepare(db, page->merges ? AUDIT_MERGED_PAGE : AUDIT_PAGE, &row);
    audit_bind_text(row, 1, str_of(audit_kind_name(page->kind)));
    sqlite3_bind_int64(row, 2, page->after);
    sqlite3_bind_int64(row, 3, MAX(page->since_ms, now_ms - db->retention_ms));
    audit_bind_text(row, 4, page->principal);
    sqlite3_bind_int(row, 5, limit);
    while (rc == SQLITE_OK && sqlite3_step(row) == SQLITE_ROW) {
        audit_read_row(page, row);
    }
    rc = audit_finish(row, rc);
    return rc == SQLITE_OK ? ERR_NONE : audit_db_fail(db, rc, why);
}
