/* lag_db.c - see lag_db.h. */
#include "server/lag_history/lag_db.h"

#include "base/array.h"
#include "base/map.h"
#include "base/mem.h"
#include "io/loop/file.h"

#include <sqlite3.h>

enum {
    LAG_DB_VERSION = 1,
    LAG_PERIOD_BYTES = 1 << 20, /* of changes; a query loads a whole period */
    LAG_PERIODS_MIN = 16,       /* in a full file, which loses one at a time */
    LAG_DELETIONS_MAX = 8, /* of one write, whose journal has a copy of them */
    LAG_REBALANCES_MAX = 10000,
    LAG_REBALANCES_READ_BYTES = 4 << 20,
};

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

/* ---- statements ---- */

/* Prepares a statement, and binds its first parameters to the numbers. */
#define LAG_PREPARE(db, out, text, ...)                                        \
    lag_prepare(db, out, text, (const int64_t[]){__VA_ARGS__},                 \
                ARRAY_COUNT(((const int64_t[]){__VA_ARGS__})))
/* Runs it. first: gets the first value of its first row, or 0; may be NULL. */
#define LAG_RUN(db, first, text, ...)                                          \
    lag_run(db, first, text, (const int64_t[]){__VA_ARGS__},                   \
            ARRAY_COUNT(((const int64_t[]){__VA_ARGS__})))

static int lag_prepare(const struct lag_db *db, sqlite3_stmt **out,
                       const char *text, const int64_t *numbers, size_t count)
{
    int rc = sqlite3_prepare_v2(db->sql, text, -1, out, NULL);

    for (size_t i = 0; rc == SQLITE_OK && i < count; i++) {
        rc = sqlite3_bind_int64(*out, (int)i + 1, numbers[i]);
    }
    return rc;
}

/* Frees a statement. Gives rc, or else the error of its last step. */
static int lag_finish(sqlite3_stmt *statement, int rc)
{
    int last = sqlite3_finalize(statement);

    return rc != SQLITE_OK ? rc : last;
}

static int lag_run(const struct lag_db *db, int64_t *first, const char *text,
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

static int lag_exec(const struct lag_db *db, const char *text)
{
    return sqlite3_exec(db->sql, text, NULL, NULL, NULL);
}

static struct str lag_column_bytes(sqlite3_stmt *row, int column)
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
}

void lag_db_close(struct lag_db *db)
{
    lag_db_disconnect(db);
    lag_db_forget(db);
}

/* Closes the file, which also rolls back; the next call opens it again. Our
 * statements are fixed, so SQLITE_ERROR means that the schema is damaged. */
static enum err lag_db_fail(struct lag_db *db, int rc, struct why *why)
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

/* Whether the file is there. Notices that somebody has deleted or replaced it.
 */
static bool lag_db_exists(struct lag_db *db)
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
    if (!exists && db->period.id != 0) {
        lag_db_forget(db);
    }
    return exists;
}

static enum err lag_db_open(struct lag_db *db, struct why *why)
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
                           "-2048; pragma cell_size_check = on");
    rc = rc ? rc : lag_run(db, &version, "pragma user_version", NULL, 0);
    if (rc == SQLITE_OK && version == 0) {
        /* A file that was emptied lacks the changes of the current period. */
        rc = db->period.id != 0 ? SQLITE_CORRUPT : lag_exec(db, LAG_DB_SCHEMA);
    } else if (rc == SQLITE_OK && version != LAG_DB_VERSION) {
        rc = SQLITE_NOTADB;
    }
    return rc == SQLITE_OK ? ERR_NONE : lag_db_fail(db, rc, why);
}

/* ---- writing ---- */

void lag_db_extend(struct lag_db *db, int64_t until_ms)
{
    if (db->period.every_ms > 0) {
        db->period.last_ms = MAX(db->period.last_ms, until_ms);
    }
}

