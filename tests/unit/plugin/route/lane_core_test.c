/* lane_core_test.c - the rules of lanes, by transcript; lane_transcript.h says
 * how they read. */
#include "unit/plugin/route/lane_transcript.h"

/* Answered when it is on disk, or early where the client wants no more. */
static void a_batch_that_stays_is_written_as_it_is(void **state)
{
    replay("lane\n"
           "arrive a id=7 n=4\n"
           "    ask about a\n"
           "stays a\n"
           "    write a\n"
           "written a at=20\n"
           "arrive b id=7 seq=4 early\n"
           "    ask about b\n"
           "stays b\n"
           "    write b\n"
           "written b at=24\n"
           "    b: ok, at 24\n"
           "stored a at=20\n"
           "    a: ok, at 20\n"
           "    release a\n"
           "stored b at=24\n"
           "    release b\n");
}

static void a_receipt_is_on_disk_before_parts_are_sent(void **state)
{
    replay("lane\n"
           "arrive a id=7 n=4\n"
           "    ask about a\n"
           "split a 1:0-1 2:3\n"
           "    journal 0: receipt of 7 for 0 1@0.0 2@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "    send part 1 of a to 2@0.0\n"
           "sent a 1 stored\n"
           "sent a 0 written\n"
           "sent a 0 stored\n"
           "    a: ok, moved\n"
           "    release a\n");
}

static void a_batch_of_which_nothing_is_left_has_a_receipt_alone(void **state)
{
    replay("lane\n"
           "arrive a id=7 n=4\n"
           "    ask about a\n"
           "split a\n"
           "    journal 0: receipt of 7 for 0\n"
           "journaled 0\n"
           "    a: ok, moved\n"
           "    release a\n");
}

static void a_client_without_an_id_needs_no_receipt(void **state)
{
    replay("lane\n"
           "arrive a n=3\n"
           "    ask about a\n"
           "split a 1:0 2:1,2\n"
           "    send part 0 of a to 1\n"
           "    send part 1 of a to 2\n"
           "arrive b n=3\n"
           "    ask about b\n"
           "stays b\n"
           "    write b\n"
           "sent a 0 stored\n"
           "stored b at=3\n"
           "    b: ok, at 3\n"
           "    release b\n"
           "sent a 1 refused\n"
           "    a: REQUEST_TIMED_OUT\n"
           "    release a\n"
           "arrive c\n"
           "    ask about c\n"
           "split c\n"
           "    c: ok, moved\n"
           "    release c\n"
           "arrive d\n"
           "    ask about d\n"
           "rejected d\n"
           "    d: INVALID_RECORD\n"
           "    release d\n");
}

static void
plugins_may_answer_in_any_order_and_the_lane_keeps_its_own(void **state)
{
    replay("lane\n"
           "arrive a\n"
           "    ask about a\n"
           "arrive b\n"
           "    ask about b\n"
           "arrive c\n"
           "    ask about c\n"
           "stays c\n"
           "stays b\n"
           "stays a\n"
           "    write a\n"
           "    write b\n"
           "    write c\n");
}

static void a_slow_batch_does_not_hold_up_another_client(void **state)
{
    replay("lane\n"
           "arrive a id=7\n"
           "    ask about a\n"
           "arrive b id=8\n"
           "    ask about b\n"
           "stays b\n"
           "    write b\n"
           "stays a\n"
           "    write a\n");
}

/* In flight it is joined; complete it is answered. The plugin is not asked. */
static void a_retry_is_answered_as_the_first_try_was(void **state)
{
    replay("lane\n"
           "arrive a id=7 n=2\n"
           "    ask about a\n"
           "arrive b id=7 n=2\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 1@0.0\n"
           "arrive c id=7 n=2\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "arrive d id=7 n=2\n"
           "sent a 0 stored\n"
           "    a: ok, moved\n"
           "    b: ok, moved\n"
           "    release b\n"
           "    c: ok, moved\n"
           "    release c\n"
           "    d: ok, moved\n"
           "    release d\n"
           "    release a\n"
           "arrive e id=7 n=2\n"
           "    e: ok, moved\n"
           "    release e\n"
           "arrive f id=7 n=3\n"
           "    f: OUT_OF_ORDER_SEQUENCE_NUMBER\n"
           "    release f\n");
}

