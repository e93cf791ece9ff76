/* What groups are seen from outside, over restarts; and what deletes leave. */
#include "unit/coordinator/group/node.h"

#include "coordinator/group/group_describe.h"
#include "coordinator/group/removal.h"

#include <stdlib.h>

/* A question of this file's kinds, beside the ask that counts it. */
struct query {
    struct node_ask *ask;
    struct group_describe_list list;
    struct group_describe_groups describe;
    struct group_describe_group seen;
    struct removal_groups removal;
    struct removal_group groups[2];
    struct removal_offsets offsets;
    struct committed_topic topic;
    struct committed_partition partition;
};

static struct query *query_new(struct node *node)
{
    struct query *query = MEM_NEW(struct query);

    query->ask = node_ask_new(node, "", false);
    return query;
}

static void query_end(struct query *query)
{
    struct node_ask *ask = query->ask;

    mem_free(query);
    node_ask_end(ask);
}

static int query_order(const void *a, const void *b)
{
    return str_cmp(((const struct group_describe_listed *)a)->group_id,
                   ((const struct group_describe_listed *)b)->group_id);
}

static void listed(struct coordinator_ask *ask)
{
    struct query *query = container_of(ask, struct query, list.ask);
    struct node *node = query->ask->node;

    node_say(node, "listed: %s", err_name(ask->err));
    qsort(query->list.groups, (size_t)query->list.groups_count,
          sizeof(*query->list.groups), query_order);
    for (int32_t i = 0; i < query->list.groups_count; i++) {
        const struct group_describe_listed *group = &query->list.groups[i];

        node_say(node, " %.*s %s \"%.*s\";", STR_ARG(group->group_id),
                 group->state, STR_ARG(group->protocol_type));
    }
    node_say(node, "\n");
    query_end(query);
}

static void list(struct node *node)
{
    struct query *query = query_new(node);

    query->list.ask = node_ask_head(query->ask, "", listed);
    group_describe_list(&query->list);
}

static void described(struct coordinator_ask *ask)
{
    struct query *query = container_of(ask, struct query, describe.ask);
    const struct group_describe_group *seen = &query->seen;

    node_say(query->ask->node, "%.*s: %s %s \"%.*s\" \"%.*s\", %d members, %s",
             STR_ARG(seen->group_id), err_name(seen->err), seen->state,
             STR_ARG(seen->protocol_type), STR_ARG(seen->protocol),
             (int)seen->members_count,
             seen->reason == NULL ? "no reason" : seen->reason);
    for (int32_t i = 0; i < seen->members_count; i++) {
        node_say(query->ask->node, "; \"%.*s\" \"%.*s\"",
                 STR_ARG(seen->members[i].metadata),
                 STR_ARG(seen->members[i].assignment));
    }
    node_say(query->ask->node, "\n");
    query_end(query);
}

static void describe(struct node *node, const char *group)
{
    struct query *query = query_new(node);

    query->describe.ask = node_ask_head(query->ask, "", described);
    query->seen.group_id = str_of(group);
    query->describe.groups = &query->seen;
    query->describe.groups_count = 1;
    group_describe_groups(&query->describe);
}

static void deleted(struct coordinator_ask *ask)
{
    struct query *query = container_of(ask, struct query, removal.ask);

    node_say(query->ask->node, "deleted: %s %s\n",
             err_name(query->groups[0].err), err_name(query->groups[1].err));
    query_end(query);
}

static void delete_groups(struct node *node, const char *one, const char *two)
{
    struct query *query = query_new(node);

    query->removal.ask = node_ask_head(query->ask, "", deleted);
    query->groups[0].group_id = str_of(one);
    query->groups[1].group_id = str_of(two);
    query->removal.groups = query->groups;
    query->removal.groups_count = 2;
    removal_groups(&query->removal);
}

static void offset_deleted(struct coordinator_ask *ask)
{
    struct query *query = container_of(ask, struct query, offsets.ask);

    node_say(query->ask->node, "offset deleted: %s %s\n", err_name(ask->err),
             err_name(query->partition.err));
    query_end(query);
}

