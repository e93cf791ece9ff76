/* committed.h - what groups have committed: writing it and reading it.
 *
 * Commits are group-committed: they join the open batch; one batch is a command
 * on its way to the disk at a time, and meanwhile the next one fills
 * (gather_core.h). An answer leaves when its command is durable and applied, so
 * a commit that was answered is read by whoever asks next.
 *
 * Source: KIP-211 (expiry), KIP-709 (many groups). */
#ifndef COORD_COMMITTED_H
#define COORD_COMMITTED_H

#include "coordinator/consumer/consumer_group_core.h"
#include "coordinator/group/change_queue.h"
#include "coordinator/group/coordinator.h"
#include "coordinator/group/gather_core.h"
#include "metadata/model/author_core.h"

enum {
    COMMITTED_BATCH_BYTES = 256 << 10,
    COMMITTED_FETCH_BYTES = 64 << 20, /* of an answer, about */
};

struct committed_partition {
    int32_t index;
    int32_t leader_epoch;
    int64_t offset;
    struct str metadata; /* null: none */
    enum err err;        /* out, of a commit; of a fetch too */
    int64_t *finished;   /* of a copied queue: see stored_queue_finished() */
    int32_t finished_count;
};

struct committed_topic {
    bool by_id; /* else by name */
    struct str name;
    struct uuid id;
    struct committed_partition *partitions;
    int32_t partitions_count;
    enum err denied; /* in; not ERR_NONE: the error of all its partitions */
};

struct committed_commit {
    struct coordinator_ask ask;
    struct group_caller in;
    int16_t version;      /* of the request */
    int64_t retention_ms; /* -1: never expires */
    struct author by;
    struct str mirror; /* whose worker commits; null for a client */
    bool is_share; /* a reset; has the errors of coordinator_prepare_share() */
    struct committed_topic *topics;
    int32_t topics_count;

    struct command_commit_offsets_commit command; /* private from here on */
    struct committed_partition **places;          /* by entry of the command */
    uint32_t places_count;
    struct queue_item item;
    bool is_reset; /* not the commit of a reader */
};

/* Any loop. ask.err is for all partitions, then their own: see
 * ERR_UNKNOWN_TOPIC_OR_PARTITION, ERR_UNKNOWN_TOPIC_ID,
 * ERR_OFFSET_METADATA_TOO_LARGE, ERR_POLICY_VIOLATION (the mirror does not copy
 * the topic, or the group has committed an offset itself), and the error of
 * view_user_check().
 * Errors: ERR_ILLEGAL_GENERATION, ERR_GROUP_ID_NOT_FOUND,
 *         ERR_UNKNOWN_MEMBER_ID, ERR_FENCED_INSTANCE_ID,
 *         ERR_STALE_MEMBER_EPOCH, ERR_UNSUPPORTED_VERSION,
 *         ERR_REBALANCE_IN_PROGRESS, ERR_NOT_COORDINATOR,
 *         ERR_COORDINATOR_NOT_AVAILABLE, ERR_UNKNOWN_SERVER_ERROR (larger than
 *         a command can be). */
void committed_commit(struct committed_commit *commit);

/* Control loop; for TxnOffsetCommit, whose offsets txn/ stores. Of the ask,
 * only coordinator, arena and group_id are used. Checks the member, sets each
 * partition's error, and puts the other partitions into commit->command
 * (places_count of them; topics by id).
 * After ERR_NONE these offsets are pending for RequireStable, so that no
 * rebalance can overtake them, until committed_release().
 * Errors: ERR_ILLEGAL_GENERATION, ERR_UNKNOWN_MEMBER_ID,
 *         ERR_FENCED_INSTANCE_ID, ERR_NOT_COORDINATOR,
 *         ERR_COORDINATOR_NOT_AVAILABLE. */
MUST_USE enum err committed_hold(struct committed_commit *commit);
/* Control loop. Call it once after committed_hold() has succeeded: when the
 * state has the pending offsets, or when they will not be stored. */
