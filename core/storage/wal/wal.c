/* wal.c - group commit over many logs, and checkpoints.
 *
 * Happy path:
 * 1. wal_add() copies a record to the queue.
 * 2. At the end of the turn, or when the running job ends, a job takes the
 *    queue, writes it and syncs it. Its logs hear synced().
 * 3. A checkpoint begins a new file, and asks the logs of the old one to sync
 *    their segments, a few at a time. Then a job discards the old file.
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
 * 3. Only the holder of `lock` touches the files or the job's buffer, unless no
 *    job runs. */
#include "storage/wal/wal.h"

#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "storage/wal/wal_files.h"
#include <pthread.h>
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

struct wal_buffer {
    uint8_t *bytes;
    size_t count;
    size_t capacity;
};

struct wal_job {
    struct work work;
    struct wal_buffer records;
    bool discards;
    bool keeps_spare;
    enum err write_err;
    enum err discard_err;
    struct why why;
};

struct wal {
    struct wal_options options;
    struct env *env;
    char *folder;
    struct wal_policy policy;
    struct wal_counts counts;
    pthread_mutex_t lock;
    struct wal_files files;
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
    int direct_count;
    bool is_busy;
    bool is_timer_set;
    bool is_queue_due;
    bool wants_checkpoint;
    bool has_checkpoint;
    bool delays_discard;
    bool is_broken;
    void (*closed)(void *arg);
    void *closed_arg;
};

static void wal_lock(struct wal *wal)
{
    must(pthread_mutex_lock(&wal->lock) == 0);
}

static void wal_unlock(struct wal *wal)
{
    must(pthread_mutex_unlock(&wal->lock) == 0);
}

static void wal_buffer_free(struct wal_buffer *buffer)
{
    mem_free(buffer->bytes);
    *buffer = (struct wal_buffer){0};
}

/* Under the lock. Empties the buffer, also if the write fails. */
static enum err wal_buffer_write(struct wal *wal, struct wal_buffer *buffer,
                                 struct why *why)
{
    size_t count = buffer->count;

    buffer->count = 0;
    return wal_files_write(&wal->files, buffer->bytes, count, why);
}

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

void wal_member_abandon(struct wal_member *member)
{
    list_remove(&member->queued);
    list_remove(&member->syncing);
    list_remove(&member->current);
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
        wal->options.failed(wal->options.arg, why);
        env_soon(wal->env, &wal->task);
    }
}

void wal_count_direct(struct wal *wal, int change)
{
    wal->direct_count += change;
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
    struct wal_offer offer = {.log_bytes = member->queued_bytes + bytes,
                              .queue_bytes = wal->queue.count + bytes,
                              .overlaps = wal->direct_count > 0,
                              .now_ms = env_now_ms(wal->env)};

    return !wal->is_broken && member->name.len <= WAL_NAME_BYTES_MAX &&
           wal_is_allowed(wal) && wal_policy_takes(&wal->policy, &offer);
}

/* Queues the head of a record. Returns the place for its batches. */
static uint8_t *wal_queue(struct wal_member *member, struct wal_record *record)
{
    struct wal *wal = member->wal;
    struct wal_buffer *queue = &wal->queue;
    size_t at = queue->count;
    size_t head;

    record->name = member->name;
    record->topic_id = member->topic_id;
    head = wal_record_head_bytes(record);
    queue->count += head + record->batches.len;
    if (queue->count > queue->capacity) {
        queue->capacity = MAX(queue->count, 2 * queue->capacity);
        queue->bytes = mem_realloc(queue->bytes, queue->capacity);
    }
    wal_record_encode(record, queue->bytes + at);
    wal_policy_note(&wal->policy, queue->count - at, env_now_ms(wal->env));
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
    }
    env_soon(wal->env, &wal->task);
    return queue->bytes + at + head;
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
    counter_add(&member->wal->counts.appends, (uint64_t)count);
}

static void wal_queue_forget(struct wal_member *member)
{
    for (int i = 0; i < WAL_FORGET_COPIES; i++) {
        (void)wal_queue(member, &(struct wal_record){.kind = WAL_FORGET});
    }
    member->has_appends = false;
    wal_checkpointed(member);
}

void wal_forget(struct wal_member *member)
{
    if (member->has_appends) {
        wal_queue_forget(member);
    }
}

/* Syncs the segments of the logs in a list. at: the node's place in a member.
 */
static enum err wal_sync_members(struct list *list, size_t at, struct why *why)
{
    enum err err = ERR_NONE;

    for (struct list *node = list->next; !err && node != list;
         node = node->next) {
        struct wal_member *member = (void *)((char *)node - at);

        if (member->has_appends) {
            err = member->calls->sync_now(member, why);
        }
    }
    return err;
}

