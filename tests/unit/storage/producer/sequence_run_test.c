/* sequence_run_test.c - runs of sequences, and those that producers keep. */
#include "storage/producer/sequence_run.h"

#include "base/mem.h"
#include "lib/fixture.h"
#include "storage/producer/producer_files_core.h"

static void assert_run(struct sequence_run run, int32_t first, int32_t count)
{
    assert_int_equal(run.first, first);
    assert_int_equal(run.count, count);
}

static void sequence_run_joins_what_touches(void **state)
{
    struct sequence_run run = {0};

    assert_false(sequence_run_has(run, 0, 1));
    sequence_run_add(&run, 10, 5);
    sequence_run_add(&run, 15, 2);
    sequence_run_add(&run, 11, 1);
    sequence_run_add(&run, 8, 2);
    assert_run(run, 8, 9);
    assert_true(sequence_run_has(run, 8, 9));
    assert_false(sequence_run_has(run, 7, 2));
    assert_false(sequence_run_has(run, 16, 2));
    assert_false(sequence_run_has(run, 9, 0));
}

static void sequence_run_keeps_the_later_side_of_a_gap(void **state)
{
    struct sequence_run run = {10, 5};

    sequence_run_add(&run, 0, 9);
    assert_run(run, 10, 5);
    sequence_run_add(&run, 16, 1);
    assert_run(run, 16, 1);
}

static void sequence_run_wraps_and_never_fills_the_circle(void **state)
{
    struct sequence_run run = {INT32_MAX - 1, 2};

    sequence_run_add(&run, 0, 3);
    assert_true(sequence_run_has(run, INT32_MAX, 4));
    assert_false(sequence_run_has(run, -1, 1));
    sequence_run_add(&run, 3, INT32_MAX - 10);
    assert_run(run, INT32_MAX - 7 - SEQUENCE_RUN_MAX, SEQUENCE_RUN_MAX);
    assert_false(sequence_run_has(run, INT32_MAX - 7, 1));
    assert_false(sequence_run_has(run, 0, 1));
}

/* A batch of one record of producer 7, at the offset 100 + sequence. */
static struct batch_header batch_at(int32_t sequence)
{
    return (struct batch_header){.producer_id = 7,
                                 .base_sequence = sequence,
                                 .base_offset = 100 + sequence};
}

static void take(struct producer_state *s, int32_t from, int32_t to)
{
    for (int32_t sequence = from; sequence < to; sequence++) {
        struct batch_header batch = batch_at(sequence);

        producer_state_take(s, &batch, 0);
    }
}

/* Returns the highest offset that the batch can have, or -1. */
static int64_t find(const struct producer_state *s, int32_t sequence)
{
    struct batch_header batch = batch_at(sequence);
    int64_t offset;

    return producer_state_has_older(s, &batch, &offset) ? offset : -1;
}

static void producers_have_no_older_batches_that_were_refused(void **state)
{
    struct producer_state s;

    producer_state_init(&s, 1000);
    take(&s, 3, 10);
    producer_state_settle(&s, INT64_MAX);
    take(&s, 10, 20);
    assert_int_equal(find(&s, 12), 114);
    producer_state_give_back(&s);
    assert_int_equal(find(&s, 12), -1);
    assert_int_equal(find(&s, 3), 104);
    assert_int_equal(find(&s, 2), -1);
    producer_state_fini(&s);
}

static void producers_save_runs_only_if_the_log_allows_it(void **state)
{
    for (int saves_runs = 0; saves_runs < 2; saves_runs++) {
        struct producer_state s;
        size_t count;
        char *bytes;

        producer_state_init(&s, 1000);
        s.producers.saves_runs = saves_runs;
        take(&s, 3, 10);
        bytes = producer_files_encode_deep(&s, INT64_MAX, &count);
        assert_int_equal(producer_files_decode_deep(&s, str_sub(bytes, count)),
                         ERR_NONE);
        assert_int_equal(find(&s, 3), saves_runs ? 104 : -1);
        assert_int_equal(
            producer_files_decode_deep(&s, str_sub(bytes, count - 1)),
            ERR_CORRUPT);
        mem_free(bytes);
        producer_state_fini(&s);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sequence_run_joins_what_touches),
        cmocka_unit_test(sequence_run_keeps_the_later_side_of_a_gap),
        cmocka_unit_test(sequence_run_wraps_and_never_fills_the_circle),
        cmocka_unit_test(producers_have_no_older_batches_that_were_refused),
        cmocka_unit_test(producers_save_runs_only_if_the_log_allows_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
