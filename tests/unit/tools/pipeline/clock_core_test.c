/* clock_core_test.c - the time of a pipeline. */
#include "tools/pipeline/clock_core.h"
#include "lib/fixture.h"

static void the_slowest_partition_sets_the_time(void **state)
{
    struct clock_partition parts[] = {{.newest_ms = 700},
                                      {.newest_ms = CLOCK_HELD}};

    (void)state;
    assert_true(clock_advance(parts, 2, 1000) == CLOCK_HELD);
    parts[1].newest_ms = 300;
    assert_int_equal(clock_advance(parts, 2, 1000), 300);
    parts[1].is_at_end = true;
    parts[1].asked_ms = 900;
    assert_int_equal(clock_advance(parts, 2, 1000), 700);
    parts[0].newest_ms = 950;
    assert_int_equal(clock_advance(parts, 2, 1000), 900);
}

static void a_record_from_the_future_does_not_pass_the_wall_time(void **state)
{
    (void)state;
    assert_int_equal(
        clock_advance(&(struct clock_partition){.newest_ms = INT64_MAX}, 1,
                      1000),
        1000);
}

static void fetches_are_short_only_around_a_due_time(void **state)
{
    (void)state;
    assert_int_equal(clock_wait_ms(INT64_MAX, 5000), CLOCK_WAIT_MS_MAX);
    assert_int_equal(clock_wait_ms(5200, 5000), 200);
    assert_int_equal(clock_wait_ms(4900, 5000), CLOCK_WAIT_MS_MIN);
    assert_int_equal(clock_wait_ms(INT64_MIN, 5000), CLOCK_WAIT_MS_MAX);
}

static void old_records_hold_the_clock_while_they_keep_coming(void **state)
{
    struct clock_partition part = {.is_at_end = true};

    (void)state;
    for (part.asked_ms = 100000; part.asked_ms < 105000;
         part.asked_ms += 1000) {
        part.newest_ms++;
        part.end++;
        assert_int_equal(clock_advance(&part, 1, part.asked_ms),
                         part.newest_ms);
    }
    assert_int_equal(clock_advance(&part, 1, 105000), 5);
    part.asked_ms = 106000;
    assert_int_equal(clock_advance(&part, 1, 106000), 106000);
}

static void a_backlog_without_timestamps_follows_the_wall_time(void **state)
{
    struct clock_partition part = {.newest_ms = -1, .asked_ms = 900};

    (void)state;
    assert_int_equal(clock_advance(&part, 1, 1000), 900);
}

static void a_wall_time_that_goes_back_does_not_hold_the_clock(void **state)
{
    struct clock_partition part = {.newest_ms = 5, .is_at_end = true, .end = 1};

    (void)state;
    assert_int_equal(clock_advance(&part, 1, 900000), 5);
    assert_int_equal(clock_advance(&part, 1, 100000), 5);
    part.asked_ms = 102000;
    assert_int_equal(clock_advance(&part, 1, 102000), 102000);
}

enum { WALL_MS = 10000000 };

static int64_t judge(struct clock_partition *part, const int64_t *times,
                     size_t count)
{
    clock_judge_next(part, times, count, false, WALL_MS);
    return part->newest_ms;
}

static void a_stray_timestamp_does_not_move_the_time(void **state)
{
    const int64_t times[] = {10, 9000, 11, 1, -1, 12, 13, INT64_MAX};
    const int64_t wanted[] = {10, 10, 11, 11, 11, 12, 13, WALL_MS};
    struct clock_partition part = {.newest_ms = CLOCK_HELD};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(times); i++) {
        assert_int_equal(judge(&part, times + i, ARRAY_COUNT(times) - i),
                         wanted[i]);
        assert_int_equal(part.next_ms, wanted[i]);
    }
}

static void a_lone_recent_record_does_not_end_an_import(void **state)
{
    struct clock_partition part = {.newest_ms = 5, .is_at_end = true, .end = 1};

    (void)state;
    assert_int_equal(clock_advance(&part, 1, WALL_MS), 5);
    part.end++;
    assert_int_equal(judge(&part, (const int64_t[]){WALL_MS}, 1), 5);
    assert_int_equal(part.next_ms, WALL_MS);
    assert_int_equal(clock_advance(&part, 1, WALL_MS), 5);
    assert_int_equal(judge(&part, (const int64_t[]){6}, 1), 6);
}