/* A checkpoint of all files at once, for when no record can be written. */
static enum err wal_discard_now(struct wal *wal, struct why *why)
{
    size_t previous = offsetof(struct wal_member, previous);
    enum err err = wal_sync_members(&wal->current,
                                    offsetof(struct wal_member, current), why);

    err = err ? err : wal_sync_members(&wal->unasked, previous, why);
    err = err ? err : wal_sync_members(&wal->asked, previous, why);
    wal_lock(wal);
    err = err ? err : wal_files_discard(&wal->files, false, why);
    if (!err) {
        wal_files_rotate(&wal->files);
        err = wal_files_discard(&wal->files, false, why);
    }
    wal_unlock(wal);
    if (!err) {
        wal_policy_checkpoint(&wal->policy, 0, 0, env_now_ms(wal->env));
        wal_policy_pause(&wal->policy, env_now_ms(wal->env));
        wal_release_all(wal);
    }
    return err;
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
    wal_lock(wal);
    err = wal_buffer_write(wal, &wal->job.records, why);
    err = err ? err : wal_buffer_write(wal, &wal->queue, why);
    wal_unlock(wal);
    if (file_err_passes(err)) {
        err = wal_discard_now(wal, why);
    }
    if (err) {
        wal_fail(wal, why);
    }
    return err;
}

/* ---- checkpoints ---- */

/* Logs with queued records stay in `current`: those go to the new file. */
static void wal_begin_checkpoint(struct wal *wal)
{
    uint32_t logs = 0;

    list_each_safe(node, &wal->current)
    {
        struct wal_member *member =
            container_of(node, struct wal_member, current);

        list_push(&wal->unasked, &member->previous);
        if (list_is_empty(&member->queued)) {
            list_remove(node);
        }
        logs++;
    }
    wal_files_rotate(&wal->files);
    wal_policy_checkpoint(&wal->policy, logs, wal->queue.count,
                          env_now_ms(wal->env));
    wal->checkpoint_width = barrier_serves(wal->barrier, logs / 2)
                                ? WAL_CHECKPOINT_SHARED_WIDTH
                                : WAL_CHECKPOINT_WIDTH;
    wal->wants_checkpoint = false;
    wal->has_checkpoint = true;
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
}

