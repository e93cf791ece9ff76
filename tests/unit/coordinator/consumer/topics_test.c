/* Subscriptions, expressions, rights and changed topics.
 * transcript.h says how the tests read. */
#include "unit/coordinator/consumer/transcript.h"

static void topics_that_appear_grow_and_go_raise_the_epoch(void **state)
{
    replay("0 set a=1\n"
           "0 join m names=ab\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "0 set c=1\n"
           "0 set b=1\n"
           "    epoch 3: topics or rights changed\n"
           "0 set a=2\n"
           "    epoch 4: topics or rights changed\n"
           "0 beat m epoch=1\n"
           "    m is at 4 with a0 a1 b0\n"
           "0 set b=0\n"
           "    epoch 5: topics or rights changed\n"
           "0 beat m epoch=4\n"
           "    m is at 4 with a0 a1\n");
}

static void a_topic_that_is_created_again_has_other_partitions(void **state)
{
    replay(ONE_STABLE "0 set a=0 unseen\n"
                      "0 set a=4\n"
                      "    epoch 3: topics or rights changed\n"
                      "0 beat m epoch=2\n"
                      "    m is at 2 with nothing\n"
                      "0 beat m epoch=2 owns=\n"
                      "    m is at 3 with a0 a1 a2 a3\n");
}

static void
an_unsubscribed_topic_is_revoked_before_the_plan_is_there(void **state)
{
    replay("0 set a=1 b=1\n"
           "0 join m names=ab\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "0 beat m epoch=1\n"
           "    m is at 2 with a0 b0\n"
           "0 manual plans\n"
           "0 beat m epoch=2 names=b\n"
           "    m is at 2 with b0, back in 100 ms\n"
           "    epoch 3: a member changed its subscription\n"
           "    uniform plans epoch 3 (subscription)\n"
           "0 beat m epoch=2 owns=b0\n"
           "    m is at 2, back in 100 ms\n");
}

static void a_name_without_the_right_to_describe_fails_the_request(void **state)
{
    replay("0 set deny=b\n"
           "0 join m names=ab user=1\n"
           "    TOPIC_AUTHORIZATION_FAILED: the member needs the right "
           "to describe the topic \"b\"\n");
}

static void
an_expression_is_matched_once_and_rights_count_for_each_member(void **state)
{
    replay("0 set a=1 b=2 deny=b\n"
           "0 join m regex=ab user=1\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "    match ab\n"
           "0 describe\n"
           "    Reconciling at 2, target 2 by uniform; in use: a\n"
           "    m at 1 has nothing, target a0\n"
           "0 join n regex=ab\n"
           "    n is at 2 with nothing, back in 100 ms\n"
           "    epoch 3: a member joined\n"
           "0 describe\n"
           "    Reconciling at 3, target 3 by uniform; in use: a b\n"
           "    m at 1 has nothing, target a0\n"
           "    n at 2 has nothing, target b0 b1\n");
}

static void a_member_loses_a_topic_with_the_right_to_describe_it(void **state)
{
    replay("0 set a=1 b=1\n"
           "0 join m names=ab user=1\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "0 beat m epoch=1 user=1\n"
           "    m is at 2 with a0 b0\n"
           "0 set deny=b\n"
           "    epoch 3: topics or rights changed\n"
           "0 beat m epoch=2 user=1\n"
           "    m is at 2 with a0\n");
}

static void only_a_changed_match_raises_the_epoch(void **state)
{
    replay("0 set a=1\n"
           "0 join m regex=ab names=a\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "    match ab\n"
           "0 match ab\n"
           "0 match cd\n"
           "0 set b=1\n"
           "0 match ab\n"
           "    epoch 3: topics or rights changed\n"
           "0 beat m epoch=1\n"
           "    m is at 3 with a0 b0\n");
}

static void nothing_is_planned_or_revoked_before_the_match(void **state)
{
    replay("0 set a=1 b=1\n"
           "0 join m regex=a\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "    match a\n"
           "0 beat m epoch=1\n"
           "    m is at 2 with a0\n"
           "0 manual matches plans\n"
           "0 beat m epoch=2 regex=b owns=a0\n"
           "    m is at 2, back in 100 ms\n"
           "    epoch 3: a member changed its subscription\n"
           "    match b\n"
           "0 describe\n"
           "    Assigning at 3, target 2 by uniform; in use: a b c d\n"
           "    m at 2 has a0, target a0\n"
           "0 match b\n"
           "    uniform plans epoch 3 (subscription)\n"
           "0 beat m epoch=2\n"
           "    m is at 2 with nothing, back in 100 ms\n");
}

