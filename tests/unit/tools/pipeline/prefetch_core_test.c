/* prefetch_core_test.c - the fetched records of a partition. */
#include "tools/pipeline/prefetch_core.h"
#include "lib/fixture.h"

static void records_keep_their_order_and_their_null_parts(void **state)
{
    struct prefetch queue = {0};
    int64_t popped = 0;

    (void)state;
    for (int64_t i = 0; i < 1000; i++) {
        char key = (char)i;

        prefetch_push(
            &queue,
            &(struct prefetched){
                .record = {.key = str_sub(&key, 1),
                           .value = i % 2 == 0 ? STR_NULL : STR_LIT("")},
                .offset = i},
            10 * i);
        for (; i % 100 == 99 && queue.count > (size_t)i % 7; popped++) {
            const struct prefetched *first = prefetch_first(&queue);

            assert_int_equal(first->offset, popped);
            assert_true(first->record.key.ptr[0] == (char)popped);
            assert_true(str_is_null(first->record.value) == (popped % 2 == 0));
            assert_int_equal(prefetch_times(&queue)[queue.count - 1], 10 * i);
            prefetch_pop(&queue);
        }
    }
    while (prefetch_first(&queue) != NULL) {
        prefetch_pop(&queue);
    }
    assert_int_equal(queue.bytes, 0);
    prefetch_fini(&queue);
}

static void it_knows_how_far_the_timestamps_are_out_of_order(void **state)
{
    const int64_t times[] = {1, 9, 2, 2, 3};
    const size_t wanted[] = {2, 1, 0, 0, 0};
    struct prefetch queue = {0};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(times); i++) {
        prefetch_push(&queue, &(struct prefetched){0}, times[i]);
    }
    for (size_t i = 0; i < ARRAY_COUNT(times); i++) {
        assert_int_equal(queue.unordered_count, wanted[i]);
        prefetch_pop(&queue);
    }
    prefetch_fini(&queue);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(records_keep_their_order_and_their_null_parts),
        cmocka_unit_test(it_knows_how_far_the_timestamps_are_out_of_order),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
