/* group_unused.c - the verbs group.unused and group.delete_unused.
 *
 * The deletion judges each group again, in the turn that proposes its command.
 * So a group that was used after the list was made stays. */
#include "server/admin/groups.h"

#include "base/array.h"
#include "coordinator/group/group_use_core.h"
#include <stdlib.h>

#define UNUSED_IS_USED "used" /* the other words are in group_use_core.h */
#define UNUSED_IS_GONE "gone"

struct unused_group {
    struct str id;
    const char *kept; /* why it stays; NULL: it is deleted */
};

/* In the arena of the call. */
struct unused {
    struct admin_call *call;
    int64_t before_ms;
    struct unused_group *groups;
    size_t count;
    size_t written;
    struct correct correct;
    struct db_wait wait;
};

static const struct state *unused_state(const struct unused *u)
{
    return controller_state(u->call->options->controller);
}

static int64_t unused_now_ms(const struct admin_call *call)
{
    return env_wall_ms(loop_env(controller_loop(call->options->controller)));
}

/* A queue's topics, or NULL. Their leaders know whether jobs are waiting. */
static const struct offsets_group *unused_find_queues(const struct unused *u,
                                                      struct str id)
{
    return groups_is_share(&unused_state(u)->groups, id)
               ? offsets_find_group(&unused_state(u)->offsets, id)
               : NULL;
}

/* The caller must be able to look for the waiting jobs of a queue. */
static bool unused_is_allowed(const struct unused *u, struct str id)
{
    const struct offsets_group *queues = unused_find_queues(u, id);

    for (int32_t t = 0; queues != NULL && t < queues->count; t++) {
        if (!group_may_list(u->call,
                            topics_find_id(&unused_state(u)->topics,
                                           queues->topics[t].topic_id))) {
            return false;
        }
    }
    return admin_allows(u->call, (struct access){ACL_DELETE, ACL_GROUP, id});
}

/* Why the group stays, or NULL. Sets *use. */
static const char *unused_judge(const struct unused *u, struct str id,
                                struct group_use *use)
{
    const char *need;

    *use = group_use_of(unused_state(u), id);
    if (use->has_members || use->at_ms >= u->before_ms ||
        correct_is_busy(u->call->options->coordinator, id)) {
        return UNUSED_IS_USED;
    }
    if (use->at_ms < 0) {
        return UNUSED_IS_GONE;
    }
    need = group_use_find_need(unused_state(u), id);
    return need != NULL || unused_is_allowed(u, id) ? need : "rights";
}

static void unused_add(struct unused *u, struct str id)
{
    *ARRAY_PUSH_LEAN(&u->call->arena, u->groups, u->count) =
        (struct unused_group){.id = arena_str(&u->call->arena, id)};
}

/* ---- group.unused ---- */

static void unused_write_queues(const struct unused *u, struct str id,
                                struct json *row)
{
    const struct offsets_group *queues = unused_find_queues(u, id);
    struct json list;

    if (queues == NULL) {
        return;
    }
    list = jsonwrite_array(row, "queues");
    for (int32_t t = 0; t < queues->count; t++) {
        JSON_ADD(&list,
                 JSON_TEXT(NULL, topics_find_id(&unused_state(u)->topics,
                                                queues->topics[t].topic_id)
                                     ->name));
    }
    jsonwrite_end(&list);
}

/* admin_rows()'s row; a group in use has none. */
static bool unused_list_row(struct admin_call *call)
{
    struct unused *u = call->own;
    struct group_use use;
    const char *kept;
    struct json row;
    struct str id;

    if (u->written == u->count) {
        return false;
    }
    id = u->groups[u->written++].id;
    kept = unused_judge(u, id, &use);
    if (str_eq(str_of(kept), STR_LIT(UNUSED_IS_USED)) || use.at_ms < 0 ||
        !admin_allows(call, (struct access){ACL_DESCRIBE, ACL_GROUP, id})) {
        return true;
    }
    row = JSON_BEGIN(call->out, JSON_BYTES("group", id),
                     JSON_NUMBER("used_at", use.at_ms),
                     JSON_NUMBER("offsets", use.offsets),
                     JSON_OPTIONAL(JSON_WORD("kept", kept)));
    if (kept == NULL) {
        unused_write_queues(u, id, &row);
    }
    (void)admin_end_row(call, &row);
    return true;
}

void admin_group_unused(struct admin_call *call)
{
    struct unused *u = ARENA_NEW(&call->arena, struct unused);
    const struct state *state = controller_state(call->options->controller);
    struct members members = admin_members(call, &u->correct.why);
    int64_t unused_ms = members_number(&members, "unused_ms", 1, INT64_MAX);
    const struct offsets_group *group;
    const struct stored_group *stored;

    if (members.err != ERR_NONE) {
        admin_fail(call, "%s", u->correct.why.text);
        return;
    }
    u->call = call;
    u->before_ms = MAX(unused_now_ms(call) - unused_ms, (int64_t)0);
    for (size_t at = 0; offsets_next(&state->offsets, &at, &group);) {
        unused_add(u, str_sub(group->group_id, group->group_id_bytes));
    }
    for (size_t at = 0; groups_next(&state->groups, &at, &stored);) {
        if (offsets_find_group(&state->offsets, stored->group_id) == NULL) {
            unused_add(u, stored->group_id);
        }
    }
    call->own = u;
    ADMIN_ROW(call, JSON_NUMBER("before", u->before_ms));
    admin_rows(call, unused_list_row, admin_done);
}

