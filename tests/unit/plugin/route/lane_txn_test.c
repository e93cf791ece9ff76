/* lane_txn_test.c - lanes and transactions, by transcript; lane_transcript.h
 * says how they read. */
#include "unit/plugin/route/lane_transcript.h"

static void
parts_have_the_clients_epoch_and_count_from_0_each_time(void **state)
{
    replay("lane\n"
           "arrive a id=7 epoch=4 txn=1 n=2\n"
           "    ask about a\n"
           "split a 1:0 x:1\n"
           "    journal 0: receipt of 7 for 0 txn=1 1@4.0 x@4.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@4.0\n"
           "    send part 1 of a to x@4.0\n"
           "sent a 0 stored\n"
           "sent a 1 stored\n"
           "    a: ok, moved\n"
           "    release a\n"
           "arrive b id=7 epoch=4 txn=1 seq=2\n"
           "    ask about b\n"
           "split b 1:0\n"
           "    journal 1: receipt of 7 for 2 txn=1 1@4.1\n"
           "journaled 1\n"
           "    send part 0 of b to 1@4.1\n"
           "sent b 0 stored\n"
           "    b: ok, moved\n"
           "    release b\n"
           "closed id=7 txn=1 epoch=4\n"
           "arrive c id=7 epoch=4 txn=2 seq=3\n"
           "    ask about c\n"
           "split c 1:0\n"
           "    journal 2: receipt of 7 for 3 txn=2 1@4.0\n"
           "closed id=7 txn=2 epoch=5\n"
           "    c: INVALID_PRODUCER_EPOCH\n"
           "    release c\n"
           "arrive d id=7 epoch=5 txn=3\n"
           "    ask about d\n"
           "split d 1:0\n"
           "    journal 3: receipt of 7 for 0 txn=3 1@5.0\n"
           "journaled 2\n"
           "journaled 3\n"
           "    send part 0 of d to 1@5.0\n");
}

static void a_retry_is_a_duplicate_only_inside_its_transaction(void **state)
{
    replay("lane\n"
           "arrive a id=7 txn=1\n"
           "    ask about a\n"
           "split a\n"
           "    journal 0: receipt of 7 for 0 txn=1\n"
           "journaled 0\n"
           "    a: ok, moved\n"
           "    release a\n"
           "arrive b id=7 txn=1 seq=1\n"
           "    ask about b\n"
           "stays b\n"
           "    write b\n"
           "stored b at=9\n"
           "    b: ok, at 9\n"
           "    release b\n"
           "arrive a id=7 txn=1\n"
           "    a: ok, moved\n"
           "    release a\n"
           "closed id=7 txn=1\n"
           "arrive a id=7 txn=2 late\n"
           "    a: OUT_OF_ORDER_SEQUENCE_NUMBER\n"
           "    release a\n"
           "arrive b id=7 txn=2 seq=1 late\n"
           "    b: OUT_OF_ORDER_SEQUENCE_NUMBER\n"
           "    release b\n"
           "arrive c id=7 txn=2 seq=2\n"
           "    ask about c\n");
}

static void
a_half_sent_batch_does_not_hold_up_the_next_transaction(void **state)
{
    replay("lane\n"
           "arrive a id=7 txn=1 n=4\n"
           "    ask about a\n"
           "split a 0:0 1:1 2:2 3:3\n"
           "    journal 0: receipt of 7 for 0 txn=1 0@0.0 1@0.0 2@0.0 3@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 0@0.0\n"
           "    send part 1 of a to 1@0.0\n"
           "    send part 2 of a to 2@0.0\n"
           "    send part 3 of a to 3@0.0\n"
           "sent a 1 busy\n"
           "closed id=7 txn=1\n"
           "    a: INVALID_TXN_STATE\n"
           "ready 1\n"
           "arrive b id=7 txn=2 seq=4\n"
           "    ask about b\n"
           "stays b\n"
           "    write b\n"
           "stored b at=1\n"
           "    b: ok, at 1\n"
           "    release b\n"
           "sent a 0 ended\n"
           "sent a 2 busy\n"
           "sent a 3 stored\n"
           "    release a\n"
           "ready 2\n");
}

