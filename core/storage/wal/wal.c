/* wal.c - one loop's logs in the group commit and in checkpoints.
 *
 * Happy path:
 * 1. wal_add() copies a record to the queue.
 * 2. At the end of the turn, or when the running job ends, a job submits the
 *    queue to the writer, and waits for its sync. Its logs hear synced().
 * 3. When the writer has begun a new file, the logs of the old one sync their
 *    segments, a few at a time. Then a job of the last loop discards that file.
 *
 * If a write lacks space or descriptors, its logs and all that are queued sync
 * directly, and a checkpoint removes the file. Any other failure ends the
 * process, and the files stay.
 *
 * Invariants:
 * 1. Records reach the files in the order of the calls, and none is left out
 *    before another record of the same log, unless that log was refused().
 * 2. A log is in `current` or in a list of the checkpoint for as long as a file
 *    on disk may have appends of it that are not obsolete.
 * 3. The loop has records in at most one write at a time. */
#include "storage/wal/wal.h"

#include "base/mem.h"
#include "base/must.h"
#include "io/loop/sync_pace_core.h"
#include "storage/wal/wal_writer.h"
#include <stdatomic.h>

enum {
    /* Logs that sync for a checkpoint at one time. */
    WAL_CHECKPOINT_WIDTH = 4,
    WAL_CHECKPOINT_SHARED_WIDTH = 1024, /* if they share barriers */
    WAL_SMALL_SYNC_BYTES = 256 << 10,
    WAL_RETRY_MS = 200,
    WAL_POINTS_MS = 50, /* points without batches wait so long for a sync */
    /* A flipped bit must not bring obsolete records back. */
    WAL_FORGET_COPIES = 2,
};

struct wal_job {
    struct work work;
    bool discards;
    enum err discard_err;
};

enum wal_checkpoint {
    CHECKPOINT_NONE,
    CHECKPOINT_SYNCING,    /* this loop's logs */
    CHECKPOINT_WAITING,    /* for another loop */
    CHECKPOINT_DISCARDING, /* this loop was the last */
};

struct wal {
    struct wal_options options;
    struct env *env;
    struct wal_loop loop;
    struct wal_writer_state state; /* as last polled */
    struct wal_buffer queue;
    struct wal_job job;
    struct env_task task;
    struct env_timer timer;  /* looks whether a checkpoint is due */
    struct env_timer retry;  /* of a discard */
    struct env_timer points; /* fires after WAL_POINTS_MS */
    struct list queued;      /* wal_member.queued */
    struct list syncing;     /* wal_member.syncing */
    struct list current;     /* wal_member.current */
    struct list unasked;     /* wal_member.previous: not asked to sync yet */
    struct list asked;       /* wal_member.previous: syncing, or synced */
    struct barrier *barrier; /* may be NULL */
    uint32_t checkpoint_width;
    uint32_t checkpointing_count;
    enum wal_checkpoint checkpoint;
    bool is_busy;
    bool is_timer_set;
    bool is_queue_due;
    bool delays_discard;
    bool is_broken;
    void (*closed)(void *arg);
    void *closed_arg;
};

/* ---- members ---- */

void wal_member_init(struct wal_member *member)
{
    list_init(&member->queued);
    list_init(&member->syncing);
    list_init(&member->current);
    list_init(&member->previous);
}

bool wal_holds(const struct wal_member *member)
{
    return !list_is_empty(&member->current) ||
           !list_is_empty(&member->previous);
}

void wal_checkpointed(struct wal_member *member)
{
    if (member->is_checkpointing) {
        member->is_checkpointing = false;
        member->wal->checkpointing_count--;
        env_soon(member->wal->env, &member->wal->task);
    }
}

void wal_segment_synced(struct wal_member *member)
{
    if (member->is_unsynced) {
        wal_writer_track(&member->wal->loop, member, false);
    }
}

static void wal_leave_current(struct wal_member *member)
{
    if (!list_is_empty(&member->current)) {
        list_remove(&member->current);
        member->wal->loop.totals->logs--;
    }
}

