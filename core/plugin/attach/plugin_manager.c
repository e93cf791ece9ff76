/* plugin_manager.c - from the metadata to the sets that loops find.
 *
 * 1. manager_look() compares the attachments of each topic, and the assignors,
 *    with those that were loaded last, and starts a job for each difference.
 * 2. manager_load() makes a set, on a plugin thread.
 * 3. manager_loaded() keeps it, unless a newer job has started by now.
 * 4. manager_publish() shows all sets to the loops, at most once a turn. */
#include "plugin/attach/plugin_manager.h"

#include "base/map.h"
#include "base/mem.h"
#include "base/must.h"

#include <stdatomic.h>
#include <stdlib.h>

/* A topic with plugins, or all groups. */
struct manager_entry {
    struct uuid id;
    struct plugin_set *set;  /* NULL: not loaded yet */
    struct manager_job *job; /* the newest; NULL: none is under way */
    uint64_t index;          /* of the last change that a job was started for */
    int32_t partitions;      /* likewise */
    uint64_t origin_index;   /* likewise; the sum for all its origins */
    uint64_t look;           /* the last one that found the entry */
};

struct manager_row {
    struct uuid topic_id;
    struct plugin_set *set; /* a reference */
};

/* The published sets, sorted by topic id. It never changes; a replaced list is
 * freed when every loop has been through a turn. */
struct manager_list {
    struct env_fence fence;
    struct plugin_manager *manager;
    uint32_t count;
    struct manager_row rows[];
};

struct manager_wait {
    struct list node;
    void (*done)(void *arg);
    void *arg;
};

struct plugin_manager {
    struct plugin_manager_options options;
    struct env *env;
    struct controller_watch watch;
    struct map entries; /* by id */
    struct env_task task;
    struct list waits;
    uint64_t looks;
    size_t loading;    /* jobs */
    uint32_t retiring; /* lists that wait for their fence */
    bool must_look;
    bool must_publish;
    bool is_stopping;
    void (*done)(void *arg); /* of the stop, then of the close */
    void *done_arg;

    /* Any loop reads these. */
    struct manager_list *_Atomic list; /* NULL: closed */
    struct map barred; /* names of topics; fixed once clients are served */
    _Atomic bool has_bars;
};

struct manager_job {
    struct work work;
    struct plugin_manager *manager;
    struct plugin_set_load load; /* holds references */
    struct plugin_set *set;      /* out */
};

static struct str manager_key(const struct uuid *id)
{
    return str_sub(id, sizeof(*id));
}

static struct manager_entry *manager_next(struct plugin_manager *manager,
                                          size_t *at)
{
    struct str key;
    void *entry;

    return map_next(&manager->entries, at, &key, &entry) ? entry : NULL;
}

static void manager_remove(struct plugin_manager *manager,
                           struct manager_entry *entry)
{
    must(map_remove(&manager->entries, manager_key(&entry->id)) == entry);
    plugin_set_unref(entry->set);
    mem_free(entry);
    manager->must_publish = true;
}

static void manager_free(struct plugin_manager *manager)
{
    void (*done)(void *arg) = manager->done;
    void *arg = manager->done_arg;
    struct manager_entry *entry;
    size_t at = 0;

    while ((entry = manager_next(manager, &at)) != NULL) {
        manager_remove(manager, entry);
    }
    map_fini(&manager->entries);
    map_fini(&manager->barred);
    mem_free(manager);
    done(arg);
}

static void manager_free_list(struct env_fence *fence)
{
    struct manager_list *list = container_of(fence, struct manager_list, fence);
    struct plugin_manager *manager = list->manager;

    for (uint32_t i = 0; i < list->count; i++) {
        plugin_set_unref(list->rows[i].set);
    }
    mem_free(list);
    if (--manager->retiring == 0 && atomic_load(&manager->list) == NULL) {
        manager_free(manager);
    }
}

static void manager_replace_list(struct plugin_manager *manager,
                                 struct manager_list *list)
{
    struct manager_list *old = atomic_exchange(&manager->list, list);

    manager->retiring++;
    old->manager = manager;
    old->fence.done = manager_free_list;
    env_fence(manager->env, &old->fence);
}

static int manager_compare(const void *a, const void *b)
{
    const struct manager_row *left = a;
    const struct manager_row *right = b;

    return memcmp(left->topic_id.bytes, right->topic_id.bytes,
                  sizeof(left->topic_id.bytes));
}