/* Not for parts that go elsewhere. */
static void
a_whole_batch_waits_for_earlier_receipts_and_their_parts_for_the_lane(
    void **state)
{
    replay("lane\n"
           "arrive a id=7 n=2\n"
           "    ask about a\n"
           "arrive b id=7 seq=2\n"
           "    ask about b\n"
           "split a 0:0 1:1\n"
           "    journal 0: receipt of 7 for 0 0@0.0 1@0.0\n"
           "stays b\n"
           "journaled 0\n"
           "    send part 0 of a to 0@0.0\n"
           "    send part 1 of a to 1@0.0\n"
           "sent a 0 written\n"
           "    write b\n");
}

static void a_receipt_waits_for_earlier_whole_batches(void **state)
{
    replay("lane\n"
           "arrive a id=7 n=2\n"
           "    ask about a\n"
           "arrive b id=7 seq=2\n"
           "    ask about b\n"
           "arrive c id=8\n"
           "    ask about c\n"
           "stays a\n"
           "    write a\n"
           "split b 1:0\n"
           "split c 1:0\n"
           "    journal 0: receipt of 8 for 0 1@0.0\n"
           "written a at=0\n"
           "stored a at=0\n"
           "    a: ok, at 0\n"
           "    release a\n"
           "    journal 1: receipt of 7 for 2 1@0.0\n");
}

/* What was in flight behind it is out of order, as in Kafka. */
static void a_rejected_batch_gives_its_place_back(void **state)
{
    replay("lane\n"
           "arrive a id=7 n=2\n"
           "    ask about a\n"
           "arrive b id=7 seq=2\n"
           "    ask about b\n"
           "arrive c id=7 seq=3\n"
           "    ask about c\n"
           "arrive d id=8\n"
           "    ask about d\n"
           "rejected a\n"
           "    c: OUT_OF_ORDER_SEQUENCE_NUMBER\n"
           "    b: OUT_OF_ORDER_SEQUENCE_NUMBER\n"
           "    a: INVALID_RECORD\n"
           "    release a\n"
           "arrive e id=7 n=1\n"
           "    ask about e\n"
           "stays b\n"
           "    release b\n"
           "split c 1:0\n"
           "    release c\n"
           "stays d\n"
           "    write d\n"
           "stays e\n"
           "    write e\n");
}

static void
a_whole_batch_that_cannot_be_written_gives_its_place_back(void **state)
{
    replay("lane\n"
           "arrive a id=7 n=2\n"
           "    ask about a\n"
           "arrive b id=7 seq=2\n"
           "    ask about b\n"
           "stays a\n"
           "    write a\n"
           "stays b\n"
           "failed a\n"
           "    b: OUT_OF_ORDER_SEQUENCE_NUMBER\n"
           "    release b\n"
           "    a: KAFKA_STORAGE_ERROR\n"
           "    release a\n"
           "arrive c id=7 seq=2\n"
           "    c: OUT_OF_ORDER_SEQUENCE_NUMBER\n"
           "    release c\n"
           "arrive d id=7\n"
           "    ask about d\n");
}

static void
receipts_that_cannot_be_written_give_back_place_and_numbers(void **state)
{
    replay("lane\n"
           "arrive a id=7 n=2\n"
           "    ask about a\n"
           "split a 1:0-1\n"
           "    journal 0: receipt of 7 for 0 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "arrive b id=7 seq=2 n=2\n"
           "    ask about b\n"
           "split b 1:0-1\n"
           "    journal 1: receipt of 7 for 2 1@0.2\n"
           "arrive c id=7 seq=4 n=2\n"
           "    ask about c\n"
           "split c 1:0 2:1\n"
           "    journal 2: receipt of 7 for 4 1@0.4 2@0.0\n"
           "arrive d id=7 seq=6 n=2\n"
           "    ask about d\n"
           "unjournaled 1\n"
           "    d: OUT_OF_ORDER_SEQUENCE_NUMBER\n"
           "    c: KAFKA_STORAGE_ERROR\n"
           "    release c\n"
           "    b: KAFKA_STORAGE_ERROR\n"
           "    release b\n"
           "arrive e id=7 seq=2 n=2\n"
           "    ask about e\n"
           "split d\n"
           "    release d\n"
           "split e 1:0\n"
           "    journal 3: receipt of 7 for 2 1@0.2\n");
}

