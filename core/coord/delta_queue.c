/* delta_queue.c - two lists of deltas, and the command of the second. */
#include "coord/delta_queue.h"

#include "consumer/consumer_command_core.h"

static struct queued_delta *queued_delta_of(struct list *node)
{
    return container_of(node, struct queued_delta, node);
}

void delta_queue_take(struct delta_queue *queue, const struct state *state,
                      int64_t wall_ms, uint64_t arrival)
{
    list_each(node, &queue->open)
    {
        struct queued_delta *queued = queued_delta_of(node);
        struct consumer_group *group = queued->group;
        struct consumer_delta delta;

        if (queued->bytes > 0) {
            continue;
        }
        delta = consumer_store_begin(group, &queued->arena);
        queued->bytes = consumer_command_from_delta(
            group->id, &delta, &queued->arena, &queued->command);
        queued->command.coordinator_epoch =
            state_find_coordinator(state, group->id)->epoch;
        queued->command.at_ms = wall_ms;
        queued->arrival = arrival;
    }
}

bool delta_queue_gather(struct delta_queue *queue, size_t bytes_max,
                        uint64_t before)
{
    struct controller_change *change = &queue->change;
    struct command_change_groups *command = &change->command.change_groups;
    size_t bytes = 0;
    size_t count = 0;

    list_each_safe(node, &queue->open)
    {
        const struct queued_delta *queued = queued_delta_of(node);

        bytes += queued->bytes;
        if ((count > 0 && bytes > bytes_max) || queued->arrival > before) {
            break;
        }
        list_remove(node);
        list_push(&queue->proposed, node);
        count++;
    }
    if (count == 0) {
        return false;
    }
    *change = (struct controller_change){.command.type = COMMAND_CHANGE_GROUPS};
    command->groups =
        arena_array(&change->arena, count, sizeof(*command->groups));
    list_each(node, &queue->proposed)
    {
        command->groups[command->groups_count++] =
            queued_delta_of(node)->command;
    }
    return true;
}

static void delta_queue_finish(struct list *node)
{
    struct queued_delta *queued = queued_delta_of(node);

    list_remove(node);
    arena_reset(&queued->arena);
    queued->done(queued);
}

void delta_queue_settle(struct delta_queue *queue)
{
    struct controller_change *change = &queue->change;
    uint32_t refusal = 0;

    for (uint32_t entry = 0; !list_is_empty(&queue->proposed); entry++) {
        bool is_refused = refusal < change->refusals_count &&
                          change->refusals[refusal].entry == entry;

        queued_delta_of(queue->proposed.next)->err =
            is_refused ? change->refusals[refusal++].err : change->err;
        delta_queue_finish(queue->proposed.next);
    }
    controller_change_end(change);
}

void delta_queue_drop_closed(struct delta_queue *queue)
{
    list_each_safe(node, &queue->open)
    {
        if (queued_delta_of(node)->group == NULL) {
            delta_queue_finish(node);
        }
    }
}
