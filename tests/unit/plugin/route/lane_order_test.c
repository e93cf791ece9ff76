/* lane_order_test.c - a batch succeeds only after the client's earlier ones,
 * also under a new leader. lane_transcript.h says how the tests read. */
#include "unit/plugin/route/lane_transcript.h"

#define A_MOVES_AND_B_IS_STORED                                                \
    "lane\n"                                                                   \
    "arrive a id=7\n"                                                          \
    "    ask about a\n"                                                        \
    "split a 1:0\n"                                                            \
    "    journal 0: receipt of 7 for 0 1@0.0\n"                                \
    "journaled 0\n"                                                            \
    "    send part 0 of a to 1@0.0\n"                                          \
    "arrive b id=7 seq=1\n"                                                    \
    "    ask about b\n"                                                        \
    "stays b\n"                                                                \
    "    write b\n"                                                            \
    "stored b at=10\n"

#define A_NEW_LEADER_IS_ASKED_FOR_B                                            \
    A_MOVES_AND_B_IS_STORED                                                    \
    "restart\n"                                                                \
    "log id=7 seq=1 at=10\n"                                                   \
    "seeded\n"                                                                 \
    "arrive c id=7 seq=1\n"                                                    \
    "    probe 1 for 7\n"

static void a_stored_batch_waits_for_an_earlier_one(void **state)
{
    replay(A_MOVES_AND_B_IS_STORED "sent a 0 stored\n"
                                   "    a: ok, moved\n"
                                   "    release a\n"
                                   "    b: ok, at 10\n"
                                   "    release b\n");
}

/* Also its retry, until the client repeats the earlier batch. */
static void a_stored_batch_times_out_behind_a_missing_part(void **state)
{
    replay(A_MOVES_AND_B_IS_STORED "sent a 0 busy\n"
                                   "leave a\n"
                                   "    release a\n"
                                   "    b: REQUEST_TIMED_OUT\n"
                                   "    release b\n"
                                   "arrive c id=7 seq=1\n"
                                   "    c: REQUEST_TIMED_OUT\n"
                                   "    release c\n"
                                   "arrive d id=7\n"
                                   "    cut d: 1 gets 1\n"
                                   "arrive e id=7 seq=1\n"
                                   "split d\n"
                                   "ready 1\n"
                                   "    send part 0 of d to 1@0.0\n"
                                   "sent d 0 stored\n"
                                   "    d: ok, moved\n"
                                   "    release d\n"
                                   "    e: ok, at 10\n"
                                   "    release e\n");
}

static void a_request_that_waits_for_an_earlier_batch_can_leave(void **state)
{
    replay(A_MOVES_AND_B_IS_STORED "arrive c id=7 seq=1\n"
                                   "leave b\n"
                                   "leave c\n"
                                   "    release c\n"
                                   "    release b\n"
                                   "sent a 0 stored\n"
                                   "    a: ok, moved\n"
                                   "    release a\n");
}

static void other_clients_and_new_epochs_do_not_wait(void **state)
{
    replay(A_MOVES_AND_B_IS_STORED "arrive c id=8\n"
                                   "    ask about c\n"
                                   "stays c\n"
                                   "    write c\n"
                                   "stored c at=11\n"
                                   "    c: ok, at 11\n"
                                   "    release c\n"
                                   "arrive d id=7 epoch=1\n"
                                   "    ask about d\n"
                                   "    b: REQUEST_TIMED_OUT\n"
                                   "    release b\n"
                                   "stays d\n"
                                   "    write d\n"
                                   "stored d at=12\n"
                                   "    d: ok, at 12\n"
                                   "    release d\n");
}

static void
a_new_epoch_does_not_let_a_batch_of_the_old_one_succeed(void **state)
{
    replay("lane\n"
           "arrive a id=7\n"
           "    ask about a\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 1@0.0\n"
           "arrive b id=7 seq=1\n"
           "    ask about b\n"
           "split b 2:0\n"
           "    journal 1: receipt of 7 for 1 2@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "journaled 1\n"
           "    send part 0 of b to 2@0.0\n"
           "sent a 0 busy\n"
           "leave a\n"
           "    release a\n"
           "arrive c id=7 epoch=1\n"
           "    ask about c\n"
           "sent b 0 stored\n"
           "    b: REQUEST_TIMED_OUT\n"
           "    release b\n");
}

