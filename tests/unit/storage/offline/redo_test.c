/* redo_test.c - real logs lose their power, and the replay restores them. */
#include "base/arena.h"
#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "lib/fault.h"
#include "lib/fixture.h"
#include "lib/simdisk.h"
#include "lib/simenv.h"
#include "storage/log/log.h"
#include "lib/replay.h"
#include "io/loop/open_files.h"
#include "storage/wal/wal.h"
#include "storage/wal/wal_files.h"
#include <stdio.h>

enum { LOGS = 3, BATCH_BYTES_MAX = 200, LISTING_MAX = 4 };

struct partition {
    struct log *log;
    struct log_recovery report;
    struct log_append append;
    uint8_t batch[BATCH_BYTES_MAX];
};

static struct {
    struct simclock clock;
    struct simdisk *sim;
    struct disk *disk;
    struct simenv *simenv;
    struct wal *wal;
    struct partition partitions[LOGS];
    const char *suffix; /* of the file that find_file() looks for */
    char path[NAMES_PATH_BYTES];
} w;

static void must_not_fail(void *arg, const struct why *why)
{
    fail_msg("%s", why->text);
}

static void open_log(int number)
{
    struct partition *p = &w.partitions[number];
    char folder[32];
    struct log_options options = {.folder = folder,
                                  .topic = STR_LIT("t"),
                                  .topic_id = {{7}},
                                  .config = {.segment_bytes = 1 << 20,
                                             .segment_ms = INT64_MAX / 4,
                                             .segment_index_bytes = 1 << 20,
                                             .flush_commit = true},
                                  .wal = w.wal,
                                  .failed = must_not_fail};

    (void)snprintf(folder, sizeof(folder), "/log/t-%d", number);
    must(!log_open(simenv_env(w.simenv), &options, &p->log, &p->report, NULL));
}

static void start(void)
{
    struct wal_options options = {.env = simenv_env(w.simenv),
                                  .folder = "/log",
                                  .limits = wal_limits_default(),
                                  .failed = must_not_fail};

    options.limits.overlaps_min = 0;
    options.limits.grow_bytes = 100;
    options.limits.idle_ms = 5000;
    assert_int_equal(replay_all(w.disk, "/log", NULL), ERR_NONE);
    w.wal = wal_open(&options);
    for (int i = 0; i < LOGS; i++) {
        open_log(i);
    }
}

static void kill_process(void)
{
    simenv_crash(w.simenv);
    for (int i = 0; i < LOGS; i++) {
        log_abandon(w.partitions[i].log);
    }
    wal_abandon(w.wal);
}

static void lose_power(void)
{
    kill_process();
    simdisk_crash_losing_all(w.sim);
}

static void appended(struct log_append *append, enum err err)
{
    assert_int_equal(err, ERR_NONE);
}

static void do_append(void *arg)
{
    struct partition *p = arg;
    struct batch_options options = BATCH_OPTIONS;
    struct batch_builder builder;
    struct arena arena = {0};
    struct str batch;

    batch_builder_init(&builder, &arena, &options, BATCH_BYTES_MAX);
    batch_builder_add(&builder, &(struct batch_record){.value = STR_LIT("v")});
    must(batch_builder_finish(&builder, &batch) == ERR_NONE);
    memcpy(p->batch, batch.ptr, batch.len);
    p->append = (struct log_append){
        .batch = p->batch, .bytes = (uint32_t)batch.len, .done = appended};
    arena_reset(&arena);
    log_append(p->log, &p->append);
}

static void append(int number)
{
    struct partition *p = &w.partitions[number];

    simenv_run(w.simenv, do_append, p);
    simclock_run_for_ms(&w.clock, 30);
    assert_int_equal(log_flushed_end(p->log), log_end_offset(p->log));
}

/* Each log has one batch, which was synced in its segment. */
static int set_up(void **state)
{
    trace_level_set((enum trace_level) - 1);
    simclock_init(&w.clock, 1);
    w.sim = simdisk_open();
    w.disk = simdisk_disk(w.sim);
    w.simenv = simenv_open(&w.clock, w.disk);
    must(!disk_make_folder(w.disk, "/log", NULL));
    must(!disk_sync_folder(w.disk, "/", NULL));
    start();
    for (int i = 0; i < LOGS; i++) {
        append(i);
    }
    simclock_run_for_ms(&w.clock, 1500);
    return 0;
}

