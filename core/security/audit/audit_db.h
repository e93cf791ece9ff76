/* audit_db.h - the file audit.db. All calls block; one thread at a time.
 *
 * The first write creates the file. A damaged file is renamed to
 * audit.db.damaged, and the next write starts a new one. So does the first
 * write after somebody has deleted or moved the file. */
#ifndef AUDIT_AUDIT_DB_H
#define AUDIT_AUDIT_DB_H

#include "security/audit/audit_batch_core.h"
#include "base/err.h"

/* Set the public fields, and zero the rest. */
struct audit_db {
    const char *path;
    int64_t retention_ms;
    int64_t kind_bytes_max; /* beyond it, old rows of a kind are deleted */

    struct sqlite3 *sql; /* private from here on */
    int64_t bytes[AUDIT_POOLS];
};

/* Rows in the order in which they were added. */
struct audit_page {
    enum audit_kind kind;
    struct str principal; /* null: of all principals */
    int64_t since_ms;
    /* Rows of a page that differ only in time and client id become one, with
     * the latest time and without a client id. */
    bool merges;
    int64_t after;              /* in and out: 0 for the first page */
    struct audit_event *events; /* out; in the arena */
    int32_t count;              /* out; 0: there are no more rows */
    struct arena arena;
};

/* Adds the batch and deletes old rows, in one transaction.
 * Errors: ERR_FULL, ERR_DAMAGED, ERR_DISK. Nothing was written then. */
MUST_USE enum err audit_db_write(struct audit_db *db,
                                 const struct audit_batch *batch,
                                 int64_t now_ms, struct why *why);
/* Resets the page's arena, and reads the next rows within the retention.
 * Errors: ERR_DAMAGED, ERR_DISK. */
MUST_USE enum err audit_db_read(struct audit_db *db, struct audit_page *page,
                                int64_t now_ms, struct why *why);
void audit_db_close(struct audit_db *db);

#endif
