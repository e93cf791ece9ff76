/* replica_private.h - struct replica, for the files that share the work on it:
 *
 *   replica.c         open, close, the guest, small questions
 *   replica_role.c    leading and following; moves the high watermark
 *   replica_append.c  a client's batch, until it is answered
 *   replica_trim.c    raising the start of the log
 *   replica_read.c    readers on any loop: their waits and their counters
 *   replica_records_end.c  the last record for consumers, for their lag
 *   replica_arrivals.c  the rate of offsets, and when they became readable
 *   replica_holdup.c  whether records are held up on their way to readers
 *   replica_damage.c  questions about damage in the log
 *   replica_folder.c  notices a deleted folder
 *   replica_retain.c  retention, compaction, idle files
 *   replica_losses.c  has each deletion checked for unfinished work
 *   replica_tier.c    follows the objects of a tiered partition
 *   gate.c            transactions; gate_private.h has its calls
 *
 * copy.h has the part that only replicas with copies need. */
#ifndef REPLICA_REPLICA_PRIVATE_H
#define REPLICA_REPLICA_PRIVATE_H

#include "cluster/tier/tier_log.h"
#include "metadata/model/backup_holds_core.h"
#include "base/counter.h"
#include "base/meter.h"
#include "cluster/replica/arrivals_core.h"
#include "io/loop/wakeup.h"
#include "metadata/model/mirror_core.h"
#include "storage/log/log_txn.h"
#include "storage/producer/producer_state_core.h"
#include "cluster/replica/replica.h"
#include "cluster/replica/replica_core.h"

#include <pthread.h>
#include <stdatomic.h>

/* What one loop has of a replica.
 *
 * News for it: the high watermark has moved. in_flight: the mail is on its way;
 * it will see everything that was published before it arrives.
 *
 * And what it has read: each loop counts by itself, so that readers on several
 * loops write to no common place. */
struct replica_news {
    struct mail mail;
    struct replica *replica;
    struct list waiters; /* of that loop */
    _Atomic bool in_flight;
    struct counter records_out; /* that loop counts */
    struct counter bytes_out;
    _Atomic int64_t read_at_ms;  /* 0: never */
    _Atomic int64_t lowest_read; /* one more than that offset; 0: never */
};

/* See struct holdup_facts and struct holdup. */
struct replica_holdups {
    _Atomic bool lacks_replicas;
    _Atomic int64_t refusal; /* its time and its cause */
    _Atomic int64_t uncommitted_ms;
    _Atomic int64_t copied_ms;
    _Atomic int64_t retried_from;
    _Atomic int64_t retried_end;
    /* The rest is the owner loop's. */
    bool is_new;         /* as in struct replica_options */
    bool is_retried;     /* retried_end follows the log */
    int64_t seen_end;    /* of the log, at the last update */
    int64_t awaited_end; /* of the log, at uncommitted_ms */
};

