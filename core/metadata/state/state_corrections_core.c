/* state_corrections_core.c - offsets that somebody resets, restores or deletes:
 * all that a command names, or none. A part of state_core.c.
 *
 * state_correct_groups() checks everything first, and changes it then. */
#include "metadata/state/state_private.h"
#include <stdio.h>

struct correcting state_correcting(const struct state_step *step,
                                   const struct correcting *known)
{
    struct correcting c = *known;

    c.corrections = &step->state->corrections;
    c.index = step->result->index;
    c.rows = step->state->schema_version >= STATE_SCHEMA_OF_CORRECTIONS
                 ? step->rows
                 : NULL;
    return c;
}

int64_t state_committed(const struct state *state,
                        const struct offset_place *place)
{
    const struct offset *offset = offsets_find(
        &state->offsets, place->group_id, place->topic_id, place->partition);

    return offset == NULL ? -1 : offset->offset;
}

/* "nothing", "120" */
static const char *correct_number(int64_t offset, char text[32])
{
    if (offset < 0) {
        return "nothing";
    }
    snprintf(text, 32, "%lld", (long long)offset);
    return text;
}

static enum err
correct_check_topic(const struct state_step *step, struct str group_id,
                    const struct command_correct_groups_topic *t)
{
    const struct topic *topic =
        topics_find_id(&step->state->topics, t->topic_id);
    struct why *why = &step->result->why;

    if (topic == NULL) {
        return why_set(why, ERR_UNKNOWN_TOPIC_OR_PARTITION,
                       "a topic that group \"%.*s\" reads was deleted "
                       "meanwhile; nothing was changed",
                       STR_ARG(group_id));
    }
    for (int32_t i = 0; i < t->partitions_count; i++) {
        const struct command_correct_groups_partition *p = &t->partitions[i];
        struct offset_place place = {.group_id = group_id,
                                     .topic_id = t->topic_id,
                                     .partition = p->index};
        int64_t now = state_committed(step->state, &place);
        char texts[2][32];

        if (p->index < 0 ||
            p->index >=
                topics_resolve(&step->state->topics, topic)->partitions_count ||
            (i > 0 && p->index <= p[-1].index)) {
            return why_set(why, ERR_INVALID_REQUEST,
                           "partition %d of topic \"%.*s\" does not exist, or "
                           "is named twice",
                           (int)p->index, STR_ARG(topic->name));
        }
        if (now != p->committed) {
            return why_set(why, ERR_INVALID_REQUEST,
                           "group \"%.*s\" has committed since: %s instead of "
                           "%s for \"%.*s-%d\"; nothing was changed",
                           STR_ARG(group_id), correct_number(now, texts[0]),
                           correct_number(p->committed, texts[1]),
                           STR_ARG(topic->name), (int)p->index);
        }
    }
    return ERR_NONE;
}

/* Whether the group has other offsets than those that were checked. */
static bool correct_has_others(const struct state *state,
                               const struct command_correct_groups_group *group)
{
    const struct offsets_group *offsets =
        offsets_find_group(&state->offsets, group->group_id);

    if (offsets == NULL) {
        return false;
    }
    if (offsets->count != group->topics_count) {
        return true;
    }
    for (int32_t i = 0; i < offsets->count; i++) {
        if (offsets->topics[i].count != group->topics[i].partitions_count) {
            return true;
        }
    }
    return false;
}

static enum err correct_check(struct state_step *step,
                              const struct command_correct_groups_group *group,
                              enum correction_kind kind)
{
    struct why *why = &step->result->why;
    enum err err = ERR_NONE;

    if (!state_is_coordinator(step->state, group->group_id,
                              group->coordinator_epoch)) {
        return state_fenced(step, group->group_id);
    }
    for (int32_t i = 0; err == ERR_NONE && i < group->topics_count; i++) {
        const struct command_correct_groups_topic *topic = &group->topics[i];

        if (i > 0 && uuid_cmp(topic[-1].topic_id, topic->topic_id) >= 0) {
            return why_set(why, ERR_INVALID_REQUEST,
                           "a topic is named twice for group \"%.*s\"",
                           STR_ARG(group->group_id));
        }
        err = correct_check_topic(step, group->group_id, topic);
    }
    if (err != ERR_NONE || kind != CORRECTION_DELETE) {
        return err;
    }
    if (groups_find(&step->state->groups, group->group_id) == NULL &&
        offsets_find_group(&step->state->offsets, group->group_id) == NULL) {
        return why_set(why, ERR_GROUP_ID_NOT_FOUND,
                       "there is no group \"%.*s\"", STR_ARG(group->group_id));
    }
    return correct_has_others(step->state, group)
               ? why_set(why, ERR_INVALID_REQUEST,
                         "group \"%.*s\" has committed more offsets since; "
                         "nothing was deleted",
                         STR_ARG(group->group_id))
               : ERR_NONE;
}

