/* replica.h - a partition that this node holds: its log, its leadership, its
 * high watermark.
 *
 * A replica belongs to one loop, which alone appends. Any loop may ask it to
 * append (replica_append() goes there and back), read its log (log.h says what
 * is published) and wait for its high watermark to move (replica_wait()).
 *
 * High watermark: what every in-sync replica has on disk (flush = "commit"), or
 * has written (flush = "async"). With one replica that is the log's own flushed
 * end, or its end. replica_core.h has the rules. */
#ifndef REPLICA_REPLICA_H
#define REPLICA_REPLICA_H

#include "metadata/model/topic_core.h"
#include "storage/log/log.h"
#include "cluster/replica/holdup_core.h"
#include "cluster/replica/wall.h"
#include "io/loop/call.h"

struct wakeup;
struct gate_joiner;
struct gate_request;
struct loss_checker;
struct producer_memory;
struct replica;
struct replication;
struct tier;
struct topic;

/* A replica forgets an idempotent producer that is silent for so long. */
enum { REPLICA_PRODUCER_EXPIRATION_MS = 86400000 };

struct replica_options {
    /* Connects it to the other copies; borrowed. NULL: there are none. */
    struct replication *replication;
    struct gate_joiner *joiner;   /* borrowed. NULL: no transaction can join */
    struct loss_checker *checker; /* borrowed. NULL: no deletion is checked */
    /* Its image has the holds of backups; borrowed. NULL: there are none. */
    const struct controller *controller;
    int32_t node_id;
    struct loops *loops;
    struct loop *loop; /* the owner */
    const char *folder;
    struct str topic; /* copied */
    struct uuid topic_id;
    int32_t partition;
    /* It leads at once, as the only copy, in this epoch. -1: it has no role
     * until replica_assign(). */
    int32_t leader_epoch;
    struct log_config config;
    int64_t retention_check_ms;
    uint32_t producers_max; /* idempotent ones to remember; 0: any number */
    struct producer_memory *producer_memory; /* borrowed; NULL: no limit */
    bool has_plugins;          /* its topic; so it keeps all recent producers */
    struct wall *wall;         /* retention's clock; borrowed */
    struct wakeup *traffic;    /* replicas_traffic_wakeup(); may be NULL */
    struct wal *wal;           /* of the owner loop; borrowed; may be NULL */
    struct disk_names *parent; /* as in struct log_options */
    bool clean;                /* the last stop was clean */
    bool is_new;               /* its topic was created during this run */
    struct topic_start start;
    struct tier *tier;                    /* borrowed; NULL: none is tiered */
    const struct tier_partition *objects; /* borrowed for the call; or NULL */
    bool has_copies;                      /* as in struct log_options */
    bool trusts_list;                     /* the same */
    bool saw_all_in_sync;                 /* see controller_saw_all_in_sync() */
    /* A disk failure: ends the process. */
    void (*failed)(void *arg, const struct why *why);
    void *failed_arg;
    const char *sibling; /* as in struct log_options */
    /* Of a journal: an empty file to create once it has records; copied. */
    const char *marker;
    /* The same for any replica, once it has committed records. May be NULL. */
    const char *records_marker;
    /* Owner loop: replica_damage() or replica_has_lost_folder() has changed
     * since the open. May be NULL. */
    void (*damage_changed)(void *arg);
    void *damage_arg;
};

/* Opens the log. On the owner loop, or before the loops run. Blocks.
 * report: what recovery found.
 * Errors: those of log_open(). */
MUST_USE enum err replica_open(const struct replica_options *options,
                               struct replica **out,
                               struct log_recovery *report, struct why *why);

/* Owner loop. Waiting appends get ERR_STOPPING (removing: ERR_UNKNOWN_TOPIC_OR_
 * PARTITION), waiting fetches wake up; the log is closed, or removed with its
 * folder. The replica must be unpublished before (replicas.h). done: on the
 * owner loop. */
void replica_close(struct replica *replica, bool removing,
                   void (*done)(void *arg), void *arg);

/* Owner loop. Applies new settings to the open log. */
void replica_configure(struct replica *replica,
                       const struct log_config *config);

/* Owner loop. Leads or follows, as the topic says of this partition. Call it
 * after each change of the topic, but not before this run of the broker is
 * registered. States may be skipped or repeated; an older one is ignored.
 * topic: borrowed for the call. NULL: the replica neither leads nor follows.
 *
 * When it stops leading, waiting appends get ERR_NOT_LEADER_OR_FOLLOWER. Then,
 * and when the leader epoch changes, the guest ends and waiters wake up. */
void replica_assign(struct replica *replica, const struct topic *topic);