void lag_db_begin_empty(struct lag_db *db, int64_t at_ms)
{
    db->period = (struct lag_period){0, at_ms, at_ms, db->every_ms};
}

/* A sample on its way into the file. */
struct lag_writing {
    struct lag_period period;
    struct lag_change change; /* the times; the state varies */
    struct str states;
    struct map
        before;    /* group id -> struct str, the state in the last sample */
    bool is_first; /* of its period */
    size_t bytes;  /* of the changes so far */
    sqlite3_stmt *insert;
    struct arena arena;
};

/* Reads the sample, and chooses its period. A period ends with a missing
 * sample, when the clock was set back, or when it is large or old enough. */
static enum err lag_db_take(const struct lag_db *db, struct str sample,
                            struct lag_writing *w, struct why *why)
{
    size_t enough = MAX(
        (size_t)MIN(db->bytes_max / LAG_PERIODS_MIN, (int64_t)LAG_PERIOD_BYTES),
        db->states_bytes);
    int64_t every_ms = db->every_ms;
    struct reader r;
    int64_t at_ms;

    reader_init(&r, sample.ptr, sample.len);
    w->change.taken_ms = reader_varlong(&r);
    w->states = str_sub(r.at, reader_left(&r));
    while (reader_left(&r) > 0) {
        (void)reader_bytes(&r, true);
    }
    if (reader_finish(&r) != ERR_NONE || w->change.taken_ms <= 0) {
        return why_set(why, ERR_MALFORMED, "the sample is malformed");
    }
    if ((int64_t)sample.len > db->bytes_max / LAG_PERIODS_MIN) {
        return why_set(why, ERR_TOO_LARGE,
                       "one sample has %zu bytes: set history.size to at "
                       "least %d times that",
                       sample.len, LAG_PERIODS_MIN);
    }
    at_ms = (w->change.taken_ms + every_ms - 1) / every_ms * every_ms;
    w->change.at_ms = at_ms;
    w->is_first = w->period.every_ms == 0 || at_ms < w->period.last_ms ||
                  at_ms > w->period.last_ms + every_ms ||
                  at_ms > w->period.first_ms + db->keep_ms ||
                  db->changes_bytes >= enough;
    if (w->is_first) {
        w->period = (struct lag_period){0, at_ms, at_ms, every_ms};
    }
    w->period.last_ms = at_ms;
    return ERR_NONE;
}

static int lag_db_save_period(const struct lag_db *db,
                              struct lag_period *period)
{
    int rc = LAG_RUN(db, NULL,
                     "insert or replace into periods values "
                     "(nullif(?, 0), ?, ?, ?)",
                     period->id, period->first_ms, period->last_ms,
                     period->every_ms);

    period->id = sqlite3_last_insert_rowid(db->sql);
    return rc;
}

static int lag_db_insert_change(struct lag_writing *w, struct str state)
{
    struct writer out;
    struct str bytes;

    w->change.state = state;
    writer_init(&out, &w->arena, state.len + 32);
    lag_change_write(&out, &w->change);
    bytes = writer_output(&out);
    w->bytes += bytes.len;
    sqlite3_bind_int64(w->insert, 2,
                       lag_group_hash(lag_rows_of(state).group_id));
    sqlite3_bind_blob64(w->insert, 3, bytes.ptr, bytes.len, SQLITE_STATIC);
    sqlite3_step(w->insert);
    return sqlite3_reset(w->insert);
}

