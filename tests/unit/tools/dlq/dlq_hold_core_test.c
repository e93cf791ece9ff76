/* dlq_hold_core_test.c - when missing offsets hold a dead letter back. */
#include "tools/dlq/dlq_hold_core.h"
#include "lib/fixture.h"

enum { AT_MS = 1000, DELETE_RETENTION_MS = 500 };

/* For a letter at offset 5 whose key has no record. */
static bool is_held(struct dlq_log *log, int64_t now_ms, bool is_tombstone)
{
    const struct dlq_hold_topic topic = {log, 1, DELETE_RETENTION_MS, now_ms};
    const struct dlq_origin letter = {
        .offset = 5, .timestamp = AT_MS, .first_at_ms = AT_MS};
    struct dlq_key key = {0};

    return !str_is_null(dlq_hold_judge(&topic, &letter, is_tombstone, &key));
}

static void compaction_counts_after_the_retention_of_tombstones(void **state)
{
    struct dlq_log log = {0};

    (void)state;
    dlq_log_note(&log, 5, AT_MS, false);
    assert_false(is_held(&log, AT_MS + DELETE_RETENTION_MS, false));
    dlq_log_note(&log, 7, AT_MS, false);
    assert_false(is_held(&log, AT_MS + DELETE_RETENTION_MS - 1, false));
    assert_true(is_held(&log, AT_MS + DELETE_RETENTION_MS, false));
    assert_false(is_held(&log, AT_MS + DELETE_RETENTION_MS, true));
}

static void markers_and_aborted_records_are_not_compacted_ones(void **state)
{
    struct dlq_log log = {0};

    (void)state;
    dlq_log_note(&log, 5, AT_MS, false);
    dlq_log_note_hidden(&log, 6, 9, AT_MS);
    dlq_log_end(&log, 9);
    assert_false(is_held(&log, AT_MS + DELETE_RETENTION_MS, false));
    dlq_log_note_hidden(&log, 10, 11, AT_MS);
    assert_true(is_held(&log, AT_MS + DELETE_RETENTION_MS, false));
}

static void a_start_behind_the_letter_counts_at_once(void **state)
{
    struct dlq_log log = {.start = 5};

    (void)state;
    dlq_log_end(&log, 5);
    assert_false(is_held(&log, AT_MS, false));
    log.start = 6;
    dlq_log_end(&log, 6);
    assert_true(is_held(&log, AT_MS, false));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(compaction_counts_after_the_retention_of_tombstones),
        cmocka_unit_test(markers_and_aborted_records_are_not_compacted_ones),
        cmocka_unit_test(a_start_behind_the_letter_counts_at_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