static void a_gate_closes_while_the_plugin_has_a_batch(void **state)
{
    replay("lane\n"
           "arrive a id=7 txn=1\n"
           "    ask about a\n"
           "arrive b id=7 txn=1 seq=1\n"
           "    ask about b\n"
           "stays b\n"
           "closed id=7 txn=1\n"
           "    b: INVALID_TXN_STATE\n"
           "    release b\n"
           "    a: INVALID_TXN_STATE\n"
           "arrive c id=7 txn=2\n"
           "    ask about c\n"
           "split a 1:0\n"
           "    release a\n"
           "split c 1:0\n"
           "    journal 0: receipt of 7 for 0 txn=2 1@0.0\n");
}

static void a_gate_closes_while_a_retry_is_cut(void **state)
{
    replay("lane\n"
           "arrive a id=7 txn=1\n"
           "    ask about a\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 txn=1 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "restart id=7 txn=1\n"
           "seeded\n"
           "arrive a id=7 txn=1\n"
           "    cut a: 1 gets 1\n"
           "closed id=7 txn=1\n"
           "    a: INVALID_TXN_STATE\n"
           "split a\n"
           "    release a\n"
           "arrive b id=7 txn=2 seq=1\n"
           "    ask about b\n"
           "stays b\n"
           "    write b\n");
}

static void a_gate_closes_while_a_whole_batch_is_written(void **state)
{
    replay("lane\n"
           "arrive a id=7 txn=1\n"
           "    ask about a\n"
           "stays a\n"
           "    write a\n"
           "arrive b id=8 txn=1\n"
           "    ask about b\n"
           "stays b\n"
           "    write b\n"
           "closed id=7 txn=1\n"
           "    a: INVALID_TXN_STATE\n"
           "closed id=8 txn=1 epoch=1\n"
           "    b: INVALID_PRODUCER_EPOCH\n"
           "arrive c id=7 txn=2 seq=1\n"
           "    ask about c\n"
           "split c 1:0\n"
           "    journal 0: receipt of 7 for 1 txn=2 1@0.0\n"
           "stored a at=0\n"
           "    release a\n"
           "failed b\n"
           "    release b\n");
}

static void a_dropped_receipt_may_fail_to_be_written(void **state)
{
    replay("lane\n"
           "arrive a id=7 txn=1\n"
           "    ask about a\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 txn=1 1@0.0\n"
           "closed id=7 txn=1\n"
           "    a: INVALID_TXN_STATE\n"
           "    release a\n"
           "arrive b id=7 txn=2 seq=1\n"
           "    ask about b\n"
           "split b 1:0\n"
           "    journal 1: receipt of 7 for 1 txn=2 1@0.0\n"
           "unjournaled 0\n"
           "    b: KAFKA_STORAGE_ERROR\n"
           "    release b\n"
           "arrive b id=7 txn=2 seq=1\n"
           "    ask about b\n"
           "split b 1:0\n"
           "    journal 2: receipt of 7 for 1 txn=2 1@0.0\n");
}

static void a_request_waits_for_the_gate_when_a_home_knows_the_end(void **state)
{
    replay("lane\n"
           "arrive a id=7 txn=1\n"
           "    ask about a\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 txn=1 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "sent a 0 ended\n"
           "closed id=7 txn=1 epoch=1\n"
           "    a: INVALID_PRODUCER_EPOCH\n"
           "    release a\n");
}

static void a_home_that_lost_its_numbers_fails_the_batch(void **state)
{
    replay("lane\n"
           "arrive a id=7 txn=1\n"
           "    ask about a\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 txn=1 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "sent a 0 stored\n"
           "    a: ok, moved\n"
           "    release a\n"
           "arrive b id=7 txn=1 seq=1\n"
           "    ask about b\n"
           "split b 1:0\n"
           "    journal 1: receipt of 7 for 1 txn=1 1@0.1\n"
           "journaled 1\n"
           "    send part 0 of b to 1@0.1\n"
           "sent b 0 refused\n"
           "    send part 0 of b to 1@0.1\n"
           "sent b 0 refused\n"
           "    b: POLICY_VIOLATION\n"
           "    release b\n"
           "closed id=7 txn=1\n"
           "arrive c id=7 txn=2 seq=2\n"
           "    ask about c\n"
           "split c x:0\n"
           "    journal 2: receipt of 7 for 2 txn=2 x@0.0\n"
           "journaled 2\n"
           "    send part 0 of c to x@0.0\n"
           "sent c 0 lost\n"
           "    c: POLICY_VIOLATION\n"
           "    release c\n");
}