/* One part is in the lane's own log; of the other nobody knows. */
static void after_a_restart_the_receipt_answers_not_the_plugin(void **state)
{
    replay("lane\n"
           "arrive a id=7 n=4\n"
           "    ask about a\n"
           "split a 0:0 1:1,3\n"
           "    journal 0: receipt of 7 for 0 0@0.0 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 0@0.0\n"
           "    send part 1 of a to 1@0.0\n"
           "restart\n"
           "log part=7\n"
           "seeded\n"
           "arrive a2 id=7 n=4\n"
           "    cut a2: 0 has 1 1 gets 2\n"
           "split a2\n"
           "    send part 1 of a2 to 1@0.0\n"
           "sent a2 1 stored\n"
           "    a2: ok, moved\n"
           "    release a2\n");
}

static void
a_retry_that_cannot_be_cut_may_not_use_its_numbers_again(void **state)
{
    replay("lane\n"
           "arrive a id=7 n=4\n"
           "    ask about a\n"
           "split a 1:1\n"
           "    journal 0: receipt of 7 for 0 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "restart\n"
           "seeded\n"
           "arrive b id=7 n=4\n"
           "    cut b: 1 gets 1\n"
           "rejected b\n"
           "    b: REQUEST_TIMED_OUT\n"
           "    release b\n");
}

static void a_retry_that_can_never_be_cut_gets_a_final_error(void **state)
{
    replay("lane\n"
           "arrive a id=7 n=4\n"
           "    ask about a\n"
           "split a 1:1\n"
           "    journal 0: receipt of 7 for 0 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "restart\n"
           "seeded\n"
           "arrive b id=7 n=4\n"
           "    cut b: 1 gets 1\n"
           "hopeless b\n"
           "    b: INVALID_RECORD\n"
           "    release b\n"
           "arrive c id=7 seq=4\n"
           "    ask about c\n"
           "    probe 1 for 7\n"
           "stays c\n"
           "probed 1 id=7 unknown\n"
           "    c: OUT_OF_ORDER_SEQUENCE_NUMBER\n"
           "    release c\n"
           "arrive d id=7 epoch=1\n"
           "    ask about d\n");
}

/* Until the batch comes again: so the client sends both in their order. */
static void
behind_a_part_that_the_lanes_log_lacks_nothing_new_is_taken(void **state)
{
    replay("lane\n"
           "arrive a id=7 n=4\n"
           "    ask about a\n"
           "split a 0:0-3\n"
           "    journal 0: receipt of 7 for 0 0@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 0@0.0\n"
           "restart\n"
           "seeded\n"
           "arrive b id=7 seq=4\n"
           "    ask about b\n"
           "    probe 0 for 7\n"
           "stays b\n"
           "probed 0 id=7 unknown\n"
           "    b: OUT_OF_ORDER_SEQUENCE_NUMBER\n"
           "    release b\n"
           "arrive c id=7 n=4\n"
           "    cut c: 0 gets 4\n"
           "arrive d id=7 seq=4\n"
           "    ask about d\n"
           "stays d\n"
           "split c\n"
           "    send part 0 of c to 0@0.0\n"
           "sent c 0 written\n"
           "    write d\n");
}

static void
whole_batches_and_receipts_are_put_together_after_a_restart(void **state)
{
    replay("lane\n"
           "arrive z id=7 seq=3 n=2\n"
           "    z: NOT_LEADER_OR_FOLLOWER\n"
           "    release z\n"
           "arrive a id=7 seq=3 n=2\n"
           "    ask about a\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 3 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "restart\n"
           "log id=7 seq=0 n=3 at=10\n"
           "log id=7 seq=5 n=1 at=13\n"
           "log id=8 seq=9 n=1 at=14\n"
           "seeded\n"
           "arrive b id=7 seq=0 n=3\n"
           "    b: ok, at 10\n"
           "    release b\n"
           "arrive c id=7 seq=5 n=1\n"
           "    probe 1 for 7\n"
           "probed 1 id=7 last=0\n"
           "    c: ok, at 13\n"
           "    release c\n"
           "arrive d id=7 seq=6 n=1\n"
           "    ask about d\n"
           "arrive e id=7 seq=8 n=1\n"
           "    e: OUT_OF_ORDER_SEQUENCE_NUMBER\n"
           "    release e\n"
           "arrive f id=8 seq=10 n=1\n"
           "    ask about f\n");
}