struct replica {
    struct loops *loops;
    struct loop *loop;
    struct env *env;
    struct log *log;
    _Atomic int64_t opened_end; /* see struct replica_stats */
    struct producer_state producers;
    struct replica_core core;
    struct replication *replication; /* NULL: see struct replica_options */
    struct copy *copy;               /* NULL: it never had other copies */
    struct tier *tier;
    struct tier_log *tiered; /* NULL: it was never tiered */
    char *topic_name;        /* for messages */
    struct uuid topic_id;
    int32_t partition;
    _Atomic int32_t leader_epoch;
    _Atomic bool leads;
    _Atomic bool serves_as_follower;
    int64_t serves_until_ms; /* INT64_MAX while it has a session */
    _Atomic bool is_settled;
    _Atomic bool is_unconfirmed;
    _Atomic int32_t reconciled_epoch; /* -1: it is not a reconciled leader */
    _Atomic bool is_reconcile_sent;   /* and has not arrived */
    struct mail reconcile;
    int64_t writable_at_ms; /* when it last began to take acks=all */
    bool awaits_repair;     /* see struct replica_ends */
    bool asks_for_room;     /* the same */
    bool is_only_copy;      /* replicas that a move is adding do not count */
    bool is_arriving;       /* a move adds it, and it is not in sync yet */
    _Atomic int64_t refused_bytes; /* by replica_room_admits(); 0: none */
    _Atomic int64_t skipped_end;   /* see replica_start_offset() */
    _Atomic bool has_lost_folder;
    int64_t folder_check_at_ms;
    char *marker;         /* NULL: none is due */
    char *records_marker; /* the same */
    void (*failed)(void *arg, const struct why *why);
    void *failed_arg;
    void (*damage_changed)(void *arg);
    void *damage_arg;
    struct watch committed; /* the high watermark */
    bool removing;
    int64_t retention_check_ms;
    struct wall *wall;
    const struct controller *controller;
    struct backup_bound backup_bound;
    struct wakeup *traffic;
    struct waiter flushed;
    int64_t asked_start;     /* a follower needs at least this local start */
    int64_t retention_at_ms; /* when it is due; INT64_MAX: never */
    struct env_timer retention;
    struct env_timer shed; /* see producer_state_shed() */
    bool is_shed_set;
    struct loss_checker *checker;
    int64_t checked_end;      /* this leader may delete the records below it */
    int64_t check_at_ms;      /* no check begins earlier; INT64_MAX: one runs */
    _Atomic int64_t held_end; /* see replica_held_end() */
    _Atomic bool holds_producers;    /* see replica_holds_producers() */
    int64_t follower_short_until_ms; /* it has asked for room */
    _Atomic bool read;    /* somebody asked for the log: was_read was sent */
    struct mail was_read; /* sent again only after read_is_known was cleared */
    bool read_is_known;   /* was_read has arrived; the owner loop's */
    bool ticking;         /* appends_tick is set */
    struct env_timer appends_tick;
    struct list appends; /* in flight */
    struct list trims;   /* the first one is under way */
    struct list trimmed; /* they wait until the ISR has deleted the records */
    struct gate_joiner *joiner;
    struct replica_gates *gates; /* NULL: it has led no transaction yet */
    int32_t gates_epoch; /* the leader epoch of the gates; -1: not loaded */
    struct replica_guest *guest;
    /* Its topic has serializers. A batch that was checked just before they were
     * attached must not be stored unencoded under a codec's leader epoch. */
    bool needs_guest;
    enum mirror_state mirror; /* of its topic */
    struct replica_holdups holdups;
    _Atomic bool is_sealed;
    _Atomic bool is_full; /* the guest */
    _Atomic int64_t producer_wait_ms;
    _Atomic uint32_t producers_charged; /* a copy of charged_count */
    void (*closed)(void *arg);
    void *closed_arg;
    struct env_fence fence;
    struct counter records_in; /* the owner loop counts */
    struct counter bytes_in;
    struct meter rate; /* of the offsets that it appends as the leader */
    int64_t rate_end;  /* the owner loop's */
    _Atomic int64_t arrived_end;     /* last stable offset at last_arrival_ms */
    _Atomic int64_t last_arrival_ms; /* 0: none since it began to lead */
    _Atomic int64_t led_from; /* last stable offset when it began to lead */
    pthread_mutex_t arrivals_lock; /* guards the next two */
    struct arrival first_arrival;  /* the offsets from before that */
    struct arrivals *arrivals;     /* owned; NULL until it has a mark */
    /* A bit for each loop that waits for the high watermark, or for the last
     * stable offset. */
    _Atomic uint32_t interest;
    _Atomic uint32_t stable_interest;
    int64_t told_stable;         /* the owner loop's */
    pthread_mutex_t hidden_lock; /* guards the next two */
    struct log_hidden hidden;
    int32_t hidden_epoch;
    _Atomic bool seeks_hidden; /* on a reader thread */
    _Atomic bool open;
    unsigned loops_count;
    struct replica_news news[];
};

/* replica_role.c */
/* Watches the log's flushed end: at open, and again after a truncation. */
void replica_watch_disk(struct replica *replica);
/* partition: NULL gives it no role. */
void replica_take_role(struct replica *replica,
                       const struct topic_partition *partition);
void replica_deliver_reconcile(struct mail *mail);
/* For log_options.damage_changed. */
void replica_damage_changed(void *arg);
/* Ends the guest and answers or wakes everybody that waits. */
void replica_dismiss(struct replica *replica);
struct replica_ends replica_ends(const struct replica *replica);
/* After any change of the log or the core: acts on what follows from it. */
void replica_advance(struct replica *replica);
/* Why it takes nothing from clients; ERR_NONE: it does. */
enum err replica_refusal(const struct replica *replica);

/* replica_append.c */
/* Whether the parts that the log remembers for a lane id and epoch may be of an
 * ended transaction, whose marker is lost. Parts count from 0 in each
 * transaction, so new ones would pass for retries. */
bool replica_doubts_parts(struct replica *replica, int64_t lane_id,
                          int16_t epoch);