static void
a_right_that_returns_during_a_match_does_not_leave_a_partition_unread(
    void **state)
{
    replay("0 set a=1 b=1\n"
           "0 join m names=ab user=1\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "0 join n regex=c\n"
           "    n is at 2 with nothing, back in 100 ms\n"
           "    epoch 3: a member joined\n"
           "    match c\n"
           "0 beat m epoch=1 user=1\n"
           "    m is at 3 with a0 b0\n"
           "0 beat n epoch=2\n"
           "    n is at 3\n"
           "0 manual matches\n"
           "0 failover\n"
           "    match c\n"
           "0 set deny=b\n"
           "0 beat m epoch=3 owns=a0 user=1\n"
           "    m is at 3 with a0\n"
           "    epoch 4: topics or rights changed\n"
           "0 set deny= unseen\n"
           "0 failover\n"
           "    epoch 5: the coordinator changed during a rebalance\n"
           "    match c\n"
           "0 match c\n"
           "0 beat m epoch=3 user=1\n"
           "    m is at 5 with a0 b0\n");
}

/* librdkafka sends it with each subscription by names. */
static void an_empty_expression_means_none(void **state)
{
    replay("0 set a=1 b=1\n"
           "0 join m regex=b names=a\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "    match b\n"
           "0 beat m epoch=1 regex=\n"
           "    m is at 2 with a0, back in 100 ms\n"
           "    epoch 3: a member changed its subscription\n"
           "0 describe\n"
           "    Reconciling at 3, target 3 by uniform; in use: a\n"
           "    m at 2 has a0, target a0\n");
}

static void
subscriptions_and_partitions_beyond_the_limits_stay_unassigned(void **state)
{
    replay("0 set b=1 subscriptions=1 partitions=3\n"
           "0 join m names=ab\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "    a limit is reached\n"
           "0 beat m epoch=1\n"
           "    m is at 2 with a0 a1 a2, back in 100 ms\n"
           "    a limit is reached\n"
           "0 set subscriptions=2 partitions=5\n"
           "    epoch 3: topics or rights changed\n"
           "0 beat m epoch=2\n"
           "    m is at 3 with a0 a1 a2 a3 b0\n");
}

static void matches_that_members_may_not_describe_have_a_limit(void **state)
{
    replay("0 set a=1 b=1 c=1 d=1 deny=abc subscriptions=1\n"
           "0 join m regex=abc user=1\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "    match abc\n"
           "0 join n regex=abc user=1\n"
           "    n is at 2 with nothing, back in 100 ms\n"
           "    epoch 3: a member joined\n"
           "    a limit is reached\n"
           "0 beat m epoch=-1 user=1\n"
           "    m is at -1\n"
           "    epoch 4: a member left\n"
           "0 set\n");
}

static void matches_beyond_the_limit_of_bytes_are_dropped(void **state)
{
    replay("0 set a=1 b=1 c=1 d=1\n"
           "0 manual matches\n"
           "0 join m regex=abcd\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "    match abcd\n"
           "0 set bytes=40\n"
           "0 match abcd\n"
           "    a limit is reached\n"
           "0 describe\n"
           "    Reconciling at 2, target 2 by uniform; in use: a b\n"
           "    m at 1 has nothing, target a0 b0\n");
}

static void without_memory_a_member_keeps_what_it_has(void **state)
{
    replay("0 set a=1\n"
           "0 join m names=ab\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "0 beat m epoch=1\n"
           "    m is at 2 with a0\n"
           "0 set spent=1 a=2 b=1\n"
           "    epoch 3: topics or rights changed\n"
           "    a limit is reached\n"
           "0 beat m epoch=2 owns=a0\n"
           "    m is at 3, back in 100 ms\n"
           "    a limit is reached\n"
           "0 describe\n"
           "    Reconciling at 3, target 3 by uniform; in use: a\n"
           "    m at 3 has a0, target a0 a1\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(without_memory_a_member_keeps_what_it_has),
        cmocka_unit_test(topics_that_appear_grow_and_go_raise_the_epoch),
        cmocka_unit_test(a_topic_that_is_created_again_has_other_partitions),
        cmocka_unit_test(
            an_unsubscribed_topic_is_revoked_before_the_plan_is_there),
        cmocka_unit_test(
            a_name_without_the_right_to_describe_fails_the_request),
        cmocka_unit_test(
            an_expression_is_matched_once_and_rights_count_for_each_member),
        cmocka_unit_test(a_member_loses_a_topic_with_the_right_to_describe_it),
        cmocka_unit_test(only_a_changed_match_raises_the_epoch),
        cmocka_unit_test(nothing_is_planned_or_revoked_before_the_match),
        cmocka_unit_test(
            a_right_that_returns_during_a_match_does_not_leave_a_partition_unread),
        cmocka_unit_test(an_empty_expression_means_none),
        cmocka_unit_test(
            subscriptions_and_partitions_beyond_the_limits_stay_unassigned),
        cmocka_unit_test(matches_that_members_may_not_describe_have_a_limit),
        cmocka_unit_test(matches_beyond_the_limit_of_bytes_are_dropped),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
