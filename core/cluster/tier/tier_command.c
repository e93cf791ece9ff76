/* tier_command.c - sends the commands of subtasks. One is in flight at a time,
 * for all partitions that wait for the same type. */
#include "cluster/tier/tier_private.h"

#include "base/array.h"

static void tier_command_begin(struct controller_change *change,
                               const struct subtask *subtask)
{
    struct command_begin_upload *command = &change->command.begin_upload;
    const struct tier_object *row = upload_draft(subtask->upload)->row;

    *ARRAY_PUSH_LEAN(&change->arena, command->partitions,
                     command->partitions_count) =
        (struct command_begin_upload_partition){
            .topic_id = row->topic_id,
            .index = row->partition,
            .leader_epoch = subtask->leader_epoch,
            .random = row->random,
            .first_offset = row->first_offset,
            .end_offset = row->end_offset,
            .records_end = row->records_end,
            .bytes = row->bytes,
            .oldest_at_ms = row->oldest_at_ms,
            .newest_at_ms = row->newest_at_ms,
            .batch_epoch = row->leader_epoch,
            .trailer_bytes = (int32_t)row->trailer_bytes,
            .trailer_crc = (int32_t)row->trailer_crc};
}

static void tier_command_finish(struct controller_change *change,
                                const struct subtask *subtask)
{
    struct command_finish_upload *command = &change->command.finish_upload;
    const struct object_draft *draft = upload_draft(subtask->upload);
    struct command_finish_upload_partition p = {
        .topic_id = draft->row->topic_id,
        .index = draft->row->partition,
        .leader_epoch = subtask->leader_epoch,
        .begin_index = draft->row->index};

    for (int32_t i = 0; i < draft->spans_count; i++) {
        const struct tier_span *span = &draft->spans[i];

        *ARRAY_PUSH_LEAN(&change->arena, p.spans, p.spans_count) =
            (struct command_finish_upload_span){
                span->producer_id, span->producer_epoch, span->is_committed};
    }
    *ARRAY_PUSH_LEAN(&change->arena, command->partitions,
                     command->partitions_count) = p;
}

static void tier_command_raise(struct controller_change *change,
                               const struct subtask *subtask)
{
    struct command_raise_local *command = &change->command.raise_local;

    *ARRAY_PUSH_LEAN(&change->arena, command->partitions,
                     command->partitions_count) =
        (struct command_raise_local_partition){
            .topic_id = subtask->task->key.topic_id,
            .index = subtask->task->key.partition,
            .leader_epoch = subtask->leader_epoch,
            .offset = subtask->offset};
}

static void tier_commands_ended(struct controller_change *change)
{
    struct tier *tier = container_of(change, struct tier, change);

    controller_change_end(change);
    if (tier->is_stopped) {
        return;
    }
    while (!list_is_empty(&tier->sent)) {
        struct subtask *subtask =
            container_of(list_pop(&tier->sent), struct subtask, node);

        subtask->next(subtask);
    }
    env_soon(tier->env, &tier->drive);
}

void tier_commands_send(struct tier *tier)
{
    struct controller_change *change = &tier->change;
    enum command_type type;

    if (!list_is_empty(&tier->sent) || list_is_empty(&tier->sending)) {
        return;
    }
    type = container_of(tier->sending.next, struct subtask, node)->command;
    *change = (struct controller_change){.controller = tier->options.controller,
                                         .done = tier_commands_ended};
    memset(&change->command, 0, sizeof(change->command));
    change->command.type = type;
    list_each_safe(node, &tier->sending)
    {
        const struct subtask *subtask =
            container_of(node, struct subtask, node);

        if (subtask->command != type) {
            continue;
        }
        list_remove(node);
        list_push(&tier->sent, node);
        if (type == COMMAND_BEGIN_UPLOAD) {
            tier_command_begin(change, subtask);
        } else if (type == COMMAND_FINISH_UPLOAD) {
            tier_command_finish(change, subtask);
        } else {
            tier_command_raise(change, subtask);
        }
    }
    controller_change(change);
}

void subtask_send(struct subtask *subtask, enum command_type type,
                  void (*next)(struct subtask *subtask))
{
    struct tier *tier = subtask->task->tier;

    subtask->command = type;
    subtask->next = next;
    list_push(&tier->sending, &subtask->node);
    env_soon(tier->env, &tier->drive);
}
