/* db.c - rows to tables, in transactions, behind the loop's back.
 *
 * Happy path:
 *   1. state_apply() adds rows to `queue`; db_applied() asks for the end of
 *      the turn, so that all commands of a turn go together;
 *   2. db_turn() moves the queue to `writing` and starts one job, DB_PAUSE_MS
 *      after the last one at the earliest: groups that commit without a pause
 *      cost one transaction then, and one row for each offset;
 *   3. db_run(), on a disk thread: BEGIN IMMEDIATE, one prepared statement per
 *      row, the applied index, COMMIT. From here on readers see it. When the
 *      WAL has grown past options.wal_bytes, or a checkpoint was asked for, its
 *      pages move into the database file, with two syncs;
 *   4. db_ran(), on the loop: answers the checkpoint; at the end of that turn,
 *      what has gathered goes to 2.
 *
 * Failures. Somebody else's write lock (a BEGIN IMMEDIATE in a sqlite3 shell)
 * and a full disk, or quota, pass: the transaction is rolled back, said so, and
 * tried again; the rows wait in memory, nothing is lost, as the log has it all.
 * A checkpoint does not wait with them: it is refused, or a stop would wait for
 * the shell.
 * Anything else is final: a failed sync must not be repeated, and a
 * constraint that does not hold is a bug or damage. The loop is told, the node
 * ends.
 *
 * Checkpoints are PASSIVE: they never wait for a reader. One is complete when
 * all pages of the WAL are in the file, which SQLite then has synced; with a
 * reader on an old snapshot it is not, and the log stays uncut. */
#include "metadata/db/db.h"

#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "metadata/db/db_private.h"
#include "metadata/db/schema.h"
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum {
    DB_APPLICATION_ID = 0x5469646d, /* "Tidm": file(1) can tell ours */
    DB_BUSY_MS = 1000,
    DB_RETRY_MS = 200,
    DB_PAUSE_MS = 10,        /* from the begin of one transaction to the next */
    DB_HELD_PAUSE_MS = 1000, /* the same, while a reader holds the WAL */
    DB_HELD_REPORT_MS = 15000, /* longer than a query of ours, by default */
    DB_PAGE_BYTES = 4096,
    DB_WAL_PAGES_MIN = 16,
    DB_WAL_PAGES_MAX = 1000,
    DB_KEEP_BYTES = 256 * 1024, /* of a list of rows, for the next ones */
};

/* Whether a write failed because the file cannot grow. SQLite knows of ENOSPC
 * alone. Of a quota or a limit only the system call tells, whose errno is still
 * there; sqlite3_system_errno() does not have that of a COMMIT. A failed sync
 * is final, whatever its reason. */
static bool db_lacks_room(int rc, int number)
{
    return rc == SQLITE_FULL ||
           ((rc == SQLITE_IOERR_WRITE || rc == SQLITE_IOERR_TRUNCATE ||
             rc == SQLITE_IOERR_SHMSIZE || rc == SQLITE_IOERR_SHMMAP) &&
            file_errno_is_full(number));
}

static enum err db_code(int rc)
{
    switch (rc & 0xff) {
    case SQLITE_BUSY:
    case SQLITE_LOCKED:
        return ERR_BUSY;
    case SQLITE_CORRUPT:
    case SQLITE_NOTADB:
    case SQLITE_ERROR: /* a table or a column is not as the schema made it */
    case SQLITE_CONSTRAINT:
    case SQLITE_MISMATCH:
        return ERR_DAMAGED;
    case SQLITE_CANTOPEN:
    case SQLITE_PERM:
    case SQLITE_READONLY:
        return ERR_DENIED;
    default:
        return ERR_DISK;
    }
}

enum err db_error(struct db *db, int rc, const char *what, struct why *why)
{
    int number = errno;
    char system[128];
    char text[512];