/* A new leader remembers only five. */
static void a_sixth_batch_waits_for_the_first(void **state)
{
    replay(A_MOVES_AND_B_IS_STORED "arrive c id=7 seq=2\n"
                                   "    ask about c\n"
                                   "stays c\n"
                                   "    write c\n"
                                   "stored c at=11\n"
                                   "arrive d id=7 seq=3\n"
                                   "    ask about d\n"
                                   "stays d\n"
                                   "    write d\n"
                                   "stored d at=12\n"
                                   "arrive e id=7 seq=4\n"
                                   "    ask about e\n"
                                   "stays e\n"
                                   "    write e\n"
                                   "stored e at=13\n"
                                   "arrive f id=7 seq=5\n"
                                   "    ask about f\n"
                                   "stays f\n"
                                   "sent a 0 stored\n"
                                   "    a: ok, moved\n"
                                   "    release a\n"
                                   "    b: ok, at 10\n"
                                   "    release b\n"
                                   "    c: ok, at 11\n"
                                   "    release c\n"
                                   "    d: ok, at 12\n"
                                   "    release d\n"
                                   "    e: ok, at 13\n"
                                   "    release e\n"
                                   "    write f\n");
}

static void
a_new_leader_asks_the_home_before_a_later_batch_succeeds(void **state)
{
    replay(A_NEW_LEADER_IS_ASKED_FOR_B "probed 1 id=7 last=0\n"
                                       "    c: ok, at 10\n"
                                       "    release c\n"
                                       "arrive d id=7\n"
                                       "    d: ok, moved\n"
                                       "    release d\n");
}

/* The old leader may still deliver the part and acknowledge its batch. */
static void a_missing_part_is_asked_for_again(void **state)
{
    replay(A_NEW_LEADER_IS_ASKED_FOR_B "probed 1 id=7 unknown\n"
                                       "    c: REQUEST_TIMED_OUT\n"
                                       "    release c\n"
                                       "arrive d id=7 seq=1\n"
                                       "    probe 1 for 7\n"
                                       "arrive e id=7 seq=2\n"
                                       "    ask about e\n"
                                       "stays e\n"
                                       "probed 1 id=7 unknown\n"
                                       "    probe 1 for 7\n"
                                       "probed 1 id=7 last=0\n"
                                       "    d: ok, at 10\n"
                                       "    release d\n"
                                       "    write e\n");
}

static void a_busy_home_is_asked_only_while_a_request_waits(void **state)
{
    replay(A_NEW_LEADER_IS_ASKED_FOR_B "probed 1 id=7 busy\n"
                                       "ready 1\n"
                                       "    probe 1 for 7\n"
                                       "probed 1 id=7 busy\n"
                                       "leave c\n"
                                       "    release c\n"
                                       "ready 1\n"
                                       "arrive d id=7 seq=1\n"
                                       "    probe 1 for 7\n");
}

/* It would fill the lane, so that no other client and no retry got in. */
static void a_new_batch_behind_a_probe_goes_when_its_client_leaves(void **state)
{
    replay("lane full=100\n"
           "arrive a id=7\n"
           "    ask about a\n"
           "    the lane is full\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 1@0.0\n"
           "    the lane is full\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "    the lane is full\n"
           "restart\n"
           "seeded\n"
           "arrive b id=7 seq=1\n"
           "    ask about b\n"
           "    probe 1 for 7\n"
           "    the lane is full\n"
           "stays b\n"
           "    the lane is full\n"
           "probed 1 id=7 busy\n"
           "    the lane is full\n"
           "leave b\n"
           "    release b\n"
           "ready 1\n"
           "arrive c id=7 seq=1\n"
           "    ask about c\n"
           "    probe 1 for 7\n"
           "    the lane is full\n"
           "stays c\n"
           "    the lane is full\n"
           "probed 1 id=7 last=0\n"
           "    write c\n"
           "    the lane is full\n");
}

