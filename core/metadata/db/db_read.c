/* db_read.c - meta.db for a program that is not the broker. */
#include "metadata/db/db_private.h"

#include "base/mem.h"

enum { DB_READ_BUSY_MS = 2000 }; /* while another program repairs the file */

enum err db_open_reader(const char *path, struct db **out, struct why *why)
{
    struct db *db = MEM_NEW(struct db);
    enum err err;
    int rc;

    db->path = mem_dupz(path);
    db->options.path = db->path;
    rc = sqlite3_open_v2(db->path, &db->sql,
                         SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX, NULL);
    if (rc == SQLITE_OK) {
        sqlite3_busy_timeout(db->sql, DB_READ_BUSY_MS);
        sqlite3_extended_result_codes(db->sql, 1);
        err = db_identify(db, why);
    } else {
        err = db_error(db, rc, "could not open", why);
    }
    if (err != ERR_NONE) {
        db_abandon(db);
        return err;
    }
    *out = db;
    return ERR_NONE;
}

/* SQLite 3.40 wrongly reports NULL values in a table without a rowid whose key
 * is not its first columns, such as group_members. */
enum err db_check(struct db *db, struct why *why)
{
    int64_t is_sound = 0;
    enum err err = db_number(
        db,
        "select count(*) = 0 from pragma_quick_check where quick_check != 'ok' "
        "and quick_check not like 'NULL value in %'",
        &is_sound, why);

    return err || is_sound
               ? err
               : why_set(why, ERR_DAMAGED, "\"%s\" is damaged", db->path);
}

enum err db_read_state(const char *path, struct state *state, struct why *why)
{
    struct topic_settings defaults;
    struct db *db = NULL;
    enum err err = db_open_reader(path, &db, why);

    if (err) {
        return err;
    }
    topic_settings_init(&defaults);
    state_init(state, &defaults);
    err = db_check(db, why);
    err = err ? err : db_load(db, state, why);
    db_abandon(db);
    if (err) {
        state_fini(state);
    }
    return err;
}

enum err db_check_file(const char *path, uint64_t index_min, struct why *why)
{
    struct state state;
    enum err err = db_read_state(path, &state, why);

    if (err) {
        return err;
    }
    if (state.index < index_min) {
        err = why_set(why, ERR_DAMAGED, "\"%s\" is an older one", path);
    }
    state_fini(&state);
    return err;
}

bool db_has_attachment(struct db *db, const char *topic, const char *plugin)
{
    struct why why;
    sqlite3_stmt *row;
    bool found;

    if (db_prepare(db,
                   "select 1 from plugin_attachments "
                   "where topic = ? and plugin = ? and stage != 'codec'",
                   false, &row, &why) != ERR_NONE) {
        return false;
    }
    sqlite3_bind_text(row, 1, topic, -1, SQLITE_STATIC);
    sqlite3_bind_text(row, 2, plugin, -1, SQLITE_STATIC);
    found = sqlite3_step(row) == SQLITE_ROW;
    sqlite3_finalize(row);
    return found;
}

/* The five by_ columns, from column on. */
static struct author db_author(sqlite3_stmt *row, int column)
{
    return (struct author){.principal = db_text(row, column),
                           .client_id = db_text(row, column + 1),
                           .address = db_text(row, column + 2),
                           .file = db_text(row, column + 3),
                           .line = sqlite3_column_int(row, column + 4)};
}

enum err db_each_change(struct db *db,
                        bool (*each)(void *arg, const struct db_change *change),
                        void *arg, struct why *why)
{
    sqlite3_stmt *row;
    enum err err = db_prepare(
        db,
        "select at, topic, name, new_value, source, by_principal, "
        "by_client_id, by_address, by_file, by_line from config_history "
        "order by change desc",
        false, &row, why);
    bool goes_on = true;
    int rc = SQLITE_DONE;

    while (err == ERR_NONE && goes_on &&
           (rc = sqlite3_step(row)) == SQLITE_ROW) {
        struct db_change change = {.at_ms = sqlite3_column_int64(row, 0),
                                   .topic = db_text(row, 1),
                                   .name = db_text(row, 2),
                                   .new_value = db_text(row, 3),
                                   .source = db_text(row, 4),
                                   .by = db_author(row, 5)};

        goes_on = each(arg, &change);
    }
    if (err == ERR_NONE && goes_on && rc != SQLITE_DONE) {
        err = db_error(db, rc, "could not read", why);
    }
    sqlite3_finalize(row);
    return err;
}

enum err db_find_attacher(struct db *db, struct str topic, struct arena *arena,
                          struct author *by, int64_t *at_ms, struct why *why)
{
    sqlite3_stmt *row;
    enum err err = db_prepare(
        db,
        "select attached_at, by_principal, by_client_id, by_address, by_file, "
        "by_line from plugin_attachments where topic = ? "
        "and stage = 'partitioner'",
        false, &row, why);
    int rc;

