/* replica_manager.c - answers the controller's calls.
 *
 * A change only marks topics as touched. They are reconciled at the end of the
 * turn, once for all commands of that turn. */
#include "cluster/replica/replica_manager_private.h"

#include "base/mem.h"
#include "cluster/replica/replication.h"
#include "cluster/replica/wall.h"
#include "cluster/tier/tier.h"
#include "storage/log/log_hurry.h"
#include <stdlib.h>

enum {
    MEMINFO_BYTES = 4096,
    STOP_DIRTY_KIB_MAX = 512 << 10, /* four seconds of a rented volume */
};

static const struct topics *
replica_manager_topics(const struct replica_manager *manager)
{
    return &controller_state(manager->controller)->topics;
}

static void replica_manager_closed(void *arg)
{
    struct replica_manager *manager = arg;

    manager->closed(manager->controller);
}

static void replica_manager_close_replication(void *arg)
{
    struct replica_manager *manager = arg;

    replication_close(manager->replication, replica_manager_closed, manager);
}

/* An older program would ignore write-ahead files. From this level on it
 * refuses the data folder. */
static void replica_manager_allow_wals(struct replica_manager *manager)
{
    if (!manager->is_closing &&
        controller_state(manager->controller)->schema_version >=
            STATE_SCHEMA_OF_FEATURES) {
        wals_allow(manager->wals);
    }
}

/* Ends the start or the stop, once all topics have been reconciled. */
static void replica_manager_finish(struct replica_manager *manager)
{
    void (*opened)(struct controller *, const struct controller_report *) =
        manager->opened;

    if (!manager->is_closing && opened != NULL &&
        manager->starting_count == 0) {
        manager->opened = NULL;
        opened(manager->controller, &manager->report);
    } else if (manager->is_closing && !manager->has_closed_logs &&
               map_count(&manager->topics) == 0) {
        manager->has_closed_logs = true;
        if (log_hurries()) {
            replica_manager_close_replication(manager);
        } else {
            wals_close(manager->wals, replica_manager_close_replication,
                       manager);
        }
    }
}

static void replica_manager_turn(struct env_task *task)
{
    struct replica_manager *manager =
        container_of(task, struct replica_manager, turn);
    struct list *node;

    while ((node = list_pop(&manager->touched)) != NULL) {
        replica_manager_reconcile(
            container_of(node, struct local_topic, touched));
    }
    replica_manager_finish(manager);
}

/* topic: any version of it, also of a deleted topic. */
static void replica_manager_note(struct replica_manager *manager,
                                 struct topic *topic)
{
    struct local_topic *local;

    if (manager->is_closing || topic_is_view(topic)) {
        return;
    }
    if (!manager->is_started) {
        map_put(&manager->known_ids, str_sub(&topic->id, sizeof(topic->id)),
                manager);
        return;
    }
    local = map_find(&manager->topics, topic->name);
    replica_manager_touch(
        local != NULL ? local : replica_manager_add_topic(manager, topic));
}

static void replica_manager_follow_all(struct controller_replicas *calls)
{
    struct replica_manager *manager = replica_manager_of(calls);
    const struct topics *topics = replica_manager_topics(manager);
    struct topic *topic;
    struct str name;
    void *local;

    replica_manager_allow_wals(manager);
    for (size_t at = 0; map_next(&manager->topics, &at, &name, &local);) {
        replica_manager_touch(local);
    }
    for (size_t at = 0; topics_next(topics, &at, &topic);) {
        replica_manager_note(manager, topic);
    }
}

static void replica_manager_follow(struct controller_replicas *calls,
                                   const struct state_result *result)
{
    struct replica_manager *manager = replica_manager_of(calls);

    replica_manager_allow_wals(manager);
    for (uint32_t i = 0; i < result->changes_count; i++) {
        const struct state_change *change = &result->changes[i];

        replica_manager_note(manager, change->after != NULL ? change->after
                                                            : change->before);
    }
    if (result->pipelines_changed) {
        replica_manager_follow_all(calls);
    }
    if (result->txn_changes_count > 0) {
        replica_manager_change_gates(manager, result);
    }
}

static void replica_manager_installed(struct controller_replicas *calls)
{
    replica_manager_follow_all(calls);
    replica_manager_rebuild_gates(replica_manager_of(calls));
}

/* A leader that is cut off resigns, so that its clients look for another. */
static void replica_manager_standing(struct controller_watch *watch)
{
    struct replica_manager *manager =
        container_of(watch, struct replica_manager, watch);

    if (manager->is_started) {
        replica_manager_follow_all(&manager->calls);
    }
}

static void replica_manager_free(struct controller_replicas *calls)
{
    struct replica_manager *manager = replica_manager_of(calls);

    controller_unwatch(&manager->watch);
    map_fini(&manager->topics);
    map_fini(&manager->known_ids);
    replica_manager_free_losses(manager);
    replica_manager_free_joined(manager);
    wall_close(manager->wall);
    mem_free(manager);
}

static void replica_manager_start(
    struct controller_replicas *calls,
    void (*opened)(struct controller *, const struct controller_report *))
{
    struct replica_manager *manager = replica_manager_of(calls);
    const struct topics *topics = replica_manager_topics(manager);
    struct topic *topic;
    struct why why = {""};

    if (replica_manager_clear_strays(manager, &why) != ERR_NONE) {
        manager->options.failed(manager->options.arg, &why);
        return;
    }
    replica_manager_sweep_markers(manager);
    map_fini(&manager->known_ids);
    manager->is_started = true;
    manager->opened = opened;
    for (size_t at = 0; topics_next(topics, &at, &topic);) {
        struct local_topic *local = replica_manager_add_topic(manager, topic);

        local->is_starting = true;
        local->is_from_start = true;
        manager->starting_count++;
        replica_manager_touch(local);
        if (!topic->is_lanes) {
            manager->report.topics++;
            manager->report.partitions += topic->partitions_count;
        }
    }
    env_soon(manager->env, &manager->turn);
}

