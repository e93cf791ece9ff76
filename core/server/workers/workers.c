/* workers.c - compares the processes with the metadata, after each change of
 * either, and starts or stops them. */
#include "server/workers/workers_private.h"

#include "base/fingerprint.h"
#include "base/mem.h"
#include "io/loop/cluster_time.h"
#include "metadata/model/mirror_core.h"
#include "metadata/model/pipeline_host_core.h"

enum {
    WORKERS_SETTLE_MS = 3000,
    WORKERS_SETTLE_LOOK_MS = 5,
    WORKERS_TIME_LOOK_MS = 200,
};

struct workers_wait {
    struct list node;
    int64_t deadline_ms;
    void (*done)(void *arg);
    void *arg;
};

/* The broker of each pipeline of the image, or -1. */
static const int32_t *workers_hosts(const struct image *image,
                                    struct arena *arena)
{
    const struct pipelines *all = image->pipelines;
    int32_t *hosts;

    if (all == NULL) {
        return NULL;
    }
    hosts = pipeline_homes((const struct pipeline *const *)all->items,
                           all->count, image->brokers, arena);
    for (int32_t i = 0; i < all->count; i++) {
        const struct topic *source = image_resolve(
            image, image_find_topic(image, all->items[i]->sources[0]));

        hosts[i] = source == NULL
                       ? -1
                       : pipeline_host(all->items[i]->name, hosts[i],
                                       &source->partitions[0], image->brokers,
                                       image->feature_level);
    }
    return hosts;
}

/* -1 also for a pipeline that the image lacks. */
static int32_t workers_find_host(const struct image *image,
                                 const int32_t *hosts, struct str name)
{
    for (int32_t i = 0; hosts != NULL && i < image->pipelines->count; i++) {
        if (str_eq(image->pipelines->items[i]->name, name)) {
            return hosts[i];
        }
    }
    return -1;
}

int32_t workers_host(const struct image *image, const struct pipeline *pipeline)
{
    struct arena arena = {0};
    int32_t host =
        workers_find_host(image, workers_hosts(image, &arena), pipeline->name);

    arena_reset(&arena);
    return host;
}

static bool workers_is_ours(const struct workers *workers, int32_t host)
{
    const struct controller *controller = workers->task.controller;

    return workers->is_started && host == controller_node_id(controller) &&
           controller_may_lead(controller);
}

/* The topics of a pipeline. A worker must restart when they change. */
struct workers_survey {
    const struct image *image;
    uint64_t fingerprint;
    bool lacks_topic; /* the controller is about to create it */
    bool is_offline;  /* a partition has no leader */
};

static void workers_survey_topic(struct workers_survey *survey, struct str name,
                                 bool is_output)
{
    const struct topic *topic =
        image_resolve(survey->image, image_find_topic(survey->image, name));

    if (topic == NULL) {
        survey->lacks_topic = true;
        return;
    }
    fingerprint_uuid(&survey->fingerprint, topic->id);
    fingerprint_int(&survey->fingerprint, topic->partitions_count);
    fingerprint_int(&survey->fingerprint,
                    topic_check_mirror(topic, NULL) != ERR_NONE && is_output);
    fingerprint_int(&survey->fingerprint, workers_batch_bytes_max(topic));
    fingerprint_int(&survey->fingerprint,
                    is_output ? workers_retention_ms(topic) : 0);
    /* A forced election can lose records, which a new worker notices. */
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        fingerprint_int(&survey->fingerprint,
                        topic->partitions[i].forced_epoch);
        survey->is_offline |= topic->partitions[i].leader < 0;
    }
}

static struct workers_survey workers_survey(const struct pipeline *pipeline,
                                            const struct image *image)
{
    struct workers_survey survey = {.image = image};
    struct arena arena = {0};
    const struct pipeline *earlier[PIPELINES_MAX];
    struct str name;

    for (int32_t i = workers_list_earlier(image, pipeline, earlier); i-- > 0;) {
        fingerprint_int(&survey.fingerprint, (int64_t)earlier[i]->index);
    }
    fingerprint_int(&survey.fingerprint, (int64_t)pipeline->index);
    fingerprint_int(&survey.fingerprint, image->feature_level);
    for (int32_t i = pipeline->targets_count;
         !str_is_null(name = pipeline_topic_at(pipeline, i)); i++) {
        workers_survey_topic(&survey, name, false);
    }
    for (int32_t i = 0;
         !str_is_null(name = pipeline_output_at(pipeline, i, &arena)); i++) {
        workers_survey_topic(&survey, name, true);
    }
    arena_reset(&arena);
    return survey;
}

