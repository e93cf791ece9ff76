/* tier_task.c - keeps the goals of this broker's leaders, and lets their
 * subtasks take turns.
 *
 * A subtask finds its work in the metadata each time, so a refused command, a
 * new config or a new leader needs no message. */
#include "cluster/tier/tier_private.h"

#include "base/mem.h"

enum { SUBTASK_RUNNING_MAX = 4 }; /* of each kind */

static struct str tier_task_key(const struct tier_key *key)
{
    return str_sub(key, sizeof(*key));
}

/* NULL: this broker does not lead the partition in the goal's epoch. */
static const struct topic *tier_task_topic(const struct tier_task *task)
{
    const struct topic *topic =
        topics_find_id(&tier_state(task->tier)->topics, task->key.topic_id);
    const struct topic_partition *p =
        topic == NULL ? NULL : &topic->partitions[task->key.partition];

    return p != NULL && p->leader_epoch == task->goal.leader_epoch &&
                   p->leader ==
                       controller_node_id(task->tier->options.controller)
               ? topic
               : NULL;
}

const struct topic *subtask_topic(const struct subtask *subtask)
{
    const struct topic *topic = tier_task_topic(subtask->task);

    return topic != NULL &&
                   (subtask->state != SUBTASK_RUNNING ||
                    subtask->leader_epoch ==
                        subtask->task->goal.leader_epoch) &&
                   topic->partitions[subtask->task->key.partition].tier != NULL
               ? topic
               : NULL;
}

struct log *subtask_log(const struct subtask *subtask)
{
    const struct tier_task *task = subtask->task;
    const struct tier_replicas *replicas = &task->tier->replicas;

    return replicas->find_log(replicas->arg, task->key.topic_id,
                              task->key.partition, task->goal.leader_epoch);
}

static bool subtask_is_due(const struct subtask *subtask)
{
    const struct tier_goal *goal = &subtask->task->goal;
    const struct tier *tier = subtask->task->tier;
    const struct topic *topic = subtask_topic(subtask);
    int32_t index = subtask->task->key.partition;

    if (topic == NULL) {
        return false;
    }
    if (subtask->kind == SUBTASK_FREE) {
        return tier->standing == TIER_OWNED &&
               goal_checked_start(goal, topic, index) > 0;
    }
    return tier->standing == TIER_OWNED && goal_uploads(goal, topic, index) &&
           state_find_store_stranger(tier_state(tier)) < 0 &&
           tier_state(tier)->tier.objects_count < TIER_OBJECTS_MAX;
}

/* Queues the due subtasks, or frees the task if nothing is left. */
static void tier_task_review(struct tier_task *task)
{
    struct tier *tier = task->tier;
    const struct topic *topic = tier_task_topic(task);
    bool is_idle = true;

    for (int i = 0; i < SUBTASK_KINDS; i++) {
        struct subtask *subtask = &task->subtasks[i];

        if (subtask->state == SUBTASK_IDLE && subtask_is_due(subtask)) {
            subtask->state = SUBTASK_QUEUED;
            list_push(&tier->queues[i], &subtask->node);
            env_soon(tier->env, &tier->drive);
        }
        is_idle = is_idle && subtask->state == SUBTASK_IDLE;
    }
    if (is_idle &&
        (topic == NULL ||
         goal_is_met(&task->goal, &topic->partitions[task->key.partition]))) {
        (void)map_remove(&tier->tasks, tier_task_key(&task->key));
        mem_free(task);
    }
}

static void subtask_rest(struct subtask *subtask)
{
    subtask->state = SUBTASK_IDLE;
    tier_task_review(subtask->task);
}

static void subtask_fire(struct env_timer *timer)
{
    struct subtask *subtask = container_of(timer, struct subtask, timer);

    if (!subtask->task->tier->is_stopped) {
        subtask->next(subtask);
    }
}

void subtask_pause(struct subtask *subtask,
                   void (*next)(struct subtask *subtask))
{
    struct tier *tier = subtask->task->tier;

    subtask->next = next;
    env_timer_set(tier->env, &subtask->timer,
                  tier_back_off(tier, &subtask->pause_ms));
}

