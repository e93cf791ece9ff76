/* Heartbeats, epochs, reconciliation and time-outs.
 * transcript.h says how the tests read. */
#include "unit/coordinator/consumer/transcript.h"

static void a_malformed_heartbeat_is_refused(void **state)
{
    replay("0 join -\n"
           "    INVALID_REQUEST: MemberId is empty\n"
           "0 beat - epoch=1 v=0\n"
           "    INVALID_REQUEST: MemberId is empty\n"
           "0 beat - epoch=-1 v=0\n"
           "    INVALID_REQUEST: MemberId is empty\n"
           "0 join m group=\n"
           "    INVALID_REQUEST: GroupId is empty\n"
           "0 join m static=\n"
           "    INVALID_REQUEST: InstanceId is empty\n"
           "0 join m rack=\n"
           "    INVALID_REQUEST: RackId is empty\n"
           "0 join m rebalance=-1\n"
           "    INVALID_REQUEST: a join must have RebalanceTimeoutMs\n"
           "0 join m owns=a0\n"
           "    INVALID_REQUEST: a join must have an empty list of "
           "TopicPartitions\n"
           "0 beat m epoch=0 rebalance=1 names=a\n"
           "    INVALID_REQUEST: a join must have an empty list of "
           "TopicPartitions\n"
           "0 beat m epoch=0 rebalance=1 owns=\n"
           "    INVALID_REQUEST: a join must have SubscribedTopicNames "
           "or SubscribedTopicRegex\n"
           "0 beat m epoch=-2\n"
           "    INVALID_REQUEST: MemberEpoch -2 needs an InstanceId\n"
           "0 beat m epoch=-3\n"
           "    INVALID_REQUEST: MemberEpoch is below -2\n"
           "0 describe\n"
           "    Empty and idle at 1, target 1 by uniform; in use:\n");
}

static void texts_that_are_too_long_are_refused(void **state)
{
    replay("0 join m regex=*4097\n"
           "    INVALID_REGULAR_EXPRESSION: the regular expression is "
           "longer than 4096 bytes\n"
           "0 join m rack=*32768\n"
           "    INVALID_REQUEST: an id or a name is longer than 32767 "
           "bytes\n"
           "0 join m rack=*32767\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n");
}

static void in_version_0_the_broker_chooses_the_member_id(void **state)
{
    replay("0 join - v=0\n"
           "    new is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n");
}

/* GROUP_ID_NOT_FOUND would be fatal for the client. */
static void a_member_of_an_empty_group_is_unknown(void **state)
{
    replay("0 beat m epoch=3\n"
           "    UNKNOWN_MEMBER_ID: the member is not in the group; its "
           "session or its rebalance time-out may have expired\n"
           "0 beat m epoch=-1\n"
           "    UNKNOWN_MEMBER_ID: the member is not in the group; its "
           "session or its rebalance time-out may have expired\n");
}

static void
a_partition_moves_only_after_its_owner_has_reported_it_gone(void **state)
{
    replay(ONE_REVOKING "0 beat n epoch=2\n"
                        "    n is at 3, back in 100 ms\n"
                        "0 describe\n"
                        "    Reconciling at 3, target 3 by uniform; in use: a\n"
                        "    m at 2 has a0 a1 a2 a3, target a0 a1\n"
                        "    n at 3 has nothing, target a2 a3\n"
                        "1 beat m epoch=2\n"
                        "    m is at 2 with a0 a1\n"
                        "1 beat m epoch=2 owns=a0,a1,a3\n"
                        "    m is at 2 with a0 a1\n"
                        "1 beat n epoch=3\n"
                        "    n is at 3, back in 100 ms\n"
                        "2 beat m epoch=2 owns=a0,a1\n"
                        "    m is at 3\n"
                        "2 beat n epoch=3\n"
                        "    n is at 3 with a2 a3\n"
                        "2 describe\n"
                        "    Stable at 3, target 3 by uniform; in use: a\n"
                        "    m at 3 has a0 a1, target a0 a1\n"
                        "    n at 3 has a2 a3, target a2 a3\n");
}

static void
a_partition_that_the_member_does_not_report_is_free_at_once(void **state)
{
    replay(ONE_STABLE "0 join n\n"
                      "    n is at 2 with nothing, back in 100 ms\n"
                      "    epoch 3: a member joined\n"
                      "0 beat m epoch=2 owns=a0,a1\n"
                      "    m is at 3 with a0 a1\n"
                      "0 beat n epoch=2\n"
                      "    n is at 3 with a2 a3\n");
}

