/* lag_db.h - the file history.db. All calls block; one thread at a time.
 *
 * A period is a run of samples without a missing one. A chain is the periods
 * that share their changes. Its first sample stores all states, and the later
 * ones only the states that have changed. So a chain is read and deleted as a
 * whole. Only the compact format has chains of several periods.
 *
 * The file is created when there is a first group. A damaged file is renamed to
 * history.db.damaged, and the next sample starts a new one. */
#ifndef LAG_HISTORY_LAG_DB_H
#define LAG_HISTORY_LAG_DB_H

#include "coordinator/group/rebalances.h"
#include "server/lag_history/lag_sample_core.h"

/* Its samples are at first_ms, first_ms + every_ms, and so on up to last_ms. */
struct lag_period {
    /* 0: it has no row in the file, and no changes. Negative: it was fetched
     * from another broker. */
    int64_t id;
    int64_t first_ms;
    int64_t last_ms;
    int64_t every_ms;
    int64_t chain; /* the id of its chain's first period */
    bool is_compact;
};

/* The chain of the last sample, also of an earlier run. */
struct lag_chain {
    int64_t id;       /* 0: it is not in the file */
    int64_t first_ms; /* 0: there is no chain */
    int64_t last_ms;
    bool is_compact;
    size_t changes_bytes; /* without its first sample */
};

/* The last time that bytes_max has deleted samples before keep_ms. */
struct lag_cut {
    int64_t at_ms;   /* 0: never */
    int64_t kept_ms; /* the age of the oldest sample that was left */
    int64_t bytes_max;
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
    struct lag_cut cut; /* out, after a write */

    struct sqlite3 *sql; /* private from here on */
    char *states;        /* of the last sample; from mem_ */
    size_t states_bytes;
    struct lag_chain chain;
    bool has_recalled; /* the last three have been read from the file */
};

/* A rebalance with its number in this run. */
struct lag_rebalance {
    uint64_t number;
    struct rebalance it;
};

struct lag_db_update {
    struct str sample; /* null: there is none */
    int64_t clock_ms;  /* is added to the sample's time */
    bool is_compact;   /* the sample's format */
    const struct lag_rebalance *rebalances;
    size_t rebalances_count;
    int64_t now_ms;   /* for the retention */
    bool has_changes; /* out: the sample differs from the last one */
    bool has_excess;  /* out: the next write has more to delete */
    bool is_first;  /* out: this run has stored no sample in this file before */
    int64_t missed; /* out: the samples that this run lacks just before it */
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

/* Stores a chain of another broker, in one transaction.
 * copy: of lag_copy_begin(), followed by the changes.
 * Errors: as above. ERR_TOO_LARGE: the file is full of newer samples. */
MUST_USE enum err lag_db_write_copy(struct lag_db *db, struct str copy,
                                    int64_t now_ms, struct why *why);

/* A question to the file. All results are in the arena. */
struct lag_db_read {
    struct arena *arena;
    int64_t since_ms; /* of periods and rebalances */

    struct lag_period *periods; /* out: the newest first */
    size_t periods_count;

    int64_t period_id; /* of changes, like the next three */
    int64_t first_ms;
    int64_t group_hash; /* -1: all states */
    bool reads_compact; /* otherwise a compact period counts as deleted */
    /* Out: the changes of the period's chain, those of each state in their
     * order. From lag_db_read_last(), the states of the last sample. */
    struct str changes;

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
MUST_USE enum err lag_db_read_last(struct lag_db *db, struct lag_db_read *read,
                                   struct why *why);
MUST_USE enum err lag_db_read_rebalances(struct lag_db *db,
                                         struct lag_db_read *read,
                                         struct why *why);
void lag_db_close(struct lag_db *db);

#endif
