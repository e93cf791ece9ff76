/* lag_db_private.h - the parts that the files lag_db*.c share. Functions that
 * return an int give SQLite's result code. */
#ifndef LAG_HISTORY_LAG_DB_PRIVATE_H
#define LAG_HISTORY_LAG_DB_PRIVATE_H

#include "server/lag_history/lag_db.h"

#include <sqlite3.h>

/* Prepares a statement, and binds its first parameters to the numbers. */
#define LAG_PREPARE(db, out, text, ...)                                        \
    lag_prepare(db, out, text, (const int64_t[]){__VA_ARGS__},                 \
                ARRAY_COUNT(((const int64_t[]){__VA_ARGS__})))
/* Runs it. first: gets the first value of its first row, or 0; may be NULL. */
#define LAG_RUN(db, first, text, ...)                                          \
    lag_run(db, first, text, (const int64_t[]){__VA_ARGS__},                   \
            ARRAY_COUNT(((const int64_t[]){__VA_ARGS__})))

int lag_prepare(const struct lag_db *db, sqlite3_stmt **out, const char *text,
                const int64_t *numbers, size_t count);
int lag_run(const struct lag_db *db, int64_t *first, const char *text,
            const int64_t *numbers, size_t count);
/* Frees a statement. Gives rc, or else the error of its last step. */
int lag_finish(sqlite3_stmt *statement, int rc);
int lag_exec(const struct lag_db *db, const char *text);
struct str lag_column_bytes(sqlite3_stmt *row, int column);

/* Whether the file is there. Notices that somebody has deleted or replaced it.
 */
bool lag_db_exists(struct lag_db *db);
/* Creates the file if it is missing. It may be open already. */
MUST_USE enum err lag_db_open(struct lag_db *db, struct why *why);
/* Closes the file, which also rolls back; the next call opens it again. Sets a
 * damaged file aside. */
MUST_USE enum err lag_db_fail(struct lag_db *db, int rc, struct why *why);

/* Reads the last chain and its states from the file, unless that was done. */
MUST_USE enum err lag_db_recall(struct lag_db *db, struct why *why);
int lag_db_select_cut(const struct lag_db *db, struct lag_cut *out);
/* Deletes old rows, but not the current chain. has_excess: out; the next call
 * has more to delete. */
int lag_db_trim(const struct lag_db *db, int64_t current, int64_t now_ms,
                bool *has_excess);

#endif
