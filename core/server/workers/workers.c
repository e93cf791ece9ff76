/* workers.c - compares the processes with the metadata, after each change of
 * either, and starts or stops them. */
#include "server/workers/workers_private.h"

#include "base/fingerprint.h"
#include "base/mem.h"
#include "io/loop/child.h"
#include "metadata/model/mirror_core.h"

enum {
    WORKERS_BACKOFF_MS_MIN = 100,
    WORKERS_BACKOFF_MS_MAX = 30000,
    WORKERS_GRACE_MS = 1500, /* for the last commit, before SIGKILL */
    WORKERS_SILENCE_MS = 30000,
    WORKERS_SETTLE_MS = 3000,
    WORKERS_SETTLE_LOOK_MS = 5,
};

struct workers_wait {
    struct list node;
    int64_t deadline_ms;
    void (*done)(void *arg);
    void *arg;
};

static int64_t workers_now_ms(const struct workers_entry *entry)
{
    return env_now_ms(entry->workers->task.env);
}

/* --- a process --- */

static void workers_started(void *arg)
{
    struct workers_entry *entry = arg;

    entry->status.pid = child_pid(entry->process.child);
    child_read(entry->process.child);
}

/* The worker needs no ACL, because a script reaches only declared topics. */
static void workers_connected(void *arg, int socket)
{
    const struct workers_entry *entry = arg;
    const struct workers_options *options = &entry->workers->options;
    char *user = mem_printf(
        "User:%s%s", entry->is_mirror ? MIRROR_ID_PREFIX : PIPELINE_ID_PREFIX,
        entry->name);

    options->serve(options->arg, socket,
                   &(struct principal){.name = str_of(user),
                                       .has_logged_in = true,
                                       .is_admin_socket = true});
    mem_free(user);
}

static void workers_output(void *arg, struct str bytes)
{
    struct workers_entry *entry = arg;

    if (!entry->process.is_told_to_stop) {
        entry->due_ms = workers_now_ms(entry) + WORKERS_SILENCE_MS;
    }
    workers_status_read(entry, bytes);
    child_read(entry->process.child);
}

static void workers_ended(void *arg, const char *failure)
{
    struct workers_entry *entry = arg;
    struct workers_process *process = &entry->process;

    entry->due_ms = 0;
    if (entry->is_mirror &&
        workers_now_ms(entry) - process->start_ms > WORKERS_BACKOFF_MS_MAX) {
        entry->backoff_ms = 0;
    }
    if (!process->is_told_to_stop) {
        entry->backoff_ms =
            MIN(MAX(2 * entry->backoff_ms, WORKERS_BACKOFF_MS_MIN),
                WORKERS_BACKOFF_MS_MAX);
        entry->due_ms = workers_now_ms(entry) + entry->backoff_ms;
        entry->status.counters[WORKER_RESTARTS]++;
        if (failure != NULL && !process->has_reported_failure) {
            workers_status_fail(
                entry,
                arena_printf(&process->arena,
                             "its worker has ended (%s); if this repeats, "
                             "check whether the machine has enough memory",
                             failure));
        }
    }
    entry->status.pid = 0;
    arena_reset(&process->arena);
    mem_free(process->row);
    *process = (struct workers_process){0};
    controller_task_schedule(&entry->workers->task, 0);
}

/* input: in the arena of the process. */
static void workers_spawn(struct workers_entry *entry, struct str input)
{
    struct workers_process *process = &entry->process;

    process->argv[0] = "tidemark";
    process->argv[1] = entry->is_mirror ? MIRROR_ARGUMENT : WORKER_ARGUMENT;
    process->argv[2] = entry->name;
    process->start_ms = workers_now_ms(entry);
    process->child = child_start(&(struct child_options){
        .loop = controller_loop(entry->workers->task.controller),
        .argv = process->argv,
        .input = input,
        .started = workers_started,
        .connected = workers_connected,
        .output = workers_output,
        .ended = workers_ended,
        .arg = entry});
    entry->due_ms = workers_now_ms(entry) + WORKERS_SILENCE_MS;
    controller_task_schedule(&entry->workers->task, WORKERS_SILENCE_MS);
}

/* If the entry's time has not come, this schedules a run for then. */
static bool workers_is_due(struct workers_entry *entry)
{
    int64_t left_ms = entry->due_ms - workers_now_ms(entry);

    if (left_ms > 0) {
        controller_task_schedule(&entry->workers->task, left_ms);
    }
    return left_ms <= 0;
}

static void workers_terminate(struct workers_entry *entry)
{
    if (!entry->process.is_told_to_stop) {
        entry->process.is_told_to_stop = true;
        entry->due_ms = workers_now_ms(entry) + WORKERS_GRACE_MS;
        child_terminate(entry->process.child);
    }
    if (workers_is_due(entry)) {
        child_kill(entry->process.child);
    }
}

