/* tier_local.c - raises the local start, so that the replicas free their disks.
 *
 * That deletes the last copies outside the store. So the leader first checks
 * that its cluster owns the store, and reads the trailers of the objects back.
 * So does a leader that lacks those records, since other replicas may have
 * them. */
#include "cluster/tier/tier_private.h"

#include "base/mem.h"

struct tier_check {
    struct subtask *subtask;
    struct tier *tier;
    struct store_job job;
    struct owner own;
    int64_t lowest_start; /* objects below it have no local copy to keep */
    const struct tier_object *objects[GOAL_OBJECTS_MAX];
    int32_t count;
    int32_t good_count;
    enum err err; /* of the next one */
    struct store_failure failure;
};

void local_check_free(struct tier_check *check)
{
    for (int32_t i = 0; check != NULL && i < check->count; i++) {
        sorted_list_item_unref(check->objects[i]);
    }
    mem_free(check);
}

static void local_raised(struct subtask *subtask)
{
    const struct topic *topic = subtask_topic(subtask);

    subtask_end(
        subtask,
        topic == NULL ||
            topic->partitions[subtask->task->key.partition].start.offset >=
                subtask->offset);
}

static void local_check_run(struct store_job *job, struct store_client *client)
{
    struct tier_check *check = container_of(job, struct tier_check, job);
    struct store_failure failure;

    if (tier_ask_owner(check->tier, client, &check->own, &check->failure) !=
        TIER_OWNED) {
        check->err = ERR_DISK;
    }
    while (!check->err && check->good_count < check->count) {
        const struct tier_object *object = check->objects[check->good_count];
        struct trailer trailer = {0};

        if (object->state != TIER_LOST &&
            object->end_offset > check->lowest_start) {
            check->err = tier_count(
                check->tier, TIER_GET,
                tier_get_trailer(client, object, &trailer, &check->failure),
                object->trailer_bytes);
        }
        trailer_fini(&trailer);
        check->good_count += check->err == ERR_NONE;
    }
    if (check->err == ERR_DAMAGED && check->good_count == 0 &&
        tier_ask_owner(check->tier, client, &check->own, &failure) !=
            TIER_OWNED) {
        check->failure = failure;
        check->err = ERR_DISK; /* the store has gone away just now */
    }
}

static void local_check_done(struct store_job *job)
{
    struct tier_check *check = container_of(job, struct tier_check, job);
    struct subtask *subtask = check->subtask;
    const struct topic *topic;

    if (check->tier->is_stopped) {
        return;
    }
    topic = subtask_topic(subtask);
    tier_note_result(check->tier, TIER_GET,
                     check->err == ERR_DISK ? &check->failure : NULL);
    for (int32_t i = 0; i < check->good_count; i++) {
        if (check->objects[i]->end_offset > check->lowest_start) {
            tier_clear_damage(check->tier, check->objects[i], TIER_TRAILER);
        }
    }
    if (topic != NULL && check->good_count > 0) {
        /* The config may have changed during the check. */
        subtask->offset = MIN(check->objects[check->good_count - 1]->end_offset,
                              goal_checked_start(&subtask->task->goal, topic,
                                                 subtask->task->key.partition));
        subtask_send(subtask, COMMAND_RAISE_LOCAL, local_raised);
    } else if (topic != NULL && check->err == ERR_DAMAGED) {
        upload_again(subtask, check->objects[0], &check->failure);
    } else {
        subtask_end(subtask, false);
    }
}

void local_free_start(struct subtask *subtask)
{
    int32_t index = subtask->task->key.partition;
    const struct topic *topic = subtask_topic(subtask);
    const struct topic_partition *p = &topic->partitions[index];
    int64_t end = goal_checked_start(&subtask->task->goal, topic, index);
    struct tier_check *check = subtask->check = MEM_NEW(struct tier_check);

    check->subtask = subtask;
    check->tier = subtask->task->tier;
    check->lowest_start = subtask->task->goal.lowest_start;
    check->own = tier_own(check->tier);
    check->job =
        (struct store_job){.run = local_check_run, .done = local_check_done};
    for (int64_t offset = p->start.offset; offset < end;
         offset = check->objects[check->count++]->end_offset) {
        check->objects[check->count] =
            sorted_list_item_ref(tier_partition_find(p->tier, offset));
    }
    store_pool_submit(check->tier->readers, &check->job);
}