    /* Further lines quote a damaged schema, and would look like a remedy. */
    (void)snprintf(text, sizeof(text), "%s",
                   db->sql == NULL ? sqlite3_errstr(rc)
                                   : sqlite3_errmsg(db->sql));
    text[strcspn(text, "\n")] = '\0';
    if (db_lacks_room(rc, number)) {
        return why_set(why, ERR_FULL, "%s \"%s\": %s", what, db->path,
                       rc == SQLITE_FULL
                           ? text
                           : strerror_r(number, system, sizeof(system)));
    }
    /* The file may be written, so a flipped bit in its header forbids it. */
    if (rc == SQLITE_READONLY && db->env != NULL &&
        sqlite3_db_readonly(db->sql, "main") == 1 &&
        access(db->path, W_OK) == 0) {
        rc = SQLITE_CORRUPT;
    }
    /* A bad sector. SQLite itself reports it so only during a statement. */
    if (db->sql != NULL &&
        sqlite3_extended_errcode(db->sql) == SQLITE_IOERR_CORRUPTFS) {
        rc = SQLITE_CORRUPT;
    }
    return why_set(why, db_code(rc), "%s \"%s\": %s", what, db->path, text);
}

enum err db_prepare(struct db *db, const char *sql, bool keep,
                    sqlite3_stmt **out, struct why *why)
{
    int rc = sqlite3_prepare_v3(
        db->sql, sql, -1, keep ? SQLITE_PREPARE_PERSISTENT : 0, out, NULL);

    return rc == SQLITE_OK ? ERR_NONE : db_error(db, rc, "could not ask", why);
}

enum err db_exec(struct db *db, const char *sql, struct why *why)
{
    int rc = sqlite3_exec(db->sql, sql, NULL, NULL, NULL);

    return rc == SQLITE_OK ? ERR_NONE
                           : db_error(db, rc, "could not write to", why);
}

/* The pages that the WAL has after a commit. */
static int db_wal_hook(void *arg, sqlite3 *sql, const char *name, int pages)
{
    struct db *db = arg;

    (void)sql;
    (void)name;
    db->wal_pages = pages;
    return SQLITE_OK;
}

enum err db_number(struct db *db, const char *sql, int64_t *out,
                   struct why *why)
{
    sqlite3_stmt *statement;
    enum err err = db_prepare(db, sql, false, &statement, why);
    int rc;

    if (err != ERR_NONE) {
        return err;
    }
    rc = sqlite3_step(statement);
    if (rc == SQLITE_ROW) {
        *out = sqlite3_column_int64(statement, 0);
    } else {
        err = db_error(db, rc, "could not read", why);
    }
    sqlite3_finalize(statement);
    return err;
}

/* The header has no checksum, but the table `migrations` repeats its facts. */
static enum err db_check_header(struct db *db, struct why *why)
{
    int64_t tables = 0;
    int64_t fits = 1;
    enum err err = db_number(db,
                             "select count(*) from sqlite_schema where name in "
                             "('migrations', 'applied', 'coordinators')",
                             &tables, why);

    if (err == ERR_NONE && tables == 3) {
        char *sql = mem_printf(
            "select (select max(version) from migrations) is user_version and "
            "application_id = %d from pragma_user_version, "
            "pragma_application_id",
            DB_APPLICATION_ID);

        err = db_number(db, sql, &fits, why);
        mem_free(sql);
    }
    if (err == ERR_NONE && !fits) {
        return why_set(why, ERR_DAMAGED,
                       "\"%s\" is damaged: its header does not fit its tables",
                       db->path);
    }
    return err;
}

enum err db_identify(struct db *db, struct why *why)
{
    int64_t id = 0;
    int64_t version = 0;
    int64_t tables = 0;
    enum err err;

    err = db_number(db, "pragma application_id", &id, why);
    if (err == ERR_NONE) {
        err = db_number(db, "pragma user_version", &version, why);
    }
    if (err == ERR_NONE) {
        err = db_number(db, "select count(*) from sqlite_schema", &tables, why);
    }
    if (err == ERR_NONE &&
        (id != DB_APPLICATION_ID || version != STATE_SCHEMA_VERSION)) {
        err = db_check_header(db, why);
    }
    if (err != ERR_NONE) {
        return err;
    }
    if (tables > 0 && id != DB_APPLICATION_ID) {
        return why_set(why, ERR_INVALID, "\"%s\" is another program's database",
                       db->path);
    }
    if (version > STATE_SCHEMA_VERSION) {
        return why_set(why, ERR_UNSUPPORTED,
                       "\"%s\" has schema %d, this version knows %d: use the "
                       "newer program",
                       db->path, (int)version, STATE_SCHEMA_VERSION);
    }
    return ERR_NONE;
}

