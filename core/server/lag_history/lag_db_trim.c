/* lag_db_trim.c - keeps history.db within history.keep and history.size. */
#include "server/lag_history/lag_db_private.h"

enum {
    LAG_DELETIONS_MAX = 8, /* of one write, whose journal has a copy of them */
    LAG_REBALANCES_MAX = 10000,
};

/* Deletes the oldest chain among those that end before a time. This broker's
 * own chains go in the order in which it wrote them, because its clock may have
 * jumped. The current chain stays. id: 0 if there was none. */
static int lag_db_delete_chain(const struct lag_db *db, int64_t current,
                               int64_t before_ms, int64_t *id)
{
    int rc = LAG_RUN(db, id,
                     "with old as (select chain, max(last_at) as at from "
                     "chained where chain != ? group by chain having at < ?) "
                     "select chain from old where chain < 0 or chain = (select "
                     "min(chain) from old where chain > 0) order by at limit 1",
                     current, before_ms);

    if (rc != SQLITE_OK || *id == 0) {
        return rc;
    }
    rc = LAG_RUN(db, NULL, "delete from changes where period = ?", *id);
    rc = rc ? rc
            : LAG_RUN(db, NULL,
                      "delete from periods where id in (select id from chained "
                      "where chain = ?)",
                      *id);
    return rc ? rc
              : LAG_RUN(db, NULL, "delete from links where chain = ?", *id);
}

static int lag_db_note_cut(const struct lag_db *db, int64_t now_ms)
{
    return LAG_RUN(
        db, NULL,
        "replace into cut (rowid, at, kept_ms, bytes_max) select 1, "
        "?1, max(?1 - ifnull(min(first_at), ?1), 0), ?2 from periods",
        now_ms, db->bytes_max);
}

/* Frees room for the size: the older half of the rebalances if they take a
 * quarter of it, or else the oldest chain. is_freed: there was something. */
static int lag_db_free_room(const struct lag_db *db, int64_t current,
                            int64_t now_ms, bool *is_freed)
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
        rc = lag_db_delete_chain(db, current, INT64_MAX, &id);
        rc = rc || id == 0 ? rc : lag_db_note_cut(db, now_ms);
        *is_freed = id != 0;
    }
    return rc;
}

static int64_t lag_db_kept_from(const struct lag_db *db, int64_t now_ms)
{
    return now_ms - db->keep_ms - db->every_ms;
}

/* Deletes one chain, or some rebalances, if the file has too much. */
static int lag_db_trim_once(const struct lag_db *db, int64_t current,
                            int64_t now_ms, bool *is_freed)
{
    int64_t found = 0;
    int rc =
        lag_db_delete_chain(db, current, lag_db_kept_from(db, now_ms), &found);

    *is_freed = found != 0;
    rc = rc ? rc : lag_exec(db, "pragma incremental_vacuum");
    if (rc != SQLITE_OK || *is_freed) {
        return rc;
    }
    rc = LAG_RUN(db, &found,
                 "select page_count * page_size > ? from pragma_page_count, "
                 "pragma_page_size",
                 db->bytes_max);
    return rc || !found ? rc : lag_db_free_room(db, current, now_ms, is_freed);
}

int lag_db_trim(const struct lag_db *db, int64_t current, int64_t now_ms,
                bool *has_excess)
{
    int rc = LAG_RUN(db, NULL,
                     "delete from rebalances where at < ? or rowid <= (select "
                     "rowid from rebalances order by rowid desc limit 1 offset "
                     "?)",
                     lag_db_kept_from(db, now_ms), LAG_REBALANCES_MAX);

    *has_excess = true;
    for (int i = 0; !rc && *has_excess && i < LAG_DELETIONS_MAX; i++) {
        rc = lag_db_trim_once(db, current, now_ms, has_excess);
    }
    return rc;
}
