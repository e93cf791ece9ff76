/* groups.c - verbs that change the offsets of groups: group.reset, group.undo,
 * group.delete, group.delete_offsets.
 *
 * Each reads the same members. "groups" is what shall change:
 *
 *   [{"group":"billing","topics":[{"topic":"orders","offsets":[[0,120,0]]}]}]
 *
 * with a partition, the offset that the group has committed there, and the
 * offset that it shall have; null: none. So the request says what somebody saw,
 * and is refused when that has changed (state_correct_groups()). */
#include "server/admin/groups.h"

#include "base/members.h"
#include <stdlib.h>

/* A request that is being read. */
struct change {
    const struct topics *topics; /* of the state */
    size_t offsets;              /* so far */
    struct command_correct_groups command;
};

/* An offset, or null for none. */
static bool change_read_offset(const struct jsontree *at, int64_t *out)
{
    *out = -1;
    if (at != NULL && at->kind == JSONTREE_WHOLE && at->whole >= 0) {
        *out = at->whole;
        return true;
    }
    return at != NULL && at->kind == JSONTREE_NULL;
}

/* "[0,120,0]" */
static bool change_read_partition(const struct jsontree *at,
                                  struct command_correct_groups_partition *out)
{
    const struct jsontree *index = at->first;

    if (at->kind != JSONTREE_ARRAY || index == NULL ||
        index->kind != JSONTREE_WHOLE || index->whole < 0 ||
        index->whole > INT32_MAX) {
        return false;
    }
    out->index = (int32_t)index->whole;
    return change_read_offset(index->next, &out->committed) &&
           change_read_offset(index->next->next, &out->offset) &&
           index->next->next->next == NULL;
}

static int change_compare_partitions(const void *a, const void *b)
{
    const struct command_correct_groups_partition *x = a;
    const struct command_correct_groups_partition *y = b;

    return (x->index > y->index) - (x->index < y->index);
}

static void change_read_offsets(struct change *change, struct members *members,
                                struct command_correct_groups_topic *out)
{
    const struct jsontree *offsets =
        members_kind(members, "offsets", JSONTREE_ARRAY, "an array");
    size_t count = members_count(offsets);

    change->offsets += count;
    if (count == 0 || change->offsets > ASK_GROUP_OFFSETS_MAX) {
        members_refuse(members, "offsets",
                       "1 to 20000 offsets in all topics together");
        return;
    }
    out->partitions =
        arena_array(members->arena, count, sizeof(*out->partitions));
    for (const struct jsontree *at = offsets->first; at != NULL;
         at = at->next) {
        if (!change_read_partition(at,
                                   &out->partitions[out->partitions_count++])) {
            members_refuse(members, "offsets",
                           "[PARTITION,COMMITTED,NEW], such as [0,120,null]");
        }
    }
    qsort(out->partitions, count, sizeof(*out->partitions),
          change_compare_partitions);
}

static void change_read_topic(struct change *change, struct members *members,
                              struct command_correct_groups_topic *out)
{
    struct str name = members_text(members, "topic");
    const struct topic *topic =
        members->err == ERR_NONE ? topics_find(change->topics, name) : NULL;

    if (topic == NULL || topic->is_lanes) {
        members_refuse(members, "topic", "a topic that exists");
        return;
    }
    out->topic_id = topic->id;
    change_read_offsets(change, members, out);
}

static int change_compare_topics(const void *a, const void *b)
{
    const struct command_correct_groups_topic *x = a;
    const struct command_correct_groups_topic *y = b;

    return uuid_cmp(x->topic_id, y->topic_id);
}

static void change_read_group(struct change *change, struct members *members,
                              struct command_correct_groups_group *out)
{
    const struct jsontree *topics;

    out->group_id = members_text(members, "group");
    topics = members_kind(members, "topics", JSONTREE_ARRAY, "an array");
    if (out->group_id.len == 0) {
        members_refuse(members, "group", "the name of a group");
    }
    out->topics = arena_array(members->arena, members_count(topics) + 1,
                              sizeof(*out->topics));
    for (const struct jsontree *at = topics == NULL ? NULL : topics->first;
         at != NULL && members->err == ERR_NONE; at = at->next) {
        struct members topic = members_enter(members, at, "topics");

        change_read_topic(change, &topic, &out->topics[out->topics_count++]);
        members_leave(members, &topic);
    }
    qsort(out->topics, (size_t)out->topics_count, sizeof(*out->topics),
          change_compare_topics);
}

static int change_compare_groups(const void *a, const void *b)
{
    const struct command_correct_groups_group *x = a;
    const struct command_correct_groups_group *y = b;

    return str_cmp(x->group_id, y->group_id);
}