static void a_retry_that_cannot_be_cut_ends_the_presumption(void **state)
{
    replay(A_NEW_LEADER_IS_ASKED_FOR_B "leave c\n"
                                       "    release c\n"
                                       "probed 1 id=7 unsupported\n"
                                       "arrive d id=7\n"
                                       "    cut d: 1 gets 1\n"
                                       "arrive e id=7 seq=1\n"
                                       "rejected d\n"
                                       "    d: REQUEST_TIMED_OUT\n"
                                       "    release d\n"
                                       "    e: REQUEST_TIMED_OUT\n"
                                       "    release e\n");
}

static void
a_part_at_an_old_broker_counts_as_stored_until_it_is_repeated(void **state)
{
    replay(A_NEW_LEADER_IS_ASKED_FOR_B "probed 1 id=7 unsupported\n"
                                       "    c: ok, at 10\n"
                                       "    release c\n"
                                       "arrive d id=7\n"
                                       "    cut d: 1 gets 1\n"
                                       "split d\n"
                                       "    send part 0 of d to 1@0.0\n"
                                       "arrive e id=7 seq=1\n"
                                       "sent d 0 busy\n"
                                       "leave d\n"
                                       "    release d\n"
                                       "ready 1\n"
                                       "    probe 1 for 7\n"
                                       "probed 1 id=7 unsupported\n"
                                       "    e: REQUEST_TIMED_OUT\n"
                                       "    release e\n"
                                       "arrive f id=7 seq=1\n"
                                       "    probe 1 for 7\n"
                                       "probed 1 id=7 unsupported\n"
                                       "    f: REQUEST_TIMED_OUT\n"
                                       "    release f\n");
}

static void
a_part_that_the_home_may_have_forgotten_counts_as_stored(void **state)
{
    replay(A_NEW_LEADER_IS_ASKED_FOR_B
           "probed 1 id=7 unknown since=1000\n"
           "    c: ok, at 10\n"
           "    release c\n"
           "arrive d id=7 seq=2\n"
           "    ask about d\n"
           "split d 1:0\n"
           "    journal 0: receipt of 7 for 2 1@0.1\n"
           "journaled 0\n"
           "    send part 0 of d to 1@0.1\n"
           "sent d 0 refused\n"
           "    journal 1: restart of 7 1@0.1 as 1.0\n"
           "journaled 1\n"
           "    send part 0 of d to 1@1.0\n"
           "restart\n"
           "log id=7 seq=1 at=10\n"
           "seeded\n"
           "arrive e id=7 seq=1\n"
           "    e: ok, at 10\n"
           "    release e\n");
}

static void a_part_of_a_deleted_home_counts_as_stored(void **state)
{
    replay(A_NEW_LEADER_IS_ASKED_FOR_B "probed 1 id=7 deleted\n"
                                       "    c: ok, at 10\n"
                                       "    release c\n");
}

static void a_late_probe_changes_nothing_in_a_new_epoch(void **state)
{
    replay(A_NEW_LEADER_IS_ASKED_FOR_B "leave c\n"
                                       "    release c\n"
                                       "arrive d id=7 epoch=1\n"
                                       "    ask about d\n"
                                       "probed 1 id=7 unknown\n"
                                       "stays d\n"
                                       "    write d\n");
}

static void expired_parts_need_no_probe(void **state)
{
    replay(A_MOVES_AND_B_IS_STORED "after 1000000\n"
                                   "restart\n"
                                   "log id=7 seq=1 at=10\n"
                                   "seeded\n"
                                   "arrive c id=7 seq=1\n"
                                   "    c: ok, at 10\n"
                                   "    release c\n");
}

/* The client would send it again in its new epoch. The failed retry may also
 * have been a late copy, so a new batch asks the home. */