static void an_import_holds_its_empty_partitions_at_first(void **state)
{
    struct clock_partition parts[] = {
        {.newest_ms = 5, .is_at_end = true},
        {.newest_ms = CLOCK_HELD, .is_at_end = true}};

    (void)state;
    for (int64_t ms = 0; ms <= 3000; ms += 1000) {
        parts[0].asked_ms = parts[1].asked_ms = WALL_MS + ms;
        parts[0].newest_ms++;
        parts[0].end++;
        assert_true(clock_advance(parts, 2, WALL_MS + ms) ==
                    (ms < 2000 ? CLOCK_HELD : parts[0].newest_ms));
        assert_true(clock_find_stall(&parts[1], 1) ==
                    (ms < 2000 ? CLOCK_HELD : INT64_MAX));
    }
}

static void a_first_record_without_a_timestamp_holds_a_backlog(void **state)
{
    const int64_t times[] = {-1, -1, 7};
    struct clock_partition part = {.newest_ms = CLOCK_HELD, .asked_ms = 900};

    (void)state;
    clock_judge_next(&part, times, 3, true, WALL_MS);
    assert_true(clock_advance(&part, 1, WALL_MS) == CLOCK_HELD);
    clock_judge_next(&part, times, 2, true, WALL_MS);
    assert_int_equal(clock_advance(&part, 1, WALL_MS), 900);
}

/* A fetch that has reached the end. */
static void fetch(struct clock_partition *part,
                  const struct clock_writers *writers, int64_t sent_ms,
                  int64_t offset)
{
    clock_note_fetch(part, writers,
                     &(struct clock_fetch){.sent_ms = sent_ms,
                                           .asked_ms = WALL_MS,
                                           .offset = offset,
                                           .position = part->end,
                                           .high_watermark = part->end});
}

static int64_t time_after_fetch(const struct clock_writers *writers,
                                int64_t sent_ms)
{
    struct clock_partition part = {.newest_ms = 5};

    fetch(&part, writers, sent_ms, 0);
    return clock_advance(&part, 1, WALL_MS);
}

static void a_quiet_partition_waits_for_its_writers(void **state)
{
    struct clock_writers writers = {.are_awaited = true, .reconnected_ms = 10};

    (void)state;
    assert_int_equal(time_after_fetch(&writers, 9), 5);
    assert_int_equal(time_after_fetch(&writers, 10), WALL_MS);
    writers.has_pipelines = true;
    assert_int_equal(time_after_fetch(&writers, 10), 5);
    writers.before = (struct clock_progress){700, 0, 20};
    writers.latest = (struct clock_progress){800, 0, 30};
    assert_int_equal(time_after_fetch(&writers, 19), 5);
    assert_int_equal(time_after_fetch(&writers, 29), 700);
    assert_int_equal(time_after_fetch(&writers, 30), 800);
    writers.latest.pending_ms = 60;
    assert_int_equal(time_after_fetch(&writers, 30), 60);
}

static void a_time_is_safe_once_the_records_before_it_are_handled(void **state)
{
    struct clock_writers writers = {.are_awaited = true,
                                    .has_pipelines = true,
                                    .latest = {700, 0, 20},
                                    .reconnected_ms = 20};
    struct clock_partition part = {.newest_ms = WALL_MS};

    (void)state;
    fetch(&part, &writers, 19, 0);
    assert_true(clock_find_safe(&part, 1) == CLOCK_HELD);
    part.end = 10;
    fetch(&part, &writers, 20, 0);
    part.end = 20;
    writers.latest = (struct clock_progress){900, 800, 30};
    fetch(&part, &writers, 30, 9);
    assert_true(clock_find_safe(&part, 1) <= 0);
    fetch(&part, &writers, 30, 10);
    assert_int_equal(clock_find_safe(&part, 1), 700);
    fetch(&part, &writers, 30, 20);
    assert_int_equal(clock_find_safe(&part, 1), 800);
    part.end = 30;
    writers.latest.pending_ms = 50;
    fetch(&part, &writers, 30, 20);
    assert_int_equal(clock_find_safe(&part, 1), 50);
    writers.has_pipelines = false;
    fetch(&part, &writers, 30, 20);
    assert_true(clock_find_safe(&part, 1) == INT64_MAX);
}

static void a_trickle_of_old_records_does_not_hold_idle_partitions(void **state)
{
    struct clock_partition parts[] = {
        {.newest_ms = 5, .is_at_end = true},
        {.newest_ms = CLOCK_HELD, .is_at_end = true}};

    (void)state;
    for (int64_t ms = 0; ms < 20000; ms += 2200) {
        parts[0].asked_ms = parts[1].asked_ms = WALL_MS + ms;
        parts[0].newest_ms++;
        parts[0].end++;
        assert_true(clock_advance(parts, 2, WALL_MS + ms) ==
                    (ms == 0 ? CLOCK_HELD : parts[0].newest_ms));
    }
}

static const struct clock_writers awaited = {.are_awaited = true};