static int tear_down(void **state)
{
    kill_process();
    open_files_limit(0);
    simenv_close(w.simenv);
    simdisk_close(w.sim);
    simclock_fini(&w.clock);
    return 0;
}

static void see_name(void *arg, const char *name, bool is_folder)
{
    if (names_ends_with(name, w.suffix)) {
        names_join(w.path, "/log", name);
    }
}

/* Sets w.path. */
static bool find_file(const char *suffix)
{
    w.suffix = suffix;
    w.path[0] = '\0';
    must(!disk_list(w.disk, "/log", see_name, NULL, NULL));
    return w.path[0] != '\0';
}

static uint64_t wal_appends(void)
{
    return counter_get(&wal_counts(w.wal)->appends);
}

static void expect_log(int number, int64_t end, int64_t damaged_offset)
{
    assert_int_equal(w.partitions[number].report.end_offset, end);
    assert_int_equal(w.partitions[number].report.damaged_offset,
                     damaged_offset);
}

static void replay_with_fault(struct fault *fault, void *arg)
{
    enum err err;

    set_up(NULL);
    append(0);
    append(1);
    append(0);
    assert_int_equal(wal_appends(), 3);
    lose_power();
    fault->inner = w.disk;
    err = replay_all(&fault->disk, "/log", NULL);
    assert_true(!err || fault->failed > 0);
    simdisk_crash_losing_all(w.sim);
    assert_true(err || !find_file(".wal"));
    start();
    expect_log(0, 3, -1);
    expect_log(1, 2, -1);
    tear_down(NULL);
}

static void no_failing_call_of_a_replay_loses_a_record(void **state)
{
    struct fault fault;

    fault_init(&fault, NULL);
    fault_each(&fault, replay_with_fault, NULL);
}

static void a_damaged_record_is_reported_and_the_rest_replayed(void **state)
{
    append(0);
    append(1);
    append(0);
    lose_power();
    assert_true(find_file(".wal"));
    assert_true(simdisk_rot(w.sim, w.path, WAL_HEADER_BYTES + 10, 1));
    start();
    expect_log(0, 3, 1);
    expect_log(1, 2, -1);
    assert_true(find_file(".wal.cut"));
    assert_false(find_file(".wal"));
}

static void skip_gaps(void)
{
    must(!replay_with(w.disk, "/log", (struct redo_options){.skips_gaps = true},
                      NULL));
    assert_true(find_file(".wal.cut"));
}

static void a_segment_that_retention_deleted_is_not_a_gap(void **state)
{
    append(0);
    lose_power();
    must(!disk_rename(w.disk, "/log/t-0/00000000000000000000.log",
                      "/log/t-0/00000000000000000002.log", NULL));
    assert_int_equal(replay_all(w.disk, "/log", NULL), ERR_NONE);
    start();
}

static void a_replay_does_not_create_a_deleted_segment(void **state)
{
    const char *segment = "/log/t-0/00000000000000000000.log";

    append(0);
    lose_power();
    must(!disk_remove(w.disk, segment, NULL));
    assert_int_equal(replay_all(w.disk, "/log", NULL), ERR_DAMAGED);
    assert_true(find_file(".wal"));
    skip_gaps();
    assert_false(disk_exists(w.disk, segment));
    start();
    expect_log(0, 2, 0);
}

static void appends_without_their_segment_commit_nothing(void **state)
{
    append(0);
    log_set_visible_end(w.partitions[0].log, 2);
    append(0);
    lose_power();
    must(!disk_remove(w.disk, "/log/t-0/00000000000000000000.log", NULL));
    skip_gaps();
    start();
    assert_true(w.partitions[0].report.visible_end < 2);
}

static void a_deleted_file_fails_the_replay_until_its_mark_goes(void **state)
{
    struct redo *preview;
    struct why why;

    append(0);
    lose_power();
    assert_true(find_file(".wal"));
    must(!disk_rename(w.disk, w.path, "/log/aside", NULL));
    assert_int_equal(redo_preview(w.disk, "/log", &preview, NULL), ERR_DAMAGED);
    redo_free(preview);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(replay_all(w.disk, "/log", &why), ERR_DAMAGED);
        assert_non_null(strstr(why.text, "rm /log/*.expected"));
    }
    assert_true(find_file(".expected"));
    must(!disk_remove(w.disk, w.path, NULL));
    start();
    expect_log(0, 1, -1);
}

/* The salts of the write-ahead files in "/log", and those of the marks. */
struct listing {
    uint64_t files[LISTING_MAX];
    uint64_t marks[LISTING_MAX];
    int file_count;
    int mark_count;
};

