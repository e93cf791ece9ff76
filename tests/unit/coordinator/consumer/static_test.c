/* Members with an instance id.
 * transcript.h says how the tests read. */
#include "unit/coordinator/consumer/transcript.h"

static void a_restart_moves_nothing_and_keeps_the_epoch(void **state)
{
    replay("0 set members=1\n"
           "0 join m static=i\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "0 beat m epoch=1\n"
           "    m is at 2 with a0 a1 a2 a3\n"
           "0 show stores\n"
           "1 beat m epoch=-2 static=i\n"
           "    m is at -2\n"
           "    store epoch 2; m at 2 away a0 a1 a2 a3\n"
           "1 describe\n"
           "    Reconciling at 2, target 2 by uniform; in use: a\n"
           "    m at -2 has a0 a1 a2 a3, target a0 a1 a2 a3\n"
           "2 join n static=i\n"
           "    n is at 2 with a0 a1 a2 a3\n"
           "    store epoch 2; no m; n at 2 a0 a1 a2 a3\n"
           "2 describe\n"
           "    Stable at 2, target 2 by uniform; in use: a\n"
           "    n at 2 has a0 a1 a2 a3, target a0 a1 a2 a3\n"
           "3 beat m epoch=2 static=i\n"
           "    FENCED_INSTANCE_ID: another member has taken over the "
           "instance id \"i\"\n"
           "3 beat m epoch=2\n"
           "    UNKNOWN_MEMBER_ID: the member is not in the group; its "
           "session or its rebalance time-out may have expired\n"
           "3 beat m epoch=-2 static=i\n"
           "    FENCED_INSTANCE_ID: another member has taken over the "
           "instance id \"i\"\n");
}

static void
an_instance_id_in_use_is_refused_except_to_its_own_member(void **state)
{
    replay("0 join m static=i\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "0 join n static=i\n"
           "    UNRELEASED_INSTANCE_ID: member m still has the instance "
           "id \"i\": stop it, or wait until its session expires\n"
           "0 join m static=i\n"
           "    m is at 2 with a0 a1 a2 a3\n"
           "0 join m static=j\n"
           "    FENCED_INSTANCE_ID: a member cannot change its instance "
           "id: leave the group first\n"
           "0 beat m epoch=2 static=j\n"
           "    UNKNOWN_MEMBER_ID: the member is not in the group; its "
           "session or its rebalance time-out may have expired\n");
}

static void only_a_static_member_goes_away_without_an_instance_id(void **state)
{
    replay("0 join m static=i\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "0 join n\n"
           "    n is at 2 with nothing, back in 100 ms\n"
           "    epoch 3: a member joined\n"
           "0 beat m epoch=-2 unchecked\n"
           "    m is at -2\n"
           "0 beat n epoch=-2 unchecked\n"
           "    n is at -2\n"
           "    epoch 4: a member left\n");
}

static void
a_member_that_is_away_keeps_its_partitions_for_its_session(void **state)
{
    replay("0 join m static=i\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "0 beat m epoch=1\n"
           "    m is at 2 with a0 a1 a2 a3\n"
           "0 beat m epoch=-2 static=i\n"
           "    m is at -2\n"
           "0 beat m epoch=2 static=i\n"
           "    FENCED_MEMBER_EPOCH: the member's epoch is -2, not 2: it"
           " must give up its partitions and join again\n"
           "0 commit m epoch=2\n"
           "    STALE_MEMBER_EPOCH\n"
           "1000 join n\n"
           "    n is at 2 with nothing, back in 100 ms\n"
           "    epoch 3: a member joined\n"
           "1000 beat n epoch=2\n"
           "    n is at 3, back in 100 ms\n"
           "  at 45000\n"
           "    epoch 4: a member's session expired\n"
           "45000 beat n epoch=3\n"
           "    n is at 4 with a0 a1 a2 a3\n");
}

static void
a_member_that_goes_away_frees_the_partitions_that_it_had_to_revoke(void **state)
{
    replay("0 join m static=i\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "0 beat m epoch=1\n"
           "    m is at 2 with a0 a1 a2 a3\n"
           "0 join n\n"
           "    n is at 2 with nothing, back in 100 ms\n"
           "    epoch 3: a member joined\n"
           "0 beat m epoch=2\n"
           "    m is at 2 with a0 a1\n"
           "0 beat m epoch=-2 static=i\n"
           "    m is at -2\n"
           "10000 beat n epoch=2\n"
           "    n is at 3 with a2 a3\n");
}

static void a_static_member_leaves_for_good_with_epoch_minus_1(void **state)
{
    replay("0 join m static=i\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "0 beat m epoch=-1 static=i\n"
           "    m is at -1\n"
           "    epoch 3: a member left\n"
           "0 join n static=i\n"
           "    n is at 3 with nothing, back in 100 ms\n"
           "    epoch 4: a member joined\n");
}

static void a_restart_during_a_plan_keeps_the_share(void **state)
{
    replay("0 manual plans\n"
           "0 join m static=i\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "    uniform plans epoch 2 (join)\n"
           "0 beat m epoch=-2 static=i\n"
           "    m is at -2\n"
           "0 join n static=i\n"
           "    n is at 1 with nothing, back in 100 ms\n"
           "0 plan\n"
           "0 beat n epoch=1\n"
           "    n is at 2 with a0 a1 a2 a3\n");
}

static void a_restart_forgets_the_old_subscription(void **state)
{
    replay("0 set b=1\n"
           "0 join m static=i regex=a\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "    match a\n"
           "0 beat m epoch=1\n"
           "    m is at 2 with a0 a1 a2 a3\n"
           "0 beat m epoch=-2 static=i\n"
           "    m is at -2\n"
           "0 join n static=i names=b\n"
           "    n is at 2 with nothing, back in 100 ms\n"
           "    epoch 3: a member changed its subscription\n"
           "0 beat n epoch=2\n"
           "    n is at 3 with b0\n");
}

static void
another_user_inherits_no_topic_before_its_expression_is_matched(void **state)
{
    replay("0 set deny=a\n"
           "0 join m static=i\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "0 beat m epoch=1\n"
           "    m is at 2 with a0 a1 a2 a3\n"
           "0 beat m epoch=-2 static=i\n"
           "    m is at -2\n"
           "0 manual matches\n"
           "0 join n static=i regex=a user=1\n"
           "    n is at 2 with nothing, back in 100 ms\n"
           "    epoch 3: a member changed its subscription\n"
           "    match a\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_restart_moves_nothing_and_keeps_the_epoch),
        cmocka_unit_test(
            an_instance_id_in_use_is_refused_except_to_its_own_member),
        cmocka_unit_test(only_a_static_member_goes_away_without_an_instance_id),
        cmocka_unit_test(
            a_member_that_is_away_keeps_its_partitions_for_its_session),
        cmocka_unit_test(
            a_member_that_goes_away_frees_the_partitions_that_it_had_to_revoke),
        cmocka_unit_test(a_static_member_leaves_for_good_with_epoch_minus_1),
        cmocka_unit_test(a_restart_during_a_plan_keeps_the_share),
        cmocka_unit_test(a_restart_forgets_the_old_subscription),
        cmocka_unit_test(
            another_user_inherits_no_topic_before_its_expression_is_matched),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