/* A changed pipeline starts at once, and its earlier failure is forgotten. */
static void workers_renew(struct workers_entry *entry,
                          const struct pipeline *pipeline)
{
    uint64_t targets = 0;

    for (int32_t i = 0; i < pipeline->targets_count; i++) {
        fingerprint_text(&targets, pipeline->targets[i]);
    }
    /* The counts are indexed by target, so they do not fit another list. */
    if (targets != entry->targets_fingerprint) {
        entry->targets_fingerprint = targets;
        memset(entry->status.emitted, 0, sizeof(entry->status.emitted));
    }
    entry->process.due_ms = 0;
    entry->process.backoff_ms = 0;
    entry->failed_at = WORKER_NOWHERE;
    entry->may_start = false;
    entry->awaits_source = false;
    entry->status.metrics_count = 0;
    entry->status.half_deleted.text[0] = '\0';
    workers_status_set(entry,
                       pipeline->is_paused ? WORKER_PAUSED : WORKER_STARTING);
}

/* A script with a wrong time would run timers early, or write records that
 * retention deletes at once. */
static bool workers_await_time(struct workers_entry *entry,
                               const struct pipeline *pipeline)
{
    if (str_is_null(pipeline->processor.plugin) || !cluster_time_is_unknown()) {
        return false;
    }
    workers_status_type.failed(
        &entry->process,
        STR_LIT("no majority of the brokers agrees on the time; `tidemark "
                "cluster status` shows their clocks. Correct the wrong clock, "
                "or start the missing brokers"));
    controller_task_schedule(&entry->workers->task, WORKERS_TIME_LOOK_MS);
    return true;
}

/* The worker cannot report this in time, because it is waiting for the leader.
 * Its successor starts when the partition returns. */
static void workers_note_leaderless(struct workers_entry *entry,
                                    const struct pipeline *pipeline,
                                    const struct image *image)
{
    for (int32_t i = 0; i < pipeline->sources_count; i++) {
        const struct topic *topic =
            image_resolve(image, image_find_topic(image, pipeline->sources[i]));

        for (int32_t p = 0; topic != NULL && p < topic->partitions_count; p++) {
            if (topic->partitions[p].leader < 0) {
                workers_status_leaderless(entry, pipeline->sources[i], p);
                return;
            }
        }
    }
}

static void workers_follow(struct workers_entry *entry,
                           const struct pipeline *pipeline,
                           const struct image *image)
{
    struct workers_survey survey = workers_survey(pipeline, image);
    bool has_changed = survey.fingerprint != entry->fingerprint;
    struct worker_process *process = &entry->process;

    /* A partition that was offline may return with fewer records. */
    entry->must_renew |=
        has_changed || (entry->was_offline && !survey.is_offline);
    entry->was_offline = survey.is_offline;
    /* The old process must end before its successor starts. */
    if (worker_process_watch(process, entry->must_renew)) {
        return;
    }
    if (entry->must_renew) {
        if (has_changed) {
            entry->accepted = 0;
            entry->status.late_at_ms = 0;
        }
        entry->must_renew = false;
        entry->fingerprint = survey.fingerprint;
        workers_renew(entry, pipeline);
    }
    if (!pipeline->is_paused && !survey.lacks_topic &&
        worker_process_is_due(process) && !mirror_waits_hold(entry, pipeline) &&
        !workers_await_time(entry, pipeline)) {
        if (entry->status.state == WORKER_WAITING) {
            workers_status_set(entry, WORKER_STARTING);
        }
        entry->processor =
            attachment_copy(&pipeline->processor, &process->arena);
        worker_process_start(process, entry->name,
                             workers_input(entry, pipeline, image));
    }
    if (survey.is_offline && pipeline_asks_late(pipeline) &&
        entry->status.state <= WORKER_RUNNING) {
        workers_note_leaderless(entry, pipeline, image);
    }
}

static struct workers_entry *workers_entry_of(struct workers *workers,
                                              struct str name)
{
    struct workers_entry *entry = map_find(&workers->by_name, name);

    if (entry == NULL) {
        entry = MEM_NEW(struct workers_entry);
        entry->workers = workers;
        entry->process = (struct worker_process){.type = &workers_status_type,
                                                 .workers = workers};
        entry->name = str_dup(name);
        entry->status.since_ms = env_wall_ms(workers->task.env);
        list_init(&entry->node);
        list_push(&workers->entries, &entry->node);
        (void)map_put(&workers->by_name, name, entry);
    }
    return entry;
}

/* Frees the entry once its process has ended. */
static void workers_retire(struct workers_entry *entry)
{
    if (worker_process_watch(&entry->process, true)) {
        return;
    }
    (void)map_remove(&entry->workers->by_name, str_of(entry->name));
    list_remove(&entry->node);
    arena_reset(&entry->metrics_arena);
    mem_free(entry->name);
    mem_free(entry);
}

static void workers_end_waits(struct workers *workers)
{
    bool is_busy = false;

    list_each(node, &workers->entries)
    {
        const struct workers_entry *entry =
            container_of(node, struct workers_entry, node);

        is_busy |= entry->process.is_told_to_stop || entry->awaits_source ||
                   entry->status.state == WORKER_STARTING;
    }
    list_each_safe(node, &workers->waits)
    {
        struct workers_wait *wait =
            container_of(node, struct workers_wait, node);

        if (is_busy && env_now_ms(workers->task.env) < wait->deadline_ms) {
            controller_task_schedule(&workers->task, WORKERS_SETTLE_LOOK_MS);
            return;
        }
        list_remove(node);
        wait->done(wait->arg);
        mem_free(wait);
    }
}