void replica_appends_tick(struct env_timer *timer);
/* The log has taken or refused the markers of a gate. */
void replica_markers_written(struct replica *replica, enum err err);
/* Fails the appends that are written and wait. */
void replica_appends_fail(struct replica *replica, enum err err);

/* replica_arrivals.c */
/* The replica begins to lead, or does not know its high watermark yet. */
void replica_start_arrivals(struct replica *replica);
/* The leader's log or its last stable offset may have grown. */
void replica_note_arrivals(struct replica *replica);

/* replica_holdup.c */
void replica_holdup_begin_epoch(struct replica *replica);
/* The leader's log, high watermark or in-sync replicas may have changed. */
void replica_holdup_update(struct replica *replica);

/* replica_trim.c */
/* Deletes the records that the replicas have agreed to delete. */
void replica_follow_start(struct replica *replica,
                          const struct replica_ends *ends);
/* Answers the trims that need not wait for followers any longer. */
void replica_trims_answer(struct replica *replica);

/* replica_read.c */
void replica_deliver_news(struct mail *mail);
/* Updates serves_as_follower. */
void replica_publish_serving(struct replica *replica);
/* Whether a consumer waits for records, or got some in the last second. */
bool replica_has_readers(const struct replica *replica);
/* Wakes the waiters of all loops. */
void replica_tell(struct replica *replica);
/* The high watermark has moved. Readers of committed records are woken only if
 * the last stable offset has moved too. */
void replica_tell_progress(struct replica *replica);

/* replica_damage.c */
/* Publishes skipped_end, after a change of the damage or of the replicas. */
void replica_note_skipped(struct replica *replica);
/* The log's start, as other replicas are to see it. */
int64_t replica_shared_start(const struct replica *replica);
/* If the only replica lacks its oldest segments and all new replicas are empty,
 * lets them begin at the first remaining offset. */
void replica_skip_oldest(struct replica *replica);

/* replica_folder.c */
/* For log_options.failed. The loss of the folder does not end the process. */
void replica_log_failed(void *arg, const struct why *why);
/* Creates the file records_marker. */
void replica_mark_records(struct replica *replica);
void replica_check_folder(struct replica *replica);
/* The same, unless the last check was a moment ago. Writes a due marker. */
void replica_check_folder_maybe(struct replica *replica);

/* replica_losses.c */
struct loss_check;
/* A check for a deletion up to `end`, which the caller starts and frees. NULL:
 * the deletion needs none. */
struct loss_check *replica_losses_prepare(struct replica *replica, int64_t end);
/* Takes the result of a check. Returns whether the deletion may proceed. */
bool replica_losses_finish(struct replica *replica,
                           const struct loss_check *check);
/* How far retention may delete now. If `end` is higher, it starts a check,
 * after which retention continues. */
int64_t replica_losses_allow(struct replica *replica, int64_t end);
/* After a round of retention: ends a hold whose records are no longer due. */
void replica_losses_review_hold(struct replica *replica);
/* Whether producers must wait, because held records fill a disk. */
bool replica_losses_refuse_append(struct replica *replica);

/* replica_tier.c */
/* Call it before the replica takes a new start. objects: may be NULL.
 * Returns whether the stored range has changed. */
bool replica_follow_objects(struct replica *replica,
                            const struct tier_partition *objects);
/* Before it begins to lead: a log that lacks stored records, or has other ones,
 * begins again behind them. Returns whether it did. */
bool replica_skip_objects(struct replica *replica,
                          const struct tier_partition *objects);
/* Tiering is off, and the objects are gone. */
void replica_end_tiering(struct replica *replica);
/* Once it leads: ends the transactions whose markers it has lost with them. */
void replica_end_spans(struct replica *replica,
                       const struct tier_partition *objects);

/* replica_retain.c */
void replica_retain_init(struct replica *replica);
void replica_retain(struct replica *replica);
/* For log_limit_compaction(). arg: a replica with a controller. */
int64_t replica_compaction_limit(void *arg);
/* The start has risen, and segments may be left: runs retention soon. */
void replica_continue_retention(struct replica *replica, int64_t pause_ms);
/* The log has grown: retention looks at it within retention_check_ms. */
void replica_want_retention(struct replica *replica);
/* The disk lacks room: a tiered log soon gives up stored records. */
void replica_want_room(struct replica *replica);
/* The same, for the disk of a follower. */
void replica_make_room_for_follower(struct replica *replica);

#endif
