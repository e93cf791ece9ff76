/* controller_missing.c - partitions whose records are gone from this node.
 *
 * A log without segments opens as an empty one. If it then led, the other
 * copies would be cut to match it. So the registration names these partitions,
 * before any log is opened, and the broker loses its right to lead them. A
 * partition that was never opened here looks the same;
 * replica_manager_offline.c finds a leader if that is so on all brokers.
 *
 * A log that still has its flushed point opens with the missing offsets as
 * damage. So the last eligible copy may lead, and is repaired in place.
 * If the last run committed nothing without the other replicas, the newest of
 * their copies leads instead of a copy that has lost everything. */
#include "cluster/controller/controller_private.h"

#include "base/mem.h"
#include "base/trace.h"
#include "storage/offline/peek.h"
#include "storage/files/names.h"
#include "storage/files/small_files.h"

static struct str missing_key(const struct topic *topic)
{
    return str_sub(&topic->id, sizeof(topic->id));
}

void controller_missing_begin(struct controller *controller)
{
    const struct topics *topics = &meta_state(controller->meta)->topics;
    struct topic *topic;

    for (size_t at = 0; topics_next(topics, &at, &topic);) {
        map_put(&controller->disk.last_topics, missing_key(topic),
                topic_ref(topic));
    }
}

/* The last run may have applied every entry of its log, not only those in
 * meta.db. */
void controller_missing_note_command(struct controller *controller,
                                     const struct state_result *result)
{
    struct map *last_topics = &controller->disk.last_topics;

    if (!controller->is_clustered || controller->opened ||
        result->index > controller->disk.facts.last_index) {
        return;
    }
    for (uint32_t i = 0; i < result->changes_count; i++) {
        struct topic *topic = result->changes[i].after;
        struct topic *before =
            topic == NULL
                ? NULL
                : map_put(last_topics, missing_key(topic), topic_ref(topic));

        if (before != NULL) {
            topic_unref(before);
        }
    }
}

void controller_missing_forget(struct controller *controller)
{
    struct str id;
    void *topic;

    for (size_t at = 0;
         map_next(&controller->disk.last_topics, &at, &id, &topic);) {
        topic_unref(topic);
    }
    map_fini(&controller->disk.last_topics);
    controller->disk.last_topics = (struct map){0};
}

/* Whether the cluster counts on a copy here that has lost records. */
static bool missing_is_gone(const struct controller *controller,
                            const struct topic *topic, int32_t index)
{
    const struct topic_partition *p = &topic->partitions[index];
    int32_t self = controller->options.node_id;
    bool is_awaited =
        p->awaited.kind == TOPIC_AWAITS_DISK && p->awaited.broker_id == self &&
        p->awaited.disk_id == controller->disk.facts.record.disk_id;
    char *folder;
    bool is_lost;

    if (!is_awaited && (p->replicas_count < 2 ||
                        (!broker_ids_have(p->isr, p->isr_count, self) &&
                         !broker_ids_have(p->elr, p->elr_count, self)))) {
        return false;
    }
    folder = mem_printf("%s/%s-%d", controller->log_folder, topic->name.ptr,
                        (int)index);
    is_lost = peek_is_lost(controller->env->disk, folder);
    mem_free(folder);
    return is_lost;
}

static bool missing_has_file(const struct controller *controller,
                             const struct topic *topic, int32_t index,
                             const char *name)
{
    char *path = mem_printf("%s/%s-%d/%s", controller->log_folder,
                            topic->name.ptr, (int)index, name);
    int64_t wall_ms;
    enum err err =
        disk_modified_ms(controller->env->disk, path, &wall_ms, NULL);

    mem_free(path);
    return err != ERR_NOT_FOUND;
}

/* Whether the topic had flush = "async" in this broker's last run. */
static bool missing_was_async(const struct controller *controller,
                              const struct state *state,
                              const struct topic *topic)
{
    const struct broker *last_run =
        brokers_find(state->brokers, controller->options.node_id);
    struct topic_settings then = {
        .flush = last_run != NULL && last_run->is_async ? TOPIC_FLUSH_ASYNC
                                                        : TOPIC_FLUSH_COMMIT};

    topic_override_settings(topic, &then);
    return then.flush == TOPIC_FLUSH_ASYNC;
}

/* A full ISR means that the other replicas have synced all committed records.
 * They may have left it since, as after a crash of all brokers. */
