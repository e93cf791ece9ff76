/* log_producers_test.c - producer state outlives the batches that it is of. */
#include "lib/fault.h"
#include "unit/storage/log/txn_logs.h"

enum { SILENT = 7, BUSY = 8, COUNT = 2, WINDOW = 5 };

static struct one_batch batch_of(int64_t producer_id, int32_t index)
{
    return (struct one_batch){.count = COUNT,
                              .producer_id = producer_id,
                              .sequence = index * COUNT,
                              .timestamp = 1000,
                              .value_bytes = 100};
}

/* The offset at which the log remembers the batch; -1: it does not. */
static int64_t remembered(struct one_log *one, int64_t producer_id,
                          int32_t index)
{
    struct str bytes = one_make(one, batch_of(producer_id, index));
    struct batch_header header;
    bool is_duplicate = false;
    int64_t offset = -1;
    enum err err;

    assert_int_equal(batch_parse(bytes.ptr, bytes.len, &header), ERR_NONE);
    err =
        one->producers->check(one->producers, &header, &is_duplicate, &offset);
    return !err && is_duplicate ? offset : -1;
}

/* Offsets 0 and 1 are of SILENT, 2 and 3 of BUSY. */
static void start(struct one_log *one, uint64_t seed)
{
    one_init(one, seed);
    one->config.segment_bytes = 700; /* two batches */
    one_open(one, false);
    (void)one_put(one, batch_of(SILENT, 0));
    (void)one_put(one, batch_of(BUSY, 0));
    one_show(one);
}

static void finish(struct one_log *one)
{
    one_close(one);
    one_fini(one);
}

static void expect_both(struct one_log *one)
{
    assert_int_equal(remembered(one, SILENT, 0), 0);
    assert_int_equal(remembered(one, BUSY, 0), COUNT);
}

static void crash(struct one_log *one, uint64_t seed)
{
    one_kill(one);
    simdisk_crash(one->sim, seed);
    one_open(one, false);
}

/* As many batches as the state remembers, in one turn. */
static void append_window(void *arg)
{
    struct one_log *one = arg;

    for (int32_t i = 1; i <= WINDOW; i++) {
        log_append(one->log, &one_start(one, batch_of(BUSY, i))->append);
    }
}

static void retain_all(struct one_log *one)
{
    struct log_config config = one->config;

    config.retention_ms = 0;
    log_configure(one->log, &config);
    (void)log_retain(one->log, 1000000);
}

static void roll_and_trim(struct one_log *one)
{
    (void)one_append(one, batch_of(0, 0));
    assert_int_equal(one_raise_start(one, 2 * COUNT), ERR_NONE);
}

static void a_crash_during_a_deletion_keeps_the_producers(void **state)
{
    for (uint64_t seed = 0; seed < 80; seed++) {
        struct one_log one;

        start(&one, seed);
        (seed % 2 == 0 ? retain_all : roll_and_trim)(&one);
        for (uint64_t step = 0; step < seed / 16; step++) {
            (void)simclock_step(&one.clock);
        }
        crash(&one, seed);
        expect_both(&one);
        finish(&one);
    }
}

static void segments_go_once_their_producers_are_stored(void **state)
{
    for (int i = 0; i < 2; i++) {
        struct one_log one;

        start(&one, 1);
        (i == 0 ? retain_all : roll_and_trim)(&one);
        one_settle(&one);
        assert_int_equal(log_local_start(one.log), 2 * COUNT);
        assert_int_equal(one_file_bytes(&one, "00000000000000000000.log"), -1);
        finish(&one);
    }
}

static void a_roll_stores_producers_with_queued_batches(void **state)
{
    struct one_log one;

    start(&one, 1);
    simenv_run(one.simenv, append_window, &one);
    one_settle(&one);
    assert_int_equal(one_raise_start(&one, 2 * COUNT), ERR_NONE);
    assert_int_equal(log_truncate(one.log, 2 * COUNT, NULL), ERR_NONE);
    expect_both(&one);
    finish(&one);
}

static void a_point_stores_producers_with_unsynced_batches(void **state)
{
    struct one_log one;

    start(&one, 1);
    one.config.segment_bytes = 1 << 20;
    one.config.flush_commit = false;
    log_configure(one.log, &one.config);
    simenv_run(one.simenv, append_window, &one);
    simclock_run_for_ms(&one.clock, 2000);
    assert_int_equal(log_truncate(one.log, 2 * COUNT, NULL), ERR_NONE);
    expect_both(&one);
    finish(&one);
}

