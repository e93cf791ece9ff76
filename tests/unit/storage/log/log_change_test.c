/* log_change_test.c - changes in steps that meet a full disk or a kill. */
#include "unit/storage/log/two_logs.h"

#include "storage/log/log_change.h"

#define KEPT ONE_FOLDER "/kept.cut"

enum { BATCHES = 30, END = 3 * BATCHES, CUT = 72, WAIT_MS = 3000 };

static struct one_log one;
static const struct disk_ops *inner;
static const char *full_name; /* files with it find no space; may be NULL */
static enum err change_err;
static bool has_moved;

static enum err sync_or_refuse(struct file *file, struct why *why)
{
    return full_name != NULL && strstr(file->path, full_name) != NULL
               ? why_set(why, ERR_FULL, "no space")
               : inner->sync(file, why);
}

static enum err refuse_folder(struct disk *disk, const char *path,
                              struct why *why)
{
    return full_name != NULL && strcmp(path, full_name) == 0
               ? why_set(why, ERR_DISK, "killed")
               : inner->sync_folder(disk, path, why);
}

static struct disk_ops *begin(int batches)
{
    static struct disk_ops ops;

    one_init(&one, 1);
    inner = one.disk->ops;
    ops = *inner;
    ops.sync = sync_or_refuse;
    one.disk->ops = &ops;
    full_name = NULL;
    has_moved = false;
    one.config.segment_bytes = 3000;
    one_open(&one, false);
    copy_fill(&one, 0, batches);
    simclock_run_for_ms(&one.clock, WAIT_MS);
    return &ops;
}

static void end_after_power_cut(int64_t end)
{
    one_kill(&one);
    simdisk_crash_losing_all(one.sim);
    full_name = NULL;
    one_open(&one, false);
    assert_int_equal(log_end_offset(one.log), end);
    assert_false(log_is_damaged(one.log));
    assert_int_equal(one.failures, 0);
    one_close(&one);
    one_fini(&one);
}

static void make_room(void)
{
    full_name = NULL;
    simclock_run_for_ms(&one.clock, WAIT_MS);
    assert_false(log_is_changing(one.log));
}

static void moved(void *arg)
{
    has_moved = true;
}

static void changed(void *arg, enum err err)
{
    change_err = err;
}

static void do_change(void *arg)
{
    log_change_start(one.log, arg);
}

static void start_change(enum log_change_kind kind, int64_t offset)
{
    change_err = ERR_BUSY;
    simenv_run(one.simenv, do_change,
               &(struct log_change_order){kind, offset, moved, changed, NULL});
}

/* ERR_BUSY: it still runs. */
static enum err change(enum log_change_kind kind, int64_t offset)
{
    start_change(kind, offset);
    simclock_run_for_ms(&one.clock, WAIT_MS);
    return change_err;
}

static void a_full_disk_ends_a_change_before_its_cut(void **state)
{
    begin(BATCHES);
    full_name = NAMES_EPOCHS;
    assert_false(log_begin_epoch(one.log, 7, NULL));
    assert_int_equal(change(LOG_CHANGE_TRUNCATE, CUT), ERR_FULL);
    make_room();
    end_after_power_cut(END);
}

static void a_restart_without_room_never_stores_its_start(void **state)
{
    begin(BATCHES);
    full_name = NAMES_START;
    assert_int_equal(change(LOG_CHANGE_RESTART, END + 10), ERR_FULL);
    make_room();
    assert_false(disk_exists(one.disk, ONE_FOLDER "/" NAMES_START));
    end_after_power_cut(END);
}

static void retention_runs_while_a_cut_waits_for_room(void **state)
{
    begin(BATCHES);
    one_show(&one);
    full_name = NAMES_EPOCHS;
    assert_int_equal(change(LOG_CHANGE_TRUNCATE, CUT), ERR_BUSY);
    one.config.retention_ms = 1;
    log_configure(one.log, &one.config);
    (void)log_retain(one.log, one.clock.wall_start_ms);
    assert_true(log_local_start(one.log) > 0);
    make_room();
    assert_int_equal(change_err, ERR_NONE);
    end_after_power_cut(CUT);
}

static void nothing_is_cut_if_the_kept_file_finds_no_room(void **state)
{
    begin(BATCHES);
    assert_false(disk_write_synced(one.disk, KEPT, "x", 1, NULL));
    full_name = KEPT;
    log_sync_kept(one.log, KEPT);
    assert_int_equal(change(LOG_CHANGE_TRUNCATE, CUT), ERR_FULL);
    assert_false(has_moved || disk_exists(one.disk, KEPT));
    assert_int_equal(change(LOG_CHANGE_TRUNCATE, CUT), ERR_NONE);
    end_after_power_cut(CUT);
}

static void do_cancel(void *arg)
{
    log_change_cancel(one.log);
}

