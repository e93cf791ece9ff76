/* wal_writer.c - one queue, one policy and one set of files for all loops.
 *
 * Threads take turns at the files, in the order of their arrival. With a plain
 * mutex, a busy disk thread could keep a loop waiting for many syncs. The lock
 * is not held over disk calls, except by wal_writer_discard_all().
 *
 * Invariants:
 * 1. A write that starts after a checkpoint has begun goes to the new file.
 * 2. A file is discarded only after each loop has reported its checkpoint.
 * 3. After a failure, no file changes. */
#include "storage/wal/wal_writer.h"

#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "io/loop/clock.h"
#include "storage/wal/wal_files.h"
#include <pthread.h>

enum {
    WAL_RECENT_WRITES = 2, /* a loop with records in one of them is busy */
    WAL_MARGIN_BYTES = 64 << 20, /* stay free, beside the reserve */
};

struct wal_writer {
    struct wal_totals totals;
    char *folder;
    /* For the thread whose turn it is: */
    struct wal_files files;
    struct wal_buffer writing;
    uint64_t rotations;
    pthread_mutex_t lock;    /* guards the rest, and each wal_loop */
    pthread_cond_t gathered; /* all busy loops have submitted */
    pthread_cond_t turn_ended;
    uint64_t turn;
    uint64_t next_turn;
    struct list loops;    /* wal_loop.node */
    struct list unsynced; /* wal_member.unsynced */
    struct wal_buffer queue;
    uint64_t next_write;
    struct wal_policy policy;
    struct wal_writer_state state;
    struct why failure;
    uint32_t owing_count; /* loops that owe the checkpoint */
    bool wants_checkpoint;
};

static void wal_lock(struct wal_writer *writer)
{
    must(pthread_mutex_lock(&writer->lock) == 0);
}

static void wal_unlock(struct wal_writer *writer)
{
    must(pthread_mutex_unlock(&writer->lock) == 0);
}

/* Takes the lock, and waits for the files. */
static void wal_turn_begin(struct wal_writer *writer)
{
    uint64_t turn;

    wal_lock(writer);
    turn = writer->next_turn++;
    while (writer->turn != turn) {
        must(pthread_cond_wait(&writer->turn_ended, &writer->lock) == 0);
    }
}

static void wal_turn_end(struct wal_writer *writer)
{
    writer->turn++;
    (void)pthread_cond_broadcast(&writer->turn_ended);
    wal_unlock(writer);
}

static struct wal_loop *wal_loop_of(struct list *node)
{
    return container_of(node, struct wal_loop, node);
}

uint8_t *wal_buffer_grow(struct wal_buffer *buffer, size_t bytes)
{
    buffer->count += bytes;
    if (buffer->count > buffer->capacity) {
        buffer->capacity = MAX(buffer->count, 2 * buffer->capacity);
        buffer->bytes = mem_realloc(buffer->bytes, buffer->capacity);
    }
    return buffer->bytes + buffer->count - bytes;
}

void wal_buffer_free(struct wal_buffer *buffer)
{
    mem_free(buffer->bytes);
    *buffer = (struct wal_buffer){0};
}

static void wal_buffer_move(struct wal_buffer *from, struct wal_buffer *to)
{
    if (to->count == 0) {
        struct wal_buffer empty = *to;

        *to = *from;
        *from = empty;
    } else {
        memcpy(wal_buffer_grow(to, from->count), from->bytes, from->count);
        from->count = 0;
    }
}

/* ---- loops ---- */

static void wal_writer_deliver(struct mail *mail)
{
    struct wal_loop *loop = container_of(mail, struct wal_loop, mail);

    wal_lock(loop->writer);
    loop->has_mail = false;
    wal_unlock(loop->writer);
    env_soon(loop->env, loop->task);
}