static void change_read(struct change *change, struct members *members)
{
    struct command_correct_groups *out = &change->command;
    const struct jsontree *groups =
        members_kind(members, "groups", JSONTREE_ARRAY, "an array");

    if (members_count(groups) == 0) {
        members_refuse(members, "groups", "at least one group");
        return;
    }
    out->groups = arena_array(members->arena, members_count(groups),
                              sizeof(*out->groups));
    for (const struct jsontree *at = groups->first;
         at != NULL && members->err == ERR_NONE; at = at->next) {
        struct members group = members_enter(members, at, "groups");

        change_read_group(change, &group, &out->groups[out->groups_count++]);
        members_leave(members, &group);
    }
    qsort(out->groups, (size_t)out->groups_count, sizeof(*out->groups),
          change_compare_groups);
    /* The state refuses this too, but only after change_add_hidden() has copied
     * the group's offsets for each entry. */
    for (int32_t i = 1; i < out->groups_count; i++) {
        if (change_compare_groups(&out->groups[i - 1], &out->groups[i]) == 0) {
            members_refuse(members, "groups", "each group only once");
        }
    }
}

/* Whether a topic of the request removes an offset. */
static bool change_removes(const struct jsontree *topic)
{
    for (const struct jsontree *at = jsontree_member(topic, "offsets")->first;
         at != NULL; at = at->next) {
        for (const struct jsontree *n = at->first; n != NULL; n = n->next) {
            if (n->next == NULL && n->kind == JSONTREE_NULL) {
                return true;
            }
        }
    }
    return false;
}

/* Needs the rights of Kafka's requests: DeleteGroups for a deletion, else
 * OffsetCommit, and OffsetDelete where an offset is removed. A deletion also
 * needs describe on the topics that it names, because the answer would reveal
 * whether they exist. False: the call has failed. */
static bool change_authorize(struct admin_call *call,
                             const struct jsontree *group, bool deletes,
                             bool keeps_groups)
{
    struct str name = jsontree_member(group, "group")->text;

    if (!admin_require(call, (struct access){deletes ? ACL_DELETE : ACL_READ,
                                             ACL_GROUP, name})) {
        return false;
    }
    for (const struct jsontree *at = jsontree_member(group, "topics")->first;
         at != NULL; at = at->next) {
        struct access topic = {deletes && !keeps_groups ? ACL_DESCRIBE
                                                        : ACL_READ,
                               ACL_TOPIC, jsontree_member(at, "topic")->text};

        if (!admin_require(call, topic) ||
            (change_removes(at) &&
             !admin_require(call,
                            (struct access){ACL_DELETE, ACL_GROUP, name}))) {
            return false;
        }
    }
    return true;
}

struct command_correct_groups_topic
group_name_offsets(const struct offsets_topic *offsets, struct arena *arena)
{
    struct command_correct_groups_topic topic = {
        .topic_id = offsets->topic_id,
        .partitions = arena_array(arena, (size_t)offsets->count,
                                  sizeof(*topic.partitions)),
        .partitions_count = offsets->count};

    for (int32_t i = 0; i < offsets->count; i++) {
        topic.partitions[i] = (struct command_correct_groups_partition){
            .index = offsets->items[i].partition,
            .committed = offsets->items[i].offset,
            .offset = -1};
    }
    return topic;
}

/* A deletion must name all offsets, but the caller has not seen those of the
 * topics that it may not describe. */
static void change_add_hidden(struct admin_call *call,
                              struct command_correct_groups_group *out)
{
    const struct state *state = controller_state(call->options->controller);
    const struct offsets_group *group =
        offsets_find_group(&state->offsets, out->group_id);
    struct command_correct_groups_topic *topics;

    if (group == NULL) {
        return;
    }
    topics = arena_array(&call->arena,
                         (size_t)out->topics_count + (size_t)group->count,
                         sizeof(*topics));
    memcpy(topics, out->topics, (size_t)out->topics_count * sizeof(*topics));
    out->topics = topics;
    for (int32_t i = 0; i < group->count; i++) {
        const struct offsets_topic *had = &group->topics[i];

        if (!group_may_list(call,
                            topics_find_id(&state->topics, had->topic_id))) {
            topics[out->topics_count++] = group_name_offsets(had, &call->arena);
        }
    }
    qsort(topics, (size_t)out->topics_count, sizeof(*topics),
          change_compare_topics);
}

