/* state_groups_core.c - groups, and the offsets that they commit. A part of
 * state_core.c. */
#include "metadata/state/state_private.h"

#include "metadata/model/mirror_core.h"
#include "metadata/state/cuts_core.h"
#include "wire/consumer_protocol.h"

bool state_is_coordinator(const struct state *state, struct str group_id,
                          int32_t epoch)
{
    return epoch == -1 ||
           state_find_coordinator(state, group_id)->epoch == epoch;
}

enum err state_fenced(struct state_step *step, struct str group_id)
{
    return why_set(&step->result->why, ERR_NOT_COORDINATOR,
                   "group \"%.*s\" has another coordinator by now",
                   STR_ARG(group_id));
}

/* One commit of a command. */
struct state_commit {
    struct state_step *step;
    const struct command_commit_offsets_commit *command;
    struct correcting correcting; /* empty: it is the commit of a reader */
    bool is_reset;
    enum err refused; /* all of it */
    uint32_t entry;   /* number of its next offset */
};

struct pace state_pace(const struct state *state,
                       const struct offset_place *place,
                       const struct offset *next)
{
    const struct offset *last = offsets_find(&state->offsets, place->group_id,
                                             place->topic_id, place->partition);
    struct pace pace = {0};

    if (last != NULL && last->offset >= 0 && next->offset >= 0 &&
        last->committed_at_ms >= 0 && next->committed_at_ms >= 0) {
        pace = last->pace;
        pace_step(&pace, next->committed_at_ms - last->committed_at_ms,
                  next->offset - last->offset);
    }
    return pace;
}

static int32_t state_generation(const struct state *state, struct str group_id)
{
    const struct stored_group *group = groups_find(&state->groups, group_id);

    return group == NULL ? 0 : group->generation;
}

struct offset_progress state_progress(const struct state *state,
                                      const struct offset_place *place,
                                      const struct offset *next)
{
    const struct offset *last = offsets_find(&state->offsets, place->group_id,
                                             place->topic_id, place->partition);
    int32_t generation = state_generation(state, place->group_id);

    if (state->schema_version < STATE_SCHEMA_OF_PROGRESS) {
        return (struct offset_progress){0};
    }
    if (last == NULL) {
        return (struct offset_progress){.generation = generation};
    }
    /* A queue finishes records while its oldest one stays open. */
    return progress_after_commit(
        last->progress,
        &(struct progress_commit){.last_at_ms = last->committed_at_ms,
                                  .at_ms = next->committed_at_ms,
                                  .generation = generation,
                                  .is_repeat = last->offset == next->offset &&
                                               last->queue == NULL});
}

struct offset_progress state_progress_of_reset(const struct state *state,
                                               const struct offset_place *place)
{
    const struct offset *last = offsets_find(&state->offsets, place->group_id,
                                             place->topic_id, place->partition);

    if (state->schema_version < STATE_SCHEMA_OF_PROGRESS) {
        return (struct offset_progress){0};
    }
    return (struct offset_progress){
        .patience_ms = last == NULL ? 0 : last->progress.patience_ms,
        .generation = state_generation(state, place->group_id),
        .is_reset = true};
}

/* A reader without a membership may seek back, or report its position with an
 * admin client. Such commits look like resets, but follow each other. */
static bool state_continues_commits(const struct state *state,
                                    const struct offset_place *place,
                                    int64_t at_ms)
{
    const struct offset *last = offsets_find(&state->offsets, place->group_id,
                                             place->topic_id, place->partition);
    const struct stored_group *group =
        groups_find(&state->groups, place->group_id);

    return last != NULL && at_ms >= 0 &&
           last->committed_at_ms >= at_ms - PROGRESS_INTERVAL_MS_MAX &&
           (group == NULL || last->committed_at_ms > group->saved_at_ms);
}