void subtask_end(struct subtask *subtask, bool has_succeeded)
{
    struct tier *tier = subtask->task->tier;

    upload_free(subtask->upload);
    local_check_free(subtask->check);
    subtask->upload = NULL;
    subtask->check = NULL;
    tier->running_counts[subtask->kind]--;
    env_soon(tier->env, &tier->drive);
    if (has_succeeded) {
        subtask->pause_ms = 0;
        subtask_rest(subtask);
    } else {
        subtask_pause(subtask, subtask_rest);
    }
}

static void tier_tasks_drive(struct env_task *drive)
{
    struct tier *tier = container_of(drive, struct tier, drive);

    for (int i = 0; !tier->is_stopped && i < SUBTASK_KINDS; i++) {
        while (tier->running_counts[i] < SUBTASK_RUNNING_MAX &&
               !list_is_empty(&tier->queues[i])) {
            struct subtask *subtask =
                container_of(list_pop(&tier->queues[i]), struct subtask, node);

            if (subtask_is_due(subtask)) {
                subtask->state = SUBTASK_RUNNING;
                subtask->leader_epoch = subtask->task->goal.leader_epoch;
                tier->running_counts[i]++;
                (i == SUBTASK_UPLOAD ? upload_start
                                     : local_free_start)(subtask);
            } else {
                subtask_rest(subtask);
            }
        }
    }
    if (!tier->is_stopped) {
        tier_commands_send(tier);
    }
}

static struct tier_task *tier_task_find(struct tier *tier, struct tier_key key)
{
    struct tier_task *task = map_find(&tier->tasks, tier_task_key(&key));

    if (task == NULL) {
        task = MEM_NEW(struct tier_task);
        task->tier = tier;
        task->key = key;
        for (int i = 0; i < SUBTASK_KINDS; i++) {
            task->subtasks[i] = (struct subtask){.task = task,
                                                 .kind = (enum subtask_kind)i,
                                                 .timer.fire = subtask_fire};
        }
        (void)map_put(&tier->tasks, tier_task_key(&key), task);
    }
    return task;
}

void tier_tasks_take(struct tier *tier, struct tier_key key,
                     const struct tier_goal *goal)
{
    struct tier_task *task;
    int64_t damage_end;

    if (tier->is_stopped) {
        return;
    }
    task = tier_task_find(tier, key);
    damage_end = task->goal.leader_epoch == goal->leader_epoch
                     ? task->goal.damage_end
                     : 0;
    task->goal = *goal;
    task->goal.damage_end = damage_end;
    tier_task_review(task);
}

void tier_pass_damage(struct tier *tier, struct uuid topic_id,
                      int32_t partition, int64_t end)
{
    const struct topic *topic =
        topics_find_id(&tier_state(tier)->topics, topic_id);
    struct tier_task *task;

    if (tier->is_stopped || topic == NULL) {
        return;
    }
    task = tier_task_find(tier, (struct tier_key){topic_id, partition});
    if (task->goal.leader_epoch != topic->partitions[partition].leader_epoch) {
        task->goal = (struct tier_goal){
            .leader_epoch = topic->partitions[partition].leader_epoch};
    }
    task->goal.damage_end = end;
    tier_task_review(task);
}

void tier_tasks_init(struct tier *tier)
{
    for (int i = 0; i < SUBTASK_KINDS; i++) {
        list_init(&tier->queues[i]);
    }
    list_init(&tier->sending);
    list_init(&tier->sent);
    tier->drive.run = tier_tasks_drive;
}

void tier_tasks_review(struct tier *tier)
{
    struct str key;
    void *task;

    for (size_t at = 0; map_next(&tier->tasks, &at, &key, &task);) {
        tier_task_review(task);
    }
}

void tier_tasks_fini(struct tier *tier)
{
    struct str key;
    void *found;

    for (size_t at = 0; map_next(&tier->tasks, &at, &key, &found);) {
        struct tier_task *task = found;

        for (int i = 0; i < SUBTASK_KINDS; i++) {
            upload_free(task->subtasks[i].upload);
            local_check_free(task->subtasks[i].check);
        }
        mem_free(task);
    }
    map_fini(&tier->tasks);
}