/* Under the lock. The caller's own loop polls by itself. */
static void wal_writer_wake_others(const struct wal_loop *own)
{
    list_each(node, &own->writer->loops)
    {
        struct wal_loop *loop = wal_loop_of(node);

        if (loop != own && !loop->has_mail) {
            loop->has_mail = true;
            env_post(loop->env, &loop->mail);
        }
    }
}

static struct wal_writer *wal_writer_create(const struct wal_options *options)
{
    struct wal_writer *writer = MEM_NEW(struct wal_writer);
    uint64_t margin = options->reserve_bytes == 0 ? 0 : WAL_MARGIN_BYTES;
    pthread_condattr_t clock;

    writer->folder = mem_dupz(options->folder);
    writer->policy.limits = options->limits;
    writer->next_write = WAL_RECENT_WRITES + 1;
    writer->files =
        (struct wal_files){.disk = options->env->disk,
                           .folder = writer->folder,
                           .free_bytes = options->reserve_bytes + margin,
                           .grow_bytes = options->limits.grow_bytes,
                           .block_bytes = MAX(options->limits.block_bytes, 1U)};
    env_random(options->env, &writer->files.salt, sizeof(writer->files.salt));
    list_init(&writer->loops);
    list_init(&writer->unsynced);
    must(pthread_cond_init(&writer->turn_ended, NULL) == 0);
    must(pthread_mutex_init(&writer->lock, NULL) == 0);
    must(pthread_condattr_init(&clock) == 0);
    must(pthread_condattr_setclock(&clock, CLOCK_MONOTONIC) == 0);
    must(pthread_cond_init(&writer->gathered, &clock) == 0);
    (void)pthread_condattr_destroy(&clock);
    return writer;
}

static void wal_writer_free(struct wal_writer *writer)
{
    wal_files_close(&writer->files);
    wal_buffer_free(&writer->queue);
    wal_buffer_free(&writer->writing);
    (void)pthread_cond_destroy(&writer->gathered);
    (void)pthread_mutex_destroy(&writer->lock);
    (void)pthread_cond_destroy(&writer->turn_ended);
    mem_free(writer->folder);
    mem_free(writer);
}

void wal_writer_attach(struct wal_loop *loop, const struct wal_loop *sibling,
                       const struct wal_options *options)
{
    loop->writer =
        sibling == NULL ? wal_writer_create(options) : sibling->writer;
    loop->totals = &loop->writer->totals;
    loop->mail.deliver = wal_writer_deliver;
    list_push(&loop->writer->loops, &loop->node);
}

bool wal_writer_detach(struct wal_loop *loop, bool has_crashed)
{
    struct wal_writer *writer = loop->writer;
    bool leaves;
    bool was_last;

    wal_lock(writer);
    leaves = has_crashed || !loop->has_mail;
    if (leaves) {
        list_remove(&loop->node);
    }
    was_last = list_is_empty(&writer->loops);
    wal_unlock(writer);
    if (was_last) {
        wal_writer_free(writer);
    }
    return leaves;
}

/* Under the lock. */
static void wal_writer_note_failure(struct wal_loop *loop,
                                    const struct why *why)
{
    struct wal_writer *writer = loop->writer;

    if (writer->state.failure == NULL) {
        writer->failure = *why;
        writer->state.failure = &writer->failure;
        wal_writer_wake_others(loop);
    }
}

void wal_writer_fail(struct wal_loop *loop, const struct why *why)
{
    wal_lock(loop->writer);
    wal_writer_note_failure(loop, why);
    wal_unlock(loop->writer);
}

/* ---- writes ---- */

bool wal_writer_takes(struct wal_loop *loop, const struct wal_offer *offer)
{
    bool takes;

    wal_lock(loop->writer);
    takes = wal_policy_takes(&loop->writer->policy, offer);
    if (takes) {
        wal_policy_note(&loop->writer->policy, 0, offer->now_ms);
    }
    wal_unlock(loop->writer);
    return takes;
}

