/* state_losses_core.c - decides which offsets of queues and pipelines are lost.
 * A part of state_core.c; README.md has the rules.
 *
 * state->loss_checks has one item for each reader that a deletion has passed.
 * Its `end` is the end of that deletion, and the offsets from its `first` on
 * were only markers and aborted records. */
#include "metadata/model/losses_core.h"
#include "metadata/model/stored_queue_core.h"
#include "metadata/state/readers_core.h"
#include "metadata/state/state_private.h"

/* A queue can have a million open ranges. The last row covers the rest. */
enum { LOSSES_AT_ONCE = 1000 };

static struct loss state_find_check(const struct state *state,
                                    const struct offset_place *place)
{
    const struct sorted_list *checks = &state->loss_checks;
    const struct loss *check =
        losses_at(checks, losses_seek(checks, place, -1), place);

    return check != NULL ? *check : (struct loss){0};
}

static struct loss state_make_loss(const struct offset_place *place,
                                   enum loss_cause cause, int64_t at_ms)
{
    bool is_wanted = cause == LOSS_TRIM || cause == LOSS_RESET;

    return (struct loss){.place = *place,
                         .cause = cause,
                         .at_ms = at_ms,
                         .accepted_at_ms = is_wanted ? at_ms : LOSS_OPEN};
}

static void state_withdraw(struct state_step *step,
                           const struct offset_place *place, int64_t first,
                           int64_t end, enum loss_cause cause)
{
    losses_withdraw(
        &step->state->losses,
        &(struct loss){
            .place = *place, .first = first, .end = end, .cause = cause},
        step->rows);
}

/* Adds the reader's unfinished offsets within [first, end). */
static void state_lose(struct state_step *step, struct loss loss, int64_t first,
                       int64_t end)
{
    const struct offset *offset =
        offsets_find_writable(&step->state->offsets, &loss.place);

    for (int count = 1; first < end; count++, first = loss.end) {
        struct queue_range open = stored_queue_unfinished(offset, first);

        loss.first = open.first;
        loss.end = count < LOSSES_AT_ONCE ? MIN(open.last, end - 1) + 1 : end;
        /* An old reset must not hide the loss of work that is wanted again. */
        state_withdraw(step, &loss.place, loss.first, loss.end, LOSS_RESET);
        losses_add(&step->state->losses, &loss, step->rows);
    }
}

/* The same for offsets that no leader has checked before their deletion. */
static void state_lose_unchecked(struct state_step *step, struct loss loss,
                                 int64_t first, int64_t end)
{
    if (first < end && step->state->schema_version >= STATE_SCHEMA_OF_LOSSES &&
        state_committed(step->state, &loss.place) >= 0) {
        state_lose(step, loss,
                   MAX(first, state_find_check(step->state, &loss.place).end),
                   end);
    }
}

static void state_put_check(struct state_step *step, const struct loss *check)
{
    struct sorted_list *checks = &step->state->loss_checks;
    int32_t index = losses_seek(checks, &check->place, -1);

    if (losses_at(checks, index, &check->place) != NULL) {
        sorted_list_remove(checks, index);
    }
    losses_load(checks, check);
    losses_add_key(step->rows, ROW_LOSS_CHECK_PUT, &check->place);
    rows_text(step->rows, check->place.topic_name);
    rows_i64(step->rows, check->first);
    rows_i64(step->rows, check->end);
}

/* Drops the checks of readers that have moved on, or are gone. */
static void state_prune_checks(struct state_step *step)
{
    struct sorted_list *checks = &step->state->loss_checks;

    for (int32_t i = checks->count - 1; i >= 0; i--) {
        const struct loss *check = sorted_list_at(checks, i);
        int64_t committed = state_committed(step->state, &check->place);

        if (committed < 0 || committed >= check->end) {
            losses_add_key(step->rows, ROW_LOSS_CHECK_DELETE, &check->place);
            sorted_list_remove(checks, i);
        }
    }
}

static void state_pass_reader(struct state_step *step,
                              const struct offset_place *place, int64_t at_ms,
                              const struct command_note_losses_partition *p)
{
    const struct state *state = step->state;
    struct loss last = state_find_check(state, place);
    /* Markers between two lost records join their rows. */
    bool continues =
        last.end == p->start &&
        losses_at(&state->losses,
                  losses_seek(&state->losses, place, last.first - 1),
                  place) != NULL;
    struct loss check = {.place = *place,
                         .first = continues ? last.first : p->start,
                         .end = MAX(p->end, last.end)};

    state_lose_unchecked(step, state_make_loss(place, LOSS_UNKNOWN, at_ms), 0,
                         p->start);
    if (p->records_end > p->start) {
        state_lose(step,
                   state_make_loss(place, (enum loss_cause)p->cause, at_ms),
                   check.first, p->records_end);
        check.first = p->records_end;
    }
    state_put_check(step, &check);
}

