/* log_compact_txn_test.c - compaction and retention of transactions. */
#include "unit/storage/log/txn_logs.h"

enum { HOUR_MS = 3600000 };

static void begin(struct one_log *one, const char *words)
{
    one_init(one, 1);
    one->config.compact = true;
    one->config.retain = false;
    one->config.delete_retention_ms = HOUR_MS;
    one->config.compaction_lag_ms_max = INT64_MAX;
    one_open(one, false);
    txn_write(one, words);
}

static void do_compact(void *arg)
{
    struct one_log *one = arg;

    log_compact(one->log, env_wall_ms(simenv_env(one->simenv)));
}

static void compact(struct one_log *one, const char *words)
{
    txn_write(one, words);
    simenv_run(one->simenv, do_compact, one);
    simclock_run_for_ms(&one->clock, 5000);
}

static void spell_batch(void *arg, const struct dump_event *event)
{
    char *text = arg;

    if (event->kind == DUMP_BATCH) {
        text[strlen(text)] = event->batch->record_count == 0        ? '.'
                             : event->marker == NULL                ? 'r'
                             : event->marker->type == CONTROL_ABORT ? '!'
                                                                    : '+';
    }
}

/* A letter for each stored batch: records, a header, a commit or an abort. */
static const char *stored(struct one_log *one)
{
    char *text = arena_alloc(&one->arena, 100);
    struct dump_options options = {.each = spell_batch, .arg = text};
    struct dump_counts counts;

    assert_int_equal(
        dump_folder(one->disk, ONE_FOLDER, &options, &counts, NULL), ERR_NONE);
    return text;
}

static void committed_records_replace_others_and_aborted_ones_go(void **state)
{
    struct one_log one;

    begin(&one, "1aa 1bb 1+ 1ac 2bX 1+ | 2aY 2! 2cd 2+ | 0zz");
    compact(&one, "");
    assert_string_equal(stored(&one), "r+r+!r+r");
    txn_assert_reads(&one, "bcdz");
    copy_end(&one);
}

static void compaction_stops_at_an_open_transaction(void **state)
{
    struct one_log one;

    begin(&one, "0aa 0ab | 1aX | 0bc 0bd | 0zz");
    compact(&one, "");
    assert_string_equal(stored(&one), "rrrrr");
    compact(&one, "1! 1ce 1+ | 0yy");
    txn_assert_reads(&one, "bdzey");
    copy_end(&one);
}

static void the_last_aborted_record_of_a_run_stays_hidden(void **state)
{
    struct one_log one;

    begin(&one, "0aa 1aX 1aY | 1! 1bb 1+");
    compact(&one, "");
    assert_string_equal(stored(&one), "rr!r+");
    txn_assert_reads(&one, "ab");
    copy_end(&one);
}

static void markers_and_tombstones_expire(void **state)
{
    struct one_log one;

    begin(&one, "1aa 1+ 1aX 1! 1a- 1+ 1bb 1+ | 0zz");
    log_allow_purging(one.log, true);
    compact(&one, "");
    assert_string_equal(stored(&one), "+!r+r+r");
    simclock_run_for_ms(&one.clock, HOUR_MS);
    compact(&one, "| 0zy");
    assert_string_equal(stored(&one), "+r+rr");
    simclock_run_for_ms(&one.clock, HOUR_MS);
    log_allow_purging(one.log, false);
    compact(&one, "| 0zx");
    assert_string_equal(stored(&one), "+r+rr");
    log_allow_purging(one.log, true);
    compact(&one, "| 0zw");
    assert_string_equal(stored(&one), "r+rr");
    txn_assert_reads(&one, "bxw");
    copy_end(&one);
}

/* A new copy learns the producer's next sequence from it. */
static void the_last_header_of_a_producer_stays_with_its_marker(void **state)
{
    struct one_log one;

    begin(&one, "1aa 1+ 1bX 1! 0cc | 0zz");
    log_allow_purging(one.log, true);
    compact(&one, "");
    simclock_run_for_ms(&one.clock, HOUR_MS);
    compact(&one, "| 0zy");
    assert_string_equal(stored(&one), "r+.!rrr");
    txn_assert_reads(&one, "aczy");
    copy_end(&one);
}

static void do_retain(void *arg)
{
    (void)log_retain(((struct one_log *)arg)->log, INT64_MAX / 8);
}

static void retention_stops_at_an_open_transaction(void **state)
{
    struct one_log one;

    one_init(&one, 1);
    one.config.retention_ms = 1;
    one_open(&one, false);
    txn_write(&one, "0aa | 0ab 1ac | 0ad | 0ae");
    simenv_run(one.simenv, do_retain, &one);
    one_settle(&one);
    assert_int_equal(log_local_start(one.log), 1);
    assert_int_equal(one_raise_start(&one, 3), ERR_NONE);
    assert_int_equal(log_stable_end(one.log), 3);
    txn_write(&one, "1aX 1!");
    txn_assert_reads(&one, "de");
    copy_end(&one);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(committed_records_replace_others_and_aborted_ones_go),
        cmocka_unit_test(compaction_stops_at_an_open_transaction),
        cmocka_unit_test(the_last_aborted_record_of_a_run_stays_hidden),
        cmocka_unit_test(markers_and_tombstones_expire),
        cmocka_unit_test(the_last_header_of_a_producer_stays_with_its_marker),
        cmocka_unit_test(retention_stops_at_an_open_transaction),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
