/* Deltas, held answers, failed stores and new coordinators.
 * transcript.h says how the tests read. */
#include "unit/coordinator/consumer/transcript.h"

static void a_delta_has_only_the_members_that_changed(void **state)
{
    replay(TWO_STABLE "0 show stores\n"
                      "1 beat m epoch=3\n"
                      "    m is at 3\n"
                      "1 beat m epoch=3 owns=a0,a1 names=a rebalance=10000\n"
                      "    m is at 3 with a0 a1\n"
                      "2 beat m epoch=3 rack=r\n"
                      "    m is at 3\n"
                      "    store epoch 3; m at 3 a0 a1\n"
                      "3 beat n epoch=-1\n"
                      "    n is at -1\n"
                      "    epoch 4: a member left\n"
                      "    store epoch 4; no n\n"
                      "4 beat m epoch=3\n"
                      "    m is at 4 with a0 a1 a2 a3\n"
                      "    store epoch 4; m at 4 a0 a1 a2 a3\n");
}

static void
an_answer_waits_for_its_change_and_so_does_the_answer_to_a_retry(void **state)
{
    replay(TWO_STABLE
           "0 manual stores\n"
           "1 join o\n"
           "    o is at 3 with nothing, back in 100 ms (held)\n"
           "    epoch 4: a member joined\n"
           "    store epoch 4; o at 3\n"
           "2 join o\n"
           "    o is at 4 with nothing, back in 100 ms (held)\n"
           "3 beat n epoch=3\n"
           "    n is at 3 with a2 (held)\n"
           "4 beat m epoch=3\n"
           "    m is at 4 (held)\n"
           "5 stored\n"
           "    to o: its answer\n"
           "    store epoch 4; o at 4 waits; n at 3 a2 a3!; m at 4 a0 a1\n"
           "6 stored\n"
           "    to o: its answer\n"
           "    to n: its answer\n"
           "    to m: its answer\n"
           "7 beat m epoch=4\n"
           "    m is at 4\n");
}

static void a_leave_is_answered_when_it_is_stored(void **state)
{
    replay(ONE_STABLE
           "0 manual stores\n"
           "1 beat m epoch=-1\n"
           "    m is at -1 (held)\n"
           "    epoch 3: a member left\n"
           "    store epoch 3; no m\n"
           "1 describe\n"
           "    Empty at 3, target 3 by uniform; in use:\n"
           "2 stored\n"
           "    to m: its answer\n"
           "2 describe\n"
           "    Empty and idle at 3, target 3 by uniform; in use:\n");
}

/* Error 7 is REQUEST_TIMED_OUT, which would be fatal for Java. */
static void
a_failed_store_fails_all_held_answers_and_is_repeated_whole(void **state)
{
    replay(TWO_STABLE "0 manual stores\n"
                      "1 beat n epoch=-1\n"
                      "    n is at -1 (held)\n"
                      "    epoch 4: a member left\n"
                      "    store epoch 4; no n\n"
                      "2 beat m epoch=3\n"
                      "    m is at 4 with a0 a1 a2 a3 (held)\n"
                      "3 stored err=7\n"
                      "    to n: COORDINATOR_NOT_AVAILABLE\n"
                      "    to m: COORDINATOR_NOT_AVAILABLE\n"
                      "4 beat m epoch=3 owns=a0,a1\n"
                      "    m is at 4 with a0 a1 a2 a3 (held)\n"
                      "  at 253\n"
                      "    store all of epoch 4; m at 4 a0 a1 a2 a3\n"
                      "253 stored err=16\n"
                      "    to m: NOT_COORDINATOR\n"
                      "  at 503\n"
                      "    store all of epoch 4; m at 4 a0 a1 a2 a3\n"
                      "504 beat m epoch=3 owns=a0,a1\n"
                      "    m is at 4 with a0 a1 a2 a3 (held)\n"
                      "505 stored\n"
                      "    to m: its answer\n");
}

static void a_member_without_changes_is_answered_while_stores_fail(void **state)
{
    replay(TWO_STABLE "0 manual stores\n"
                      "1 beat n epoch=3 rack=r\n"
                      "    n is at 3 (held)\n"
                      "    store epoch 3; n at 3 a2 a3\n"
                      "2 stored err=7\n"
                      "    to n: COORDINATOR_NOT_AVAILABLE\n"
                      "3 beat m epoch=3\n"
                      "    m is at 3\n");
}

static void many_departures_are_stored_as_the_whole_group(void **state)
{
    replay(TWO_STABLE "0 set bytes=200\n"
                      "0 manual stores\n"
                      "1 beat m epoch=3 rack=r\n"
                      "    m is at 3 (held)\n"
                      "    store epoch 3; m at 3 a0 a1\n"
                      "2 beat n epoch=-1\n"
                      "    n is at -1 (held)\n"
                      "    epoch 4: a member left\n"
                      "2 join o\n"
                      "    o is at 4 with nothing, back in 100 ms (held)\n"
                      "    epoch 5: a member joined\n"
                      "2 beat o epoch=-1\n"
                      "    o is at -1 (held)\n"
                      "    epoch 6: a member left\n"
                      "3 stored\n"
                      "    to m: its answer\n"
                      "    store all of epoch 6; m at 3 a0 a1\n"
                      "4 stored\n"
                      "    to n: its answer\n"
                      "    to o: its answer\n"
                      "    to o: its answer\n");
}