static void delete_offset(struct node *node, const char *group)
{
    struct query *query = query_new(node);

    query->topic = (struct committed_topic){.name = STR_LIT("topic"),
                                            .partitions = &query->partition,
                                            .partitions_count = 1};
    query->offsets.ask = node_ask_head(query->ask, group, offset_deleted);
    query->offsets.topics = &query->topic;
    query->offsets.topics_count = 1;
    removal_offsets(&query->offsets);
}

static void first_life(struct node *node)
{
    switch (node->step) {
    case 1:
        node_commit(node, "simple", "a", -1, 1);
        break;
    case 2:
        node_join(node, "g", "a", 10000, false);
        break;
    case 3:
        describe(node, "g");
        break;
    case 4:
        node_sync(node, "g", "a", 1, STR_LIT("all"), false);
        break;
    case 5:
        node_commit(node, "g", "a", 1, 42);
        break;
    case 6:
        describe(node, "g");
        break;
    case 7:
        list(node);
        break;
    case 8:
        delete_groups(node, "g", "none");
        break;
    case 9: /* its metadata is not a consumer's: it may read any topic */
        delete_offset(node, "g");
        break;
    case 10:
        delete_offset(node, "none");
        break;
    default:
        node_end(node);
    }
}

static void second_life(struct node *node)
{
    switch (node->step) {
    case 1:
        describe(node, "g");
        break;
    case 2:
        node_leave(node, "g", "a");
        break;
    case 3: /* when it is answered, the empty group is stored, too */
        node_commit(node, "simple", "a", -1, 2);
        break;
    case 4:
        describe(node, "g");
        break;
    case 5:
        delete_offset(node, "g");
        break;
    case 6:
        node_fetch(node, "g", "a");
        break;
    case 7:
        list(node);
        break;
    case 8:
        delete_groups(node, "simple", "g");
        break;
    case 9:
        describe(node, "g");
        break;
    default:
        node_end(node);
    }
}

static void third_life(struct node *node)
{
    if (node->step == 1) {
        list(node);
    } else {
        node_end(node);
    }
}

static void groups_are_seen_and_deleted_over_restarts(void **state)
{
    struct node *node = MEM_NEW(struct node);

    node_init(node);
    assert_string_equal(
        node_run(node, first_life),
        "a commits: NONE NONE\n"
        "a joins: NONE generation 1, 1 members\n"
        "g: NONE CompletingRebalance \"consumer\" \"\", 1 members, a member "
        "joined; \"\" \"\"\n"
        "a syncs: NONE \"all\"\n"
        "a commits: NONE NONE\n"
        "g: NONE Stable \"consumer\" \"range\", 1 members, a member joined; "
        "\"x\" \"all\"\n"
        "listed: NONE g Stable \"consumer\"; simple Empty \"\";\n"
        "deleted: NON_EMPTY_GROUP GROUP_ID_NOT_FOUND\n"
        "offset deleted: NONE GROUP_SUBSCRIBED_TO_TOPIC\n"
        "offset deleted: GROUP_ID_NOT_FOUND NONE\n");
    assert_string_equal(
        node_run(node, second_life),
        "g: NONE Stable \"consumer\" \"range\", 1 members, no reason; \"x\" "
        "\"all\"\n"
        "a leaves: NONE NONE\n"
        "a commits: NONE NONE\n"
        "g: NONE Empty \"consumer\" \"\", 0 members, no reason\n"
        "offset deleted: NONE NONE\n"
        "a fetches: NONE topic 0=-1 \"\" NONE\n"
        "listed: NONE g Empty \"consumer\"; simple Empty \"\";\n"
        "deleted: NONE NONE\n"
        "g: GROUP_ID_NOT_FOUND Empty \"\" \"\", 0 members, no reason\n");
    assert_string_equal(node_run(node, third_life), "listed: NONE\n");
    assert_int_equal(node->hosted_end, 0);
    node_fini(node);
    mem_free(node);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(groups_are_seen_and_deleted_over_restarts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
