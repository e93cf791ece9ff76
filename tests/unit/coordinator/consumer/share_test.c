/* Share groups. transcript.h says how the tests read. */
#include "unit/coordinator/consumer/transcript.h"

#define ONE_SHARING                                                            \
    "0 share\n"                                                                \
    "0 join m\n"                                                               \
    "    m is at 2 with a0 a1 a2 a3\n"                                         \
    "    epoch 2: a member joined\n"

static void members_come_and_go_without_a_change_for_the_others(void **state)
{
    replay(ONE_SHARING "0 show stores\n"
                       "1 join n\n"
                       "    n is at 3 with a0 a1 a2 a3\n"
                       "    epoch 3: a member joined\n"
                       "    store epoch 3; n at 3\n"
                       "2 beat m epoch=2\n"
                       "    m is at 2\n"
                       "2 set plugin=p\n"
                       "3 describe\n"
                       "    Stable at 3, target 3 by simple; in use: a\n"
                       "    m at 2 has a0 a1 a2 a3, target nothing\n"
                       "    n at 3 has a0 a1 a2 a3, target nothing\n"
                       "  at 9001\n"
                       "    epoch 4: a member's session expired\n"
                       "    store epoch 4; no n\n"
                       "9001 beat m epoch=2\n"
                       "    m is at 2\n");
}

static void an_assignment_is_repeated_until_its_epoch_comes_back(void **state)
{
    replay(ONE_SHARING "1 set a=5\n"
                       "    epoch 3: topics or rights changed\n"
                       "2 beat m epoch=2\n"
                       "    m is at 3 with a0 a1 a2 a3 a4\n"
                       "3 set a=0\n"
                       "    epoch 4: topics or rights changed\n"
                       "4 beat m epoch=2\n"
                       "    m is at 3 with nothing\n"
                       "5 beat m epoch=3\n"
                       "    m is at 4 with nothing\n"
                       "6 beat m epoch=4\n"
                       "    m is at 4\n");
}

static void a_member_gets_only_its_own_topics_and_rights(void **state)
{
    replay(ONE_SHARING "0 set b=1\n"
                       "1 join n names=ab user=1\n"
                       "    n is at 3 with a0 a1 a2 a3 b0\n"
                       "    epoch 3: a member joined\n"
                       "2 set deny=a\n"
                       "    epoch 4: topics or rights changed\n"
                       "3 beat n epoch=3 user=1\n"
                       "    n is at 4 with b0\n"
                       "4 beat m epoch=2 names=b\n"
                       "    m is at 5 with b0\n"
                       "    epoch 5: a member changed its subscription\n");
}

static void the_first_answer_waits_until_the_member_is_stored(void **state)
{
    replay(ONE_SHARING "0 manual stores\n"
                       "1 join n\n"
                       "    n is at 3 with a0 a1 a2 a3 (held)\n"
                       "    epoch 3: a member joined\n"
                       "    store epoch 3; n at 3\n"
                       "2 stored\n"
                       "    to n: its answer\n");
}

static void a_failover_keeps_members_and_misses_no_change(void **state)
{
    replay(ONE_SHARING "1 failover\n"
                       "2 beat m epoch=2\n"
                       "    m is at 2\n"
                       "3 set a=5\n"
                       "    epoch 3: topics or rights changed\n"
                       "4 failover\n"
                       "5 beat m epoch=2\n"
                       "    m is at 3 with a0 a1 a2 a3 a4\n"
                       "6 set a=0 unseen\n"
                       "7 failover\n"
                       "    epoch 4: topics or rights changed\n"
                       "8 beat m epoch=3\n"
                       "    m is at 4 with nothing\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(members_come_and_go_without_a_change_for_the_others),
        cmocka_unit_test(an_assignment_is_repeated_until_its_epoch_comes_back),
        cmocka_unit_test(a_member_gets_only_its_own_topics_and_rights),
        cmocka_unit_test(the_first_answer_waits_until_the_member_is_stored),
        cmocka_unit_test(a_failover_keeps_members_and_misses_no_change),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