/* Under the lock. */
static bool wal_writer_misses_busy_loop(struct wal_writer *writer)
{
    list_each(node, &writer->loops)
    {
        uint64_t age = writer->next_write - wal_loop_of(node)->write;

        if (age > 0 && age <= WAL_RECENT_WRITES) {
            return true;
        }
    }
    return false;
}

bool wal_writer_submit(struct wal_loop *loop, struct wal_buffer *records,
                       bool is_in_flight)
{
    struct wal_writer *writer = loop->writer;
    bool takes;

    wal_lock(writer);
    takes = !is_in_flight || loop->write == writer->next_write;
    if (takes && records->count > 0) {
        wal_policy_note(&writer->policy, records->count, env_now_ms(loop->env));
        wal_buffer_move(records, &writer->queue);
        loop->write = writer->next_write;
        if (!wal_writer_misses_busy_loop(writer)) {
            (void)pthread_cond_signal(&writer->gathered);
        }
    }
    wal_unlock(writer);
    return takes;
}

/* In a turn. The parts of one request reach their loops at slightly
 * different times. Without this wait, the first part would get a sync of its
 * own, and the request would wait for two. */
static void wal_writer_gather(struct wal_writer *writer)
{
    int64_t wait_us = wal_policy_gather_us(writer->state.write_us);

    if (wait_us > 0 && wal_writer_misses_busy_loop(writer)) {
        int64_t until_us = clock_now_us() + wait_us;
        struct timespec until = {until_us / CLOCK_SECOND_US,
                                 until_us % CLOCK_SECOND_US * 1000};

        (void)pthread_cond_timedwait(&writer->gathered, &writer->lock, &until);
    }
}

/* In a turn, before a disk call. Errors: ERR_DISK. */
static enum err wal_writer_prepare_files(struct wal_writer *writer,
                                         struct why *why)
{
    if (writer->state.failure != NULL) {
        return why_set(why, ERR_DISK, "the write-ahead log has failed");
    }
    if (writer->rotations < writer->state.begun) {
        writer->rotations++;
        wal_files_rotate(&writer->files);
    }
    return ERR_NONE;
}

/* In a turn; releases the lock meanwhile. */
static void wal_writer_write(struct wal_loop *own)
{
    struct wal_writer *writer = own->writer;
    struct wal_buffer *records = &writer->writing;
    uint64_t number = writer->next_write++;
    int64_t began_us = clock_now_us();
    struct why why;
    enum err err = wal_writer_prepare_files(writer, &why);

    wal_buffer_move(&writer->queue, records);
    writer->totals.queue_bytes -= records->count;
    wal_unlock(writer);
    counter_add(&own->counts.syncs, 1);
    counter_add(&own->counts.bytes, records->count);
    if (!err) {
        err = wal_files_write(&writer->files, records->bytes, records->count,
                              &why);
    }
    records->count = 0;
    if (file_err_passes(err)) {
        trace(TRACE_DEBUG, "partitions sync one by one: %s", why.text);
    } else if (err) {
        wal_writer_fail(own, &why);
    }
    wal_lock(writer);
    writer->state.has_files = wal_files_exist(&writer->files);
    writer->state.write_us = clock_now_us() - began_us;
    list_each(node, &writer->loops)
    {
        if (wal_loop_of(node)->write == number) {
            wal_loop_of(node)->err = err;
        }
    }
}

void wal_writer_sync(struct wal_loop *loop)
{
    struct wal_writer *writer = loop->writer;

    wal_turn_begin(writer);
    if (loop->write == writer->next_write) {
        wal_writer_gather(writer);
        wal_writer_write(loop);
    }
    wal_turn_end(writer);
}

enum err wal_writer_result(struct wal_loop *loop)
{
    struct wal_writer *writer = loop->writer;
    enum err err;

    wal_lock(writer);
    err = loop->err;
    loop->err = ERR_NONE;
    wal_unlock(writer);
    return err;
}

void wal_writer_pause(struct wal_loop *loop)
{
    wal_lock(loop->writer);
    wal_policy_pause(&loop->writer->policy, env_now_ms(loop->env));
    loop->writer->wants_checkpoint = true;
    wal_unlock(loop->writer);
}

