/* state_groups_core.c - groups, and the offsets that they commit. A part of
 * state_core.c. */
#include "meta/state_private.h"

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

/* The list of refusals doubles in the result's arena. */
void state_refuse(struct state_result *result, uint32_t entry, enum err err)
{
    uint32_t count = result->refusals_count;
    struct state_refusal *list = NULL;

    if ((count & (count - 1)) == 0) {
        list = arena_array(&result->arena, count == 0 ? 1 : 2 * (size_t)count,
                           sizeof(*list));
        if (count > 0) {
            memcpy(list, result->refusals, count * sizeof(*list));
        }
        result->refusals = list;
    }
    list = (struct state_refusal *)(uintptr_t)result->refusals;
    list[count] = (struct state_refusal){.entry = entry, .err = err};
    result->refusals_count = count + 1;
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

static void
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

    if (commit->correcting.rows != NULL) {
        correcting_note(&commit->correcting, topic, p->index,
                        state_committed(commit->step->state, &place),
                        p->offset);
    }
    if (!commit->is_reset) {
        value.pace = state_pace(commit->step->state, &place, &value);
    }
    offsets_put(offsets, &place, &value, p->metadata, commit->step->rows);
    state_supersede(commit->step, &place);
}

static void state_commit_topic(struct state_commit *commit,
                               const struct command_commit_offsets_topic *from)
{
    const struct topic *topic =
        topics_find_id(&commit->step->state->topics, from->topic_id);

    for (int32_t i = 0; i < from->partitions_count; i++, commit->entry++) {
        const struct command_commit_offsets_partition *p = &from->partitions[i];
        enum err err = commit->refused;

        if (err == ERR_NONE && (topic == NULL || p->index < 0 ||
                                p->index >= topic->partitions_count)) {
            err = ERR_UNKNOWN_TOPIC_OR_PARTITION;
        }
        if (err == ERR_NONE) {
            state_commit_offset(commit, topic, p);
        } else {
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

        commit.is_reset = reset != end && reset->commit == i;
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
        if (commit.is_reset) {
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
    if (!state_is_coordinator(step->state, c->group_id, c->coordinator_epoch)) {
        return state_fenced(step, c->group_id);
    }
    groups_save(&step->state->groups, c, step->rows);
    return ERR_NONE;
}