/* The first part is missing and nobody sends it. */
static void a_gap_at_a_home_is_a_time_out_for_the_client(void **state)
{
    replay("lane\n"
           "arrive a id=7\n"
           "    ask about a\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 1@0.0\n"
           "arrive b id=7 seq=1\n"
           "    ask about b\n"
           "split b 1:0\n"
           "    journal 1: receipt of 7 for 1 1@0.1\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "journaled 1\n"
           "    send part 0 of b to 1@0.1\n"
           "restart\n"
           "seeded\n"
           "arrive c id=7 seq=1\n"
           "    cut c: 1 gets 1\n"
           "    probe 1 for 7\n"
           "probed 1 id=7 unknown\n"
           "split c\n"
           "    send part 0 of c to 1@0.1\n"
           "sent c 0 refused\n"
           "    c: REQUEST_TIMED_OUT\n"
           "    release c\n"
           "arrive d id=7 seq=2\n"
           "    ask about d\n"
           "    probe 1 for 7\n"
           "stays d\n"
           "probed 1 id=7 unknown\n"
           "    d: OUT_OF_ORDER_SEQUENCE_NUMBER\n"
           "    release d\n"
           "arrive e id=7\n"
           "    cut e: 1 gets 1\n"
           "split e\n"
           "    send part 0 of e to 1@0.0\n"
           "sent e 0 stored\n"
           "    e: ok, moved\n"
           "    release e\n"
           "arrive f id=7 seq=1\n"
           "    cut f: 1 gets 1\n"
           "split f\n"
           "    send part 0 of f to 1@0.1\n"
           "sent f 0 stored\n"
           "    f: ok, moved\n"
           "    release f\n");
}

static void a_part_waits_for_an_earlier_one_that_is_on_its_way(void **state)
{
    replay("lane\n"
           "arrive a id=7\n"
           "    ask about a\n"
           "arrive b id=7 seq=1\n"
           "    ask about b\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 1@0.0\n"
           "split b 1:0\n"
           "    journal 1: receipt of 7 for 1 1@0.1\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "journaled 1\n"
           "    send part 0 of b to 1@0.1\n"
           "sent a 0 busy\n"
           "sent b 0 refused\n"
           "arrive c id=8\n"
           "    ask about c\n"
           "split c 1:0\n"
           "    journal 2: receipt of 8 for 0 1@0.0\n"
           "journaled 2\n"
           "ready 1\n"
           "    send part 0 of a to 1@0.0\n"
           "    send part 0 of b to 1@0.1\n"
           "    send part 0 of c to 1@0.0\n"
           "sent a 0 stored\n"
           "    a: ok, moved\n"
           "    release a\n"
           "sent b 0 stored\n"
           "    b: ok, moved\n"
           "    release b\n"
           "sent c 0 stored\n"
           "    c: ok, moved\n"
           "    release c\n");
}

static void
a_home_that_forgot_the_client_gets_numbers_from_0_in_a_new_epoch(void **state)
{
    replay("lane\n"
           "arrive a id=7 n=2\n"
           "    ask about a\n"
           "split a 1:0 2:1\n"
           "    journal 0: receipt of 7 for 0 1@0.0 2@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "    send part 1 of a to 2@0.0\n"
           "sent a 0 stored\n"
           "sent a 1 stored\n"
           "    a: ok, moved\n"
           "    release a\n"
           "arrive b id=7 seq=2\n"
           "    ask about b\n"
           "arrive c id=7 seq=3 n=2\n"
           "    ask about c\n"
           "split b 1:0\n"
           "    journal 1: receipt of 7 for 2 1@0.1\n"
           "split c 1:0 2:1\n"
           "    journal 2: receipt of 7 for 3 1@0.2 2@0.1\n"
           "journaled 1\n"
           "    send part 0 of b to 1@0.1\n"
           "journaled 2\n"
           "    send part 0 of c to 1@0.2\n"
           "    send part 1 of c to 2@0.1\n"
           "sent b 0 refused\n"
           "    journal 3: restart of 7 1@0.1 as 1.0\n"
           "sent c 0 refused\n"
           "journaled 3\n"
           "    send part 0 of b to 1@1.0\n"
           "    send part 0 of c to 1@1.1\n"
           "restart\n"
           "seeded\n"
           "arrive d id=7 seq=3 n=2\n"
           "    cut d: 1 gets 1 2 gets 1\n"
           "    probe 2 for 7\n"
           "    probe 1 for 7\n"
           "split d\n"
           "    send part 0 of d to 1@1.1\n"
           "    send part 1 of d to 2@0.1\n");
}

