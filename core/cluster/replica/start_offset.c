/* start_offset.c - proposes new start offsets to the controller.
 *
 * A loop has one command in flight, for all partitions that it leads. The
 * answer does not matter: a leader proposes again until the metadata has its
 * offset. */
#include "cluster/replica/copy.h"

/* Applying a command copies its topics on every node. So proposals are gathered
 * for this time, unless a client waits for one. */
enum { START_OFFSET_GATHER_MS = 1000 };

static void start_offset_send(struct env_timer *timer);

static void start_offset_schedule(struct copies *copies)
{
    copies->raise_pause.fire = start_offset_send;
    env_timer_set(
        copies->env, &copies->raise_pause,
        MAX(copies->raise_at_ms - env_now_ms(copies->env), (int64_t)0));
}

void start_offset_review(struct copy *copy, const struct replica_ends *ends)
{
    const struct replica_core *core = &copy->replica->core;
    int64_t wanted;

    copy->proposed_start = start_offset_core_agreed(core);
    if (start_offset_core_propose(core, ends, &wanted)) {
        int64_t allowed = replica_losses_allow(copy->replica, wanted);

        copy->proposed_start = MIN(wanted, allowed);
    }
    if (copy->proposed_start <= start_offset_core_agreed(core)) {
        list_remove(&copy->raising);
    } else if (list_is_empty(&copy->raising)) {
        list_push(&copy->copies->raising, &copy->raising);
        start_offset_schedule(copy->copies);
    }
}

void start_offset_hurry(struct copies *copies)
{
    copies->raise_at_ms = 0;
    start_offset_schedule(copies);
}

static void start_offset_proposed(struct controller_change *change)
{
    struct copies *copies = container_of(change, struct copies, raise);

    if (!change->err && change->refusals_count == 0 &&
        change->command.raise_start.partitions_count == COPY_ITEMS_MAX) {
        copies->raise_at_ms = 0;
    }
    controller_change_end(change);
    copies->is_raising = false;
    if (copies->is_stopping) {
        replication_end_stop_maybe(copies);
    } else {
        start_offset_schedule(copies);
    }
}

/* A partition stays in the list until it has nothing left to propose. */
static void start_offset_gather(struct copies *copies,
                                struct command_raise_start *command)
{
    struct list proposed;
    struct list *node;

    list_init(&proposed);
    while (command->partitions_count < COPY_ITEMS_MAX &&
           (node = list_pop(&copies->raising)) != NULL) {
        const struct copy *copy = container_of(node, struct copy, raising);

        command->partitions[command->partitions_count++] =
            (struct command_raise_start_partition){
                .topic_id = copy->replica->topic_id,
                .index = copy->replica->partition,
                .leader_epoch = copy->replica->core.leader_epoch,
                .offset = copy->proposed_start};
        list_push(&proposed, node);
    }
    list_move(&proposed, &copies->raising);
}

static void start_offset_send(struct env_timer *timer)
{
    struct copies *copies = container_of(timer, struct copies, raise_pause);
    struct controller_change *change = &copies->raise;
    struct command_raise_start *command = &change->command.raise_start;

    if (copies->is_raising || list_is_empty(&copies->raising)) {
        return;
    }
    *change = (struct controller_change){.controller = copies->controller,
                                         .done = start_offset_proposed,
                                         .command.type = COMMAND_RAISE_START};
    *command = (struct command_raise_start){
        .partitions = arena_array(&change->arena, COPY_ITEMS_MAX,
                                  sizeof(*command->partitions))};
    start_offset_gather(copies, command);
    copies->is_raising = true;
    copies->raise_at_ms = env_now_ms(copies->env) + START_OFFSET_GATHER_MS;
    controller_change(change);
}
