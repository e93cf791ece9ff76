/* lag_db_write.c - stores samples, rebalances and fetched chains. */
#include "server/lag_history/lag_db_private.h"

#include "base/map.h"
#include "base/mem.h"

enum {
    /* The changes of a chain, which a query loads at once. Many groups get
     * longer chains, so that their first samples take a quarter of the file. */
    LAG_CHAIN_BYTES_MIN = 1 << 20,
    LAG_CHAIN_BYTES_MAX = 24 << 20, /* a relayed answer has at most 64 MiB */
    LAG_CHAIN_SAMPLES = 3,
    LAG_CHAINS_MIN = 16, /* in a full file, which loses one at a time */
};

/* Fetched periods count down from here. A program of level 10 takes the highest
 * id plus 1 for its own period, and that must not be 0. */
#define LAG_FETCHED_ID (-(INT64_C(1) << 40))

void lag_db_extend(struct lag_db *db, int64_t until_ms)
{
    if (db->period.every_ms > 0) {
        db->period.last_ms = MAX(db->period.last_ms, until_ms);
    }
}

void lag_db_begin_empty(struct lag_db *db, int64_t at_ms)
{
    db->period = (struct lag_period){
        .first_ms = at_ms, .last_ms = at_ms, .every_ms = db->every_ms};
    db->chain = (struct lag_chain){.first_ms = at_ms};
    db->has_recalled = true;
}

/* A sample on its way into the file. */
struct lag_writing {
    struct lag_period period;
    struct lag_chain chain;
    struct lag_change change; /* the times; the state varies */
    struct str states;
    struct map before; /* key -> struct str, the state in the last sample */
    bool begins_period;
    bool begins_chain;
    size_t bytes; /* of the changes so far */
    sqlite3_stmt *insert;
    struct arena arena;
};

/* A chain ends when the clock was set back, when the format changes, or when it
 * is large or old enough. */
static bool lag_db_ends_chain(const struct lag_db *db, int64_t at_ms,
                              bool is_compact)
{
    const struct lag_chain *chain = &db->chain;
    size_t enough = MAX(db->states_bytes * (is_compact ? LAG_CHAIN_SAMPLES : 1),
                        (size_t)LAG_CHAIN_BYTES_MIN);

    enough = MIN(enough, (size_t)(db->bytes_max / LAG_CHAINS_MIN));
    enough = MIN(enough, (size_t)LAG_CHAIN_BYTES_MAX);
    return chain->first_ms == 0 ||
           at_ms < MAX(chain->last_ms, db->period.last_ms) ||
           at_ms > chain->first_ms + db->keep_ms ||
           (chain->id != 0 && chain->is_compact != is_compact) ||
           chain->changes_bytes >= enough;
}

/* A period ends with its chain, or with a missing sample. */
static void lag_db_place(const struct lag_db *db, struct lag_db_update *update,
                         struct lag_writing *w)
{
    const struct lag_period *last = &db->period;
    int64_t at_ms = w->change.at_ms;
    bool has_gap = last->every_ms == 0 || at_ms > last->last_ms + db->every_ms;

    update->is_first = last->every_ms == 0;
    if (has_gap && !update->is_first) {
        update->missed = (at_ms - last->last_ms) / db->every_ms - 1;
    }
    w->begins_chain = lag_db_ends_chain(db, at_ms, update->is_compact) ||
                      (has_gap && (!update->is_compact || db->chain.id == 0));
    w->begins_period = w->begins_chain || has_gap;
    if (w->begins_chain) {
        w->chain = (struct lag_chain){.first_ms = at_ms};
    }
    if (w->begins_period) {
        w->period = (struct lag_period){
            .first_ms = at_ms, .every_ms = db->every_ms, .chain = w->chain.id};
    }
    w->period.last_ms = w->chain.last_ms = at_ms;
    w->period.is_compact = w->chain.is_compact = update->is_compact;
}

/* Reads the sample, and chooses its period. */
static enum err lag_db_take(const struct lag_db *db,
                            struct lag_db_update *update, struct lag_writing *w,
                            struct why *why)
{
    struct str sample = update->sample;
    int64_t every_ms = db->every_ms;
    struct reader r;

