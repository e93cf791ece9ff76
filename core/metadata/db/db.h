/* db.h - data/meta.db: the metadata as SQLite's tables, for people to ask.
 *
 * Not the truth (that is the quorum's log) and not what the broker reads (that
 * is struct state): a copy on disk, at most some milliseconds behind, which
 * anybody can open with the sqlite3 tool while the broker runs, and from which
 * the state is read at start. Rows gather on the loop; at the end of its turn
 * they are written on a disk thread, as one transaction together with the
 * applied index. The next one begins ten milliseconds later at the earliest,
 * with all that has gathered.
 *
 * WAL with synchronous=NORMAL: a power failure may take the newest
 * transactions, never the file's soundness, and the quorum's log gives them
 * back. So no sync is waited for but in db_checkpoint(), below whose index the
 * log may be cut. No exclusive lock is ever held: readers never wait and are
 * never waited for, and a writer from outside only delays us.
 *
 * Threads: one loop owns it. The only files with <sqlite3.h> are db*.c. */
#ifndef META_DB_H
#define META_DB_H

#include "metadata/model/rows_core.h"
#include "metadata/state/state_core.h"
#include "io/loop/env.h"

struct db;

struct db_options {
    const char *path; /* copied */
    /* How long the WAL grows before its pages move into the database, about; 0:
     * the default, 4 MiB, which is also the most. */
    uint64_t wal_bytes;
    /* SQLite refused what it must not refuse: the node ends. On the loop. */
    void (*failed)(void *arg, const struct why *why);
    /* Optional. Asks the owner to free space before a write that found the
     * disk full is retried. Runs on the loop. */
    void (*lacks_room)(void *arg);
    void *arg; /* of both */
};

/* Opens or makes the file. Blocks.
 * Errors: ERR_DISK, ERR_DENIED, ERR_FULL; ERR_DAMAGED (it is no sound
 *         database); ERR_INVALID (another program's database); ERR_UNSUPPORTED
 *         (a newer version wrote it); ERR_BUSY (another program has locked
 *         it). */
MUST_USE enum err db_open(struct env *env, const struct db_options *options,
                          struct db **out, struct why *why);

/* Reads all tables into a state that is fresh from state_init(). Blocks; once,
 * before the first row. state->index is then what the tables have applied, 0
 * for an empty file.
 * Errors: ERR_DISK, ERR_DAMAGED. */
MUST_USE enum err db_load(struct db *db, struct state *state, struct why *why);

/* Opens the file of a broker, which may be running, only to read it: for
 * db_load(), and then db_abandon(). Nothing is created, migrated or locked.
 * Blocks. Errors: those of db_open(); ERR_DENIED also where there is no file.
 */
MUST_USE enum err db_open_reader(const char *path, struct db **out,
                                 struct why *why);

/* Loads such a file into an uninitialised state, with the default settings of
 * topics. Call state_fini() unless it fails. Errors: those of db_open_reader()
 * and db_load(). */
MUST_USE enum err db_read_state(const char *path, struct state *state,
                                struct why *why);

/* Reads only state->auth, for a job. *out: a reference. It skips the digest,
 * which the running broker has checked. Errors: as for db_read_state(). */
MUST_USE enum err db_read_auth(const char *path, const struct auth **out,
                               struct why *why);

/* Checks the structure of all tables. Blocks. Errors: ERR_DAMAGED, ERR_DISK. */
MUST_USE enum err db_check(struct db *db, struct why *why);

/* Writes rows to a file that no broker has open. state: the one that they lead
 * to. Blocks; durable on return. Errors: those of db_open(). */
MUST_USE enum err db_write_file(const char *path, const struct rows *rows,
                                const struct state *state, struct why *why);

/* Checks the file of a running broker with db_check(), and loads it
 * as a start does. It must have applied index_min. Blocks; any thread.
 * Errors: ERR_DAMAGED, and those of db_open_reader(). */
MUST_USE enum err db_check_file(const char *path, uint64_t index_min,
                                struct why *why);

/* Whether a version of this plugin is attached to the topic. False also if the
 * table cannot be read. Blocks. */
bool db_has_attachment(struct db *db, const char *topic, const char *plugin);

/* A row of config_history. All borrowed for the call. */
struct db_change {
    int64_t at_ms;
    struct str topic;
    struct str name;      /* of the config; "partitions" */
    struct str new_value; /* null: is not set any more */
    struct str source;    /* "client", "config.lua", "delete", ... */
    struct author by;
};

