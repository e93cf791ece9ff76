/* Classic members in a consumer group.
 * transcript.h says how the tests read. */
#include "unit/coordinator/consumer/transcript.h"

static void
eager_members_keep_their_partitions_until_they_join_again(void **state)
{
    replay("0 classic x gen=4 has=a0,a1\n"
           "0 classic y has=a2,a3\n"
           "0 show stores\n"
           "0 join m\n"
           "    m is at 4 with nothing, back in 100 ms\n"
           "    epoch 5: a member joined\n"
           "    store all of epoch 5; m at 4; x at 4 a0 a1; y at 4 a2 a3\n"
           "0 describe\n"
           "    Reconciling at 5, target 5 by uniform; in use: a\n"
           "    m at 4 has nothing, target a3\n"
           "    x (classic) at 4 has a0 a1, target a0 a1\n"
           "    y (classic) at 4 has a2 a3, target a2\n"
           "1 beat m epoch=4\n"
           "    m is at 5, back in 100 ms\n"
           "    store epoch 5; m at 5 waits\n"
           "1 Heartbeat x epoch=4\n"
           "    REBALANCE_IN_PROGRESS\n"
           "1 commit x epoch=4 v=2\n"
           "    ok\n"
           "1 Heartbeat y epoch=4\n"
           "    REBALANCE_IN_PROGRESS\n"
           "2 Join y\n"
           "    y is in generation 5\n"
           "    store epoch 5; y at 5 a2\n"
           "2 Sync y epoch=5\n"
           "    gets a2\n"
           "2 Heartbeat y epoch=5\n"
           "    ok\n"
           "2 commit y epoch=4\n"
           "    ILLEGAL_GENERATION\n"
           "3 beat m epoch=5\n"
           "    m is at 5 with a3\n"
           "    store epoch 5; m at 5 a3\n");
}

static void a_cooperative_member_revokes_between_two_joins(void **state)
{
    replay("0 classic x gen=4 has=a0,a1,a2,a3 "
           "protocol=cooperative-sticky\n"
           "0 join m\n"
           "    m is at 4 with nothing, back in 100 ms\n"
           "    epoch 5: a member joined\n"
           "1 Join x owns=a0,a1,a2,a3 protocol=cooperative-sticky\n"
           "    x is in generation 4\n"
           "1 Sync x epoch=4\n"
           "    gets a0 a1\n"
           "1 Heartbeat x epoch=4\n"
           "    REBALANCE_IN_PROGRESS\n"
           "1 beat m epoch=4\n"
           "    m is at 5, back in 100 ms\n"
           "2 Join x owns=a0,a1 protocol=cooperative-sticky\n"
           "    x is in generation 5\n"
           "2 Sync x epoch=5\n"
           "    gets a0 a1\n"
           "2 beat m epoch=5\n"
           "    m is at 5 with a2 a3\n");
}

static void
partitions_that_a_member_still_claims_are_not_free_after_a_conversion(
    void **state)
{
    replay("0 classic x gen=4 has=a0 owns=a0,a1,a2,a3 "
           "protocol=cooperative-sticky\n"
           "0 classic y has=a1 protocol=cooperative-sticky\n"
           "0 classic z new protocol=cooperative-sticky\n"
           "0 show stores\n"
           "0 join m\n"
           "    m is at 4 with nothing, back in 100 ms\n"
           "    epoch 5: a member joined\n"
           "    store all of epoch 5; m at 4; x at 4 a0 a2! a3!; y at 4 "
           "a1\n");
}

static void the_user_data_of_sticky_strategies_is_dropped(void **state)
{
    static const char *const protocols[] = {"sticky", "cooperative-sticky"};
    char text[256];

    for (size_t i = 0; i < ARRAY_COUNT(protocols); i++) {
        (void)snprintf(text, sizeof(text),
                       "0 classic x gen=4 has=a0 data=x protocol=%s\n"
                       "0 join m\n"
                       "    m is at 4 with nothing, back in 100 ms\n"
                       "    epoch 5: a member joined\n",
                       protocols[i]);
        replay(text);
    }
}

static void a_group_that_cannot_be_converted_is_not_found(void **state)
{
    replay("0 classic x type=connect new\n"
           "0 join m\n"
           "    GROUP_ID_NOT_FOUND: cannot convert the classic group "
           "while it has members; stop them first: the group's type is "
           "\"connect\", not \"consumer\"\n"
           "0 classic x protocol=stream\n"
           "0 join m\n"
           "    GROUP_ID_NOT_FOUND: cannot convert the classic group "
           "while it has members; stop them first: the members use the "
           "strategy \"stream\"; assignors replace only range, roundrobin,"
           " sticky and cooperative-sticky\n"
           "0 classic x metadata=?\n"
           "0 join m\n"
           "    GROUP_ID_NOT_FOUND: cannot convert the classic group "
           "while it has members; stop them first: cannot read the "
           "subscription of member x\n"
           "0 classic x assignment=?\n"
           "0 join m\n"
           "    GROUP_ID_NOT_FOUND: cannot convert the classic group "
           "while it has members; stop them first: cannot read the "
           "assignment of member x\n"
           "0 classic x data=x\n"
           "0 join m\n"
           "    GROUP_ID_NOT_FOUND: cannot convert the classic group "
           "while it has members; stop them first: the assignment of "
           "member x has user data\n"
           "0 set partitions=1\n"
           "0 classic x has=a0,a1\n"
           "0 join m\n"
           "    GROUP_ID_NOT_FOUND: cannot convert the classic group "
           "while it has members; stop them first: the group is too "
           "large\n");
}