static void
a_member_takes_free_partitions_while_it_waits_for_others(void **state)
{
    replay(ONE_REVOKING "0 set a=6\n"
                        "    epoch 4: topics or rights changed\n"
                        "0 beat n epoch=2\n"
                        "    n is at 4 with a5, back in 100 ms\n"
                        "0 describe\n"
                        "    Reconciling at 4, target 4 by uniform; in use: a\n"
                        "    m at 2 has a0 a1 a2 a3, target a0 a1 a4\n"
                        "    n at 4 has a5, target a2 a3 a5\n");
}

static void
a_revocation_ends_before_the_member_gets_the_partitions_back(void **state)
{
    replay(ONE_REVOKING "0 beat n epoch=-1\n"
                        "    n is at -1\n"
                        "    epoch 4: a member left\n"
                        "0 beat m epoch=2 owns=a0,a1,a2,a3\n"
                        "    m is at 2 with a0 a1\n"
                        "0 beat m epoch=2 owns=a0,a1\n"
                        "    m is at 4 with a0 a1 a2 a3\n");
}

static void
the_assignment_is_repeated_until_it_is_reported_and_for_full_requests(
    void **state)
{
    replay("0 join m\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "0 beat m epoch=1\n"
           "    m is at 2 with a0 a1 a2 a3\n"
           "0 beat m epoch=2\n"
           "    m is at 2 with a0 a1 a2 a3\n"
           "0 beat m epoch=2 owns=a0,a1,a2,a3\n"
           "    m is at 2\n"
           "0 beat m epoch=2\n"
           "    m is at 2\n"
           "0 beat m epoch=2 owns=a0,a1,a2,a3 names=a rebalance=10000\n"
           "    m is at 2 with a0 a1 a2 a3\n");
}

static void
the_previous_epoch_gets_the_lost_answer_again_and_other_epochs_are_fenced(
    void **state)
{
    replay(TWO_STABLE
           "0 join o\n"
           "    o is at 3 with nothing, back in 100 ms\n"
           "    epoch 4: a member joined\n"
           "0 beat m epoch=2 owns=a0,a1 names=a rebalance=10000\n"
           "    m is at 3 with a0 a1\n"
           "0 beat m epoch=2 owns=a0,a1 names=a rebalance=10000\n"
           "    m is at 3 with a0 a1\n"
           "0 beat m epoch=2 owns=a0,a2\n"
           "    FENCED_MEMBER_EPOCH: the member's epoch is 3, not 2: it "
           "must give up its partitions and join again\n"
           "0 beat m epoch=2\n"
           "    FENCED_MEMBER_EPOCH: the member's epoch is 3, not 2: it "
           "must give up its partitions and join again\n"
           "0 beat m epoch=1 owns=\n"
           "    FENCED_MEMBER_EPOCH: the member's epoch is 3, not 1: it "
           "must give up its partitions and join again\n"
           "0 beat m epoch=4 owns=\n"
           "    FENCED_MEMBER_EPOCH: the member's epoch is 3, not 4: it "
           "must give up its partitions and join again\n");
}

static void a_fenced_member_joins_again_and_keeps_its_target(void **state)
{
    replay(ONE_REVOKING "0 join m\n"
                        "    m is at 3 with a0 a1\n"
                        "0 beat n epoch=2\n"
                        "    n is at 3 with a2 a3\n");
}

static void a_leave_frees_the_partitions_and_the_last_one_leaves_the_group_idle(
    void **state)
{
    replay(TWO_STABLE
           "0 beat m epoch=-1\n"
           "    m is at -1\n"
           "    epoch 4: a member left\n"
           "0 beat n epoch=3\n"
           "    n is at 4 with a0 a1 a2 a3\n"
           "0 beat n epoch=-1\n"
           "    n is at -1\n"
           "    epoch 5: a member left\n"
           "0 describe\n"
           "    Empty and idle at 5, target 5 by uniform; in use:\n");
}