static void a_client_is_not_forgotten_while_its_gate_is_open(void **state)
{
    replay("lane clients=1 expiration=10\n"
           "arrive a id=7 txn=1\n"
           "    ask about a\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 txn=1 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "sent a 0 stored\n"
           "    a: ok, moved\n"
           "    release a\n"
           "arrive o id=8\n"
           "    ask about o\n"
           "after 100\n"
           "tick\n"
           "arrive a id=7 txn=1\n"
           "    a: ok, moved\n"
           "    release a\n"
           "restart id=7 txn=1\n"
           "after 100\n"
           "seeded\n"
           "arrive b id=7 txn=1 seq=1\n"
           "    ask about b\n"
           "    probe 1 for 7\n"
           "probed 1 id=7 last=0\n"
           "split b 1:0\n"
           "    journal 0: receipt of 7 for 1 txn=1 1@0.1\n"
           "closed id=7 txn=1\n"
           "    b: INVALID_TXN_STATE\n"
           "    release b\n"
           "after 100\n"
           "tick\n"
           "arrive c id=7 txn=2 seq=2\n"
           "    c: NOT_LEADER_OR_FOLLOWER\n"
           "    release c\n");
}

static void a_new_leader_drops_receipts_without_an_open_gate(void **state)
{
    replay("lane\n"
           "arrive a id=7 txn=1\n"
           "    ask about a\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 txn=1 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "restart id=7 txn=2\n"
           "seeded\n"
           "arrive a id=7 txn=2\n"
           "    a: OUT_OF_ORDER_SEQUENCE_NUMBER\n"
           "    release a\n"
           "arrive b id=7 txn=2 seq=1\n"
           "    ask about b\n"
           "split b 1:0\n"
           "    journal 0: receipt of 7 for 1 txn=2 1@0.0\n");
}

static void a_new_leader_knows_whole_batches_only_of_an_open_gate(void **state)
{
    replay("lane\n"
           "restart id=7 txn=3\n"
           "log id=7 seq=5 at=20 open=20\n"
           "log id=8 seq=5 at=21 open=21\n"
           "seeded\n"
           "arrive a id=7 txn=3 seq=5\n"
           "    a: ok, at 20\n"
           "    release a\n"
           "arrive b id=8 txn=4 seq=5\n"
           "    b: OUT_OF_ORDER_SEQUENCE_NUMBER\n"
           "    release b\n"
           "arrive b id=8 txn=4 seq=6\n"
           "    ask about b\n");
}

static void a_new_leader_knows_no_batch_before_a_marker(void **state)
{
    replay("lane\n"
           "restart id=7 txn=3\n"
           "log id=7 seq=5 at=20 open=22\n"
           "log id=8 seq=5 at=21\n"
           "seeded\n"
           "arrive a id=7 txn=3 seq=5\n"
           "    a: OUT_OF_ORDER_SEQUENCE_NUMBER\n"
           "    release a\n"
           "arrive b id=8 txn=4 seq=5\n"
           "    b: OUT_OF_ORDER_SEQUENCE_NUMBER\n"
           "    release b\n");
}

static void with_kip_890_an_unknown_client_begins_with_0(void **state)
{
    replay("lane\n"
           "arrive b id=7 txn=1 seq=1 kip890\n"
           "    b: OUT_OF_ORDER_SEQUENCE_NUMBER\n"
           "    release b\n"
           "arrive b id=7 txn=1 seq=1 kip890\n"
           "    b: OUT_OF_ORDER_SEQUENCE_NUMBER\n"
           "    release b\n"
           "arrive a id=7 txn=1 kip890\n"
           "    ask about a\n");
}

