/* state_transactions_core.c - the steps of transactions, and their rows. A part
 * of state_core.c. */
#include "metadata/state/cuts_core.h"
#include "metadata/state/state_checkpoints_core.h"
#include "metadata/state/state_private.h"

/* The row of producer_ids that counts the ids of transactional producers. */
enum { STATE_NO_BROKER = -1 };

static void state_txn_row_number(struct rows *rows, int64_t number)
{
    if (number == -1) {
        rows_null(rows);
    } else {
        rows_i64(rows, number);
    }
}

static void state_txn_row(const struct transaction *transaction,
                          struct rows *rows)
{
    const struct txn_head *head = &transaction->head;

    rows_add(rows, ROW_TXN_PUT);
    rows_text(rows, transaction->id);
    rows_i64(rows, head->producer.id);
    rows_i64(rows, head->producer.epoch);
    rows_i64(rows, head->serial);
    rows_text(rows, str_of(txn_state_name(head->state)));
    rows_i64(rows, head->timeout_ms);
    state_txn_row_number(rows, head->started_at_ms);
    rows_i64(rows, head->updated_at_ms);
    state_txn_row_number(rows, head->previous.id);
    state_txn_row_number(rows, head->previous.epoch);
    state_txn_row_number(rows, head->writer.id);
    state_txn_row_number(rows, head->writer.epoch);
    rows_i64(rows, head->has_aborted);
}

static void state_txn_offset_row(const struct txn_offset *offset,
                                 struct str topic_name, struct rows *rows)
{
    rows_add(rows, ROW_TXN_OFFSET_PUT);
    rows_text(rows, offset->transaction->id);
    rows_text(rows, offset->group_id);
    rows_text(rows, topic_name);
    rows_uuid(rows, offset->partition.topic_id);
    rows_i64(rows, offset->partition.index);
    rows_i64(rows, offset->offset);
    rows_i64(rows, offset->leader_epoch);
    rows_text(rows, offset->metadata);
    rows_i64(rows, offset->at_ms);
    rows_i64(rows, offset->number);
    rows_i64(rows, offset->is_superseded);
}

/* Supersedes the pending offsets of a place that are older than `until`, or all
 * for NULL. */
static void state_supersede_until(struct state_step *step,
                                  const struct offset_place *place,
                                  const struct txn_offset *until)
{
    struct transactions *all = &step->state->transactions;
    struct txn_offset *offset = transactions_find_offset(
        all, place->group_id,
        (struct txn_partition){place->topic_id, place->partition});

    for (; offset != until; offset = offset->later) {
        if (transactions_supersede(all, offset)) {
            state_txn_offset_row(offset, place->topic_name, step->rows);
        }
    }
}

void state_supersede(struct state_step *step, const struct offset_place *place)
{
    state_supersede_until(step, place, NULL);
}

void state_lower_pending(struct state_step *step, struct str transaction,
                         const struct offset_place *place, int64_t to)
{
    struct transactions *all = &step->state->transactions;
    struct transaction *owner = transactions_find(all, transaction);
    struct txn_offset lowered = *transactions_find_own_offset(
        all, owner, place->group_id,
        (struct txn_partition){place->topic_id, place->partition});

    lowered.offset = to;
    lowered.leader_epoch = -1;
    if (str_is_null(pipeline_of_group(place->group_id))) {
        lowered.metadata = STR_LIT("");
    }
    state_txn_offset_row(transactions_put_offset(all, owner, &lowered),
                         place->topic_name, step->rows);
}

bool state_supersede_group(struct state_step *step, struct str group_id)
{
    if (!transactions_supersede_group(&step->state->transactions, group_id)) {
        return false;
    }
    rows_add(step->rows, ROW_TXN_OFFSETS_SUPERSEDE);
    rows_text(step->rows, group_id);
    return true;
}

/* NULL: the partition was deleted since the step was proposed. */
static const struct topic *state_txn_topic(const struct state *state,
                                           struct txn_partition partition)
{
    const struct topic *topic =
        topics_find_id(&state->topics, partition.topic_id);

    return topic != NULL && partition.index >= 0 &&
                   partition.index <
                       topics_resolve(&state->topics, topic)->partitions_count
               ? topic
               : NULL;
}

