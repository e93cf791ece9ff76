/* lag_db_read.c - reads history.db. */
#include "server/lag_history/lag_db_private.h"

#include "base/array.h"
#include "base/mem.h"

enum { LAG_REBALANCES_READ_BYTES = 4 << 20 };

/* row: of the view `chained`. */
static struct lag_period lag_period_of(sqlite3_stmt *row)
{
    return (struct lag_period){
        sqlite3_column_int64(row, 0), sqlite3_column_int64(row, 1),
        sqlite3_column_int64(row, 2), sqlite3_column_int64(row, 3),
        sqlite3_column_int64(row, 4), sqlite3_column_int(row, 5) != 0};
}

static int lag_db_select_periods(struct lag_db *db, struct lag_db_read *read)
{
    sqlite3_stmt *row = NULL;
    int rc = LAG_PREPARE(db, &row,
                         "select * from chained where id != ? and last_at >= ? "
                         "order by id desc",
                         db->period.id, read->since_ms);

    while (rc == SQLITE_OK && sqlite3_step(row) == SQLITE_ROW) {
        *ARRAY_PUSH_LEAN(read->arena, read->periods, read->periods_count) =
            lag_period_of(row);
    }
    return lag_finish(row, rc);
}

static int lag_db_select_chain(const struct lag_db *db, int64_t chain,
                               struct lag_db_read *read)
{
    bool has_all = read->group_hash < 0;
    sqlite3_stmt *row = NULL;
    struct writer out;
    int rc =
        LAG_PREPARE(db, &row,
                    "select change from changes where period = ? and "
                    "group_hash between ? and ? order by group_hash, rowid",
                    chain, has_all ? 0 : read->group_hash,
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

static int lag_db_select_changes(struct lag_db *db, struct lag_db_read *read)
{
    int64_t chain;
    int rc = LAG_RUN(db, &chain,
                     "select chain from chained where id = ? and first_at = ? "
                     "and is_compact <= ?",
                     read->period_id, read->first_ms, read->reads_compact);

    return rc != SQLITE_OK || chain == 0 ? rc
                                         : lag_db_select_chain(db, chain, read);
}

/* Takes the states of the chain's last sample from its changes. */
static void lag_db_recall_states(struct lag_db *db, struct lag_db_read *read)
{
    struct lag_change change;
    struct writer states;
    struct writer last;
    struct reader r;

    reader_init(&r, read->changes.ptr, read->changes.len);
    while (lag_change_read(&r, &change)) {
        db->chain.changes_bytes +=
            change.at_ms > db->chain.first_ms ? change.state.len : 0;
    }
    writer_init(&last, read->arena, read->changes.len);
    must(lag_changes_cut(read->changes, INT64_MAX, INT64_MAX, &last));
    writer_init(&states, read->arena, writer_total(&last));
    reader_init(&r, last.start, writer_total(&last));
    while (lag_change_read(&r, &change)) {
        writer_bytes(&states, true, false, change.state);
    }
    db->states = str_dup(writer_output(&states));
    db->states_bytes = writer_total(&states);
}

static int lag_db_select_last_chain(struct lag_db *db, struct lag_db_read *read)
{
    struct lag_period last = {0};
    sqlite3_stmt *row = NULL;
    int64_t first_ms = 0;
    int rc = LAG_PREPARE(
        db, &row, "select * from chained where id > ? order by id desc limit 1",
        0);

    if (rc == SQLITE_OK && sqlite3_step(row) == SQLITE_ROW) {
        last = lag_period_of(row);
    }
    rc = lag_finish(row, rc);
    rc = rc ? rc
            : LAG_RUN(db, &first_ms,
                      "select first_at from periods where id = ?", last.chain);
    rc = rc ? rc : lag_db_select_chain(db, last.chain, read);
    if (rc == SQLITE_OK) {
        db->chain = (struct lag_chain){last.chain, first_ms, last.last_ms,
                                       last.is_compact, 0};
        lag_db_recall_states(db, read);
    }
    return rc;
}

int lag_db_select_cut(const struct lag_db *db, struct lag_cut *out)
{
    sqlite3_stmt *row = NULL;
    int rc = lag_prepare(db, &row, "select * from cut", NULL, 0);

    if (rc == SQLITE_OK && sqlite3_step(row) == SQLITE_ROW) {
        *out = (struct lag_cut){sqlite3_column_int64(row, 0),
                                sqlite3_column_int64(row, 1),
                                sqlite3_column_int64(row, 2)};
    }
    return lag_finish(row, rc);
}

static int lag_db_select_rebalances(struct lag_db *db, struct lag_db_read *read)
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
                              int (*select)(struct lag_db *db,
                                            struct lag_db_read *read),
                              struct why *why)
{
    enum err err = lag_db_open(db, why);
    int rc = err ? SQLITE_OK : select(db, read);

    if (!err) { /* the cache holds a chain, which is read group by group */
        sqlite3_db_release_memory(db->sql);
    }
    return rc == SQLITE_OK ? err : lag_db_fail(db, rc, why);
}

enum err lag_db_recall(struct lag_db *db, struct why *why)
{
    struct arena arena = {0};
    struct lag_db_read read = {.arena = &arena, .group_hash = -1};
    enum err err = lag_db_exists(db) && !db->has_recalled
                       ? lag_db_select(db, &read, lag_db_select_last_chain, why)
                       : ERR_NONE;

    db->has_recalled = err == ERR_NONE;
    arena_reset(&arena);
    return err;
}

enum err lag_db_read_last(struct lag_db *db, struct lag_db_read *read,
                          struct why *why)
{
    enum err err = lag_db_recall(db, why);

    read->changes =
        arena_str(read->arena, str_sub(db->states, db->states_bytes));
    return err;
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
