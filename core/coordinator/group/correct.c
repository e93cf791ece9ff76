/* correct.c - see correct.h.
 *
 * The groups are asked on the control loop, where the command is proposed in
 * the same turn. Whoever joins later reads its offsets after the command was
 * applied, as its group is stored by a later one. */
#include "coordinator/group/correct.h"

#include "base/array.h"
#include "coordinator/group/coordinator_private.h"
#include "coordinator/group/member_walk.h"
#include "coordinator/group/pending.h"
#include "metadata/model/pipeline_core.h"
#include <stdio.h>

enum {
    CORRECT_MEMBERS_TOLD = 3,
    CORRECT_TEXT_MAX = 60, /* of a client id; clients choose them */
};

/* "client "app-1" at 10.0.0.7, client "app-2" at 10.0.0.8 and 4 others" */
static void correct_tell_members(const struct member_view *members,
                                 uint32_t count, char *text, size_t capacity)
{
    size_t bytes = 0;

    for (uint32_t i = 0; i < MIN(count, (uint32_t)CORRECT_MEMBERS_TOLD); i++) {
        struct str client_id = members[i].client_id;
        struct str host = members[i].client_host;

        /* "/127.0.0.1", as Java has it */
        if (host.len > 1 && host.ptr[0] == '/') {
            host = str_sub(host.ptr + 1, host.len - 1);
        }
        bytes += (size_t)snprintf(
            text + bytes, capacity - bytes, "%sclient \"%.*s\" at %.*s",
            i == 0 ? "" : ", ", (int)MIN(client_id.len, CORRECT_TEXT_MAX),
            client_id.ptr, (int)MIN(host.len, CORRECT_TEXT_MAX), host.ptr);
    }
    if (count > CORRECT_MEMBERS_TOLD) {
        snprintf(text + bytes, capacity - bytes, " and %u others",
                 count - CORRECT_MEMBERS_TOLD);
    }
}

enum err correct_check_group(const struct coordinator *coordinator,
                             struct str group_id, struct why *why)
{
    enum err err = coordinator_admit(coordinator, group_id);
    struct member_view members[CORRECT_MEMBERS_TOLD];
    uint32_t count = member_walk_sample(coordinator, group_id, members,
                                        CORRECT_MEMBERS_TOLD);
    struct str pipeline = pipeline_of_group(group_id);
    char text[480] = "";

    if (err != ERR_NONE) {
        return why_set(why, err, "%s", err_text(err));
    }
    if (removal_is_empty(coordinator, group_id)) {
        return ERR_NONE;
    }
    if (!str_is_null(pipeline)) {
        return why_set(why, ERR_NON_EMPTY_GROUP,
                       "pipeline \"%.*s\" is running: give it paused = true in "
                       "the config, and apply that first",
                       STR_ARG(pipeline));
    }
    correct_tell_members(members, count, text, sizeof(text));
    return why_set(why, ERR_NON_EMPTY_GROUP,
                   "group \"%.*s\" has %u live member%s, stop %s first: %s",
                   STR_ARG(group_id), count, count == 1 ? "" : "s",
                   count == 1 ? "it" : "them", text);
}

bool correct_is_busy(const struct coordinator *coordinator, struct str group_id)
{
    return !removal_is_empty(coordinator, group_id) ||
           committed_awaits(&coordinator->committed, group_id);
}

enum err correct_check_unread(const struct coordinator *coordinator,
                              struct str group_id, const struct topic *topic,
                              struct why *why)
{
    enum err err = correct_check_group(coordinator, group_id, why);

    if (err != ERR_NON_EMPTY_GROUP || topic == NULL ||
        !str_is_null(pipeline_of_group(group_id))) {
        return err;
    }
    return removal_is_read(coordinator, group_id, topic)
               ? why_wrap(why, err, "topic \"%.*s\" is in use",
                          STR_ARG(topic->name))
               : ERR_NONE;
}

static enum err
correct_check_members(struct correct *correct,
                      const struct command_correct_groups_group *group)
{
    const struct coordinator *coordinator = correct->ask.coordinator;
    const struct state *state =
        controller_state(coordinator->options.controller);
    enum err err = ERR_NONE;

    if (group->topics_count == 0 ||
        (!correct->keeps_groups &&
         !str_eq(correct->command.kind, STR_LIT("undo")))) {
        return correct_check_group(coordinator, group->group_id, &correct->why);
    }
    for (int32_t i = 0; !err && i < group->topics_count; i++) {
        err = correct_check_unread(
            coordinator, group->group_id,
            topics_find_id(&state->topics, group->topics[i].topic_id),
            &correct->why);
    }
    return err;
}

/* Whether all groups can change, and have room. */
static enum err correct_check(struct correct *correct)
{
    const struct coordinator *coordinator = correct->ask.coordinator;
    const struct state *state =
        controller_state(coordinator->options.controller);
    const struct command_correct_groups *command = &correct->command;
    size_t more = 0;