static void a_restart_of_numbers_that_cannot_be_written_is_undone(void **state)
{
    replay("lane\n"
           "arrive a id=7 n=2\n"
           "    ask about a\n"
           "split a 1:0-1\n"
           "    journal 0: receipt of 7 for 0 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "sent a 0 stored\n"
           "    a: ok, moved\n"
           "    release a\n"
           "arrive b id=7 seq=2\n"
           "    ask about b\n"
           "split b 1:0\n"
           "    journal 1: receipt of 7 for 2 1@0.2\n"
           "journaled 1\n"
           "    send part 0 of b to 1@0.2\n"
           "sent b 0 refused\n"
           "    journal 2: restart of 7 1@0.2 as 1.0\n"
           "arrive c id=7 seq=3\n"
           "    ask about c\n"
           "split c 1:0\n"
           "    journal 3: receipt of 7 for 3 1@1.1\n"
           "unjournaled 2\n"
           "    c: KAFKA_STORAGE_ERROR\n"
           "    release c\n"
           "    b: REQUEST_TIMED_OUT\n"
           "    release b\n"
           "arrive d id=7 seq=2\n"
           "    cut d: 1 gets 1\n"
           "split d\n"
           "    send part 0 of d to 1@0.2\n"
           "sent d 0 refused\n"
           "    journal 4: restart of 7 1@0.2 as 2.0\n");
}

static void a_new_epoch_begins_at_0_and_ends_the_old_one(void **state)
{
    replay("lane\n"
           "arrive a id=7 n=2\n"
           "    ask about a\n"
           "arrive b id=7 seq=2\n"
           "    ask about b\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "arrive c id=7 epoch=1 seq=3\n"
           "    c: OUT_OF_ORDER_SEQUENCE_NUMBER\n"
           "    release c\n"
           "arrive d id=7 epoch=1\n"
           "    b: INVALID_PRODUCER_EPOCH\n"
           "    ask about d\n"
           "arrive e id=7 seq=3\n"
           "    e: INVALID_PRODUCER_EPOCH\n"
           "    release e\n"
           "split b 1:0\n"
           "    release b\n"
           "split d 1:0\n"
           "    journal 1: receipt of 7 for 0 1@1.0\n"
           "journaled 1\n"
           "    send part 0 of d to 1@1.0\n");
}

/* Homes may remember it for longer than the lane. */
static void
a_client_that_was_forgotten_sends_parts_in_an_epoch_of_their_own(void **state)
{
    replay("lane clients=1 detached\n"
           "arrive a id=7\n"
           "    ask about a\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "sent a 0 stored\n"
           "    a: ok, moved\n"
           "    release a\n"
           "arrive b id=8\n"
           "    ask about b\n"
           "stays b\n"
           "    write b\n"
           "stored b at=0\n"
           "    b: ok, at 0\n"
           "    release b\n"
           "arrive z id=7 seq=1\n"
           "    z: NOT_LEADER_OR_FOLLOWER\n"
           "    release z\n"
           "arrive c id=7 seq=1\n"
           "    ask about c\n"
           "split c 1:0\n"
           "    journal 1: receipt of 7 for 1 1@1.0\n"
           "journaled 1\n"
           "    send part 0 of c to 1@1.0\n");
}

static void silent_clients_are_forgotten(void **state)
{
    replay("lane expiration=1000\n"
           "arrive a id=7\n"
           "    ask about a\n"
           "stays a\n"
           "    write a\n"
           "stored a at=0\n"
           "    a: ok, at 0\n"
           "    release a\n"
           "after 999\n"
           "tick\n"
           "arrive b id=7\n"
           "    b: ok, at 0\n"
           "    release b\n"
           "after 1000\n"
           "tick\n"
           "arrive z id=7 seq=5\n"
           "    z: NOT_LEADER_OR_FOLLOWER\n"
           "    release z\n"
           "arrive c id=7 seq=5\n"
           "    ask about c\n");
}

