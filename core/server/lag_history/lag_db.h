/* lag_db.h - the file history.db. All calls block; one thread at a time.
 *
 * A period is a run of samples without a missing one. Its first sample stores
 * all groups, and the later ones only the groups that have changed. So a period
 * is read and deleted as a whole.
 *
 * The file is created when there is a first group. A damaged file is renamed to
 * history.db.damaged, and the next sample starts a new one. */
#ifndef LAG_HISTORY_LAG_DB_H
#define LAG_HISTORY_LAG_DB_H

#include "coordinator/group/rebalances.h"
#include "server/lag_history/lag_sample_core.h"

/* Its samples are at first_ms, first_ms + every_ms, and so on up to last_ms. */
struct lag_period {
    int64_t id; /* 0: it has no row in the file, and no changes */
    int64_t first_ms;
    int64_t last_ms;
    int64_t every_ms;
};

/* Set the public fields, and zero the rest. */
struct lag_db {
    const char *path;
    int64_t every_ms;
    int64_t keep_ms;
    int64_t bytes_max;
    int64_t run; /* differs between the runs of the broker */
    /* Out: the period of the last sample. every_ms is 0 if there is none. */
    struct lag_period period;

    struct sqlite3 *sql; /* private from here on */
    char *states;        /* of the last sample; from mem_ */
    size_t states_bytes;
    size_t changes_bytes; /* of the period, without its first sample */
};

/* A rebalance with its number in this run. */
struct lag_rebalance {
    uint64_t number;
    struct rebalance it;
};

struct lag_db_update {
    struct str sample; /* null: there is none */
    const struct lag_rebalance *rebalances;
    size_t rebalances_count;
    int64_t now_ms;   /* for the retention */
    bool has_changes; /* out: the sample differs from the last one */
    bool has_excess;  /* out: the next write has more to delete */
};

/* Repeats the last sample up to this time. The next write stores that. */
void lag_db_extend(struct lag_db *db, int64_t until_ms);
/* Begins a period without groups at this time. It touches no file. */
void lag_db_begin_empty(struct lag_db *db, int64_t at_ms);
/* Stores the update and deletes old rows, in one transaction. A sample gets the
 * first whole step that is not before its time.
 * Errors: ERR_FULL, ERR_TOO_LARGE, ERR_MALFORMED, ERR_DAMAGED, ERR_DISK.
 *         Nothing was written then. */
MUST_USE enum err lag_db_write(struct lag_db *db, struct lag_db_update *update,
                               struct why *why);

/* A question to the file. All results are in the arena. */
struct lag_db_read {
    struct arena *arena;
    int64_t since_ms; /* of periods and rebalances */

    struct lag_period *periods; /* out: the newest first */
    size_t periods_count;

    int64_t period_id; /* of changes, like the next two */
    int64_t first_ms;
    int64_t group_hash; /* -1: all groups */
    struct str changes; /* out: those of each group in their order */

    uint64_t first_live; /* leaves out this run's rebalances from here on */
    struct rebalance *rebalances; /* out: the newest first */
    size_t rebalances_count;
};

/* Errors: ERR_DAMAGED, ERR_DISK; for changes also ERR_NOT_FOUND (the period was
 *         deleted). */
MUST_USE enum err lag_db_read_periods(struct lag_db *db,
                                      struct lag_db_read *read,
                                      struct why *why);
MUST_USE enum err lag_db_read_changes(struct lag_db *db,
                                      struct lag_db_read *read,
                                      struct why *why);
MUST_USE enum err lag_db_read_rebalances(struct lag_db *db,
                                         struct lag_db_read *read,
                                         struct why *why);
void lag_db_close(struct lag_db *db);

#endif