static int lag_db_insert_changes(const struct lag_db *db, struct lag_writing *w)
{
    int rc = LAG_PREPARE(db, &w->insert, "insert into changes values (?, ?, ?)",
                         w->period.id);
    struct reader r;
    struct str id;
    void *gone;

    reader_init(&r, db->states, w->is_first ? 0 : db->states_bytes);
    while (reader_left(&r) > 0) {
        struct str *state = ARENA_NEW(&w->arena, struct str);

        *state = reader_bytes(&r, true);
        (void)map_put(&w->before, lag_rows_of(*state).group_id, state);
    }
    reader_init(&r, w->states.ptr, w->states.len);
    while (rc == SQLITE_OK && reader_left(&r) > 0) {
        struct str state = reader_bytes(&r, true);
        const struct str *before =
            map_remove(&w->before, lag_rows_of(state).group_id);

        if (before == NULL || !str_eq(*before, state)) {
            rc = lag_db_insert_change(w, state);
        }
    }
    for (size_t at = 0; !rc && map_next(&w->before, &at, &id, &gone);) {
        struct writer empty;

        writer_init(&empty, &w->arena, id.len + 8);
        lag_state_begin(&empty, id);
        rc = lag_db_insert_change(w, writer_output(&empty));
    }
    return lag_finish(w->insert, rc);
}

static int lag_db_insert_rebalance(const struct lag_db *db,
                                   const struct lag_rebalance *rebalance)
{
    const struct rebalance *it = &rebalance->it;
    sqlite3_stmt *insert = NULL;
    int rc = LAG_PREPARE(db, &insert,
                         "insert or replace into rebalances values "
                         "(?1, ?2, ?3, ?7, ?4, ?8, ?5, ?6)",
                         db->run, (int64_t)rebalance->number, it->at_ms,
                         it->generation, it->members, it->duration_ms);

    if (rc == SQLITE_OK) {
        sqlite3_bind_blob64(insert, 7, it->group_id.ptr, it->group_id.len,
                            SQLITE_STATIC);
        sqlite3_bind_text(insert, 8, it->reason, -1, SQLITE_STATIC);
        sqlite3_step(insert);
    }
    return lag_finish(insert, rc);
}

/* Deletes the period that was written first among those that end before a time.
 * The current period stays. id: 0 if there was none. */
static int lag_db_delete_period(const struct lag_db *db, int64_t current,
                                int64_t before_ms, int64_t *id)
{
    int rc = LAG_RUN(db, id,
                     "select id from periods where id != ? and last_at < ? "
                     "order by id limit 1",
                     current, before_ms);

    if (rc != SQLITE_OK || *id == 0) {
        return rc;
    }
    rc = LAG_RUN(db, NULL, "delete from changes where period = ?", *id);
    return rc ? rc : LAG_RUN(db, NULL, "delete from periods where id = ?", *id);
}

/* Frees room for the size: the older half of the rebalances if they take a
 * quarter of it, or else the oldest period. is_freed: there was something. */
static int lag_db_free_room(const struct lag_db *db, int64_t current,
                            bool *is_freed)
{
    int64_t id = 0;
    int rc = LAG_RUN(db, NULL,
                     "delete from rebalances where rowid in (select rowid from "
                     "rebalances order by rowid limit (select iif("
                     "sum(length(group_id) + 100) > ?, count(*) / 2 + 1, 0) "
                     "from rebalances))",
                     db->bytes_max / 4);

    *is_freed = sqlite3_changes(db->sql) > 0;
    if (rc == SQLITE_OK && !*is_freed) {
        rc = lag_db_delete_period(db, current, INT64_MAX, &id);
        *is_freed = id != 0;
    }
    return rc;
}

/* Deletes one period, or some rebalances, if the file has too much. */
static int lag_db_trim_once(const struct lag_db *db, int64_t current,
                            int64_t since_ms, bool *is_freed)
{
    int64_t found = 0;
    int rc = lag_db_delete_period(db, current, since_ms, &found);

    *is_freed = found != 0;
    rc = rc ? rc : lag_exec(db, "pragma incremental_vacuum");
    if (rc != SQLITE_OK || *is_freed) {
        return rc;
    }
    rc = LAG_RUN(db, &found,
                 "select page_count * page_size > ? from pragma_page_count, "
                 "pragma_page_size",
                 db->bytes_max);
    return rc || !found ? rc : lag_db_free_room(db, current, is_freed);
}