static void wal_end_checkpoint(struct wal *wal)
{
    struct list *node;

    wal->has_checkpoint = false;
    counter_add(&wal->counts.checkpoints, 1);
    while ((node = list_pop(&wal->asked)) != NULL) {
        struct wal_member *member =
            container_of(node, struct wal_member, previous);

        if (!wal_holds(member)) {
            wal_release(member);
        }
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

    wal_lock(wal);
    job->write_err = wal_buffer_write(wal, &job->records, &job->why);
    job->discard_err = ERR_NONE;
    if (job->discards && (!job->write_err || file_err_passes(job->write_err))) {
        job->discard_err =
            wal_files_discard(&wal->files, job->keeps_spare, &job->why);
    }
    wal_unlock(wal);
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

static bool wal_is_fatal(enum err err)
{
    return err && !file_err_passes(err);
}

static void wal_job_done(struct work *work)
{
    struct wal *wal = container_of(work, struct wal, job.work);
    struct wal_job *job = &wal->job;

    wal->is_busy = false;
    env_soon(wal->env, &wal->task);
    if (wal_is_fatal(job->write_err) || wal_is_fatal(job->discard_err)) {
        wal_fail(wal, &job->why);
    }
    if (wal->is_broken) {
        return;
    }
    if (job->write_err) {
        trace(TRACE_DEBUG, "partitions sync one by one: %s", job->why.text);
        wal_policy_pause(&wal->policy, env_now_ms(wal->env));
        wal->wants_checkpoint = true;
        wal_refuse_all(wal);
    }
    wal_tell_synced(wal);
    if (job->discard_err) {
        wal->delays_discard = true;
        env_timer_set(wal->env, &wal->retry, WAL_RETRY_MS);
    } else if (job->discards) {
        wal_end_checkpoint(wal);
    }
}

/* The job takes the queue as late as it can. */
static void wal_job_begin(struct work *work)
{
    struct wal *wal = container_of(work, struct wal, job.work);
    struct wal_buffer empty = wal->job.records;
    struct list *node;

    wal->job.records = wal->queue;
    wal->queue = empty;
    wal->is_queue_due = false;
    counter_add(&wal->counts.syncs, wal->job.records.count > 0);
    counter_add(&wal->counts.bytes, wal->job.records.count);
    while ((node = list_pop(&wal->queued)) != NULL) {
        struct wal_member *member =
            container_of(node, struct wal_member, queued);

        member->queued_bytes = 0;
        list_push(&wal->syncing, &member->syncing);
        member->calls->syncing(member);
    }
}

static void wal_job_start(struct wal *wal, bool discards)
{
    wal->job.discards = discards;
    wal->job.keeps_spare = wal->policy.is_on;
    wal->job.work.is_small_sync =
        !discards && wal->queue.count <= WAL_SMALL_SYNC_BYTES;
    wal->is_busy = true;
    env_work(wal->env, &wal->job.work);
}

/* ---- the next step ---- */

void wal_abandon(struct wal *wal)
{
    barrier_close(wal->barrier);
    wal_files_close(&wal->files);
    wal_buffer_free(&wal->queue);
    wal_buffer_free(&wal->job.records);
    (void)pthread_mutex_destroy(&wal->lock);
    mem_free(wal->folder);
    mem_free(wal);
}

static void wal_free(struct wal *wal)
{
    void (*closed)(void *arg) = wal->closed;
    void *arg = wal->closed_arg;

    env_timer_stop(wal->env, &wal->timer);
    env_timer_stop(wal->env, &wal->retry);
    env_timer_stop(wal->env, &wal->points);
    wal_abandon(wal);
    closed(arg);
}

/* No job runs and none is due. */
static void wal_rest(struct wal *wal)
{
    if (wal->is_broken || !wal_files_exist(&wal->files)) {
        wal_buffer_free(&wal->queue);
        wal_buffer_free(&wal->job.records);
        if (wal->closed != NULL && barrier_drain(wal->barrier, &wal->task)) {
            wal_free(wal);
        }
    } else if (!wal->is_timer_set) {
        wal->is_timer_set = true;
        env_timer_set(wal->env, &wal->timer, wal->policy.limits.idle_ms);
    }
}

static bool wal_must_checkpoint(struct wal *wal)
{
    bool is_due =
        wal_files_exist(&wal->files) &&
        (wal->closed != NULL ||
         wal_policy_wants_checkpoint(&wal->policy, env_now_ms(wal->env)));

    return !wal->has_checkpoint && (is_due || wal->wants_checkpoint);
}

/* At the end of each turn in which something has changed. */
static void wal_step(struct env_task *task)
{
    struct wal *wal = container_of(task, struct wal, task);
    bool discards;

    if (wal->is_broken && wal->closed == NULL) {
        wal_release_all(wal);
        return; /* a callback may have queued this task again, by wal_close() */
    }
    if (!wal->is_broken && !wal->is_busy && wal_must_checkpoint(wal)) {
        wal_begin_checkpoint(wal);
    }
    wal_ask_members(wal);
    if (wal->is_busy) {
        return;
    }
    discards = wal->has_checkpoint && !wal->delays_discard && !wal->is_broken &&
               wal->checkpointing_count == 0;
    if (discards || (wal->is_queue_due && !list_is_empty(&wal->queued))) {
        wal_job_start(wal, discards);
    } else if (list_is_empty(&wal->queued)) {
        wal_rest(wal);
    }
}

struct wal *wal_open(const struct wal_options *options)
{
    struct wal *wal = MEM_NEW(struct wal);
    uint64_t margin = options->reserve_bytes == 0
                          ? 0
                          : 2 * (uint64_t)options->limits.checkpoint_bytes;

    wal->options = *options;
    wal->env = options->env;
    wal->folder = mem_dupz(options->folder);
    wal->policy.limits = options->limits;
    wal->barrier =
        barrier_open(wal->env, wal->folder, options->limits.barrier_jobs_min,
                     options->limits.barrier_slow_ms);
    wal->files =
        (struct wal_files){.disk = options->env->disk,
                           .folder = wal->folder,
                           .free_bytes = options->reserve_bytes + margin,
                           .grow_bytes = options->limits.grow_bytes,
                           .block_bytes = MAX(options->limits.block_bytes, 1U)};
    env_random(wal->env, &wal->files.salt, sizeof(wal->files.salt));
    must(pthread_mutex_init(&wal->lock, NULL) == 0);
    wal->job.work = (struct work){.begin = wal_job_begin,
                                  .run = wal_job_run,
                                  .done = wal_job_done,
                                  .key = (uint64_t)(uintptr_t)wal,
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
    wal->policy.is_on = false;
    env_soon(wal->env, &wal->task);
}

struct barrier *wal_barrier(const struct wal *wal)
{
    return wal == NULL ? NULL : wal->barrier;
}

const struct wal_counts *wal_counts(const struct wal *wal)
{
    return &wal->counts;
}
