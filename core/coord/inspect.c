/* inspect.c - see inspect.h.
 *
 * A group is looked for in three places, and the first that has it speaks: the
 * groups in memory, the stored ones, the offsets. */
#include "coord/inspect.h"

#include "coord/coordinator_private.h"
#include <strings.h>

enum { INSPECT_LISTED_BYTES = 64, INSPECT_MEMBER_BYTES = 128 };

static const struct state *inspect_state(const struct coordinator_ask *ask)
{
    return controller_state(ask->coordinator->options.controller);
}

/* A group that nobody has joined yet has no protocol, and no type of it. */
static struct str inspect_text(struct arena *arena, struct str text)
{
    return str_is_null(text) ? STR_LIT("") : arena_str(arena, text);
}

/* Kafka looks at neither case nor spaces around. */
static bool inspect_is_state(struct str wanted, const char *state)
{
    size_t bytes = strlen(state);

    while (wanted.len > 0 && wanted.ptr[0] == ' ') {
        wanted = str_sub(wanted.ptr + 1, wanted.len - 1);
    }
    while (wanted.len > 0 && wanted.ptr[wanted.len - 1] == ' ') {
        wanted.len--;
    }
    return wanted.len == bytes && strncasecmp(wanted.ptr, state, bytes) == 0;
}

static bool inspect_wants(const struct inspect_list *list, const char *state)
{
    for (int32_t i = 0; i < list->states_count; i++) {
        if (inspect_is_state(list->states[i], state)) {
            return true;
        }
    }
    return list->states_count == 0;
}

static void inspect_add(struct inspect_list *list, struct str group_id,
                        struct str protocol_type, const char *state)
{
    struct arena *arena = list->ask.arena;

    if (!inspect_wants(list, state) ||
        coordinator_admit(list->ask.coordinator, group_id) != ERR_NONE) {
        return;
    }
    list->bytes += INSPECT_LISTED_BYTES + group_id.len + protocol_type.len;
    if (list->bytes > INSPECT_ANSWER_BYTES) {
        return;
    }
    list->groups[list->groups_count++] = (struct inspect_listed){
        .group_id = arena_str(arena, group_id),
        .protocol_type = inspect_text(arena, protocol_type),
        .state = state};
}

static void inspect_list_run(struct coordinator_ask *ask)
{
    struct inspect_list *list = container_of(ask, struct inspect_list, ask);
    const struct map *hosted = &ask->coordinator->groups;
    const struct state *state = inspect_state(ask);
    const struct stored_group *stored;
    const struct offsets_group *offsets;
    struct str id;
    void *found;

    list->bytes = 0;
    list->groups_count = 0;
    list->groups =
        arena_array(ask->arena,
                    map_count(hosted) + groups_count(&state->groups) +
                        offsets_group_count(&state->offsets),
                    sizeof(*list->groups));
    for (size_t at = 0; map_next(hosted, &at, &id, &found);) {
        const struct group *group = ((struct hosted *)found)->group;

        inspect_add(list, id, group->protocol_type,
                    group_state_name(group->state));
    }
    for (size_t at = 0; groups_next(&state->groups, &at, &stored);) {
        if (map_find(hosted, stored->group_id) == NULL) {
            inspect_add(list, stored->group_id, stored->protocol_type,
                        group_state_name(GROUP_EMPTY));
        }
    }
    for (size_t at = 0; offsets_next(&state->offsets, &at, &offsets);) {
        id = str_sub(offsets->group_id, offsets->group_id_bytes);
        if (map_find(hosted, id) == NULL &&
            groups_find(&state->groups, id) == NULL) {
            inspect_add(list, id, STR_NULL, group_state_name(GROUP_EMPTY));
        }
    }
    if (ask->coordinator->stopping) {
        coordinator_ask_answer(ask, ERR_COORDINATOR_NOT_AVAILABLE);
    } else if (tenure_is_changing(ask->coordinator)) {
        /* An empty list would say that the cluster has no groups. */
        coordinator_ask_answer(ask, ERR_COORDINATOR_LOAD_IN_PROGRESS);
    } else {
        coordinator_ask_answer(ask, list->bytes > INSPECT_ANSWER_BYTES
                                        ? ERR_UNKNOWN_SERVER_ERROR
                                        : ERR_NONE);
    }
}

