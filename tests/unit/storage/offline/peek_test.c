/* peek_test.c - records that are read without a log. */
#include "storage/offline/peek.h"
#include "unit/storage/offline/half_swap.h"

struct seen {
    int64_t count;
    int64_t stop_at;
};

static bool see(void *arg, const struct batch_header *batch,
                const struct record *record)
{
    struct seen *seen = arg;

    return ++seen->count != seen->stop_at;
}

static int64_t count(struct one_log *one, int64_t from, int64_t to,
                     uint64_t bytes_max, int64_t stop_at)
{
    struct seen seen = {.stop_at = stop_at};
    struct peek peek = {.folder = ONE_FOLDER,
                        .from = from,
                        .to = to,
                        .bytes_max = bytes_max,
                        .each = see,
                        .arg = &seen};

    assert_int_equal(peek_records(one->disk, &peek, NULL), ERR_NONE);
    return seen.count;
}

static void peek_reads_any_part_of_a_log_that_is_open(void **state)
{
    struct one_log one;

    one_init(&one, 1);
    one.config.segment_bytes = 6000;
    one.config.index_interval_bytes = 500;
    one_open(&one, false);
    for (int i = 0; i < 20; i++) {
        (void)one_put(&one, (struct one_batch){.count = 10,
                                               .timestamp = 1000,
                                               .value_bytes = 120});
    }
    for (int64_t from = 0; from <= 200; from += 7) {
        assert_int_equal(count(&one, from, 200, UINT64_MAX, 0), 200 - from);
        assert_int_equal(count(&one, 0, from, UINT64_MAX, 0), from);
        assert_int_equal(count(&one, from, from + 1, UINT64_MAX, 0),
                         from < 200 ? 1 : 0);
    }
    assert_int_equal(count(&one, 3, 200, UINT64_MAX, 5), 5);
    assert_int_equal(count(&one, 0, 200, 2000, 0), 20);
    one_close(&one);
    one_fini(&one);
}

static void peek_measures_segments_and_finds_times(void **state)
{
    struct peek_segments segments;
    struct arena arena = {0};
    struct one_log one;
    uint64_t bytes = 0;

    one_init(&one, 1);
    one.config.segment_bytes = 6000;
    one.config.index_interval_bytes = 500;
    one_open(&one, false);
    for (int i = 1; i <= 22; i++) {
        (void)one_put(&one, (struct one_batch){.count = 10,
                                               .timestamp = 1000 * (int64_t)i,
                                               .value_bytes = 120});
    }
    assert_int_equal(
        peek_list_segments(one.disk, ONE_FOLDER, 220, &arena, &segments, NULL),
        ERR_NONE);
    assert_true(segments.count > 3);
    for (uint32_t i = 0; i < segments.count; i++) {
        assert_int_equal(segments.items[i].max_timestamp / 1000,
                         segments.items[i].end_offset / 10);
        bytes += segments.items[i].bytes;
    }
    assert_int_equal(bytes, log_bytes(one.log));
    for (int64_t i = 0; i <= 22; i++) {
        assert_int_equal(
            peek_find_time(one.disk, ONE_FOLDER, &segments, 1000 * i + 500),
            10 * i);
    }
    arena_reset(&arena);
    one_close(&one);
    one_fini(&one);
}

static void peek_ends_at_what_is_damaged(void **state)
{
    struct peek nowhere = {.folder = "/nowhere"};
    struct one_log one;

    one_init(&one, 1);
    one_open(&one, false);
    for (int i = 0; i < 3; i++) {
        (void)one_put(&one, (struct one_batch){.count = 10,
                                               .timestamp = 1000,
                                               .value_bytes = 120});
    }
    one_close(&one);
    assert_true(
        simdisk_rot(one.sim, ONE_FOLDER "/00000000000000000000.log", 2000, 1));
    assert_int_equal(count(&one, 0, 30, UINT64_MAX, 0), 10);
    assert_int_equal(peek_records(one.disk, &nowhere, NULL), ERR_NOT_FOUND);
    one_fini(&one);
}

static void peek_goes_on_in_the_segment_behind_damage(void **state)
{
    struct half_swap swap;

    half_swap_open(&swap, 0);
    assert_true(simdisk_rot(swap.one.sim,
                            ONE_FOLDER "/00000000000000000060.log",
                            5 * HALF_SWAP_BATCH_BYTES + 500, 1));
    assert_int_equal(count(&swap.one, 60, INT64_MAX, UINT64_MAX, 0), 5 + 20);
    one_fini(&swap.one);
}

/* The CRC does not cover the base offset. */
static void peek_skips_only_the_batch_with_a_wrong_offset(void **state)
{
    static const uint8_t flips[] = {0x40, 0x80}; /* 65 becomes 1, or 193 */

    for (size_t i = 0; i < ARRAY_COUNT(flips); i++) {
        struct half_swap swap;

        half_swap_open(&swap, 0);
        assert_true(simdisk_rot(swap.one.sim,
                                ONE_FOLDER "/00000000000000000060.log",
                                5 * HALF_SWAP_BATCH_BYTES + 7, flips[i]));
        assert_int_equal(count(&swap.one, 60, INT64_MAX, UINT64_MAX, 0), 39);
        one_fini(&swap.one);
    }
}

static void peek_tells_that_damage_has_hidden_records(void **state)
{
    static const uint64_t places[] = {7, 500}; /* the offset, and a record */

    for (size_t i = 0; i < ARRAY_COUNT(places); i++) {
        struct seen seen = {0};
        struct peek peek = {.folder = ONE_FOLDER,
                            .to = 100,
                            .bytes_max = UINT64_MAX,
                            .each = see,
                            .arg = &seen};
        struct half_swap swap;

        half_swap_open(&swap, 0);
        assert_true(
            simdisk_rot(swap.one.sim, ONE_FOLDER "/00000000000000000060.log",
                        UINT64_C(5) * HALF_SWAP_BATCH_BYTES + places[i], 0x80));
        assert_int_equal(peek_records(swap.one.disk, &peek, NULL), ERR_NONE);
        assert_true(peek.has_skipped);
        peek.from = 80;
        assert_int_equal(peek_records(swap.one.disk, &peek, NULL), ERR_NONE);
        assert_false(peek.has_skipped);
        one_fini(&swap.one);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(peek_reads_any_part_of_a_log_that_is_open),
        cmocka_unit_test(peek_measures_segments_and_finds_times),
        cmocka_unit_test(peek_ends_at_what_is_damaged),
        cmocka_unit_test(peek_goes_on_in_the_segment_behind_damage),
        cmocka_unit_test(peek_skips_only_the_batch_with_a_wrong_offset),
        cmocka_unit_test(peek_tells_that_damage_has_hidden_records),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
