/* election_core.h - the rules for the leader, ISR and replicas of a partition.
 *
 * A leader comes from the ISR. If that is empty, it comes from the eligible
 * leader replicas (ELR): those that left the ISR while it had fewer than
 * min_insync members. The high watermark stands still during that time, so they
 * have every committed record. Any other replica leads only if an operator
 * names it, or if all copies are empty.
 *
 * The journal of a lane has the replicas and the leader of its partition. A
 * broker enters the journal's ISR first, and leaves the partition's ISR when it
 * leaves the journal's. So every in-sync replica of the partition can lead
 * both. While the partition has an eligible leader outside the journal's ISR,
 * the journal commits nothing, so that this replica stays eligible.
 *
 * A replica is *whole* unless its log or its journal is marked as damaged. A
 * damaged replica leads only while no whole one is in sync, so leadership stays
 * where it is when all are damaged. A move drops no replica while the remaining
 * ones may need it for a repair.
 *
 * A broker *steps back* while its disk has a fault. It then leads only while no
 * other replica can, and is *spared* the ISR while min_insync healthy replicas
 * are in it. It goes on copying, and joins as soon as it is needed.
 *
 * Each function changes the partition in place and raises its partition_epoch
 * if anything changed. It never writes to the old lists. A refusal changes
 * nothing. Pure; any thread.
 * Source: KIP-455, KIP-497, KIP-903, KIP-966. */
#ifndef META_ELECTION_CORE_H
#define META_ELECTION_CORE_H

#include "metadata/model/brokers_core.h"
#include "metadata/model/command_core.h"
#include "metadata/model/topic_core.h"

struct election {
    struct topic_partition *partition;
    struct topic_partition *journal; /* of its lane; NULL: it has none */
    const struct brokers *brokers;   /* as they are after the event */
    /* The topic's own min.insync.replicas. 0: the leader's default, or else a
     * majority of the replicas that a move is not adding. */
    int32_t min_insync;
    /* From feature level 8 on: see election_journal_min_insync(). */
    bool journal_waits;
    bool shrink_waits;   /* the same: see election_awaited() */
    bool notes_forced;   /* the same: it sets forced_epoch */
    bool shares_start;   /* from feature level 9 on */
    bool is_tiered;      /* the topic's config says so */
    struct arena *arena; /* holds the new lists */
};

/* Whether the broker's replica and its journal must stay out of their ISRs. A
 * replica that a move waits for may join. journal: NULL is accepted. */
bool election_spares(const struct brokers *brokers,
                     const struct topic_partition *partition,
                     const struct topic_partition *journal, int32_t id);

/* Follows the states of the brokers and min_insync. Call it for a new
 * partition, and after either has changed. */
void election_settle(const struct election *e);

/* Starts a new leader epoch with the same leader. */
void election_renew(const struct election *e);

/* What a broker that starts may have lost. */
enum election_loss {
    ELECTION_LOST_NOTHING, /* a clean stop */
    /* A crash with flush = "commit": it leaves the ISR, as if it was fenced. */
    ELECTION_LOST_UNFLUSHED,
    /* A crash with flush = "async", or lost segments whose offsets are known:
     * it leaves the ELR too, unless no other replica could ever lead. */
    ELECTION_LOST_TAIL,
    /* A new disk, or a log whose end is unknown: it leaves ISR and ELR, unless
     * it is the only replica. */
    ELECTION_LOST_ALL,
};

/* The broker has registered again. If it still leads other replicas afterwards,
 * or has lost records of its only replica, it leads in a new leader epoch. */
void election_restart(const struct election *e, int32_t broker_id,
                      enum election_loss loss);

/* The broker has registered with another disk, or with an old copy of its disk:
 * ELECTION_LOST_ALL. If it was the last eligible replica, the partition has no
 * leader and awaits `lost`. The only replica still leads from an old copy. */
void election_lose_disk(const struct election *e, struct topic_awaited lost);
/* The broker has registered with this disk. If the partition awaits the disk,
 * returns true and makes the broker its leader. If the disk lacks the log, the
 * partition stays without a leader, and no longer awaits the disk. */
bool election_return_disk(const struct election *e, int32_t broker_id,
                          int64_t disk_id, bool has_log);

/* The broker leader_id asks for another ISR; this may complete a move. An ISR
 * without the leader makes it resign. An accepted request always raises the
 * partition epoch, which voids older requests. A request with a conflict takes
 * a stale leader, or else the follower, out of ISR and ELR. With
 * CONFLICT_SHORTER the follower leads if it can; otherwise nothing changes.
 * of: e->partition or e->journal. The topic id and index are not read.
 * Errors: ERR_FENCED_LEADER_EPOCH, ERR_INVALID_UPDATE_VERSION (the partition
 *         epoch), ERR_INVALID_REQUEST, ERR_INELIGIBLE_REPLICA (a new member is
 *         not live, has restarted, or is not in the journal's ISR yet). */
MUST_USE enum err
election_alter_isr(const struct election *e, struct topic_partition *of,
                   int32_t leader_id,
                   const struct command_alter_isr_partition *request);

/* Notes whether the broker's replica is damaged; this may change the leader or
 * complete a move. of: e->partition or e->journal. */
void election_mark_damage(const struct election *e,
                          const struct topic_partition *of, int32_t broker_id,
                          bool is_damaged);

/* Takes the start that the leader of this epoch proposes, unless it is lower.
 * Errors: ERR_FENCED_LEADER_EPOCH. */
MUST_USE enum err election_raise_start(struct topic_partition *of,
                                       int32_t leader_epoch, int64_t offset);

/* Makes a whole in-sync replica the leader, but none that has stepped back
 * while another one can lead. broker_id: -1 for the preferred one.
 * is_unclean: instead, gives a partition without a leader to the named
 * live replica. Errors: ERR_ELECTION_NOT_NEEDED,
 * ERR_PREFERRED_LEADER_NOT_AVAILABLE, ERR_ELIGIBLE_LEADERS_NOT_AVAILABLE. */
MUST_USE enum err election_elect(const struct election *e, int32_t broker_id,
                                 bool is_unclean);

/* Makes a live replica the leader and the only eligible one, in a new epoch,
 * whichever records it lacks. This ends all conflicts.
 * Errors: ERR_ELIGIBLE_LEADERS_NOT_AVAILABLE. */
MUST_USE enum err election_force(const struct election *e, int32_t broker_id);

/* Starts a move to these replicas, or replaces its target; count 0 cancels it.
 * The move is complete when the new replicas are in sync and dropping the old
 * ones does not take the ISR below min_insync.
 * Errors: ERR_NO_REASSIGNMENT_IN_PROGRESS, ERR_INVALID_REPLICA_ASSIGNMENT (a
 *         broker twice, or a new one that is unknown or leaving). */
MUST_USE enum err election_reassign(const struct election *e,
                                    const int32_t *target, int32_t count,
                                    int64_t bytes_per_second);

#endif
