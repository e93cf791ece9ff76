/* tier_private.h - struct tier, for the files of this folder. */
#ifndef TIER_TIER_PRIVATE_H
#define TIER_TIER_PRIVATE_H

#include "base/trace.h"
#include "cluster/tier/cache_core.h"
#include "cluster/tier/object_core.h"
#include "cluster/tier/tier_log.h"
#include "cluster/tier/tier_store.h"
#include "cluster/tier/goal_core.h"
#include "storage/log/log_tier.h"

#include <pthread.h>

struct tier_key {
    struct uuid topic_id;
    int32_t partition;
};

struct tier_log {
    struct log_tier calls;
    struct tier *tier;
    struct log *log;
    struct tier_key key;
    struct tier_goal sent_goal; /* the last one that was sent */
    _Atomic bool is_closing;
    pthread_mutex_t lock; /* guards objects */
    const struct tier_partition *objects;
};

/* ---- the cache ---- */

struct tier_cache {
    pthread_mutex_t lock; /* guards all but the last two fields */
    struct cache trailers;
    struct cache blocks;
    struct map objects; /* struct cached_object */
    struct list waits;  /* struct log_tier_wait */
    struct owner own;   /* a copy for the loads */
    bool is_ticking;    /* the timer runs, or the mail is on its way */
    _Atomic uint64_t arrivals;
    struct mail start_ticking;
    struct env_timer tick;
};

/* A trailer or a block. Its thread writes the result, which counts once the
 * entry has left CACHE_LOADING. */
struct cached_part {
    struct cache_entry entry;
    struct cached_object *object;
    struct store_job job;
    struct owner own;
    enum err err; /* ERR_DAMAGED, or ERR_DISK */
    int64_t failed_ms;
    struct store_failure failure;
};

struct cached_object {
    struct cached_part part;
    struct tier *tier;
    const struct tier_object *row;
    struct trailer trailer;
    struct cached_block **blocks; /* by number; each pins `part` */
    int64_t wanted_offset; /* its block is loaded right after; -1: none */
    bool is_lost;          /* as of the last read */
};

struct cached_block {
    struct cached_part part;
    uint32_t number;
    struct file file; /* a memfd; closing it only unpins the block */
    struct block_batches batches;
};

/* ---- a leader's subtasks ---- */

enum subtask_kind { SUBTASK_UPLOAD, SUBTASK_FREE, SUBTASK_KINDS };

/* One kind of work for a partition. It runs in steps on the control loop. */
struct subtask {
    struct tier_task *task;
    enum subtask_kind kind;
    enum { SUBTASK_IDLE, SUBTASK_QUEUED, SUBTASK_RUNNING } state;
    struct list node; /* in a queue, or in tier->sending or ->sent */
    void (*next)(struct subtask *subtask); /* after a pause or a command */
    struct env_timer timer;
    int64_t pause_ms;
    int32_t leader_epoch; /* in which it has started */
    enum command_type command;
    int64_t offset;             /* of its raise_local */
    struct tier_upload *upload; /* NULL: none */
    struct tier_check *check;   /* the same */
};

/* A partition that this broker leads, until its goal is met. */
struct tier_task {
    struct tier *tier;
    struct tier_key key;
    struct tier_goal goal;
    struct subtask subtasks[SUBTASK_KINDS];
};

struct tier_trouble {
    struct store_failure failure;
    int64_t at_ms; /* 0: there is none */
};

struct tier {
    struct tier_options options;
    struct tier_replicas replicas;
    struct env *env;
    struct loop *loop;
    struct store *store; /* NULL: there is none, and no pools */
    struct store_pool *readers;
    struct store_pool *writers;
    struct controller_watch watch;
    _Atomic bool is_stopped;
    bool is_started;
    struct trace_gate warnings;

    enum tier_standing standing;
    int64_t standing_since_ms;
    struct store_failure standing_failure;
    struct tier_trouble troubles[TIER_OPERATIONS];
    struct {
        _Atomic uint64_t requests;
        _Atomic uint64_t failures;
        _Atomic uint64_t bytes;
    } counts[TIER_OPERATIONS];
    struct tier_finding *findings;
    uint32_t findings_count;

    struct tier_cache cache;
    struct owner_check *owner_check;
    struct sweep *sweep;
    struct saver *saver;
    struct claim *claim; /* NULL: none runs */

    struct map tasks;
    struct list queues[SUBTASK_KINDS];
    int32_t running_counts[SUBTASK_KINDS];
    struct list sending; /* subtasks with a command to send */
    struct list sent;    /* those in `change` */
    struct controller_change change;
    struct env_task drive;
};

static inline const struct state *tier_state(const struct tier *tier)
{
    return controller_state(tier->options.controller);
}

