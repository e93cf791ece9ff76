/* reader_test.c - segments and batches of a folder that changes or is damaged.
 */
#include "storage/offline/reader.h"
#include "unit/storage/offline/half_swap.h"

/* The offsets that a reader gives, as "0-9 20-99", and the name of its error.
 */
static const char *walk(struct half_swap *swap, int64_t from, int64_t to,
                        bool stops_at_damage)
{
    struct segment_list segments = {.disk = swap->one.disk,
                                    .folder = ONE_FOLDER};
    struct arena *arena = &swap->one.arena;
    struct batch_reader reader;
    struct scan_batch batch;
    const char *text = "";
    int64_t first = -1;
    int64_t last = -1;
    enum err err = ERR_NONE;

    batch_reader_init(&reader, &segments, from, to, INT64_MIN);
    reader.stops_at_damage = stops_at_damage;
    while (!err) {
        struct str payload;
        int64_t offset;

        err = batch_reader_next(&reader, &batch, NULL);
        err = err ? err
                  : batch_reader_take(&reader, &batch, arena, &payload, NULL);
        offset = err ? -1 : batch.header.base_offset;
        if (first >= 0 && offset != last + 1) {
            text = arena_printf(arena, "%s%d-%d ", text, (int)first, (int)last)
                       .ptr;
            first = -1;
        }
        first = first < 0 ? offset : first;
        last = offset;
    }
    batch_reader_fini(&reader);
    segment_list_fini(&segments);
    return arena_printf(arena, "%s%s%s", text,
                        reader.has_skipped ? "skipped " : "",
                        err == ERR_NOT_FOUND ? "end" : err_name(err))
        .ptr;
}

static void a_swap_hides_its_log_unless_swaps_are_skipped(void **state)
{
    struct half_swap swap;

    half_swap_open(&swap, 0);
    for (int skips = 0; skips < 2; skips++) {
        struct segment_list list = {
            .disk = swap.one.disk, .folder = ONE_FOLDER, .skips_swaps = skips};

        assert_int_equal(segment_list_read(&list, NULL), ERR_NONE);
        assert_int_equal(list.count, 5);
        for (size_t i = 0; i < list.count; i++) {
            assert_int_equal(list.items[i].base, i * HALF_SWAP_SEGMENT_RECORDS);
            assert_int_equal(list.items[i].is_swap, i == 0 && !skips);
        }
        assert_true(list.has_swap);
        assert_int_equal(segment_list_last(&list), 80);
        assert_int_equal(segment_list_next(&list, 20), 40);
        assert_int_equal(segment_list_next(&list, 80), INT64_MAX);
        segment_list_fini(&list);
    }
    one_fini(&swap.one);
}

static void a_file_that_has_gone_is_searched_again(void **state)
{
    struct segment_list list = {.folder = ONE_FOLDER};
    struct segment_name name;
    struct file *file = NULL;
    struct half_swap swap;

    half_swap_open(&swap, 0);
    list.disk = swap.one.disk;
    assert_int_equal(segment_list_find(&list, 25, &name, NULL), ERR_NONE);
    assert_int_equal(name.base, 20);
    assert_true(half_swap_step(&swap));
    assert_int_equal(segment_list_open(&list, 25, &name, &file, NULL),
                     ERR_NONE);
    assert_true(name.base == 0 && name.is_swap);
    file_close(file);
    segment_list_fini(&list);
    one_fini(&swap.one);
}

/* The index of the old segment names other batches in the new one. */
static void each_batch_comes_once_at_each_step_of_a_swap(void **state)
{
    struct half_swap swap;

    half_swap_open(&swap, 5);
    do {
        for (int from = 0; from < 90; from++) {
            assert_string_equal(
                walk(&swap, from, 90, from % 2 == 1),
                arena_printf(&swap.one.arena, "%d-89 end", MAX(from, 5)).ptr);
        }
    } while (half_swap_step(&swap));
    one_fini(&swap.one);
}

static void damage_is_an_error_or_ends_its_segment(void **state)
{
    struct half_swap swap;

    half_swap_open(&swap, 0);
    assert_true(simdisk_rot(swap.one.sim,
                            ONE_FOLDER "/00000000000000000060.log",
                            5 * HALF_SWAP_BATCH_BYTES + 500, 1));
    assert_string_equal(walk(&swap, 0, 100, false), "0-64 DAMAGED");
    assert_string_equal(walk(&swap, 66, 100, false), "66-99 end");
    assert_string_equal(walk(&swap, 0, 100, true), "0-64 80-99 skipped end");
    assert_string_equal(walk(&swap, 0, 65, true), "0-64 end");
    one_fini(&swap.one);
}

/* No batch follows in its file, so only the next segment shows the damage. */
static void a_last_batch_with_a_high_offset_hides_no_segment(void **state)
{
    struct half_swap swap;

    half_swap_open(&swap, 0);
    assert_true(simdisk_rot(swap.one.sim,
                            ONE_FOLDER "/00000000000000000060.log",
                            19 * HALF_SWAP_BATCH_BYTES + 7, 0x80));
    assert_string_equal(walk(&swap, 0, 100, false), "0-78 DAMAGED");
    assert_string_equal(walk(&swap, 80, 100, false), "80-99 end");
    assert_string_equal(walk(&swap, 0, 100, true), "0-78 80-99 skipped end");
    one_fini(&swap.one);
}

static void a_hole_of_a_compaction_is_not_damage(void **state)
{
    struct half_swap swap;

    half_swap_open(&swap, 20);
    do {
        assert_string_equal(walk(&swap, 0, 90, false), "20-89 end");
        assert_string_equal(walk(&swap, 0, 90, true), "20-89 end");
    } while (half_swap_step(&swap));
    one_fini(&swap.one);
}

static void a_log_that_ends_early_is_an_error_or_the_end(void **state)
{
    struct half_swap swap;

    half_swap_open(&swap, 0);
    assert_string_equal(walk(&swap, 90, 101, false), "90-99 DAMAGED");
    assert_string_equal(walk(&swap, 90, INT64_MAX, true), "90-99 end");
    one_fini(&swap.one);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_swap_hides_its_log_unless_swaps_are_skipped),
        cmocka_unit_test(a_file_that_has_gone_is_searched_again),
        cmocka_unit_test(each_batch_comes_once_at_each_step_of_a_swap),
        cmocka_unit_test(damage_is_an_error_or_ends_its_segment),
        cmocka_unit_test(a_last_batch_with_a_high_offset_hides_no_segment),
        cmocka_unit_test(a_hole_of_a_compaction_is_not_damage),
        cmocka_unit_test(a_log_that_ends_early_is_an_error_or_the_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
