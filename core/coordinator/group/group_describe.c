/* group_describe.c - see group_describe.h.
 *
 * A group is looked for in three places, and the first that has it speaks: the
 * groups in memory, the stored ones, the offsets. */
#include "coordinator/group/group_describe.h"

#include "coordinator/consumer/consumer_describe_core.h"
#include "coordinator/group/coordinator_private.h"
#include <strings.h>

enum { GROUP_DESCRIBE_LISTED_BYTES = 64, GROUP_DESCRIBE_MEMBER_BYTES = 128 };

static const struct state *
group_describe_state(const struct coordinator_ask *ask)
{
    return controller_state(ask->coordinator->options.controller);
}

/* A group that nobody has joined yet has no protocol, and no type of it. */
static struct str group_describe_text(struct arena *arena, struct str text)
{
    return str_is_null(text) ? STR_LIT("") : arena_str(arena, text);
}

/* Kafka looks at neither case nor spaces around. */
static bool group_describe_is_named(struct str wanted, const char *name)
{
    size_t bytes = strlen(name);

    while (wanted.len > 0 && wanted.ptr[0] == ' ') {
        wanted = str_sub(wanted.ptr + 1, wanted.len - 1);
    }
    while (wanted.len > 0 && wanted.ptr[wanted.len - 1] == ' ') {
        wanted.len--;
    }
    return wanted.len == bytes && strncasecmp(wanted.ptr, name, bytes) == 0;
}

static bool group_describe_wants(const struct str *filter, int32_t count,
                                 const char *name)
{
    for (int32_t i = 0; i < count; i++) {
        if (group_describe_is_named(filter[i], name)) {
            return true;
        }
    }
    return count == 0;
}

static void group_describe_add(struct group_describe_list *list,
                               struct group_describe_listed group)
{
    struct arena *arena = list->ask.arena;

    if (!group_describe_wants(list->states, list->states_count, group.state) ||
        !group_describe_wants(list->types, list->types_count, group.type) ||
        coordinator_admit(list->ask.coordinator, group.group_id) != ERR_NONE) {
        return;
    }
    list->bytes += GROUP_DESCRIBE_LISTED_BYTES + group.group_id.len +
                   group.protocol_type.len;
    if (list->bytes > GROUP_DESCRIBE_ANSWER_BYTES) {
        return;
    }
    group.group_id = arena_str(arena, group.group_id);
    group.protocol_type = group_describe_text(arena, group.protocol_type);
    list->groups[list->groups_count++] = group;
}

static struct group_describe_listed
group_describe_listed_of(const struct hosted *hosted)
{
    if (hosted->consumer != NULL) {
        const char *type = group_type_name(
            coordinator_type(hosted->coordinator, hosted_id(hosted)));

        return (struct group_describe_listed){
            hosted->consumer->id, str_of(type),
            consumer_describe_state_name(
                consumer_describe_state(hosted->consumer)),
            type};
    }
    return (struct group_describe_listed){
        hosted->group->id, hosted->group->protocol_type,
        group_state_name(hosted->group->state),
        group_type_name(GROUP_TYPE_CLASSIC)};
}

static void group_describe_list_run(struct coordinator_ask *ask)
{
    struct group_describe_list *list =
        container_of(ask, struct group_describe_list, ask);
    const struct map *hosted = &ask->coordinator->groups;
    const struct state *state = group_describe_state(ask);
    const char *empty = group_state_name(GROUP_EMPTY);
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
        group_describe_add(list, group_describe_listed_of(found));
    }
    for (size_t at = 0; groups_next(&state->groups, &at, &stored);) {
        if (map_find(hosted, stored->group_id) == NULL) {
            group_describe_add(list,
                               (struct group_describe_listed){
                                   stored->group_id, stored->protocol_type,
                                   empty, group_type_name(stored->type)});
        }
    }
    for (size_t at = 0; offsets_next(&state->offsets, &at, &offsets);) {
        id = str_sub(offsets->group_id, offsets->group_id_bytes);
        if (map_find(hosted, id) == NULL &&
            groups_find(&state->groups, id) == NULL) {
            group_describe_add(list, (struct group_describe_listed){
                                         id, STR_NULL, empty,
                                         group_type_name(GROUP_TYPE_CLASSIC)});
        }
    }
    if (ask->coordinator->stopping) {
        coordinator_ask_answer(ask, ERR_COORDINATOR_NOT_AVAILABLE);
    } else if (tenure_is_changing(ask->coordinator)) {
        /* An empty list would say that the cluster has no groups. */
        coordinator_ask_answer(ask, ERR_COORDINATOR_LOAD_IN_PROGRESS);
    } else {
        coordinator_ask_answer(ask, list->bytes > GROUP_DESCRIBE_ANSWER_BYTES
                                        ? ERR_UNKNOWN_SERVER_ERROR
                                        : ERR_NONE);
    }
}

void group_describe_list(struct group_describe_list *list)
{
    coordinator_ask_start(&list->ask, group_describe_list_run);
}

/* What members said and were assigned holds from when the group is stable;
 * before, parts of it are of the last generation. */
static void group_describe_members(struct group_describe_groups *describe,
                                   const struct group *group,
                                   struct group_describe_group *out)
{
    struct arena *arena = describe->ask.arena;
    bool is_stable = group->state == GROUP_STABLE;