static enum err
state_commit_offset(struct state_commit *commit, const struct topic *topic,
                    const struct command_commit_offsets_partition *p)
{
    const struct command_commit_offsets_commit *c = commit->command;
    struct offsets *offsets = &commit->step->state->offsets;
    struct offset_place place = {.group_id = c->group_id,
                                 .topic_id = topic->id,
                                 .topic_name = topic->name,
                                 .partition = p->index};
    struct offset value = {.offset = p->offset,
                           .leader_epoch = p->leader_epoch,
                           .committed_at_ms = c->at_ms,
                           .expire_at_ms = c->expire_at_ms};
    const struct state *state = commit->step->state;
    bool is_copied = state_is_copied(state, topic, &value);

    if (is_copied && topics_resolve(&state->topics, topic)->settings.mirror !=
                         MIRROR_COPYING) {
        return ERR_POLICY_VIOLATION;
    }
    if (is_copied && state_committed(state, &place) >= 0 &&
        !state_is_copied(
            state, topic,
            offsets_find(offsets, c->group_id, topic->id, p->index))) {
        return ERR_POLICY_VIOLATION; /* the group keeps its own offset */
    }
    if (!is_copied && !commit->is_reset &&
        cuts_ignore(commit->step, &place, &value)) {
        return ERR_NONE; /* an error would stop many consumers */
    }
    if (commit->correcting.rows != NULL) {
        correcting_note(&commit->correcting, topic, p->index,
                        state_committed(state, &place), p->offset);
    }
    value.progress = commit->is_reset && !is_copied &&
                             !state_continues_commits(state, &place, c->at_ms)
                         ? state_progress_of_reset(state, &place)
                         : state_progress(state, &place, &value);
    if (!commit->is_reset) {
        value.pace = state_pace(state, &place, &value);
    } else if (!is_copied) {
        state_losses_follow_reset(commit->step, &place, c->at_ms, p->offset);
    }
    if (state_committed(state, &place) < 0) {
        const struct stored_group *group =
            groups_find(&state->groups, c->group_id);

        value.chosen_offset =
            group == NULL || group->members_count == 0 ? p->offset : 0;
    }
    state_put_offset(commit->step, &place, &value, p->metadata);
    if (is_copied && p->finished_count > 0) {
        state_copy_queue(commit->step, &place, p);
    }
    if (topic_is_view(topic) && !commit->is_reset && !is_copied &&
        state->schema_version >= OFFSETS_READER_LEVEL) {
        offsets_set_reader(offsets, &place, (uint64_t)c->reader,
                           commit->step->rows);
    }
    if (!is_copied) { /* an open transaction's offset will replace a copy */
        state_supersede(commit->step, &place);
    }
    return ERR_NONE;
}

static void state_commit_topic(struct state_commit *commit,
                               const struct command_commit_offsets_topic *from)
{
    const struct topics *topics = &commit->step->state->topics;
    const struct topic *topic = topics_find_id(topics, from->topic_id);
    const struct topic *source = topics_resolve(topics, topic);

    for (int32_t i = 0; i < from->partitions_count; i++, commit->entry++) {
        const struct command_commit_offsets_partition *p = &from->partitions[i];
        enum err err = commit->refused;

        if (err == ERR_NONE && (topic == NULL || p->index < 0 ||
                                p->index >= source->partitions_count)) {
            err = ERR_UNKNOWN_TOPIC_OR_PARTITION;
        }
        err = err ? err : state_commit_offset(commit, topic, p);
        if (err) {
            state_refuse(commit->step->result, commit->entry, err);
        }
    }
}

/* Offsets fail one by one: the command as a whole is never refused. */
enum err state_commit_offsets(struct state_step *step,
                              const struct command_commit_offsets *c)
{
    struct state_commit commit = {.step = step};
    const struct command_commit_offsets_reset *reset = c->resets;
    const struct command_commit_offsets_reset *end =
        reset == NULL ? NULL : reset + c->resets_count;

    for (int32_t i = 0; i < c->commits_count; i++) {
        const struct command_commit_offsets_commit *command = &c->commits[i];
        bool is_reset = reset != end && reset->commit == i;

        commit.is_reset = is_reset;
        commit.command = command;
        commit.refused = state_is_coordinator(step->state, command->group_id,
                                              command->coordinator_epoch)
                             ? ERR_NONE
                             : ERR_NOT_COORDINATOR;
        commit.correcting = (struct correcting){0};
        if (commit.is_reset) {
            commit.correcting = state_correcting(
                step, &(struct correcting){.kind = CORRECTION_RESET,
                                           .source = STR_LIT("client"),
                                           .group_id = command->group_id,
                                           .at_ms = command->at_ms});
        }
        for (int32_t j = 0; j < command->topics_count; j++) {
            state_commit_topic(&commit, &command->topics[j]);
        }
        if (is_reset) {
            struct author by;

            AUTHOR_COPY(&by, &reset->by);
            correcting_end(&commit.correcting, &by);
            reset++;
        }
    }
    return ERR_NONE;
}

enum err state_save_group(struct state_step *step,
                          const struct command_save_group *c)
{
    struct stored_group *group;

    if (!state_is_coordinator(step->state, c->group_id, c->coordinator_epoch)) {
        return state_fenced(step, c->group_id);
    }
    group = stored_group_new(
        &(struct stored_group){.group_id = c->group_id,
                               .generation = c->generation,
                               .protocol_type = c->protocol_type,
                               .protocol = c->protocol,
                               .leader = c->leader,
                               .saved_at_ms = c->at_ms});
    for (int32_t i = 0; i < c->members_count; i++) {
        const struct command_save_group_member *m = &c->members[i];

        stored_group_add(group,
                         &(struct stored_member){
                             .member_id = m->member_id,
                             .instance_id = m->instance_id,
                             .client_id = m->client_id,
                             .client_host = m->client_host,
                             .session_timeout_ms = m->session_timeout_ms,
                             .rebalance_timeout_ms = m->rebalance_timeout_ms,
                             .subscription = m->subscription,
                             .assignment = m->assignment});
    }
    groups_put(&step->state->groups, group, step->rows);
    return ERR_NONE;
}