/* For a reader: calls each for all changes of topics, the newest first, until
 * it gives false. Blocks. Errors: ERR_DISK, ERR_DAMAGED. */
MUST_USE enum err db_each_change(struct db *db,
                                 bool (*each)(void *arg,
                                              const struct db_change *change),
                                 void *arg, struct why *why);
/* For a reader: who attached the plugin of the topic, and when. Texts are in
 * the arena. *at_ms: 0: the topic has none. Errors: as above. */
MUST_USE enum err db_find_attacher(struct db *db, struct str topic,
                                   struct arena *arena, struct author *by,
                                   int64_t *at_ms, struct why *why);

/* A row of plugin_history. */
struct db_plugin_change {
    const struct db_plugin_change *older; /* NULL: it is the oldest */
    int64_t number;
    struct str topic; /* empty: an assignor changed */
    /* Both have the stage and the pattern; one may lack a plugin. */
    struct attachment before;
    struct attachment after; /* also has the index and the time of the change */
    struct author by;
};

/* For a reader at feature level 8: the changes to or from a plugin, newest
 * first, in the arena. *out: NULL if there is none. Errors: as above. */
MUST_USE enum err db_read_plugin_changes(struct db *db, struct str plugin,
                                         struct arena *arena,
                                         const struct db_plugin_change **out,
                                         struct why *why);

/* A row of deleted_topics. Borrowed for the call. */
struct db_deletion {
    uint64_t index;
    struct str topic;
    bool is_by_client; /* false: by `tidemark apply` */
};

/* For a reader: calls each for the last deleted topics, newest first.
 * *forgotten: deletions below this index may be missing; 0: none is. Errors: as
 * above. */
MUST_USE enum err
db_each_deletion(struct db *db,
                 void (*each)(void *arg, const struct db_deletion *deletion),
                 void *arg, uint64_t *forgotten, struct why *why);

/* For a load that failed, and for a reader: closes at once. Nothing was
 * applied.
 */
void db_abandon(struct db *db);

/* Compiles all statements, so that a start notices a damaged schema. Only for a
 * file with the newest schema. Blocks. Errors: ERR_DAMAGED, ERR_DISK. */
MUST_USE enum err db_check_schema(struct db *db, struct why *why);
/* In options.failed: whether the cause is damage to the file. */
bool db_is_damaged(const struct db *db);

/* Where state_apply() adds its rows; until db_applied(). */
struct rows *db_rows(struct db *db);
/* The rows of a command are complete. Written from the end of this turn on. */
void db_applied(struct db *db, uint64_t index, int32_t term);
/* What waits in memory to be written: who proposes holds back when it grows. */
size_t db_backlog_bytes(const struct db *db);
/* Estimates the disk space that the backlog will take. */
uint64_t db_unwritten_bytes(const struct db *db);
/* Why the last write must be repeated: ERR_BUSY (another program has locked the
 * file) or ERR_FULL. ERR_NONE: it has not failed. */
enum err db_postponed(const struct db *db);

struct db_wal {
    int64_t bytes; /* in use, as of the last transaction */
    /* An open read transaction has let it grow to twice its usual size. Until
     * that ends, transactions are a second apart unless somebody waits. This is
     * set only after 15 s, because any short query can hold the WAL. */
    bool is_held;
};

struct db_wal db_wal(const struct db *db);

/* Caller's memory, in use until done. */
struct db_checkpoint {
    /* Later, on the loop, once. ERR_NONE: everything up to index is in the
     * database file itself and synced: the log may be cut below it. ERR_BUSY:
     * a reader's old snapshot or a writer's lock holds it back: try again.
     * ERR_FULL. Another error comes with failed(). */
    void (*done)(struct db_checkpoint *checkpoint, enum err err);
    uint64_t index; /* out */
};

/* One at a time. After everything that was applied before the call. */
void db_checkpoint(struct db *db, struct db_checkpoint *checkpoint);

/* Waits until readers of the file see everything that was applied before the
 * call; not for a sync. Caller's memory, in use until done. */
struct db_wait {
    /* On the loop, once, also from inside db_wait(). ERR_BUSY, ERR_FULL:
     * something outside holds the writes back, and why says what; they are
     * tried again. */
    void (*done)(struct db_wait *wait, enum err err, const struct why *why);
    uint64_t index; /* private from here on */
    struct list node;
};

void db_wait(struct db *db, struct db_wait *wait);

/* Writes what waits, closes the file, frees; done runs when it is over. A
 * checkpoint must not be under way. After failed() nothing more is written. */
void db_close(struct db *db, void (*done)(void *arg), void *arg);

#endif