/* Ends a process that is outdated or silent. */
static void workers_watch(struct workers_entry *entry, bool has_changed)
{
    if (has_changed || entry->process.is_told_to_stop) {
        workers_terminate(entry);
    } else if (workers_is_due(entry)) {
        entry->process.has_reported_failure = true;
        workers_status_fail(
            entry, STR_LIT("its worker has made no progress for 30 s; "
                           "`tidemark cluster status` shows whether its "
                           "topics can be read and written"));
        child_kill(entry->process.child);
    }
}

/* --- the metadata --- */

static bool workers_is_ours(const struct workers *workers,
                            const struct pipeline *pipeline,
                            const struct image *image)
{
    const struct controller *controller = workers->task.controller;
    const struct topic *source =
        image_resolve(image, image_find_topic(image, pipeline->from));

    return workers->is_started && source != NULL &&
           source->partitions[0].leader == controller_node_id(controller) &&
           controller_may_lead(controller);
}

/* The topics of a pipeline. A worker must restart when they change. */
struct workers_survey {
    const struct image *image;
    uint64_t fingerprint;
    bool lacks_topic; /* the controller is about to create it */
};

static void workers_survey_topic(struct workers_survey *survey, struct str name)
{
    const struct topic *topic =
        image_resolve(survey->image, image_find_topic(survey->image, name));

    if (topic == NULL) {
        survey->lacks_topic = true;
        return;
    }
    fingerprint_uuid(&survey->fingerprint, topic->id);
    fingerprint_int(&survey->fingerprint, topic->partitions_count);
}

