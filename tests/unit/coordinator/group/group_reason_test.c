/* Why a group rebalances: the reason that it keeps, and that the broker prints.
 * transcript.h says how the transcripts read. */
#include "unit/coordinator/group/transcript.h"

/* "a" and "b" own what "a" gave them; then something happens to a or b. */
#define BEGIN                                                                  \
    "limits delay=10\n"                                                        \
    "0 join a\n"                                                               \
    "    [PreparingRebalance]\n"                                               \
    "1 join b\n" TWO_STABLE

static void a_new_member_is_a_reason(void **state)
{
    replay(BEGIN "22 why\n"
                 "    a member joined\n"
                 "30 join c\n"
                 "    [PreparingRebalance]\n"
                 "30 why\n"
                 "    a member joined\n");
}

static void a_member_that_leaves_is_a_reason(void **state)
{
    replay(BEGIN "30 leave id=b\n"
                 "    ok\n"
                 "    [PreparingRebalance]\n"
                 "30 why\n"
                 "    a member left\n");
}

static void a_session_that_expires_is_a_reason(void **state)
{
    replay(BEGIN "9000 beat id=a gen=1\n"
                 "    ok\n"
                 "  at 10021\n"
                 "    [PreparingRebalance]\n"
                 "10030 why\n"
                 "    a member's session expired\n");
}

static void a_leader_that_joins_again_is_a_reason(void **state)
{
    replay(BEGIN "30 join a2 id=a\n"
                 "    [PreparingRebalance]\n"
                 "30 why\n"
                 "    the leader joined again\n");
}

static void
other_metadata_are_a_reason_and_other_protocols_are_one(void **state)
{
    replay(BEGIN "30 join b2 id=b can=range:y\n"
                 "    [PreparingRebalance]\n"
                 "30 why\n"
                 "    a member's metadata changed\n");
    replay(BEGIN "30 join b2 id=b can=range:x,rr:x\n"
                 "    [PreparingRebalance]\n"
                 "30 why\n"
                 "    a member's protocols changed\n");
}

static void a_member_that_does_not_sync_is_a_reason(void **state)
{
    replay("0 join a rebalance=500\n"
           "    [PreparingRebalance]\n"
           "  at 0\n"
           "    a: is a in generation 1, range, led by a: a=x\n"
           "    [CompletingRebalance]\n"
           "  at 500\n"
           "    store generation 2\n"
           "    [Empty]\n"
           "600 why\n"
           "    a member did not sync in time\n");
}

static void an_assignment_that_cannot_be_stored_is_a_reason(void **state)
{
    replay(ONE_JOINED "1 sync s id=a gen=1 give=a:1\n"
                      "    store generation 1 a=1, then go on\n"
                      "2 saved gen=1 err=1\n"
                      "    s: COORDINATOR_NOT_AVAILABLE\n"
                      "    [PreparingRebalance]\n"
                      "2 why\n"
                      "    storing the group's assignment failed\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_member_is_a_reason),
        cmocka_unit_test(a_member_that_leaves_is_a_reason),
        cmocka_unit_test(a_session_that_expires_is_a_reason),
        cmocka_unit_test(a_leader_that_joins_again_is_a_reason),
        cmocka_unit_test(
            other_metadata_are_a_reason_and_other_protocols_are_one),
        cmocka_unit_test(a_member_that_does_not_sync_is_a_reason),
        cmocka_unit_test(an_assignment_that_cannot_be_stored_is_a_reason),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
