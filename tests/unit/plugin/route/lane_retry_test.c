/* lane_retry_test.c - what a lane learns from the order of a client's retries.
 * lane_transcript.h says how the tests read. */
#include "unit/plugin/route/lane_transcript.h"

/* Its batch 5 was lost with another leader. */
static void an_unknown_client_resumes_with_its_oldest_batch(void **state)
{
    replay("lane\n"
           "arrive b id=7 seq=6\n"
           "    b: NOT_LEADER_OR_FOLLOWER\n"
           "    release b\n"
           "arrive c id=7 seq=7\n"
           "    c: NOT_LEADER_OR_FOLLOWER\n"
           "    release c\n"
           "arrive a id=7 seq=5\n"
           "    ask about a\n"
           "arrive d id=7 seq=6\n"
           "    ask about d\n");
}

static void an_unknown_client_may_give_its_oldest_batch_up(void **state)
{
    replay("lane\n"
           "arrive a id=7 seq=5\n"
           "    a: NOT_LEADER_OR_FOLLOWER\n"
           "    release a\n"
           "arrive b id=7 seq=6\n"
           "    b: NOT_LEADER_OR_FOLLOWER\n"
           "    release b\n"
           "arrive c id=7 seq=6\n"
           "    c: NOT_LEADER_OR_FOLLOWER\n"
           "    release c\n"
           "arrive d id=7 seq=6\n"
           "    ask about d\n");
}

static void an_unknown_client_does_not_resume_after_a_refusal(void **state)
{
    replay("lane\n"
           "arrive a id=7 seq=6\n"
           "    a: NOT_LEADER_OR_FOLLOWER\n"
           "    release a\n"
           "arrive b id=7 seq=6 wary\n"
           "    b: NOT_LEADER_OR_FOLLOWER\n"
           "    release b\n"
           "arrive c id=7 seq=5 wary\n"
           "    c: NOT_LEADER_OR_FOLLOWER\n"
           "    release c\n"
           "arrive d id=7 seq=6\n"
           "    d: NOT_LEADER_OR_FOLLOWER\n"
           "    release d\n"
           "arrive e id=7 seq=5\n"
           "    ask about e\n");
}

static void a_note_leaves_out_a_client_that_has_not_resumed(void **state)
{
    replay("lane journal=1\n"
           "arrive a id=7 seq=6\n"
           "    a: NOT_LEADER_OR_FOLLOWER\n"
           "    release a\n"
           "arrive b id=8\n"
           "    ask about b\n"
           "split b\n"
           "    journal 0: receipt of 8 for 0\n"
           "journaled 0\n"
           "    b: ok, moved\n"
           "    release b\n"
           "    journal 1: note 0, the last, of 8\n");
}

static void a_batch_that_is_not_repeated_stops_holding_up_the_next(void **state)
{
    replay("lane\n"
           "arrive a id=7\n"
           "    ask about a\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "arrive b id=7 seq=1\n"
           "    ask about b\n"
           "stays b\n"
           "    write b\n"
           "stored b at=10\n"
           "sent a 0 busy\n"
           "leave a\n"
           "    release a\n"
           "    b: REQUEST_TIMED_OUT\n"
           "    release b\n"
           "arrive c id=7 seq=1\n"
           "    c: REQUEST_TIMED_OUT\n"
           "    release c\n"
           "arrive d id=7 seq=1\n"
           "    d: REQUEST_TIMED_OUT\n"
           "    release d\n"
           "arrive e id=7 seq=1\n"
           "    e: REQUEST_TIMED_OUT\n"
           "    release e\n"
           "arrive f id=7 seq=1\n"
           "    f: REQUEST_TIMED_OUT\n"
           "    release f\n"
           "arrive g id=7 seq=1\n"
           "    g: ok, at 10\n"
           "    release g\n");
}

static void a_batch_that_is_repeated_goes_on_holding_up_the_next(void **state)
{
    replay("lane\n"
           "arrive a id=7\n"
           "    ask about a\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "arrive b id=7 seq=1\n"
           "    ask about b\n"
           "stays b\n"
           "    write b\n"
           "stored b at=10\n"
           "sent a 0 busy\n"
           "leave a\n"
           "    release a\n"
           "    b: REQUEST_TIMED_OUT\n"
           "    release b\n"
           "arrive c id=7 seq=1\n"
           "    c: REQUEST_TIMED_OUT\n"
           "    release c\n"
           "arrive d id=7 seq=1\n"
           "    d: REQUEST_TIMED_OUT\n"
           "    release d\n"
           "arrive e id=7 seq=1\n"
           "    e: REQUEST_TIMED_OUT\n"
           "    release e\n"
           "arrive f id=7 seq=1\n"
           "    f: REQUEST_TIMED_OUT\n"
           "    release f\n"
           "arrive g id=7\n"
           "    cut g: 1 gets 1\n"
           "rejected g\n"
           "    g: REQUEST_TIMED_OUT\n"
           "    release g\n"
           "arrive h id=7 seq=1\n"
           "    h: REQUEST_TIMED_OUT\n"
           "    release h\n");
}

