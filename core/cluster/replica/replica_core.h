/* replica_core.h - the rules by which the copies of a partition stay equal.
 *
 * A follower begins a *session*: it reports where its log ends, and in which
 * epoch. If that log is not a prefix of the leader's, the leader says where to
 * cut it, and the follower begins again. Otherwise the leader sends *updates*
 * with all that it writes, before its own sync. The follower sends *reports* of
 * what is durable: synced, or with flush = "async" written. Messages may come
 * late or twice. After a loss the caller ends the session.
 *
 * A follower that is empty above offset 0 first gets the leader's producer
 * state for that offset, and begins again.
 *
 * From feature level 8 on, a follower also reports its high watermark. A leader
 * that lacks those records is in *conflict* with it. If the leader has
 * committed nothing in their place, it is *stale* and gives up its leadership.
 * Otherwise both keep their records until an operator's election.
 *
 * A follower's high watermark lags, so it does not cover the last batches. A
 * replica is therefore *unproven* from a crash until it follows in the ISR: its
 * files may be an older copy. An unproven leader hands over to a follower that
 * has its whole log and more. Other followers save what they cut for it. A
 * topic that was created after the start has no older copy, and is proven.
 *
 * An unproven replica is also *unconfirmed* while another one is eligible and
 * the two logs have not been compared. As a leader it then takes no write and
 * no other follower, which would replace records that it has silently lost.
 *
 * From feature level 9 on, replicas delete records only below the *agreed
 * start* in the metadata. Retention deletes nothing by itself: each replica
 * *votes* for an offset, and the leader proposes the highest one with two
 * votes. A trim is an *order*, which needs no vote. For a tiered partition,
 * votes and orders are about the log's start, which lifts the agreed one.
 *
 * Invariants:
 * 1. The high watermark is at most the durable end of the leader, of all
 *    in-sync replicas (the ISR), and of all that were proposed for the ISR.
 * 2. A proposal counts until the partition epoch changes, whatever the
 *    controller answers: only then is it sure not to be applied later.
 * 3. The high watermark stands still while the ISR is too small. So replicas
 *    that leave it then have all committed records (KIP-966).
 * 4. A follower joins only with all that any leader may have committed. A
 *    damaged one joins only if the leader is damaged too, so that lost offsets
 *    do not stop writes.
 * 5. Once a leader is *reconciled*, the log of every replica that could succeed
 *    it is a prefix of its own, for the rest of its epoch.
 * 6. A follower cuts below its high watermark only after an operator's election
 *    or with flush = "async". It saves all durable records before it cuts them.
 *
 * Time passes only in isr_core_tick(), so a leader that was paused does not
 * blame its followers. Pure. Source: KIP-101, KIP-279, KIP-497, KIP-903. */
#ifndef REPLICA_REPLICA_CORE_H
#define REPLICA_REPLICA_CORE_H

#include "storage/files/epochs_core.h"
#include "metadata/model/brokers_core.h"
#include "metadata/model/command_core.h"
#include "metadata/model/topic_core.h"
#include "wire/copies.h"

/* The numbers of these two travel between brokers. */
enum replica_report_kind {
    REPORT_BEGIN,
    REPORT_PROGRESS,
    REPORT_END,
};

enum replica_update_kind {
    UPDATE_RECORDS,   /* those from offset on, if any; none is above epoch */
    UPDATE_RETRY,     /* there is no such session; with session 0: none */
    UPDATE_DIVERGED,  /* in the leader's log, epoch ends at offset */
    UPDATE_RESTART,   /* the logs do not overlap: start empty at offset */
    UPDATE_ELSEWHERE, /* another loop of the leader has the partition */
    UPDATE_PRODUCERS, /* records holds the producer state as of offset */
};

enum replica_role { REPLICA_IDLE, REPLICA_LEADER, REPLICA_FOLLOWER };

/* This node's log, at the time of a call. */
struct replica_ends {
    int64_t start;
    int64_t durable;
    int64_t end;
    int64_t purged;      /* see log_purged_end() */
    int64_t expired_end; /* its vote: see log_expired_end() */
    /* So many offsets at its end are lost. Their epochs may be lost too, and
     * the last known epoch then seems to reach the end. */
    int64_t lost_tail;
    int64_t guessed_end; /* see log_guessed_end() */
    const struct epochs *epochs;
    bool lacks_producers; /* or doubts them: see log_import_producers() */
    bool awaits_repair;   /* it is damaged, and will be repaired in place */
    bool asks_for_room;   /* until the next report: see replica_retain.c */
    bool has_gap;         /* for a report: see conflict_core_skips_epoch() */
};

