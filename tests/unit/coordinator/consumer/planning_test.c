/* The choice of the assignor, and plans that come late or fail.
 * transcript.h says how the tests read. */
#include "unit/coordinator/consumer/transcript.h"

static void the_most_common_assignor_plans_and_uniform_wins_a_tie(void **state)
{
    replay("0 join m assignor=range\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "    range plans epoch 2 (join)\n"
           "0 join n\n"
           "    n is at 2 with nothing, back in 100 ms\n"
           "    epoch 3: a member joined\n"
           "    range plans epoch 3 (join)\n"
           "0 join o assignor=uniform\n"
           "    o is at 3 with nothing, back in 100 ms\n"
           "    epoch 4: a member joined\n"
           "0 describe\n"
           "    Reconciling at 4, target 4 by uniform; in use: a\n"
           "    m at 1 has nothing, target a0 a1\n"
           "    n at 2 has nothing, target a2\n"
           "    o at 3 has nothing, target a3\n"
           "0 beat n epoch=2 assignor=range\n"
           "    n is at 4 with a2\n"
           "    epoch 5: the assignor changed\n"
           "    range plans epoch 5 (reload)\n");
}

static void
range_orders_static_members_by_instance_id_in_every_topic(void **state)
{
    replay("0 set a=3 b=4\n"
           "0 join m names=ab assignor=range\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "    range plans epoch 2 (join)\n"
           "0 join n names=ab static=y\n"
           "    n is at 2 with nothing, back in 100 ms\n"
           "    epoch 3: a member joined\n"
           "    range plans epoch 3 (join)\n"
           "0 join o names=ab static=x\n"
           "    o is at 3 with nothing, back in 100 ms\n"
           "    epoch 4: a member joined\n"
           "    range plans epoch 4 (join)\n"
           "0 describe\n"
           "    Reconciling at 4, target 4 by range; in use: a b\n"
           "    m at 1 has nothing, target a2 b3\n"
           "    n at 2 has nothing, target a1 b2\n"
           "    o at 3 has nothing, target a0 b0 b1\n");
}

static void only_a_join_is_refused_for_its_assignor(void **state)
{
    replay("0 join m assignor=p\n"
           "    UNSUPPORTED_ASSIGNOR: group.remote.assignor must be "
           "uniform, range or the plugin that config.lua attaches to "
           "this group, not \"p\"\n"
           "0 set plugin=p\n"
           "0 join m assignor=q\n"
           "    UNSUPPORTED_ASSIGNOR: group.remote.assignor must be "
           "uniform, range or the plugin that config.lua attaches to "
           "this group, not \"q\"\n"
           "0 join m assignor=p\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "    the plugin plans epoch 2 (join)\n"
           "0 set plugin=\n"
           "    epoch 3: the assignor changed\n"
           "0 beat m epoch=1 assignor=p\n"
           "    m is at 3 with a0 a1 a2 a3\n");
}

/* It passes each partition on to the next member. */
static void the_plugin_wins_and_sees_the_last_target(void **state)
{
    replay("0 set plugin=p\n"
           "0 join m assignor=range\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "    the plugin plans epoch 2 (join)\n"
           "0 join n assignor=range\n"
           "    n is at 2 with nothing, back in 100 ms\n"
           "    epoch 3: a member joined\n"
           "    the plugin plans epoch 3 (join)\n"
           "0 describe\n"
           "    Reconciling at 3, target 3 by p; in use: a\n"
           "    m at 1 has nothing, target nothing\n"
           "    n at 2 has nothing, target a0 a1 a2 a3\n"
           "0 set plugin=p\n"
           "    epoch 4: the assignor changed\n"
           "    the plugin plans epoch 4 (reload)\n"
           "0 describe\n"
           "    Reconciling at 4, target 4 by p; in use: a\n"
           "    m at 1 has nothing, target a0 a1 a2 a3\n"
           "    n at 2 has nothing, target nothing\n");
}

static void changes_during_a_plan_share_the_next_one(void **state)
{
    replay("0 manual plans\n"
           "0 join m\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "    uniform plans epoch 2 (join)\n"
           "0 join n\n"
           "    n is at 2 with nothing, back in 100 ms\n"
           "    epoch 3: a member joined\n"
           "0 join o\n"
           "    o is at 3 with nothing, back in 100 ms\n"
           "    epoch 4: a member joined\n"
           "0 beat m epoch=1\n"
           "    m is at 1, back in 100 ms\n"
           "0 plan\n"
           "    uniform plans epoch 4 (join)\n"
           "0 beat m epoch=1\n"
           "    m is at 2 with a0 a1 a2 a3\n"
           "0 beat o epoch=3\n"
           "    o is at 3, back in 100 ms\n"
           "0 describe\n"
           "    Assigning at 4, target 2 by uniform; in use: a\n"
           "    m at 2 has a0 a1 a2 a3, target a0 a1 a2 a3\n"
           "    n at 2 has nothing, target nothing\n"
           "    o at 3 has nothing, target nothing\n"
           "0 plan\n"
           "0 describe\n"
           "    Reconciling at 4, target 4 by uniform; in use: a\n"
           "    m at 2 has a0 a1 a2 a3, target a0 a1\n"
           "    n at 2 has nothing, target a3\n"
           "    o at 3 has nothing, target a2\n");
}