static void
a_classic_member_is_called_when_its_partitions_are_free(void **state)
{
    replay(ONE_STABLE "0 Join -\n"
                      "    MEMBER_ID_REQUIRED for \"new\"\n"
                      "0 Join new\n"
                      "    new is in generation 2\n"
                      "    epoch 3: a member joined\n"
                      "0 Sync new epoch=2\n"
                      "    REBALANCE_IN_PROGRESS\n"
                      "0 Join new\n"
                      "    new is in generation 3\n"
                      "0 Sync new epoch=3\n"
                      "    gets nothing\n"
                      "0 Heartbeat new epoch=3\n"
                      "    ok\n"
                      "1 beat m epoch=2 owns=a0,a1\n"
                      "    m is at 3 with a0 a1\n"
                      "1 Heartbeat new epoch=3\n"
                      "    REBALANCE_IN_PROGRESS\n"
                      "1 Join new\n"
                      "    new is in generation 3\n"
                      "1 Sync new epoch=3\n"
                      "    gets a2 a3\n");
}

static void
classic_members_get_the_partitions_of_the_last_new_member(void **state)
{
    replay("0 set a=2\n"
           "0 classic x gen=4 has=a0\n"
           "0 join m\n"
           "    m is at 4 with nothing, back in 100 ms\n"
           "    epoch 5: a member joined\n"
           "0 beat m epoch=4\n"
           "    m is at 5 with a1\n"
           "0 Join x\n"
           "    x is in generation 5\n"
           "0 Sync x epoch=5\n"
           "    gets a0\n"
           "1 beat m epoch=-1\n"
           "    m is at -1\n"
           "    epoch 6: a member left\n"
           "1 Heartbeat x epoch=5\n"
           "    REBALANCE_IN_PROGRESS\n"
           "1 Join x\n"
           "    x is in generation 6\n"
           "1 Sync x epoch=6\n"
           "    gets a0 a1\n"
           "2 Leave x\n"
           "    ok\n"
           "    epoch 7: a member left\n"
           "2 Join - v=3\n"
           "    COORDINATOR_NOT_AVAILABLE for \"\"\n");
}

static void a_member_that_does_not_join_or_sync_in_time_is_removed(void **state)
{
    replay("0 classic x gen=4 has=a0,a1\n"
           "0 classic y has=a2,a3\n"
           "0 join m\n"
           "    m is at 4 with nothing, back in 100 ms\n"
           "    epoch 5: a member joined\n"
           "1000 Heartbeat x epoch=4\n"
           "    REBALANCE_IN_PROGRESS\n"
           "2000 Join y\n"
           "    y is in generation 5\n"
           "9000 Heartbeat x epoch=4\n"
           "    REBALANCE_IN_PROGRESS\n"
           "9000 Heartbeat y epoch=5\n"
           "    ok\n"
           "  at 11000\n"
           "    epoch 6: a member exceeded its rebalance time-out\n"
           "  at 12000\n"
           "    epoch 7: a member exceeded its rebalance time-out\n"
           "12000 describe\n"
           "    Reconciling at 7, target 7 by uniform; in use: a\n"
           "    m at 4 has nothing, target a0 a1 a2 a3\n");
}

static void a_classic_member_has_its_own_session(void **state)
{
    replay("0 classic x gen=4\n"
           "0 join m\n"
           "    m is at 4 with nothing, back in 100 ms\n"
           "    epoch 5: a member joined\n"
           "  at 20000\n"
           "    epoch 6: a member's session expired\n"
           "20000 pass\n");
}