/* locking_mode stays NORMAL and auto-checkpoints are off: db_run() makes them
 * between two transactions. The size limit is what a WAL is cut to that a
 * long reader has made grow. */
static enum err db_configure(struct db *db, struct why *why)
{
    enum err err;

    sqlite3_busy_timeout(db->sql, DB_BUSY_MS);
    sqlite3_extended_result_codes(db->sql, 1);
    err = db_identify(db, why);
    if (err == ERR_NONE) {
        err = db_exec(db,
                      "pragma journal_mode = wal;"
                      "pragma synchronous = normal;"
                      "pragma wal_autocheckpoint = 0;"
                      "pragma journal_size_limit = 16777216;"
                      "pragma temp_store = memory;"
                      "pragma trusted_schema = off",
                      why);
    }
    /* Fails the start, and not the first write after clients have come. */
    if (err == ERR_NONE && sqlite3_db_readonly(db->sql, "main") == 1) {
        err = db_exec(db, "begin; pragma user_version = 0; rollback", why);
    }
    sqlite3_wal_hook(db->sql, db_wal_hook, db);
    return err;
}

static void db_free(struct db *db)
{
    for (size_t i = 0; i < ROW_KIND_COUNT; i++) {
        sqlite3_finalize(db->statements[i]);
    }
    sqlite3_finalize(db->applied);
    sqlite3_close(db->sql);
    rows_fini(&db->queue.rows);
    rows_fini(&db->writing.rows);
    mem_free(db->path);
    mem_free(db);
}

static void db_turn(struct env_task *task);
static void db_retry(struct env_timer *timer);
static void db_pause_over(struct env_timer *timer);
static void db_check_wal(struct env_timer *timer);
static void db_run(struct work *work);
static void db_ran(struct work *work);

static int db_wal_pages(uint64_t bytes)
{
    uint64_t pages = bytes == 0 ? DB_WAL_PAGES_MAX : bytes / DB_PAGE_BYTES;

    return (int)MIN(MAX(pages, DB_WAL_PAGES_MIN), DB_WAL_PAGES_MAX);
}

/* After a failed sync, the disk may have only the older pages of the WAL. A
 * power cut behind the next checkpoint would put them over newer ones. */
static enum err db_rewrite_wal(const struct db *db, struct why *why)
{
    char *path = mem_printf("%s-wal", db->path);
    struct file *file = NULL;
    enum err err = ERR_NONE;

    if (disk_exists(disk_real(), path)) {
        err = file_open(disk_real(), path, FILE_WRITE, &file, why);
        err = err ? err : file_rewrite(file, 0, why);
    }
    mem_free(path);
    return file_close_written(file, err, why);
}

enum err db_open(struct env *env, const struct db_options *options,
                 struct db **out, struct why *why)
{
    struct db *db = MEM_NEW(struct db);
    enum err err;
    int rc;

    db->env = env;
    db->options = *options;
    db->path = mem_dupz(options->path);
    db->options.path = db->path;
    db->wal_pages_max = db_wal_pages(options->wal_bytes);
    db->wal_pages_limit = db->wal_pages_max;
    list_init(&db->waits);
    db->soon.run = db_turn;
    db->retry.fire = db_retry;
    db->pause.fire = db_pause_over;
    db->wal_check.fire = db_check_wal;
    db->work = (struct work){.run = db_run, .done = db_ran};
    db->work.key = (uint64_t)(uintptr_t)db;
    db->work.client = WORK_URGENT;
    rc = sqlite3_open_v2(
        db->path, &db->sql,
        SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX, NULL);
    err = rc == SQLITE_OK ? db_configure(db, why)
                          : db_error(db, rc, "could not open", why);
    err = err ? err : db_rewrite_wal(db, why);
    if (err != ERR_NONE) {
        db_free(db);
        return err;
    }
    *out = db;
    return ERR_NONE;
}