static struct workers_survey workers_survey(const struct pipeline *pipeline,
                                            const struct image *image)
{
    struct workers_survey survey = {.image = image};
    struct arena arena = {0};
    struct str name;

    fingerprint_int(&survey.fingerprint, (int64_t)pipeline->index);
    for (int32_t i = 0; !str_is_null(name = pipeline_topic_at(pipeline, i));
         i++) {
        workers_survey_topic(&survey, name);
    }
    if (pipeline_has_state(pipeline)) {
        workers_survey_topic(&survey,
                             arena_printf(&arena, "%.*s" PIPELINE_STATE_SUFFIX,
                                          STR_ARG(pipeline->name)));
    }
    if (pipeline_has_dead_letters(pipeline)) {
        workers_survey_topic(
            &survey, arena_printf(&arena, "%.*s.dlq", STR_ARG(pipeline->name)));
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
    if (targets != entry->targets_fingerprint) {
        entry->targets_fingerprint = targets;
        memset(entry->status.emitted, 0, sizeof(entry->status.emitted));
    }
    entry->due_ms = 0;
    entry->backoff_ms = 0;
    entry->failed_at = WORKER_NOWHERE;
    entry->status.metrics_count = 0;
    workers_status_set(entry,
                       pipeline->is_paused ? WORKER_PAUSED : WORKER_STARTING);
}

static void workers_follow(struct workers_entry *entry,
                           const struct pipeline *pipeline,
                           const struct image *image)
{
    struct workers_survey survey = workers_survey(pipeline, image);
    bool has_changed = survey.fingerprint != entry->fingerprint;

    if (entry->process.child != NULL) {
        workers_watch(entry, has_changed);
        return;
    }
    if (has_changed) {
        entry->fingerprint = survey.fingerprint;
        workers_renew(entry, pipeline);
    }
    if (!pipeline->is_paused && !survey.lacks_topic && workers_is_due(entry)) {
        entry->process.processor =
            attachment_copy(&pipeline->processor, &entry->process.arena);
        workers_spawn(entry, workers_input(entry, pipeline, image));
    }
}

static void workers_follow_mirror(struct workers_entry *entry,
                                  const struct image *image)
{
    if (entry->process.child != NULL) {
        workers_watch(entry, false);
    } else if (image->feature_level < STATE_SCHEMA_OF_PIPELINES) {
        workers_status_fail(
            entry, STR_LIT("mirrors need feature level 9: upgrade all brokers, "
                           "and remove cluster.max_feature_level"));
    } else if (entry->workers->is_started && workers_is_due(entry)) {
        workers_spawn(entry,
                      arena_str(&entry->process.arena, entry->mirror_input));
    }
}

static struct workers_entry *workers_add(struct workers *workers,
                                         struct str name)
{
    struct workers_entry *entry = MEM_NEW(struct workers_entry);

    entry->workers = workers;
    entry->name = str_dup(name);
    entry->status.since_ms = env_wall_ms(workers->task.env);
    list_init(&entry->node);
    list_push(&workers->entries, &entry->node);
    return entry;
}

static struct workers_entry *workers_entry_of(struct workers *workers,
                                              struct str name)
{
    struct workers_entry *entry = map_find(&workers->by_name, name);

    if (entry == NULL) {
        entry = workers_add(workers, name);
        (void)map_put(&workers->by_name, name, entry);
    }
    return entry;
}

/* Frees the entry once its process has ended. */
static void workers_retire(struct workers_entry *entry)
{
    if (entry->process.child != NULL) {
        workers_terminate(entry);
        return;
    }
    if (!entry->is_mirror) {
        (void)map_remove(&entry->workers->by_name, str_of(entry->name));
    }
    mirror_status_fini(&entry->mirror.status);
    list_remove(&entry->node);
    arena_reset(&entry->arena);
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

        is_busy |=
            entry->process.is_told_to_stop ||
            (entry->status.state == WORKER_STARTING && !entry->is_mirror);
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

    workers->seen_index = image->index;
    for (int32_t i = 0; i < pipelines_count(all); i++) {
        if (workers_is_ours(workers, all->items[i], image)) {
            workers_follow(workers_entry_of(workers, all->items[i]->name),
                           all->items[i], image);
        }
    }
    list_each_safe(node, &workers->entries)
    {
        struct workers_entry *entry =
            container_of(node, struct workers_entry, node);
        const struct pipeline *pipeline =
            pipelines_find(all, str_of(entry->name));

        if (workers_find_mirror(workers, entry->mirror.name) ==
            &entry->mirror) {
            workers_follow_mirror(entry, image);
        } else if (entry->is_mirror || pipeline == NULL ||
                   !workers_is_ours(workers, pipeline, image)) {
            workers_retire(entry);
        }
    }
    if (workers->is_started) {
        mirror_problems_follow(workers);
    }
    workers_end_waits(workers);
    if (stopped != NULL && list_is_empty(&workers->entries)) {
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

/* Commits of offsets and steps of transactions make no new image. */
static void workers_applied(struct controller_watch *watch,
                            const struct state_result *result)
{
    struct workers *workers = container_of(watch, struct workers, task.watch);

    if (result->topic_after != NULL && result->topic_after->settings.mirror) {
        workers->mirror_problems.is_idle = false;
    }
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
                  .installed = workers_wake,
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
    workers->mirrors[0] = NULL;
    workers->stopped = done;
    (void)workers_run(&workers->task);
}

void workers_close(struct workers *workers)
{
    workers_stop(workers, NULL); /* it may never have started */
    mirror_problems_fini(&workers->mirror_problems);
    map_fini(&workers->by_name);
    controller_task_close(&workers->task);
}

const struct worker_status *workers_find(const struct workers *workers,
                                         struct str pipeline)
{
    const struct workers_entry *entry =
        workers == NULL ? NULL : map_find(&workers->by_name, pipeline);

    return entry == NULL ? NULL : &entry->status;
}

void workers_set_mirrors(struct workers *workers,
                         const struct settings *settings)
{
    struct workers_entry *kept[SETTINGS_MIRRORS_MAX + 1] = {0};

    for (size_t i = 0; i < settings->mirror_count; i++) {
        const struct settings_mirror *wanted = &settings->mirrors[i];
        struct mirror_worker *old = workers_find_mirror(workers, wanted->name);
        struct workers_entry *entry =
            old == NULL ? workers_add(workers, wanted->name)
                        : container_of(old, struct workers_entry, mirror);

        if (entry->process.child == NULL) {
            entry->due_ms = 0;
        } else if (!str_eq(entry->mirror_input, wanted->input)) {
            workers_terminate(entry);
        }
        arena_reset(&entry->arena);
        entry->is_mirror = true;
        entry->mirror.name = str_of(entry->name);
        entry->mirror.servers =
            arena_str(&entry->arena, str_of(wanted->servers)).ptr;
        entry->mirror_input = arena_str(&entry->arena, wanted->input);
        kept[i] = entry;
    }
    memcpy((void *)workers->mirrors, (void *)kept, sizeof(kept));
    controller_task_schedule(&workers->task, 0);
}

struct mirror_worker *workers_mirror_at(const struct workers *workers, size_t i)
{
    return workers == NULL || workers->mirrors[i] == NULL
               ? NULL
               : &workers->mirrors[i]->mirror;
}

struct mirror_worker *workers_find_mirror(const struct workers *workers,
                                          struct str name)
{
    struct mirror_worker *mirror = workers_mirror_at(workers, 0);

    for (size_t i = 1; mirror != NULL && !str_eq(mirror->name, name); i++) {
        mirror = workers_mirror_at(workers, i);
    }
    return mirror;
}