static void requests_must_fit_the_member(void **state)
{
    replay("0 classic x gen=4 static=i\n"
           "0 join m\n"
           "    m is at 4 with nothing, back in 100 ms\n"
           "    epoch 5: a member joined\n"
           "0 Join y type=connect\n"
           "    INCONSISTENT_GROUP_PROTOCOL for \"y\"\n"
           "0 Join y protocol=stream\n"
           "    INCONSISTENT_GROUP_PROTOCOL for \"y\"\n"
           "0 Join y metadata=?\n"
           "    INCONSISTENT_GROUP_PROTOCOL for \"y\"\n"
           "0 Join y static=i\n"
           "    FENCED_INSTANCE_ID for \"y\"\n"
           "0 Join y static=j\n"
           "    UNKNOWN_MEMBER_ID for \"y\"\n"
           "0 Join x static=i\n"
           "    x is in generation 5\n"
           "0 Sync x epoch=4\n"
           "    ILLEGAL_GENERATION\n"
           "0 Sync x epoch=5 protocol=sticky\n"
           "    INCONSISTENT_GROUP_PROTOCOL\n"
           "0 Sync x epoch=5 type=connect\n"
           "    INCONSISTENT_GROUP_PROTOCOL\n"
           "0 Heartbeat x epoch=4\n"
           "    ILLEGAL_GENERATION\n"
           "0 Heartbeat y epoch=5 static=i\n"
           "    FENCED_INSTANCE_ID\n"
           "0 Heartbeat m epoch=4\n"
           "    UNKNOWN_MEMBER_ID\n"
           "0 beat x epoch=5\n"
           "    UNKNOWN_MEMBER_ID: the member uses the classic protocol\n"
           "0 fetch x epoch=-1\n"
           "    ok\n"
           "0 fetch x epoch=4\n"
           "    ILLEGAL_GENERATION\n");
}

static void
a_static_member_changes_its_protocol_in_both_directions(void **state)
{
    replay("0 classic x gen=4 has=a0,a1,a2,a3 static=i\n"
           "0 join m static=i\n"
           "    m is at 4 with a0 a1 a2 a3\n"
           "    epoch 5: a member joined\n"
           "0 Heartbeat x epoch=4 static=i\n"
           "    FENCED_INSTANCE_ID\n"
           "0 beat m epoch=4 static=i\n"
           "    m is at 5 with a0 a1 a2 a3\n"
           "0 Join - static=i\n"
           "    new is in generation 5\n"
           "0 Sync new epoch=5 static=i\n"
           "    gets a0 a1 a2 a3\n");
}

static void a_tool_removes_members_of_both_protocols(void **state)
{
    replay("0 classic x gen=4 static=i\n"
           "0 join m static=j\n"
           "    m is at 4 with nothing, back in 100 ms\n"
           "    epoch 5: a member joined\n"
           "0 Leave y static=i\n"
           "    FENCED_INSTANCE_ID\n"
           "0 Leave y\n"
           "    UNKNOWN_MEMBER_ID\n"
           "0 Leave - static=i\n"
           "    ok\n"
           "    epoch 6: a member left\n"
           "0 Leave - static=j\n"
           "    ok\n"
           "    epoch 7: a member left\n");
}

static void a_classic_member_gets_only_topics_that_it_may_describe(void **state)
{
    replay("0 set a=1 b=1 deny=b\n"
           "0 join m names=c\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "0 Join x names=ab user=1\n"
           "    x is in generation 2\n"
           "    epoch 3: a member joined\n"
           "0 Join x names=ab user=1\n"
           "    x is in generation 3\n"
           "0 Sync x epoch=3\n"
           "    gets a0\n");
}

static void
join_and_sync_wait_for_the_store_and_survive_a_failover(void **state)
{
    replay("0 set a=2\n"
           "0 classic x gen=4 has=a0\n"
           "0 join m\n"
           "    m is at 4 with nothing, back in 100 ms\n"
           "    epoch 5: a member joined\n"
           "0 beat m epoch=4\n"
           "    m is at 5 with a1\n"
           "0 manual stores\n"
           "1 Join x\n"
           "    x is in generation 5 (held)\n"
           "    store epoch 5; x at 5 a0\n"
           "1 Sync x epoch=5\n"
           "    gets a0 (held)\n"
           "2 stored\n"
           "    to x: its answer\n"
           "    to x: its answer\n"
           "3 failover\n"
           "3 Heartbeat x epoch=5\n"
           "    ok\n"
           "4 Leave x\n"
           "    ok (held)\n"
           "    epoch 6: a member left\n"
           "    store epoch 6; no x\n"
           "5 stored\n"
           "    to x: its answer\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(
            eager_members_keep_their_partitions_until_they_join_again),
        cmocka_unit_test(a_cooperative_member_revokes_between_two_joins),
        cmocka_unit_test(
            partitions_that_a_member_still_claims_are_not_free_after_a_conversion),
        cmocka_unit_test(the_user_data_of_sticky_strategies_is_dropped),
        cmocka_unit_test(a_group_that_cannot_be_converted_is_not_found),
        cmocka_unit_test(
            a_classic_member_is_called_when_its_partitions_are_free),
        cmocka_unit_test(
            classic_members_get_the_partitions_of_the_last_new_member),
        cmocka_unit_test(
            a_member_that_does_not_join_or_sync_in_time_is_removed),
        cmocka_unit_test(a_classic_member_has_its_own_session),
        cmocka_unit_test(requests_must_fit_the_member),
        cmocka_unit_test(
            a_static_member_changes_its_protocol_in_both_directions),
        cmocka_unit_test(a_tool_removes_members_of_both_protocols),
        cmocka_unit_test(
            a_classic_member_gets_only_topics_that_it_may_describe),
        cmocka_unit_test(
            join_and_sync_wait_for_the_store_and_survive_a_failover),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