static bool workers_run(struct controller_task *task)
{
    struct workers *workers = container_of(task, struct workers, task);
    const struct image *image = controller_image(task->controller);
    const struct pipelines *all = image->pipelines;
    void (*stopped)(void *arg) = workers->stopped;
    struct arena arena = {0};
    const int32_t *hosts = workers_hosts(image, &arena);

    workers->seen_index = image->index;
    for (int32_t i = 0; hosts != NULL && i < all->count; i++) {
        if (workers_is_ours(workers, hosts[i])) {
            workers_follow(workers_entry_of(workers, all->items[i]->name),
                           all->items[i], image);
        }
    }
    list_each_safe(node, &workers->entries)
    {
        struct workers_entry *entry =
            container_of(node, struct workers_entry, node);
        int32_t host = workers_find_host(image, hosts, str_of(entry->name));

        if (!workers_is_ours(workers, host)) {
            workers_retire(entry);
        }
    }
    arena_reset(&arena);
    mirror_workers_follow(workers);
    mirror_waits_update(workers);
    if (workers->is_started) {
        mirror_problems_review(workers);
    }
    workers_end_waits(workers);
    if (stopped != NULL && list_is_empty(&workers->entries) &&
        workers->mirrors == NULL) {
        workers->stopped = NULL;
        stopped(workers->options.arg);
    }
    return false;
}

static void workers_wake(struct controller_watch *watch)
{
    controller_task_schedule(container_of(watch, struct controller_task, watch),
                             0);
}

static void workers_installed(struct controller_watch *watch)
{
    container_of(watch, struct workers, task.watch)->review.has_news = true;
    workers_wake(watch);
}

/* Wakes the task only for a new image. The frequent commands, which commit
 * offsets or advance transactions, make no image and change no pipeline. */
static void workers_applied(struct controller_watch *watch,
                            const struct state_result *result)
{
    struct workers *workers = container_of(watch, struct workers, task.watch);

    workers->review.has_news |=
        result->topic_after != NULL && result->topic_after->settings.mirror;
    if (controller_image(workers->task.controller)->index !=
        workers->seen_index) {
        workers_wake(watch);
    }
}

struct workers *workers_open(const struct workers_options *options)
{
    static const struct controller_task_type type = {
        .bytes = sizeof(struct workers),
        .watch = {.applied = workers_applied,
                  .installed = workers_installed,
                  .standing = workers_wake},
        .run = workers_run};
    struct controller_task *task =
        controller_task_open(options->controller, &type);
    struct workers *workers = container_of(task, struct workers, task);

    workers->options = *options;
    list_init(&workers->entries);
    list_init(&workers->waits);
    return workers;
}

void workers_start(struct workers *workers)
{
    workers->is_started = true;
    workers->started_ms = env_now_ms(workers->task.env);
    controller_task_schedule(&workers->task, 0);
}

void workers_settle(struct workers *workers, void (*done)(void *arg), void *arg)
{
    struct workers_wait *wait = MEM_NEW(struct workers_wait);

    *wait = (struct workers_wait){.deadline_ms = env_now_ms(workers->task.env) +
                                                 WORKERS_SETTLE_MS,
                                  .done = done,
                                  .arg = arg};
    list_push(&workers->waits, &wait->node);
    controller_task_schedule(&workers->task, 0);
}

void workers_stop(struct workers *workers, void (*done)(void *arg))
{
    workers->is_started = false;
    mirror_workers_set(workers, NULL);
    workers->stopped = done;
    (void)workers_run(&workers->task);
}

void workers_close(struct workers *workers)
{
    workers_stop(workers, NULL); /* it may never have started */
    arena_reset(&workers->review.arena);
    mirror_problems_fini(&workers->review.last);
    mirror_problems_fini(&workers->review.next);
    map_fini(&workers->by_name);
    controller_task_close(&workers->task);
}

const struct worker_status *workers_find(const struct workers *workers,
                                         struct str pipeline)
{
    struct workers_entry *entry =
        workers == NULL ? NULL : map_find(&workers->by_name, pipeline);

    if (entry == NULL) {
        return NULL;
    }
    entry->status.pid = entry->process.pid;
    entry->status.counters[WORKER_RESTARTS] = entry->process.restarts;
    return &entry->status;
}

void workers_accept_mismatch(struct workers *workers, struct str pipeline)
{
    struct workers_entry *entry = map_find(&workers->by_name, pipeline);

    entry->accepted |= entry->status.mismatch;
    entry->must_renew = true;
    controller_task_schedule(&workers->task, 0);
}

int64_t workers_room_bytes(const struct workers *workers)
{
    return workers == NULL ? -1 : workers->options.room_bytes;
}
