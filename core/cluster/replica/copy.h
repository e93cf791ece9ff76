/* copy.h - a replica as one of several copies, for the files that connect them:
 *
 *   replication.c  the node's and each loop's part: start, stop, the tick
 *   copy.c         passes a replica's events on to the files below
 *   feeder.c       the leader's end of a link: sends updates
 *   feed.c         one session there: reads the log, minds the traffic limit
 *   isr.c          asks the controller for other in-sync replicas
 *   start_offset.c asks it for a higher start offset
 *   fetcher.c      the follower's end of a link: sends reports
 *   follower.c     carries out an update on the follower's log
 *
 * A link joins the two loops that own the replicas, so nothing here crosses
 * threads. The follower keeps one call, the poll, waiting at the leader. All
 * work is found through lists of what has changed: idle partitions cost
 * nothing. */
#ifndef REPLICA_COPY_H
#define REPLICA_COPY_H

#include "base/map.h"
#include "base/trace.h"
#include "cluster/replica/load_core.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/replication.h"
#include "cluster/replica/throttle.h"
#include "cluster/rpc/mesh.h"

/* Kinds of MESH_FETCH; each carries a CopyRequest. */
enum {
    COPY_HELLO,  /* a call: opens the channel, without any session */
    COPY_POLL,   /* a call: answered with a CopyReply once there are updates */
    COPY_REPORT, /* a message, while a poll waits */
};

enum {
    COPY_VERSION = 0,
    COPY_TICK_MS = 100,
    COPY_ITEMS_MAX = 1024, /* reports or updates in one message */
    COPY_BATCH_BYTES_MAX = MESH_BODY_BYTES_MAX - (8 << 20),
    COPY_NAME_BYTES = TOPIC_NAME_BYTES_MAX + 16,
};

/* The copies that one loop owns. */
struct copies {
    struct replication *replication;
    struct controller *controller;
    struct mesh *mesh;
    struct env *env;
    struct map by_partition;
    struct list fetchers;
    struct list feeders;
    struct list silences; /* of followers; see feeders_note_wait() */
    struct list watched;  /* copy.watched: leaders that need the tick */
    struct list asking;   /* copy.asking: leaders that want another ISR */
    struct list raising;  /* copy.raising: leaders with a start to propose */
    struct list cutting;  /* copy.due: followers that must cut or import */
    struct list short_of_isr; /* leaders with a follower outside the ISR */
    struct env_timer review;
    struct env_task send;
    struct env_timer tick;
    int64_t tick_due_ms;
    int64_t ticked_ms; /* the sum of all ticks */
    struct load_core load;
    struct env_timer cut;
    struct controller_change change; /* of ISRs */
    struct env_timer change_pause;
    struct controller_change raise; /* of starts */
    struct env_timer raise_pause;
    int64_t raise_at_ms; /* the next one waits until then */
    struct trace_gate warnings;
    struct throttle_senders throttle_senders;
    struct call stop;
    int64_t last_session;
    bool is_ticking;
    bool is_changing;
    bool is_raising;
    bool is_gathering; /* change_pause runs */
    bool is_stopping;
};

struct replication {
    struct replication_options options;
    struct throttle_clocks throttle_clocks;
    struct env_fence fence;
    unsigned stopped_count;
    void (*closed)(void *arg);
    void *closed_arg;
    struct copies loops[];
};

/* Lives as long as its replica. */
struct copy {
    struct replica *replica;
    struct copies *copies;
    struct replica_trim *trim; /* under way; NULL: none */
    bool has_failed_trim;      /* until retention runs again */
    /* As a leader: */
    struct list feeds;
    struct list watched;
    struct list asking;
    struct list raising;
    int64_t proposed_start;
    struct list short_of_isr;
    int64_t loaded_offset;   /* a reader thread has read the batch there, ... */
    int64_t loaded_until_ms; /* ... which counts as cached until then */
    /* As a follower: */
    struct fetcher *fetcher; /* NULL: it does not follow */
    struct list member;      /* of the fetcher */
    struct list due;         /* in a queue of the fetcher, or in `cutting` */
    struct replica_step cut;
    struct follower_keep *keep; /* saves records before it; NULL: not begun */
    char *producers;            /* the state for a STEP_IMPORT; mem_ */
    size_t producers_bytes;
    bool awaits_log;   /* its change of the log runs, and was not called off */
    bool has_loaded;   /* the records to keep are in the page cache */
    int64_t old_end;   /* of the log, before the cut */
    bool is_repairing; /* that cut is queued, and removes damage */
    bool got_damage; /* from the leader, which is told with the next session */
    enum err told_err; /* the last one that was logged */
};