/* ---- group.delete_unused ---- */

static struct command_correct_groups_group
unused_name_offsets(const struct unused *u, struct str id)
{
    const struct offsets_group *group =
        offsets_find_group(&unused_state(u)->offsets, id);
    struct command_correct_groups_group out = {.group_id = id};

    for (int32_t t = 0; group != NULL && t < group->count; t++) {
        *ARRAY_PUSH_LEAN(&u->call->arena, out.topics, out.topics_count) =
            group_name_offsets(&group->topics[t], &u->call->arena);
    }
    return out;
}

/* correct.choose */
static void unused_choose(struct correct *correct)
{
    struct unused *u = container_of(correct, struct unused, correct);
    struct command_correct_groups *command = &correct->command;

    for (size_t i = 0; i < u->count; i++) {
        struct unused_group *group = &u->groups[i];

        group->kept = unused_judge(u, group->id, &(struct group_use){0});
        if (group->kept == NULL) {
            *ARRAY_PUSH_LEAN(&u->call->arena, command->groups,
                             command->groups_count) =
                unused_name_offsets(u, group->id);
        }
    }
}

/* admin_rows()'s row; a deleted group has none. */
static bool unused_kept_row(struct admin_call *call)
{
    struct unused *u = call->own;
    const struct unused_group *group;

    if (u->written == u->count) {
        return false;
    }
    group = &u->groups[u->written++];
    if (group->kept != NULL) {
        ADMIN_ROW(call, JSON_BYTES("group", group->id),
                  JSON_WORD("kept", group->kept));
    }
    return true;
}

/* The groups are deleted even if meta.db is behind. */
static void unused_written(struct db_wait *wait, enum err err,
                           const struct why *why)
{
    (void)err;
    (void)why;
    admin_rows(container_of(wait, struct unused, wait)->call, unused_kept_row,
               admin_done);
}

/* The answer waits for meta.db. Otherwise the next parts would fill its
 * backlog, and the controller would refuse the commits of live groups. */
static void unused_deleted(struct coordinator_ask *ask)
{
    struct unused *u = container_of(ask, struct unused, correct.ask);

    if (ask->err == ERR_NONE) {
        u->wait.done = unused_written;
        controller_wait_db(u->call->options->controller, &u->wait);
    } else {
        admin_fail(u->call, "%s", u->correct.why.text);
    }
}

static int unused_compare(const void *a, const void *b)
{
    return str_cmp(((const struct unused_group *)a)->id,
                   ((const struct unused_group *)b)->id);
}

/* Leaves the groups sorted, as the command wants them. */
static void unused_read_groups(struct unused *u, struct members *members)
{
    const struct jsontree *groups =
        members_kind(members, "groups", JSONTREE_ARRAY, "an array");

    if (members_count(groups) == 0 ||
        members_count(groups) > ASK_UNUSED_GROUPS_MAX) {
        members_refuse(members, "groups", "1 to 1000 groups");
        return;
    }
    for (const struct jsontree *at = groups->first;
         at != NULL && members->err == ERR_NONE; at = at->next) {
        struct members group = members_enter(members, at, "groups");

        unused_add(u, members_bytes(&group, "group"));
        members_leave(members, &group);
    }
    if (members->err != ERR_NONE) {
        return;
    }
    qsort(u->groups, u->count, sizeof(*u->groups), unused_compare);
    for (size_t i = 1; i < u->count; i++) {
        if (unused_compare(&u->groups[i - 1], &u->groups[i]) == 0) {
            members_refuse(members, "groups", "each group only once");
        }
    }
}

void admin_group_delete_unused(struct admin_call *call)
{
    struct unused *u = ARENA_NEW(&call->arena, struct unused);
    struct members members = admin_members(call, &u->correct.why);
    int64_t offsets = 0;

    for (const struct jsontree *at =
             jsontree_member(call->request, "groups")->first;
         at != NULL; at = at->next) {
        struct str id = jsontree_bytes(at, "group", &call->arena);

        if (!admin_require(call, (struct access){ACL_DELETE, ACL_GROUP, id})) {
            return;
        }
    }
    u->call = call;
    u->before_ms = members_number(&members, "before", 0, INT64_MAX);
    unused_read_groups(u, &members);
    if (members.err != ERR_NONE) {
        admin_fail(call, "%s", u->correct.why.text);
        return;
    }
    for (size_t i = 0; i < u->count; i++) {
        offsets += group_use_of(unused_state(u), u->groups[i].id).offsets;
    }
    if (u->count > 1 && offsets > ASK_GROUP_OFFSETS_MAX) {
        admin_fail(call,
                   "several groups may have at most %d offsets together: "
                   "delete them in parts",
                   ASK_GROUP_OFFSETS_MAX);
        return;
    }
    call->own = u;
    u->correct.choose = unused_choose;
    group_start_correction(call, &u->correct, CORRECTION_DELETE,
                           unused_deleted);
}
