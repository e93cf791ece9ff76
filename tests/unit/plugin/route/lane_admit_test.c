/* lane_admit_test.c - which clients a lane lets in, which batches it begins,
 * and which clients it forgets. lane_transcript.h says how the tests read. */
#include "unit/plugin/route/lane_transcript.h"

static void a_batch_with_a_home_that_is_down_is_not_begun(void **state)
{
    replay("lane\n"
           "down 2\n"
           "arrive a id=7 n=2\n"
           "    ask about a\n"
           "arrive b id=7 seq=2\n"
           "    ask about b\n"
           "split b 1:0\n"
           "split a 1:0 2:1\n"
           "    b: OUT_OF_ORDER_SEQUENCE_NUMBER\n"
           "    release b\n"
           "    a: NOT_ENOUGH_REPLICAS\n"
           "    release a\n"
           "up 2\n"
           "arrive a id=7 n=2\n"
           "    ask about a\n"
           "split a 1:0 2:1\n"
           "    journal 0: receipt of 7 for 0 1@0.0 2@0.0\n");
}

static void the_same_holds_without_a_producer_id(void **state)
{
    replay("lane\n"
           "down 2\n"
           "arrive a n=2\n"
           "    ask about a\n"
           "split a 1:0 2:1\n"
           "    a: NOT_ENOUGH_REPLICAS\n"
           "    release a\n"
           "arrive b\n"
           "    ask about b\n"
           "split b 1:0\n"
           "    send part 0 of b to 1\n");
}

static void no_batch_is_begun_behind_one_whose_home_went_down(void **state)
{
    replay("lane\n"
           "arrive a id=7\n"
           "    ask about a\n"
           "split a 2:0\n"
           "    journal 0: receipt of 7 for 0 2@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 2@0.0\n"
           "down 2\n"
           "sent a 0 busy\n"
           "arrive b id=7 seq=1\n"
           "    ask about b\n"
           "stays b\n"
           "    b: NOT_ENOUGH_REPLICAS\n"
           "    release b\n"
           "arrive o id=8\n"
           "    ask about o\n"
           "stays o\n"
           "    write o\n");
}

#define BEGUN_BATCH_AT_A_BUSY_HOME                                             \
    "lane\n"                                                                   \
    "arrive a id=7\n"                                                          \
    "    ask about a\n"                                                        \
    "split a 2:0\n"                                                            \
    "    journal 0: receipt of 7 for 0 2@0.0\n"                                \
    "journaled 0\n"                                                            \
    "    send part 0 of a to 2@0.0\n"                                          \
    "sent a 0 busy\n"                                                          \
    "leave a\n"                                                                \
    "    release a\n"

static void a_retry_does_not_wait_for_a_home_that_is_down(void **state)
{
    replay(BEGUN_BATCH_AT_A_BUSY_HOME "down 2\n"
                                      "arrive b id=7\n"
                                      "    cut b: 2 gets 1\n"
                                      "    b: REQUEST_TIMED_OUT\n"
                                      "split b\n"
                                      "    release b\n");
}

static void a_retry_stops_waiting_when_its_home_goes_down(void **state)
{
    replay(BEGUN_BATCH_AT_A_BUSY_HOME "arrive b id=7\n"
                                      "    cut b: 2 gets 1\n"
                                      "split b\n"
                                      "ready 2\n"
                                      "    send part 0 of b to 2@0.0\n"
                                      "down 2\n"
                                      "sent b 0 busy\n"
                                      "    b: REQUEST_TIMED_OUT\n"
                                      "    release b\n");
}

static void a_stored_batch_succeeds_before_a_blocked_one(void **state)
{
    replay("lane\n"
           "arrive a id=7\n"
           "    ask about a\n"
           "stays a\n"
           "    write a\n"
           "leave a\n"
           "stored a at=0\n"
           "    release a\n"
           "arrive b id=7 seq=1\n"
           "    ask about b\n"
           "split b 2:0\n"
           "    journal 0: receipt of 7 for 1 2@0.0\n"
           "down 2\n"
           "arrive a id=7\n"
           "    a: ok, at 0\n"
           "    release a\n");
}