static void manager_publish(struct plugin_manager *manager)
{
    struct manager_list *list = mem_zalloc(
        sizeof(*list) + map_count(&manager->entries) * sizeof(list->rows[0]));
    struct manager_entry *entry;
    size_t at = 0;

    while ((entry = manager_next(manager, &at)) != NULL) {
        if (entry->set != NULL) {
            list->rows[list->count++] =
                (struct manager_row){entry->id, plugin_set_ref(entry->set)};
        }
    }
    qsort(list->rows, list->count, sizeof(list->rows[0]), manager_compare);
    manager_replace_list(manager, list);
    manager->must_publish = false;
    if (manager->options.published != NULL) {
        manager->options.published(manager->options.arg);
    }
}

static void manager_load(struct work *work)
{
    struct manager_job *job = container_of(work, struct manager_job, work);

    job->set = plugin_set_load(&job->load);
}

static void manager_loaded(struct work *work)
{
    struct manager_job *job = container_of(work, struct manager_job, work);
    struct plugin_manager *manager = job->manager;
    struct manager_entry *entry =
        map_find(&manager->entries, manager_key(&job->set->topic_id));

    if (entry != NULL && entry->job == job) {
        plugin_set_unref(entry->set);
        entry->set = plugin_set_ref(job->set);
        entry->job = NULL;
        manager->must_publish = true;
    }
    plugin_set_unref(job->set);
    plugin_set_unref(job->load.before);
    plugin_sources_unref(job->load.sources);
    lineup_unref(job->load.lineup);
    for (int32_t i = 0; i < job->load.origins.count; i++) {
        lineup_unref(job->load.origins.items[i]);
    }
    topic_unref(job->load.topic);
    mem_free(job);
    manager->loading--;
    env_soon(manager->env, &manager->task);
}

/* topic: may be NULL. */
static bool manager_holds_letters(const struct topic *topic)
{
    return topic != NULL && !topic->is_lanes &&
           !str_is_null(topic_name_without_dlq(topic->name));
}

/* The serializers whose masks the topic inherits; borrowed. */
static struct plugin_set_origins
manager_find_origins(const struct plugin_manager *manager,
                     const struct topic *topic)
{
    const struct state *state = controller_state(manager->options.controller);
    struct str name = topic != NULL && !topic->is_lanes
                          ? topic_name_without_dlq(topic->name)
                          : STR_NULL;
    struct plugin_set_origins origins = {0};

    while (!str_is_null(name) && origins.count < PLUGIN_SET_ORIGINS_MAX) {
        struct lineup *origin = topics_find_lineup(&state->topics, name);

        origins.items[origins.count++] =
            lineup_is_pipeline(origin) ? NULL : origin;
        name = topic_name_without_dlq(name);
    }
    return origins;
}

static void manager_start(struct plugin_manager *manager,
                          struct manager_entry *entry, struct topic *topic,
                          struct lineup *lineup)
{
    const struct plugin_manager_options *options = &manager->options;
    struct plugin_sources *sources =
        controller_state(options->controller)->plugins;
    struct manager_job *job = MEM_NEW(struct manager_job);

    entry->job = job;
    job->manager = manager;
    job->load = (struct plugin_set_load){
        .topic = topic == NULL ? NULL : topic_ref(topic),
        .lineup = lineup_ref(lineup),
        .origins = manager_find_origins(manager, topic),
        .sources = sources == NULL ? NULL : plugin_sources_ref(sources),
        .before = plugin_set_ref(entry->set),
        .errors = options->errors,
        .node_id = controller_node_id(options->controller),
        .memory_bytes = options->memory_bytes,
        .time_factor = options->time_factor};
    for (int32_t i = 0; i < job->load.origins.count; i++) {
        lineup_ref(job->load.origins.items[i]);
    }
    job->work = (struct work){.run = manager_load,
                              .done = manager_loaded,
                              .key = (uint64_t)(uintptr_t)entry};
    manager->loading++;
    env_compute(manager->env, &job->work);
}

/* topic: NULL for the assignors. */
static void manager_look_at(struct plugin_manager *manager, struct topic *topic,
                            struct lineup *lineup)
{
    struct uuid id = topic == NULL ? PLUGIN_SET_OF_GROUPS : topic->id;
    struct manager_entry *entry = map_find(&manager->entries, manager_key(&id));
    int32_t partitions = topic == NULL ? 0 : topic->partitions_count;
    struct plugin_set_origins origins = manager_find_origins(manager, topic);
    uint64_t index = lineup_index(lineup);
    uint64_t origin_index = 0;