void db_abandon(struct db *db)
{
    must(!db->working && db->queue.index == 0);
    db_free(db);
}

const char *db_statement(enum row_kind kind)
{
    static const char *const statements[ROW_KIND_COUNT] = {
#define ROW_KIND_SQL(kind, name, cells, sql) sql,
        ROW_KINDS(ROW_KIND_SQL)
#undef ROW_KIND_SQL
    };

    must(kind < ROW_KIND_COUNT);
    return statements[kind];
}

enum err db_check_schema(struct db *db, struct why *why)
{
    enum err err = ERR_NONE;

    for (int kind = 0; err == ERR_NONE && kind < ROW_KIND_COUNT; kind++) {
        err = db_prepare(db, db_statement((enum row_kind)kind), true,
                         &db->statements[kind], why);
    }
    return err;
}

bool db_is_damaged(const struct db *db)
{
    return db->err == ERR_DAMAGED;
}

struct rows *db_rows(struct db *db)
{
    return &db->queue.rows;
}

void db_applied(struct db *db, uint64_t index, int32_t term)
{
    must(index > db->queue.index && db->closed == NULL);
    db->queue.index = index;
    db->queue.term = term;
    if (!db->working && !db->pausing) {
        env_soon(db->env, &db->soon);
    }
}

size_t db_backlog_bytes(const struct db *db)
{
    return rows_bytes(&db->queue.rows) +
           (db->working ? rows_bytes(&db->writing.rows) : 0);
}

/* A row is written twice: to the WAL, and to the database. */
uint64_t db_unwritten_bytes(const struct db *db)
{
    return 2 * ((uint64_t)rows_used_bytes(&db->queue.rows) +
                (db->working ? rows_used_bytes(&db->writing.rows) : 0));
}

enum err db_postponed(const struct db *db)
{
    return db->postponed;
}

/* The disk thread: one row. */

static int db_bind(sqlite3_stmt *statement, const struct row *row)
{
    int rc = SQLITE_OK;

    for (int i = 0; i < row->cell_count && rc == SQLITE_OK; i++) {
        const struct row_cell *cell = &row->cells[i];

        switch (cell->type) {
        case ROW_CELL_NULL:
            rc = sqlite3_bind_null(statement, i + 1);
            break;
        case ROW_CELL_I64:
            rc = sqlite3_bind_int64(statement, i + 1, cell->i64);
            break;
        case ROW_CELL_REAL:
            rc = sqlite3_bind_double(statement, i + 1, cell->real);
            break;
        case ROW_CELL_TEXT:
            rc =
                sqlite3_bind_text64(statement, i + 1, cell->text.ptr,
                                    cell->text.len, SQLITE_STATIC, SQLITE_UTF8);
            break;
        case ROW_CELL_BLOB:
            rc = sqlite3_bind_blob64(statement, i + 1, cell->text.ptr,
                                     cell->text.len, SQLITE_STATIC);
            break;
        }
    }
    return rc;
}

/* A statement without rows to give; ready again afterwards. */
static enum err db_step(struct db *db, sqlite3_stmt *statement, int rc,
                        struct why *why)
{
    enum err err = ERR_NONE;

    if (rc == SQLITE_OK) {
        rc = sqlite3_step(statement);
    }
    if (rc != SQLITE_DONE) {
        err = db_error(db, rc, "could not write to", why);
    }
    sqlite3_reset(statement);
    return err;
}

/* Carries out a file of schema/meta/. The version stands where any program
 * can see it before it understands a table. */
static enum err db_migrate(struct db *db, int64_t version, struct why *why)
{
    char *mark = mem_printf("pragma application_id = %d;"
                            "pragma user_version = %d",
                            DB_APPLICATION_ID, (int)version);
    enum err err;

    must(version >= 1 && version <= STATE_SCHEMA_VERSION);
    err = db_exec(db, schema_migrations[version - 1], why);
    if (err == ERR_NONE) {
        err = db_exec(db, mark, why);
    }
    mem_free(mark);
    return err;
}

static enum err db_row(struct db *db, const struct row *row, struct why *why)
{
    sqlite3_stmt **statement = &db->statements[row->kind];
    enum err err = ERR_NONE;

