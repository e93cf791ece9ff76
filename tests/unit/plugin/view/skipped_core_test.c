/* skipped_core_test.c - the skipped stretches that lag leaves out. */
#include "plugin/view/skipped_core.h"

#include "lib/fixture.h"

static struct skipped skipped;
static const struct skipped_key ann = {.reader = 1};

static int setup(void **state)
{
    skipped_init(&skipped, 4096);
    return 0;
}

static int teardown(void **state)
{
    skipped_fini(&skipped);
    return 0;
}

static void a_commit_inside_the_stretch_counts_from_its_end(void **state)
{
    static const int64_t rows[][2] = {{-1, -1}, {9, 9},   {10, 20},
                                      {19, 20}, {20, 20}, {21, 21}};

    assert_int_equal(skipped_position(&skipped, &ann, 10), 10);
    skipped_note(&skipped, &ann, 10, 20);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        assert_int_equal(skipped_position(&skipped, &ann, rows[i][0]),
                         rows[i][1]);
    }
}

/* The consumer moves on, but its commit stays behind its last record. */
static void stretches_join_until_a_record_is_sent(void **state)
{
    skipped_note(&skipped, &ann, 10, 20);
    skipped_note(&skipped, &ann, 20, 30);
    skipped_note(&skipped, &ann, 12, 15);
    skipped_note(&skipped, &ann, 31, 31);
    assert_int_equal(skipped_position(&skipped, &ann, 10), 30);
    skipped_note(&skipped, &ann, 31, 40);
    assert_int_equal(skipped_position(&skipped, &ann, 10), 10);
    assert_int_equal(skipped_position(&skipped, &ann, 30), 30);
    assert_int_equal(skipped_position(&skipped, &ann, 31), 40);
}

static void a_reader_of_old_records_does_not_replace_the_stretch(void **state)
{
    skipped_note(&skipped, &ann, 10, 20);
    skipped_note(&skipped, &ann, 0, 9);
    assert_int_equal(skipped_position(&skipped, &ann, 0), 0);
    assert_int_equal(skipped_position(&skipped, &ann, 10), 20);
}

static void a_stretch_holds_only_for_its_own_key(void **state)
{
    struct skipped_key others[] = {ann, ann, ann, ann, ann, ann};

    others[0].view_id.bytes[15] = 1;
    others[1].partition = 1;
    others[2].reader = 2;
    others[3].reader = 0;
    others[4].view_version = 1;
    others[5].leader_epoch = 1;
    for (size_t i = 0; i < ARRAY_COUNT(others); i++) {
        skipped_note(&skipped, &ann, 10, 20);
        assert_int_equal(skipped_position(&skipped, &others[i], 10), 10);
        skipped_note(&skipped, &others[i], 5, 12);
        assert_int_equal(skipped_position(&skipped, &others[i], 10), 12);
    }
}

static void the_oldest_stretches_are_forgotten(void **state)
{
    struct skipped_key key = {0};

    for (key.partition = 1; key.partition <= 1000; key.partition++) {
        skipped_note(&skipped, &ann, 10, 20);
        skipped_note(&skipped, &key, 10, 20);
        assert_int_equal(skipped_position(&skipped, &key, 10), 20);
        assert_int_equal(skipped_position(&skipped, &ann, 10), 20);
    }
    assert_in_range(map_count(&skipped.stretches), 10, 20);
    key.partition = 1;
    assert_int_equal(skipped_position(&skipped, &key, 10), 10);
}

/* Readers scan anywhere in a log in which every seventh offset matches. */
static void lag_never_leaves_out_a_matching_record(void **state)
{
    uint64_t seed = 22;
    int moved = 0;

    for (int i = 0; i < 20000; i++) {
        struct skipped_key key = {.partition = i % 3,
                                  .view_version = (uint64_t)i / 30};
        int64_t first = (int64_t)(fixture_random(&seed) % 20);
        int64_t end = first + (int64_t)(fixture_random(&seed) % 7);
        int64_t committed = (int64_t)(fixture_random(&seed) % 20);
        int64_t position;

        skipped_note(&skipped, &key, first, MIN(end, (first + 6) / 7 * 7));
        position = skipped_position(&skipped, &key, committed);
        assert_in_range(position, committed, (committed + 6) / 7 * 7);
        moved += position > committed;
    }
    assert_true(moved > 1000);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_commit_inside_the_stretch_counts_from_its_end),
        TEST(stretches_join_until_a_record_is_sent),
        TEST(a_reader_of_old_records_does_not_replace_the_stretch),
        TEST(a_stretch_holds_only_for_its_own_key),
        TEST(the_oldest_stretches_are_forgotten),
        TEST(lag_never_leaves_out_a_matching_record),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