/* The kill leaves the new segment without its state. */
static void a_start_stores_what_a_roll_did_not(void **state)
{
    struct one_log one;

    start(&one, 1);
    simclock_run_for_ms(&one.clock, 2000);
    (void)one_append(&one, batch_of(BUSY, 1));
    one_kill(&one);
    one_open(&one, false);
    one_show(&one);
    assert_int_equal(one_raise_start(&one, 2 * COUNT), ERR_NONE);
    assert_int_equal(log_truncate(one.log, 2 * COUNT, NULL), ERR_NONE);
    expect_both(&one);
    finish(&one);
}

/* Opens a new log with the leader's batches. */
static void copy_all(struct one_log *leader, struct one_log *copy)
{
    struct log_cursor cursor = {0};

    one_init(copy, 1);
    one_open(copy, false);
    while (log_end_offset(copy->log) < log_end_offset(leader->log)) {
        struct log_range range;
        char *bytes;

        assert_int_equal(log_read_written(leader->log,
                                          log_end_offset(copy->log), 1 << 20,
                                          &cursor, &range),
                         ERR_NONE);
        bytes = arena_alloc(&copy->arena, range.bytes);
        assert_int_equal(log_range_read(&range, bytes, NULL), ERR_NONE);
        assert_int_equal(log_copy(copy->log, str_sub(bytes, range.bytes), 0),
                         ERR_NONE);
        log_range_unpin(&range);
    }
    one_settle(copy);
}

/* BUSY's later batches are not committed, and are cut after the compaction. */
static void compaction_keeps_the_last_committed_batches(void **state)
{
    for (int32_t later = 0; later <= WINDOW; later++) {
        struct one_log logs[2];
        struct one_log *leader = &logs[0];
        int64_t committed;

        start(leader, 1);
        leader->config.compact = true; /* records without a key go */
        log_configure(leader->log, &leader->config);
        for (int i = 0; i < 3; i++) {
            (void)one_put(leader, batch_of(0, 0));
        }
        one_show(leader);
        committed = log_end_offset(leader->log);
        for (int32_t i = 1; i <= later; i++) {
            (void)one_put(leader, batch_of(BUSY, i));
        }
        simclock_run_for_ms(&leader->clock, 2000);
        log_compact(leader->log, 1000000);
        simclock_run_for_ms(&leader->clock, 2000);
        assert_true(one_count(leader, 0, 1000) < committed);
        copy_all(leader, &logs[1]);
        for (size_t i = 0; i < ARRAY_COUNT(logs); i++) {
            crash(&logs[i], 1);
            assert_int_equal(log_truncate(logs[i].log, committed, NULL),
                             ERR_NONE);
            expect_both(&logs[i]);
            finish(&logs[i]);
        }
    }
}

struct reading {
    struct log_export export;
    bool is_done;
};

static void reading_done(struct log_export *export)
{
    container_of(export, struct reading, export)->is_done = true;
}

/* The leader's producers below offset, in its arena. */
static struct str export_from(struct one_log *leader, int64_t offset,
                              uint32_t producers_max)
{
    struct reading reading = {.export = {.log = leader->log,
                                         .offset = offset,
                                         .producers_max = producers_max,
                                         .done = reading_done}};
    struct str bytes;

    log_export_producers(&reading.export);
    assert_true(simclock_run_until_set(&leader->clock, &reading.is_done, 1000));
    assert_int_equal(reading.export.err, ERR_NONE);
    bytes = arena_str(&leader->arena,
                      str_sub(reading.export.bytes, reading.export.count));
    mem_free(reading.export.bytes);
    return bytes;
}

static void start_copy(struct one_log *copy, int64_t offset, struct str bytes)
{
    one_init(copy, 1);
    one_open(copy, false);
    assert_false(log_lacks_producers(copy->log));
    assert_int_equal(log_restart_at(copy->log, offset, NULL), ERR_NONE);
    one_close(copy);
    one_open(copy, true);
    assert_true(log_lacks_producers(copy->log));
    assert_int_equal(log_import_producers(copy->log, bytes), ERR_NONE);
    assert_false(log_lacks_producers(copy->log));
}

/* Memory has only later batches of BUSY, so the leader reads its files. */
static void a_copy_gets_the_producers_below_each_offset(void **state)
{
    for (int64_t offset = 4; offset <= 14; offset++) {
        int32_t last = (int32_t)(offset / COUNT) - 2;
        struct one_log leader;
        struct one_log copy;

        start(&leader, 1);
        for (int32_t i = 1; i <= 2 * WINDOW; i++) {
            (void)one_put(&leader, batch_of(BUSY, i));
        }
        one_show(&leader);
        assert_int_equal(one_raise_start(&leader, offset), ERR_NONE);
        start_copy(&copy, offset, export_from(&leader, offset, 0));
        if (offset % COUNT != 0) {
            assert_int_equal(log_rewind(copy.log, offset - 1), ERR_NONE);
        }
        (void)one_put(&copy, batch_of(BUSY, last + 1));
        crash(&copy, (uint64_t)offset);
        assert_int_equal(log_truncate(copy.log, offset / COUNT * COUNT, NULL),
                         ERR_NONE);
        assert_int_equal(remembered(&copy, SILENT, 0), 0);
        assert_int_equal(remembered(&copy, BUSY, last), (last + 1) * COUNT);
        assert_int_equal(remembered(&copy, BUSY, last + 1), -1);
        finish(&copy);
        finish(&leader);
    }
}

