/* log_txn_test.c - the index of aborts of a running log. */
#include "unit/storage/log/txn_logs.h"

#include "storage/producer/txn_index.h"

enum { ABORTS = 300 }; /* two blocks in the file, and a rest in memory */

static void open_with_aborts(struct one_log *one)
{
    copy_open(one, 1, 1 << 20);
    for (int i = 0; i < ABORTS; i++) {
        txn_write(one, "1ax 1!");
    }
    txn_write(one, "1ay 1+");
    one_show(one);
}

static void a_search_gives_only_the_overlapping_aborts(void **state)
{
    struct aborted_list found = {0};
    struct one_log one;

    open_with_aborts(&one);
    assert_int_equal(log_find_aborted(one.log, 239, 243, &found), ERR_NONE);
    assert_int_equal(found.count, 3);
    assert_int_equal(found.items[0].first_offset, 238);
    assert_int_equal(found.items[2].last_offset, 243);
    aborted_list_fini(&found);
    copy_end(&one);
}

static void a_changed_index_fails_the_read_until_it_is_rebuilt(void **state)
{
    char path[NAMES_PATH_BYTES];
    struct one_log one;

    open_with_aborts(&one);
    names_path(path, ONE_FOLDER, 0, TXN_INDEX_SUFFIX);
    assert_true(simdisk_rot(one.sim, path, 9, 1));
    assert_string_equal(txn_read(&one), "?");
    txn_write(&one, "1ax 1! 1az 1+");
    one_show(&one);
    txn_assert_reads(&one, "yz");
    copy_end(&one);
}

static void a_log_without_aborts_has_no_index(void **state)
{
    struct one_log one;

    copy_open(&one, 1, 1 << 20);
    txn_write(&one, "0ax 1ay | 1+ 2!");
    one_show(&one);
    txn_assert_reads(&one, "xy");
    assert_int_equal(copy_count_files(&one, TXN_INDEX_SUFFIX), 0);
    copy_end(&one);
}

/* A power cut can keep the length of a file without its bytes. */
static void zeros_in_the_index_of_a_new_segment_abort_nothing(void **state)
{
    char zeros[100] = {0};
    char path[NAMES_PATH_BYTES];
    struct aborted_list found = {0};
    struct file *file = NULL;
    struct one_log one;

    copy_open(&one, 1, 1 << 20);
    txn_write(&one, "1ax 1+ |");
    one_kill(&one);
    names_path(path, ONE_FOLDER, 2, TXN_INDEX_SUFFIX);
    assert_false(
        file_open(simdisk_disk(one.sim), path, FILE_WRITE, &file, NULL));
    assert_false(
        file_write(file, 0, &(struct iovec){zeros, sizeof(zeros)}, 1, NULL));
    file_close(file);
    one_open(&one, false);
    txn_write(&one, "1ay 1!");
    one_show(&one);
    assert_int_equal(log_find_aborted(one.log, 0, 2, &found), ERR_NONE);
    assert_int_equal(found.count, 0);
    copy_end(&one);
}

/* The roll stores no state, so the log forgets where both transactions began.
 */
static void a_roll_on_a_full_disk_changes_no_outcome(void **state)
{
    struct one_log one;

    copy_open(&one, 1, 1 << 20);
    txn_write(&one, "1aX 2bb 3cX");
    simdisk_limit(one.sim, simdisk_used_bytes(one.sim) + 40);
    txn_write(&one, "|");
    simdisk_limit(one.sim, UINT64_MAX);
    txn_write(&one, "0dd 1eX 2ff 1! 2+ 3!");
    assert_int_equal(copy_count_files(&one, NAMES_DEEP), 0);
    assert_int_equal(one_raise_start(&one, 3), ERR_NONE);
    assert_int_equal(log_truncate(one.log, 6, NULL), ERR_NONE);
    assert_true(one.log->has_no_state);
    assert_string_equal(txn_read(&one), "d");
    txn_write(&one, "1! 2+ 3! 3gg 3+");
    txn_assert_reads(&one, "dfg");
    copy_end(&one);
}

/* Kafka's snapshot does not have the transaction, because it has ended. */
static void a_damaged_state_shows_no_unreplicated_commit(void **state)
{
    char path[NAMES_PATH_BYTES];
    uint8_t marker[MARKER_BYTES];
    struct one_log one;

    copy_open(&one, 1, 1 << 20);
    txn_write(&one, "0ax 1ay");
    marker_write(marker, 1, 0,
                 &(struct control_marker){.type = CONTROL_COMMIT});
    copy_store(&one, str_sub(marker, sizeof(marker)), 0);
    one_close(&one);
    names_path(path, ONE_FOLDER, 3, NAMES_DEEP);
    assert_true(simdisk_rot(one.sim, path, 9, 1));
    names_join(path, ONE_FOLDER, NAMES_STATE);
    (void)simdisk_rot(one.sim, path, 9, 1);
    one_open(&one, true);
    log_set_visible_end(one.log, 2);
    assert_int_equal(log_visible_end(one.log), 2);
    assert_int_equal(log_stable_end(one.log), 1);
    copy_end(&one);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(zeros_in_the_index_of_a_new_segment_abort_nothing),
        cmocka_unit_test(a_search_gives_only_the_overlapping_aborts),
        cmocka_unit_test(a_changed_index_fails_the_read_until_it_is_rebuilt),
        cmocka_unit_test(a_log_without_aborts_has_no_index),
        cmocka_unit_test(a_roll_on_a_full_disk_changes_no_outcome),
        cmocka_unit_test(a_damaged_state_shows_no_unreplicated_commit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