static int lag_db_trim(const struct lag_db *db, int64_t current,
                       struct lag_db_update *update)
{
    int64_t since_ms = update->now_ms - db->keep_ms - db->every_ms;
    int rc = LAG_RUN(db, NULL,
                     "delete from rebalances where at < ? or rowid <= (select "
                     "rowid from rebalances order by rowid desc limit 1 offset "
                     "?)",
                     since_ms, LAG_REBALANCES_MAX);

    update->has_excess = true;
    for (int i = 0; !rc && update->has_excess && i < LAG_DELETIONS_MAX; i++) {
        rc = lag_db_trim_once(db, current, since_ms, &update->has_excess);
    }
    return rc;
}

static int lag_db_store(const struct lag_db *db, struct lag_db_update *update,
                        struct lag_writing *w)
{
    struct lag_period last = db->period;
    int rc = lag_exec(db, "begin immediate");

    if (rc == SQLITE_OK && w->is_first && last.every_ms > 0) {
        rc = lag_db_save_period(db, &last);
    }
    if (rc == SQLITE_OK && w->period.every_ms > 0) {
        rc = lag_db_save_period(db, &w->period);
    }
    if (rc == SQLITE_OK && !str_is_null(update->sample)) {
        rc = lag_db_insert_changes(db, w);
    }
    for (size_t i = 0; rc == SQLITE_OK && i < update->rebalances_count; i++) {
        rc = lag_db_insert_rebalance(db, &update->rebalances[i]);
    }
    rc = rc ? rc : lag_db_trim(db, w->period.id, update);
    return rc ? rc : lag_exec(db, "commit");
}

enum err lag_db_write(struct lag_db *db, struct lag_db_update *update,
                      struct why *why)
{
    bool exists = lag_db_exists(db);
    bool has_sample = !str_is_null(update->sample);
    struct lag_writing w = {.period = db->period};
    enum err err =
        has_sample ? lag_db_take(db, update->sample, &w, why) : ERR_NONE;

    if (!err && (exists || w.states.len > 0 || update->rebalances_count > 0)) {
        int rc;

        err = lag_db_open(db, why);
        rc = err ? SQLITE_OK : lag_db_store(db, update, &w);
        err = rc == SQLITE_OK ? err : lag_db_fail(db, rc, why);
    }
    if (!err) {
        db->period = w.period;
    }
    if (!err && has_sample) {
        update->has_changes = w.bytes > 0;
        db->changes_bytes = w.is_first ? 0 : db->changes_bytes + w.bytes;
        mem_free(db->states);
        db->states = str_dup(w.states);
        db->states_bytes = w.states.len;
    }
    map_fini(&w.before);
    arena_reset(&w.arena);
    return err;
}

/* ---- reading ---- */

static int lag_db_select_periods(const struct lag_db *db,
                                 struct lag_db_read *read)
{
    sqlite3_stmt *row = NULL;
    int rc = LAG_PREPARE(db, &row,
                         "select * from periods where id != ? and last_at >= ? "
                         "order by id desc",
                         db->period.id, read->since_ms);

    while (rc == SQLITE_OK && sqlite3_step(row) == SQLITE_ROW) {
        *ARRAY_PUSH_LEAN(read->arena, read->periods, read->periods_count) =
            (struct lag_period){
                sqlite3_column_int64(row, 0), sqlite3_column_int64(row, 1),
                sqlite3_column_int64(row, 2), sqlite3_column_int64(row, 3)};
    }
    return lag_finish(row, rc);
}

static int lag_db_select_changes(const struct lag_db *db,
                                 struct lag_db_read *read)
{
    bool has_all = read->group_hash < 0;
    sqlite3_stmt *row = NULL;
    struct writer out;
    int64_t found;
    int rc = LAG_RUN(db, &found,
                     "select 1 from periods where id = ? and first_at = ?",
                     read->period_id, read->first_ms);