static void copy_from(struct one_log *copy, struct one_log *leader)
{
    size_t count;
    uint8_t *bytes = one_read(leader, log_end_offset(copy->log), 500, &count);

    assert_int_equal(log_copy(copy->log, str_sub(bytes, count), 0), ERR_NONE);
    mem_free(bytes);
    one_settle(copy);
    one_show(copy);
}

static void a_copy_knows_the_transactions_around_its_start(void **state)
{
    for (int64_t offset = 1; offset <= 11; offset++) {
        struct one_log leader;
        struct one_log copy;

        copy_open(&leader, 1, 1 << 20);
        txn_write(&leader, "1aa 1+ 1bb 3cX 2dY 3! 2eY 2eY 2eY 2eY 2eY 2eY");
        assert_int_equal(one_raise_start(&leader, offset), ERR_NONE);
        start_copy(&copy, offset, export_from(&leader, offset, 0));
        copy_from(&copy, &leader);
        txn_write(&leader, "2! 0zz");
        copy_from(&copy, &leader);
        assert_int_equal(log_stable_end(copy.log), log_stable_end(leader.log));
        txn_write(&leader, "1+");
        copy_from(&copy, &leader);
        txn_assert_reads(&copy, offset <= 2 ? "bz" : "z");
        copy_end(&copy);
        copy_end(&leader);
    }
}

static void a_limit_leaves_out_the_longest_silent_producer(void **state)
{
    struct one_log leader;
    struct one_log copy;

    start(&leader, 1);
    start_copy(&copy, 2 * COUNT, export_from(&leader, 2 * COUNT, 1));
    assert_int_equal(remembered(&copy, SILENT, 0), -1);
    assert_int_equal(remembered(&copy, BUSY, 0), COUNT);
    finish(&copy);
    finish(&leader);
}

static void a_restart_forgets_the_producers_of_the_old_log(void **state)
{
    struct one_log one;

    start(&one, 1);
    one_close(&one); /* stores them as of its end */
    one_open(&one, true);
    assert_int_equal(log_restart_at(one.log, 2 * COUNT, NULL), ERR_NONE);
    assert_true(log_lacks_producers(one.log));
    assert_int_equal(log_import_producers(one.log, STR_LIT("bad")),
                     ERR_CORRUPT);
    assert_true(log_lacks_producers(one.log));
    finish(&one);
}

/* The disk fails at each call in turn, and then the power goes. */
static void a_crash_leaves_the_producers_or_the_need_for_them(void **state)
{
    struct one_log leader;
    struct str bytes;
    bool is_done = false;

    start(&leader, 1);
    bytes = export_from(&leader, 2 * COUNT, 0);
    for (uint64_t at = 1; !is_done; at++) {
        struct one_log copy;
        struct fault fault;

        one_init(&copy, at);
        fault_init(&fault, copy.disk);
        fault.for_good = true;
        simenv_close(copy.simenv);
        copy.simenv = simenv_open(&copy.clock, &fault.disk);
        one_open(&copy, false);
        fault_arm(&fault, at);
        is_done = !log_restart_at(copy.log, 2 * COUNT, NULL) &&
                  !log_import_producers(copy.log, bytes);
        fault_heal(&fault);
        crash(&copy, at);
        if (is_done ||
            (log_end_offset(copy.log) > 0 && !log_lacks_producers(copy.log))) {
            expect_both(&copy);
        }
        finish(&copy);
    }
    finish(&leader);
}

/* The copy has lost SILENT's second batch, which is deleted before a repair. A
 * truncation then replays the segment without it. */