/* An offset that a disk has yet to reach. */
struct replica_goal {
    int64_t offset; /* 0: none */
    int64_t waited_ms;
};

/* A follower has offsets [from, to) that its leader lacks. */
struct replica_conflict {
    enum conflict_kind kind;
    int64_t from;
    int64_t to;
};

/* What a leader knows of a follower. */
struct replica_follower {
    int32_t node;
    bool is_eligible; /* broker_epoch is that of a live broker */
    bool is_spared;   /* the caller sets it: see election_spares() */
    bool is_in_sync;
    bool is_in_elr; /* it is not in sync, but may be elected (KIP-966) */
    bool is_proposed;
    bool is_conflicting; /* the metadata says so */
    bool keeps_up;       /* it reached its last goal quickly */
    /* The caller sets it: the leader's broker is overloaded (load_core.h), and
     * this follower makes progress in some partition. */
    bool is_overloaded;
    /* The caller sets it: partitions have waited for this follower for the lag,
     * and it has sent nothing meanwhile. */
    bool is_silent;
    bool has_session;
    bool has_readers; /* consumers, as of its last report */
    bool awaits_repair;
    bool has_matched;     /* it had a session in this leader epoch */
    int64_t unmatched_ms; /* so long it has kept the leader from reconciling */
    int64_t broker_epoch;
    int64_t session;
    int64_t start;
    int64_t expired_end;
    int64_t durable;
    struct replica_goal goal;
    struct replica_conflict conflict; /* as of its last REPORT_BEGIN */
    /* Like a proposal, this counts until the partition epoch changes. */
    struct replica_conflict handover;
    int64_t handover_epoch; /* of the broker that had the longer log */
    int64_t sent_end;
    int64_t sent_start;
    int64_t sent_watermark;
    int64_t reviewed_durable; /* at the last isr_core_review() */
    uint32_t stalled_reviews; /* in a row */
};

/* What a follower knows of its session. */
struct replica_session {
    int64_t number; /* 0: there is none */
    int64_t broker_epoch;
    int64_t next_offset;
    int64_t leader_start;
    int64_t leader_watermark;
    int64_t reported_start;
    int64_t reported_expired;
    int64_t reported_durable;
    bool reported_repair;
    bool is_accepted;     /* the leader has sent an UPDATE_RECORDS */
    int64_t defended_end; /* it refuses a cut below this offset */
};

/* The caller may read all of it. */
struct replica_core {
    int32_t node;
    enum replica_role role;
    int32_t leader;
    int32_t leader_epoch;
    int32_t partition_epoch;
    int32_t isr_count;
    int32_t min_insync;
    int32_t followers_count;
    struct replica_follower *followers;
    int64_t lag_ms; /* the caller sets it: a follower may lag so long */
    int64_t high_watermark;
    int64_t epoch_start;
    struct topic_start start;
    /* The caller sets these two. The log's start if the store has objects, and
     * otherwise -1; whether tiering is switched off. */
    int64_t history_start;
    bool drops_history;
    int64_t ordered_start; /* the caller raises it while this replica leads */
    struct replica_goal goal; /* of the leader's own disk */
    int64_t fault_ms;         /* since its first fault; -1: there was none */
    bool is_faulty;
    bool has_backlog; /* the caller sets it: see load_core.h */
    bool is_damaged;  /* the caller sets it: the leader must resign */
    int64_t pause_ms; /* until the next proposal */
    bool is_reconciled;
    /* The caller sets it: in this epoch, followers that do not match the leader
     * within the lag leave the ISR, even if the partition is idle. */
    bool must_reconcile;
    bool is_async;     /* the caller sets these four; flush = "async" */
    bool is_compacted; /* by this broker's own config */
    bool has_journal;  /* it is a lane, or the journal of one */
    bool defends;      /* the feature level is 8 or higher */
    /* It may hold records that an operator's election has given up. */
    int32_t forced_epoch;  /* 0: it does not */
    int64_t conflict_from; /* of the partition's last conflict; -1: none */
    /* As a leader it had forgotten records of its own epoch. So epochs do not
     * tell whether those from doubt_from on are right, and it cuts them. */
    bool has_doubt;
    int64_t doubt_from;
    bool is_in_sync;
    bool is_unproven;    /* the caller sets it after a crash */
    bool is_unconfirmed; /* the same, from feature level 8 on */
    /* The caller sets it: all replicas were in sync at the end of its last run.
     * It is cleared when the replica is in sync again. */
    bool saw_all_in_sync;
    int32_t handovers; /* to a longer log, that it has asked for */
    struct replica_session session;
};

