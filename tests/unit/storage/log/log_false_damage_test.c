/* log_false_damage_test.c - accidents that lose nothing report no damage. */
#include "storage/offline/dump.h"
#include "lib/fault.h"
#include "storage/log/log_private.h"
#include "storage/files/names.h"
#include "unit/storage/log/one_log.h"

enum { BATCHES = 10, SEGMENT_BYTES = 1000, VALUE_BYTES = 200 };

static const struct one_batch batch = {.count = 1, .value_bytes = VALUE_BYTES};

/* A log with several segments, on a disk that can fail. */
static void begin(struct one_log *one, struct fault *fault)
{
    one_init(one, 1);
    simenv_close(one->simenv);
    fault_init(fault, one->disk);
    one->disk = &fault->disk;
    one->simenv = simenv_open(&one->clock, one->disk);
    one->config.segment_bytes = SEGMENT_BYTES;
    one_open(one, false);
    for (int i = 0; i < BATCHES; i++) {
        (void)one_put(one, batch);
    }
    one_show(one);
    one_settle(one);
}

static void assert_sound_after_power_cut(struct one_log *one,
                                         struct fault *fault, uint64_t seed)
{
    one_kill(one);
    fault_heal(fault);
    simdisk_crash(one->sim, seed);
    one_open(one, false);
    assert_int_equal(one->report.damaged_count, 0);
    assert_false(log_is_damaged(one->log));
}

/* Returns whether the fault came before the end of the restart. */
static bool interrupt_restart(int64_t offset, uint64_t call, uint64_t seed)
{
    struct one_log one;
    struct fault fault;
    bool has_failed;

    begin(&one, &fault);
    for (int i = 0; i < 4; i++) {
        (void)one_append(&one, batch); /* not synced, so it may be torn */
    }
    fault.for_good = true;
    fault_arm(&fault, call);
    has_failed = log_restart_at(one.log, offset, NULL) != ERR_NONE;
    assert_sound_after_power_cut(&one, &fault, seed);
    assert_true(log_local_start(one.log) == offset ||
                (has_failed && log_end_offset(one.log) >= BATCHES));
    one_close(&one);
    one_fini(&one);
    return has_failed;
}

static void a_crash_in_a_restart_is_no_damage(void **state)
{
    static const int64_t offsets[] = {0, 4, 6, BATCHES, BATCHES + 5};

    for (size_t i = 0; i < ARRAY_COUNT(offsets); i++) {
        for (uint64_t run = 0; interrupt_restart(offsets[i], 1 + run / 4, run);
             run++) {
        }
    }
}

static void a_failed_look_at_a_new_segment_is_no_damage(void **state)
{
    bool has_failed = true;

    for (uint64_t call = 1; has_failed; call++) {
        struct one_log one;
        struct fault fault;

        begin(&one, &fault);
        fault.kinds = FAULT_READ;
        fault_arm(&fault, call);
        (void)one_append(&one,
                         (struct one_batch){.count = 1, .value_bytes = 800});
        has_failed = fault.failed > 0;
        fault_heal(&fault);
        for (int i = 0; i < BATCHES && one.failures == 0; i++) {
            (void)one_put(&one, (struct one_batch){.count = 1});
        }
        one_settle(&one);
        assert_sound_after_power_cut(&one, &fault, call);
        assert_true(log_end_offset(one.log) >= BATCHES);
        one_close(&one);
        one_fini(&one);
    }
}

static uint64_t count_problems(struct one_log *one)
{
    struct dump_counts counts;

    assert_int_equal(dump_folder(one->disk, ONE_FOLDER,
                                 &(struct dump_options){0}, &counts, NULL),
                     ERR_NONE);
    return counts.problems;
}

