/* open_files_test.c - the bound on open files, and reservations. */
#include "lib/fixture.h"
#include "io/loop/open_files.h"

enum { MOST = 8, FILES = 20 };

static struct held {
    struct open_file file;
    bool is_open;
    bool is_in_use;
} files[FILES];

static bool close_unless_used(struct open_file *file)
{
    struct held *held = container_of(file, struct held, file);

    held->is_open = held->is_in_use;
    return !held->is_open;
}

static void open_file(int i, bool is_in_use)
{
    files[i] = (struct held){.file.close = close_unless_used,
                             .is_open = true,
                             .is_in_use = is_in_use};
    open_files_add(&files[i].file);
}

static int open_count(void)
{
    int count = 0;

    for (int i = 0; i < FILES; i++) {
        count += files[i].is_open;
    }
    return count;
}

static int set_up(void **state)
{
    open_files_limit(MOST);
    return 0;
}

static int tear_down(void **state)
{
    for (int i = 0; i < FILES; i++) {
        if (files[i].is_open) {
            open_files_remove(&files[i].file);
            files[i].is_open = false;
        }
    }
    return 0;
}

static void only_unused_files_are_closed_above_the_bound(void **state)
{
    for (int i = 0; i < FILES; i++) {
        open_file(i, i == 0);
        assert_int_equal(open_count(), MIN(i + 1, MOST));
        assert_int_equal(open_files_are_scarce(), i + 1 >= MOST - MOST / 4);
    }
    assert_true(open_files_give_way());
    assert_int_equal(open_count(), 1);
    assert_true(files[0].is_open);
    assert_false(open_files_give_way());
}

static void half_of_the_bound_can_be_reserved(void **state)
{
    for (int i = 0; i < MOST / 2; i++) {
        assert_true(open_files_reserve());
    }
    assert_false(open_files_reserve());
    open_files_unreserve();
    assert_true(open_files_reserve());
    assert_false(open_files_reserve());
    open_files_limit(0);
    assert_true(open_files_reserve());
    for (int i = 0; i <= MOST / 2; i++) {
        open_files_unreserve();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            only_unused_files_are_closed_above_the_bound, set_up, tear_down),
        cmocka_unit_test_setup_teardown(half_of_the_bound_can_be_reserved,
                                        set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