static void a_silent_member_is_removed_when_its_session_ends(void **state)
{
    replay(TWO_STABLE
           "44999 beat n epoch=3\n"
           "    n is at 3\n"
           "  at 45000\n"
           "    epoch 4: a member's session expired\n"
           "45000 beat n epoch=3\n"
           "    n is at 4 with a0 a1 a2 a3\n"
           "45000 beat m epoch=3\n"
           "    UNKNOWN_MEMBER_ID: the member is not in the group; its "
           "session or its rebalance time-out may have expired\n");
}

static void a_member_that_does_not_revoke_in_time_is_removed(void **state)
{
    replay(ONE_REVOKING
           "9999 beat m epoch=2\n"
           "    m is at 2 with a0 a1\n"
           "  at 10000\n"
           "    epoch 4: a member exceeded its rebalance time-out\n"
           "10000 beat m epoch=2\n"
           "    UNKNOWN_MEMBER_ID: the member is not in the group; its "
           "session or its rebalance time-out may have expired\n"
           "10000 beat n epoch=2\n"
           "    n is at 4 with a0 a1 a2 a3\n");
}

static void a_tiny_rebalance_time_out_lasts_100_ms(void **state)
{
    replay(ONE_STABLE "0 join n\n"
                      "    n is at 2 with nothing, back in 100 ms\n"
                      "    epoch 3: a member joined\n"
                      "0 beat m epoch=2 rebalance=0\n"
                      "    m is at 2 with a0 a1\n"
                      "  at 100\n"
                      "    epoch 4: a member exceeded its rebalance time-out\n"
                      "100 pass\n");
}

static void a_waiting_member_heartbeats_fast_for_five_seconds(void **state)
{
    replay(ONE_REVOKING "4999 beat n epoch=2\n"
                        "    n is at 3, back in 100 ms\n"
                        "5000 beat n epoch=3\n"
                        "    n is at 3\n");
}

static void a_full_group_refuses_only_growth(void **state)
{
    replay("0 set members=2 bytes=190\n"
           "0 join m\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "0 join n names=ab\n"
           "    GROUP_MAX_SIZE_REACHED: the ids and subscriptions of the"
           " group would exceed 190 bytes: subscribe by a regular "
           "expression, or split the group\n"
           "0 join n short\n"
           "    COORDINATOR_NOT_AVAILABLE: the coordinator has no memory"
           " left for groups\n"
           "0 join n\n"
           "    n is at 2 with nothing, back in 100 ms\n"
           "    epoch 3: a member joined\n"
           "0 join o\n"
           "    GROUP_MAX_SIZE_REACHED: the group is full: "
           "coordinator.group_members allows 2 members\n"
           "0 beat m epoch=1 names=ab\n"
           "    GROUP_MAX_SIZE_REACHED: the ids and subscriptions of the"
           " group would exceed 190 bytes: subscribe by a regular "
           "expression, or split the group\n"
           "0 beat m epoch=1 names=b short\n"
           "    m is at 3, back in 100 ms\n"
           "    epoch 4: a member changed its subscription\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_malformed_heartbeat_is_refused),
        cmocka_unit_test(texts_that_are_too_long_are_refused),
        cmocka_unit_test(in_version_0_the_broker_chooses_the_member_id),
        cmocka_unit_test(a_member_of_an_empty_group_is_unknown),
        cmocka_unit_test(
            a_partition_moves_only_after_its_owner_has_reported_it_gone),
        cmocka_unit_test(
            a_partition_that_the_member_does_not_report_is_free_at_once),
        cmocka_unit_test(
            a_member_takes_free_partitions_while_it_waits_for_others),
        cmocka_unit_test(
            a_revocation_ends_before_the_member_gets_the_partitions_back),
        cmocka_unit_test(
            the_assignment_is_repeated_until_it_is_reported_and_for_full_requests),
        cmocka_unit_test(
            the_previous_epoch_gets_the_lost_answer_again_and_other_epochs_are_fenced),
        cmocka_unit_test(a_fenced_member_joins_again_and_keeps_its_target),
        cmocka_unit_test(
            a_leave_frees_the_partitions_and_the_last_one_leaves_the_group_idle),
        cmocka_unit_test(a_silent_member_is_removed_when_its_session_ends),
        cmocka_unit_test(a_member_that_does_not_revoke_in_time_is_removed),
        cmocka_unit_test(a_tiny_rebalance_time_out_lasts_100_ms),
        cmocka_unit_test(a_waiting_member_heartbeats_fast_for_five_seconds),
        cmocka_unit_test(a_full_group_refuses_only_growth),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