    for (int32_t i = 0; i < origins.count; i++) {
        origin_index += lineup_index(origins.items[i]);
        index = MAX(index, lineup_index(origins.items[i]));
    }
    if (topic != NULL && topic->partitioner != NULL) {
        index = MAX(index, topic->partitioner->index);
    }
    if (topic != NULL && topic->shadow != NULL) {
        index = MAX(index, topic->shadow->index);
    }
    if (entry == NULL) {
        entry = MEM_NEW(struct manager_entry);
        entry->id = id;
        must(map_put(&manager->entries, manager_key(&id), entry) == NULL);
    }
    entry->look = manager->looks;
    if (entry->index != index || entry->partitions != partitions ||
        entry->origin_index != origin_index) {
        entry->index = index;
        entry->partitions = partitions;
        manager_start(manager, entry, topic, lineup);
    }
    /* plugin_set_fits() cannot see that inherited masks are outdated. */
    if (entry->origin_index != origin_index) {
        entry->origin_index = origin_index;
        plugin_set_unref(entry->set);
        entry->set = NULL;
        manager->must_publish = true;
    }
}

static void manager_look(struct plugin_manager *manager)
{
    const struct state *state = controller_state(manager->options.controller);
    struct manager_entry *entry;
    struct topic *topic;
    size_t at = 0;

    manager->must_look = false;
    manager->looks++;
    while (topics_next(&state->topics, &at, &topic)) {
        if (topic_has_plugins(topic) || manager_holds_letters(topic)) {
            manager_look_at(manager, topic, topic->serializers);
        }
    }
    for (at = 0; topics_next_view(&state->topics, &at, &topic);) {
        if (topic_has_plugins(topic)) {
            manager_look_at(manager, topic, topic->serializers);
        }
    }
    if (state_assignors(state) != NULL) {
        manager_look_at(manager, NULL, state_assignors(state));
    }
    at = 0;
    while ((entry = manager_next(manager, &at)) != NULL) {
        if (entry->look != manager->looks) { /* deleted, or detached */
            manager_remove(manager, entry);
        }
    }
}

static void manager_run_task(struct env_task *task)
{
    struct plugin_manager *manager =
        container_of(task, struct plugin_manager, task);
    struct list *node;

    if (!manager->is_stopping && manager->must_look) {
        manager_look(manager);
    }
    if (!manager->is_stopping && manager->must_publish) {
        manager_publish(manager);
    }
    /* A waiter may change something, which queues this task again. */
    while (manager->loading == 0 && !env_task_is_queued(task) &&
           (node = list_pop(&manager->waits)) != NULL) {
        struct manager_wait *wait =
            container_of(node, struct manager_wait, node);

        wait->done(wait->arg);
        mem_free(wait);
    }
    if (manager->is_stopping && manager->loading == 0 &&
        !env_task_is_queued(task)) {
        manager->done(manager->done_arg);
    }
}

/* Compares with the metadata at the end of this turn. */
static void manager_update(struct plugin_manager *manager)
{
    manager->must_look = true;
    env_soon(manager->env, &manager->task);
}

static void manager_on_change(struct controller_watch *watch)
{
    struct plugin_manager *manager =
        container_of(watch, struct plugin_manager, watch);

    if (manager->looks > 0) {
        manager_update(manager);
    }
}

static void manager_on_applied(struct controller_watch *watch,
                               const struct state_result *result)
{
    const struct topic *before = result->topic_before;
    const struct topic *after = result->topic_after;

    if (result->err == ERR_NONE &&
        (result->type == COMMAND_SET_LINEUP || manager_holds_letters(before) ||
         manager_holds_letters(after) ||
         (before != NULL && topic_has_plugins(before)) ||
         (after != NULL && topic_has_plugins(after)))) {
        manager_on_change(watch);
    }
}

struct plugin_manager *
plugin_manager_open(const struct plugin_manager_options *options)
{
    struct plugin_manager *manager = MEM_NEW(struct plugin_manager);

    manager->options = *options;
    manager->task.run = manager_run_task;
    manager->env = loop_env(controller_loop(options->controller));
    manager->watch.applied = manager_on_applied;
    manager->watch.installed = manager_on_change;
    controller_watch(options->controller, &manager->watch);
    list_init(&manager->waits);
    atomic_init(&manager->list, MEM_NEW(struct manager_list));
    return manager;
}

/* set: may be NULL. */
static bool manager_has_failed(const struct plugin_set *set)
{
    const struct runner *runner;
    int32_t place = 0;

    while ((runner = plugin_set_next(set, &place)) != NULL) {
        if (runner_program(runner) == NULL) {
            return true;
        }
    }
    return set != NULL && manager_has_failed(set->masks);
}