/* The log does not say which pipeline wrote a record, so each gets the row. */
static void state_lose_output(struct state_step *step,
                              const struct topic *topic, int64_t at_ms,
                              const struct command_note_losses_partition *p)
{
    struct state *state = step->state;
    const struct pipelines *all = state->topics.pipelines;
    struct offset_place place = {STR_NULL, topic->id, topic->name, p->index};
    struct loss loss = state_make_loss(&place, LOSS_OLD_OUTPUT, at_ms);

    loss.first = p->old_first;
    loss.end = p->old_end;
    for (int32_t i = 0; p->old_end > 0 && i < pipelines_count(all); i++) {
        if (pipeline_writes(all->items[i], topic->name)) {
            loss.place.group_id =
                arena_printf(&state->arena, PIPELINE_ID_PREFIX "%.*s",
                             STR_ARG(all->items[i]->name));
            losses_add(&state->losses, &loss, step->rows);
        }
    }
}

enum err state_note_losses(struct state_step *step,
                           const struct command_note_losses *c)
{
    struct state *state = step->state;
    struct topic_readers all = readers_list(state, &state->arena);

    state_prune_checks(step);
    for (int32_t i = 0; i < c->partitions_count; i++) {
        const struct command_note_losses_partition *p = &c->partitions[i];
        const struct topic *topic = topics_find_id(&state->topics, p->topic_id);
        struct topic_readers readers = readers_of(all, p->topic_id);

        if (p->index < 0 || p->start < 0 || p->end <= p->start ||
            (p->cause != LOSS_RETENTION && p->cause != LOSS_TRIM &&
             p->cause != LOSS_CLIENT)) {
            state_refuse(step->result, (uint32_t)i, ERR_INVALID_REQUEST);
            continue;
        }
        if (topic == NULL || p->index >= topic->partitions_count ||
            p->leader_epoch != topic->partitions[p->index].leader_epoch) {
            state_refuse(step->result, (uint32_t)i, ERR_FENCED_LEADER_EPOCH);
            continue;
        }
        state_lose_output(step, topic, c->at_ms, p);
        for (int32_t r = 0; r < readers.count; r++) {
            struct topic_reader *reader = &readers.items[r];

            reader->place.partition = p->index;
            if (readers_position(state, reader, p->index, p->start) < p->end) {
                state_pass_reader(step, &reader->place, c->at_ms, p);
            }
        }
    }
    return ERR_NONE;
}

enum err state_accept_losses(struct state_step *step,
                             const struct command_accept_losses *c)
{
    losses_accept(&step->state->losses,
                  &(struct loss){.place = {.topic_name = c->topic,
                                           .partition = c->partition},
                                 .end = c->end,
                                 .accepted_at_ms = MAX(c->at_ms, 0)},
                  step->rows);
    return ERR_NONE;
}

void state_await_apply(struct state_step *step)
{
    struct state *state = step->state;
    size_t at = 0;

    if (topics_next_lineup(&state->topics, &at) != NULL ||
        readers_list(state, &state->arena).count > 0) {
        state->awaits_apply = true;
        rows_add(step->rows, ROW_AWAITED_APPLY_PUT);
    }
}

enum err state_note_apply(struct state_step *step,
                          const struct command_note_apply *c)
{
    (void)c;
    step->state->awaits_apply = false;
    rows_add(step->rows, ROW_AWAITED_APPLY_DELETE);
    return ERR_NONE;
}

void state_losses_follow_queue(struct state_step *step,
                               const struct offset_place *place, int64_t at_ms,
                               const struct command_change_queues_queue *c)
{
    for (int32_t i = 0; i < c->ranges_count; i++) {
        const struct command_change_queues_range *r = &c->ranges[i];
        int64_t end = MIN(r->last, c->next - 1) + 1;

        if (r->is_finished && r->death == QUEUE_DEATH_DELETED) {
            state_lose_unchecked(step,
                                 state_make_loss(place, LOSS_UNKNOWN, at_ms),
                                 r->first, end);
        } else if (r->is_finished && step->state->losses.count > 0) {
            state_withdraw(step, place, r->first, end, LOSS_UNKNOWN);
        }
    }
}

void state_losses_follow_commit(struct state_step *step,
                                const struct offset_place *place,
                                const struct txn_offset *commit)
{
    struct loss_gap gap;
    int64_t from;

    if (str_is_null(pipeline_of_group(place->group_id))) {
        return;
    }
    gap = losses_read_gap(commit->metadata);
    from = state_committed(step->state, place);
    state_lose_unchecked(step,
                         state_make_loss(place, LOSS_UNKNOWN, commit->at_ms),
                         gap.first, gap.end);
    state_withdraw(step, place, from, gap.first, LOSS_UNKNOWN);
    state_withdraw(step, place, MAX(from, gap.end), commit->offset,
                   LOSS_UNKNOWN);
}

void state_losses_follow_reset(struct state_step *step,
                               const struct offset_place *place, int64_t at_ms,
                               int64_t offset)
{
    const struct state *state = step->state;
    struct str name = pipeline_of_group(place->group_id);

    if (offset >= 0 &&
        (groups_is_share(&state->groups, place->group_id) ||
         (!str_is_null(name) &&
          pipelines_find(state->topics.pipelines, name) != NULL))) {
        state_withdraw(step, place, offset, INT64_MAX, LOSS_RESET);
        state_lose_unchecked(step, state_make_loss(place, LOSS_RESET, at_ms), 0,
                             offset);
    }
}
