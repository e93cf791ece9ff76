/* hosted.c - a group of either type in memory, and the effects of a classic
 * group.
 *
 * An event's effects are carried out in this order: the answers are taken out
 * of the group, into their askers' own memory; the deadline is kept; what has
 * to be stored is proposed; a group that is idle and stored is dropped; last,
 * when nothing of the group is in use any more, the answers go home. */
#include "coordinator/group/coordinator_private.h"

#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"

#include <stdio.h>

/* A command that stores a group. */
struct hosted_save {
    struct coordinator *coordinator;
    struct controller_change change;
    struct str group_id; /* in the change's arena */
    uint64_t serial;     /* of the hosted group */
    int32_t generation;
    bool wanted;      /* the group waits for it */
    struct list held; /* answers that leave when it is done */
};

static void hosted_count_bytes(struct hosted *hosted, uint64_t bytes)
{
    struct coordinator *coordinator = hosted->coordinator;

    coordinator->bytes += bytes - hosted->bytes;
    hosted->bytes = bytes;
    coordinator->context.is_memory_spent =
        coordinator->bytes > COORDINATOR_GROWN_BYTES_MAX;
}

struct hosted *hosted_open(struct coordinator *coordinator, struct group *group,
                           struct consumer_group *consumer)
{
    struct hosted *hosted = MEM_NEW(struct hosted);

    hosted->coordinator = coordinator;
    hosted->group = group;
    hosted->consumer = consumer;
    hosted->matching.group = consumer;
    hosted->serial = ++coordinator->opened;
    hosted->number = roster_add(&coordinator->roster, hosted);
    coordinator->consumer_groups += consumer != NULL;
    must(map_put(&coordinator->groups, hosted_id(hosted), hosted) == NULL);
    assigning_init(hosted);
    return hosted;
}

void hosted_close(struct hosted *hosted)
{
    struct coordinator *coordinator = hosted->coordinator;

    hosted_finish_rebalance(hosted);
    must(map_remove(&coordinator->groups, hosted_id(hosted)) == hosted);
    roster_remove(&coordinator->roster, hosted->number);
    heap_remove(&coordinator->deadlines, &hosted->deadline);
    hosted_count_bytes(hosted, 0);
    if (hosted->consumer != NULL) {
        coordinator->consumer_groups--;
        matcher_leave(&coordinator->matcher, &hosted->matching);
        consumer_group_close(hosted->consumer);
    } else {
        group_close(hosted->group);
    }
    assigning_fini(hosted);
    mem_free(hosted);
}

int64_t hosted_now_ms(const struct hosted *hosted)
{
    return env_now_ms(hosted->coordinator->env);
}

static void hosted_answer_join(const struct group *group,
                               const struct group_answer *answer,
                               struct coordinator_join *join)
{
    struct arena *arena = join->ask.arena;

    join->member_id = arena_str(arena, answer->member_id);
    join->generation = answer->generation;
    join->leader_id = arena_str(arena, answer->leader_id);
    join->skip_assignment = answer->skip_assignment;
    join->protocol_type = STR_NULL;
    join->protocol = STR_NULL;
    join->members_count = 0;
    if (answer->err != ERR_NONE) {
        return;
    }
    join->protocol_type = arena_str(arena, group->protocol_type);
    join->protocol = arena_str(arena, group->protocol);
    if (!answer->with_members) {
        return;
    }
    join->members =
        arena_array(arena, group->members_count, sizeof(*join->members));
    list_each(node, &group->members)
    {
        const struct group_member *member =
            container_of(node, struct group_member, node);

        join->members[join->members_count++] = (struct coordinator_join_member){
            .member_id = arena_str(arena, member->id),
            .instance_id = arena_str(arena, member->instance_id),
            .metadata = arena_str(arena, group_member_metadata(group, member))};
    }
}

static void hosted_answer_sync(const struct group *group,
                               const struct group_answer *answer,
                               struct coordinator_sync *sync)
{
    struct arena *arena = sync->ask.arena;
    bool ok = answer->err == ERR_NONE;

    sync->assignment = arena_str(arena, answer->assignment);
    sync->protocol_type =
        ok ? arena_str(arena, group->protocol_type) : STR_NULL;
    sync->protocol = ok ? arena_str(arena, group->protocol) : STR_NULL;
}

/* From the group's memory into that of those who asked. */
static void hosted_take_answers(const struct hosted *hosted,
                                const struct group_effects *effects,
                                struct list *ready)
{
    for (uint32_t i = 0; i < effects->answers_count; i++) {
        const struct group_answer *answer = &effects->answers[i];
        struct coordinator_ask *ask = coordinator_redeem(answer->token);

        if (ask == NULL) {
            continue;
        }
        ask->err = answer->err;
        if (answer->kind == GROUP_ANSWER_JOIN) {
            hosted_answer_join(hosted->group, answer,
                               container_of(ask, struct coordinator_join, ask));
        } else {
            hosted_answer_sync(hosted->group, answer,
                               container_of(ask, struct coordinator_sync, ask));
        }
        list_push(ready, &ask->node);
    }
}

/* Tells the group how its save has ended. */
static void hosted_note_saved(struct hosted *hosted,
                              const struct hosted_save *save, enum err err)
{
    struct coordinator *coordinator = save->coordinator;
    struct group_effects effects = {0};

    must(hosted->saves > 0);
    hosted->saves--;
    hosted->unsaved = err != ERR_NONE;
    if (err != ERR_NONE) {
        trace_gated(&coordinator->failures, env_now_ms(coordinator->env),
                    COORDINATOR_LINES_A_SECOND,
                    "could not store group \"%.*s\": %s",
                    STR_ARG(save->group_id), save->change.why.text);
    }
    if (save->wanted) {
        group_saved(hosted->group, save->generation, err, hosted_now_ms(hosted),
                    &effects);
    }
    hosted_perform(hosted, &effects);
}