static void change_corrected(struct coordinator_ask *ask)
{
    struct correct *correct = container_of(ask, struct correct, ask);
    struct admin_call *call =
        container_of(ask->arena, struct admin_call, arena);

    if (ask->err == ERR_NONE) {
        admin_done(call);
    } else {
        admin_fail(call, "%s", correct->why.text);
    }
}

void group_start_correction(struct admin_call *call, struct correct *correct,
                            enum correction_kind kind,
                            void (*done)(struct coordinator_ask *ask))
{
    correct->ask =
        (struct coordinator_ask){.coordinator = call->options->coordinator,
                                 .arena = &call->arena,
                                 .done = done};
    correct->command.kind = str_of(correction_kind_name(kind));
    correct->command.source = STR_LIT("cli");
    correct->command.by = (struct command_correct_groups_author){
        .principal = admin_author(call).principal,
        .client_id = STR_LIT("tidemark"),
        .address = call->peer};
    correct_groups(correct);
}

static void change_correct(struct admin_call *call, enum correction_kind kind,
                           bool keeps_groups)
{
    const struct admin_options *options = call->options;
    struct correct *correct = ARENA_NEW(&call->arena, struct correct);
    struct change change = {.topics =
                                &controller_state(options->controller)->topics};
    struct members members = admin_members(call, &correct->why);
    bool deletes = kind == CORRECTION_DELETE;

    for (const struct jsontree *at =
             jsontree_member(call->request, "groups")->first;
         at != NULL; at = at->next) {
        if (!change_authorize(call, at, deletes, keeps_groups)) {
            return;
        }
    }
    change_read(&change, &members);
    if (members.err != ERR_NONE) {
        admin_fail(call, "%s", correct->why.text);
        return;
    }
    for (int32_t i = 0;
         deletes && !keeps_groups && i < change.command.groups_count; i++) {
        change_add_hidden(call, &change.command.groups[i]);
    }
    correct->keeps_groups = keeps_groups;
    correct->command = change.command;
    group_start_correction(call, correct, kind, change_corrected);
}

static void change_reset(struct admin_call *call)
{
    change_correct(call, CORRECTION_RESET, false);
}

static void change_undo(struct admin_call *call)
{
    change_correct(call, CORRECTION_UNDO, false);
}

static void change_delete(struct admin_call *call)
{
    change_correct(call, CORRECTION_DELETE, false);
}

static void change_delete_offsets(struct admin_call *call)
{
    change_correct(call, CORRECTION_DELETE, true);
}

const struct admin_verb admin_group_verbs[] = {
    {"group.offsets",
     "Lists what a group has committed, with the begin and end of each "
     "partition; \"group\"; \"topics\": an array, all their partitions; "
     "\"unread\": true, also the partitions that it reads without a commit; "
     "\"time\": also finds the first record from then on; \"undo\": true, only "
     "partitions of the last reset, undo or deletion, and what was there "
     "before; \"delete\": true, members of other topics are no refusal.",
     admin_group_offsets, ADMIN_CONTROLLER,
     ADMIN_PER_ITEM | ADMIN_CONSOLE_READS},
    {"group.reset",
     "Sets offsets of groups, all or none; \"groups\": "
     "[{\"group\":\"g\",\"topics\":[{\"topic\":\"t\",\"offsets\":"
     "[[PARTITION,COMMITTED,NEW]]}]}]; refused unless COMMITTED is right.",
     change_reset, ADMIN_CONTROLLER, ADMIN_PER_ITEM | ADMIN_CONSOLE_CHANGES},
    {"group.undo", "The same, to restore offsets of \"group.offsets\".",
     change_undo, ADMIN_CONTROLLER, ADMIN_PER_ITEM | ADMIN_CONSOLE_CHANGES},
    {"group.delete",
     "Deletes groups; \"groups\" as above, with all their offsets.",
     change_delete, ADMIN_CONTROLLER, ADMIN_PER_ITEM | ADMIN_CONSOLE_CHANGES},
    {"group.delete_offsets",
     "Deletes only these offsets, as OffsetDelete does; members may read other "
     "topics.",
     change_delete_offsets, ADMIN_CONTROLLER, ADMIN_PER_ITEM},
    {"group.unused",
     "Lists the groups that have had no member and no commit for "
     "\"unused_ms\", "
     "each with \"kept\" if it must stay. The first row has that time as "
     "\"before\".",
     admin_group_unused, ADMIN_CONTROLLER, ADMIN_PER_ITEM},
    {"group.delete_unused",
     "Deletes those of \"groups\", [{\"group\":\"g\"}], that were last used "
     "\"before\" a time and need not stay; the others get a row.",
     admin_group_delete_unused, ADMIN_CONTROLLER, ADMIN_PER_ITEM},
    {0},
};