static void
a_plan_gives_nothing_to_a_member_that_left_and_came_back(void **state)
{
    replay("0 join m\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "0 manual plans\n"
           "0 join n\n"
           "    n is at 2 with nothing, back in 100 ms\n"
           "    epoch 3: a member joined\n"
           "    uniform plans epoch 3 (join)\n"
           "0 beat n epoch=-1\n"
           "    n is at -1\n"
           "    epoch 4: a member left\n"
           "0 join n\n"
           "    n is at 4 with nothing, back in 100 ms\n"
           "    epoch 5: a member joined\n"
           "0 plan\n"
           "    uniform plans epoch 5 (join)\n"
           "0 describe\n"
           "    Assigning at 5, target 3 by uniform; in use: a\n"
           "    m at 1 has nothing, target a0 a1\n"
           "    n at 4 has nothing, target nothing\n");
}

static void a_plan_for_a_group_that_became_empty_is_ignored(void **state)
{
    replay("0 manual plans\n"
           "0 join m\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "    uniform plans epoch 2 (join)\n"
           "0 beat m epoch=-1\n"
           "    m is at -1\n"
           "    epoch 3: a member left\n"
           "0 join n\n"
           "    n is at 3 with nothing, back in 100 ms\n"
           "    epoch 4: a member joined\n"
           "0 plan\n"
           "    uniform plans epoch 4 (join)\n"
           "0 plan\n"
           "0 describe\n"
           "    Reconciling at 4, target 4 by uniform; in use: a\n"
           "    n at 3 has nothing, target a0 a1 a2 a3\n");
}

static void
uniform_plans_when_the_plugin_fails_and_the_plugin_gets_the_next_epoch(
    void **state)
{
    replay("0 set plugin=p\n"
           "0 manual plans\n"
           "0 join m\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "    the plugin plans epoch 2 (join)\n"
           "1 plan fail\n"
           "    uniform plans epoch 2 (join): boom\n"
           "2 plan\n"
           "2 beat m epoch=1\n"
           "    m is at 2 with a0 a1 a2 a3\n"
           "3 join n\n"
           "    n is at 2 with nothing, back in 100 ms\n"
           "    epoch 3: a member joined\n"
           "    the plugin plans epoch 3 (join)\n");
}

static void uniform_plans_while_the_plugin_is_late(void **state)
{
    replay("0 set plugin=p\n"
           "0 manual plans\n"
           "0 join m\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "    the plugin plans epoch 2 (join)\n"
           "  at 2000\n"
           "    uniform plans epoch 2 (join): its plan came too late; "
           "the plugin threads may be busy\n"
           "2000 join n\n"
           "    n is at 2 with nothing, back in 100 ms\n"
           "    epoch 3: a member joined\n"
           "2001 plan\n"
           "2001 describe\n"
           "    Assigning at 3, target 1 by p; in use: a\n"
           "    m at 1 has nothing, target nothing\n"
           "    n at 2 has nothing, target nothing\n"
           "2002 plan\n"
           "    the plugin plans epoch 3 (join)\n"
           "2003 plan\n"
           "2003 describe\n"
           "    Reconciling at 3, target 3 by p; in use: a\n"
           "    m at 1 has nothing, target nothing\n"
           "    n at 2 has nothing, target a0 a1 a2 a3\n");
}

static void a_late_plugin_is_not_asked_twice_at_a_time(void **state)
{
    replay("0 set plugin=p\n"
           "0 manual plans\n"
           "0 join m\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "    the plugin plans epoch 2 (join)\n"
           "  at 2000\n"
           "    uniform plans epoch 2 (join): its plan came too late; "
           "the plugin threads may be busy\n"
           "2000 join n\n"
           "    n is at 2 with nothing, back in 100 ms\n"
           "    epoch 3: a member joined\n"
           "2001 plan last\n"
           "    uniform plans epoch 3 (join): its last run has not ended"
           " yet\n");
}

static void a_plugin_that_was_loaded_late_plans_a_new_epoch(void **state)
{
    replay("0 set plugin=p\n"
           "0 manual plans\n"
           "0 join m\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "    the plugin plans epoch 2 (join)\n"
           "1999 loaded\n"
           "  at 2000\n"
           "    uniform plans epoch 2 (join): its plan came too late; "
           "the plugin threads may be busy\n"
           "2001 plan last\n"
           "3000 loaded\n"
           "    epoch 3: the assignor changed\n"
           "    the plugin plans epoch 3 (reload)\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_most_common_assignor_plans_and_uniform_wins_a_tie),
        cmocka_unit_test(
            range_orders_static_members_by_instance_id_in_every_topic),
        cmocka_unit_test(only_a_join_is_refused_for_its_assignor),
        cmocka_unit_test(the_plugin_wins_and_sees_the_last_target),
        cmocka_unit_test(changes_during_a_plan_share_the_next_one),
        cmocka_unit_test(
            a_plan_gives_nothing_to_a_member_that_left_and_came_back),
        cmocka_unit_test(a_plan_for_a_group_that_became_empty_is_ignored),
        cmocka_unit_test(
            uniform_plans_when_the_plugin_fails_and_the_plugin_gets_the_next_epoch),
        cmocka_unit_test(uniform_plans_while_the_plugin_is_late),
        cmocka_unit_test(a_late_plugin_is_not_asked_twice_at_a_time),
        cmocka_unit_test(a_plugin_that_was_loaded_late_plans_a_new_epoch),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
