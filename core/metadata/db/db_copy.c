/* db_copy.c - see db_copy.h. */
#include "metadata/db/db_copy.h"

#include "base/mem.h"
#include "base/must.h"
#include "metadata/db/db_private.h"

enum err db_copy_file(struct disk *disk, const char *from, const char *to,
                      struct why *why)
{
    struct db *reader;
    struct file *file;
    char *sql;
    /* SQLite would make the file readable for everybody. */
    enum err err = file_open(disk, to, FILE_CREATE, &file, why);

    if (err != ERR_NONE) {
        return err;
    }
    file_close(file);
    err = db_open_reader(from, &reader, why);
    if (err != ERR_NONE) {
        return err;
    }
    /* SQLite ignores the errors of close(), so only its sync reports them. */
    sql = sqlite3_mprintf("pragma synchronous = normal; vacuum into %Q", to);
    must(sql != NULL);
    err = db_exec(reader, sql, why);
    if (err == ERR_FULL ||
        sqlite3_extended_errcode(reader->sql) == SQLITE_IOERR_WRITE ||
        sqlite3_extended_errcode(reader->sql) == SQLITE_IOERR_FSYNC) {
        (void)why_set(why, err, "could not write \"%s\": %s", to,
                      err == ERR_FULL ? "its volume is full; free some space"
                                      : sqlite3_errmsg(reader->sql));
    }
    sqlite3_free(sql);
    db_abandon(reader);
    return err;
}

enum err db_copy_to_memory(const char *from, struct str *out, struct why *why)
{
    enum { WRITE_VERSION_AT = 18, READ_VERSION_AT = 19, WITHOUT_WAL = 1 };
    sqlite3_int64 count = 0;
    unsigned char *bytes;
    struct db *reader;
    enum err err = db_open_reader(from, &reader, why);

    if (err != ERR_NONE) {
        return err;
    }
    bytes = sqlite3_serialize(reader->sql, "main", &count, 0);
    db_abandon(reader);
    if (bytes == NULL || count <= READ_VERSION_AT) {
        sqlite3_free(bytes);
        return why_set(why, ERR_TOO_LARGE,
                       "could not copy \"%s\" into memory: run the command on "
                       "the broker's machine",
                       from);
    }
    bytes[WRITE_VERSION_AT] = bytes[READ_VERSION_AT] = WITHOUT_WAL;
    *out = str_sub(bytes, (size_t)count);
    return ERR_NONE;
}

void db_copy_free(struct str bytes)
{
    sqlite3_free((void *)(uintptr_t)bytes.ptr);
}

/* Loads the copy, so that damaged tables never leave this node. */
static enum err db_copy_verify(struct db_copy *copy, struct db *made)
{
    struct state *state = MEM_NEW(struct state);
    enum err err;

    state_init(state, &(struct topic_settings){0});
    err = db_load(made, state, &copy->why);
    copy->index = state->index;
    state_fini(state);
    mem_free(state);
    return err;
}

static void db_copy_out_run(struct work *work)
{
    struct db_copy *copy = container_of(work, struct db_copy, work);
    struct db *made = NULL;

    copy->err = db_copy_file(copy->db->env->disk, copy->db->path, copy->path,
                             &copy->why);
    if (copy->err == ERR_NONE) {
        copy->err = db_open_reader(copy->path, &made, &copy->why);
    }
    if (copy->err == ERR_NONE) {
        copy->err = db_copy_verify(copy, made);
        db_abandon(made);
    }
}

static void db_copy_out_done(struct work *work)
{
    struct db_copy *copy = container_of(work, struct db_copy, work);

    copy->done(copy);
}

void db_copy_out(struct db *db, struct db_copy *copy)
{
    copy->db = db;
    copy->work = (struct work){.run = db_copy_out_run,
                               .done = db_copy_out_done,
                               .key = (uint64_t)(uintptr_t)copy};
    env_work(db->env, &copy->work);
}

enum err db_sync(struct db *db, struct why *why)
{
    char *path = mem_printf("%s-wal", db->path);
    struct file *wal;
    /* SQLite holds no lock on this file, which a close would release. */
    enum err err = file_open(db->env->disk, path, FILE_READ, &wal, why);

    mem_free(path);
    if (err != ERR_NONE) {
        return err == ERR_NOT_FOUND ? ERR_NONE : err;
    }
    err = file_sync(wal, why);
    file_close(wal);
    return err != ERR_NONE ? err
                           : disk_sync_parent(db->env->disk, db->path, why);
}

static enum err db_copy_check(struct db_copy *copy, struct db *source)
{
    enum err err = db_check(source, &copy->why);

    if (err == ERR_NONE) {
        err = db_load(source, copy->state, &copy->why);
    }
    if (err == ERR_NONE && copy->state->index != copy->index) {
        return why_set(&copy->why, ERR_DAMAGED,
                       "\"%s\" is not an intact snapshot of index %llu",
                       copy->path, (unsigned long long)copy->index);
    }
    return err;
}

static enum err db_copy_replace(struct db *db, struct db *source,
                                struct why *why)
{
    sqlite3_backup *backup =
        sqlite3_backup_init(db->sql, "main", source->sql, "main");
    int rc = backup != NULL ? sqlite3_backup_step(backup, -1)
                            : sqlite3_errcode(db->sql);
    enum err err;

    sqlite3_backup_finish(backup);
    if (rc == SQLITE_DONE) {
        return db_sync(db, why) == ERR_NONE ? ERR_NONE : ERR_UNKNOWN_OUTCOME;
    }
    err = db_error(db, rc, "could not write to", why);
    return err == ERR_BUSY || err == ERR_FULL ? err : ERR_UNKNOWN_OUTCOME;
}

static void db_copy_in_run(struct work *work)
{
    struct db_copy *copy = container_of(work, struct db_copy, work);
    struct db *source = NULL;

    if (copy->err == ERR_NONE) {
        copy->err = db_open_reader(copy->path, &source, &copy->why);
    }
    if (copy->err != ERR_NONE) {
        return;
    }
    copy->err = db_copy_check(copy, source);
    if (copy->err == ERR_NONE) {
        copy->err = db_copy_replace(copy->db, source, &copy->why);
    }
    db_abandon(source);
}

static void db_copy_in_done(struct work *work)
{
    struct db_copy *copy = container_of(work, struct db_copy, work);

    if (copy->err == ERR_NONE) {
        copy->db->committed = copy->index;
    }
    copy->done(copy);
}

/* The older rows are written, so the connection is free. */
static void db_copy_in_start(struct db_wait *wait, enum err err,
                             const struct why *why)
{
    struct db_copy *copy = container_of(wait, struct db_copy, wait);

    copy->err = err;
    if (err != ERR_NONE) {
        copy->why = *why;
    }
    copy->work = (struct work){.run = db_copy_in_run,
                               .done = db_copy_in_done,
                               .key = copy->db->work.key};
    env_work(copy->db->env, &copy->work);
}

void db_copy_in(struct db *db, struct db_copy *copy, struct state *state)
{
    copy->db = db;
    copy->state = state;
    copy->wait.done = db_copy_in_start;
    db_wait(db, &copy->wait);
}