    *at_ms = 0;
    if (err != ERR_NONE) {
        return err;
    }
    sqlite3_bind_text64(row, 1, topic.ptr, topic.len, SQLITE_STATIC,
                        SQLITE_UTF8);
    rc = sqlite3_step(row);
    if (rc == SQLITE_ROW) {
        *at_ms = sqlite3_column_int64(row, 0);
        *by = db_author(row, 1);
        by->principal = arena_str(arena, by->principal);
        by->client_id = arena_str(arena, by->client_id);
        by->address = arena_str(arena, by->address);
        by->file = arena_str(arena, by->file);
    } else if (rc != SQLITE_DONE) {
        err = db_error(db, rc, "could not read", why);
    }
    sqlite3_finalize(row);
    return err;
}

enum err db_each_deletion(struct db *db,
                          void (*each)(void *arg,
                                       const struct db_deletion *deletion),
                          void *arg, uint64_t *forgotten, struct why *why)
{
    sqlite3_stmt *row;
    enum err err = db_prepare(
        db,
        "select log_index, name, by_address is not null and by_file is null "
        "from deleted_topics order by log_index desc",
        false, &row, why);
    int rc = SQLITE_DONE;
    int count = 0;

    *forgotten = 0;
    while (err == ERR_NONE && (rc = sqlite3_step(row)) == SQLITE_ROW) {
        struct db_deletion deletion = {
            .index = (uint64_t)sqlite3_column_int64(row, 0),
            .topic = db_text(row, 1),
            .is_by_client = sqlite3_column_int(row, 2) != 0};

        each(arg, &deletion);
        if (++count >= STATE_DELETED_TOPICS_MAX) {
            *forgotten = deletion.index;
        }
    }
    if (err == ERR_NONE && rc != SQLITE_DONE) {
        err = db_error(db, rc, "could not read", why);
    }
    sqlite3_finalize(row);
    return err;
}

/* The nine columns of one side of a change, from column on. */
static bool db_change_side(sqlite3_stmt *row, int column, struct arena *arena,
                           struct attachment *out)
{
    struct attachment_words words = {.mode = db_text(row, column + 2),
                                     .on_error = db_text(row, column + 3),
                                     .apply_to = db_text(row, column + 4),
                                     .on_fetch_error =
                                         db_text(row, column + 7)};

    out->plugin = db_text(row, column);
    out->generation = sqlite3_column_int(row, column + 1);
    out->options = db_text(row, column + 5);
    out->keep = db_text(row, column + 6);
    out->flags = sqlite3_column_int(row, column + 8);
    *out = attachment_copy(out, arena);
    return str_is_null(out->plugin) ||
           attachment_read_words(&words, out, NULL) == ERR_NONE;
}

/* False: the row is damaged. */
static bool db_plugin_change(sqlite3_stmt *row, struct arena *arena,
                             struct db_plugin_change *out)
{
    enum {
        NUMBER,
        INDEX,
        AT,
        TOPIC,
        STAGE,
        PATTERN,
        AFTER,
        BEFORE = 15,
        BY = 24,
        NARROW = 29, /* from feature level 11 on */
        OLD_NARROW,
    };
    struct author by = db_author(row, BY);

    out->number = sqlite3_column_int64(row, NUMBER);
    out->topic = arena_str(arena, db_text(row, TOPIC));
    out->by = (struct author){.principal = arena_str(arena, by.principal),
                              .client_id = arena_str(arena, by.client_id),
                              .address = arena_str(arena, by.address),
                              .file = arena_str(arena, by.file),
                              .line = by.line};
    out->after.pattern = db_text(row, PATTERN);
    if (!attachment_stage_find(db_text(row, STAGE), &out->after.stage)) {
        return false;
    }
    out->before = out->after;
    if (sqlite3_column_count(row) > OLD_NARROW) {
        out->after.narrow = db_text(row, NARROW);
        out->before.narrow = db_text(row, OLD_NARROW);
    }
    out->after.index = (uint64_t)sqlite3_column_int64(row, INDEX);
    out->after.attached_at_ms = sqlite3_column_int64(row, AT);
    return db_change_side(row, AFTER, arena, &out->after) &&
           db_change_side(row, BEFORE, arena, &out->before);
}

enum err db_read_plugin_changes(struct db *db, struct str plugin,
                                struct arena *arena,
                                const struct db_plugin_change **out,
                                struct why *why)
{
    sqlite3_stmt *row;
    enum err err = db_prepare(db,
                              "select * from plugin_history where ? in "
                              "(plugin, old_plugin) order by change",
                              false, &row, why);
    int rc = SQLITE_DONE;

    *out = NULL;
    if (err != ERR_NONE) {
        return err;
    }
    sqlite3_bind_text64(row, 1, plugin.ptr, plugin.len, SQLITE_STATIC,
                        SQLITE_UTF8);
    while (err == ERR_NONE && (rc = sqlite3_step(row)) == SQLITE_ROW) {
        struct db_plugin_change *change =
            ARENA_NEW(arena, struct db_plugin_change);

        if (!db_plugin_change(row, arena, change)) {
            err = why_set(
                why, ERR_DAMAGED,
                "\"%s\" is damaged: table plugin_history has an invalid row",
                db->path);
        }
        change->older = *out;
        *out = change;
    }
    if (err == ERR_NONE && rc != SQLITE_DONE) {
        err = db_error(db, rc, "could not read", why);
    }
    sqlite3_finalize(row);
    return err;
}