    if (row->kind == ROW_MIGRATE) {
        err = db_migrate(db, row->cells[0].i64, why);
    }
    if (err == ERR_NONE && *statement == NULL) {
        err = db_prepare(db, db_statement(row->kind), true, statement, why);
    }
    return err != ERR_NONE
               ? err
               : db_step(db, *statement, db_bind(*statement, row), why);
}

/* The disk thread: one transaction. */

static enum err db_note_applied(struct db *db, struct why *why)
{
    enum err err = ERR_NONE;

    if (db->applied == NULL) {
        err = db_prepare(db, "insert or replace into applied values (1, ?, ?)",
                         true, &db->applied, why);
    }
    if (err != ERR_NONE) {
        return err;
    }
    sqlite3_bind_int64(db->applied, 1, (int64_t)db->writing.index);
    sqlite3_bind_int64(db->applied, 2, db->writing.term);
    return db_step(db, db->applied, SQLITE_OK, why);
}

static enum err db_write_rows(struct db *db, struct why *why)
{
    struct map newest = {0};
    struct row row;
    size_t at = 0;
    enum err err = ERR_NONE;

    rows_find_newest(&db->writing.rows, &newest);
    while (err == ERR_NONE &&
           rows_next_newest(&db->writing.rows, &newest, &at, &row)) {
        err = db_row(db, &row, why);
    }
    map_fini(&newest);
    return err == ERR_NONE ? db_note_applied(db, why) : err;
}

static enum err db_write(struct db *db, struct why *why)
{
    enum err err = db_exec(db, "begin immediate", why);

    if (err != ERR_NONE) {
        return err;
    }
    err = db_write_rows(db, why);
    if (err == ERR_NONE) {
        err = db_exec(db, "commit", why);
    }
    if (err != ERR_NONE && !sqlite3_get_autocommit(db->sql)) {
        sqlite3_exec(db->sql, "rollback", NULL, NULL, NULL);
    }
    return err;
}

/* Gives ERR_BUSY when a reader keeps pages in the WAL; other errors through
 * why. */
static enum err db_move_pages(struct db *db, struct why *why)
{
    int pages = 0;
    int moved = 0;
    int rc = sqlite3_wal_checkpoint_v2(db->sql, NULL, SQLITE_CHECKPOINT_PASSIVE,
                                       &pages, &moved);

    if (rc == SQLITE_BUSY) {
        return ERR_BUSY;
    }
    if (rc != SQLITE_OK) {
        return db_error(db, rc, "could not checkpoint", why);
    }
    return moved < pages ? ERR_BUSY : ERR_NONE;
}

enum err db_write_file(const char *path, const struct rows *rows,
                       const struct state *state, struct why *why)
{
    struct db *db;
    enum err err = db_open(NULL, &(struct db_options){.path = path}, &db, why);

    if (err != ERR_NONE) {
        return err;
    }
    db->writing = (struct db_batch){*rows, state->index, state->term};
    err = db_write(db, why);
    db->writing = (struct db_batch){0};
    if (err == ERR_NONE) {
        err = db_move_pages(db, why);
    }
    db_free(db);
    return err;
}

/* Held back by a reader or a full disk, it is tried again when the WAL has
 * grown as much again. Once the WAL counts as held, each job tries. */
static void db_tend_wal(struct db *db)
{
    enum err err;

    if (db->err != ERR_NONE || (!db->want_checkpoint && !db->wal_is_held &&
                                db->wal_pages < db->wal_pages_limit)) {
        return;
    }
    err = db_move_pages(db, &db->why);
    db->checkpoint_err = err;
    db->wal_is_held = err == ERR_BUSY && db->wal_pages >= 2 * db->wal_pages_max;
    db->wal_pages_limit = db->wal_pages_max;
    if (err == ERR_BUSY || err == ERR_FULL) {
        db->wal_pages_limit += db->wal_pages;
    } else {
        db->err = err;
        db->wal_pages = 0;
    }
}