static void a_copy_asks_again_for_the_producers_of_deleted_damage(void **state)
{
    for (int has_imported = 0; has_imported < 2; has_imported++) {
        struct one_log logs[2];
        struct one_log *copy = &logs[1];
        struct str bytes;

        for (size_t i = 0; i < ARRAY_COUNT(logs); i++) {
            copy_open(&logs[i], 1, 1 << 20);
            (void)one_put(&logs[i], batch_of(SILENT, 0));
            (void)one_put(&logs[i], batch_of(SILENT, 1));
            for (int32_t index = 0; index < 3; index++) {
                (void)one_put(&logs[i], batch_of(BUSY, index));
            }
            one_show(&logs[i]);
        }
        copy_rot(copy, 0, one_make(copy, batch_of(SILENT, 0)).len + 16);
        copy_scan(copy);
        assert_int_equal(log_truncate(copy->log, 4 * COUNT, NULL), ERR_NONE);
        if (has_imported) {
            bytes = export_from(&logs[0], 4 * COUNT, 0);
            assert_int_equal(log_import_producers(copy->log, bytes), ERR_NONE);
            assert_false(log_doubts_producers(copy->log));
        }
        (void)one_put(copy, batch_of(BUSY, 2));
        assert_int_equal(one_raise_start(copy, 2 * COUNT), ERR_NONE);
        assert_false(log_is_damaged(copy->log));
        assert_int_equal(log_truncate(copy->log, 3 * COUNT, NULL), ERR_NONE);
        if (log_doubts_producers(copy->log)) {
            bytes = export_from(&logs[0], 3 * COUNT, 0);
            assert_int_equal(log_import_producers(copy->log, bytes), ERR_NONE);
        }
        assert_int_equal(remembered(copy, SILENT, 1), COUNT);
        finish(copy);
        finish(&logs[0]);
    }
}

enum { CROWD = 200, CROWD_FIRST = 100 };

/* Appends a batch of BUSY, and waits for the point behind it. Returns the
 * offset of producer-state. */
static int64_t put_with_point(struct one_log *one, int32_t index)
{
    int64_t offset = -1;
    char *bytes = NULL;
    size_t count = 0;

    (void)one_put(one, batch_of(BUSY, index));
    simclock_run_for_ms(&one->clock, 2000);
    assert_int_equal(small_files_load_state(one->disk,
                                            ONE_FOLDER "/" NAMES_STATE, &offset,
                                            &bytes, &count, NULL),
                     ERR_NONE);
    mem_free(bytes);
    return offset;
}

static void start_crowded(struct one_log *one, uint64_t seed)
{
    one_init(one, seed);
    one->config.segment_bytes = 1 << 20;
    one_open(one, false);
    for (int64_t i = 0; i < CROWD; i++) {
        (void)one_put(one, batch_of(CROWD_FIRST + i, 0));
    }
}

static void a_large_state_waits_until_the_log_has_outgrown_it(void **state)
{
    struct one_log one;
    int64_t last = -1;
    int saves = 0;

    start_crowded(&one, 1);
    for (int32_t i = 0; i < 500; i++) {
        int64_t offset = put_with_point(&one, i);

        saves += offset != last;
        last = offset;
    }
    assert_in_range(saves, 3, 6); /* of 11 KB, for batches of 140 KB */
    finish(&one);
}

static void a_start_replays_the_batches_behind_an_old_state(void **state)
{
    for (uint64_t seed = 0; seed < 8; seed++) {
        struct one_log one;
        int32_t last = 20 + 25 * (int32_t)seed;

        start_crowded(&one, seed);
        for (int32_t i = 0; i <= last; i++) {
            (void)put_with_point(&one, i);
        }
        crash(&one, seed);
        assert_int_equal(remembered(&one, BUSY, last), (CROWD + last) * COUNT);
        for (int64_t i = 0; i < CROWD; i++) {
            assert_int_equal(remembered(&one, CROWD_FIRST + i, 0), i * COUNT);
        }
        finish(&one);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_crash_during_a_deletion_keeps_the_producers),
        cmocka_unit_test(segments_go_once_their_producers_are_stored),
        cmocka_unit_test(a_roll_stores_producers_with_queued_batches),
        cmocka_unit_test(a_point_stores_producers_with_unsynced_batches),
        cmocka_unit_test(a_start_stores_what_a_roll_did_not),
        cmocka_unit_test(compaction_keeps_the_last_committed_batches),
        cmocka_unit_test(a_copy_gets_the_producers_below_each_offset),
        cmocka_unit_test(a_copy_knows_the_transactions_around_its_start),
        cmocka_unit_test(a_limit_leaves_out_the_longest_silent_producer),
        cmocka_unit_test(a_restart_forgets_the_producers_of_the_old_log),
        cmocka_unit_test(a_crash_leaves_the_producers_or_the_need_for_them),
        cmocka_unit_test(a_copy_asks_again_for_the_producers_of_deleted_damage),
        cmocka_unit_test(a_large_state_waits_until_the_log_has_outgrown_it),
        cmocka_unit_test(a_start_replays_the_batches_behind_an_old_state),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