    describe->bytes += group->bytes + (uint64_t)group->members_count *
                                          GROUP_DESCRIBE_MEMBER_BYTES;
    if (describe->bytes > GROUP_DESCRIBE_ANSWER_BYTES) {
        out->err = ERR_UNKNOWN_SERVER_ERROR;
        return;
    }
    out->members =
        arena_array(arena, group->members_count, sizeof(*out->members));
    list_each(node, &group->members)
    {
        const struct group_member *member =
            container_of(node, struct group_member, node);
        struct group_describe_member *to = &out->members[out->members_count++];

        *to = (struct group_describe_member){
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

static void group_describe_group(struct group_describe_groups *describe,
                                 struct group_describe_group *out)
{
    const struct coordinator *coordinator = describe->ask.coordinator;
    const struct state *state = group_describe_state(&describe->ask);
    struct arena *arena = describe->ask.arena;
    const struct hosted *hosted = map_find(&coordinator->groups, out->group_id);
    const struct stored_group *stored =
        groups_find(&state->groups, out->group_id);

    *out = (struct group_describe_group){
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
    if (coordinator_type(coordinator, out->group_id) != GROUP_TYPE_CLASSIC) {
        out->err = ERR_GROUP_ID_NOT_FOUND;
        out->is_other_type = true;
    } else if (hosted != NULL) {
        const struct group *group = hosted->group;

        out->assignor_note = arena_str(arena, str_of(hosted->assigning.note));
        out->state = group_state_name(group->state);
        out->protocol_type = group_describe_text(arena, group->protocol_type);
        if (group->state == GROUP_STABLE) {
            out->protocol = group_describe_text(arena, group->protocol);
        }
        if (group->reason != GROUP_REASON_NONE) {
            out->reason = group_reason_text(group->reason);
        }
        group_describe_members(describe, group, out);
    } else if (stored != NULL) {
        out->protocol_type = group_describe_text(arena, stored->protocol_type);
    } else if (offsets_find_group(&state->offsets, out->group_id) == NULL) {
        out->err = ERR_GROUP_ID_NOT_FOUND;
    }
}

static void group_describe_groups_run(struct coordinator_ask *ask)
{
    struct group_describe_groups *describe =
        container_of(ask, struct group_describe_groups, ask);

    describe->bytes = 0;
    for (int32_t i = 0; i < describe->groups_count; i++) {
        if (describe->groups[i].err == ERR_NONE) {
            group_describe_group(describe, &describe->groups[i]);
        }
    }
    coordinator_ask_answer(ask, ERR_NONE);
}

void group_describe_groups(struct group_describe_groups *describe)
{
    coordinator_ask_start(&describe->ask, group_describe_groups_run);
}

/* ---- consumer groups ---- */

static enum err group_describe_consumer(
    const struct group_describe_consumers *consumers,
    struct consumer_group_describe_response_described_group *out)
{
    const struct coordinator *coordinator = consumers->ask.coordinator;
    struct arena *arena = consumers->ask.arena;
    struct str id = out->group_id;
    const struct hosted *hosted = map_find(&coordinator->groups, id);
    const struct stored_group *stored =
        groups_find(&group_describe_state(&consumers->ask)->groups, id);
    enum err err = coordinator_admit(coordinator, id);
    enum group_type type = coordinator_type(coordinator, id);
    bool is_share = type == GROUP_TYPE_SHARE;
    uint64_t bytes = arena_used_bytes(arena);
    struct str plugin;

    if (err) {
        return err;
    }
    if (type == GROUP_TYPE_CLASSIC ||
        (is_share != consumers->is_share && !consumers->has_details)) {
        return ERR_GROUP_ID_NOT_FOUND;
    }
    if (is_share && hosted != NULL) { /* each member lists all partitions */
        bytes += sizeof(int32_t) * hosted->consumer->members_count *
                 (uint64_t)hosted->consumer->partitions_count;
    }
    if (bytes > GROUP_DESCRIBE_ANSWER_BYTES) {
        return ERR_UNKNOWN_SERVER_ERROR;
    }
    plugin =
        is_share ? STR_NULL : arena_str(arena, assigning_name(coordinator, id));
    if (hosted == NULL) {
        out->group_state = str_of(consumer_describe_state_name(CONSUMER_EMPTY));
        out->group_epoch = out->assignment_epoch = stored->generation;
        out->assignor_name = str_is_null(plugin)
                                 ? str_of(is_share ? "simple" : "uniform")
                                 : plugin;
    } else {
        *out = consumer_describe(hosted->consumer, arena);
    }
    if (consumers->has_details) {
        out->plugin = plugin;
        out->is_share = is_share;
    }
    if (consumers->has_details && hosted != NULL) {
        out->plugin_note = arena_str(arena, str_of(hosted->assigning.note));
        consumer_describe_details(hosted->consumer, arena, out);
        for (int32_t i = 0; i < out->members_count; i++) {
            out->members[i].pattern_problem = str_of(matcher_problem(
                &coordinator->matcher, out->members[i].subscribed_topic_regex));
        }
    }
    return ERR_NONE;
}

static void group_describe_consumers_run(struct coordinator_ask *ask)
{
    struct group_describe_consumers *consumers =
        container_of(ask, struct group_describe_consumers, ask);

    for (int32_t i = 0; i < consumers->groups_count; i++) {
        struct consumer_group_describe_response_described_group *group =
            &consumers->groups[i];
        enum err err = group->error_code != 0
                           ? ERR_NONE
                           : group_describe_consumer(consumers, group);

        if (err) {
            group->error_code = err_wire(err);
            group->error_message =
                err == ERR_GROUP_ID_NOT_FOUND
                    ? arena_printf(ask->arena,
                                   consumers->is_share
                                       ? "there is no share group \"%.*s\""
                                       : "there is no group \"%.*s\" with "
                                         "group.protocol=consumer",
                                   STR_ARG(group->group_id))
                    : str_of(err_text(err));
        }
    }
    coordinator_ask_answer(ask, ERR_NONE);
}

void group_describe_consumers(struct group_describe_consumers *consumers)
{
    coordinator_ask_start(&consumers->ask, group_describe_consumers_run);
}