static void a_new_leader_presumes_no_part_of_a_transaction(void **state)
{
    replay("lane\n"
           "arrive a id=7 txn=1\n"
           "    ask about a\n"
           "split a 1:0\n"
           "    journal 0: receipt of 7 for 0 txn=1 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "restart id=7 txn=1\n"
           "seeded\n"
           "arrive b id=7 txn=1 seq=1\n"
           "    ask about b\n"
           "    probe 1 for 7\n"
           "stays b\n"
           "probed 1 id=7 unknown since=5000\n"
           "    b: OUT_OF_ORDER_SEQUENCE_NUMBER\n"
           "    release b\n"
           "arrive a id=7 txn=1\n"
           "    cut a: 1 gets 1\n"
           "hopeless a\n"
           "    a: INVALID_RECORD\n"
           "    release a\n"
           "closed id=7 txn=1\n"
           "arrive b id=7 txn=2 seq=1\n"
           "    ask about b\n"
           "stays b\n"
           "    write b\n");
}

static void
a_trimmed_journal_keeps_the_numbers_of_an_open_transaction(void **state)
{
    replay("lane journal=1\n"
           "arrive a id=7 txn=1 n=3\n"
           "    ask about a\n"
           "split a 1:0-2\n"
           "    journal 0: receipt of 7 for 0 txn=1 1@0.0\n"
           "journaled 0\n"
           "    send part 0 of a to 1@0.0\n"
           "    journal 1: note 0, the last, of 7\n"
           "journaled 1\n"
           "    trim the journal to 1\n"
           "restart id=7 txn=1\n"
           "seeded\n"
           "arrive b id=7 txn=1 seq=3\n"
           "    ask about b\n"
           "    probe 1 for 7\n"
           "probed 1 id=7 last=2\n"
           "split b 1:0\n"
           "    journal 0: receipt of 7 for 3 txn=1 1@0.3\n"
           "restart id=7 txn=2\n"
           "seeded\n"
           "arrive c id=7 txn=2 seq=3\n"
           "    ask about c\n"
           "split c 1:0\n"
           "    journal 0: receipt of 7 for 3 txn=2 1@0.0\n");
}

static void
a_batch_without_a_serial_is_refused_during_a_transaction(void **state)
{
    replay("lane\n"
           "arrive a id=7 txn=1\n"
           "    ask about a\n"
           "arrive b id=7 seq=1\n"
           "    b: INVALID_TXN_STATE\n"
           "    release b\n");
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(
            parts_have_the_clients_epoch_and_count_from_0_each_time),
        cmocka_unit_test(a_retry_is_a_duplicate_only_inside_its_transaction),
        cmocka_unit_test(
            a_half_sent_batch_does_not_hold_up_the_next_transaction),
        cmocka_unit_test(a_gate_closes_while_the_plugin_has_a_batch),
        cmocka_unit_test(a_gate_closes_while_a_retry_is_cut),
        cmocka_unit_test(a_gate_closes_while_a_whole_batch_is_written),
        cmocka_unit_test(a_dropped_receipt_may_fail_to_be_written),
        cmocka_unit_test(
            a_request_waits_for_the_gate_when_a_home_knows_the_end),
        cmocka_unit_test(a_home_that_lost_its_numbers_fails_the_batch),
        cmocka_unit_test(a_client_is_not_forgotten_while_its_gate_is_open),
        cmocka_unit_test(a_new_leader_drops_receipts_without_an_open_gate),
        cmocka_unit_test(a_new_leader_knows_whole_batches_only_of_an_open_gate),
        cmocka_unit_test(a_new_leader_knows_no_batch_before_a_marker),
        cmocka_unit_test(with_kip_890_an_unknown_client_begins_with_0),
        cmocka_unit_test(a_new_leader_presumes_no_part_of_a_transaction),
        cmocka_unit_test(
            a_trimmed_journal_keeps_the_numbers_of_an_open_transaction),
        cmocka_unit_test(
            a_batch_without_a_serial_is_refused_during_a_transaction),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