/* Any loop. It is open and leads: only then may it serve all clients. */
bool replica_leads(const struct replica *replica);
/* Any loop. A mirror has stopped it before it took any append. */
bool replica_is_sealed(const struct replica *replica);
/* Any loop. It leads, or is an undamaged, in-sync and connected follower. */
bool replica_serves(const struct replica *replica);
/* Any loop. It leads, and all that its log held when it began to is committed.
 * Until then clients may have seen a higher watermark than it has (KIP-207).
 * This takes one round trip to the followers, but it does not happen while the
 * partition has too few in-sync replicas. */
bool replica_is_settled(const struct replica *replica);
/* Any loop. Whether it has crashed, and has yet to compare its log with another
 * eligible replica. As a leader it takes no write until then. */
bool replica_is_unconfirmed(const struct replica *replica);

/* Any loop, within a turn. Whether it leads in this epoch, and every replica
 * that could succeed it has cut the records that it lacks. Then no such record
 * can return with a later leader. This takes one round trip to the followers,
 * and needs enough in-sync replicas.
 *
 * If it gives false, ask again later: followers that do not answer now leave
 * the ISR after the lag, even if the partition is idle. */
bool replica_reconcile(struct replica *replica, int32_t leader_epoch);
/* Owner loop. Whether its ISR is large enough for acks=all. */
bool replica_has_enough(const struct replica *replica);

/* Any loop; only of a leader. Call it before reading the high watermark.
 * topic: its own. */
struct holdup replica_holdup(const struct replica *replica,
                             const struct topic *topic);
/* Any loop. A producer's batch was refused or has waited long, and the producer
 * will send it again. */
void replica_note_refusal(struct replica *replica, enum holdup_cause cause);
/* Any loop. A mirror has committed all that its source had so long ago. */
void replica_note_copied(struct replica *replica, int64_t age_ms);

/* Owner loop. It has other copies, and became writable within the last second:
 * a producer's earlier batches may just have been refused. */
bool replica_is_wary(const struct replica *replica);

/* What a floor above keeps with a replica, on its loop: the lane of a partition
 * whose records a plugin distributes (route/). closing: on the owner loop, when
 * the replica begins to close, stops leading or gets another leader epoch, with
 * the error for its appends. The replica has forgotten the guest by then. */
struct replica_guest {
    void (*closing)(struct replica_guest *guest, enum err err);
    /* Owner loop, before the markers are written: the client's transaction with
     * this serial has ended. epoch: that of the markers. The gate refuses its
     * batches from now on: those of a lower epoch with
     * ERR_INVALID_PRODUCER_EPOCH, others with ERR_INVALID_TXN_STATE. May be
     * NULL. */
    void (*gate_closed)(struct replica_guest *guest, int64_t client_id,
                        int64_t serial, int16_t epoch);
};

/* Owner loop, while it leads and has no guest. As long as the guest stays, only
 * appends with through_guest are taken: others get ERR_NOT_LEADER_OR_FOLLOWER,
 * and their clients retry. */
void replica_take_guest(struct replica *replica, struct replica_guest *guest);
/* Owner loop. NULL: there is none. */
struct replica_guest *replica_guest(const struct replica *replica);
/* Owner loop. The guest has as much in flight as it may hold. */
void replica_set_full(struct replica *replica, bool is_full);
/* Any loop. Then nobody reads on from a client that sends to it. */
bool replica_is_full(const struct replica *replica);
/* Owner loop. The guest has refused a producer for lack of memory. */
void replica_note_producer_wait(struct replica *replica);
/* Any loop. When that happened last, as env_now_ms(); 0: never. */
int64_t replica_producer_wait_ms(const struct replica *replica);
/* Any loop. The log's entries within limits.producer_memory; it may lag. */
uint32_t replica_producers_charged(const struct replica *replica);
/* Owner loop. What the log knows of its producers. */
const struct producer_state *replica_producers(const struct replica *replica);

/* How far the committed batches of one producer go. */
struct replica_sequence {
    int16_t epoch; /* -1: the producer is unknown */
    int32_t last_sequence;
    int64_t since_ms; /* see producer_state_complete_since_ms() */
};

/* Owner loop. The producer's last batch, once it is on disk and committed.
 * Errors: ERR_NOT_LEADER_OR_FOLLOWER, ERR_OFFSET_NOT_AVAILABLE (not yet). */
MUST_USE enum err replica_last_sequence(struct replica *replica,
                                        int64_t producer_id,
                                        struct replica_sequence *out);