/* replication.c */
/* Runs the fetchers, feeders and isr_send() at the end of this turn. */
void replication_send_soon(struct copies *copies);
/* Calls copy_tick() once, within COPY_TICK_MS. */
void replication_watch(struct copies *copies, struct copy *copy);
/* Ends the stop of this loop, unless a command is still in flight. */
static inline void replication_end_stop_maybe(struct copies *copies)
{
    if (!copies->is_changing && !copies->is_raising) {
        call_return(&copies->stop);
    }
}

/* copy.c */
/* After replica_core_assign(), which gave is_new. Creates replica->copy when it
 * is first needed. */
void copy_assign(struct replica *replica,
                 const struct topic_partition *partition, bool is_new);
/* The log or the core has changed. */
void copy_changed(struct copy *copy, const struct replica_ends *ends);
void copy_tick(struct copy *copy);
void copy_close(struct copy *copy);
/* NULL: this loop has none. */
struct copy *copy_find(struct copies *copies, struct uuid topic_id,
                       int32_t partition);
/* From the image, for this turn. NULL: a deleted topic, or a journal. */
const struct topic *copy_topic(const struct copy *copy);
/* False below feature level 8: see follower_refetch(). */
bool copy_repairs_in_place(const struct copy *copy);
/* "orders-3", for messages. */
const char *copy_name(const struct copy *copy, char text[COPY_NAME_BYTES]);
/* Logs that copying failed, unless err is the same as last time. */
void copy_warn(struct copy *copy, const char *action, int32_t node,
               enum err err);

/* feeder.c */
void feeder_take_call(struct copies *copies, struct mesh_request *request);
void feeder_take_message(struct copies *copies, int32_t from, struct str body);
/* Whether the follower has lately synced records of any partition that this
 * loop leads. */
bool feeders_see_progress(const struct copies *copies, int32_t follower);
/* In a tick: a partition waits for the follower. Gives whether the partitions
 * of this loop have waited for it for the lag, without a message from it. */
bool feeders_note_wait(struct copies *copies, int32_t follower);
void feeders_send(struct copies *copies);
void feeders_close(struct copies *copies);

/* feed.c */
/* Queues the updates that the leader owes, and ends feeds without a session. */
void feeds_offer(struct copy *copy, const struct replica_ends *ends,
                 bool is_tick);
/* Ends all feeds of the copy; their followers are told. */
void feeds_end(struct copy *copy);
/* Tells the follower to begin a new session, whichever one it believes in. */
void feeds_renew(struct copy *copy, int32_t follower);

/* isr.c */
/* Sets is_eligible and is_spared of the leader's followers. */
void isr_check_brokers(struct copy *copy);
void isr_send(struct copies *copies);
/* After a leader's ISR was assigned: reviews it until it is complete. */
void isr_review_watch(struct copy *copy);
void isr_review_run(struct env_timer *timer);

/* start_offset.c */
/* Queues or withdraws a leader's proposal. */
void start_offset_review(struct copy *copy, const struct replica_ends *ends);
/* Sends the next proposals without the usual pause. */
void start_offset_hurry(struct copies *copies);

/* fetcher.c */
/* Begins to follow core.leader. */
void fetcher_join(struct copy *copy);
/* A copy that does not follow is accepted. */
void fetcher_leave(struct copy *copy);
/* Queues a report, which begins a session if there is none. */
void fetcher_queue(struct copy *copy);
/* Ends the session, and begins another one after a pause. */
void fetcher_retry(struct copy *copy);
/* Its share of the disk threads, for log_sync_for(). */
uint64_t fetcher_sync_client(const struct fetcher *fetcher);
void fetchers_send(struct copies *copies);
void fetchers_close(struct copies *copies);

/* follower.c */
/* Gives whether the update's session goes on. */
bool follower_take(struct copy *copy, const struct copy_reply_update *update);
/* Below feature level 8, brokers cannot ask each other for a damaged range.
 * Then this cuts a damaged log, to fetch it again, if enough others are in
 * sync.
 */
void follower_refetch(struct copy *copy,
                      const struct topic_partition *partition);
void follower_cut_next(struct env_timer *timer);

/* follower_keep.c */
/* Saves the next piece; clears copy->cut.keeps when all is written.
 * Errors: ERR_FULL, ERR_LIMIT, ERR_DAMAGED, ERR_DISK; the file is removed. */
MUST_USE enum err follower_keep_step(struct copy *copy);
/* The cut is off: cancels the change of the log, removes an unfinished file. */
void follower_keep_abandon(struct copy *copy);

#endif
