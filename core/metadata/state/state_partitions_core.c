/* state_partitions_core.c - applies the commands that list partitions:
 * alter_isr, mark_damage, raise_start, elect_leaders and reassign.
 * election_core.c has their rules. */
#include "metadata/model/mirror_core.h"
#include "metadata/state/batch_core.h"
#include "metadata/state/cuts_core.h"
#include "metadata/state/tier_draft_core.h"

/* Applies either the entries for lanes or the other entries. */
static void state_alter_isr_of(struct batch *batch,
                               const struct command_alter_isr *c, bool lanes)
{
    for (int32_t i = 0; i < c->partitions_count; i++) {
        const struct command_alter_isr_partition *p = &c->partitions[i];
        struct draft *draft = batch_find(batch, p->topic_id, p->index);

        if (draft == NULL) {
            batch->outcomes[i].err = ERR_UNKNOWN_TOPIC_OR_PARTITION;
        } else if (batch_is_lanes(batch, p->topic_id) == lanes) {
            struct election e = draft_election(draft, p->index);

            batch->outcomes[i].err = election_alter_isr(
                &e, lanes ? e.journal : e.partition, c->broker_id, p);
        }
    }
}

enum err state_alter_isr(struct state_step *step,
                         const struct command_alter_isr *c)
{
    enum err err = state_check_broker(step, c->broker_id, c->broker_epoch);
    struct batch batch;

    if (err != ERR_NONE) {
        return err;
    }
    batch = batch_begin(step, c->partitions_count);
    state_alter_isr_of(&batch, c, true);
    state_alter_isr_of(&batch, c, false);
    batch_end(&batch);
    return ERR_NONE;
}

enum err state_mark_damage(struct state_step *step,
                           const struct command_mark_damage *c)
{
    enum err err = state_check_broker(step, c->broker_id, c->broker_epoch);
    struct batch batch;

    if (err != ERR_NONE) {
        return err;
    }
    batch = batch_begin(step, c->partitions_count);
    for (int32_t i = 0; i < c->partitions_count; i++) {
        const struct command_mark_damage_partition *p = &c->partitions[i];
        struct draft *draft = batch_find(&batch, p->topic_id, p->index);

        if (draft == NULL) {
            batch.outcomes[i].err = ERR_UNKNOWN_TOPIC_OR_PARTITION;
        } else {
            struct election e = draft_election(draft, p->index);

            election_mark_damage(
                &e,
                batch_is_lanes(&batch, p->topic_id) ? e.journal : e.partition,
                c->broker_id, p->is_damaged);
        }
    }
    batch_end(&batch);
    return ERR_NONE;
}

enum err state_raise_start(struct state_step *step,
                           const struct command_raise_start *c)
{
    struct batch batch = batch_begin(step, c->partitions_count);

    for (int32_t i = 0; i < c->partitions_count; i++) {
        const struct command_raise_start_partition *p = &c->partitions[i];
        struct draft *draft = batch_find(&batch, p->topic_id, p->index);
        enum err *err = &batch.outcomes[i].err;

        if (draft == NULL) {
            *err = ERR_UNKNOWN_TOPIC_OR_PARTITION;
        } else if (batch_is_lanes(&batch, p->topic_id)) {
            *err = election_raise_start(&draft->journals[p->index],
                                        p->leader_epoch, p->offset);
        } else {
            *err = election_raise_start(&draft->partitions[p->index],
                                        p->leader_epoch, p->offset);
            if (*err == ERR_NONE) {
                tier_draft_raise_start(draft, p->index, p->offset);
            }
        }
    }
    batch_end(&batch);
    return ERR_NONE;
}