void plugin_manager_retry(struct plugin_manager *manager)
{
    struct manager_entry *entry;
    size_t at = 0;

    while ((entry = manager_next(manager, &at)) != NULL) {
        if (manager_has_failed(entry->set)) {
            entry->index = 0;
        }
    }
}

void plugin_manager_each(const struct plugin_manager *manager,
                         void (*each)(void *arg, struct runner *runner),
                         void *arg)
{
    const struct manager_list *list = atomic_load(&manager->list);

    for (uint32_t i = 0; i < list->count; i++) {
        struct runner *runner;
        int32_t place = 0;

        while ((runner = plugin_set_next(list->rows[i].set, &place)) != NULL) {
            each(arg, runner);
        }
    }
}

const struct plugin_manager_options *
plugin_manager_options(const struct plugin_manager *manager)
{
    return &manager->options;
}

void plugin_manager_settle(struct plugin_manager *manager,
                           void (*done)(void *arg), void *arg)
{
    struct manager_wait *wait = MEM_NEW(struct manager_wait);

    wait->done = done;
    wait->arg = arg;
    list_push(&manager->waits, &wait->node);
    manager_update(manager);
}

void plugin_manager_stop(struct plugin_manager *manager,
                         void (*done)(void *arg), void *arg)
{
    controller_unwatch(&manager->watch);
    manager->is_stopping = true;
    manager->done = done;
    manager->done_arg = arg;
    env_soon(manager->env, &manager->task);
}

void plugin_manager_close(struct plugin_manager *manager,
                          void (*done)(void *arg), void *arg)
{
    must(manager->is_stopping && manager->loading == 0);
    manager->done = done;
    manager->done_arg = arg;
    manager_replace_list(manager, NULL);
}

struct plugin_set *plugin_manager_find(const struct plugin_manager *manager,
                                       struct uuid topic_id)
{
    const struct manager_list *list = atomic_load(&manager->list);
    const struct manager_row key = {.topic_id = topic_id};
    const struct manager_row *row =
        list->count == 0 ? NULL
                         : bsearch(&key, list->rows, list->count,
                                   sizeof(list->rows[0]), manager_compare);

    return row == NULL ? NULL : plugin_set_ref(row->set);
}

bool plugin_manager_masks_letters(const struct plugin_manager *manager,
                                  const struct topic *topic)
{
    struct plugin_set *set;
    bool has_masks;

    if (!manager_holds_letters(topic)) {
        return false;
    }
    set = plugin_manager_find(manager, topic->id);
    has_masks = set == NULL || set->masks != NULL;
    plugin_set_unref(set);
    return has_masks;
}

bool plugin_manager_changes_reads(const struct plugin_manager *manager,
                                  const struct topic *topic)
{
    return lineup_changes_reads(topic->serializers) ||
           plugin_manager_masks_letters(manager, topic);
}

struct runner *plugin_manager_find_router(const struct plugin_manager *manager,
                                          const struct attachment *router)
{
    struct plugin_set *set = plugin_manager_find(manager, PLUGIN_SET_OF_GROUPS);
    struct runner *runner;
    int32_t at = 0;

    do {
        runner = plugin_set_next(set, &at);
    } while (runner != NULL &&
             !attachment_is_same(runner_attachment(runner), router));
    runner = runner == NULL ? NULL : runner_ref(runner);
    plugin_set_unref(set);
    return runner;
}

bool plugin_manager_partitions_by_key(const struct plugin_manager *manager,
                                      struct uuid topic_id)
{
    struct plugin_set *set = plugin_manager_find(manager, topic_id);
    const struct plugin_program *program =
        set == NULL || set->partitioner == NULL
            ? NULL
            : runner_program(set->partitioner);
    bool is_by_key =
        program != NULL &&
        plugin_program_manifest(program)->steadiness == PLUGIN_BY_KEY;

    plugin_set_unref(set);
    return is_by_key;
}

void plugin_manager_bar(struct plugin_manager *manager, struct str topic)
{
    (void)map_put(&manager->barred, topic, manager);
    atomic_store(&manager->has_bars, true);
}

void plugin_manager_lift_bars(struct plugin_manager *manager)
{
    atomic_store(&manager->has_bars, false);
}

bool plugin_manager_is_barred(const struct plugin_manager *manager,
                              const struct topic *topic)
{
    return atomic_load(&manager->has_bars) && topic->serializers == NULL &&
           map_find(&manager->barred, topic->name) != NULL;
}
