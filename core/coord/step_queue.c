/* step_queue.c - two lists of steps, and the command that the second makes. */
#include "coord/step_queue.h"

static struct queued_step *queued_step_of(struct list *node)
{
    return container_of(node, struct queued_step, node);
}

void step_queue_index(struct step_queue *queue, struct map *groups)
{
    list_each(node, &queue->open)
    {
        struct queued_step *step = queued_step_of(node);

        if (step->command->offsets_count > 0 &&
            map_find(groups, step->command->group_id) == NULL) {
            (void)map_put(groups, step->command->group_id, step);
        }
    }
}

bool step_queue_gather(struct step_queue *queue, size_t bytes_max,
                       uint64_t before)
{
    struct controller_change *change = &queue->change;
    struct command_change_transactions *command =
        &change->command.change_transactions;
    size_t bytes = 0;
    size_t count = 0;

    list_each_safe(node, &queue->open)
    {
        const struct queued_step *step = queued_step_of(node);

        bytes += step->bytes;
        if ((count > 0 && bytes > bytes_max) ||
            (step->command->offsets_count > 0 && step->arrival > before)) {
            break;
        }
        list_remove(node);
        list_push(&queue->proposed, node);
        count++;
    }
    if (count == 0) {
        return false;
    }
    *change =
        (struct controller_change){.command.type = COMMAND_CHANGE_TRANSACTIONS};
    command->steps =
        arena_array(&change->arena, count, sizeof(*command->steps));
    list_each(node, &queue->proposed)
    {
        command->steps[command->steps_count++] = *queued_step_of(node)->command;
    }
    return true;
}

static void step_queue_answer(struct list *steps)
{
    struct list *node;

    while ((node = list_pop(steps)) != NULL) {
        queued_step_of(node)->done(queued_step_of(node));
    }
}

void step_queue_settle(struct step_queue *queue)
{
    struct controller_change *change = &queue->change;
    uint32_t refusal = 0;
    uint32_t entry = 0;

    list_each(node, &queue->proposed)
    {
        bool is_refused = refusal < change->refusals_count &&
                          change->refusals[refusal].entry == entry;

        queued_step_of(node)->err =
            is_refused ? change->refusals[refusal++].err : change->err;
        entry++;
    }
    controller_change_end(change);
    step_queue_answer(&queue->proposed);
}

void step_queue_refuse_open(struct step_queue *queue, enum err err)
{
    struct list refused;

    list_init(&refused);
    list_move(&queue->open, &refused);
    list_each(node, &refused)
    {
        queued_step_of(node)->err = err;
    }
    step_queue_answer(&refused);
}