static void a_deleted_home_counts_as_done(void **state)
{
    replay("lane\n"
           "arrive a id=7 n=2\n"
           "    ask about a\n"
           "split a x:0 1:1\n"
           "    journal 0: receipt of 7 for 0 x@0.0 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to x@0.0\n"
           "    send part 1 of a to 1@0.0\n"
           "sent a 0 deleted\n"
           "sent a 1 stored\n"
           "    a: ok, moved\n"
           "    release a\n");
}

static void who_leaves_is_not_answered_and_the_batch_goes_on(void **state)
{
    replay("lane\n"
           "arrive a id=7\n"
           "    ask about a\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 1@0.0\n"
           "leave a\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "arrive b id=7\n"
           "leave b\n"
           "    release b\n"
           "arrive c id=7\n"
           "sent a 0 stored\n"
           "    c: ok, moved\n"
           "    release c\n"
           "    release a\n");
}

/* The second restart has nothing but the note. */
static void the_journal_is_trimmed_below_a_note(void **state)
{
    replay("lane journal=150 note=1\n"
           "arrive a id=7 n=2\n"
           "    ask about a\n"
           "split a 1:0 2:1\n"
           "    journal 0: receipt of 7 for 0 1@0.0 2@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "    send part 1 of a to 2@0.0\n"
           "sent a 0 stored\n"
           "arrive b id=8\n"
           "    ask about b\n"
           "split b 1:0\n"
           "    journal 1: receipt of 8 for 0 1@0.0\n"
           "journaled 1\n"
           "    send part 0 of b to 1@0.0\n"
           "    journal 2: note 0 of 7\n"
           "journaled 2\n"
           "    journal 3: note 1, the last, of 8\n"
           "journaled 3\n"
           "    trim the journal to 2\n"
           "restart\n"
           "seeded\n"
           "arrive c id=7 n=2\n"
           "    cut c: 1 has 1 2 gets 1\n"
           "arrive d id=8\n"
           "    cut d: 1 gets 1\n"
           "arrive e id=7 seq=2 n=2\n"
           "    ask about e\n"
           "split c\n"
           "    send part 1 of c to 2@0.0\n"
           "split d\n"
           "    send part 0 of d to 1@0.0\n"
           "split e 1:0 2:1\n"
           "    journal 0: receipt of 7 for 2 1@0.1 2@0.1\n");
}

static void a_lane_is_full_when_it_holds_too_many_bytes(void **state)
{
    replay("lane full=200\n"
           "arrive a\n"
           "    ask about a\n"
           "arrive b\n"
           "    ask about b\n"
           "    the lane is full\n"
           "stays a\n"
           "    write a\n"
           "    the lane is full\n"
           "stored a at=0\n"
           "    a: ok, at 0\n"
           "    release a\n");
}

static void ids_of_lanes_and_missing_sequences_are_refused(void **state)
{
    replay("lane\n"
           "arrive a id=4398046511104\n"
           "    a: INVALID_RECORD\n"
           "    release a\n"
           "arrive b id=7 seq=-1\n"
           "    b: INVALID_RECORD\n"
           "    release b\n"
           "arrive c id=7 epoch=-1\n"
           "    c: INVALID_RECORD\n"
           "    release c\n");
}

static void a_lane_that_ends_answers_all(void **state)
{
    replay("lane\n"
           "arrive a id=7\n"
           "    ask about a\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 1@0.0\n"
           "arrive b id=7\n"
           "arrive c\n"
           "    ask about c\n"
           "leave c\n"
           "abandon\n"
           "    a: NOT_LEADER_OR_FOLLOWER\n"
           "    release a\n"
           "    b: NOT_LEADER_OR_FOLLOWER\n"
           "    release b\n"
           "    release c\n");
}

