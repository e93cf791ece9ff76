/* hosted_load.c - loads a stored queue, or finds where a new one starts. */
#include "server/queue/queues_private.h"

#include "base/mem.h"
#include "storage/log/log_job.h"

/* The pause before a load is tried again, for example because the group is not
 * stored yet, or a new leader waits for its followers. */
enum { LOAD_PAUSE_MS = 50 };
enum { LOAD_STORE_PAUSE_MS = 500 };

/* An apply creates its topics at most so long before it declares its queues. */
enum { LOAD_SAME_APPLY_MS = 60000 };

struct start_search {
    struct log_time_job job;
    struct hosted_queue *queue;
    int64_t end;     /* of the readable log */
    int64_t then_ms; /* see hosted_load_declared(); 0: this search decides */
};

/* stored: NULL if the load has failed. */
static void hosted_load_end(struct hosted_queue *queue,
                            const struct queue_change *stored)
{
    struct share_group *group = queue->group;
    struct queue_source source;

    queue->is_busy = false;
    if (stored == NULL || group->loop->is_closing ||
        hosted_queue_refresh(queue, &source)) {
        hosted_queue_pause(queue, queue->store_since_ms != 0
                                      ? LOAD_STORE_PAUSE_MS
                                      : LOAD_PAUSE_MS);
        return;
    }
    queue->store_since_ms = 0;
    queue->search_ms = 0;
    queue->core =
        queue_open(stored, &group->settings, queues_time(group->loop));
    queue->plugins = queue_source_plugins(&source, &group->settings);
    queue->image_index = group->image->index;
    hosted_queue_touch(queue);
}

static void hosted_load_at(struct hosted_queue *queue, struct log *log,
                           int64_t next)
{
    struct queue_change stored = {.next = next,
                                  .next_epoch = log_epoch_of(log, next - 1)};

    hosted_load_end(queue, &stored);
}

static void hosted_load_searched(struct log_time_job *job)
{
    struct start_search *search = container_of(job, struct start_search, job);
    struct hosted_queue *queue = search->queue;
    int64_t start = log_start_offset(job->log);
    int64_t next = job->found.offset < 0 ? search->end
                                         : MIN(search->end, job->found.offset);

    if (job->err) {
        /* The next search keeps this time, or the wait would skip records. */
        if (start < log_local_start(job->log)) {
            queue->store_since_ms = env_now_ms(queue->group->loop->env);
            queue->search_ms = job->timestamp_ms;
        }
        hosted_load_end(queue, NULL);
    } else if (search->then_ms != 0 && next <= start) {
        *job = (struct log_time_job){.log = job->log,
                                     .timestamp_ms = search->then_ms,
                                     .done = hosted_load_searched};
        search->then_ms = 0;
        log_time_job_submit(job);
        return;
    } else {
        hosted_load_at(queue, job->log, search->then_ms != 0 ? start : next);
    }
    mem_free(search);
}

static void hosted_load_search(struct hosted_queue *queue,
                               const struct queue_source *source, int64_t at_ms,
                               int64_t then_ms)
{
    struct start_search *search = MEM_NEW(struct start_search);

    *search = (struct start_search){
        .job = {.log = replica_log(source->replica),
                .timestamp_ms = at_ms,
                .done = hosted_load_searched},
        .queue = queue,
        .end = queue_source_end(source, &queue->group->settings),
        .then_ms = then_ms};
    log_time_job_submit(&search->job);
}

/* Timestamps tell when records came, unless the first one is older than its
 * topic. Then a topic that came with the declaration is read as a whole. */
static void hosted_load_declared(struct hosted_queue *queue,
                                 const struct queue_source *source)
{
    int64_t declared_ms = queue->group->settings.declared_at_ms;
    int64_t created_ms = source->topic->created_at_ms;

    if (created_ms >= declared_ms) {
        hosted_load_at(queue, replica_log(source->replica),
                       replica_start_offset(source->replica));
    } else if (created_ms >= declared_ms - LOAD_SAME_APPLY_MS) {
        hosted_load_search(queue, source, created_ms, declared_ms);
    } else {
        hosted_load_search(queue, source, declared_ms, 0);
    }
}

static void hosted_load_new(struct hosted_queue *queue,
                            const struct queue_source *source, int64_t start_ms)
{
    struct log *log = replica_log(source->replica);

    if (start_ms == QUEUE_START_DECLARED) {
        hosted_load_declared(queue, source);
    } else if (start_ms == QUEUE_START_EARLIEST) {
        hosted_load_at(queue, log, replica_start_offset(source->replica));
    } else if (start_ms == QUEUE_START_LATEST) {
        hosted_load_at(queue, log,
                       queue_source_end(source, &queue->group->settings));
    } else {
        int64_t at_ms = MAX(env_wall_ms(queue->group->loop->env) - start_ms, 0);

        hosted_load_search(
            queue, source,
            queue->search_ms != 0 ? MIN(at_ms, queue->search_ms) : at_ms, 0);
    }
}

/* If the log has lost its tail, new records may have taken those offsets. This
 * moves `next` back to the end of its leader epoch, so that they are not
 * skipped. */
static struct queue_change hosted_load_cut(struct queue_change stored,
                                           struct log *log)
{
    int32_t epoch;
    int64_t end;

    log_epoch_end(log, stored.next_epoch, &epoch, &end);
    end = end < 0 ? log_end_offset(log) : end;
    if (end < stored.next) {
        stored.next = end;
        stored.next_epoch = log_epoch_of(log, end - 1);
    }
    return stored;
}

static void hosted_load_done(struct queue_writer *writer,
                             const struct queue_loaded *loaded)
{
    struct hosted_queue *queue =
        container_of(writer, struct hosted_queue, writer);
    struct queue_source source;

    if (loaded->err || hosted_queue_refresh(queue, &source)) {
        hosted_load_end(queue, NULL);
    } else if (loaded->is_new) {
        /* All records of an added partition are newer than the group, so none
         * may be skipped, whatever `start` says. */
        hosted_load_new(queue, &source,
                        loaded->is_added ? QUEUE_START_EARLIEST
                                         : queue->group->settings.start_ms);
    } else {
        struct queue_change stored =
            hosted_load_cut(loaded->stored, replica_log(source.replica));

        hosted_load_end(queue, &stored);
    }
}

bool hosted_load_is_due(const struct hosted_queue *queue)
{
    return queue->core == NULL && !queue->is_busy && queue->reads == 0 &&
           queue->letters == NULL && !hosted_queue_is_paused(queue);
}

void hosted_load_start(struct hosted_queue *queue,
                       const struct queue_source *source)
{
    const struct topic_partition *partition =
        &source->topic->partitions[queue->writer.place.partition];

    /* The load waits for config.lua, which may set the queue's start. An
     * unconfirmed leader may lack records, and hosted_load_cut() would treat
     * them as lost. A new leader's high watermark may be too low until it
     * settles, but with too few in-sync replicas it cannot settle. */
    if (queue->group->settings.is_pending ||
        replica_is_unconfirmed(source->replica) ||
        (!replica_is_settled(source->replica) &&
         partition->isr_count >= partition->min_insync)) {
        hosted_queue_pause(queue, LOAD_PAUSE_MS);
        return;
    }
    queue->is_busy = true;
    queue->writer.place.leader_epoch = replica_leader_epoch(source->replica);
    queue->writer.loaded = hosted_load_done;
    queue_store_load(&queue->writer);
}
