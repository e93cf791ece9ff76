/* eviction.c - removes the members of groups whose offsets a cut has lowered.
 *
 * A client without leader epochs keeps its position in the lost history. Once
 * it is removed, its commits fail, and it joins again and fetches the lowered
 * offset. Other clients are spared that error, which stops some programs. The
 * state shows which groups are due, so the next coordinator continues. */
#include "coordinator/group/coordinator_private.h"

#include "base/mem.h"
#include "metadata/state/cuts_core.h"

struct eviction {
    struct coordinator_leave leave;
    struct arena arena;
};

static void eviction_done(struct coordinator_ask *ask)
{
    struct eviction *eviction = container_of(ask, struct eviction, leave.ask);
    struct coordinator *coordinator = ask->coordinator;

    arena_reset(&eviction->arena);
    mem_free(eviction);
    coordinator_change_done(coordinator);
}

static void eviction_start(struct coordinator *coordinator,
                           const struct stored_group *group)
{
    struct eviction *eviction = MEM_NEW(struct eviction);
    struct arena *arena = &eviction->arena;
    struct coordinator_leaver *members =
        arena_array(arena, (size_t)group->members_count, sizeof(*members));

    for (int32_t i = 0; i < group->members_count; i++) {
        members[i].member_id = arena_str(arena, group->members[i].member_id);
    }
    eviction->leave = (struct coordinator_leave){
        .ask = {.coordinator = coordinator,
                .arena = arena,
                .group_id = arena_str(arena, group->group_id),
                .done = eviction_done},
        .members = members,
        .members_count = group->members_count};
    trace_gated(
        &coordinator->removals, env_now_ms(coordinator->env),
        COORDINATOR_LINES_A_SECOND,
        "the members of group \"%.*s\" must join again, because they may have "
        "read records that are lost",
        STR_ARG(group->group_id));
    coordinator->changes++;
    coordinator_leave(&eviction->leave);
}

void eviction_run(struct coordinator *coordinator)
{
    const struct state *state =
        controller_state(coordinator->options.controller);
    const struct stored_group *group;

    for (size_t at = 0; coordinator_is_active(coordinator) &&
                        groups_next(&state->groups, &at, &group);) {
        if (group->members_count > 0 && cuts_has_old_members(state, group)) {
            eviction_start(coordinator, group);
        }
    }
}

void eviction_note(struct coordinator *coordinator,
                   const struct state_result *result)
{
    if (result->groups_cut) {
        eviction_run(coordinator);
    }
    if (result->stale_group.len > 0 && coordinator_is_active(coordinator)) {
        trace_gated(&coordinator->failures, env_now_ms(coordinator->env),
                    COORDINATOR_LINES_A_SECOND,
                    "ignored a commit of group \"%.*s\", because its offset "
                    "belongs to records that are lost; if this repeats, "
                    "restart its consumers",
                    STR_ARG(result->stale_group));
    }
}