/* It has no role yet. */
void replica_core_init(struct replica_core *core, int32_t node,
                       int64_t high_watermark);
void replica_core_fini(struct replica_core *core);

/* Takes the role that the partition gives this node; NULL: none. An older state
 * is ignored. Gives whether role or leader epoch changed: then all sessions
 * have ended, and a leader's epoch begins at log_end. */
bool replica_core_assign(struct replica_core *core,
                         const struct topic_partition *partition,
                         int64_t log_end);
/* Moves the high watermark. Call it after any event or change of the log. */
void replica_core_advance(struct replica_core *core,
                          const struct replica_ends *log);
/* Whether it leads, and has committed all that earlier leaders may have. */
bool replica_core_is_settled(const struct replica_core *core);

/* Whether the ISR is large enough for acks=all. */
static inline bool replica_core_has_enough(const struct replica_core *core)
{
    return core->isr_count >= core->min_insync;
}

/* ---- The leader ---- */

/* NULL: it does not lead, or node is not a follower. */
struct replica_follower *replica_core_follower(const struct replica_core *core,
                                               int32_t node);
/* Whether the high watermark waits for it. It also waits for a follower that is
 * about to join: under load the slowest one would otherwise never reach it. */
bool replica_core_waits_for(const struct replica_follower *follower);
/* The UPDATE_RETRY that ends the session of this report. */
struct copy_reply_update
replica_core_retry(const struct copy_request_report *report);
/* Takes a REPORT_BEGIN. False: it is refused, and *refusal is to be sent. The
 * caller adds the state to an UPDATE_PRODUCERS. */
bool replica_core_accept(struct replica_core *core, int32_t from,
                         const struct copy_request_report *report,
                         const struct replica_ends *log,
                         struct copy_reply_update *refusal);
/* Takes any other report. Gives whether the follower's durable end rose. */
bool replica_core_hear(struct replica_core *core, int32_t from,
                       const struct copy_request_report *report);
/* Whether the follower needs an update. A new high watermark alone can wait for
 * the next records or tick, and counts only with_watermark or with readers. */
bool replica_core_owes(const struct replica_core *core,
                       const struct replica_follower *follower,
                       const struct replica_ends *log, bool with_watermark);
/* The update for the records from follower->sent_end to next_offset. */
struct copy_reply_update replica_core_send(const struct replica_core *core,
                                           struct replica_follower *follower,
                                           const struct replica_ends *log,
                                           int64_t next_offset);
/* Whether the logs of all in-sync followers start at offset or later. */
bool replica_core_all_start_at(const struct replica_core *core, int64_t offset);

/* ---- Conflicts (conflict_core.c) ---- */

enum conflict_verdict {
    CONFLICT_ACCEPT,
    CONFLICT_REFUSE,   /* the follower keeps its log, and retries */
    CONFLICT_OVERRULE, /* it must cut committed records */
};

/* Compares the log with a REPORT_BEGIN, and sets follower->conflict. */
enum conflict_verdict conflict_core_judge(
    struct replica_core *core, struct replica_follower *follower,
    const struct copy_request_report *report, const struct replica_ends *log);
/* A leader that is stale or hands over commits nothing, and begins no session.
 */
bool conflict_core_is_stale(const struct replica_core *core);
/* Whether the leader's epochs leave out the follower's last committed one, and
 * go on at *to, behind its records. A copy of a compacted log never learns of
 * an epoch that has no batch left. So the caller sets has_gap if the log has no
 * batch from the start of that epoch up to *to. */
bool conflict_core_skips_epoch(const struct copy_request_report *report,
                               const struct replica_ends *log, int64_t *to);