/* ---- consumer groups ---- */

static struct str state_subscription(const struct command_member_record *record,
                                     struct arena *arena)
{
    struct writer w;

    writer_init(&w, arena, 64);
    writer_i16(&w, 0);
    consumer_protocol_subscription_encode(
        &w, 0,
        &(struct consumer_protocol_subscription){
            .topics = record->names, .topics_count = record->names_count});
    return writer_output(&w);
}

/* Leaves out the partitions of deleted topics. */
static struct str state_assignment(struct state *state,
                                   const struct command_member_record *record)
{
    size_t count = (size_t)record->owned_count;
    int32_t *indexes = arena_array(&state->arena, count, sizeof(*indexes));
    struct consumer_protocol_assignment_topic_partition *run = NULL;
    struct consumer_protocol_assignment all = {
        .assigned_partitions = arena_array(&state->arena, count, sizeof(*run))};
    const struct topic *topic = NULL;
    struct writer w;

    for (size_t i = 0; i < count; i++) {
        struct uuid id = record->owned[i].topic_id;

        if (topic == NULL || !uuid_eq(topic->id, id)) {
            topic = topics_find_id(&state->topics, id);
            if (topic == NULL) {
                continue;
            }
            run = &all.assigned_partitions[all.assigned_partitions_count++];
            run->topic = topic->name;
            run->partitions = &indexes[i];
        }
        run->partitions[run->partitions_count++] = record->owned[i].index;
    }
    writer_init(&w, &state->arena, 64);
    writer_i16(&w, 0);
    consumer_protocol_assignment_encode(&w, 0, &all);
    return writer_output(&w);
}

/* Derives the columns that members of both types have, so that SQL and the lag
 * need not know the type. False: the record cannot be read. */
static bool state_read_member(struct state *state, struct str bytes,
                              struct stored_member *out)
{
    struct command_member_record record;

    if (!stored_record_read(bytes, &state->arena, &record)) {
        return false;
    }
    *out = (struct stored_member){
        .member_id = record.member_id,
        .instance_id = record.instance_id,
        .client_id = record.client_id.len > 0 ? record.client_id : STR_LIT(""),
        .client_host =
            record.client_host.len > 0 ? record.client_host : STR_LIT(""),
        .session_timeout_ms = record.session_timeout_ms,
        .rebalance_timeout_ms = record.rebalance_timeout_ms,
        .subscription = state_subscription(&record, &state->arena),
        .assignment = state_assignment(state, &record),
        .epoch = record.epoch,
        .record = bytes};
    return true;
}

static enum err state_change_group(struct state_step *step,
                                   const struct command_change_groups_group *c)
{
    struct state *state = step->state;
    bool was_share = groups_is_share(&state->groups, c->group_id);
    enum group_type type = c->is_share ? GROUP_TYPE_SHARE : GROUP_TYPE_CONSUMER;
    struct stored_change change = {
        .head = {.group_id = c->group_id,
                 .type = type,
                 .generation = c->epoch,
                 .protocol_type = str_of(group_type_name(type)),
                 .protocol = c->assignor,
                 .saved_at_ms = c->at_ms,
                 .topics_digest = c->topics_digest,
                 .assignor_digest = c->assignor_digest},
        .is_whole = c->is_whole,
        .left = c->left,
        .left_count = c->left_count,
        .members = arena_array(&state->arena, (size_t)c->members_count,
                               sizeof(*change.members)),
        .members_count = c->members_count};

    if (!state_is_coordinator(state, c->group_id, c->coordinator_epoch)) {
        return ERR_NOT_COORDINATOR;
    }
    for (int32_t i = 0; i < c->members_count; i++) {
        if (!state_read_member(state, c->members[i].record,
                               &change.members[i])) {
            return ERR_INVALID_REQUEST;
        }
    }
    groups_change(&state->groups, &change, step->rows);
    if (!was_share && groups_is_share(&state->groups, c->group_id)) {
        state_start_queues(step, c->group_id);
    }
    return ERR_NONE;
}

/* Groups fail one by one: the command as a whole is never refused. */
enum err state_change_groups(struct state_step *step,
                             const struct command_change_groups *c)
{
    step->result->groups = *c;
    for (int32_t i = 0; i < c->groups_count; i++) {
        enum err err = state_change_group(step, &c->groups[i]);

        if (err) {
            state_refuse(step->result, (uint32_t)i, err);
        }
    }
    return ERR_NONE;
}
