/* replica_manager_topic.c - compares a local topic with the state, and takes
 * the next step.
 *
 * Open replicas get a new version of their topic at once, so that a change of
 * leader never waits for a disk. Opening and dropping are slow. One such step
 * runs at a time, and its end touches the local topic again. */
#include "cluster/replica/replica_manager_private.h"

#include "base/mem.h"

static const struct topics *local_topic_wanted(const struct local_topic *local)
{
    return &controller_state(local->manager->controller)->topics;
}

/* Takes the topic in place of the last one, and keeps the first `kept`
 * partitions. Gives the reference to the last one. */
static struct topic *local_topic_set(struct local_topic *local,
                                     struct topic *topic, int32_t kept)
{
    struct topic *before = local->topic;
    size_t count = (size_t)topic->partitions_count;

    local->topic = topic_ref(topic);
    if (kept != topic->partitions_count) {
        local->replicas =
            mem_realloc(local->replicas, count * sizeof(struct replica *));
        local->states = mem_realloc(local->states, count);
    }
    for (int32_t i = kept; i < topic->partitions_count; i++) {
        local->replicas[i] = NULL;
        local->states[i] = LOCAL_PARTITION_ABSENT;
    }
    return before;
}

struct local_topic *replica_manager_add_topic(struct replica_manager *manager,
                                              struct topic *topic)
{
    struct local_topic *local = MEM_NEW(struct local_topic);

    local->manager = manager;
    local->may_lead = controller_may_lead(manager->controller);
    (void)local_topic_set(local, topic, 0);
    list_init(&local->touched);
    list_init(&local->waits);
    list_init(&local->queued);
    list_init(&local->drops);
    map_put(&manager->topics, topic->name, local);
    return local;
}

static void local_topic_free(struct local_topic *local)
{
    map_remove(&local->manager->topics, local->topic->name);
    list_remove(&local->touched);
    topic_unref(local->topic);
    mem_free(local->replicas);
    mem_free(local->states);
    mem_free(local);
}

void replica_manager_touch(struct local_topic *local)
{
    struct replica_manager *manager = local->manager;

    local->is_settled = false;
    if (list_is_empty(&local->touched)) {
        list_push(&manager->touched, &local->touched);
        env_soon(manager->env, &manager->turn);
    }
}

bool replica_manager_is_assigned(const struct replica_manager *manager,
                                 const struct topic *topic, int32_t partition)
{
    const struct topic_partition *p = &topic->partitions[partition];

    for (int32_t i = 0; i < p->replicas_count; i++) {
        if (p->replicas[i] == manager->node_id) {
            return true;
        }
    }
    return false;
}

void replica_manager_publish(struct local_topic *local)
{
    replicas_publish(local->manager->options.replicas, local->topic->id,
                     local->replicas, local->topic->partitions_count);
    local->is_published = true;
    for (int32_t i = 0; i < local->topic->partitions_count; i++) {
        if (local->replicas[i] != NULL &&
            replica_is_damaged(local->replicas[i])) {
            replica_manager_note_damage(local->manager);
        }
    }
}

char *replica_manager_folder(const struct local_topic *local, int32_t partition)
{
    return mem_printf("%s/%s-%d", local->manager->log_folder,
                      local->topic->name.ptr, (int)partition);
}

/* Journals are opened first, so that a producer does not find a partition
 * without the journal of its lane. */
static bool local_topic_awaits_lanes(const struct local_topic *local)
{
    char into[TOPIC_NAME_BYTES_MAX];
    struct str name = topic_name_of_lanes(local->topic->name, into);
    const struct local_topic *lanes =
        str_is_null(name) ? NULL : map_find(&local->manager->topics, name);

    return lanes != NULL && !lanes->is_settled;
}

/* Lets the topic go on that may have waited for these journals. */
static void local_topic_release(const struct local_topic *lanes)
{
    struct local_topic *local = map_find(
        &lanes->manager->topics, topic_name_of_owner(lanes->topic->name));

    if (local != NULL && !local->is_settled) {
        replica_manager_touch(local);
    }
}

/* The local topic matches the state: ends all waits for it. */
static void local_topic_settle(struct local_topic *local, bool is_gone)
{
    struct list waits;
    struct list *node;

    local->is_settled = true;
    if (local->is_starting) {
        local->is_starting = false;
        local->manager->starting_count--;
    }
    if (local->topic->is_lanes) {
        local_topic_release(local);
    }
    list_init(&waits);
    list_move(&local->waits, &waits);
    if (is_gone) {
        local_topic_free(local);
    }
    while ((node = list_pop(&waits)) != NULL) {
        struct controller_replicas_wait *wait =
            container_of(node, struct controller_replicas_wait, node);

        wait->done(wait);
    }
}

/* The next step for a topic that stays. */
static void local_topic_complete(struct local_topic *local)
{
    if (replica_manager_drop(local, REPLICA_DROP_MOVED)) {
        return;
    }
    if (replica_manager_must_load(local)) {
        if (!local_topic_awaits_lanes(local)) {
            replica_manager_load(local);
        }
        return;
    }
    if (!local->is_published) {
        replica_manager_publish(local);
    }
    replica_manager_check_offline(local);
    local_topic_settle(local, false);
}

/* A pipeline's offsets are always synced. So its output must be synced too,
 * with the markers, or a power cut would lose it for good. */
static bool local_topic_is_output(const struct local_topic *local,
                                  const struct topic *topic)
{
    const struct pipelines *all = local_topic_wanted(local)->pipelines;

    for (int32_t i = 0;
         topic->settings.flush == TOPIC_FLUSH_ASYNC && i < pipelines_count(all);
         i++) {
        if (pipeline_writes(all->items[i], topic->name)) {
            return true;
        }
    }
    return false;
}

void replica_manager_reconcile(struct local_topic *local)
{
    struct topic *named =
        topics_find(local_topic_wanted(local), local->topic->name);
    struct topic *wanted = named == NULL || topic_is_view(named) ? NULL : named;
    bool exists = wanted != NULL && uuid_eq(wanted->id, local->topic->id);
    bool is_closing = local->manager->is_closing;
    bool may_lead = controller_may_lead(local->manager->controller);
    bool is_outdated = wanted != local->topic || may_lead != local->may_lead;
    bool was_output = local->is_output;

    local->may_lead = may_lead;
    local->is_output = exists && local_topic_is_output(local, wanted);
    if (exists && (is_outdated || was_output != local->is_output)) {
        int32_t count = local->topic->partitions_count;
        struct topic *before = local_topic_set(local, wanted, count);

        for (int32_t i = 0; i < count; i++) {
            replica_manager_review_lost(local, i);
        }
        replica_manager_assign(local, before, was_output, 0, count);
        topic_unref(before);
        replica_manager_touch(local);
        return;
    }
    if (local->pending > 0 || local->assigning_count > 0) {
        return;
    }
    if (exists && !is_closing) {
        local_topic_complete(local);
        return;
    }
    if (replica_manager_drop(local, exists ? REPLICA_DROP_STOP
                                           : REPLICA_DROP_DELETED)) {
        return;
    }
    if (wanted == NULL || is_closing) {
        local_topic_settle(local, true);
        return;
    }
    topic_unref(local_topic_set(local, wanted, 0)); /* created again */
    local_topic_complete(local);
}