/* ---- checkpoints ---- */

/* Under the lock. */
static bool wal_writer_must_checkpoint(const struct wal_writer *writer,
                                       enum wal_wish wish, int64_t now_ms)
{
    const struct wal_writer_state *state = &writer->state;

    if (state->failure != NULL || state->ended < state->begun) {
        return false;
    }
    return writer->wants_checkpoint ||
           ((state->has_files || wish == WAL_WISH_RELEASE) &&
            (wish == WAL_WISH_CLOSE ||
             wal_policy_wants_checkpoint(&writer->policy, now_ms)));
}

struct wal_writer_state wal_writer_poll(struct wal_loop *loop,
                                        enum wal_wish wish)
{
    struct wal_writer *writer = loop->writer;
    int64_t now_ms = env_now_ms(loop->env);
    struct wal_writer_state state;

    wal_lock(writer);
    if (wish == WAL_WISH_CLOSE) {
        writer->policy.is_on = false;
    }
    if (wal_writer_must_checkpoint(writer, wish, now_ms)) {
        writer->wants_checkpoint = false;
        writer->state.begun++;
        writer->state.logs = writer->totals.logs;
        wal_policy_checkpoint(&writer->policy, writer->state.logs,
                              writer->queue.count, now_ms);
        list_each(node, &writer->loops)
        {
            writer->owing_count++;
        }
        wal_writer_wake_others(loop);
    }
    state = writer->state;
    wal_unlock(writer);
    return state;
}

bool wal_writer_checkpointed(struct wal_loop *loop)
{
    bool is_last;

    wal_lock(loop->writer);
    is_last = --loop->writer->owing_count == 0;
    wal_unlock(loop->writer);
    return is_last;
}

enum err wal_writer_discard(struct wal_loop *loop)
{
    struct wal_writer *writer = loop->writer;
    struct why why;
    bool keeps_spare;
    enum err err;

    wal_turn_begin(writer);
    err = wal_writer_prepare_files(writer, &why);
    keeps_spare = writer->policy.is_on;
    wal_unlock(writer);
    err = err ? err : wal_files_discard(&writer->files, keeps_spare, &why);
    if (err && !file_err_passes(err)) {
        wal_writer_fail(loop, &why);
    }
    wal_lock(writer);
    writer->state.has_files = wal_files_exist(&writer->files);
    if (!err) {
        writer->state.ended++;
        counter_add(&loop->counts.checkpoints, 1);
        wal_writer_wake_others(loop);
    }
    if (!writer->state.has_files && writer->queue.count == 0) {
        wal_buffer_free(&writer->queue);
        wal_buffer_free(&writer->writing);
    }
    wal_turn_end(writer);
    return err;
}

void wal_writer_track(struct wal_loop *loop, struct wal_member *member,
                      bool is_unsynced)
{
    member->is_unsynced = is_unsynced;
    wal_lock(loop->writer);
    if (is_unsynced) {
        list_push(&loop->writer->unsynced, &member->unsynced);
    } else {
        list_remove(&member->unsynced);
    }
    wal_unlock(loop->writer);
}

enum err wal_writer_discard_all(struct wal_loop *loop, struct why *why)
{
    struct wal_writer *writer = loop->writer;
    enum err err;

    wal_turn_begin(writer);
    err = wal_writer_prepare_files(writer, why);
    list_each(node, &writer->unsynced)
    {
        struct wal_member *member =
            container_of(node, struct wal_member, unsynced);

        err = err ? err : member->calls->sync_now(member, why);
    }
    err = err ? err : wal_files_discard(&writer->files, false, why);
    if (!err) {
        wal_files_rotate(&writer->files);
        err = wal_files_discard(&writer->files, false, why);
    }
    if (err) {
        wal_writer_note_failure(loop, why);
    }
    wal_turn_end(writer);
    return err;
}