static void a_running_load_can_be_cancelled(void **state)
{
    begin(BATCHES);
    start_change(LOG_CHANGE_LOAD, 0);
    simenv_run(one.simenv, do_cancel, NULL);
    make_room();
    assert_int_equal(change_err, ERR_CANCELLED);
    assert_int_equal(change(LOG_CHANGE_LOAD, 0), ERR_NONE);
    end_after_power_cut(END);
}

static void open_without_sync(void)
{
    struct log_options options = {.folder = ONE_FOLDER,
                                  .topic = STR_LIT("orders"),
                                  .topic_id = {{1, 2, 3}},
                                  .config = one.config,
                                  .failed = one_failed,
                                  .failed_arg = &one};

    assert_false(log_open_unsynced(simenv_env(one.simenv), &options, &one.log,
                                   &one.report, NULL));
}

static void open_unsynced(void)
{
    open_without_sync();
    if (log_needs_sync(one.log)) {
        assert_int_equal(change(LOG_CHANGE_SYNC, 0), ERR_NONE);
    }
}

static void a_recovery_without_room_flushes_all_records(void **state)
{
    begin(0);
    (void)one_append(&one, (struct one_batch){.count = 3});
    one_kill(&one);
    full_name = NAMES_EPOCHS;
    open_unsynced();
    assert_int_equal(log_flushed_end(one.log), 3);
    end_after_power_cut(3);
}

static void do_flush(void *arg)
{
    log_flush(one.log);
}

/* Retention asks for such a sync, while other partitions are still opened. */
static void a_sync_before_a_recovery_ends_keeps_the_high_watermark(void **state)
{
    begin(2);
    one_show(&one);
    simclock_run_for_ms(&one.clock, WAIT_MS);
    (void)one_append(&one, (struct one_batch){.count = 3});
    one_kill(&one);
    open_without_sync();
    assert_true(log_needs_sync(one.log));
    assert_int_equal(one.report.visible_end, 6);
    simenv_run(one.simenv, do_flush, NULL);
    simclock_run_for_ms(&one.clock, WAIT_MS);
    one_kill(&one);
    one_open(&one, false);
    assert_int_equal(one.report.visible_end, 6);
    end_after_power_cut(9);
}

static void a_start_syncs_a_cut_that_a_kill_has_interrupted(void **state)
{
    for (int defers = 0; defers < 2; defers++) {
        uint64_t syncs;

        begin(BATCHES);
        start_change(LOG_CHANGE_TRUNCATE, END - 3);
        while (!has_moved) {
            assert_true(simclock_step(&one.clock));
        }
        one_kill(&one);
        if (defers) {
            open_unsynced();
        } else {
            one_open(&one, false);
        }
        one_kill(&one);
        syncs = simdisk_sync_count(one.sim);
        one_open(&one, false);
        assert_int_equal(simdisk_sync_count(one.sim), syncs);
        end_after_power_cut(END - 3);
    }
}

static void a_start_syncs_the_name_of_a_new_restarted_log(void **state)
{
    struct disk_ops *ops = begin(0);

    ops->sync = inner->sync;
    ops->sync_folder = refuse_folder;
    full_name = "/log";
    assert_int_equal(log_restart_at(one.log, 5, NULL), ERR_DISK);
    one_kill(&one);
    one.failures = 0;
    full_name = NULL;
    one_open(&one, false);
    (void)one_put(&one, (struct one_batch){.count = 1});
    end_after_power_cut(6);
}

static enum err refuse_removal(struct disk *disk, const char *path,
                               struct why *why)
{
    return names_ends_with(path, NAMES_DEEP)
               ? why_set(why, ERR_DISK, "the test says so")
               : inner->remove(disk, path, why);
}

static void a_cut_fails_if_a_newer_state_of_producers_stays(void **state)
{
    struct disk_ops *ops = begin(2);

    copy_restart(&one);
    ops->remove = refuse_removal;
    assert_int_equal(log_truncate(one.log, 3, NULL), ERR_DISK);
    ops->remove = inner->remove;
    one.failures = 0;
    end_after_power_cut(3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_disk_ends_a_change_before_its_cut),
        cmocka_unit_test(a_restart_without_room_never_stores_its_start),
        cmocka_unit_test(retention_runs_while_a_cut_waits_for_room),
        cmocka_unit_test(nothing_is_cut_if_the_kept_file_finds_no_room),
        cmocka_unit_test(a_running_load_can_be_cancelled),
        cmocka_unit_test(a_recovery_without_room_flushes_all_records),
        cmocka_unit_test(
            a_sync_before_a_recovery_ends_keeps_the_high_watermark),
        cmocka_unit_test(a_start_syncs_a_cut_that_a_kill_has_interrupted),
        cmocka_unit_test(a_start_syncs_the_name_of_a_new_restarted_log),
        cmocka_unit_test(a_cut_fails_if_a_newer_state_of_producers_stays),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