/* One batch for the log. Caller's memory, in use until done. */
struct replica_append {
    struct replica *replica;
    uint8_t *batch; /* checked by wire/; borrowed, offsets are written in */
    uint32_t bytes;
    uint64_t client; /* clients take turns at the disk: see struct work */
    int16_t acks;    /* 0, 1, -1 (all) as in the Produce request */
    /* For the wait behind the write, in steps of a second, at least one. */
    int32_t timeout_ms;
    bool through_guest; /* comes from the replica's guest, or another one's */
    /* The first batch of its producer was refused a moment ago. */
    bool follows_refusal;
    bool is_in_order; /* the guest has checked the producer's sequence */
    /* A stored batch that is older than its producer's last five gets
     * ERR_DUPLICATE_SEQUENCE_NUMBER, once it has what acks asks for. */
    bool may_retry_late;
    bool on_disk; /* waits for the disk, also with flush = "async" */
    /* `batch` is any number of unchecked batches of a mirror, as for
     * log_mirror(). They need no gate. Both fields advance over them. */
    bool is_mirrored;
    /* A transactional batch needs one of these two (gate.h), and acks -1.
     * gate_request: a client's batch waits for its gate; borrowed.
     * serial, under the client's id: gate_admit() gave it, and that gate must
     * still be open. Under a lane id: the partition joins that transaction. */
    struct gate_request *gate_request;
    int64_t serial;
    /* On the owner loop: the batch is in the log, at base_offset, and waits for
     * the disk. done follows. NULL: nobody wants to know. */
    void (*written)(struct replica_append *append);
    void (*done)(struct replica_append *append); /* on the loop that asked */
    /* Out. */
    enum err err;
    int64_t base_offset;
    int64_t log_start_offset;
    int64_t copied_end; /* with is_mirrored: the offset behind the batches */
    bool is_duplicate;  /* it repeats an earlier batch, and was not written */

    struct call call; /* private from here on */
    struct log_append log_append;
    struct env_task task;
    struct waiter waiter;
    struct list node;
    int64_t deadline_ms;
    bool waits;
    bool is_late_retry;
};

/* Appends and waits for what acks asks for. Answers by mail.
 * Errors (in append->err): those of log_append() (ERR_DISK for
 * ERR_LIMIT and for a deleted folder), ERR_STOPPING, ERR_NOT_ENOUGH_REPLICAS
 * (nothing was written), ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND,
 * ERR_NOT_LEADER_OR_FOLLOWER (unless base_offset is -1 it was written, and the
 * next leader may have it), ERR_UNKNOWN_TOPIC_OR_PARTITION (deleted meanwhile),
 * ERR_REQUEST_TIMED_OUT (it was written, and may still get where it was to
 * get), ERR_POLICY_VIOLATION (is_mirrored does not fit the topic's state), and
 * those of gate_admit() and log_mirror(). */
void replica_append(struct replica_append *append);

/* Owner loop, before done: the batch is in the log and waits for the disk. Its
 * bytes are not needed any more. */
bool replica_append_is_written(const struct replica_append *append);

/* Raises the start of the log: records below offset are deleted. Caller's
 * memory, in use until done. */
struct replica_trim {
    struct replica *replica;
    int64_t offset;
    uint64_t client; /* see struct work; 0: it may wait for a second */
    /* Unless it is confirmed, the work that it deletes is a problem. */
    enum { TRIM_CONFIRMED, TRIM_BY_CLIENT, TRIM_BY_MIRROR } origin;
    void (*done)(struct replica_trim *trim); /* on the loop that asked */
    enum err err;                            /* out */
    int64_t start_offset; /* out: the lowest offset that is left */
    struct why why;
    struct call call; /* private from here on */
    struct list node;
    struct work work;
    int64_t deadline_ms;
};

/* Any loop. Answers by mail, when all in-sync replicas have stored the start.
 * Errors (in trim->err): those of log_store_start() and log_raise_start(),
 * ERR_STOPPING, ERR_UNKNOWN_TOPIC_OR_PARTITION, ERR_NOT_LEADER_OR_FOLLOWER,
 * ERR_REQUEST_TIMED_OUT (after 15 s). */
void replica_trim(struct replica_trim *trim);
/* The same for this copy alone, which need not lead. */
void replica_trim_copy(struct replica_trim *trim);

/* Any loop. Somebody who waits for the high watermark to move. Caller's memory,
 * in use until wake or replica_wait_cancel(). */
struct replica_waiter {
    void (*wake)(struct replica_waiter *waiter);
    struct replica *replica; /* private from here on */
    struct list node;
};

/* Wakes waiter once when the high watermark passes at_least - 1 or the replica
 * stops serving, on this loop; it may wake for less. False, and nothing queued,
 * when that is so already. */
MUST_USE bool replica_wait(struct replica *replica,
                           struct replica_waiter *waiter, int64_t at_least);
/* The same for the last stable offset. */
MUST_USE bool replica_wait_stable(struct replica *replica,
                                  struct replica_waiter *waiter,
                                  int64_t at_least);