static void hosted_saved(struct controller_change *change)
{
    struct hosted_save *save = container_of(change, struct hosted_save, change);
    struct coordinator *coordinator = save->coordinator;
    enum err err = coordinator_change_err(change->err);
    struct hosted *hosted = map_find(&coordinator->groups, save->group_id);

    if (hosted != NULL && hosted->serial == save->serial) {
        hosted_note_saved(hosted, save, err);
    }
    if (err != ERR_NONE) {
        list_each(node, &save->held)
        {
            container_of(node, struct coordinator_ask, node)->err = err;
        }
    }
    coordinator_send(coordinator, &save->held);
    controller_change_end(change);
    mem_free(save);
    coordinator_change_done(coordinator);
}

/* Proposes the group as it is. The last that is done with the group: hosted may
 * be gone when this returns. held: answers that wait for it. */
static void hosted_save(struct hosted *hosted, bool wanted, struct list *held)
{
    struct coordinator *coordinator = hosted->coordinator;
    struct controller *controller = coordinator->options.controller;
    struct hosted_save *save = MEM_NEW(struct hosted_save);
    struct command_save_group *command = &save->change.command.save_group;

    save->coordinator = coordinator;
    save->generation = hosted->group->generation;
    save->serial = hosted->serial;
    save->wanted = wanted;
    list_init(&save->held);
    list_move(held, &save->held);
    save->change.done = hosted_saved;
    save->change.command.type = COMMAND_SAVE_GROUP;
    stored_from_group(hosted->group, &save->change.arena, command);
    command->coordinator_epoch =
        state_find_coordinator(controller_state(controller), command->group_id)
            ->epoch;
    command->at_ms = env_wall_ms(coordinator->env);
    save->group_id = command->group_id;
    hosted->saves++;
    coordinator_change(coordinator, &save->change);
}

void hosted_account(struct hosted *hosted, int64_t due_ms, uint64_t bytes)
{
    struct coordinator *coordinator = hosted->coordinator;

    hosted_count_bytes(hosted, bytes);
    if (due_ms == INT64_MAX) {
        heap_remove(&coordinator->deadlines, &hosted->deadline);
    } else {
        heap_put(&coordinator->deadlines, &hosted->deadline, due_ms);
    }
    coordinator_set_timer(coordinator);
}

static uint32_t hosted_count_members(const struct hosted *hosted)
{
    return hosted->group != NULL ? hosted->group->members_count
                                 : hosted->consumer->members_count;
}

/* Prints one line for each rebalance, at most so many a second. */
static void hosted_tell_rebalance(const struct hosted *hosted,
                                  const char *reason)
{
    struct coordinator *coordinator = hosted->coordinator;
    struct str id = hosted_id(hosted);
    char more[64] = "";
    uint32_t held;

    if (!trace_gate_pass(&coordinator->rebalance_lines, hosted_now_ms(hosted),
                         COORDINATOR_LINES_A_SECOND, &held)) {
        return;
    }
    if (held > 0) {
        snprintf(more, sizeof(more), "; %u rebalances were not printed", held);
    }
    trace(TRACE_INFO, "group \"%.*s\" rebalances: %s; members: %u%s",
          STR_ARG(id), reason, hosted_count_members(hosted), more);
}

void hosted_finish_rebalance(struct hosted *hosted)
{
    if (hosted->rebalance != 0) {
        rebalances_finish(&hosted->coordinator->rebalances, hosted->rebalance,
                          hosted->group != NULL ? hosted->group->generation
                                                : hosted->consumer->epoch,
                          hosted_count_members(hosted), hosted_now_ms(hosted));
        hosted->rebalance = 0;
    }
}

void hosted_begin_rebalance(struct hosted *hosted, const char *reason)
{
    struct coordinator *coordinator = hosted->coordinator;

    hosted_tell_rebalance(hosted, reason);
    hosted_finish_rebalance(hosted);
    hosted->rebalance =
        rebalances_begin(&coordinator->rebalances, hosted_id(hosted), reason,
                         hosted_count_members(hosted), hosted_now_ms(hosted),
                         env_wall_ms(coordinator->env));
}

void hosted_abandon(struct hosted *hosted, enum err err, struct list *answers)
{
    struct group_effects effects = {0};

    group_abandon(hosted->group, err, &effects);
    hosted_take_answers(hosted, &effects, answers);
    group_effects_fini(&effects);
    hosted_close(hosted);
}

void hosted_perform(struct hosted *hosted, struct group_effects *effects)
{
    struct coordinator *coordinator = hosted->coordinator;
    const struct group *group = hosted->group;
    bool save = effects->save;
    bool wanted = effects->saved_wanted;
    struct list ready;
    struct list held;

    list_init(&ready);
    list_init(&held);
    assigning_follow(hosted, effects);
    if (effects->rebalance_begun) {
        hosted_begin_rebalance(hosted, group_reason_text(group->reason));
    }
    if (group->state == GROUP_STABLE || group->state == GROUP_EMPTY) {
        hosted_finish_rebalance(hosted);
    }
    hosted_take_answers(hosted, effects,
                        effects->answers_after_save ? &held : &ready);
    group_effects_fini(effects);
    hosted_account(hosted, group_deadline_ms(group), group->bytes);
    if (save) {
        hosted_save(hosted, wanted, &held);
    } else if (group_is_idle(hosted->group) && !hosted->unsaved &&
               hosted->saves == 0) {
        hosted_close(hosted);
    }
    coordinator_send(coordinator, &ready);
}
