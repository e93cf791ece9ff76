/* log_copy_test.c - from a leader's log into a follower's. */
#include "unit/storage/log/one_log.h"

#include "storage/log/log_tier.h"

static void start(struct one_log *one)
{
    one_init(one, 1);
    one_open(one, false);
}

static void finish(struct one_log *one)
{
    one_close(one);
    one_fini(one);
}

/* A batch of two records. */
static struct str batch_at(struct one_log *one, int64_t offset, int32_t epoch)
{
    struct str batch = one_make(one, (struct one_batch){.count = 2});

    batch_set_base_offset((void *)(uintptr_t)batch.ptr, offset);
    batch_set_leader_epoch((void *)(uintptr_t)batch.ptr, epoch);
    return batch;
}

static void catch_up(struct one_log *leader, struct one_log *follower,
                     uint32_t max_bytes, struct log_cursor *cursor)
{
    while (log_end_offset(follower->log) < log_end_offset(leader->log)) {
        struct log_range range;
        char *bytes;

        assert_int_equal(log_read_written(leader->log,
                                          log_end_offset(follower->log),
                                          max_bytes, cursor, &range),
                         ERR_NONE);
        assert_true(range.end_offset > log_end_offset(follower->log));
        bytes = arena_raw(&leader->arena, range.bytes);
        assert_int_equal(log_range_read(&range, bytes, NULL), ERR_NONE);
        log_range_unpin(&range);
        assert_int_equal(
            log_copy(follower->log, str_sub(bytes, range.bytes), 0), ERR_NONE);
        assert_int_equal(log_end_offset(follower->log), range.end_offset);
    }
}

static void a_follower_gets_all_that_is_written_in_any_portions(void **state)
{
    static const uint32_t portions[] = {1, 200, 777, 4200, 9000, 1 << 20};

    for (size_t p = 0; p < ARRAY_COUNT(portions); p++) {
        struct log_cursor cursor = {0};
        struct one_log leader;
        struct one_log follower;

        start(&leader);
        start(&follower);
        leader.config.segment_bytes = 50000;
        log_configure(leader.log, &leader.config);
        for (size_t i = 0; i < 700; i++) {
            (void)one_append(
                &leader, (struct one_batch){.count = 2, .value_bytes = i % 70});
            if (i > 400 && i % 50 > 45) {
                catch_up(&leader, &follower, portions[p], &cursor);
            }
        }
        assert_int_equal(log_visible_end(leader.log), 0);
        assert_int_equal(log_bytes(follower.log), log_bytes(leader.log));
        finish(&leader);
        finish(&follower);
    }
}

static void a_batch_that_cannot_follow_is_refused(void **state)
{
    struct one_log one;
    struct str rotten;

    start(&one);
    assert_int_equal(log_copy(one.log, batch_at(&one, 10, 3), 5), ERR_NONE);
    assert_int_equal(log_copy(one.log, batch_at(&one, 11, 3), 5), ERR_CORRUPT);
    assert_int_equal(log_copy(one.log, batch_at(&one, 12, 2), 5), ERR_CORRUPT);
    assert_int_equal(log_copy(one.log, batch_at(&one, 12, 6), 5), ERR_CORRUPT);
    rotten = batch_at(&one, 12, 3);
    ((uint8_t *)(uintptr_t)rotten.ptr)[rotten.len - 1] ^= 1;
    assert_int_equal(log_copy(one.log, rotten, 5), ERR_CORRUPT);
    assert_int_equal(log_end_offset(one.log), 12);
    finish(&one);
}

static void a_follower_leaves_the_reserve_free(void **state)
{
    struct one_log one;

    start(&one);
    one.config.reserve_bytes = INT64_MAX;
    log_configure(one.log, &one.config);
    assert_int_equal(log_copy(one.log, batch_at(&one, 0, 0), 0), ERR_FULL);
    assert_int_equal(log_end_offset(one.log), 0);
    finish(&one);
}

static void an_urgent_copy_leaves_half_of_the_reserve_free(void **state)
{
    struct one_log one;
    enum err err = ERR_NONE;

    start(&one);
    simdisk_limit(one.sim, 100000);
    one.config.reserve_bytes = 100000;
    log_configure(one.log, &one.config);
    while (!err) {
        err = log_copy_urgently(one.log,
                                batch_at(&one, log_end_offset(one.log), 0), 0);
    }
    assert_int_equal(err, ERR_FULL);
    assert_in_range(disk_free_bytes(one.disk, ONE_FOLDER), 45000, 55000);
    one_settle(&one);
    finish(&one);
}

static void an_ended_epoch_leaves_nothing_behind(void **state)
{
    struct one_log one;
    struct one_append *queued;

    start(&one);
    assert_int_equal(log_begin_epoch(one.log, 7, NULL), ERR_NONE);
    queued = one_start(&one, (struct one_batch){.count = 1});
    log_append(one.log, &queued->append);
    log_end_epoch(one.log);
    assert_int_equal(log_copy(one.log, batch_at(&one, 10, 3), 8), ERR_NONE);
    one_show(&one);
    assert_int_equal(queued->err, ERR_CANCELLED);
    assert_int_equal(log_epoch_of(one.log, 10), 3);
    finish(&one);
}

static void a_late_visible_end_is_stored_too(void **state)
{
    struct one_log one;

    start(&one);
    (void)one_put(&one, (struct one_batch){.count = 2});
    simclock_run_for_ms(&one.clock, 1500);
    one_show(&one);
    simclock_run_for_ms(&one.clock, 1500);
    one_kill(&one);
    one_open(&one, false);
    assert_int_equal(one.report.visible_end, 2);
    finish(&one);
}

static void the_visible_end_outlasts_a_crash_but_not_a_cut(void **state)
{
    struct one_log one;

    start(&one);
    (void)one_put(&one, (struct one_batch){.count = 2});
    (void)one_put(&one, (struct one_batch){.count = 2});
    one_show(&one);
    (void)one_put(&one, (struct one_batch){.count = 2});
    one_kill(&one);
    one_open(&one, false);
    assert_int_equal(one.report.visible_end, 4);
    log_set_visible_end(one.log, 4);
    assert_int_equal(log_truncate(one.log, 2, NULL), ERR_NONE);
    (void)one_append(&one, (struct one_batch){.count = 9});
    one_kill(&one);
    one_open(&one, false);
    assert_int_equal(one.report.visible_end, 2);
    finish(&one);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_follower_gets_all_that_is_written_in_any_portions),
        cmocka_unit_test(a_batch_that_cannot_follow_is_refused),
        cmocka_unit_test(a_follower_leaves_the_reserve_free),
        cmocka_unit_test(an_urgent_copy_leaves_half_of_the_reserve_free),
        cmocka_unit_test(an_ended_epoch_leaves_nothing_behind),
        cmocka_unit_test(a_late_visible_end_is_stored_too),
        cmocka_unit_test(the_visible_end_outlasts_a_crash_but_not_a_cut),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