/* Its parts would come behind records that the client sent later. */
static void a_retry_that_is_being_cut_ends_with_its_epoch(void **state)
{
    replay("lane\n"
           "arrive a id=7 n=2\n"
           "    ask about a\n"
           "split a 0:0\n"
           "    journal 0: receipt of 7 for 0 0@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 0@0.0\n"
           "restart\n"
           "seeded\n"
           "arrive b id=7 n=2\n"
           "    cut b: 0 gets 1\n"
           "leave b\n"
           "arrive c id=7 epoch=1\n"
           "    ask about c\n"
           "stays c\n"
           "split b\n"
           "    release b\n"
           "    write c\n");
}

/* Such a home may stay busy for days. What was acknowledged early waits. */
static void nothing_waits_for_a_busy_home_when_nobody_waits_for_it(void **state)
{
    replay("lane\n"
           "arrive a id=7\n"
           "    ask about a\n"
           "arrive b\n"
           "    ask about b\n"
           "arrive c id=8 early\n"
           "    ask about c\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 1@0.0\n"
           "split b 1:0\n"
           "    send part 0 of b to 1\n"
           "split c 1:0\n"
           "    journal 1: receipt of 8 for 0 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "journaled 1\n"
           "    send part 0 of c to 1@0.0\n"
           "sent c 0 written\n"
           "    c: ok, moved\n"
           "sent a 0 busy\n"
           "sent b 0 busy\n"
           "sent c 0 busy\n"
           "leave a\n"
           "    release a\n"
           "leave b\n"
           "    release b\n"
           "arrive d id=7\n"
           "    cut d: 1 gets 1\n"
           "split d\n"
           "ready 1\n"
           "    send part 0 of c to 1@0.0\n"
           "    send part 0 of d to 1@0.0\n");
}

static void parts_in_a_queue_get_new_numbers_too(void **state)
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
           "arrive c id=7 seq=2\n"
           "    ask about c\n"
           "split b 1:0\n"
           "    journal 1: receipt of 7 for 1 1@0.1\n"
           "split c 1:0\n"
           "    journal 2: receipt of 7 for 2 1@0.2\n"
           "journaled 1\n"
           "    send part 0 of b to 1@0.1\n"
           "journaled 2\n"
           "    send part 0 of c to 1@0.2\n"
           "sent c 0 busy\n"
           "sent b 0 refused\n"
           "    journal 3: restart of 7 1@0.1 as 1.0\n"
           "ready 1\n"
           "journaled 3\n"
           "    send part 0 of b to 1@1.0\n"
           "    send part 0 of c to 1@1.1\n");
}

/* The lane had forgotten the client, so the retry was a new batch. */
static void of_two_receipts_for_a_batch_the_later_one_counts(void **state)
{
    replay("lane clients=1 detached\n"
           "arrive a id=7\n"
           "    ask about a\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "sent a 0 stored\n"
           "    a: ok, moved\n"
           "    release a\n"
           "arrive b id=8\n"
           "    ask about b\n"
           "stays b\n"
           "    write b\n"
           "stored b at=0\n"
           "    b: ok, at 0\n"
           "    release b\n"
           "arrive c id=7\n"
           "    ask about c\n"
           "split c 2:0\n"
           "    journal 1: receipt of 7 for 0 2@1.0\n"
           "journaled 1\n"
           "    send part 0 of c to 2@1.0\n"
           "restart\n"
           "seeded\n"
           "arrive d id=7\n"
           "    cut d: 2 gets 1\n");
}

static void
a_client_that_only_the_log_remembers_is_forgotten_in_time(void **state)
{
    replay("lane expiration=1000\n"
           "after 5000\n"
           "restart\n"
           "log id=7 seq=0 n=3 at=0 seen=1000\n"
           "log id=8 seq=0 n=3 at=3 seen=5500\n"
           "seeded\n"
           "arrive z id=7 seq=9\n"
           "    z: NOT_LEADER_OR_FOLLOWER\n"
           "    release z\n"
           "arrive a id=7 seq=9\n"
           "    ask about a\n"
           "arrive b id=8 seq=9\n"
           "    b: OUT_OF_ORDER_SEQUENCE_NUMBER\n"
           "    release b\n");
}

/* Epoch 0 of its parts is in use at a home, so epoch 1 was the next; whoever
 * comes after it is forgotten begins above both. */