enum err state_elect_leaders(struct state_step *step,
                             const struct command_elect_leaders *c)
{
    struct batch batch = batch_begin(step, c->partitions_count);
    struct arena *arena = &step->state->arena;
    struct cut *cuts =
        arena_array(arena, (size_t)c->partitions_count, sizeof(*cuts));
    size_t count = 0;

    for (int32_t i = 0; i < c->partitions_count; i++) {
        const struct command_elect_leaders_partition *p = &c->partitions[i];
        struct draft *draft = batch_find(&batch, p->topic_id, p->index);

        if (draft == NULL || batch_is_lanes(&batch, p->topic_id)) {
            batch.outcomes[i].err = ERR_UNKNOWN_TOPIC_OR_PARTITION;
        } else {
            struct election e = draft_election(draft, p->index);

            cuts[count] = cuts_of_election(e.partition, p);
            batch.outcomes[i].err =
                p->is_forced ? election_force(&e, p->broker_id)
                             : election_elect(&e, p->broker_id, p->is_unclean);
            count += p->has_end && batch.outcomes[i].err == ERR_NONE;
        }
    }
    batch_end(&batch);
    cuts_apply(step, cuts_find(step->state, cuts, count, arena),
               STR_LIT("elect"), c->at_ms);
    return ERR_NONE;
}

static enum err state_reassign_one(struct draft *draft,
                                   const struct command_reassign *c,
                                   const struct command_reassign_partition *p)
{
    struct election e = draft_election(draft, p->index);
    int32_t copies = topic_partition_target_count(e.partition);
    enum err err;

    if (p->expected_count > 0 &&
        !broker_ids_eq(p->expected, p->expected_count, e.partition->replicas,
                       e.partition->replicas_count)) {
        return ERR_INVALID_UPDATE_VERSION;
    }
    if (c->keeps_factor && p->replicas_count > 0 &&
        p->replicas_count != copies) {
        return ERR_INVALID_REPLICATION_FACTOR;
    }
    err = election_reassign(&e, p->replicas, p->replicas_count,
                            c->is_automatic ? e.partition->move_bytes_per_second
                                            : c->bytes_per_second);
    if (!c->is_automatic &&
        topic_partition_target_count(e.partition) != copies) {
        draft->replication_factor = TOPIC_FACTOR_BY_HAND;
    }
    return err;
}

enum err state_reassign(struct state_step *step,
                        const struct command_reassign *c)
{
    struct batch batch = batch_begin(step, c->partitions_count);

    for (int32_t i = 0; i < c->partitions_count; i++) {
        const struct command_reassign_partition *p = &c->partitions[i];
        struct draft *draft = batch_find(&batch, p->topic_id, p->index);

        batch.outcomes[i].err =
            draft == NULL || batch_is_lanes(&batch, p->topic_id)
                ? ERR_UNKNOWN_TOPIC_OR_PARTITION
                : state_reassign_one(draft, c, p);
    }
    for (struct draft *d = batch.newest; d != NULL; d = d->next) {
        state_audit_replicas(step, d->topic, d->partitions, c);
    }
    batch_end(&batch);
    return ERR_NONE;
}

/* A new log needs no proposal. p: NULL is accepted. */
static void state_start_at_zero(struct topic_partition *p)
{
    if (p != NULL) {
        p->start.offset = 0;
    }
}

void state_settle_topic(struct state_step *step, int16_t replication_factor)
{
    struct state *state = step->state;
    const struct topic *topic = step->result->topic_after;
    const struct topic *before = step->result->topic_before;
    struct draft *draft;

    if (state->schema_version < STATE_SCHEMA_OF_REPLICATION) {
        return;
    }
    draft = draft_new(step, topics_find_owner(&state->topics, topic),
                      &state->arena);
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        struct election e = draft_election(draft, i);

        if (topic->is_lanes) {
            /* It is new and empty, so it starts out like its partition. */
            draft->journals[i] = topic_partition_untiered(e.partition);
            draft->journals[i].partition_epoch = 1;
            draft->journals[i].damaged_count = 0;
        } else {
            election_settle(&e);
        }
        /* A backup with earlier metadata then leaves out all local batches. */
        if (before != NULL && before->settings.mirror != MIRROR_PROMOTED &&
            topic->settings.mirror == MIRROR_PROMOTED) {
            election_renew(&e);
        }
        if (before == NULL || i >= before->partitions_count) {
            state_start_at_zero(topic->is_lanes ? NULL : e.partition);
            state_start_at_zero(e.journal);
        }
    }
    if (!topic->is_lanes) {
        draft->replication_factor = replication_factor;
    }
    draft_commit(draft);
}