void wal_member_abandon(struct wal_member *member)
{
    wal_segment_synced(member);
    wal_leave_current(member);
    list_remove(&member->queued);
    list_remove(&member->syncing);
    list_remove(&member->previous);
    member->queued_bytes = 0;
    member->has_appends = false;
}

static void wal_release(struct wal_member *member)
{
    wal_checkpointed(member);
    wal_member_abandon(member);
    member->calls->released(member);
}

/* Drops the queue, and tells all logs that wait for a sync. */
static void wal_refuse_all(struct wal *wal)
{
    struct list *node;

    wal->loop.totals->queue_bytes -= wal->queue.count;
    wal->queue.count = 0;
    while ((node = list_pop(&wal->syncing)) != NULL) {
        struct wal_member *member =
            container_of(node, struct wal_member, syncing);

        member->calls->refused(member);
    }
    while ((node = list_pop(&wal->queued)) != NULL) {
        struct wal_member *member =
            container_of(node, struct wal_member, queued);

        member->queued_bytes = 0;
        member->calls->refused(member);
    }
}

/* The first log that is held; NULL: none is. */
static struct wal_member *wal_first_held(struct wal *wal)
{
    struct list *old =
        list_is_empty(&wal->unasked) ? &wal->asked : &wal->unasked;

    if (!list_is_empty(&wal->current)) {
        return container_of(wal->current.next, struct wal_member, current);
    }
    return list_is_empty(old)
               ? NULL
               : container_of(old->next, struct wal_member, previous);
}

static void wal_release_all(struct wal *wal)
{
    struct wal_member *member;

    wal_refuse_all(wal);
    while ((member = wal_first_held(wal)) != NULL) {
        wal_release(member);
    }
}

void wal_fail(struct wal *wal, const struct why *why)
{
    if (!wal->is_broken) {
        wal->is_broken = true;
        wal_writer_fail(&wal->loop, why);
        wal->options.failed(wal->options.arg, why);
        env_soon(wal->env, &wal->task);
    }
}

void wal_count_direct(struct wal *wal, int change)
{
    wal->loop.totals->direct_syncs += change;
}

/* ---- the queue ---- */

bool wal_is_allowed(const struct wal *wal)
{
    return wal->options.is_allowed == NULL ||
           atomic_load_explicit(wal->options.is_allowed, memory_order_relaxed);
}

bool wal_takes(struct wal_member *member, size_t bytes)
{
    struct wal *wal = member->wal;
    const struct wal_totals *totals = wal->loop.totals;
    struct wal_offer offer = {.log_bytes = member->queued_bytes + bytes,
                              .queue_bytes = totals->queue_bytes + bytes,
                              .overlaps = totals->direct_syncs,
                              .now_ms = env_now_ms(wal->env)};

    return !wal->is_broken && member->name.len <= WAL_NAME_BYTES_MAX &&
           wal_is_allowed(wal) && wal_writer_takes(&wal->loop, &offer);
}

/* Queues the head of a record. Returns the place for its batches. */
static uint8_t *wal_queue(struct wal_member *member, struct wal_record *record)
{
    struct wal *wal = member->wal;
    uint8_t *into;
    size_t head;

    record->name = member->name;
    record->topic_id = member->topic_id;
    head = wal_record_head_bytes(record);
    into = wal_buffer_grow(&wal->queue, head + record->batches.len);
    wal->loop.totals->queue_bytes += head + record->batches.len;
    wal_record_encode(record, into);
    if (record->kind == WAL_FORGET || record->batches.len > 0) {
        wal->is_queue_due = true;
    } else if (list_is_empty(&wal->queued)) {
        env_timer_set(wal->env, &wal->points, WAL_POINTS_MS);
    }
    if (list_is_empty(&member->queued)) {
        list_push(&wal->queued, &member->queued);
    }
    if (list_is_empty(&member->current)) {
        list_push(&wal->current, &member->current);
        wal->loop.totals->logs++;
    }
    env_soon(wal->env, &wal->task);
    return into + head;
}

