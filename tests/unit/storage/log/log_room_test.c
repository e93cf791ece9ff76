/* log_room_test.c - zeros ahead of the batches: a crash leaves them, a start
 * takes them for nothing, a stop and a roll take them away. */
#include "storage/log/log_private.h"
#include "unit/storage/log/one_log.h"

enum { ROOM_BYTES = 1000, SMALL_BATCHES = 40 };

static void room_open(struct one_log *one, uint64_t seed)
{
    one_init(one, seed);
    one->config.room_bytes = ROOM_BYTES;
    one_open(one, false);
    for (int i = 0; i < SMALL_BATCHES; i++) {
        assert_int_equal(one_put(one, (struct one_batch){.count = 1}), i);
    }
}

/* Bytes of the first segment's file. */
static uint64_t room_file_bytes(const struct one_log *one)
{
    struct file *file = NULL;
    uint64_t bytes = 0;

    assert_int_equal(file_open(one->disk,
                               ONE_FOLDER "/00000000000000000000.log",
                               FILE_READ, &file, NULL),
                     ERR_NONE);
    assert_int_equal(file_size(file, &bytes, NULL), ERR_NONE);
    file_close(file);
    return bytes;
}

static void log_goes_on_behind_its_last_batch_after_a_crash(void **state)
{
    for (int with_power = 0; with_power < 2; with_power++) {
        struct one_log one;
        uint64_t bytes;

        room_open(&one, 1);
        bytes = segment_bytes(log_active(one.log));
        assert_true(room_file_bytes(&one) > bytes);
        one_kill(&one);
        if (with_power == 1) {
            simdisk_crash_losing_all(one.sim);
        }
        one_open(&one, false);
        assert_int_equal(one.report.end_offset, SMALL_BATCHES);
        assert_int_equal(one.report.cut_from_offset, -1);
        assert_int_equal(one.report.damaged_offset, -1);
        assert_int_equal(segment_bytes(log_active(one.log)), bytes);
        assert_int_equal(one_put(&one, (struct one_batch){.count = 1}),
                         SMALL_BATCHES);
        one_show(&one);
        assert_int_equal(one_count(&one, 0, 2000), SMALL_BATCHES + 1);
        one_close(&one);
        one_fini(&one);
    }
}

static void log_without_work_has_no_zeros(void **state)
{
    struct one_log one;
    uint64_t bytes;

    room_open(&one, 2);
    bytes = segment_bytes(log_active(one.log));
    one_close(&one);
    assert_int_equal(room_file_bytes(&one), bytes);
    one_open(&one, true);
    assert_int_equal(one.report.scanned_bytes, 0);
    one.config.segment_bytes = (int64_t)bytes + 200;
    log_configure(one.log, &one.config);
    for (int i = 0; i < SMALL_BATCHES; i++) {
        (void)one_put(&one, (struct one_batch){.count = 1});
    }
    assert_in_range(room_file_bytes(&one), bytes, bytes + 200);
    one_close(&one);
    one_fini(&one);
}

/* Zeros that do not fit leave their space to the batches. */
static void log_fills_a_disk_to_the_last_batch(void **state)
{
    struct one_log one;

    room_open(&one, 3);
    one_close(&one);
    one_open(&one, true);
    simdisk_limit(one.sim, simdisk_used_bytes(one.sim) + ROOM_BYTES / 2);
    assert_int_equal(one_put(&one, (struct one_batch){.count = 1}),
                     SMALL_BATCHES);
    assert_int_equal(one_put(&one, (struct one_batch){.count = 1}),
                     SMALL_BATCHES + 1);
    simdisk_limit(one.sim, UINT64_MAX);
    one_close(&one);
    one_fini(&one);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(log_goes_on_behind_its_last_batch_after_a_crash),
        cmocka_unit_test(log_without_work_has_no_zeros),
        cmocka_unit_test(log_fills_a_disk_to_the_last_batch),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