static void append_key(struct one_log *one)
{
    struct one_append *a = one_start(one, batch);
    struct batch_options options = BATCH_OPTIONS;
    struct batch_builder builder;
    struct str bytes;

    batch_builder_init(&builder, &one->arena, &options, 256);
    batch_builder_add(&builder, &(struct batch_record){.key = STR_LIT("k"),
                                                       .value = STR_LIT("v")});
    assert_int_equal(batch_builder_finish(&builder, &bytes), ERR_NONE);
    a->append.batch = (uint8_t *)(uintptr_t)bytes.ptr;
    a->append.bytes = (uint32_t)bytes.len;
    simenv_run(one->simenv, one_do_append, a);
}

/* Fills some segments with records of one key. */
static void put_keys(struct one_log *one)
{
    for (int i = 0; i < 3 * BATCHES; i++) {
        append_key(one);
    }
    simclock_run_for_ms(&one->clock, 3000);
    one_show(one);
}

static void begin_compacted(struct one_log *one)
{
    one_init(one, 1);
    one->config.segment_bytes = SEGMENT_BYTES;
    one->config.compact = true;
    one->config.retain = false;
    one->config.compaction_lag_ms_max = INT64_MAX;
    one_open(one, false);
}

static void compact(void *arg)
{
    struct one_log *one = arg;

    log_compact(one->log, env_wall_ms(simenv_env(one->simenv)));
}

/* The list ends at a segment that a later compaction has merged. */
static void an_old_list_without_a_point_is_no_damage(void **state)
{
    const char *path = ONE_FOLDER "/" NAMES_SEGMENTS;
    struct one_log one;
    char *list = NULL;
    size_t count = 0;

    begin_compacted(&one);
    for (int round = 0; round < 4; round++) {
        put_keys(&one);
        if (list == NULL) {
            assert_false(
                disk_read_all(one.disk, path, 4096, &list, &count, NULL));
        }
        simenv_run(one.simenv, compact, &one);
        simclock_run_for_ms(&one.clock, 3000);
    }
    one_kill(&one);
    assert_false(disk_replace(one.disk, path, list, count, NULL));
    assert_false(disk_remove(one.disk, ONE_FOLDER "/" NAMES_POINT, NULL));
    assert_int_equal(count_problems(&one), 0);
    one_open(&one, false);
    assert_int_equal(one.report.damaged_count, 0);
    assert_int_equal(log_end_offset(one.log), 12 * BATCHES);
    mem_free(list);
    one_close(&one);
    one_fini(&one);
}

/* After the kill, the synced point lies in a segment that is then compacted. */
static void a_compaction_after_a_kill_survives_a_power_cut(void **state)
{
    struct one_log one;
    int64_t end;

    begin_compacted(&one);
    put_keys(&one);
    for (int i = 0; i < 2 * BATCHES; i++) {
        append_key(&one);
    }
    end = log_end_offset(one.log);
    while (log_flushed_end(one.log) < end) {
        assert_true(simclock_step(&one.clock));
    }
    one_kill(&one);
    one_open(&one, false);
    one_show(&one);
    simenv_run(one.simenv, compact, &one);
    while (log_compact_is_busy(one.log)) {
        assert_true(simclock_step(&one.clock));
    }
    one_kill(&one);
    simdisk_crash_losing_all(one.sim);
    one_open(&one, false);
    assert_int_equal(one.report.damaged_count, 0);
    assert_int_equal(log_end_offset(one.log), end);
    one_close(&one);
    one_fini(&one);
}

/* The lowered point has the number of the one that could not be synced. */
static void a_note_does_not_outlive_a_lowered_point(void **state)
{
    struct small_files_point found = {.offset = -1};
    struct one_log one;
    struct fault fault;
    struct point point;
    bool is_lowered;

    one_init(&one, 1);
    fault_init(&fault, one.disk);
    fault.kinds = FAULT_SYNC;
    fault.err = ERR_LIMIT;
    fault_arm(&fault, 2); /* the sync of the folder */
    point_init(&point, &fault.disk, "/log", &found);
    found.offset = 6;
    assert_int_equal(point_store(&point, 0, &found, NULL), ERR_LIMIT);
    found.offset = 12;
    assert_false(point_note(&point, 0, &found, NULL));
    found.offset = 3;
    assert_false(point_lower(&point, &found, 12, false, &is_lowered, NULL));
    assert_false(small_files_load_point(one.disk, "/log", &found, NULL));
    assert_int_equal(found.offset, 3);
    point_fini(&point);
    one_fini(&one);
}