static struct {
    const struct disk_ops *inner;
    struct listing synced;
    int unsafe_count; /* marks that a power cut could leave without a file */
} order;

static void add_to_listing(void *arg, const char *name, bool is_folder)
{
    struct listing *listing = arg;
    struct wal_name file;
    uint64_t mark;

    must(MAX(listing->file_count, listing->mark_count) < LISTING_MAX);
    if (wal_name_parse(name, &file)) {
        listing->files[listing->file_count++] = file.salt;
    } else if (wal_mark_parse(name, &mark)) {
        listing->marks[listing->mark_count++] = mark;
    }
}

static struct listing list_folder(void)
{
    struct listing listing = {0};

    must(!disk_list(w.disk, "/log", add_to_listing, &listing, NULL));
    return listing;
}

static int count_missing(const struct listing *marks,
                         const struct listing *files)
{
    int missing = marks->mark_count;

    for (int i = 0; i < marks->mark_count; i++) {
        for (int k = 0; k < files->file_count; k++) {
            missing -= marks->marks[i] == files->files[k];
        }
    }
    return missing;
}

/* During this sync, each name may be in its old or in its new state. */
static enum err check_and_sync_folder(struct disk *disk, const char *path,
                                      struct why *why)
{
    if (strcmp(path, "/log") == 0) {
        struct listing now = list_folder();

        order.unsafe_count += count_missing(&now, &now) +
                              count_missing(&now, &order.synced) +
                              count_missing(&order.synced, &now);
        order.synced = now;
    }
    return order.inner->sync_folder(disk, path, why);
}

static void append_until_checkpoint(uint64_t count)
{
    for (int i = 0; counter_get(&wal_counts(w.wal)->checkpoints) < count; i++) {
        append(i % LOGS);
    }
}

/* Ext4 without a journal writes the blocks of a folder in any order. */
static void no_order_of_names_leaves_a_mark_without_its_file(void **state)
{
    static struct disk_ops ops;

    order.inner = w.disk->ops;
    order.synced = list_folder();
    ops = *order.inner;
    ops.sync_folder = check_and_sync_folder;
    w.disk->ops = &ops;
    append_until_checkpoint(3);
    assert_int_equal(list_folder().file_count, 2);
    simclock_run_for_ms(&w.clock, 20000);
    assert_false(find_file(".wal"));
    append(0);
    assert_true(find_file(WAL_MARK));
    kill_process();
    start();
    assert_false(find_file(WAL_MARK));
    assert_int_equal(order.unsafe_count, 0);
}

/* The spare has no valid record. */
static void only_the_spare_may_be_deleted(void **state)
{
    char *paths[2];
    int refusals = 0;

    append_until_checkpoint(2);
    append(0);
    lose_power();
    for (int i = 0; i < 2; i++) {
        assert_true(find_file(".wal"));
        paths[i] = mem_dupz(w.path);
        must(!disk_rename(w.disk, paths[i], i ? "/log/1" : "/log/0", NULL));
    }
    for (int i = 0; i < 2; i++) {
        struct redo *preview;

        must(!disk_rename(w.disk, i ? "/log/1" : "/log/0", paths[i], NULL));
        refusals += redo_preview(w.disk, "/log", &preview, NULL) == ERR_DAMAGED;
        redo_free(preview);
        must(!disk_remove(w.disk, paths[i], NULL));
        mem_free(paths[i]);
    }
    assert_int_equal(refusals, 1);
    assert_true(find_file(WAL_MARK));
    must(!disk_remove(w.disk, w.path, NULL));
    start();
}

static void do_truncate(void *arg)
{
    must(log_truncate(((struct partition *)arg)->log, 3, NULL) == ERR_NONE);
}

static enum err refuse_folder_sync(struct disk *disk, const char *path,
                                   struct why *why)
{
    return strcmp(path, "/log") == 0 && !find_file(".wal")
               ? why_set(why, ERR_DISK, "killed")
               : disk_sync_folder(w.disk, path, why);
}

/* A kill comes between the removal of the last file and the folder's sync. */
static void a_removed_file_does_not_undo_a_later_truncation(void **state)
{
    struct disk_ops ops;
    struct fault fault;

    for (int i = 0; i < 3; i++) {
        append(0);
    }
    kill_process();
    fault_init(&fault, w.disk);
    ops = *fault.disk.ops;
    ops.sync_folder = refuse_folder_sync;
    fault.disk.ops = &ops;
    assert_int_equal(replay_all(&fault.disk, "/log", NULL), ERR_DISK);
    assert_false(find_file(".wal"));
    start();
    simenv_run(w.simenv, do_truncate, &w.partitions[0]);
    lose_power();
    assert_true(find_file(".wal"));
    start();
    expect_log(0, 3, -1);
}

