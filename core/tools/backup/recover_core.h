/* recover_core.h - turns the metadata of a cluster into that of one broker.
 *
 * The other brokers are removed. Each partition with a copy here gets this
 * broker as its only replica. Any other partition stays offline, as a move to
 * this broker that ends once one of its replicas leads again.
 *
 * The old cluster may have gone on without this broker, and clients remember
 * what it told them. So leader epochs, producer ids and schema ids jump far
 * ahead.
 *
 * Tiered partitions keep their objects, and continue behind them. Pure. */
#ifndef BACKUP_RECOVER_CORE_H
#define BACKUP_RECOVER_CORE_H

#include "metadata/state/cuts_core.h"

/* The folder of a partition. */
struct recover_copy {
    struct str topic;
    int32_t partition;
    struct uuid topic_id; /* zero: the folder does not say */
    int64_t start;        /* its stored start; -1 or 0: it has none */
    int64_t end;
    int32_t last_epoch; /* -1: unknown */
    bool is_damaged;
    bool is_older; /* than the write-ahead log, or than the broker's last run */
    /* Clients that the state has in PrepareCommit, while this copy has their
     * markers, and open records of a later transaction. */
    const int64_t *ahead;
    size_t ahead_count;
};

/* The timestamps of a restored topic's batches and objects. */
struct recover_age {
    struct uuid topic_id;
    int64_t oldest_ms;
    int64_t newest_ms; /* -1: none has a timestamp */
};

struct recover_ages {
    int64_t began_ms; /* the time of the backup; -1: unknown */
    struct recover_age *topics;
    size_t count;
};

struct recover_input {
    int32_t node_id;
    int64_t disk_id;
    int64_t now_ms;
    struct uuid random;                /* for the new ids */
    const struct recover_copy *copies; /* sorted by recover_core_compare() */
    size_t copies_count;
    bool adopts;     /* folders that the state does not know become topics */
    bool is_restore; /* see struct recover_options */
    struct recover_ages ages; /* only of a restore */
};

enum recover_fate {
    RECOVER_OFFLINE, /* only other brokers have copies */
    RECOVER_EMPTY,   /* the only copy is gone: it starts empty */
    RECOVER_DAMAGED,
    RECOVER_OLDER,  /* it was in sync, but an older folder has replaced it */
    RECOVER_BEHIND, /* the copy here was not in sync */
    RECOVER_IN_SYNC,
};

struct recover_partition {
    struct str topic;
    int32_t index;
    enum recover_fate fate;
    int64_t end;           /* -1: there is no copy here */
    const int32_t *others; /* the other brokers that had a replica */
    int32_t others_count;
    /* Offsets behind its last object, and before the start of this copy. */
    int64_t gap_from;
    int64_t gap_to;
};

/* A group may have read these records since its offsets were stored. */
struct recover_backlog {
    struct str group_id;
    int64_t records;
};

/* A retention.ms that a restore has raised. */
struct recover_raise {
    struct str topic;
    int64_t from_ms;
    int64_t to_ms; /* -1: the metadata lacks the default that the topic had */
};

struct recover_report {
    char old_cluster_id[CLUSTER_ID_BYTES + 1]; /* "": unknown */
    char cluster_id[CLUSTER_ID_BYTES + 1];
    struct recover_partition *partitions; /* sorted; without journals */
    size_t partitions_count;
    struct cut_positions lowered;
    struct recover_backlog *backlogs; /* only of a restore; sorted */
    size_t backlogs_count;
    struct recover_raise *raised;
    size_t raised_count;
    struct str *adopted; /* topics that were rebuilt from their folders */
    size_t adopted_count;
    bool has_store; /* which the new cluster must claim */
};

/* For qsort(): by topic, then by partition. */
int recover_core_compare(const void *a, const void *b);

/* Changes the state in a new term, and adds the changes to rows. The report
 * lies in the arena. Errors: those of state_apply(), and its refusals. */
MUST_USE enum err recover_core_apply(struct state *state,
                                     const struct recover_input *input,
                                     struct rows *rows, struct arena *arena,
                                     struct recover_report *report,
                                     struct why *why);

#endif