/* b is a late request of a batch that the old leader has acknowledged. */
static void a_late_retry_leaves_no_hole_at_a_deleted_home(void **state)
{
    replay("lane\n"
           "arrive a id=7\n"
           "    ask about a\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "restart\n"
           "seeded\n"
           "arrive b id=7\n"
           "    cut b: 1 gets 1\n"
           "rejected b\n"
           "    b: REQUEST_TIMED_OUT\n"
           "    release b\n"
           "arrive c id=7 seq=1\n"
           "    ask about c\n"
           "    probe 1 for 7\n"
           "probed 1 id=7 deleted\n"
           "stays c\n"
           "    write c\n");
}

/* The id expired at the home before b came. A restart would fence its part. */
static void no_restart_passes_a_recent_part_of_an_unknown_id(void **state)
{
    replay("lane\n"
           "arrive a id=7\n"
           "    ask about a\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "sent a 0 stored\n"
           "    a: ok, moved\n"
           "    release a\n"
           "arrive b id=7 seq=1\n"
           "    ask about b\n"
           "split b 1:0\n"
           "    journal 1: receipt of 7 for 1 1@0.1\n"
           "journaled 1\n"
           "    send part 0 of b to 1@0.1\n"
           "arrive c id=7 seq=2\n"
           "    ask about c\n"
           "split c 1:0\n"
           "    journal 2: receipt of 7 for 2 1@0.2\n"
           "journaled 2\n"
           "    send part 0 of c to 1@0.2\n"
           "arrive d id=7 seq=3\n"
           "    ask about d\n"
           "split d 1:0\n"
           "    journal 3: receipt of 7 for 3 1@0.3\n"
           "journaled 3\n"
           "    send part 0 of d to 1@0.3\n"
           "arrive e id=7 seq=4\n"
           "    ask about e\n"
           "split e 1:0\n"
           "    journal 4: receipt of 7 for 4 1@0.4\n"
           "journaled 4\n"
           "    send part 0 of e to 1@0.4\n"
           "arrive f id=7 seq=5\n"
           "    ask about f\n"
           "split f 1:0\n"
           "    journal 5: receipt of 7 for 5 1@0.5\n"
           "journaled 5\n"
           "    send part 0 of f to 1@0.5\n"
           "restart\n"
           "seeded\n"
           "arrive g id=7 seq=5\n"
           "    cut g: 1 gets 1\n"
           "    probe 1 for 7\n"
           "probed 1 id=7 unknown\n"
           "split g\n"
           "    send part 0 of g to 1@0.5\n"
           "sent g 0 refused\n"
           "    g: REQUEST_TIMED_OUT\n"
           "    release g\n");
}

/* The retry has left, and only its part for the other home is on its way. */
static void no_batch_overtakes_an_own_part_that_a_retry_left(void **state)
{
    replay("lane\n"
           "arrive a id=7 n=2\n"
           "    ask about a\n"
           "split a 0:0 1:1\n"
           "    journal 0: receipt of 7 for 0 0@0.0 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 0@0.0\n"
           "    send part 1 of a to 1@0.0\n"
           "restart\n"
           "seeded\n"
           "arrive b id=7 n=2\n"
           "    cut b: 0 gets 1 1 gets 1\n"
           "split b\n"
           "    send part 0 of b to 0@0.0\n"
           "    send part 1 of b to 1@0.0\n"
           "sent b 0 busy\n"
           "leave b\n"
           "arrive c id=7 seq=2\n"
           "    ask about c\n"
           "stays c\n"
           "ready 0\n"
           "    probe 0 for 7\n"
           "probed 0 id=7 unknown\n"
           "    c: OUT_OF_ORDER_SEQUENCE_NUMBER\n"
           "    release c\n");
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_unknown_client_resumes_with_its_oldest_batch),
        cmocka_unit_test(an_unknown_client_may_give_its_oldest_batch_up),
        cmocka_unit_test(an_unknown_client_does_not_resume_after_a_refusal),
        cmocka_unit_test(a_note_leaves_out_a_client_that_has_not_resumed),
        cmocka_unit_test(
            a_batch_that_is_not_repeated_stops_holding_up_the_next),
        cmocka_unit_test(a_batch_that_is_repeated_goes_on_holding_up_the_next),
        cmocka_unit_test(a_late_retry_leaves_no_hole_at_a_deleted_home),
        cmocka_unit_test(no_restart_passes_a_recent_part_of_an_unknown_id),
        cmocka_unit_test(no_batch_overtakes_an_own_part_that_a_retry_left),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
