/* repair_marks.c - see repair_marks.h. */
#include "cluster/repair/repair_marks.h"

enum {
    MARKS_MAX = 1000, /* in one command */
    MARKS_PAUSE_MS = 100,
    MARKS_RETRY_MS = 1000,
};

struct repair_marks {
    struct controller_task task;
    const struct replicas *replicas;
};

static void marks_compare(struct repair_marks *marks, const struct topic *topic,
                          struct command_mark_damage *c)
{
    for (int32_t i = 0;
         i < topic->partitions_count && c->partitions_count < MARKS_MAX; i++) {
        const struct topic_partition *p = &topic->partitions[i];
        struct replica *replica = replicas_find(marks->replicas, topic->id, i);
        bool is_marked =
            broker_ids_have(p->damaged, p->damaged_count, c->broker_id);

        if (replica == NULL && is_marked) { /* its log is not open yet */
            controller_task_schedule(&marks->task, MARKS_RETRY_MS);
        } else if (replica != NULL &&
                   replica_needs_repair(replica) != is_marked &&
                   broker_ids_have(p->replicas, p->replicas_count,
                                   c->broker_id)) {
            if (c->partitions == NULL) {
                c->partitions = arena_array(&marks->task.change.arena,
                                            MARKS_MAX, sizeof(*c->partitions));
            }
            c->partitions[c->partitions_count++] =
                (struct command_mark_damage_partition){.topic_id = topic->id,
                                                       .index = i,
                                                       .is_damaged =
                                                           !is_marked};
        }
    }
}

static bool marks_run(struct controller_task *task)
{
    struct repair_marks *marks = container_of(task, struct repair_marks, task);
    const struct state *state = controller_state(task->controller);
    struct command_mark_damage *c = &task->change.command.mark_damage;
    struct topic *topic;

    if (state->schema_version < STATE_SCHEMA_OF_FEATURES) {
        return false;
    }
    task->change.term = 0; /* any broker proposes it */
    task->change.command.type = COMMAND_MARK_DAMAGE;
    *c = (struct command_mark_damage){
        .broker_id = controller_node_id(task->controller),
        .broker_epoch = controller_broker_epoch(task->controller)};
    for (size_t at = 0; topics_next(&state->topics, &at, &topic);) {
        marks_compare(marks, topic, c);
    }
    return c->partitions_count > 0;
}

static void marks_wake(struct controller_watch *watch)
{
    controller_task_schedule(container_of(watch, struct controller_task, watch),
                             MARKS_PAUSE_MS);
}

/* A command of this broker whose outcome was unknown may be applied late. */
static void marks_applied(struct controller_watch *watch,
                          const struct state_result *result)
{
    if (result->type == COMMAND_MARK_DAMAGE ||
        result->type == COMMAND_REASSIGN || result->type == COMMAND_MIGRATE) {
        marks_wake(watch);
    }
}

struct controller_task *repair_marks_open(struct controller *controller,
                                          const struct replicas *replicas)
{
    static const struct controller_task_type type = {
        .bytes = sizeof(struct repair_marks),
        .watch = {.applied = marks_applied, .installed = marks_wake},
        .run = marks_run,
        .pause_ms = MARKS_PAUSE_MS,
        .retry_ms = MARKS_RETRY_MS};
    struct controller_task *task = controller_task_open(controller, &type);

    container_of(task, struct repair_marks, task)->replicas = replicas;
    return task;
}