/* Whether the leader has lost the epoch at the follower's last offset, or has
 * only guessed where the follower's last epoch ends. */
bool conflict_core_lacks_epoch(const struct copy_request_report *report,
                               const struct replica_ends *log);
/* A follower whose conflict the controller must hear of; NULL: none. */
const struct replica_follower *
conflict_core_to_report(const struct replica_core *core);

/* ---- The ISR (isr_core.c) ---- */

/* Notes which followers the controller would let in. Ends the session of a
 * follower that has registered again since, because that session can never
 * join. Call it after a session begins, after replica_core_assign(), and with
 * each tick. */
void isr_core_check_brokers(struct replica_core *core,
                            const struct brokers *brokers);
/* Lets time pass. Gives whether more ticks are needed without a new event. */
bool isr_core_tick(struct replica_core *core, int64_t elapsed_ms);
/* The log refused a write or a read. If that goes on, the leader resigns. */
void isr_core_fault(struct replica_core *core);

/* Whether isr_core_propose() has something to propose. */
bool isr_core_wants_change(const struct replica_core *core,
                           const struct replica_ends *log);
/* The request for the controller, but for its topic and index; false: there is
 * none. An ISR without the leader means that it resigns. */
bool isr_core_propose(struct replica_core *core, const struct replica_ends *log,
                      struct arena *arena,
                      struct command_alter_isr_partition *out);

/* Why a follower on a live broker stays outside the ISR. */
enum isr_stall {
    STALL_NONE,
    STALL_NO_SESSION,
    STALL_OTHER_EPOCH, /* of its broker */
    STALL_NO_PROGRESS,
    STALL_NOT_ADMITTED, /* the leader has proposed it */
};

/* Call it every few seconds while a follower is outside the ISR. Every second
 * call without progress ends the follower's session and gives the reason. */
enum isr_stall isr_core_review(struct replica_follower *follower,
                               const struct replica_ends *log, bool is_live);

/* ---- The follower (follower_core.c) ---- */

/* Begins a session. number: above all earlier ones of this broker_epoch. */
struct copy_request_report follower_core_begin(struct replica_core *core,
                                               const struct replica_ends *log,
                                               int64_t broker_epoch,
                                               int64_t number);
void follower_core_end_session(struct replica_core *core);
/* False: the leader has been told all. */
bool follower_core_report(struct replica_core *core,
                          const struct replica_ends *log,
                          struct copy_request_report *out);

/* What a follower does with an update. From STEP_RETRY on, its session has
 * ended, and it begins another one afterwards. */
struct replica_step {
    enum {
        STEP_IGNORE,
        STEP_APPEND, /* if that fails, end the session */
        STEP_RETRY,
        STEP_TRUNCATE, /* at offset */
        STEP_RESTART,  /* empty, at offset */
        STEP_IMPORT,   /* the producer state in the update */
        STEP_OUTDATED, /* it will not get the tombstones below offset */
    } kind;
    int64_t offset;
    bool keeps; /* before the cut, it saves the records from keep_from on */
    bool is_uncommitted; /* those records were certainly never committed */
    int64_t keep_from;
};

/* Takes an update from the leader. */
struct replica_step follower_core_take(struct replica_core *core,
                                       const struct copy_reply_update *update,
                                       const struct replica_ends *log);

/* ---- The start offset (start_offset_core.c) ---- */

/* The start that proposals raise. */
static inline int64_t start_offset_core_agreed(const struct replica_core *core)
{
    return core->history_start < 0 ? core->start.offset : core->history_start;
}
/* False: it does not lead, or that start is high enough. */
bool start_offset_core_propose(const struct replica_core *core,
                               const struct replica_ends *log, int64_t *offset);
/* The offset below which this replica should delete its records now. */
int64_t start_offset_core_wanted(const struct replica_core *core,
                                 const struct replica_ends *log);
/* Whether a follower may give up its committed records below offset. */
bool start_offset_core_allows_restart(const struct replica_core *core,
                                      const struct replica_ends *log,
                                      int64_t offset);
/* On a leader: no replica has a record below this offset. */
int64_t start_offset_core_lowest(const struct replica_core *core,
                                 const struct replica_ends *log);
/* A follower joins the ISR only if its log starts here or later. */
int64_t start_offset_core_required(const struct replica_core *core,
                                   const struct replica_ends *log);

#endif
