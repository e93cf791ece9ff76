/* log_miss_test.c - reads of a log that miss the page cache. */
#include "unit/storage/log/one_log.h"

#include "io/loop/cached.h"
#include "storage/log/log_job.h"
#include "storage/log/log_private.h"

enum { BATCHES = 20, BAD_OFFSET = 10 };

static const struct disk_ops *inner;
static int hits_left;
static uint64_t lowest_waited; /* position of a read outside an attempt */
static uint64_t waited_end;    /* of the highest such read */

static enum err read_or_miss(struct file *file, uint64_t position, void *into,
                             size_t bytes, size_t *got, struct why *why)
{
    if (!cached_is_required()) {
        lowest_waited = MIN(lowest_waited, position);
        waited_end = MAX(waited_end, position + bytes);
    } else if (hits_left-- <= 0) {
        assert_false(cached_attempt_read(-1, position, into, bytes));
        return ERR_DISK;
    }
    return inner->read(file, position, into, bytes, got, why);
}

/* Returns the size of each batch. */
static uint64_t fill(struct one_log *one)
{
    static struct disk_ops ops;

    one_init(one, 1);
    inner = one->disk->ops;
    ops = *inner;
    ops.read = read_or_miss;
    one->disk->ops = &ops;
    one_open(one, false);
    for (int i = 0; i < BATCHES; i++) {
        (void)one_put(one, (struct one_batch){.count = 1, .value_bytes = 5000});
    }
    simclock_run_for_ms(&one->clock, 2000);
    return log_bytes(one->log) / BATCHES;
}

static enum err read_at(struct one_log *one, int64_t offset)
{
    struct log_range range;
    enum err err = log_read(one->log, offset, 1, true, &range);

    log_range_unpin(&range);
    return err;
}

static void no_miss_hides_or_widens_damage(void **state)
{
    bool is_complete = false;

    for (int hits = 0; !is_complete; hits++) {
        struct one_log one;
        uint64_t each = fill(&one);
        struct file *file;
        char byte = '?';

        one_show(&one);
        assert_false(file_open(one.disk, ONE_FOLDER "/00000000000000000000.log",
                               FILE_WRITE, &file, NULL));
        assert_false(file_write(file, BAD_OFFSET * each + 100,
                                &(struct iovec){&byte, 1}, 1, NULL));
        file_close(file);
        hits_left = hits;
        cached_begin();
        assert_true(read_at(&one, BAD_OFFSET));
        is_complete = cached_end();
        for (int64_t at = 0; at < BATCHES; at++) {
            assert_int_equal(read_at(&one, at),
                             at == BAD_OFFSET ? ERR_DAMAGED : ERR_NONE);
        }
        one_close(&one);
        one_fini(&one);
    }
}

static void the_visible_end_moves_without_reading_older_batches(void **state)
{
    struct one_log one;
    uint64_t each = fill(&one);

    log_set_visible_end(one.log, 5);
    hits_left = 0;
    lowest_waited = UINT64_MAX;
    log_set_visible_end(one.log, 7);
    assert_int_equal(lowest_waited, 5 * each);
    assert_int_equal(log_readable_bytes(one.log, 3, UINT64_MAX), 4 * each);
    one_close(&one);
    one_fini(&one);
}

static void a_read_for_a_follower_loads_the_next_visible_end(void **state)
{
    struct one_log one;
    uint64_t each = fill(&one);
    struct log_range range;

    waited_end = 0;
    assert_false(log_read_written(one.log, 0, (uint32_t)(3 * each),
                                  &(struct log_cursor){0}, &range));
    /* A search by the index reads 8 KiB from that batch on. */
    assert_true(waited_end >= range.bytes + 8192);
    log_range_unpin(&range);
    one_close(&one);
    one_fini(&one);
}

static void read_after_cuts(int64_t first_cut)
{
    struct log_snapshot *snapshot;
    struct segment *active;
    struct log_range range;
    struct one_log one;

    one_init(&one, 1);
    one.config.segment_bytes = 6000;
    one_open(&one, false);
    for (int i = 0; i < 2; i++) {
        (void)one_put(&one,
                      (struct one_batch){.count = 1, .value_bytes = 5000});
    }
    active = log_active(one.log);
    snapshot = log_snapshot_take(one.log);
    assert_false(log_truncate(one.log, first_cut, NULL));
    assert_false(log_truncate(one.log, 0, NULL));
    segment_rest(active); /* as after an idle time */
    assert_true(log_read_snapshot(snapshot, 1, 1, &range));
    assert_false(log_snapshot_release(snapshot));
    assert_int_equal(one_file_bytes(&one, "00000000000000000001.log"), -1);
    assert_false(log_is_damaged(one.log));
    one_close(&one);
    one_fini(&one);
}

static void a_late_read_does_not_create_a_dropped_segment(void **state)
{
    read_after_cuts(0);
    read_after_cuts(1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_miss_hides_or_widens_damage),
        cmocka_unit_test(the_visible_end_moves_without_reading_older_batches),
        cmocka_unit_test(a_read_for_a_follower_loads_the_next_visible_end),
        cmocka_unit_test(a_late_read_does_not_create_a_dropped_segment),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