bool controller_saw_all_in_sync(const struct controller *controller,
                                const struct topic *topic, int32_t index)
{
    const struct state *state = meta_state(controller->meta);
    const struct topic *last =
        map_find(&controller->disk.last_topics, missing_key(topic));
    const struct topic_partition *now = &topic->partitions[index];
    const struct topic_partition *then;

    if (state->schema_version < STATE_SCHEMA_OF_FEATURES || last == NULL ||
        index >= last->partitions_count ||
        missing_was_async(controller, state, topic)) {
        return false;
    }
    then = &last->partitions[index];
    return then->isr_count == then->replicas_count &&
           !topic_partition_is_moving(now) &&
           broker_ids_eq(then->replicas, then->replicas_count, now->replicas,
                         now->replicas_count);
}

/* Whether the flushed point tells where the acknowledged records ended. After a
 * crash with flush = "async", other copies may have records above it. */
static bool missing_knows_end(const struct controller_change *change,
                              const struct state *state,
                              const struct topic *topic, int32_t index)
{
    const struct controller *controller = change->controller;
    struct small_files_point point;
    char *folder;
    bool is_known;

    if (state->schema_version < STATE_SCHEMA_OF_FEATURES ||
        (missing_was_async(controller, state, topic) &&
         !change->command.register_broker.was_clean)) {
        return false;
    }
    folder = mem_printf("%s/%s-%d", controller->log_folder, topic->name.ptr,
                        (int)index);
    is_known =
        !small_files_load_point(controller->env->disk, folder, &point, NULL) &&
        point.offset > 0;
    mem_free(folder);
    return is_known;
}

/* A journal that had records and has lost even its flushed point would open as
 * a whole, empty log. Otherwise the last eligible copy may lead without the
 * journal's segments: its lane waits for their repair, or the brokers crashed
 * just after a partitioner was attached. */
static struct command_register_broker_missing
missing_of_topic(struct controller_change *change, const struct state *state,
                 const struct topic *topic)
{
    const struct topic *lanes = topics_find_lanes(&state->topics, topic);
    struct command_register_broker_missing found = {
        .topic_id = topic->id,
        .lost = arena_array(&change->arena, (size_t)topic->partitions_count,
                            sizeof(int32_t)),
        .copied = arena_array(&change->arena, (size_t)topic->partitions_count,
                              sizeof(int32_t)),
        .indexes = arena_array(&change->arena, (size_t)topic->partitions_count,
                               sizeof(int32_t))};

    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const struct controller *controller = change->controller;
        bool lacks_log = missing_is_gone(controller, topic, i);
        bool lacks_journal =
            lanes != NULL && missing_is_gone(controller, lanes, i);

        if ((lacks_log && !missing_knows_end(change, state, topic, i)) ||
            (lacks_journal &&
             missing_has_file(controller, topic, i, NAMES_JOURNAL) &&
             !missing_has_file(controller, lanes, i, NAMES_POINT))) {
            found.lost[found.lost_count++] = i;
            /* Journals are not compared in the election. */
            if (!topic_has_lanes(topic) &&
                controller_saw_all_in_sync(controller, topic, i)) {
                found.copied[found.copied_count++] = i;
            }
        } else if (lacks_log || lacks_journal) {
            found.indexes[found.indexes_count++] = i;
        }
    }
    return found;
}

enum err controller_missing_list(struct controller_change *change,
                                 const struct state *state, struct why *why)
{
    struct command_register_broker *c = &change->command.register_broker;
    struct topic *topic;
    int32_t count = 0;

    (void)why;
    c->missing = arena_array(&change->arena, topics_count(&state->topics),
                             sizeof(*c->missing));
    for (size_t at = 0; topics_next(&state->topics, &at, &topic);) {
        struct command_register_broker_missing *next =
            &c->missing[c->missing_count];

        if (!topic->is_lanes) {
            *next = missing_of_topic(change, state, topic);
            count += next->indexes_count + next->lost_count;
            c->missing_count += next->indexes_count + next->lost_count > 0;
        }
    }
    if (count > 0) {
        trace(
            TRACE_WARN,
            "\"%s\" lacks the files of %d of this broker's partitions; they "
            "are copied back if another broker has a complete replica. Others "
            "stay offline: see `tidemark cluster status`, then name a leader "
            "with `tidemark cluster elect`",
            change->controller->log_folder, (int)count);
    }
    return ERR_NONE;
}