    reader_init(&r, sample.ptr, sample.len);
    w->change.taken_ms = reader_varlong(&r) + update->clock_ms;
    w->states = str_sub(r.at, reader_left(&r));
    while (reader_left(&r) > 0) {
        (void)reader_bytes(&r, true);
    }
    if (reader_finish(&r) != ERR_NONE || w->change.taken_ms <= 0) {
        return why_set(why, ERR_MALFORMED, "the sample is malformed");
    }
    if ((int64_t)sample.len > db->bytes_max / LAG_CHAINS_MIN) {
        return why_set(why, ERR_TOO_LARGE,
                       "one sample has %zu bytes: set history.size to at "
                       "least %d times that",
                       sample.len, LAG_CHAINS_MIN);
    }
    w->change.at_ms = (w->change.taken_ms + every_ms - 1) / every_ms * every_ms;
    lag_db_place(db, update, w);
    return ERR_NONE;
}

/* Gives a new period the next id, and the first one of a chain that chain. */
static int lag_db_save_period(const struct lag_db *db,
                              struct lag_period *period, bool is_fetched)
{
    bool is_new = period->id == 0;
    int rc = is_new ? LAG_RUN(db, &period->id,
                              "select iif(?1, min(ifnull(min(id), 0), ?2) - 1, "
                              "max(ifnull(max(id), 0), 0) + 1) from periods",
                              is_fetched, LAG_FETCHED_ID)
                    : SQLITE_OK;

    period->chain = period->chain == 0 ? period->id : period->chain;
    if (rc == SQLITE_OK && is_new && period->is_compact) {
        rc = lag_exec(db, "pragma user_version = 2");
        rc = rc ? rc
                : LAG_RUN(db, NULL, "replace into links values (?, ?)",
                          period->id, period->chain);
    }
    return rc ? rc
              : LAG_RUN(db, NULL, "replace into periods values (?, ?, ?, ?)",
                        period->id, period->first_ms, period->last_ms,
                        period->every_ms);
}

static int lag_db_prepare_changes(const struct lag_db *db,
                                  struct lag_writing *w)
{
    return LAG_PREPARE(db, &w->insert, "insert into changes values (?, ?, ?)",
                       w->period.chain);
}

static int lag_db_insert_change(struct lag_writing *w, struct str state)
{
    struct lag_rows rows = lag_rows_of(state);
    struct writer out;
    struct str bytes;

    w->change.state = state;
    writer_init(&out, &w->arena, state.len + 32);
    lag_change_write(&out, &w->change);
    bytes = writer_output(&out);
    w->bytes += bytes.len;
    sqlite3_bind_int64(w->insert, 2, lag_state_hash(rows.kind, rows.group_id));
    sqlite3_bind_blob64(w->insert, 3, bytes.ptr, bytes.len, SQLITE_STATIC);
    sqlite3_step(w->insert);
    return sqlite3_reset(w->insert);
}

