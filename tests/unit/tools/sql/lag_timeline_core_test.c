/* The joined periods of brokers, against an array with an owner for each step.
 */
#include "tools/sql/lag_timeline_core.h"

#include "lib/fixture.h"

enum { EVERY = 10, STEPS = 40, NOW = STEPS * EVERY - 1 };

/* owners: 0 where no period has a sample. */
static struct lag_timeline random_timeline(uint64_t *seed, size_t *owners,
                                           struct arena *arena)
{
    struct lag_timeline timeline = {0};

    for (size_t period = 1; period <= 6; period++) {
        int64_t first = 1 + (int64_t)(fixture_random(seed) % NOW);
        int64_t last = first + (int64_t)(fixture_random(seed) % 120);

        last = MIN(last, (int64_t)NOW);
        lag_timeline_add(&timeline,
                         (struct lag_span){first, last, EVERY, period}, arena);
        for (int64_t at = first; at <= last; at++) {
            if (at % EVERY == 0 && owners[at / EVERY] == 0) {
                owners[at / EVERY] = period;
            }
        }
    }
    return timeline;
}

static void check_find(const struct lag_timeline *timeline,
                       const size_t *owners, int64_t from, bool is_backward)
{
    int64_t step = is_backward ? from / EVERY : (from + EVERY - 1) / EVERY;
    const struct lag_span *span =
        lag_timeline_find(timeline, &from, is_backward);

    while (step >= 0 && step < STEPS && owners[step] == 0) {
        step += is_backward ? -1 : 1;
    }
    if (step < 0 || step == STEPS) {
        assert_null(span);
    } else {
        assert_int_equal(span->period, owners[step]);
        assert_int_equal(from, step * EVERY);
    }
}

/* A time is in a gap before all samples, or in a run of two missing ones. */
static bool is_gap(const size_t *owners, int64_t step)
{
    bool has_earlier = false;

    for (int64_t at = 0; at < step; at++) {
        has_earlier |= owners[at] != 0;
    }
    return owners[step] == 0 && (!has_earlier || owners[step - 1] == 0 ||
                                 (step + 1 < STEPS && owners[step + 1] == 0));
}

static void each_time_has_the_first_period_that_covers_it(void **state)
{
    uint64_t seed = 66;

    for (int round = 0; round < 300; round++) {
        struct arena arena = {0};
        size_t owners[STEPS] = {0};
        struct lag_timeline timeline = random_timeline(&seed, owners, &arena);

        for (int64_t at = 0; at <= NOW; at++) {
            check_find(&timeline, owners, at, false);
            check_find(&timeline, owners, at, true);
        }
        for (int64_t from = 0; from < STEPS; from++) {
            bool has_gap = false;
            struct lag_gap gap;

            for (int64_t to = from; to < STEPS; to++) {
                has_gap |= is_gap(owners, to);
                assert_int_equal(
                    has_gap, lag_timeline_find_gap(&timeline, from * EVERY,
                                                   to * EVERY, NOW, 2, &gap));
            }
        }
        arena_reset(&arena);
    }
}

static void brokers_with_different_steps_do_not_overlap(void **state)
{
    static const int64_t samples[] = {50, 60, 120, 130, 140};
    struct lag_timeline timeline = {0};
    struct arena arena = {0};
    int64_t at = INT64_MIN;

    lag_timeline_add(&timeline, (struct lag_span){60, 120, 60, 0}, &arena);
    lag_timeline_add(&timeline, (struct lag_span){45, 145, 10, 1}, &arena);
    lag_timeline_add(&timeline, (struct lag_span){1, INT64_MAX, 0, 2}, &arena);
    for (size_t i = 0; i < ARRAY_COUNT(samples); i++, at++) {
        assert_non_null(lag_timeline_find(&timeline, &at, false));
        assert_int_equal(at, samples[i]);
    }
    assert_null(lag_timeline_find(&timeline, &at, false));
    arena_reset(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_time_has_the_first_period_that_covers_it),
        cmocka_unit_test(brokers_with_different_steps_do_not_overlap),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