void wal_add(struct wal_member *member, const struct wal_point *point,
             const struct iovec *parts, int count)
{
    struct wal_record record = {.kind = WAL_APPEND, .point = *point};
    uint8_t *into;

    for (int i = 0; i < count; i++) {
        record.batches.len += parts[i].iov_len;
    }
    into = wal_queue(member, &record);
    for (int i = 0; i < count; i++) {
        memcpy(into, parts[i].iov_base, parts[i].iov_len);
        into += parts[i].iov_len;
    }
    member->queued_bytes += record.batches.len;
    member->has_appends = true;
    if (count > 0 && !member->is_unsynced) {
        wal_writer_track(&member->wal->loop, member, true);
    }
    counter_add(&member->wal->loop.counts.appends, (uint64_t)count);
}

static void wal_queue_forget(struct wal_member *member)
{
    for (int i = 0; i < WAL_FORGET_COPIES; i++) {
        (void)wal_queue(member, &(struct wal_record){.kind = WAL_FORGET});
    }
    member->has_appends = false;
    wal_segment_synced(member);
    wal_checkpointed(member);
}

void wal_forget(struct wal_member *member)
{
    if (member->has_appends) {
        wal_queue_forget(member);
    }
}

/* Stores the records in flight, and then the queue. Blocks. */
static enum err wal_write_now(struct wal *wal)
{
    enum err err;

    wal_writer_sync(&wal->loop);
    err = wal_writer_result(&wal->loop);
    if (err) {
        return err;
    }
    (void)wal_writer_submit(&wal->loop, &wal->queue, false);
    wal_writer_sync(&wal->loop);
    return wal_writer_result(&wal->loop);
}

enum err wal_forget_now(struct wal_member *member, struct why *why)
{
    struct wal *wal = member->wal;
    enum err err;

    if (wal == NULL) {
        return ERR_NONE;
    }
    /* A failure releases all logs, but their records stay. */
    if (wal->is_broken) {
        return why_set(why, ERR_DISK, "the write-ahead log has failed");
    }
    if (!wal_holds(member)) {
        return ERR_NONE;
    }
    wal_queue_forget(member);
    wal_member_abandon(member);
    if (wal_write_now(wal) == ERR_NONE) {
        return ERR_NONE;
    }
    wal_writer_pause(&wal->loop);
    err = wal_writer_discard_all(&wal->loop, why);
    if (err) {
        wal_fail(wal, why);
    } else {
        wal_release_all(wal);
    }
    return err;
}

/* ---- checkpoints ---- */

/* Logs that wait for a sync stay in `current`, because their records may go to
 * the new file. */
static void wal_begin_checkpoint(struct wal *wal)
{
    list_each_safe(node, &wal->current)
    {
        struct wal_member *member =
            container_of(node, struct wal_member, current);

        list_push(&wal->unasked, &member->previous);
        if (list_is_empty(&member->queued) && list_is_empty(&member->syncing)) {
            wal_leave_current(member);
        }
    }
    wal->checkpoint_width = barrier_serves(wal->barrier, wal->state.logs / 2)
                                ? WAL_CHECKPOINT_SHARED_WIDTH
                                : WAL_CHECKPOINT_WIDTH;
    wal->checkpoint = CHECKPOINT_SYNCING;
}

static void wal_ask_members(struct wal *wal)
{
    struct list *node;

    while (wal->checkpointing_count < wal->checkpoint_width &&
           (node = list_pop(&wal->unasked)) != NULL) {
        struct wal_member *member =
            container_of(node, struct wal_member, previous);

        list_push(&wal->asked, node);
        if (member->has_appends) {
            member->is_checkpointing = true;
            wal->checkpointing_count++;
            member->calls->checkpoint(member);
        }
    }
    if (wal->checkpointing_count == 0) {
        wal->checkpoint = wal_writer_checkpointed(&wal->loop)
                              ? CHECKPOINT_DISCARDING
                              : CHECKPOINT_WAITING;
    }
}

static void wal_end_checkpoint(struct wal *wal)
{
    struct list *node;

    wal->checkpoint = CHECKPOINT_NONE;
    while ((node = list_pop(&wal->asked)) != NULL) {
        struct wal_member *member =
            container_of(node, struct wal_member, previous);

        if (!wal_holds(member)) {
            wal_release(member);
        }
    }
}