    if (rc != SQLITE_OK || !found) {
        return rc;
    }
    rc = LAG_PREPARE(db, &row,
                     "select change from changes where period = ? and "
                     "group_hash between ? and ? order by group_hash, rowid",
                     read->period_id, has_all ? 0 : read->group_hash,
                     has_all ? INT64_MAX : read->group_hash);
    writer_init(&out, read->arena, 4096);
    while (rc == SQLITE_OK && sqlite3_step(row) == SQLITE_ROW) {
        struct str bytes = lag_column_bytes(row, 0);
        struct lag_change change;
        struct reader r;

        reader_init(&r, bytes.ptr, bytes.len);
        if (!lag_change_read(&r, &change) || reader_finish(&r) != ERR_NONE) {
            rc = SQLITE_CORRUPT;
        }
        writer_raw(&out, bytes.ptr, bytes.len);
    }
    read->changes = writer_output(&out);
    return lag_finish(row, rc);
}

static int lag_db_select_rebalances(const struct lag_db *db,
                                    struct lag_db_read *read)
{
    sqlite3_stmt *row = NULL;
    size_t bytes = 0;
    int rc = LAG_PREPARE(db, &row,
                         "select at, group_id, reason, generation, members, "
                         "duration_ms from rebalances where at >= ? and (run "
                         "!= ? or number < ?) order by rowid desc",
                         read->since_ms, db->run, (int64_t)read->first_live);

    while (rc == SQLITE_OK && bytes < LAG_REBALANCES_READ_BYTES &&
           sqlite3_step(row) == SQLITE_ROW) {
        struct rebalance it = {
            .at_ms = sqlite3_column_int64(row, 0),
            .group_id = arena_str(read->arena, lag_column_bytes(row, 1)),
            .reason = arena_str(read->arena, lag_column_bytes(row, 2)).ptr,
            .generation = sqlite3_column_int(row, 3),
            .members = (uint32_t)sqlite3_column_int64(row, 4),
            .duration_ms = sqlite3_column_int64(row, 5)};

        bytes += it.group_id.len;
        *ARRAY_PUSH_LEAN(read->arena, read->rebalances,
                         read->rebalances_count) = it;
    }
    return lag_finish(row, rc);
}

/* Runs a selection on the file, which must exist. */
static enum err lag_db_select(struct lag_db *db, struct lag_db_read *read,
                              int (*select)(const struct lag_db *db,
                                            struct lag_db_read *read),
                              struct why *why)
{
    enum err err = lag_db_open(db, why);
    int rc = err ? SQLITE_OK : select(db, read);

    if (!err) { /* the cache holds a period, which is read group by group */
        sqlite3_db_release_memory(db->sql);
    }
    return rc == SQLITE_OK ? err : lag_db_fail(db, rc, why);
}

enum err lag_db_read_periods(struct lag_db *db, struct lag_db_read *read,
                             struct why *why)
{
    bool exists = lag_db_exists(db);

    if (db->period.every_ms > 0) {
        *ARRAY_PUSH_LEAN(read->arena, read->periods, read->periods_count) =
            db->period;
    }
    return exists ? lag_db_select(db, read, lag_db_select_periods, why)
                  : ERR_NONE;
}

enum err lag_db_read_changes(struct lag_db *db, struct lag_db_read *read,
                             struct why *why)
{
    enum err err = lag_db_exists(db)
                       ? lag_db_select(db, read, lag_db_select_changes, why)
                       : ERR_NONE;

    return err || !str_is_null(read->changes)
               ? err
               : why_set(why, ERR_NOT_FOUND, "the period was deleted");
}

enum err lag_db_read_rebalances(struct lag_db *db, struct lag_db_read *read,
                                struct why *why)
{
    return lag_db_exists(db)
               ? lag_db_select(db, read, lag_db_select_rebalances, why)
               : ERR_NONE;
}