static void a_stored_batch_succeeds_behind_one_that_has_failed(void **state)
{
    replay(A_MOVES_AND_B_IS_STORED "restart\n"
                                   "log id=7 seq=1 at=10\n"
                                   "seeded\n"
                                   "arrive c id=7\n"
                                   "    cut c: 1 gets 1\n"
                                   "arrive d id=7 seq=1\n"
                                   "hopeless c\n"
                                   "    c: INVALID_RECORD\n"
                                   "    release c\n"
                                   "    d: ok, at 10\n"
                                   "    release d\n"
                                   "arrive e id=7 seq=2\n"
                                   "    ask about e\n"
                                   "    probe 1 for 7\n"
                                   "stays e\n"
                                   "probed 1 id=7 last=0\n"
                                   "    write e\n");
}

/* The client may still repeat a, and would take c's success for a's too. */
static void no_part_counts_as_stored_just_after_a_refusal(void **state)
{
    replay(A_MOVES_AND_B_IS_STORED "restart\n"
                                   "log id=7 seq=1 at=10\n"
                                   "seeded\n"
                                   "arrive c id=7 seq=2 wary\n"
                                   "    ask about c\n"
                                   "    probe 1 for 7\n"
                                   "stays c\n"
                                   "probed 1 id=7 unknown since=1000\n"
                                   "    c: NOT_LEADER_OR_FOLLOWER\n"
                                   "    release c\n"
                                   "arrive d id=7 seq=2\n"
                                   "    ask about d\n"
                                   "    probe 1 for 7\n"
                                   "stays d\n"
                                   "probed 1 id=7 unknown since=1000\n"
                                   "    write d\n");
}

/* c is a late copy of a batch that the old leader has acknowledged. */
static void a_late_retry_at_a_busy_home_fails_no_new_batch(void **state)
{
    replay(A_MOVES_AND_B_IS_STORED "restart\n"
                                   "log id=7 seq=1 at=10\n"
                                   "seeded\n"
                                   "arrive c id=7\n"
                                   "    cut c: 1 gets 1\n"
                                   "split c\n"
                                   "    send part 0 of c to 1@0.0\n"
                                   "sent c 0 busy\n"
                                   "arrive e id=7 seq=2\n"
                                   "    ask about e\n"
                                   "leave c\n"
                                   "    release c\n"
                                   "stays e\n"
                                   "ready 1\n"
                                   "    probe 1 for 7\n"
                                   "probed 1 id=7 last=0\n"
                                   "    write e\n");
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stored_batch_waits_for_an_earlier_one),
        cmocka_unit_test(a_stored_batch_times_out_behind_a_missing_part),
        cmocka_unit_test(a_request_that_waits_for_an_earlier_batch_can_leave),
        cmocka_unit_test(other_clients_and_new_epochs_do_not_wait),
        cmocka_unit_test(
            a_new_epoch_does_not_let_a_batch_of_the_old_one_succeed),
        cmocka_unit_test(a_sixth_batch_waits_for_the_first),
        cmocka_unit_test(
            a_new_leader_asks_the_home_before_a_later_batch_succeeds),
        cmocka_unit_test(a_missing_part_is_asked_for_again),
        cmocka_unit_test(a_busy_home_is_asked_only_while_a_request_waits),
        cmocka_unit_test(
            a_new_batch_behind_a_probe_goes_when_its_client_leaves),
        cmocka_unit_test(a_retry_that_cannot_be_cut_ends_the_presumption),
        cmocka_unit_test(
            a_part_at_an_old_broker_counts_as_stored_until_it_is_repeated),
        cmocka_unit_test(
            a_part_that_the_home_may_have_forgotten_counts_as_stored),
        cmocka_unit_test(a_part_of_a_deleted_home_counts_as_stored),
        cmocka_unit_test(a_late_probe_changes_nothing_in_a_new_epoch),
        cmocka_unit_test(a_late_retry_at_a_busy_home_fails_no_new_batch),
        cmocka_unit_test(no_part_counts_as_stored_just_after_a_refusal),
        cmocka_unit_test(expired_parts_need_no_probe),
        cmocka_unit_test(a_stored_batch_succeeds_behind_one_that_has_failed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