/* The time up to which timers run after the fetch. */
static int64_t timers_after(struct clock_partition *part,
                            struct clock_fetch fetched)
{
    fetched.asked_ms = WALL_MS;
    clock_note_fetch(part, &awaited, &fetched);
    return MIN(clock_advance(part, 1, WALL_MS), clock_find_safe(part, 1));
}

static void a_delay_holds_the_clock_by_its_length(void **state)
{
    struct clock_partition part = {.newest_ms = 5};
    struct clock_fetch fetched = {
        .sent_ms = 1, .holdup = {.cause = HOLDUP_MIRROR, .behind_ms = 900}};

    (void)state;
    assert_int_equal(timers_after(&part, fetched), WALL_MS - 900);
    assert_true(clock_find_stall(&part, 1) == INT64_MAX);
    assert_int_equal(clock_find_holdup(&part, 1, WALL_MS - 900), -1);
    assert_int_equal(clock_find_holdup(&part, 1, WALL_MS), 0);
    fetched.holdup.behind_ms = INT64_MAX;
    assert_int_equal(timers_after(&part, fetched), 5);
    assert_int_equal(clock_find_stall(&part, 1), 5);
}

static void the_store_holds_the_clock_only_while_it_is_away(void **state)
{
    struct clock_partition part = {.newest_ms = 5};
    struct clock_fetch fetched = {
        .sent_ms = 1,
        .waited_ms = 2 * HOLDUP_STALL_MS,
        .holdup = {.cause = HOLDUP_STORE, .behind_ms = INT64_MAX}};

    (void)state;
    assert_int_equal(timers_after(&part, fetched), 5);
    assert_true(part.is_held_up);
    assert_int_equal(timers_after(&part, (struct clock_fetch){.sent_ms = 2}),
                     WALL_MS);
}

static void a_refusal_and_its_retries_stop_the_timers(void **state)
{
    struct clock_partition part = {.newest_ms = WALL_MS};
    struct clock_fetch fetched = {.sent_ms = 1,
                                  .holdup = {HOLDUP_DISK, 0, 4, 6}};

    (void)state;
    assert_true(timers_after(&part, fetched) == CLOCK_HELD);
    fetched.holdup.cause = HOLDUP_NONE;
    for (fetched.offset = 3; fetched.offset <= 6; fetched.offset++) {
        assert_true(timers_after(&part, fetched) ==
                    (fetched.offset % 3 == 0 ? WALL_MS : CLOCK_HELD));
    }
}

static void producers_get_time_after_a_silence(void **state)
{
    struct clock_partition part = {.newest_ms = 5};

    (void)state;
    for (int64_t ms = 1000; ms < 9000; ms += 1000) {
        assert_int_equal(
            timers_after(&part, (struct clock_fetch){.sent_ms = ms,
                                                     .now_ms = ms,
                                                     .waited_ms = 1000}),
            WALL_MS);
    }
    assert_true(timers_after(&part, (struct clock_fetch){.sent_ms = 9000,
                                                         .now_ms = 20000,
                                                         .waited_ms = 11000}) ==
                CLOCK_HELD);
    assert_true(timers_after(&part, (struct clock_fetch){.sent_ms = 34999}) ==
                CLOCK_HELD);
    assert_int_equal(part.cause, HOLDUP_NO_LEADER);
    assert_int_equal(
        timers_after(&part, (struct clock_fetch){.sent_ms = 35000}), WALL_MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_delay_holds_the_clock_by_its_length),
        cmocka_unit_test(the_store_holds_the_clock_only_while_it_is_away),
        cmocka_unit_test(a_refusal_and_its_retries_stop_the_timers),
        cmocka_unit_test(producers_get_time_after_a_silence),
        cmocka_unit_test(the_slowest_partition_sets_the_time),
        cmocka_unit_test(a_record_from_the_future_does_not_pass_the_wall_time),
        cmocka_unit_test(fetches_are_short_only_around_a_due_time),
        cmocka_unit_test(old_records_hold_the_clock_while_they_keep_coming),
        cmocka_unit_test(a_backlog_without_timestamps_follows_the_wall_time),
        cmocka_unit_test(a_wall_time_that_goes_back_does_not_hold_the_clock),
        cmocka_unit_test(a_stray_timestamp_does_not_move_the_time),
        cmocka_unit_test(a_lone_recent_record_does_not_end_an_import),
        cmocka_unit_test(an_import_holds_its_empty_partitions_at_first),
        cmocka_unit_test(a_first_record_without_a_timestamp_holds_a_backlog),
        cmocka_unit_test(a_quiet_partition_waits_for_its_writers),
        cmocka_unit_test(a_time_is_safe_once_the_records_before_it_are_handled),
        cmocka_unit_test(
            a_trickle_of_old_records_does_not_hold_idle_partitions),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
