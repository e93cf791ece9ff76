/* backup_core.h - decides how a partition of a backup follows its leader, and
 * which bytes are good batches. Pure. */
#ifndef BACKUP_BACKUP_CORE_H
#define BACKUP_BACKUP_CORE_H

#include "metadata/model/topic_core.h"
#include "tools/backup/manifest_core.h"

enum { BACKUP_SEGMENT_BYTES = 64 << 20 };

/* A leader's report on its log. */
struct backup_leader {
    int32_t leader_epoch;
    int64_t start;
    int64_t stable; /* no transaction below it is open */
    int64_t committed;
    int64_t written;   /* may be acknowledged, with acks=1 */
    int64_t epoch_end; /* of the backup's last epoch; -1: the log lacks it */
    int64_t compacted; /* -1: never */
    int64_t damaged;   /* the first offset that it lacks; -1: none */
    int64_t bytes;
};

/* The offset below which a backup leaves a partition's records to the store,
 * and the local start of its restore; 0: the partition is not tiered. */
int64_t backup_stored_end(const struct topic *topic, int32_t index);

enum backup_verdict {
    BACKUP_APPEND,    /* the backup is a beginning of the leader's log */
    BACKUP_COMPACTED, /* copy it again: a tombstone may have come and gone */
    BACKUP_CUT,       /* copy it again: the leader lacks some of its records */
};

enum backup_verdict backup_judge(const struct manifest_partition *p,
                                 const struct backup_leader *leader);

/* Notes that the batches from the offset `from` on come from a copy that is
 * compacted up to `compacted` (-1: unknown), and may lack tombstones and
 * markers below `purged`. False: the backup may have records that these would
 * have deleted or aborted, so the partition must be copied again. */
bool backup_join_piece(struct manifest_partition *p, int64_t from,
                       int64_t compacted, int64_t purged);

/* Walks over batches that follow each other. */
struct backup_walk {
    int64_t end;        /* the next batch begins here or above */
    int32_t last_epoch; /* ... and has at least this epoch; -1: any */
    uint32_t last_crc;
    size_t bytes; /* out: of the good batches in the last call */
};

/* Checks the CRC, offsets and epoch of each batch, up to the first bad one.
 * high: the offset that no batch may reach.
 * Errors: ERR_TORN (the bytes end inside a batch), ERR_CORRUPT. */
MUST_USE enum err backup_walk(struct backup_walk *walk, struct str batches,
                              int64_t high, struct why *why);

/* Whether batches up to end need a new segment. A segment also ends once it has
 * deleted records, so that a later run can drop it. */
bool backup_needs_segment(const struct manifest_partition *p, int64_t end);

/* Removes the producer id from a checked batch, in place; README.md says why.
 * Batches of transactions keep theirs. */
void backup_clear_producer(uint8_t *batch);

#endif