static void replica_manager_wait(struct controller_replicas *calls,
                                 struct str topic,
                                 struct controller_replicas_wait *wait)
{
    struct replica_manager *manager = replica_manager_of(calls);
    struct local_topic *local = map_find(&manager->topics, topic);

    list_init(&wait->node);
    if (local == NULL || local->is_settled) {
        wait->done(wait);
    } else {
        list_push(&local->waits, &wait->node);
    }
}

/* The unsynced data of all programs on all volumes; 0: unknown. */
static int64_t replica_manager_dirty_kib(struct disk *disk)
{
    static const char *const names[] = {"\nDirty:", "\nWriteback:"};
    char text[MEMINFO_BYTES] = "";
    struct file *file = NULL;
    int64_t kib = 0;
    size_t got;

    if (!file_open(disk, "/proc/meminfo", FILE_READ, &file, NULL)) {
        (void)!file_read(file, 0, text, sizeof(text) - 1, &got, NULL);
        file_close(file);
    }
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        const char *line = strstr(text, names[i]);

        kib += line == NULL ? 0 : strtoll(line + strlen(names[i]), NULL, 10);
    }
    return kib;
}

static void replica_manager_close(struct controller_replicas *calls,
                                  void (*closed)(struct controller *controller))
{
    struct replica_manager *manager = replica_manager_of(calls);
    struct barrier *barrier = wal_barrier(wals_here(manager->wals));

    /* The process cannot exit during a sync of the volume. */
    if (barrier_serves(barrier, (size_t)manager->open_count) &&
        replica_manager_dirty_kib(manager->env->disk) > STOP_DIRTY_KIB_MAX) {
        barrier_disable(barrier);
    }
    manager->is_closing = true;
    manager->closed = closed;
    env_timer_stop(manager->env, &manager->retry);
    env_timer_stop(manager->env, &manager->rescue);
    replica_manager_follow_all(&manager->calls);
    env_soon(manager->env, &manager->turn);
}

static struct log *replica_find_leading_log(void *replicas,
                                            struct uuid topic_id,
                                            int32_t partition,
                                            int32_t leader_epoch)
{
    struct replica *replica = replicas_find(replicas, topic_id, partition);

    return replica != NULL && replica_leads(replica) &&
                   replica_leader_epoch(replica) == leader_epoch
               ? replica_log(replica)
               : NULL;
}

static void replica_wake_partition(void *replicas, struct uuid topic_id,
                                   int32_t partition)
{
    struct replica *replica = replicas_find(replicas, topic_id, partition);

    if (replica != NULL) {
        replica_wake_readers(replica);
    }
}

struct replica_manager *
replica_manager_open(struct controller *controller,
                     const struct replica_manager_options *options)
{
    struct replica_manager *manager = MEM_NEW(struct replica_manager);

    manager->options = *options;
    manager->controller = controller;
    manager->began_empty = controller_state(controller)->index == 0;
    manager->trusts_lists = controller_state(controller)->schema_version >=
                            STATE_SCHEMA_OF_FEATURES;
    manager->env = loop_env(controller_loop(controller));
    manager->node_id = controller_node_id(controller);
    manager->log_folder = controller_log_folder(controller);
    manager->wall = wall_open(manager->env, options->data_folder);
    manager->wals =
        wals_open(options->loops,
                  &(struct wal_options){.folder = manager->log_folder,
                                        .limits = wal_limits_default(),
                                        .reserve_bytes = options->reserve_bytes,
                                        .failed = options->failed,
                                        .arg = options->arg});
    manager->replication = replication_open(
        controller, &(struct replication_options){.loops = options->loops,
                                                  .replicas = options->replicas,
                                                  .replica_lag_ms =
                                                      options->replica_lag_ms});
    manager->calls = (struct controller_replicas){
        .start = replica_manager_start,
        .follow = replica_manager_follow,
        .follow_all = replica_manager_installed,
        .wait = replica_manager_wait,
        .hear_orphans = replica_manager_hear_orphans,
        .close = replica_manager_close,
        .free = replica_manager_free};
    if (options->tier != NULL) {
        tier_set_replicas(options->tier,
                          &(struct tier_replicas){replica_find_leading_log,
                                                  replica_wake_partition,
                                                  options->replicas});
    }
    manager->turn.run = replica_manager_turn;
    manager->watch.standing = replica_manager_standing;
    controller_watch(controller, &manager->watch);
    list_init(&manager->touched);
    list_init(&manager->openings);
    list_init(&manager->unsynced);
    list_init(&manager->droppings);
    loss_check_init(&manager->checker, controller);
    manager->joiner = (struct gate_joiner){.loop = controller_loop(controller),
                                           .replicas = options->replicas};
    replica_manager_installed(&manager->calls);
    return manager;
}

struct controller_replicas *
replica_manager_calls(struct replica_manager *manager)
{
    return &manager->calls;
}

struct gate_joiner *replica_manager_joiner(struct replica_manager *manager)
{
    return &manager->joiner;
}

struct producer_memory *
replica_manager_producer_memory(const struct replica_manager *manager)
{
    return manager->options.producer_memory;
}

int32_t replica_manager_open_count(const struct replica_manager *manager)
{
    return manager->open_count;
}

void replica_manager_count_wals(const struct replica_manager *manager,
                                struct wal_counts *out)
{
    if (!manager->has_closed_logs) {
        wals_count(manager->wals, out);
    }
}