static void correct_offset(struct state_step *step, struct correcting *c,
                           const struct topic *topic,
                           const struct command_correct_groups_partition *p)
{
    struct offsets *offsets = &step->state->offsets;
    struct offset_place place = {.group_id = c->group_id,
                                 .topic_id = topic->id,
                                 .topic_name = topic->name,
                                 .partition = p->index};

    state_supersede(step, &place);
    if (p->offset == p->committed &&
        (p->offset < 0 ||
         !groups_is_share(&step->state->groups, c->group_id)) &&
        !state_is_copied(
            step->state, topic,
            offsets_find(offsets, c->group_id, topic->id, p->index))) {
        return;
    }
    state_losses_follow_reset(step, &place, c->at_ms, p->offset);
    correcting_note(c, topic, p->index, p->committed, p->offset);
    if (p->offset < 0) {
        state_fence_queues(step, c->group_id);
        (void)offsets_remove(offsets, &place, -1, step->rows);
    } else {
        struct offset value = {
            .offset = p->offset,
            .leader_epoch = -1,
            .committed_at_ms = c->at_ms,
            .expire_at_ms = -1,
            .progress = state_progress_of_reset(step->state, &place)};

        state_put_offset(step, &place, &value, STR_LIT(""));
    }
}

static void correct_group(struct state_step *step, struct correcting *c,
                          const struct command_correct_groups_group *group)
{
    for (int32_t i = 0; i < group->topics_count; i++) {
        const struct command_correct_groups_topic *topic = &group->topics[i];

        for (int32_t j = 0; j < topic->partitions_count; j++) {
            correct_offset(
                step, c, topics_find_id(&step->state->topics, topic->topic_id),
                &topic->partitions[j]);
        }
    }
}

static void correct_delete(struct state_step *step,
                           const struct command_correct_groups *c)
{
    struct deletion d = {.step = step, .source = c->source, .at_ms = c->at_ms};

    AUTHOR_COPY(&d.by, &c->by);
    deletion_begin(&d);
    for (int32_t i = 0; i < c->groups_count; i++) {
        (void)deletion_remove_group(&d, c->groups[i].group_id);
    }
    deletion_end(&d);
}

enum err state_correct_groups(struct state_step *step,
                              const struct command_correct_groups *c)
{
    enum correction_kind kind;
    enum err err = ERR_NONE;
    struct author by;

    if (!correction_kind_find(c->kind, &kind) || kind == CORRECTION_GROWTH) {
        return why_set(&step->result->why, ERR_INVALID_REQUEST,
                       "groups cannot be corrected by \"%.*s\"",
                       STR_ARG(c->kind));
    }
    for (int32_t i = 0; err == ERR_NONE && i < c->groups_count; i++) {
        const struct command_correct_groups_group *group = &c->groups[i];

        err = i > 0 && str_cmp(group[-1].group_id, group->group_id) >= 0
                  ? why_set(&step->result->why, ERR_INVALID_REQUEST,
                            "group \"%.*s\" is named twice",
                            STR_ARG(group->group_id))
                  : correct_check(step, group, kind);
    }
    if (err != ERR_NONE) {
        return err;
    }
    if (kind == CORRECTION_DELETE) {
        correct_delete(step, c);
        return ERR_NONE;
    }
    AUTHOR_COPY(&by, &c->by);
    for (int32_t i = 0; i < c->groups_count; i++) {
        struct correcting correcting = state_correcting(
            step, &(struct correcting){.kind = kind,
                                       .source = c->source,
                                       .group_id = c->groups[i].group_id,
                                       .at_ms = c->at_ms});

        correct_group(step, &correcting, &c->groups[i]);
        correcting_end(&correcting, &by);
    }
    return ERR_NONE;
}