static int lag_db_insert_changes(const struct lag_db *db, struct lag_writing *w)
{
    int rc = lag_db_prepare_changes(db, w);
    struct reader r;
    struct str key;
    void *gone;

    reader_init(&r, db->states, w->begins_chain ? 0 : db->states_bytes);
    while (reader_left(&r) > 0) {
        struct str *state = ARENA_NEW(&w->arena, struct str);

        *state = reader_bytes(&r, true);
        (void)map_put(&w->before, lag_rows_of(*state).key, state);
    }
    reader_init(&r, w->states.ptr, w->states.len);
    while (rc == SQLITE_OK && reader_left(&r) > 0) {
        struct str state = reader_bytes(&r, true);
        const struct str *before =
            map_remove(&w->before, lag_rows_of(state).key);

        if (before == NULL || !str_eq(*before, state)) {
            rc = lag_db_insert_change(w, state);
        }
    }
    for (size_t at = 0; !rc && map_next(&w->before, &at, &key, &gone);) {
        rc = lag_db_insert_change(w, key);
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

static int lag_db_store(struct lag_db *db, struct lag_db_update *update,
                        struct lag_writing *w)
{
    struct lag_period last = db->period;
    int rc = lag_exec(db, "begin immediate");

    if (rc == SQLITE_OK && w->begins_period && last.every_ms > 0) {
        rc = lag_db_save_period(db, &last, false);
    }
    if (rc == SQLITE_OK && w->period.every_ms > 0) {
        rc = lag_db_save_period(db, &w->period, false);
        w->chain.id = w->period.chain;
    }
    if (rc == SQLITE_OK && !str_is_null(update->sample)) {
        rc = lag_db_insert_changes(db, w);
    }
    for (size_t i = 0; rc == SQLITE_OK && i < update->rebalances_count; i++) {
        rc = lag_db_insert_rebalance(db, &update->rebalances[i]);
    }
    rc = rc ? rc
            : lag_db_trim(db, w->chain.id, update->now_ms, &update->has_excess);
    rc = rc ? rc : lag_db_select_cut(db, &db->cut);
    return rc ? rc : lag_exec(db, "commit");
}

enum err lag_db_write(struct lag_db *db, struct lag_db_update *update,
                      struct why *why)
{
    bool has_sample = !str_is_null(update->sample);
    enum err err = has_sample ? lag_db_recall(db, why) : ERR_NONE;
    bool exists = lag_db_exists(db);
    struct lag_writing w = {.period = db->period, .chain = db->chain};

    if (!err && has_sample) {
        err = lag_db_take(db, update, &w, why);
    }
    if (!err && (exists || w.states.len > 0 || update->rebalances_count > 0)) {
        int rc;

        err = lag_db_open(db, why);
        rc = err ? SQLITE_OK : lag_db_store(db, update, &w);
        err = rc == SQLITE_OK ? err : lag_db_fail(db, rc, why);
    }
    if (!err) {
        db->period = w.period;
        db->chain = w.chain;
    }
    if (!err && has_sample) {
        update->has_changes = w.bytes > 0;
        db->chain.changes_bytes += w.begins_chain ? 0 : w.bytes;
        mem_free(db->states);
        db->states = str_dup(w.states);
        db->states_bytes = w.states.len;
    }
    map_fini(&w.before);
    arena_reset(&w.arena);
    return err;
}

/* ---- chains of other brokers ---- */

static int lag_db_store_copy(const struct lag_db *db,
                             const struct lag_copy *copy, struct lag_writing *w)
{
    int rc = SQLITE_OK;
    struct reader r;

    for (size_t i = 0; rc == SQLITE_OK && i < copy->count; i++) {
        const struct lag_copy_span *span = &copy->spans[i];

        w->period = (struct lag_period){.first_ms = span->first_ms,
                                        .last_ms = span->last_ms,
                                        .every_ms = span->every_ms,
                                        .chain = w->period.chain,
                                        .is_compact = copy->is_compact};
        rc = lag_db_save_period(db, &w->period, true);
    }
    rc = rc ? rc : lag_db_prepare_changes(db, w);
    reader_init(&r, copy->changes.ptr, copy->changes.len);
    while (rc == SQLITE_OK && lag_change_read(&r, &w->change)) {
        rc = lag_db_insert_change(w, w->change.state);
    }
    return lag_finish(w->insert, rc);
}

/* A copy may push out only older samples. */
static int lag_db_check_room(const struct lag_db *db,
                             const struct lag_copy *copy, int64_t *has_room)
{
    return LAG_RUN(db, has_room,
                   "select page_count * page_size <= ? or exists (select 1 "
                   "from periods where last_at < ?) from pragma_page_count, "
                   "pragma_page_size",
                   db->bytes_max, copy->spans[0].first_ms);
}

enum err lag_db_write_copy(struct lag_db *db, struct str copy, int64_t now_ms,
                           struct why *why)
{
    struct lag_writing w = {0};
    struct lag_copy parts;
    int64_t has_room = 0;
    bool has_excess;
    enum err err = lag_copy_read(copy, &w.arena, &parts)
                       ? lag_db_recall(db, why)
                       : why_set(why, ERR_MALFORMED, "the copy is malformed");

    err = err ? err : lag_db_open(db, why);
    if (!err) {
        int rc = lag_exec(db, "begin immediate");

        rc = rc ? rc : lag_db_store_copy(db, &parts, &w);
        rc = rc ? rc : lag_db_check_room(db, &parts, &has_room);
        if (rc == SQLITE_OK && has_room) {
            rc = lag_db_trim(db, db->chain.id, now_ms, &has_excess);
            /* The older samples may be those of the current chain, which stays.
             */
            rc = rc ? rc
                    : LAG_RUN(db, &has_room,
                              "select 1 from chained where chain = ?",
                              w.period.chain);
        }
        rc = rc ? rc : lag_exec(db, has_room ? "commit" : "rollback");
        err = rc == SQLITE_OK ? ERR_NONE : lag_db_fail(db, rc, why);
    }
    arena_reset(&w.arena);
    return err || has_room
               ? err
               : why_set(why, ERR_TOO_LARGE, "history.size is reached");
}
