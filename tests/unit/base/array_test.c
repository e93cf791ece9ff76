/* Arrays that grow, on the heap and in an arena. */
#include "base/array.h"

#include "base/arena.h"
#include "base/mem.h"
#include "lib/fixture.h"

enum { PUSHES = 1000 };

struct numbers {
    int64_t *items;
    int32_t count;
    int32_t capacity;
};

static void assert_counts_up(const struct numbers *n, int32_t count)
{
    assert_int_equal(n->count, count);
    for (int32_t i = 0; i < count; i++) {
        assert_int_equal(n->items[i], i);
    }
}

static void the_capacity_starts_at_one_and_doubles(void **state)
{
    static const int32_t capacities[] = {1, 2, 4, 4, 8, 8, 8, 8, 16};
    struct numbers n = {0};

    for (int32_t i = 0; i < (int32_t)ARRAY_COUNT(capacities); i++) {
        *ARRAY_PUSH(NULL, n.items, n.count, n.capacity) = i;
        assert_int_equal(n.capacity, capacities[i]);
        assert_counts_up(&n, i + 1);
    }
    mem_free(n.items);
}

static void an_arena_gives_zeroed_elements_and_keeps_old_ones(void **state)
{
    struct arena arena = {0};
    struct numbers n = {0};

    for (int32_t i = 0; i < PUSHES; i++) {
        int64_t *item = ARRAY_PUSH(&arena, n.items, n.count, n.capacity);

        assert_int_equal(*item, 0);
        *item = i;
    }
    assert_counts_up(&n, PUSHES);
    assert_true(arena_used_bytes(&arena) < 2 * 1024 * sizeof(*n.items));
    arena_reset(&arena);
}

static void an_emptied_array_keeps_its_room(void **state)
{
    struct numbers n = {mem_alloc(3 * sizeof(int64_t)), 0, 3};
    const int64_t *before = n.items;

    for (int32_t i = 0; i < 3; i++) {
        assert_ptr_equal(ARRAY_PUSH(NULL, n.items, n.count, n.capacity),
                         &before[i]);
    }
    assert_int_equal(n.capacity, 3);
    mem_free(n.items);
}

static void a_lean_array_grows_at_each_power_of_two(void **state)
{
    struct arena arena = {0};
    struct numbers n = {0};

    for (int32_t i = 0; i < PUSHES; i++) {
        const int64_t *before = n.items;

        *ARRAY_PUSH_LEAN(&arena, n.items, n.count) = i;
        assert_int_equal(n.items != before,
                         __builtin_popcount((unsigned)i) < 2);
    }
    assert_counts_up(&n, PUSHES);
    arena_reset(&arena);
}

static void a_lean_array_may_shrink_between_pushes(void **state)
{
    struct numbers n = {0};

    for (int32_t kept = 20; kept >= 0; kept--) {
        for (int32_t i = n.count; i < 40; i++) {
            *ARRAY_PUSH_LEAN(NULL, n.items, n.count) = i;
        }
        assert_counts_up(&n, 40);
        n.count = kept;
    }
    mem_free(n.items);
}

static void *counted(void *pointer, int *calls)
{
    (*calls)++;
    return pointer;
}

static void no_argument_is_evaluated_twice(void **state)
{
    struct arena arena = {0};
    struct numbers n = {0};
    int calls[4] = {0};

    *ARRAY_PUSH(counted(&arena, &calls[0]),
                *(int64_t **)counted(&n.items, &calls[1]),
                *(int32_t *)counted(&n.count, &calls[2]),
                *(int32_t *)counted(&n.capacity, &calls[3])) = 0;
    assert_memory_equal(calls, ((int[]){1, 1, 1, 1}), sizeof(calls));
    *ARRAY_PUSH_LEAN(counted(&arena, &calls[0]),
                     *(int64_t **)counted(&n.items, &calls[1]),
                     *(int32_t *)counted(&n.count, &calls[2])) = 1;
    assert_memory_equal(calls, ((int[]){2, 2, 2, 1}), sizeof(calls));
    assert_counts_up(&n, 2);
    arena_reset(&arena);
}

static void overflow_the_capacity(void *arg)
{
    struct numbers n = {NULL, 1 << 30, 1 << 30};

    (void)ARRAY_PUSH(NULL, n.items, n.count, n.capacity);
}

static void overflow_the_bytes(void *arg)
{
    int64_t *items = NULL;
    size_t count = SIZE_MAX / 16 + 1;

    (void)ARRAY_PUSH_LEAN(NULL, items, count);
}

static void an_overflow_aborts(void **state)
{
    assert_true(fixture_aborts(overflow_the_capacity, NULL));
    assert_true(fixture_aborts(overflow_the_bytes, NULL));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_capacity_starts_at_one_and_doubles),
        cmocka_unit_test(an_arena_gives_zeroed_elements_and_keeps_old_ones),
        cmocka_unit_test(an_emptied_array_keeps_its_room),
        cmocka_unit_test(a_lean_array_grows_at_each_power_of_two),
        cmocka_unit_test(a_lean_array_may_shrink_between_pushes),
        cmocka_unit_test(no_argument_is_evaluated_twice),
        cmocka_unit_test(an_overflow_aborts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