/* A crash came in a restart, before the old epochs were removed. */
static void old_epochs_of_an_empty_log_are_no_damage(void **state)
{
    static const char epochs[] = "0\n2\n1 0\n5 1\n";
    struct one_append *a;
    struct one_log one;

    one_init(&one, 1);
    assert_false(disk_make_folder(one.disk, ONE_FOLDER, NULL));
    assert_false(disk_replace(one.disk, ONE_FOLDER "/" NAMES_EPOCHS, epochs,
                              strlen(epochs), NULL));
    one_open(&one, false);
    for (int i = 0; i < 3; i++) {
        a = one_start(&one, batch);
        a->append.leader_epoch = 2;
        simenv_run(one.simenv, one_do_append, a);
    }
    one_kill(&one);
    one_open(&one, false);
    assert_int_equal(one.report.damaged_count, 0);
    one_close(&one);
    one_fini(&one);
}

/* Retention could not remove the oldest segment, and the point is lost. */
static void a_segment_below_the_start_does_not_end_the_log(void **state)
{
    const char *path = ONE_FOLDER "/00000000000000000000.log";
    struct one_log one;
    struct fault fault;
    char *bytes = NULL;
    size_t count = 0;

    begin(&one, &fault);
    assert_false(disk_read_all(one.disk, path, 4096, &bytes, &count, NULL));
    assert_false(one_raise_start(&one, 6));
    one_close(&one);
    assert_false(disk_replace(one.disk, path, bytes, count, NULL));
    assert_false(disk_remove(one.disk, ONE_FOLDER "/" NAMES_POINT, NULL));
    assert_false(disk_remove(one.disk, ONE_FOLDER "/" NAMES_SEGMENTS, NULL));
    one_open(&one, false);
    assert_int_equal(one.report.damaged_count, 0);
    assert_int_equal(log_end_offset(one.log), BATCHES);
    mem_free(bytes);
    one_close(&one);
    one_fini(&one);
}

static void a_torn_snapshot_is_no_problem(void **state)
{
    static const char zeros[512];
    const char *path = ONE_FOLDER "/00000000000000000030.snapshot";
    struct one_log one;
    char *bytes = NULL;
    size_t count = 0;

    one_init(&one, 1);
    one_open(&one, false);
    for (int id = 1; id <= 30; id++) {
        (void)one_put(&one, (struct one_batch){.count = 1, .producer_id = id});
    }
    one_close(&one);
    assert_false(disk_read_all(one.disk, path, 4096, &bytes, &count, NULL));
    assert_false(disk_replace(one.disk, path, bytes, 512, NULL));
    assert_int_equal(count_problems(&one), 0);
    for (size_t at = 0; at < count; at += sizeof(zeros)) {
        char *torn = mem_dup(bytes, count);

        memcpy(torn + at, zeros, MIN(count - at, sizeof(zeros)));
        assert_false(disk_replace(one.disk, path, torn, count, NULL));
        assert_int_equal(count_problems(&one), 0);
        mem_free(torn);
    }
    mem_free(bytes);
    one_fini(&one);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_crash_in_a_restart_is_no_damage),
        cmocka_unit_test(a_failed_look_at_a_new_segment_is_no_damage),
        cmocka_unit_test(an_old_list_without_a_point_is_no_damage),
        cmocka_unit_test(a_compaction_after_a_kill_survives_a_power_cut),
        cmocka_unit_test(a_note_does_not_outlive_a_lowered_point),
        cmocka_unit_test(old_epochs_of_an_empty_log_are_no_damage),
        cmocka_unit_test(a_segment_below_the_start_does_not_end_the_log),
        cmocka_unit_test(a_torn_snapshot_is_no_problem),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