void committed_release(struct committed_commit *commit);

/* Caller's memory, in use until done. */
struct queued_step {
    const struct command_change_transactions_step *command;
    size_t bytes; /* that it adds to a command, roughly */
    /* In a later call. After ERR_NONE, the step's command is the last one that
     * was applied. */
    void (*done)(struct queued_step *step);
    /* Out. ERR_INVALID_TXN_STATE: the step did not fit the state. Else those of
     * controller_change(), or ERR_NOT_COORDINATOR. */
    enum err err;

    struct queue_item item; /* private */
};

/* Caller's memory, in use until done. Set the first two fields, and leave the
 * rest zero. */
struct queued_delta {
    /* It has asked for a store. Set it to NULL before the group is closed. */
    struct consumer_group *group;
    void (*done)(struct queued_delta *delta); /* once, in a later turn */
    enum err err;                             /* out: that of the command */

    struct arena arena; /* private from here on */
    struct command_change_groups_group command;
    struct queue_item item; /* bytes 0: not taken from the group yet */
};

/* Control loop. Stores a step of a transaction. It leaves at the end of this
 * turn, or as soon as the batch under way is stored. Steps are applied in the
 * order of the calls, and in order with the commits of their group. */
void committed_add_step(struct coordinator *coordinator,
                        struct queued_step *step);
/* Control loop. Stores the changes of a consumer group with the next batch, and
 * behind all commits that are accepted until that batch leaves. */
void committed_add_delta(struct coordinator *coordinator,
                         struct queued_delta *delta);

struct committed_group {
    struct str group_id;
    struct str member_id; /* of a consumer group; empty: a tool asks */
    int32_t member_epoch;
    struct str reader; /* the principal, unless it only watches the group */
    bool all; /* all topics: they are filled in */
    struct committed_topic *topics;
    int32_t topics_count;
    enum err err; /* out; a group that comes with an error is skipped */
};

struct committed_fetch {
    struct coordinator_ask ask; /* its group_id is not looked at */
    struct committed_group *groups;
    int32_t groups_count;
    bool require_stable;
    bool is_mirror; /* only a mirror's worker sees MIRROR_OFFSET_EPOCH */

    int64_t now_ms; /* private from here on */
    uint64_t bytes;
    struct controller_barrier barrier;
};

/* Any loop. Offset and leader epoch are -1 where nothing is committed; metadata
 * is never null. A partition's errors: ERR_UNKNOWN_TOPIC_ID,
 * ERR_UNSTABLE_OFFSET_COMMIT (require_stable: a transaction may change it),
 * ERR_UNKNOWN_SERVER_ERROR (the answer would be larger than an answer may be),
 * that of view_user_check().
 * Errors, of a group: ERR_NOT_COORDINATOR, ERR_COORDINATOR_NOT_AVAILABLE,
 *     ERR_UNKNOWN_MEMBER_ID, ERR_STALE_MEMBER_EPOCH, ERR_ILLEGAL_GENERATION,
 *     ERR_UNKNOWN_SERVER_ERROR (all topics, the same). */
void committed_fetch(struct committed_fetch *fetch);

/* Part of struct coordinator; belongs to the control loop. */
struct committed {
    struct coordinator *coordinator; /* private, all of it */
    struct change_queue commits;
    struct change_queue steps;
    struct change_queue deltas;
    struct list held;   /* by committed_hold() */
    uint64_t arrivals;  /* numbers the commits, and the steps with offsets */
    uint32_t in_flight; /* commands of the batch */
    struct gather gather;
    struct env_task soon;
    struct env_timer patience; /* while the open batch waits for more */
};

/* Nothing is open. */
void committed_init(struct committed *committed,
                    struct coordinator *coordinator);

/* Answers all commits and steps that have not been proposed yet with err. */
void committed_refuse_open(struct committed *committed, enum err err);

/* Whether a commit of the group is on its way. */
bool committed_awaits(const struct committed *committed, struct str group_id);

#endif