static void db_run(struct work *work)
{
    struct db *db = container_of(work, struct db, work);

    db->err = ERR_NONE;
    db->checkpoint_err = ERR_NONE;
    if (db->writing.index > 0) {
        db->err = db_write(db, &db->why);
    }
    db_tend_wal(db);
}

/* The loop. */

static bool db_has_work(const struct db *db)
{
    return db->queue.index > 0 || db->checkpoint != NULL || db->wants_wal_check;
}

static void db_pause_over(struct env_timer *timer)
{
    struct db *db = container_of(timer, struct db, pause);

    db->pausing = false;
    env_soon(db->env, &db->soon);
}

static void db_check_wal(struct env_timer *timer)
{
    struct db *db = container_of(timer, struct db, wal_check);

    db->wants_wal_check = true;
    env_soon(db->env, &db->soon);
}

/* Each transaction adds its pages to a held WAL, so rows gather until the next
 * check of the WAL. Waiters and large backlogs do not wait for that. */
static bool db_spares_wal(const struct db *db)
{
    return db->is_sparing_wal && !db->wants_wal_check &&
           db->checkpoint == NULL && db->closed == NULL &&
           list_is_empty(&db->waits) && db_backlog_bytes(db) < DB_KEEP_BYTES;
}

/* After a job: publishes the state of the WAL, and logs when it changes. */
static void db_note_wal(struct db *db)
{
    int64_t now_ms = env_now_ms(db->env);
    struct db_wal wal = {.bytes = (int64_t)db->wal_pages * DB_PAGE_BYTES};

    if (!db->is_sparing_wal) {
        db->held_since_ms = now_ms;
    }
    db->is_sparing_wal = db->wal_is_held;
    wal.is_held =
        db->wal_is_held && now_ms - db->held_since_ms >= DB_HELD_REPORT_MS;
    if (wal.is_held && !db->wal.is_held) {
        trace(TRACE_WARN,
              "a program keeps a read transaction open on \"%s\": its WAL has "
              "%lld KiB and grows until the disk is full; close that program's "
              "cursor, or end it",
              db->path, (long long)(wal.bytes >> 10));
    } else if (!wal.is_held && db->wal.is_held) {
        trace(TRACE_INFO, "no reader holds the WAL of \"%s\" any more",
              db->path);
    }
    if (db->is_sparing_wal) {
        env_timer_set(db->env, &db->wal_check, DB_HELD_PAUSE_MS);
    }
    db->wal = wal;
}

struct db_wal db_wal(const struct db *db)
{
    return db->wal;
}

/* Whether the next transaction has to wait. Checkpoints and the end do not. */
static bool db_must_pause(struct db *db)
{
    int64_t now_ms = env_now_ms(db->env);

    if (now_ms >= db->rested_ms || db->checkpoint != NULL ||
        db->closed != NULL) {
        env_timer_stop(db->env, &db->pause);
        db->pausing = false;
        db->rested_ms = now_ms + DB_PAUSE_MS;
        return false;
    }
    if (!db->pausing) {
        db->pausing = true;
        env_timer_set(db->env, &db->pause, db->rested_ms - now_ms);
    }
    return true;
}

/* The end of a turn that applied, asked, closed or saw a job end: the only
 * place where a job begins, and where the db ends. */
static void db_turn(struct env_task *task)
{
    struct db *db = container_of(task, struct db, soon);
    void (*closed)(void *arg) = db->closed;
    void *arg = db->closed_arg;

    if (db->working) {
        return;
    }
    if (!db->failed && db_has_work(db)) {
        struct rows empty = db->writing.rows;

        if (db_spares_wal(db) || db_must_pause(db)) {
            return;
        }
        db->writing = db->queue;
        db->queue = (struct db_batch){.rows = empty};
        db->want_checkpoint = db->checkpoint != NULL;
        db->wants_wal_check = false;
        db->working = true;
        env_work(db->env, &db->work);
    } else if (closed != NULL) {
        env_timer_stop(db->env, &db->wal_check);
        env_timer_stop(db->env, &db->retry);
        db_free(db);
        closed(arg);
    }
}

static void db_retry(struct env_timer *timer)
{
    struct db *db = container_of(timer, struct db, retry);

    env_work(db->env, &db->work);
}