static void
a_note_tells_that_homes_remember_a_client_in_a_new_epoch(void **state)
{
    replay("lane journal=100 clients=1 detached\n"
           "arrive a id=7\n"
           "    ask about a\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "sent a 0 stored\n"
           "    a: ok, moved\n"
           "    release a\n"
           "arrive b id=7 epoch=1\n"
           "    ask about b\n"
           "split b\n"
           "    journal 1: receipt of 7 for 0\n"
           "journaled 1\n"
           "    b: ok, moved\n"
           "    release b\n"
           "    journal 2: note 0, the last, of 7\n"
           "journaled 2\n"
           "    trim the journal to 2\n"
           "restart\n"
           "seeded\n"
           "arrive c id=8\n"
           "    ask about c\n"
           "arrive z id=7 epoch=1 seq=1\n"
           "    z: NOT_LEADER_OR_FOLLOWER\n"
           "    release z\n"
           "arrive d id=7 epoch=1 seq=1\n"
           "    ask about d\n"
           "split c\n"
           "    journal 0: receipt of 8 for 0\n"
           "split d 1:0\n"
           "    journal 1: receipt of 7 for 1 1@2.0\n");
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_batch_that_stays_is_written_as_it_is),
        cmocka_unit_test(a_receipt_is_on_disk_before_parts_are_sent),
        cmocka_unit_test(a_batch_of_which_nothing_is_left_has_a_receipt_alone),
        cmocka_unit_test(a_client_without_an_id_needs_no_receipt),
        cmocka_unit_test(
            plugins_may_answer_in_any_order_and_the_lane_keeps_its_own),
        cmocka_unit_test(a_slow_batch_does_not_hold_up_another_client),
        cmocka_unit_test(a_retry_is_answered_as_the_first_try_was),
        cmocka_unit_test(
            a_whole_batch_waits_for_earlier_receipts_and_their_parts_for_the_lane),
        cmocka_unit_test(a_receipt_waits_for_earlier_whole_batches),
        cmocka_unit_test(a_retry_that_can_never_be_cut_gets_a_final_error),
        cmocka_unit_test(a_rejected_batch_gives_its_place_back),
        cmocka_unit_test(
            a_whole_batch_that_cannot_be_written_gives_its_place_back),
        cmocka_unit_test(
            receipts_that_cannot_be_written_give_back_place_and_numbers),
        cmocka_unit_test(after_a_restart_the_receipt_answers_not_the_plugin),
        cmocka_unit_test(
            a_retry_that_cannot_be_cut_may_not_use_its_numbers_again),
        cmocka_unit_test(
            behind_a_part_that_the_lanes_log_lacks_nothing_new_is_taken),
        cmocka_unit_test(
            whole_batches_and_receipts_are_put_together_after_a_restart),
        cmocka_unit_test(a_gap_at_a_home_is_a_time_out_for_the_client),
        cmocka_unit_test(a_part_waits_for_an_earlier_one_that_is_on_its_way),
        cmocka_unit_test(
            a_home_that_forgot_the_client_gets_numbers_from_0_in_a_new_epoch),
        cmocka_unit_test(a_restart_of_numbers_that_cannot_be_written_is_undone),
        cmocka_unit_test(a_new_epoch_begins_at_0_and_ends_the_old_one),
        cmocka_unit_test(
            a_client_that_was_forgotten_sends_parts_in_an_epoch_of_their_own),
        cmocka_unit_test(silent_clients_are_forgotten),
        cmocka_unit_test(a_deleted_home_counts_as_done),
        cmocka_unit_test(who_leaves_is_not_answered_and_the_batch_goes_on),
        cmocka_unit_test(the_journal_is_trimmed_below_a_note),
        cmocka_unit_test(a_lane_is_full_when_it_holds_too_many_bytes),
        cmocka_unit_test(ids_of_lanes_and_missing_sequences_are_refused),
        cmocka_unit_test(a_lane_that_ends_answers_all),
        cmocka_unit_test(a_retry_that_is_being_cut_ends_with_its_epoch),
        cmocka_unit_test(
            nothing_waits_for_a_busy_home_when_nobody_waits_for_it),
        cmocka_unit_test(parts_in_a_queue_get_new_numbers_too),
        cmocka_unit_test(of_two_receipts_for_a_batch_the_later_one_counts),
        cmocka_unit_test(
            a_client_that_only_the_log_remembers_is_forgotten_in_time),
        cmocka_unit_test(
            a_note_tells_that_homes_remember_a_client_in_a_new_epoch),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