static void state_txn_join(struct state_step *step,
                           struct transaction *transaction,
                           const struct command_change_transactions_step *c,
                           struct txn_change *change)
{
    struct txn_partition *added = arena_array(
        &step->result->arena, (size_t)c->partitions_count, sizeof(*added));

    change->kind = TXN_CHANGE_JOINED;
    change->partitions = added;
    for (int32_t i = 0; i < c->partitions_count; i++) {
        struct txn_partition partition = {c->partitions[i].topic_id,
                                          c->partitions[i].index};
        const struct topic *topic = state_txn_topic(step->state, partition);

        if (topic != NULL && !topic_is_view(topic) &&
            transactions_add_partition(&step->state->transactions, transaction,
                                       partition)) {
            added[change->partitions_count++] = partition;
            rows_add(step->rows, ROW_TXN_PARTITION_PUT);
            rows_text(step->rows, transaction->id);
            rows_text(step->rows, topic->name);
            rows_uuid(step->rows, topic->id);
            rows_i64(step->rows, partition.index);
        }
    }
}

static void state_txn_offsets(struct state_step *step,
                              struct transaction *transaction,
                              const struct command_change_transactions_step *c)
{
    for (int32_t i = 0; i < c->offsets_count; i++) {
        const struct command_change_transactions_offset *from = &c->offsets[i];
        struct txn_offset offset = {.group_id = c->group_id,
                                    .partition = {from->topic_id, from->index},
                                    .leader_epoch = from->leader_epoch,
                                    .offset = from->offset,
                                    .metadata = from->metadata,
                                    .at_ms = c->at_ms};
        const struct topic *topic =
            state_txn_topic(step->state, offset.partition);

        if (topic != NULL) {
            state_txn_offset_row(
                transactions_put_offset(&step->state->transactions, transaction,
                                        &offset),
                topic->name, step->rows);
        }
    }
}

static void state_txn_commit_offset(struct state_step *step,
                                    const struct txn_offset *offset)
{
    const struct topic *topic = state_txn_topic(step->state, offset->partition);
    struct offset value = {.offset = offset->offset,
                           .leader_epoch = offset->leader_epoch,
                           .committed_at_ms = offset->at_ms,
                           .expire_at_ms = -1};
    struct offset_place place;

    if (topic == NULL || offset->is_superseded) {
        return;
    }
    place = (struct offset_place){.group_id = offset->group_id,
                                  .topic_id = topic->id,
                                  .topic_name = topic->name,
                                  .partition = offset->partition.index};
    if (cuts_ignore(step, &place, &value)) {
        (void)state_commit_checkpoint(step->state, offset, step->rows);
        return;
    }
    state_losses_follow_commit(step, &place, offset);
    value.pace = state_pace(step->state, &place, &value);
    value.progress = state_progress(step->state, &place, &value);
    state_put_offset(step, &place, &value,
                     state_commit_checkpoint(step->state, offset, step->rows));
    state_supersede_until(step, &place, offset);
}

static void state_txn_copy_partitions(struct state_step *step,
                                      const struct transaction *transaction,
                                      struct txn_change *change)
{
    int32_t count = transaction->partitions_count;
    struct txn_partition *copy =
        arena_array(&step->result->arena, (size_t)count, sizeof(*copy));

    for (int32_t i = 0; i < count; i++) {
        copy[i] = transaction->partitions[i];
    }
    change->partitions = copy;
    change->partitions_count = count;
}

static void state_txn_decide(struct state_step *step,
                             struct transaction *transaction,
                             struct txn_change *change)
{
    change->kind = TXN_CHANGE_DECIDED;
    state_txn_copy_partitions(step, transaction, change);
    if (transaction->offsets_count == 0) {
        return;
    }
    for (int32_t i = 0; change->is_commit && i < transaction->offsets_count;
         i++) {
        state_txn_commit_offset(step, transaction->offsets[i]);
    }
    transactions_clear_offsets(&step->state->transactions, transaction);
    rows_add(step->rows, ROW_TXN_OFFSETS_DELETE);
    rows_text(step->rows, transaction->id);
}