    for (int32_t i = 0; i < command->groups_count; i++) {
        struct str group_id = command->groups[i].group_id;
        enum err err = correct_check_members(correct, &command->groups[i]);

        if (err != ERR_NONE) {
            return err;
        }
        /* It was taken before this correction, and would undo it. Members
         * commit other topics. */
        if (removal_is_empty(coordinator, group_id) &&
            committed_awaits(&coordinator->committed, group_id)) {
            return why_set(&correct->why, ERR_INVALID_REQUEST,
                           "group \"%.*s\" commits offsets just now; nothing "
                           "was changed",
                           STR_ARG(group_id));
        }
        more += !pending_counts_group(state, group_id);
    }
    return more > 0 &&
                   !pending_has_room(state, more, coordinator->options.groups)
               ? why_set(&correct->why, ERR_COORDINATOR_NOT_AVAILABLE,
                         "there would be more than %u groups "
                         "(limits.groups); " COORDINATOR_GROUPS_REMEDY,
                         coordinator->options.groups)
               : ERR_NONE;
}

static void correct_follow(const struct correct *correct)
{
    const struct command_correct_groups *command = &correct->command;
    struct coordinator *coordinator = correct->ask.coordinator;
    bool deletes =
        str_eq(command->kind, STR_LIT("delete")) && !correct->keeps_groups;
    struct author by;

    AUTHOR_COPY(&by, &command->by);
    for (int32_t i = 0; i < command->groups_count; i++) {
        if (deletes) {
            removal_forget(coordinator, command->groups[i].group_id);
        }
        removal_tell(coordinator, command->groups[i].group_id, deletes, &by);
    }
}

static void correct_done(struct controller_change *change)
{
    struct correct *correct = container_of(change, struct correct, change);
    struct coordinator *coordinator = correct->ask.coordinator;
    enum err err = change->err;

    correct->why = change->why;
    if (err == ERR_NONE) {
        correct_follow(correct);
    }
    controller_change_end(change);
    coordinator_ask_answer(&correct->ask, err);
    coordinator_change_done(coordinator);
}

/* The same offsets as in the command of OffsetDelete. */
static struct command_delete_offsets_group
correct_convert_group(const struct command_correct_groups_group *from,
                      struct arena *arena)
{
    struct command_delete_offsets_group to = {
        .group_id = from->group_id,
        .coordinator_epoch = from->coordinator_epoch,
        .topics =
            arena_array(arena, (size_t)from->topics_count, sizeof(*to.topics)),
        .topics_count = from->topics_count};

    for (int32_t t = 0; t < from->topics_count; t++) {
        struct command_delete_offsets_topic *topic = &to.topics[t];

        topic->topic_id = from->topics[t].topic_id;
        for (int32_t i = 0; i < from->topics[t].partitions_count; i++) {
            *ARRAY_PUSH_LEAN(arena, topic->partitions,
                             topic->partitions_count) =
                (struct command_delete_offsets_partition){
                    .index = from->topics[t].partitions[i].index,
                    .only_if_at_ms = -1};
        }
    }
    return to;
}

static struct command correct_command(const struct correct *correct)
{
    const struct command_correct_groups *from = &correct->command;
    struct command_delete_offsets to = {.at_ms = from->at_ms};

    if (!correct->keeps_groups) {
        return (struct command){.type = COMMAND_CORRECT_GROUPS,
                                .correct_groups = *from};
    }
    AUTHOR_COPY(&to.by, &from->by);
    for (int32_t i = 0; i < from->groups_count; i++) {
        *ARRAY_PUSH_LEAN(correct->ask.arena, to.groups, to.groups_count) =
            correct_convert_group(&from->groups[i], correct->ask.arena);
    }
    return (struct command){.type = COMMAND_DELETE_OFFSETS,
                            .delete_offsets = to};
}

static void correct_run(struct coordinator_ask *ask)
{
    struct correct *correct = container_of(ask, struct correct, ask);
    struct coordinator *coordinator = ask->coordinator;
    struct command_correct_groups *command = &correct->command;
    enum err err;

    if (correct->choose != NULL) {
        correct->choose(correct);
    }
    err = correct_check(correct);
    if (err != ERR_NONE || command->groups_count == 0) {
        coordinator_ask_answer(ask, err);
        return;
    }
    command->at_ms = env_wall_ms(coordinator->env);
    for (int32_t i = 0; i < command->groups_count; i++) {
        command->groups[i].coordinator_epoch =
            state_find_coordinator(
                controller_state(coordinator->options.controller),
                command->groups[i].group_id)
                ->epoch;
    }
    correct->change = (struct controller_change){
        .done = correct_done, .command = correct_command(correct)};
    coordinator_change(coordinator, &correct->change);
}

void correct_groups(struct correct *correct)
{
    coordinator_ask_start(&correct->ask, correct_run);
}
