/* The logs of node 1 follow a state that also has a broker 2, which does not
 * run. */
#include "unit/cluster/replica/controller_world.h"

#include "base/mem.h"
#include "cluster/controller/controller_private.h"

#include <unistd.h>

static const struct uuid topic_id = {{7, 7, 7}};
static int32_t here[] = {1};
static int32_t there[] = {2};
static int32_t both[] = {1, 2};

struct one_change {
    struct controller_change change;
    struct errand errand;
};

static void change_done(struct controller_change *change)
{
    controller_change_end(change);
    errand_end(&container_of(change, struct one_change, change)->errand);
}

static void change_run(struct errand *errand)
{
    controller_change(errand->arg);
}

static void apply(struct node *node, struct command command)
{
    struct one_change c = {.change = {.controller = node->controller,
                                      .command = command,
                                      .done = change_done}};

    errand_start(&node->world, 0, &c.errand, change_run, &c.change);
    errand_wait(&c.errand);
    assert_int_equal(c.change.err, ERR_NONE);
    assert_int_equal(c.change.refusals_count, 0);
}

static struct command_create_topic_partition placed(int32_t *ids, int32_t count)
{
    return (struct command_create_topic_partition){.leader = ids[0],
                                                   .replicas = ids,
                                                   .replicas_count = count,
                                                   .isr = ids,
                                                   .isr_count = count};
}

/* Topic "t": partition 0 is here, 1 is there, 2 is on both and led here. */
static void open_with_topic(struct node *node)
{
    struct command_create_topic_partition partitions[] = {
        placed(here, 1), placed(there, 1), placed(both, 2)};

    node_open(node, 3);
    apply(node, (struct command){
                    .type = COMMAND_REGISTER_BROKER,
                    .register_broker = {.broker_id = 2, .incarnation = {{2}}}});
    apply(node, (struct command){
                    .type = COMMAND_CREATE_TOPIC,
                    .create_topic = {.name = STR_LIT("t"),
                                     .topic_id = topic_id,
                                     .source = STR_LIT("client"),
                                     .replication_factor = TOPIC_FACTOR_BY_HAND,
                                     .partitions = partitions,
                                     .partitions_count = 3}});
}

static void move(struct node *node, int32_t index, int32_t *ids, int32_t count)
{
    struct command_reassign_partition partition = {.topic_id = topic_id,
                                                   .index = index,
                                                   .replicas = ids,
                                                   .replicas_count = count};

    apply(node, (struct command){.type = COMMAND_REASSIGN,
                                 .reassign = {.partitions = &partition,
                                              .partitions_count = 1}});
}

struct roles {
    struct node *node;
    struct errand *errand;
    struct controller_replicas_wait wait;
    char text[4];
};

static void roles_settled(struct controller_replicas_wait *wait)
{
    struct roles *roles = container_of(wait, struct roles, wait);

    for (int32_t i = 0; i < 3; i++) {
        const struct replica *replica =
            replicas_find(roles->node->replicas, topic_id, i);
        char *folder = mem_printf("%s/log/t-%d", roles->node->world.folder, i);

        if (replica != NULL) {
            roles->text[i] = replica_leads(replica) ? 'L' : 'F';
        } else {
            roles->text[i] = access(folder, F_OK) == 0 ? '?' : '-';
        }
        mem_free(folder);
    }
    errand_end(roles->errand);
}

static void roles_run(struct errand *errand)
{
    struct roles *roles = errand->arg;

    roles->errand = errand;
    roles->wait.done = roles_settled;
    roles->node->controller->replicas->wait(roles->node->controller->replicas,
                                            STR_LIT("t"), &roles->wait);
}

/* A letter for each partition: Leader, Follower, or "-" for no folder. */
static void assert_roles(struct node *node, const char *expected)
{
    struct roles roles = {.node = node};

    loops_world_do(&node->world, 0, roles_run, &roles);
    assert_string_equal(roles.text, expected);
}

static void only_assigned_partitions_are_opened(void **state)
{
    struct node node;

    open_with_topic(&node);
    assert_roles(&node, "L-L");
    assert_int_equal(delete_topic(&node, 1, topic_id), ERR_NONE);
    assert_roles(&node, "---");
    node_close(&node);
}

static void a_replica_gets_its_new_role(void **state)
{
    struct command_elect_leaders_partition partition = {
        .topic_id = topic_id, .index = 2, .broker_id = 2};
    struct node node;

    open_with_topic(&node);
    apply(&node, (struct command){.type = COMMAND_ELECT_LEADERS,
                                  .elect_leaders = {.partitions = &partition,
                                                    .partitions_count = 1}});
    assert_roles(&node, "L-F");
    node_shut(&node);
    node_boot(&node);
    assert_roles(&node, "L-F");
    node_close(&node);
}

static void partitions_move_away_and_here(void **state)
{
    struct node node;

    open_with_topic(&node);
    move(&node, 2, there, 1);
    assert_roles(&node, "L--");
    move(&node, 1, here, 1);
    assert_roles(&node, "LF-");
    node_close(&node);
}

static void moves_that_overtake_the_disk_end_as_the_state_says(void **state)
{
    struct node node;

    open_with_topic(&node);
    for (int i = 0; i < 10; i++) {
        move(&node, 1, here, 1);
        move(&node, 1, NULL, 0);
    }
    assert_roles(&node, "L-L");
    node_close(&node);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_assigned_partitions_are_opened),
        cmocka_unit_test(a_replica_gets_its_new_role),
        cmocka_unit_test(partitions_move_away_and_here),
        cmocka_unit_test(moves_that_overtake_the_disk_end_as_the_state_says),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
