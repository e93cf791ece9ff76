/* answer_order_core_test.c - no final error follows a retriable one. */
#include "lib/fixture.h"
#include "plugin/route/answer_order_core.h"

#define TIMED_OUT    ERR_REQUEST_TIMED_OUT
#define NOT_LEADER   ERR_NOT_LEADER_OR_FOLLOWER
#define OUT_OF_ORDER ERR_OUT_OF_ORDER_SEQUENCE_NUMBER
#define REJECTED     ERR_INVALID_RECORD

static struct answer_order order;

static int teardown(void **state)
{
    (void)state;
    answer_order_fini(&order);
    return 0;
}

/* The answer to producer 0 in epoch 0. */
static enum err answer_at(int32_t partition, int32_t sequence, enum err err)
{
    struct answer_order_batch batch = {.partition = partition,
                                       .base_sequence = sequence};

    return answer_order_apply(&order, &batch, err);
}

static enum err answer(int32_t sequence, enum err err)
{
    return answer_at(0, sequence, err);
}

static void later_batches_get_the_retriable_error(void **state)
{
    (void)state;
    assert_int_equal(answer(0, TIMED_OUT), TIMED_OUT);
    assert_int_equal(answer(3, REJECTED), TIMED_OUT);
    assert_int_equal(answer(5, NOT_LEADER), NOT_LEADER);
    assert_int_equal(answer(6, OUT_OF_ORDER), NOT_LEADER);
    assert_int_equal(answer(7, ERR_CORRUPT_MESSAGE), NOT_LEADER);
}

static void a_success_ends_the_replacing(void **state)
{
    (void)state;
    assert_int_equal(answer(0, TIMED_OUT), TIMED_OUT);
    assert_int_equal(answer(3, ERR_NONE), ERR_NONE);
    assert_true(answer_order_is_empty(&order));
    assert_int_equal(answer(5, REJECTED), REJECTED);
    assert_int_equal(answer(6, OUT_OF_ORDER), OUT_OF_ORDER);
}

static void the_success_of_a_retry_leaves_later_batches_open(void **state)
{
    (void)state;
    assert_int_equal(answer(0, TIMED_OUT), TIMED_OUT);
    assert_int_equal(answer(3, TIMED_OUT), TIMED_OUT);
    assert_int_equal(answer(0, NOT_LEADER), NOT_LEADER);
    assert_int_equal(answer(0, ERR_NONE), ERR_NONE);
    assert_int_equal(answer(5, REJECTED), NOT_LEADER);
    assert_int_equal(answer(3, ERR_NONE), ERR_NONE);
    assert_int_equal(answer(5, ERR_NONE), ERR_NONE);
    assert_true(answer_order_is_empty(&order));
}

static enum err answer_of_lane(int32_t sequence, enum err err)
{
    struct answer_order_batch batch = {.base_sequence = sequence,
                                       .may_overtake = true};

    return answer_order_apply(&order, &batch, err);
}

static void a_success_of_a_lane_does_not_follow_a_retriable_error(void **state)
{
    (void)state;
    assert_int_equal(answer_of_lane(0, TIMED_OUT), TIMED_OUT);
    assert_int_equal(answer_of_lane(3, ERR_NONE), TIMED_OUT);
    assert_int_equal(answer_of_lane(0, ERR_NONE), ERR_NONE);
    assert_int_equal(answer_of_lane(3, ERR_NONE), ERR_NONE);
    assert_true(answer_order_is_empty(&order));
}

/* After that success, OUT_OF_ORDER_SEQUENCE_NUMBER would end the producer. */
static void librdkafka_hears_a_success_behind_a_failed_batch(void **state)
{
    (void)state;
    order.is_librdkafka = true;
    assert_int_equal(answer_of_lane(0, REJECTED), REJECTED);
    assert_int_equal(answer_of_lane(3, ERR_NONE), ERR_NONE);
    assert_int_equal(answer_of_lane(5, OUT_OF_ORDER), NOT_LEADER);
    assert_int_equal(answer_of_lane(6, ERR_NONE), NOT_LEADER);
}

static void a_retry_gets_its_true_error(void **state)
{
    (void)state;
    assert_int_equal(answer(0, TIMED_OUT), TIMED_OUT);
    assert_int_equal(answer(3, OUT_OF_ORDER), TIMED_OUT);
    assert_int_equal(answer(5, OUT_OF_ORDER), TIMED_OUT);
    assert_int_equal(answer(3, OUT_OF_ORDER), OUT_OF_ORDER);
    assert_int_equal(answer(5, OUT_OF_ORDER), OUT_OF_ORDER);

    assert_int_equal(answer(9, TIMED_OUT), TIMED_OUT);
    assert_int_equal(answer(9, REJECTED), REJECTED);
}