/* The same for replica_is_settled(): false when it is settled or does not lead.
 * Ask again after waking up. */
MUST_USE bool replica_wait_settled(struct replica *replica,
                                   struct replica_waiter *waiter);
/* Any loop, within a turn. Wakes all waiters: a load from the store has ended.
 */
void replica_wake_readers(struct replica *replica);
/* A waiter that woke up already is accepted. */
void replica_wait_cancel(struct replica_waiter *waiter);

/* What a replica holds, and what it did in this run of the broker. Times are
 * milliseconds since 1970; -1: unknown, or never. */
struct replica_stats {
    int64_t log_start;
    int64_t local_start;
    int64_t tiered_end; /* -1: it is not tiered */
    int64_t tiered_bytes;
    int64_t high_watermark;
    int64_t last_stable_offset;
    int64_t bytes;        /* of its .log files */
    int64_t newest_at_ms; /* the timestamp of its newest record */
    int64_t last_read_at_ms;
    /* The log's end when it was opened, or when it last followed. Clients may
     * have read the records below it without this broker's knowledge. */
    int64_t opened_end;
    int64_t lowest_read; /* the lowest offset that a client was sent */
    int64_t markers_end; /* log_markers_end() */
};

/* Any loop, within one turn. Does not count as a read of the log. */
struct replica_stats replica_stats(const struct replica *replica);

/* Any loop. Whether its log lacks good batches for some offsets, and which. */
bool replica_is_damaged(const struct replica *replica);
/* The same, apart from the offsets behind which the other replicas begin. */
bool replica_needs_repair(const struct replica *replica);
void replica_damage(const struct replica *replica, struct damage_list *out);
/* Any loop. Its folder was found deleted while it was open. */
bool replica_has_lost_folder(const struct replica *replica);
/* Any loop, within a turn. A reader got bad bytes from this offset on: checks
 * the next batches on a disk thread, and notes their damage. */
void replica_verify(struct replica *replica, int64_t offset);
/* Any loop. The first offset for clients: the start of the log. If the only
 * replica lacks its oldest segments, it is the first offset that is left. */
int64_t replica_start_offset(const struct replica *replica);
/* Any loop. The first of these offsets that it has on its disk. */
int64_t replica_local_start(const struct replica *replica);

/* Any loop. */
struct log *replica_log(struct replica *replica);
int64_t replica_high_watermark(const struct replica *replica);
/* The high watermark, or the first offset of the oldest transaction whose
 * marker is not below it. Never below the start of the log. Read it before the
 * high watermark, to get a pair in which it is not the higher one. */
int64_t replica_last_stable_offset(const struct replica *replica);
/* Within a turn. `end` without the markers and aborted records right before it:
 * a consumer at this offset has read everything. It may read batch headers, but
 * a bounded number; behind a very long abort, the first results are too high.
 * end: the high watermark or the last stable offset. */
int64_t replica_records_end(struct replica *replica, int64_t end);
/* The same for the last stable offset at this wall time, or a little earlier.
 * Offsets from before it began to lead count for any time. */
int64_t replica_records_end_at(struct replica *replica, int64_t at_ms);
/* The last stable offset when it began to lead. */
int64_t replica_led_from(const struct replica *replica);
/* Of a leader. The records below this offset have expired, but some stay for a
 * queue or a pipeline; 0: retention waits for no reader. */
int64_t replica_held_end(const struct replica *replica);
/* Whether it has refused its last append, since such records fill a disk. */
bool replica_holds_producers(const struct replica *replica);
/* The size of its .log files. */
uint64_t replica_bytes(const struct replica *replica);
int32_t replica_leader_epoch(const struct replica *replica);
struct loop *replica_loop(const struct replica *replica);
/* What clients have sent and fetched since the log was opened. */
struct replica_traffic {
    uint64_t records_in;
    uint64_t bytes_in;
    uint64_t records_out; /* by their offsets: compaction leaves fewer */
    uint64_t bytes_out;
};

/* Any loop. */
struct replica_traffic replica_traffic(const struct replica *replica);
/* Any loop. Offsets a second that it has lately appended as the leader. They
 * include markers, as lag and committed offsets do. */
double replica_rate(const struct replica *replica, int64_t now_ms);
/* The same within the last span_ms. -1: that is too short, or it has only just
 * begun to lead. */
double replica_rate_within(const struct replica *replica, int64_t now_ms,
                           int64_t span_ms);
/* Any loop: a client of this loop is sent this range, which it has asked for
 * from offset on. */
void replica_note_fetch(struct replica *replica, int64_t offset,
                        const struct log_range *range);
/* Any loop. False from the moment replica_close() was called. */
bool replica_is_open(const struct replica *replica);

#endif
