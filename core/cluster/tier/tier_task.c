/* tier_task.c - keeps the wishes of this broker's leaders, and lets their
 * duties take turns.
 *
 * A duty finds its work in the metadata each time, so a refused command, a new
 * config or a new leader needs no message. */
#include "cluster/tier/tier_private.h"

#include "base/mem.h"

enum { DUTY_RUNNING_MAX = 4 }; /* of each kind */

static struct str tier_task_key(const struct tier_key *key)
{
    return str_sub(key, sizeof(*key));
}

/* NULL: this broker does not lead the partition in the wish's epoch. */
static const struct topic *tier_task_topic(const struct tier_task *task)
{
    const struct topic *topic =
        topics_find_id(&tier_state(task->tier)->topics, task->key.topic_id);
    const struct topic_partition *p =
        topic == NULL ? NULL : &topic->partitions[task->key.partition];

    return p != NULL && p->leader_epoch == task->wish.leader_epoch &&
                   p->leader ==
                       controller_node_id(task->tier->options.controller)
               ? topic
               : NULL;
}

const struct topic *duty_topic(const struct duty *duty)
{
    const struct topic *topic = tier_task_topic(duty->task);

    return topic != NULL &&
                   (duty->state != DUTY_RUNNING ||
                    duty->leader_epoch == duty->task->wish.leader_epoch) &&
                   topic->partitions[duty->task->key.partition].tier != NULL
               ? topic
               : NULL;
}

struct log *duty_log(const struct duty *duty)
{
    const struct tier_task *task = duty->task;
    const struct tier_replicas *replicas = &task->tier->replicas;

    return replicas->find_log(replicas->arg, task->key.topic_id,
                              task->key.partition, task->wish.leader_epoch);
}

static bool duty_is_due(const struct duty *duty)
{
    const struct tier_wish *wish = &duty->task->wish;
    const struct tier *tier = duty->task->tier;
    const struct topic *topic = duty_topic(duty);
    int32_t index = duty->task->key.partition;

    if (topic == NULL) {
        return false;
    }
    if (duty->kind == DUTY_FREE) {
        return tier->standing == TIER_OWNED &&
               wish_checked_start(wish, topic, index) > 0;
    }
    return tier->standing == TIER_OWNED && wish_uploads(wish, topic, index) &&
           state_find_store_stranger(tier_state(tier)) < 0 &&
           tier_state(tier)->tier.objects_count < TIER_OBJECTS_MAX;
}

/* Queues the due duties, or frees the task if nothing is left. */
static void tier_task_review(struct tier_task *task)
{
    struct tier *tier = task->tier;
    const struct topic *topic = tier_task_topic(task);
    bool is_idle = true;

    for (int i = 0; i < DUTY_KINDS; i++) {
        struct duty *duty = &task->duties[i];

        if (duty->state == DUTY_IDLE && duty_is_due(duty)) {
            duty->state = DUTY_QUEUED;
            list_push(&tier->queues[i], &duty->node);
            env_soon(tier->env, &tier->drive);
        }
        is_idle = is_idle && duty->state == DUTY_IDLE;
    }
    if (is_idle &&
        (topic == NULL ||
         wish_is_met(&task->wish, &topic->partitions[task->key.partition]))) {
        (void)map_remove(&tier->tasks, tier_task_key(&task->key));
        mem_free(task);
    }
}

static void duty_rest(struct duty *duty)
{
    duty->state = DUTY_IDLE;
    tier_task_review(duty->task);
}

static void duty_fire(struct env_timer *timer)
{
    struct duty *duty = container_of(timer, struct duty, timer);

    if (!duty->task->tier->is_stopped) {
        duty->next(duty);
    }
}

void duty_pause(struct duty *duty, void (*next)(struct duty *duty))
{
    struct tier *tier = duty->task->tier;

    duty->next = next;
    env_timer_set(tier->env, &duty->timer,
                  tier_back_off(tier, &duty->pause_ms));
}

void duty_end(struct duty *duty, bool has_succeeded)
{
    struct tier *tier = duty->task->tier;

    upload_free(duty->upload);
    local_check_free(duty->check);
    duty->upload = NULL;
    duty->check = NULL;
    tier->running_counts[duty->kind]--;
    env_soon(tier->env, &tier->drive);
    if (has_succeeded) {
        duty->pause_ms = 0;
        duty_rest(duty);
    } else {
        duty_pause(duty, duty_rest);
    }
}

static void tier_tasks_drive(struct env_task *drive)
{
    struct tier *tier = container_of(drive, struct tier, drive);

    for (int i = 0; !tier->is_stopped && i < DUTY_KINDS; i++) {
        while (tier->running_counts[i] < DUTY_RUNNING_MAX &&
               !list_is_empty(&tier->queues[i])) {
            struct duty *duty =
                container_of(list_pop(&tier->queues[i]), struct duty, node);

            if (duty_is_due(duty)) {
                duty->state = DUTY_RUNNING;
                duty->leader_epoch = duty->task->wish.leader_epoch;
                tier->running_counts[i]++;
                (i == DUTY_UPLOAD ? upload_start : local_free_start)(duty);
            } else {
                duty_rest(duty);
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
        for (int i = 0; i < DUTY_KINDS; i++) {
            task->duties[i] = (struct duty){.task = task,
                                            .kind = (enum duty_kind)i,
                                            .timer.fire = duty_fire};
        }
        (void)map_put(&tier->tasks, tier_task_key(&key), task);
    }
    return task;
}

void tier_tasks_take(struct tier *tier, struct tier_key key,
                     const struct tier_wish *wish)
{
    struct tier_task *task;
    int64_t damage_end;

    if (tier->is_stopped) {
        return;
    }
    task = tier_task_find(tier, key);
    damage_end = task->wish.leader_epoch == wish->leader_epoch
                     ? task->wish.damage_end
                     : 0;
    task->wish = *wish;
    task->wish.damage_end = damage_end;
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
    if (task->wish.leader_epoch != topic->partitions[partition].leader_epoch) {
        task->wish = (struct tier_wish){
            .leader_epoch = topic->partitions[partition].leader_epoch};
    }
    task->wish.damage_end = end;
    tier_task_review(task);
}

void tier_tasks_init(struct tier *tier)
{
    for (int i = 0; i < DUTY_KINDS; i++) {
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

        for (int i = 0; i < DUTY_KINDS; i++) {
            upload_free(task->duties[i].upload);
            local_check_free(task->duties[i].check);
        }
        mem_free(task);
    }
    map_fini(&tier->tasks);
}