/* tier.c */
/* What `owner` should say. */
struct owner tier_own(const struct tier *tier);
/* Any thread. Counts a request, and returns err. */
enum err tier_count(struct tier *tier, enum tier_operation operation,
                    enum err err, uint64_t bytes);
/* Any thread. tier_check_owner(), counted. */
enum tier_standing tier_ask_owner(struct tier *tier,
                                  struct store_client *client,
                                  const struct owner *own,
                                  struct store_failure *failure);
/* Notes how a job has ended. failure: NULL after a success. */
void tier_note_result(struct tier *tier, enum tier_operation operation,
                      const struct store_failure *failure);
/* Doubles *pause_ms within 0.1 to 10 s, and returns it with jitter. */
int64_t tier_back_off(struct tier *tier, int64_t *pause_ms);

/* tier_damage.c. part: the number of a block, or TIER_TRAILER. */
enum { TIER_TRAILER = -1 };
void tier_note_damage(struct tier *tier, const struct tier_object *object,
                      int64_t part, const struct store_failure *failure);
void tier_clear_damage(struct tier *tier, const struct tier_object *object,
                       int64_t part);
/* Sets *part only if the object is noted as damaged. */
bool tier_has_damage(const struct tier *tier, const struct tier_object *object,
                     int64_t *part);
void tier_free_damage(struct tier *tier);

/* tier_owner.c */
struct owner_check *owner_check_open(struct tier *tier);
/* Reads `owner` now, or after the read that is under way. */
void owner_check_soon(struct owner_check *check);

/* tier_sweep.c */
struct sweep *sweep_open(struct tier *tier);
/* Looks for objects to delete, unless it is at work. */
void sweep_soon(struct sweep *sweep);
void sweep_free(struct sweep *sweep);

/* tier_saver.c */
struct saver *saver_open(struct tier *tier);
/* Why the last copy of meta.db has failed; NULL: it has not. */
const struct store_failure *saver_failure(const struct saver *saver);

/* tier_claim.c. claim: NULL is accepted. */
void claim_free(struct claim *claim);

/* tier_cache.c; any thread, under the cache's lock. */
void tier_cache_lock(struct tier *tier);
void tier_cache_unlock(struct tier *tier);
/* Finds the entry, or begins its load. NULL: the cache does not admit it. */
struct cached_object *tier_cache_object(struct tier *tier,
                                        const struct tier_object *row,
                                        bool is_ahead);
struct cached_block *tier_cache_block(struct cached_object *object,
                                      uint32_t number, bool is_ahead);
void tier_cache_touch(struct cached_block *block, bool is_finished);
/* Without the lock. */
bool tier_cache_wait(struct tier *tier, struct log_tier_wait *wait);
void tier_cache_init(struct tier *tier);
/* Control loop. Wakes the jobs that wait for this partition; NULL: all. */
void tier_cache_wake(struct tier *tier, const struct tier_key *key);
void tier_cache_fini(struct tier *tier);

/* tier_load.c */
/* The run() of their jobs. */
void tier_load_trailer(struct store_job *job, struct store_client *client);
void tier_load_block(struct store_job *job, struct store_client *client);

/* tier_read.c */
/* Any thread. The read() of struct log_tier. */
enum err tier_read(struct tier *tier, const struct tier_partition *objects,
                   struct log_tier_read *read);

/* tier_task.c */
void tier_tasks_init(struct tier *tier);
void tier_tasks_take(struct tier *tier, struct tier_key key,
                     const struct tier_goal *goal);
/* Looks again at all partitions with an open goal. */
void tier_tasks_review(struct tier *tier);
void tier_tasks_fini(struct tier *tier);
/* NULL: this broker no longer leads the tiered partition in the subtask's
 * epoch.
 */
const struct topic *subtask_topic(const struct subtask *subtask);
/* NULL: the same, or the replica is not open. */
struct log *subtask_log(const struct subtask *subtask);
/* Calls next after a pause that grows with each failure. */
void subtask_pause(struct subtask *subtask,
                   void (*next)(struct subtask *subtask));
/* Lets the next partition run. After a failure, this one pauses first. */
void subtask_end(struct subtask *subtask, bool has_succeeded);

/* tier_command.c */
/* Calls next once the command has ended. Only the state tells the outcome. */
void subtask_send(struct subtask *subtask, enum command_type type,
                  void (*next)(struct subtask *subtask));
void tier_commands_send(struct tier *tier);

/* tier_upload.c */
void upload_start(struct subtask *subtask);
/* Uploads a stored object again, and ends the subtask. */
void upload_again(struct subtask *subtask, const struct tier_object *stored,
                  const struct store_failure *found);
const struct object_draft *upload_draft(const struct tier_upload *upload);
void upload_free(struct tier_upload *upload);

/* tier_local.c */
void local_free_start(struct subtask *subtask);
void local_check_free(struct tier_check *check);

#endif
