/* backup_private.h - a run, shared by the files backup*.c. */
#ifndef BACKUP_BACKUP_PRIVATE_H
#define BACKUP_BACKUP_PRIVATE_H

#include "tools/backup/backup.h"
#include "tools/backup/hold.h"
#include "tools/backup/origin.h"
#include "tools/backup/store.h"
#include <stdio.h>

enum backup_state {
    BACKUP_PENDING,
    BACKUP_DONE,
    BACKUP_DELETED, /* its topic was deleted during the run */
};

struct backup_job {
    struct origin_partition origin;
    struct manifest_partition *files; /* in the run's manifest */
    enum backup_state state;
    bool is_compacted; /* by its topic's cleanup.policy */
    bool is_damaged;   /* in the backup: it must be copied again */
    bool has_moment;
    int64_t stored_end;          /* see backup_stored_end() */
    struct backup_leader moment; /* the leader's first report in this run */
    int64_t reach_max; /* compaction up to here keeps the moment's state */
    int32_t restarts;  /* because tombstones went while it was copied */
    bool is_overtaken; /* compaction may have changed the moment's state */
};

struct backup {
    const struct backup_options *options;
    struct origin origin;
    struct backup_store store;
    struct hold hold;
    bool is_upgrading;  /* the feature level allows no hold */
    struct state state; /* of the moment */
    bool has_state;
    bool shares_volume; /* with the logs of the broker */
    struct manifest run;
    struct backup_job *jobs;   /* one for each partition of run */
    int64_t registry_revision; /* in the copy of meta.db */
    int64_t copied_bytes;
    int64_t expected_bytes;
    /* Monotonic times: */
    int64_t looked_ms;     /* the leaders were last asked */
    int64_t advanced_ms;   /* a job last made progress */
    int64_t checkpoint_ms; /* the next checkpoint is due */
    int64_t rate_us;       /* the copied bytes are paid for */
};

/* Asks the leaders where their logs begin and end. The first answer for a
 * partition is its moment. Errors: those of backup_copy(). */
MUST_USE enum err backup_look(struct backup *backup, struct why *why);

/* Copies the partitions, round after round, until none is pending.
 * Afterwards, the origin's state is younger than all copied records; after an
 * error it may be missing.
 * Errors: ERR_TIMEOUT (some are still pending), ERR_CANCELLED, ERR_UNSUPPORTED,
 *         ERR_EXISTS (another cluster answers), ERR_FULL, ERR_DISK,
 *         ERR_NOT_FOUND (the hold has lapsed). */
MUST_USE enum err backup_copy(struct backup *backup, struct why *why);

/* Whether the leader has lost records that were committed at the moment. */
static inline bool backup_has_lost_tail(const struct backup_job *job)
{
    return job->origin.leader.written < job->moment.committed;
}

/* Reports each partition that lacks a part of its moment, and prints a line for
 * it to `lines`, as store_save_lacks() takes them. *count: of these partitions.
 * Errors: ERR_DAMAGED (a cause was one that nobody asked for). */
MUST_USE enum err backup_report_lacks(const struct backup *backup, FILE *lines,
                                      int64_t *count, struct why *why);

/* Writes the origin's schema registry into the run's meta.db, if it is newer.
 * Errors: ERR_UNSUPPORTED, ERR_FULL, ERR_DISK. */
MUST_USE enum err backup_update_registry(struct backup *backup,
                                         struct why *why);

#endif
