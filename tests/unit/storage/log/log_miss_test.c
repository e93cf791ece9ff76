/* log_miss_test.c - reads of a log that miss the page cache, or fail. */
#include "unit/storage/log/txn_logs.h"

#include "io/loop/cached.h"
#include "storage/log/log_job.h"
#include "storage/log/log_private.h"
#include <limits.h>

enum { BATCHES = 20, BAD_OFFSET = 10 };

static const struct disk_ops *inner;
static int hits_left;
static int waited_count; /* reads outside an attempt */
static enum err read_err;

static enum err read_or_miss(struct file *file, uint64_t position, void *into,
                             size_t bytes, size_t *got, struct why *why)
{
    if (read_err) {
        return read_err;
    }
    if (!cached_is_required()) {
        waited_count++;
    } else if (hits_left-- <= 0) {
        assert_false(cached_attempt_read(-1, position, into, bytes));
        return ERR_DISK;
    }
    return inner->read(file, position, into, bytes, got, why);
}

static void open_log(struct one_log *one)
{
    static struct disk_ops ops;

    one_init(one, 1);
    inner = one->disk->ops;
    ops = *inner;
    ops.read = read_or_miss;
    one->disk->ops = &ops;
    one_open(one, false);
}

/* Returns the size of each batch. */
static uint64_t fill(struct one_log *one)
{
    open_log(one);
    for (int i = 0; i < BATCHES; i++) {
        (void)one_put(one, (struct one_batch){.count = 1,
                                              .timestamp = i,
                                              .value_bytes = 5000});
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

/* Each kind of reader gets all offsets below end, and no other. */
static void assert_readers_end_at(struct one_log *one, int64_t end)
{
    struct log_found found;

    assert_int_equal(one_count(one, 0, 1 << 20), end);
    assert_int_equal(one_count(one, end - 2, 1 << 20), 2);
    assert_false(log_find_time(one->log, end - 1, &found, NULL));
    assert_int_equal(found.offset, end - 1);
    assert_false(log_find_time(one->log, end, &found, NULL));
    assert_int_equal(found.offset, -1);
    assert_false(log_find_max_timestamp(one->log, &found, NULL));
    assert_int_equal(found.offset, end - 1);
    assert_false(log_is_damaged(one->log));
}

static void the_visible_end_moves_without_waiting_for_a_read(void **state)
{
    struct one_log one;
    uint64_t each = fill(&one);

    hits_left = INT_MAX;
    log_set_visible_end(one.log, 5);
    hits_left = waited_count = 0;
    log_set_visible_end(one.log, 7);
    assert_true(log_readable_bytes(one.log, 3, UINT64_MAX) >= 4 * each);
    assert_int_equal(waited_count, 0);
    assert_readers_end_at(&one, 7);
    hits_left = INT_MAX;
    assert_int_equal(log_readable_bytes(one.log, 3, UINT64_MAX), 4 * each);
    log_set_visible_end(one.log, 9);
    assert_readers_end_at(&one, 9);
    one_close(&one);
    one_fini(&one);
}

static void a_follower_moves_the_visible_end_without_a_wait(void **state)
{
    struct one_log one;
    uint64_t each = fill(&one);
    struct log_range range;

    assert_false(log_read_written(one.log, 0, (uint32_t)(3 * each),
                                  &(struct log_cursor){0}, &range));
    hits_left = waited_count = 0;
    log_set_visible_end(one.log, range.end_offset);
    assert_int_equal(waited_count, 0);
    assert_readers_end_at(&one, 3);
    log_range_unpin(&range);
    one_close(&one);
    one_fini(&one);
}

static void no_reader_passes_the_visible_end_after_a_read_error(void **state)
{
    static const enum err errs[] = {ERR_DISK, ERR_LIMIT};

    for (size_t i = 0; i < ARRAY_COUNT(errs); i++) {
        struct log_found found;
        struct one_log one;

        (void)fill(&one);
        read_err = errs[i];
        log_set_visible_end(one.log, 7);
        assert_int_equal(log_visible_end(one.log), 7);
        assert_int_equal(read_at(&one, 6), ERR_DISK);
        assert_int_equal(log_find_time(one.log, 7, &found, NULL), ERR_DISK);
        read_err = ERR_NONE;
        assert_readers_end_at(&one, 7);
        one_close(&one);
        one_fini(&one);
    }
}

/* After a start, the log does not know where an open transaction begins. */
static void show_open_transaction(enum err err)
{
    struct one_log one;

    open_log(&one);
    txn_write(&one, "0ax 1by 0cz | 0dz");
    one_close(&one);
    one_open(&one, true);
    hits_left = waited_count = 0;
    read_err = err;
    one_show(&one);
    read_err = ERR_NONE;
    assert_int_equal(waited_count, 0);
    assert_string_equal(txn_read(&one), "x");
    one_close(&one);
    one_fini(&one);
}

static void the_stable_end_moves_without_waiting_for_a_read(void **state)
{
    show_open_transaction(ERR_NONE);
}

static void no_reader_passes_the_stable_end_after_a_read_error(void **state)
{
    show_open_transaction(ERR_DISK);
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
        cmocka_unit_test(the_visible_end_moves_without_waiting_for_a_read),
        cmocka_unit_test(a_follower_moves_the_visible_end_without_a_wait),
        cmocka_unit_test(no_reader_passes_the_visible_end_after_a_read_error),
        cmocka_unit_test(the_stable_end_moves_without_waiting_for_a_read),
        cmocka_unit_test(no_reader_passes_the_stable_end_after_a_read_error),
        cmocka_unit_test(a_late_read_does_not_create_a_dropped_segment),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