static struct {
    struct disk_ops ops;
    const struct disk_ops *inner;
    int writes;
} full;

/* Every second write to a segment finds no space. */
static enum err write_or_refuse(struct file *file, uint64_t position,
                                const struct iovec *parts, int count,
                                struct why *why)
{
    return names_ends_with(file->path, ".log") && ++full.writes % 2 == 0
               ? why_set(why, ERR_FULL, "full")
               : full.inner->write(file, position, parts, count, why);
}

static void replay_on_a_full_volume(struct fault *fault, void *seed)
{
    enum err err;

    set_up(NULL);
    for (int i = 0; i < 3; i++) {
        append(0);
        append(1);
    }
    simenv_run(w.simenv, do_truncate, &w.partitions[0]);
    for (int i = 0; i < 3; i++) {
        log_set_visible_end(w.partitions[2].log, i + 1);
        append(2);
        append(1);
    }
    lose_power();
    fault->inner = w.disk;
    full.inner = fault->disk.ops;
    full.ops = *full.inner;
    full.ops.write = write_or_refuse;
    full.writes = 0;
    fault->disk.ops = &full.ops;
    err = replay_all(&fault->disk, "/log", NULL);
    fault->disk.ops = full.inner;
    assert_true(err ? fault->failed > 0 : full.writes > 10);
    if (*(uint64_t *)seed == 0) {
        simdisk_crash_losing_all(w.sim);
    } else {
        simdisk_crash(w.sim, *(uint64_t *)seed + fault->at);
    }
    start();
    expect_log(0, 3, -1);
    expect_log(1, 7, -1);
    expect_log(2, 4, -1);
    assert_int_equal(w.partitions[2].report.visible_end, 3);
    /* Half a write within a sector causes a false warning, but no loss. */
    assert_true(fault->tears || !find_file(".wal.cut"));
    tear_down(NULL);
}

static void no_crash_of_a_replay_that_makes_room_loses_a_record(void **state)
{
    for (uint64_t seed = 0; seed < 3; seed++) {
        struct fault fault;

        fault_init(&fault, NULL);
        fault_each(&fault, replay_on_a_full_volume, &seed);
    }
}

/* The kill may have come between a truncation and its sync. */
static void the_first_sync_after_a_crash_is_direct(void **state)
{
    kill_process();
    start();
    append(0);
    assert_int_equal(wal_appends(), 0);
    append(0);
    assert_int_equal(wal_appends(), 1);
}

static void a_truncation_keeps_the_high_watermark(void **state)
{
    struct partition *p = &w.partitions[0];

    append(0);
    append(0);
    log_set_visible_end(p->log, 2);
    append(0);
    simenv_run(w.simenv, do_truncate, p);
    lose_power();
    start();
    expect_log(0, 3, -1);
    assert_int_equal(p->report.visible_end, 2);
}

static void logs_beyond_half_of_the_open_files_sync_directly(void **state)
{
    open_files_limit(4);
    for (int i = 0; i < LOGS; i++) {
        append(i);
    }
    assert_int_equal(wal_appends(), 2);
    simclock_run_for_ms(&w.clock, 20000);
    assert_false(find_file(".wal"));
    append(2);
    assert_int_equal(wal_appends(), 3);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_failing_call_of_a_replay_loses_a_record),
        cmocka_unit_test(no_crash_of_a_replay_that_makes_room_loses_a_record),
        TEST(a_damaged_record_is_reported_and_the_rest_replayed),
        TEST(a_replay_does_not_create_a_deleted_segment),
        TEST(a_segment_that_retention_deleted_is_not_a_gap),
        TEST(appends_without_their_segment_commit_nothing),
        TEST(a_deleted_file_fails_the_replay_until_its_mark_goes),
        TEST(no_order_of_names_leaves_a_mark_without_its_file),
        TEST(only_the_spare_may_be_deleted),
        TEST(a_removed_file_does_not_undo_a_later_truncation),
        TEST(the_first_sync_after_a_crash_is_direct),
        TEST(a_truncation_keeps_the_high_watermark),
        TEST(logs_beyond_half_of_the_open_files_sync_directly),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
