/* Which batches wait for more commits: rounds of clients that come back at
 * once, that come back late, and that do not come back. */
#include "coordinator/group/gather_core.h"

#include "lib/fixture.h"

/* A batch of so many is answered; then one client after the other returns.
 * Gives with how many the next batch leaves; late: when nobody comes any more.
 */
static uint32_t play(struct gather *gather, uint32_t batch, uint32_t waiting,
                     uint32_t returning, int64_t now_ms, bool *late)
{
    gather_answered(gather, batch, waiting, now_ms);
    *late = false;
    for (uint32_t open = waiting; open < waiting + returning; open++) {
        if (open > 0 && !gather_waits(gather, open, now_ms)) {
            return open;
        }
    }
    if (gather_waits(gather, waiting + returning, now_ms)) {
        *late = true;
        gather_gave_up(gather, waiting + returning);
        assert_false(gather_waits(gather, waiting + returning, now_ms));
    }
    return waiting + returning;
}

static void a_commit_that_comes_alone_does_not_wait(void **state)
{
    struct gather gather = {0};

    assert_false(gather_waits(&gather, 1, 1000));
    gather_answered(&gather, 1, 0, 1000);
    assert_false(gather_waits(&gather, 1, 1000));
    gather_answered(&gather, 16, 0, 2000);
    assert_true(gather_waits(&gather, 1, 2000 + GATHER_RETURN_MS));
    assert_false(gather_waits(&gather, 1, 2001 + GATHER_RETURN_MS));
}

static void two_halves_that_miss_each_other_become_one_batch(void **state)
{
    struct gather gather = {0};
    bool late;

    assert_int_equal(play(&gather, 8, 8, 8, 0, &late), 16);
    assert_false(late);
    assert_int_equal(play(&gather, 16, 0, 16, 0, &late), 16);
    assert_false(late);
}

/* One hiccup changes nothing; a client that is always slow is left out. */
static void slow_clients_are_not_waited_for_again_and_again(void **state)
{
    struct gather gather = {0};
    int waits = 0;
    bool late;

    (void)play(&gather, 16, 0, 15, 0, &late);
    assert_true(late);
    assert_int_equal(play(&gather, 15, 1, 15, 0, &late), 16);
    assert_false(late);
    for (int i = 0; i < 1000; i++) {
        (void)play(&gather, 16, 0, 15, 0, &late);
        waits += late ? 1 : 0;
    }
    assert_in_range(waits, 1, 1000 / GATHER_BATCHES_MIN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_commit_that_comes_alone_does_not_wait),
        cmocka_unit_test(two_halves_that_miss_each_other_become_one_batch),
        cmocka_unit_test(slow_clients_are_not_waited_for_again_and_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