static void a_stored_part_does_not_need_its_home(void **state)
{
    replay("lane\n"
           "arrive a id=7 n=2\n"
           "    ask about a\n"
           "split a 1:0 2:1\n"
           "    journal 0: receipt of 7 for 0 1@0.0 2@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "    send part 1 of a to 2@0.0\n"
           "sent a 1 stored\n"
           "down 2\n"
           "arrive b id=7 seq=2\n"
           "    ask about b\n"
           "stays b\n"
           "    write b\n");
}

static void an_old_client_cannot_skip_a_batch_that_it_will_repeat(void **state)
{
    replay("lane\n"
           "arrive a id=7 old\n"
           "    ask about a\n"
           "deferred a\n"
           "    a: NOT_ENOUGH_REPLICAS\n"
           "    release a\n"
           "arrive b id=7 seq=1 old\n"
           "    b: OUT_OF_ORDER_SEQUENCE_NUMBER\n"
           "    release b\n");
}

static void a_recent_client_stays_beyond_the_limit(void **state)
{
    replay("lane clients=1 expiration=9000000\n"
           "arrive a id=7 seq=0\n"
           "    ask about a\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "sent a 0 stored\n"
           "    a: ok, moved\n"
           "    release a\n"
           "after 900000\n"
           "arrive b id=8\n"
           "    ask about b\n"
           "restart\n"
           "seeded\n"
           "arrive a id=7\n"
           "    cut a: 1 gets 1\n");
}

static void an_older_client_goes_beyond_the_limit(void **state)
{
    replay("lane clients=1 expiration=9000000\n"
           "arrive a id=7 seq=0\n"
           "    ask about a\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "sent a 0 stored\n"
           "    a: ok, moved\n"
           "    release a\n"
           "after 960000\n"
           "arrive b id=8\n"
           "    ask about b\n"
           "arrive c id=7 seq=1\n"
           "    c: NOT_LEADER_OR_FOLLOWER\n"
           "    release c\n");
}

static void a_refused_request_makes_its_client_the_newest(void **state)
{
    replay("lane clients=2 expiration=9000000\n"
           "arrive a id=7 seq=0\n"
           "    ask about a\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "sent a 0 stored\n"
           "    a: ok, moved\n"
           "    release a\n"
           "arrive b id=8 seq=0\n"
           "    ask about b\n"
           "split b 1:0\n"
           "    journal 1: receipt of 8 for 0 1@0.0\n"
           "journaled 1\n"
           "    send part 0 of b to 1@0.0\n"
           "sent b 0 stored\n"
           "    b: ok, moved\n"
           "    release b\n"
           "after 960000\n"
           "arrive z id=7 seq=9\n"
           "    z: OUT_OF_ORDER_SEQUENCE_NUMBER\n"
           "    release z\n"
           "arrive c id=9\n"
           "    ask about c\n"
           "arrive d id=8 seq=1\n"
           "    d: NOT_LEADER_OR_FOLLOWER\n"
           "    release d\n");
}

static void new_clients_wait_for_memory_and_known_ones_go_on(void **state)
{
    replay("lane\n"
           "arrive a id=7 seq=0\n"
           "    ask about a\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "sent a 0 stored\n"
           "    a: ok, moved\n"
           "    release a\n"
           "memory 75\n"
           "arrive b id=8\n"
           "    b: NOT_LEADER_OR_FOLLOWER\n"
           "    release b\n"
           "arrive c id=7 seq=1\n"
           "    ask about c\n"
           "split c 2:0\n"
           "    journal 1: receipt of 7 for 1 2@0.0\n"
           "journaled 1\n"
           "    send part 0 of c to 2@0.0\n"
           "sent c 0 stored\n"
           "    c: ok, moved\n"
           "    release c\n"
           "arrive p\n"
           "    ask about p\n"
           "memory 74\n"
           "arrive b id=8\n"
           "    ask about b\n");
}

static void at_the_limit_a_client_keeps_to_its_homes(void **state)
{
    replay("lane\n"
           "arrive a id=7 seq=0\n"
           "    ask about a\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "sent a 0 stored\n"
           "    a: ok, moved\n"
           "    release a\n"
           "memory 100\n"
           "arrive b id=7 seq=1\n"
           "    ask about b\n"
           "split b 2:0\n"
           "    b: NOT_LEADER_OR_FOLLOWER\n"
           "    release b\n"
           "arrive b id=7 seq=1\n"
           "    ask about b\n"
           "split b 1:0\n"
           "    journal 1: receipt of 7 for 1 1@0.1\n"
           "journaled 1\n"
           "    send part 0 of b to 1@0.1\n"
           "sent b 0 stored\n"
           "    b: ok, moved\n"
           "    release b\n"
           "arrive c id=7 epoch=1\n"
           "    ask about c\n"
           "split c 1:0\n"
           "    journal 2: receipt of 7 for 0 1@1.0\n");
}

