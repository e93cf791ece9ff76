/* db_private.h - what db.c and db_load.c share. */
#ifndef META_DB_PRIVATE_H
#define META_DB_PRIVATE_H

#include "metadata/db/db.h"
#include <sqlite3.h>

/* Rows on their way, and the index that they come to. */
struct db_batch {
    struct rows rows;
    uint64_t index;
    int32_t term;
};

struct db {
    struct env *env;
    struct db_options options;
    char *path;
    sqlite3 *sql; /* the disk thread's while `working` */

    struct db_batch queue;   /* gathers, on the loop */
    struct db_batch writing; /* the disk thread's while `working` */
    uint64_t committed;
    struct db_checkpoint *checkpoint;
    struct list waits; /* struct db_wait */

    struct env_task soon;
    struct env_timer retry;
    struct env_timer pause; /* until the next transaction may begin */
    int64_t rested_ms;      /* when it may */
    bool pausing;
    struct db_wal wal;
    bool is_sparing_wal;        /* wal_is_held, as of the last job */
    int64_t held_since_ms;      /* with is_sparing_wal */
    struct env_timer wal_check; /* while the WAL is held */
    bool wants_wal_check;
    struct work work;
    bool working;
    bool failed;               /* nothing is written any more */
    enum err postponed;        /* see db_postponed() */
    void (*closed)(void *arg); /* NULL: not closing */
    void *closed_arg;

    /* The disk thread's while `working`. */
    sqlite3_stmt *statements[ROW_KIND_COUNT];
    sqlite3_stmt *applied;
    int wal_pages;       /* as of the last commit */
    int wal_pages_max;   /* of options.wal_bytes */
    int wal_pages_limit; /* move them from here on */
    bool wal_is_held;
    bool want_checkpoint;
    enum err checkpoint_err;
    enum err err;
    struct why why;
};

/* rc: of SQLite, not SQLITE_OK. what: "could not ...". */
enum err db_error(struct db *db, int rc, const char *what, struct why *why);
MUST_USE enum err db_prepare(struct db *db, const char *sql, bool keep,
                             sqlite3_stmt **out, struct why *why);
MUST_USE enum err db_exec(struct db *db, const char *sql, struct why *why);
/* The first column of the first row. */
MUST_USE enum err db_number(struct db *db, const char *sql, int64_t *out,
                            struct why *why);

/* Whether the file is ours, and not of a newer version.
 * Errors: ERR_INVALID, ERR_UNSUPPORTED, those of db_error(). */
MUST_USE enum err db_identify(struct db *db, struct why *why);

/* A column as text; null: it has none. Valid until the next row. */
struct str db_text(sqlite3_stmt *row, int column);
/* Never null: an empty blob has no bytes in SQLite. */
struct str db_blob(sqlite3_stmt *row, int column);

/* The statement of schema/rows.sql that writes this kind of row. Its parameters
 * are the row's cells, in their order. */
const char *db_statement(enum row_kind kind);

/* The tables on their way into a state. */
struct db_loader {
    struct db *db;
    struct state *state;
    struct arena arena; /* of the row or the topic that is being read */
    sqlite3_stmt *children;
    sqlite3_stmt *more_children;
    struct stored_group *group; /* whose members are being read */
    struct why *why;
};

/* "[1,2]" as rows_numbers() writes it; false when it is anything else. */
bool db_numbers(struct arena *arena, struct str text, const int32_t **numbers,
                int32_t *count);
/* Gives ERR_DAMAGED, and names the row. */
enum err db_damaged(struct db_loader *loader, const char *table,
                    struct str key);

/* db_load_attachments.c */
enum err db_load_partitioner(struct db_loader *loader, sqlite3_stmt *row);
enum err db_load_lineup(struct db_loader *loader, sqlite3_stmt *row);

/* db_load_barriers.c */
enum err db_load_barrier(struct db_loader *loader, sqlite3_stmt *row);
/* Reads "[1,2]". The digest finds any other text. */
struct barrier_ends db_read_ends(struct arena *arena, struct str text);

/* db_load_tier.c */
enum err db_load_tier_store(struct db_loader *loader, sqlite3_stmt *row);
enum err db_load_tiered_topic(struct db_loader *loader, sqlite3_stmt *row);
enum err db_load_deleting(struct db_loader *loader, sqlite3_stmt *row);

/* db_load_transactions.c */
enum err db_load_transaction(struct db_loader *loader, sqlite3_stmt *row);
enum err db_load_txn_partition(struct db_loader *loader, sqlite3_stmt *row);
enum err db_load_txn_offset(struct db_loader *loader, sqlite3_stmt *row);

/* db_load_alerts.c */
enum err db_load_alert(struct db_loader *loader, sqlite3_stmt *row);

/* db_load_losses.c */
enum err db_load_loss(struct db_loader *loader, sqlite3_stmt *row);
enum err db_load_loss_check(struct db_loader *loader, sqlite3_stmt *row);

/* db_load_queues.c */
enum err db_load_queue(struct db_loader *loader, sqlite3_stmt *row);
enum err db_load_awaited_apply(struct db_loader *loader, sqlite3_stmt *row);
enum err db_load_queue_fence(struct db_loader *loader, sqlite3_stmt *row);

/* db_load_registry.c */
enum err db_load_registry(struct db_loader *loader, sqlite3_stmt *row);
enum err db_load_schema(struct db_loader *loader, sqlite3_stmt *row);
enum err db_load_schema_version(struct db_loader *loader, sqlite3_stmt *row);
enum err db_load_schema_conflict(struct db_loader *loader, sqlite3_stmt *row);
enum err db_load_subject(struct db_loader *loader, sqlite3_stmt *row);

/* db_load_security.c */
enum err db_load_security(struct db_loader *loader, sqlite3_stmt *row);
enum err db_load_superuser(struct db_loader *loader, sqlite3_stmt *row);
enum err db_load_user(struct db_loader *loader, sqlite3_stmt *row);
enum err db_load_acl(struct db_loader *loader, sqlite3_stmt *row);
enum err db_load_quota(struct db_loader *loader, sqlite3_stmt *row);

#endif