static enum wal_wish wal_wish(const struct wal *wal)
{
    if (wal->closed != NULL) {
        return WAL_WISH_CLOSE;
    }
    /* No checkpoint releases a queued log, and each one delays its write. */
    return list_is_empty(&wal->current) || !list_is_empty(&wal->queued)
               ? WAL_WISH_NONE
               : WAL_WISH_RELEASE;
}

/* Follows the writer's checkpoints, and its failure. */
static void wal_poll(struct wal *wal)
{
    struct wal_writer_state old = wal->state;

    wal->state = wal_writer_poll(&wal->loop, wal_wish(wal));
    if (wal->state.failure != NULL) {
        wal_fail(wal, wal->state.failure);
        return;
    }
    if (wal->state.ended > old.ended) {
        wal_end_checkpoint(wal);
    }
    if (wal->state.begun > old.begun) {
        wal_begin_checkpoint(wal);
    }
}

static void wal_timer_fire(struct env_timer *timer)
{
    struct wal *wal = container_of(timer, struct wal, timer);

    wal->is_timer_set = false;
    env_soon(wal->env, &wal->task);
}

static void wal_retry_fire(struct env_timer *timer)
{
    struct wal *wal = container_of(timer, struct wal, retry);

    wal->delays_discard = false;
    env_soon(wal->env, &wal->task);
}

/* ---- the job ---- */

static void wal_points_fire(struct env_timer *timer)
{
    struct wal *wal = container_of(timer, struct wal, points);

    wal->is_queue_due = !list_is_empty(&wal->queued);
    env_soon(wal->env, &wal->task);
}

/* On a disk thread. */
static void wal_job_run(struct work *work)
{
    struct wal *wal = container_of(work, struct wal, job.work);
    struct wal_job *job = &wal->job;

    job->discard_err = ERR_NONE;
    if (job->discards) {
        job->discard_err = wal_writer_discard(&wal->loop);
    } else {
        wal_writer_sync(&wal->loop);
    }
}

static void wal_tell_synced(struct wal *wal)
{
    struct list *node;

    while ((node = list_pop(&wal->syncing)) != NULL) {
        struct wal_member *member =
            container_of(node, struct wal_member, syncing);

        if (member->has_appends || !list_is_empty(&member->queued)) {
            member->calls->synced(member);
        } else {
            wal_release(member);
        }
    }
}

static void wal_job_done(struct work *work)
{
    struct wal *wal = container_of(work, struct wal, job.work);
    enum err err = wal_writer_result(&wal->loop);

    wal->is_busy = false;
    env_soon(wal->env, &wal->task);
    wal_poll(wal); /* first, because the write may have gone to a new file */
    if (wal->is_broken) {
        return;
    }
    if (err) {
        wal_writer_pause(&wal->loop);
        wal_refuse_all(wal);
    }
    wal_tell_synced(wal);
    if (wal->job.discard_err) {
        wal->delays_discard = true;
        env_timer_set(wal->env, &wal->retry, WAL_RETRY_MS);
    }
}

static void wal_submit(struct wal *wal, bool is_in_flight)
{
    struct list *node;

    if (!wal_writer_submit(&wal->loop, &wal->queue, is_in_flight)) {
        return;
    }
    wal->is_queue_due = false;
    while ((node = list_pop(&wal->queued)) != NULL) {
        struct wal_member *member =
            container_of(node, struct wal_member, queued);

        member->queued_bytes = 0;
        list_remove(&member->syncing);
        list_push(&wal->syncing, &member->syncing);
        member->calls->syncing(member);
    }
}

/* The job takes the queue as late as it can. */
static void wal_job_begin(struct work *work)
{
    struct wal *wal = container_of(work, struct wal, job.work);

    if (!wal->job.discards) {
        wal_submit(wal, false);
    }
}

static void wal_job_start(struct wal *wal, bool discards)
{
    wal->job.discards = discards;
    /* A loop cannot judge the disk by its own jobs: they end at once if another
     * loop's job has written their records. */
    wal->job.work.is_small_sync =
        !discards && wal->state.write_us < SYNC_PACE_QUICK_US &&
        wal->loop.totals->queue_bytes <= WAL_SMALL_SYNC_BYTES;
    wal->is_busy = true;
    env_work(wal->env, &wal->job.work);
}

