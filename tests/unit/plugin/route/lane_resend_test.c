/* lane_resend_test.c - batches that a client sends again in a new epoch.
 * lane_transcript.h says how the tests read. */
#include "unit/plugin/route/lane_transcript.h"

#define A_IS_SENT_BEFORE_A_CRASH                                               \
    "lane\n"                                                                   \
    "arrive a id=7 n=2 crc=5\n"                                                \
    "    ask about a\n"                                                        \
    "split a 1:0 2:1\n"                                                        \
    "    journal 0: receipt of 7 for 0 1@0.0 2@0.0\n"                          \
    "journaled 0\n"                                                            \
    "    send part 0 of a to 1@0.0\n"                                          \
    "    send part 1 of a to 2@0.0\n"                                          \
    "restart\n"                                                                \
    "seeded\n"

#define A_IS_ASKED_FOR                                                         \
    A_IS_SENT_BEFORE_A_CRASH                                                   \
    "arrive b id=7 epoch=1 n=2 crc=5\n"                                        \
    "    probe 1 for 7\n"                                                      \
    "    probe 2 for 7\n"                                                      \
    "    b: NOT_LEADER_OR_FOLLOWER\n"                                          \
    "    release b\n"                                                          \
    "probed 1 id=7 last=0\n"

static void a_half_stored_batch_gets_only_its_missing_part(void **state)
{
    replay(A_IS_ASKED_FOR "probed 2 id=7 unknown since=-1\n"
                          "arrive c id=7 epoch=1 n=2 crc=5\n"
                          "    cut c: 2 gets 1\n"
                          "deferred c\n"
                          "    c: REQUEST_TIMED_OUT\n"
                          "    release c\n"
                          "arrive d id=7 epoch=1 n=2 crc=5\n"
                          "    cut d: 2 gets 1\n"
                          "split d\n"
                          "    journal 0: receipt of 7 for 0 2@1.0\n"
                          "arrive e id=7 epoch=1 seq=2 n=2 crc=5\n"
                          "    ask about e\n");
}

/* Its client may have got a success, and now sends equal records. */
static void a_batch_that_may_be_confirmed_is_not_recognized(void **state)
{
    replay(A_IS_ASKED_FOR "probed 2 id=7 last=0\n"
                          "arrive c id=7 epoch=1 n=2 crc=5\n"
                          "    ask about c\n");
}

static void other_records_wait_for_no_probe(void **state)
{
    replay(A_IS_SENT_BEFORE_A_CRASH "arrive b id=7 epoch=1 n=2 crc=6\n"
                                    "    ask about b\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_half_stored_batch_gets_only_its_missing_part),
        cmocka_unit_test(a_batch_that_may_be_confirmed_is_not_recognized),
        cmocka_unit_test(other_records_wait_for_no_probe),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