static void a_client_that_never_retries_gets_the_true_error(void **state)
{
    (void)state;
    assert_int_equal(answer(0, TIMED_OUT), TIMED_OUT);
    for (int32_t i = 1; i <= ANSWER_ORDER_REPLACED_MAX; i++) {
        assert_int_equal(answer(i, OUT_OF_ORDER), TIMED_OUT);
    }
    assert_int_equal(answer(100, OUT_OF_ORDER), OUT_OF_ORDER);
}

static void other_producers_and_partitions_keep_their_errors(void **state)
{
    const struct answer_order_batch others[] = {
        {.base_sequence = 1, .topic = {{1}}},
        {.base_sequence = 1, .partition = 1},
        {.base_sequence = 1, .producer_id = 1},
        {.base_sequence = 1, .producer_id = -1},
        {.base_sequence = 1, .epoch = 1},
    };

    (void)state;
    assert_int_equal(answer(0, TIMED_OUT), TIMED_OUT);
    for (size_t i = 0; i < ARRAY_COUNT(others); i++) {
        assert_int_equal(answer_order_apply(&order, &others[i], REJECTED),
                         REJECTED);
    }
}

static void sequences_wrap_around(void **state)
{
    (void)state;
    assert_int_equal(answer(INT32_MAX - 1, TIMED_OUT), TIMED_OUT);
    assert_int_equal(answer(2, REJECTED), TIMED_OUT);
    assert_int_equal(answer(INT32_MAX - 1, REJECTED), REJECTED);
}

static void librdkafka_retries_the_batches_behind_a_rejection(void **state)
{
    (void)state;
    order.is_librdkafka = true;
    assert_int_equal(answer(0, REJECTED), REJECTED);
    assert_int_equal(answer(3, OUT_OF_ORDER), NOT_LEADER);
    assert_int_equal(answer(5, OUT_OF_ORDER), NOT_LEADER);
    assert_int_equal(answer(3, OUT_OF_ORDER), OUT_OF_ORDER);
}

static void librdkafka_retries_a_batch_that_has_passed_another(void **state)
{
    const struct answer_order_batch in_txn = {.partition = 1,
                                              .is_transactional = true};

    (void)state;
    order.is_librdkafka = true;
    assert_int_equal(answer(3, OUT_OF_ORDER), NOT_LEADER);
    assert_int_equal(answer(0, ERR_NONE), ERR_NONE);
    assert_int_equal(answer(3, ERR_NONE), ERR_NONE);
    assert_true(answer_order_is_empty(&order));

    assert_int_equal(answer(9, OUT_OF_ORDER), NOT_LEADER);
    assert_int_equal(answer(9, OUT_OF_ORDER), OUT_OF_ORDER);
    assert_int_equal(answer_order_apply(&order, &in_txn, OUT_OF_ORDER),
                     OUT_OF_ORDER);
}

static void librdkafka_hears_of_gaps_in_many_partitions(void **state)
{
    int32_t heard = 0;

    (void)state;
    order.is_librdkafka = true;
    for (int32_t i = 0; i < 3 * ANSWER_ORDER_ENTRIES; i++) {
        heard += answer_at(i, 3, OUT_OF_ORDER) == OUT_OF_ORDER;
    }
    assert_true(heard > 0);
}

static void only_the_oldest_errors_are_forgotten(void **state)
{
    (void)state;
    for (int32_t i = 0; i <= 2 * ANSWER_ORDER_ENTRIES; i++) {
        assert_int_equal(answer_at(i, 0, TIMED_OUT), TIMED_OUT);
    }
    assert_int_equal(answer_at(0, 1, REJECTED), REJECTED);
    assert_int_equal(answer_at(ANSWER_ORDER_ENTRIES, 1, REJECTED), TIMED_OUT);
}

#define TEST(name) cmocka_unit_test_teardown(name, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(later_batches_get_the_retriable_error),
        TEST(a_success_ends_the_replacing),
        TEST(the_success_of_a_retry_leaves_later_batches_open),
        TEST(a_success_of_a_lane_does_not_follow_a_retriable_error),
        TEST(librdkafka_hears_a_success_behind_a_failed_batch),
        TEST(a_retry_gets_its_true_error),
        TEST(a_client_that_never_retries_gets_the_true_error),
        TEST(other_producers_and_partitions_keep_their_errors),
        TEST(sequences_wrap_around),
        TEST(librdkafka_retries_the_batches_behind_a_rejection),
        TEST(librdkafka_retries_a_batch_that_has_passed_another),
        TEST(librdkafka_hears_of_gaps_in_many_partitions),
        TEST(only_the_oldest_errors_are_forgotten),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