static void a_small_lane_waits_last_for_memory(void **state)
{
    replay("lane free=3\n"
           "memory 100\n"
           "arrive a id=7 seq=0\n"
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
           "arrive c id=9\n"
           "    c: NOT_LEADER_OR_FOLLOWER\n"
           "    release c\n");
    replay("lane free=3\n"
           "memory 150\n"
           "arrive a id=7\n"
           "    a: NOT_LEADER_OR_FOLLOWER\n"
           "    release a\n");
}

static void a_topic_without_plugins_never_waits_for_memory(void **state)
{
    replay("lane detached\n"
           "memory 100\n"
           "arrive a id=7\n"
           "    ask about a\n");
}

static void
a_new_leader_knows_the_batches_that_a_receipt_calls_stored(void **state)
{
    replay("lane runs\n"
           "arrive a id=7 seq=0\n"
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
           "split b 2:0\n"
           "    journal 1: receipt of 7 for 1 2@0.0\n"
           "journaled 1\n"
           "    send part 0 of b to 2@0.0\n"
           "sent b 0 stored\n"
           "    b: ok, moved\n"
           "    release b\n"
           "restart\n"
           "seeded\n"
           "arrive a id=7\n"
           "    a: ok, moved\n"
           "    release a\n"
           "arrive b id=7 seq=1\n"
           "    cut b: 2 gets 1\n");
}

static void a_large_lane_sheds_old_clients_when_memory_is_short(void **state)
{
    struct producer_memory memory = {.budget.limit_bytes = 1 << 20};
    struct lane_options options = LANE_OPTIONS;
    struct producer_entry entry = {.txn_first_offset = -1, .count = 1};
    const int64_t later_ms = INT64_C(2) * PRODUCER_RECENT_MS;
    struct lane_effects effects = {0};
    struct lane *lane;
    uint64_t all_bytes;

    options.memory = &memory;
    lane = lane_open(&options);
    for (; entry.producer_id < 600; entry.producer_id++) {
        lane_seed_log(lane, &entry);
    }
    all_bytes = producer_memory_used(&memory);
    lane_seeded(lane, PRODUCER_RECENT_MS);
    assert_int_equal(producer_memory_used(&memory), all_bytes);
    lane_tick(lane, later_ms, &effects);
    assert_in_range(producer_memory_used(&memory), 500 << 10, 512 << 10);
    memory.budget.limit_bytes = 1;
    lane_tick(lane, later_ms, &effects);
    assert_false(lane_is_large(lane));
    lane_close(lane);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_batch_with_a_home_that_is_down_is_not_begun),
        cmocka_unit_test(the_same_holds_without_a_producer_id),
        cmocka_unit_test(no_batch_is_begun_behind_one_whose_home_went_down),
        cmocka_unit_test(a_retry_does_not_wait_for_a_home_that_is_down),
        cmocka_unit_test(a_retry_stops_waiting_when_its_home_goes_down),
        cmocka_unit_test(a_stored_batch_succeeds_before_a_blocked_one),
        cmocka_unit_test(a_stored_part_does_not_need_its_home),
        cmocka_unit_test(an_old_client_cannot_skip_a_batch_that_it_will_repeat),
        cmocka_unit_test(a_recent_client_stays_beyond_the_limit),
        cmocka_unit_test(an_older_client_goes_beyond_the_limit),
        cmocka_unit_test(a_refused_request_makes_its_client_the_newest),
        cmocka_unit_test(new_clients_wait_for_memory_and_known_ones_go_on),
        cmocka_unit_test(at_the_limit_a_client_keeps_to_its_homes),
        cmocka_unit_test(a_small_lane_waits_last_for_memory),
        cmocka_unit_test(a_topic_without_plugins_never_waits_for_memory),
        cmocka_unit_test(
            a_new_leader_knows_the_batches_that_a_receipt_calls_stored),
        cmocka_unit_test(a_large_lane_sheds_old_clients_when_memory_is_short),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