static void a_failover_moves_nothing_in_a_stable_group(void **state)
{
    replay(TWO_STABLE "0 show stores\n"
                      "40000 failover\n"
                      "40000 describe\n"
                      "    Stable at 3, target 3 by uniform; in use: a\n"
                      "    m at 3 has a0 a1, target a0 a1\n"
                      "    n at 3 has a2 a3, target a2 a3\n"
                      "84999 beat m epoch=3 owns=a0,a1\n"
                      "    m is at 3\n"
                      "84999 beat n epoch=2 owns=\n"
                      "    n is at 3 with a2 a3\n");
}

static void
a_failover_during_a_revocation_plans_again_and_keeps_the_owner(void **state)
{
    replay(ONE_REVOKING
           "5000 failover\n"
           "    epoch 4: the coordinator changed during a rebalance\n"
           "5000 beat n epoch=2\n"
           "    n is at 4 with nothing, back in 100 ms\n"
           "5000 beat m epoch=2\n"
           "    m is at 2 with a0 a1\n"
           "  at 15000\n"
           "    epoch 5: a member exceeded its rebalance time-out\n"
           "15000 beat n epoch=4\n"
           "    n is at 5 with a0 a1 a2 a3\n");
}

static void a_failover_while_a_member_waits_plans_again(void **state)
{
    replay(ONE_REVOKING
           "0 beat n epoch=2\n"
           "    n is at 3, back in 100 ms\n"
           "0 beat m epoch=2 owns=a0,a1\n"
           "    m is at 3\n"
           "0 failover\n"
           "    epoch 4: the coordinator changed during a rebalance\n"
           "0 beat n epoch=3\n"
           "    n is at 4 with a2 a3\n");
}

static void a_failover_notices_changed_topics_and_assignors(void **state)
{
    replay(ONE_STABLE "0 set a=5 unseen\n"
                      "0 failover\n"
                      "    epoch 3: topics or rights changed\n"
                      "0 beat m epoch=2\n"
                      "    m is at 3 with a0 a1 a2 a3 a4\n"
                      "0 set plugin=p unseen\n"
                      "0 failover\n"
                      "    epoch 4: the assignor changed\n"
                      "    the plugin plans epoch 4 (reload)\n");
}

static void
after_a_failover_an_expression_is_matched_before_anything_moves(void **state)
{
    replay("0 set a=1\n"
           "0 join m regex=ab\n"
           "    m is at 1 with nothing, back in 100 ms\n"
           "    epoch 2: a member joined\n"
           "    match ab\n"
           "0 beat m epoch=1\n"
           "    m is at 2 with a0\n"
           "0 manual matches\n"
           "0 failover\n"
           "    match ab\n"
           "0 beat m epoch=2 owns=a0\n"
           "    m is at 2\n"
           "0 match ab\n"
           "0 set b=1 unseen\n"
           "0 failover\n"
           "    match ab\n"
           "0 match ab\n"
           "    epoch 3: topics or rights changed\n");
}

static void
changes_that_were_not_stored_are_lost_with_their_answers(void **state)
{
    replay(ONE_STABLE "0 manual stores\n"
                      "1 join n\n"
                      "    n is at 2 with nothing, back in 100 ms (held)\n"
                      "    epoch 3: a member joined\n"
                      "    store epoch 3; n at 2\n"
                      "2 failover\n"
                      "    to n: NOT_COORDINATOR\n"
                      "2 describe\n"
                      "    Stable at 2, target 2 by uniform; in use: a\n"
                      "    m at 2 has a0 a1 a2 a3, target a0 a1 a2 a3\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_delta_has_only_the_members_that_changed),
        cmocka_unit_test(
            an_answer_waits_for_its_change_and_so_does_the_answer_to_a_retry),
        cmocka_unit_test(a_leave_is_answered_when_it_is_stored),
        cmocka_unit_test(
            a_failed_store_fails_all_held_answers_and_is_repeated_whole),
        cmocka_unit_test(
            a_member_without_changes_is_answered_while_stores_fail),
        cmocka_unit_test(many_departures_are_stored_as_the_whole_group),
        cmocka_unit_test(a_failover_moves_nothing_in_a_stable_group),
        cmocka_unit_test(
            a_failover_during_a_revocation_plans_again_and_keeps_the_owner),
        cmocka_unit_test(a_failover_while_a_member_waits_plans_again),
        cmocka_unit_test(a_failover_notices_changed_topics_and_assignors),
        cmocka_unit_test(
            after_a_failover_an_expression_is_matched_before_anything_moves),
        cmocka_unit_test(
            changes_that_were_not_stored_are_lost_with_their_answers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