static void state_txn_complete(struct state_step *step,
                               struct transaction *transaction,
                               struct txn_change *change)
{
    change->kind = TXN_CHANGE_COMPLETED;
    state_txn_copy_partitions(step, transaction, change);
    transactions_clear_partitions(&step->state->transactions, transaction);
    rows_add(step->rows, ROW_TXN_PARTITIONS_DELETE);
    rows_text(step->rows, transaction->id);
}

static struct txn_change *state_txn_note(struct state_result *result,
                                         struct str id,
                                         const struct txn_head *head)
{
    struct txn_change *change = &result->txn_changes[result->txn_changes_count];

    result->txn_changes_count++;
    *change =
        (struct txn_change){.kind = TXN_CHANGE_OTHER,
                            .id = arena_str(&result->arena, id),
                            .writer = head->writer,
                            .serial = head->serial,
                            .marker_epoch = txn_head_marker_epoch(head),
                            .is_commit = head->state == TXN_PREPARE_COMMIT ||
                                         head->state == TXN_COMPLETE_COMMIT};
    return change;
}

/* Computes the head after a step. False: the step is refused. */
static bool state_txn_advance(struct state_step *step,
                              const struct transaction *transaction,
                              const struct command_change_transactions_step *c,
                              struct txn_head *head)
{
    struct txn_step change = state_txn_step(c);
    int64_t producer_id = step->state->producer_id_next;
    bool has_partitions =
        transaction != NULL && transaction->partitions_count > 0;

    *head = transaction == NULL ? txn_head_none() : transaction->head;
    if (!txn_head_accepts(head, &change) ||
        (txn_head_needs_producer_id(head, &change) &&
         !state_take_producer_ids(step, &(struct command_allocate_producer_ids){
                                            .broker_id = STATE_NO_BROKER,
                                            .count = 1,
                                            .at_ms = c->at_ms}))) {
        return false;
    }
    txn_head_apply(head, &change, producer_id);
    if (change.kind == TXN_STEP_DECIDE && !has_partitions) {
        change.kind = TXN_STEP_COMPLETE; /* there is no marker to wait for */
        txn_head_apply(head, &change, -1);
    }
    return true;
}

static bool state_txn_apply(struct state_step *step,
                            const struct command_change_transactions_step *c)
{
    struct transactions *all = &step->state->transactions;
    struct transaction *transaction = transactions_find(all, c->id);
    struct txn_change *change;
    struct txn_head head;

    if (!state_txn_advance(step, transaction, c, &head)) {
        return false;
    }
    change = state_txn_note(step->result, c->id, &head);
    if (c->kind == TXN_STEP_FORGET) {
        transactions_remove(all, transaction);
        rows_add(step->rows, ROW_TXN_DELETE);
        rows_text(step->rows, c->id);
        return true;
    }
    transaction = transactions_put(all, c->id, &head);
    state_txn_row(transaction, step->rows);
    if (c->kind == TXN_STEP_JOIN) {
        state_txn_join(step, transaction, c, change);
    } else if (c->kind == TXN_STEP_OFFSETS) {
        state_txn_offsets(step, transaction, c);
    } else if (c->kind == TXN_STEP_DECIDE) {
        state_txn_decide(step, transaction, change);
    } else if (c->kind == TXN_STEP_COMPLETE) {
        state_txn_complete(step, transaction, change);
    }
    return true;
}

/* Steps fail one by one: the command as a whole is never refused. */
enum err state_change_transactions(struct state_step *step,
                                   const struct command_change_transactions *c)
{
    struct state_result *result = step->result;

    result->txn_changes = arena_array(&result->arena, (size_t)c->steps_count,
                                      sizeof(*result->txn_changes));
    for (int32_t i = 0; i < c->steps_count; i++) {
        if (!state_txn_apply(step, &c->steps[i])) {
            state_refuse(result, (uint32_t)i, ERR_INVALID_TXN_STATE);
        }
    }
    return ERR_NONE;
}

struct txn_step state_txn_step(const struct command_change_transactions_step *c)
{
    return (struct txn_step){.kind = (enum txn_step_kind)c->kind,
                             .producer = {c->producer_id, c->epoch},
                             .serial = c->serial,
                             .bump = (enum txn_bump)c->bump,
                             .is_commit = c->is_commit,
                             .timeout_ms = c->timeout_ms,
                             .at_ms = c->at_ms};
}