void inspect_list(struct inspect_list *list)
{
    coordinator_ask_start(&list->ask, inspect_list_run);
}

/* What members said and were assigned holds from when the group is stable;
 * before, parts of it are of the last generation. */
static void inspect_members(struct inspect_describe *describe,
                            const struct group *group,
                            struct inspect_group *out)
{
    struct arena *arena = describe->ask.arena;
    bool is_stable = group->state == GROUP_STABLE;

    describe->bytes +=
        group->bytes + (uint64_t)group->members_count * INSPECT_MEMBER_BYTES;
    if (describe->bytes > INSPECT_ANSWER_BYTES) {
        out->err = ERR_UNKNOWN_SERVER_ERROR;
        return;
    }
    out->members =
        arena_array(arena, group->members_count, sizeof(*out->members));
    list_each(node, &group->members)
    {
        const struct group_member *member =
            container_of(node, struct group_member, node);
        struct inspect_member *to = &out->members[out->members_count++];

        *to = (struct inspect_member){
            .member_id = arena_str(arena, member->id),
            .instance_id = arena_str(arena, member->instance_id),
            .client_id = arena_str(arena, member->client_id),
            .client_host = arena_str(arena, member->client_host),
            .metadata = STR_LIT(""),
            .assignment = STR_LIT("")};
        if (is_stable) {
            to->metadata =
                arena_str(arena, group_member_metadata(group, member));
            to->assignment = arena_str(arena, member->assignment);
        }
    }
}

static void inspect_group(struct inspect_describe *describe,
                          struct inspect_group *out)
{
    const struct coordinator *coordinator = describe->ask.coordinator;
    const struct state *state = inspect_state(&describe->ask);
    struct arena *arena = describe->ask.arena;
    const struct hosted *hosted = map_find(&coordinator->groups, out->group_id);
    const struct stored_group *stored =
        groups_find(&state->groups, out->group_id);

    *out = (struct inspect_group){
        .group_id = out->group_id,
        .err = coordinator_admit(coordinator, out->group_id),
        .state = group_state_name(GROUP_EMPTY),
        .protocol_type = STR_LIT(""),
        .protocol = STR_LIT("")};
    if (out->err != ERR_NONE) {
        return;
    }
    out->assignor =
        arena_str(arena, assigning_name(coordinator, out->group_id));
    if (hosted != NULL) {
        const struct group *group = hosted->group;

        out->assignor_note = arena_str(arena, str_of(hosted->assigning.note));
        out->state = group_state_name(group->state);
        out->protocol_type = inspect_text(arena, group->protocol_type);
        if (group->state == GROUP_STABLE) {
            out->protocol = inspect_text(arena, group->protocol);
        }
        if (group->reason != GROUP_REASON_NONE) {
            out->reason = group_reason_text(group->reason);
        }
        inspect_members(describe, group, out);
    } else if (stored != NULL) {
        out->protocol_type = inspect_text(arena, stored->protocol_type);
    } else if (offsets_find_group(&state->offsets, out->group_id) == NULL) {
        out->err = ERR_GROUP_ID_NOT_FOUND;
    }
}

static void inspect_describe_run(struct coordinator_ask *ask)
{
    struct inspect_describe *describe =
        container_of(ask, struct inspect_describe, ask);

    describe->bytes = 0;
    for (int32_t i = 0; i < describe->groups_count; i++) {
        if (describe->groups[i].err == ERR_NONE) {
            inspect_group(describe, &describe->groups[i]);
        }
    }
    coordinator_ask_answer(ask, ERR_NONE);
}

void inspect_describe(struct inspect_describe *describe)
{
    coordinator_ask_start(&describe->ask, inspect_describe_run);
}