/* Also of one that was asked for while this job was under way. */
static void db_refuse_checkpoint(struct db *db)
{
    struct db_checkpoint *checkpoint = db->checkpoint;

    db->checkpoint = NULL;
    db->want_checkpoint = false;
    if (checkpoint != NULL) {
        checkpoint->done(checkpoint, db->err);
    }
}

/* Ends the waits for what is committed by now; with an error, all of them. */
static void db_end_waits(struct db *db, enum err err)
{
    list_each_safe(node, &db->waits)
    {
        struct db_wait *wait = container_of(node, struct db_wait, node);

        if (err != ERR_NONE || wait->index <= db->committed) {
            list_remove(node);
            wait->done(wait, err, &db->why);
        }
    }
}

/* Nothing is written any more. */
static void db_fail(struct db *db)
{
    db->failed = true;
    db_refuse_checkpoint(db);
    db_end_waits(db, db->err);
    db->options.failed(db->options.arg, &db->why);
}

/* The rows stay in memory, or, at a stop, in the quorum's log alone. */
static void db_postpone(struct db *db)
{
    bool asks_for_room = db->err == ERR_FULL && db->closed == NULL &&
                         db->options.lacks_room != NULL;

    db_refuse_checkpoint(db);
    if (asks_for_room) {
        db->options.lacks_room(db->options.arg);
    }
    /* Waiters get ERR_FULL only if the retry with the freed space fails too. */
    if (!asks_for_room || db->postponed == ERR_FULL) {
        db_end_waits(db, db->err);
    }
    if (db->closed != NULL) {
        trace(TRACE_WARN, "%s; the next start makes up for it", db->why.text);
        db->failed = true;
        db->working = false;
        env_soon(db->env, &db->soon);
        return;
    }
    if (db->postponed != db->err) {
        trace(TRACE_WARN, "%s; trying again, nothing is lost", db->why.text);
    }
    db->postponed = db->err;
    env_timer_set(db->env, &db->retry, DB_RETRY_MS);
}

static void db_answer_checkpoint(struct db *db)
{
    struct db_checkpoint *checkpoint = db->checkpoint;

    if (!db->want_checkpoint) {
        return;
    }
    db->checkpoint = NULL;
    checkpoint->index = db->committed;
    checkpoint->done(checkpoint, db->checkpoint_err);
}

static void db_ran(struct work *work)
{
    struct db *db = container_of(work, struct db, work);

    if (db->err == ERR_BUSY || db->err == ERR_FULL) {
        db_postpone(db);
        return;
    }
    if (db->postponed != ERR_NONE) {
        trace(TRACE_INFO, "\"%s\" takes changes again", db->path);
        db->postponed = ERR_NONE;
    }
    db->working = false;
    if (db->err != ERR_NONE) {
        db_fail(db);
    } else {
        db->committed = MAX(db->committed, db->writing.index);
        rows_clear(&db->writing.rows, DB_KEEP_BYTES);
        db_note_wal(db);
        db_answer_checkpoint(db);
        db_end_waits(db, ERR_NONE);
    }
    env_soon(db->env, &db->soon);
}

void db_checkpoint(struct db *db, struct db_checkpoint *checkpoint)
{
    must(db->checkpoint == NULL && db->closed == NULL);
    db->checkpoint = checkpoint;
    if (!db->working) {
        env_soon(db->env, &db->soon);
    }
}

void db_wait(struct db *db, struct db_wait *wait)
{
    bool is_written = !db->working || db->writing.index == 0;

    if (db->queue.index == 0 && is_written) {
        wait->done(wait, ERR_NONE, &db->why);
        return;
    }
    wait->index = db->queue.index > 0 ? db->queue.index : db->writing.index;
    list_init(&wait->node);
    list_push(&db->waits, &wait->node);
    if (db->wal.is_held && !db->working) {
        env_soon(db->env, &db->soon);
    }
}

void db_close(struct db *db, void (*done)(void *arg), void *arg)
{
    must(db->closed == NULL && db->checkpoint == NULL);
    db->closed = done;
    db->closed_arg = arg;
    if (!db->working) {
        env_soon(db->env, &db->soon);
    }
}
