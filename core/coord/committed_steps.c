/* committed_steps.c - the steps of transactions in the batches of committed.c.
 *
 * A batch is up to two commands, which are proposed in one turn and so share a
 * sync: first the plain commits, then the steps. Only the offsets of one group
 * must keep their order across the two. So a plain commit stays behind for the
 * next batch if pending offsets of its group came before it, and pending
 * offsets stay behind if they came after a plain commit that did. */
#include "coord/committed_steps.h"

#include "base/trace.h"
#include "coord/coordinator_private.h"

static struct committed_step *committed_step_of(struct list *node)
{
    return container_of(node, struct committed_step, node);
}

static bool committed_step_has_offsets(const struct committed_step *step)
{
    return step->command->offsets_count > 0;
}

void committed_steps_add(struct coordinator *coordinator,
                         struct committed_step *step)
{
    struct committed *committed = &coordinator->committed;

    step->arrival = committed->arrivals++;
    list_push(&committed->open_steps, &step->node);
    if (committed->in_flight == 0) {
        env_soon(coordinator->env, &committed->soon);
    }
}

void committed_steps_index(struct committed *committed, struct map *groups)
{
    list_each(node, &committed->open_steps)
    {
        struct committed_step *step = committed_step_of(node);

        if (committed_step_has_offsets(step) &&
            map_find(groups, step->command->group_id) == NULL) {
            (void)map_put(groups, step->command->group_id, step);
        }
    }
}

static void committed_steps_answer(struct list *steps)
{
    struct list *node;

    while ((node = list_pop(steps)) != NULL) {
        committed_step_of(node)->done(committed_step_of(node));
    }
}

void committed_steps_refuse_open(struct committed *committed, enum err err)
{
    struct list refused;

    list_init(&refused);
    list_move(&committed->open_steps, &refused);
    list_each(node, &refused)
    {
        committed_step_of(node)->err = err;
    }
    committed_steps_answer(&refused);
}

static void committed_steps_done(struct controller_change *change)
{
    struct committed *committed =
        container_of(change, struct committed, steps_change);
    struct coordinator *coordinator = committed->coordinator;
    uint32_t refusal = 0;
    uint32_t entry = 0;

    if (change->err != ERR_NONE && change->err != ERR_FULL) {
        trace_gated(&coordinator->failures, env_now_ms(coordinator->env),
                    COORDINATOR_LINES_A_SECOND,
                    "could not store a change of transactions: %s",
                    change->why.text);
    }
    list_each(node, &committed->proposed_steps)
    {
        bool is_refused = refusal < change->refusals_count &&
                          change->refusals[refusal].entry == entry;

        committed_step_of(node)->err =
            is_refused ? change->refusals[refusal++].err : change->err;
        entry++;
    }
    controller_change_end(change);
    committed_steps_answer(&committed->proposed_steps);
    committed_landed(committed);
    coordinator_change_done(coordinator);
}

bool committed_steps_gather(struct committed *committed, uint64_t before)
{
    struct controller_change *change = &committed->steps_change;
    struct command_change_transactions *command =
        &change->command.change_transactions;
    size_t bytes = 0;
    size_t count = 0;

    list_each_safe(node, &committed->open_steps)
    {
        const struct committed_step *step = committed_step_of(node);

        bytes += step->bytes;
        if ((count > 0 && bytes > COMMITTED_BATCH_BYTES) ||
            (committed_step_has_offsets(step) && step->arrival > before)) {
            break;
        }
        list_remove(node);
        list_push(&committed->proposed_steps, node);
        count++;
    }
    if (count == 0) {
        return false;
    }
    *change = (struct controller_change){.done = committed_steps_done};
    change->command.type = COMMAND_CHANGE_TRANSACTIONS;
    command->steps =
        arena_array(&change->arena, count, sizeof(*command->steps));
    list_each(node, &committed->proposed_steps)
    {
        command->steps[command->steps_count++] =
            *committed_step_of(node)->command;
    }
    return true;
}
