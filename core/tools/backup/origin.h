/* origin.h - asks the brokers of a cluster for their partitions and batches,
 * through the admin verbs of one of them. All calls block. */
#ifndef BACKUP_ORIGIN_H
#define BACKUP_ORIGIN_H

#include "tools/backup/backup_core.h"
#include "metadata/state/state_core.h"

/* Set data_folder; the rest is zero. */
struct origin {
    const char *data_folder; /* a place of tools/client/ask.h; borrowed */
    struct state state;      /* the cluster at the last origin_refresh() */
    bool has_state;
    struct map failed; /* private: a struct why for each broker */
};

/* Reads the current metadata, and gives failed brokers another chance.
 * Errors: those of ask_sync() and db_load(); the state may be missing then. */
MUST_USE enum err origin_refresh(struct origin *origin, struct why *why);
void origin_close(struct origin *origin);

/* A partition of the backup's metadata. */
struct origin_partition {
    struct uuid topic_id;
    int32_t index;
    int32_t known_epoch; /* its leader epoch in that metadata */
    int32_t last_epoch;  /* of the backup's last batch; -1: none */
    int32_t broker;      /* the leader to ask */
    bool is_known;       /* out: leader is valid */
    struct backup_leader leader;
    char *problem; /* out: the last reason for a failure; from mem_ */
};

/* Replaces p->problem. */
void origin_set_problem(struct origin_partition *p, const char *text);

/* Asks one broker about at most ASK_PARTITIONS_MAX partitions that it leads.
 * Errors: ERR_UNSUPPORTED (its version is too old), ERR_DENIED. Any other
 *         failure is the problem of the partitions. */
MUST_USE enum err origin_look(struct origin *origin,
                              struct origin_partition *const *partitions,
                              size_t count, struct why *why);

/* A request for the committed batches of [from, to). */
struct origin_piece {
    int64_t from;
    int64_t to;        /* out: the offset that the answer reaches */
    int64_t max_bytes; /* the first batch may be larger */
    bool is_deleted;   /* out: the log now starts at `to` or above */
    char *bytes;       /* out: the caller frees them, also after an error */
    size_t count;
    /* Out, of the copy that has answered; -1: its version does not tell. */
    int64_t compacted; /* it is compacted at least up to here */
    int64_t reach;     /* ... and at most up to here */
    int64_t purged;    /* it may lack tombstones and markers below this */
};

/* Reads from the leader, or from another in-sync replica where the leader's
 * copy is damaged. to == from afterwards: nothing is committed there yet.
 * Errors: ERR_DAMAGED, ERR_BUSY (ask for the leader again). */
MUST_USE enum err origin_read(struct origin *origin,
                              const struct origin_partition *p,
                              struct origin_piece *piece, struct why *why);

#endif