/* ---- the next step ---- */

static void wal_free(struct wal *wal)
{
    barrier_close(wal->barrier);
    wal_buffer_free(&wal->queue);
    mem_free(wal);
}

void wal_abandon(struct wal *wal)
{
    (void)wal_writer_detach(&wal->loop, true);
    wal_free(wal);
}

static void wal_finish_close(struct wal *wal)
{
    void (*closed)(void *arg) = wal->closed;
    void *arg = wal->closed_arg;

    env_timer_stop(wal->env, &wal->timer);
    env_timer_stop(wal->env, &wal->retry);
    env_timer_stop(wal->env, &wal->points);
    wal_free(wal);
    closed(arg);
}

/* No job runs and none is due. */
static void wal_rest(struct wal *wal)
{
    bool is_unused = !wal->state.has_files && list_is_empty(&wal->current) &&
                     wal->checkpoint == CHECKPOINT_NONE;

    if (wal->is_broken || is_unused) {
        wal_buffer_free(&wal->queue);
        if (wal->closed != NULL && !env_task_is_queued(&wal->task) &&
            (wal->options.sibling != NULL ||
             barrier_drain(wal->barrier, &wal->task)) &&
            wal_writer_detach(&wal->loop, false)) {
            wal_finish_close(wal);
        }
    } else if (!wal->is_timer_set) {
        wal->is_timer_set = true;
        env_timer_set(wal->env, &wal->timer, wal->options.limits.idle_ms);
    }
}

/* At the end of each turn in which something has changed. */
static void wal_step(struct env_task *task)
{
    struct wal *wal = container_of(task, struct wal, task);
    bool discards;

    wal_poll(wal);
    if (wal->is_broken) {
        wal->checkpoint = CHECKPOINT_NONE;
        wal_release_all(wal);
    }
    if (wal->checkpoint == CHECKPOINT_SYNCING) {
        wal_ask_members(wal);
    }
    discards = wal->checkpoint == CHECKPOINT_DISCARDING && !wal->delays_discard;
    if (wal->is_busy) {
        wal_submit(wal, true);
    } else if (discards ||
               (wal->is_queue_due && !list_is_empty(&wal->queued))) {
        wal_job_start(wal, discards);
    } else if (list_is_empty(&wal->queued)) {
        wal_rest(wal);
    }
}

struct wal *wal_open(const struct wal_options *options)
{
    struct wal *wal = MEM_NEW(struct wal);
    const struct wal *sibling = options->sibling;

    wal->options = *options;
    wal->env = options->env;
    wal->barrier = sibling != NULL
                       ? barrier_share(sibling->barrier)
                       : barrier_open(wal->env, options->folder,
                                      options->limits.barrier_jobs_min,
                                      options->limits.barrier_slow_ms);
    wal->loop = (struct wal_loop){.env = wal->env, .task = &wal->task};
    wal_writer_attach(&wal->loop, sibling == NULL ? NULL : &sibling->loop,
                      options);
    /* With one key, the jobs of all loops need only one thread. */
    wal->job.work = (struct work){.begin = wal_job_begin,
                                  .run = wal_job_run,
                                  .done = wal_job_done,
                                  .key = (uint64_t)(uintptr_t)wal->loop.totals,
                                  .client = WORK_URGENT};
    wal->task.run = wal_step;
    wal->timer.fire = wal_timer_fire;
    wal->points.fire = wal_points_fire;
    wal->retry.fire = wal_retry_fire;
    list_init(&wal->queued);
    list_init(&wal->syncing);
    list_init(&wal->current);
    list_init(&wal->unasked);
    list_init(&wal->asked);
    return wal;
}

void wal_close(struct wal *wal, void (*done)(void *arg), void *arg)
{
    must(wal_first_held(wal) == NULL);
    wal->closed = done;
    wal->closed_arg = arg;
    env_soon(wal->env, &wal->task);
}

struct barrier *wal_barrier(const struct wal *wal)
{
    return wal == NULL ? NULL : wal->barrier;
}

const struct wal_counts *wal_counts(const struct wal *wal)
{
    return &wal->loop.counts;
}
