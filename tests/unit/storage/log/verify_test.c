/* verify_test.c - the files of an open log are damaged, and slices find it. */
#include "lib/fault.h"
#include "storage/files/names.h"
#include "storage/files/small_files.h"
#include "unit/storage/log/one_log.h"
#include "storage/log/verify.h"

/* Three segments; the last one is active, and has index entries on disk. */
enum { RECORDS = 2, SEGMENT = 40, BATCHES = 3 * SEGMENT - 2, BYTES = 117 };
enum { SECOND = SEGMENT * RECORDS, THIRD = 2 * SECOND };
enum { END = BATCHES * RECORDS };

struct slice {
    struct verify verify;
    int64_t batches;
    bool is_done;
};

struct pass {
    int64_t batches;
    uint32_t rebuilt;
    enum err err;
};

static void count_batch(struct verify *verify, const struct batch_header *h,
                        const uint8_t *batch)
{
    container_of(verify, struct slice, verify)->batches++;
}

static void note_done(struct verify *verify)
{
    container_of(verify, struct slice, verify)->is_done = true;
}

static void do_slice(void *arg)
{
    verify_slice(arg);
}

static void begin(struct one_log *one, struct slice *slice, int64_t from,
                  bool checks_files)
{
    *slice = (struct slice){.verify = {.log = one->log,
                                       .checks_files = checks_files,
                                       .topic_id = {{1, 2, 3}},
                                       .from = from,
                                       .to = log_end_offset(one->log),
                                       .max_bytes = 7 * BYTES,
                                       .flushes = true,
                                       .visit = count_batch,
                                       .done = note_done}};
    simenv_run(one->simenv, do_slice, &slice->verify);
}

static void finish(struct one_log *one, struct slice *slice)
{
    assert_true(simclock_run_until_set(&one->clock, &slice->is_done, 100000));
}

/* The small files, and then all batches. */
static struct pass verify_all(struct one_log *one)
{
    struct pass pass = {0};
    bool checks_files = true;
    int64_t from = 0;

    while (!pass.err && (checks_files || from < log_end_offset(one->log))) {
        struct slice slice;

        begin(one, &slice, from, checks_files);
        finish(one, &slice);
        if (slice.verify.err == ERR_BUSY) {
            continue;
        }
        pass.err = slice.verify.err;
        pass.rebuilt += slice.verify.rebuilt;
        pass.batches += slice.verify.next > from ? slice.batches : 0;
        from = slice.verify.next;
        checks_files = false;
    }
    one_settle(one);
    return pass;
}

static void put(struct one_log *one)
{
    int64_t end = log_end_offset(one->log);

    (void)one_put(one, (struct one_batch){.count = RECORDS,
                                          .timestamp = 1000000 + end,
                                          .value_bytes = 21});
    one_show(one);
}

static void fill(struct one_log *one)
{
    one->config.segment_bytes = (int64_t)SEGMENT * BYTES;
    one->config.index_interval_bytes = 2 * BYTES;
    one_open(one, false);
    assert_int_equal(log_begin_epoch(one->log, 3, NULL), ERR_NONE);
    for (int i = 0; i < BATCHES; i++) {
        put(one);
    }
    simclock_run_for_ms(&one->clock, 2500); /* the point is stored */
    assert_int_equal(log_bytes(one->log), BATCHES * BYTES);
}

static void start(struct one_log *one)
{
    one_init(one, 1);
    fill(one);
}

static void stop(struct one_log *one)
{
    assert_int_equal(one->failures, 0);
    one_close(one);
    one_fini(one);
}

static const char *path_of(struct one_log *one, int64_t base,
                           const char *suffix)
{
    return arena_printf(&one->arena, ONE_FOLDER "/%020lld%s", (long long)base,
                        suffix)
        .ptr;
}

static void shorten(struct one_log *one, const char *path, uint64_t bytes)
{
    struct file *file = NULL;

    assert_int_equal(file_open(one->disk, path, FILE_WRITE, &file, NULL), 0);
    assert_int_equal(file_truncate(file, bytes, NULL), ERR_NONE);
    file_close(file);
}

static void close_files(struct one_log *one)
{
    while (log_close_idle(one->log)) {
        one_settle(one);
    }
}

static void expect_sound(struct one_log *one, int64_t batches)
{
    struct pass pass = verify_all(one);

    assert_int_equal(pass.err, ERR_NONE);
    assert_int_equal(pass.rebuilt, 0);
    assert_int_equal(pass.batches, batches);
}

static void expect_damage(struct one_log *one, int64_t from, int64_t to)
{
    struct damage_list list = {.arena = &one->arena};

    log_damage_list(one->log, &list);
    assert_int_equal(list.count, from < to);
    if (from < to) {
        assert_int_equal(list.ranges[0].from, from);
        assert_int_equal(list.ranges[0].to, to);
    }
}

/* Now, after one more batch, and after a kill. */
static void expect_only_damage(struct one_log *one, int64_t from, int64_t to)
{
    int64_t batches = BATCHES + 1 - (to - from) / RECORDS;

    expect_damage(one, from, to);
    put(one);
    expect_sound(one, batches);
    one_kill(one);
    one_open(one, false);
    one_show(one);
    expect_damage(one, from, to);
    expect_sound(one, batches);
    assert_int_equal(log_end_offset(one->log), END + RECORDS);
    assert_int_equal(one_count(one, to, 1000), END + RECORDS - to);
}

static void a_sound_log_is_read_once_and_not_written(void **state)
{
    struct one_log one;
    uint64_t syncs;

    start(&one);
    syncs = simdisk_sync_count(one.sim);
    expect_sound(&one, BATCHES);
    assert_int_equal(simdisk_sync_count(one.sim), syncs);
    one_close(&one);
    one_open(&one, true);
    expect_sound(&one, BATCHES);
    expect_damage(&one, 0, 0);
    stop(&one);
}

static void a_flipped_bit_costs_exactly_its_batch(void **state)
{
    static const int batches[] = {SEGMENT, SEGMENT + 6, 2 * SEGMENT - 1,
                                  BATCHES - 1};
    /* Base offset, length, leader epoch, magic, CRC and a record. */
    static const int places[] = {0, 7, 11, 15, 16, 18, 100};

    for (size_t i = 0; i < ARRAY_COUNT(batches) * ARRAY_COUNT(places); i++) {
        int64_t batch = batches[i / ARRAY_COUNT(places)];
        struct one_log one;

        start(&one);
        assert_true(simdisk_rot(
            one.sim, path_of(&one, batch / SEGMENT * SECOND, NAMES_LOG),
            (uint64_t)(batch % SEGMENT * BYTES +
                       places[i % ARRAY_COUNT(places)]),
            1));
        assert_int_equal(verify_all(&one).batches, BATCHES - 1);
        expect_damage(&one, batch * RECORDS, (batch + 1) * RECORDS);
        expect_sound(&one, BATCHES - 1);
        stop(&one);
    }
}

static void expect_flip_is_undone(struct one_log *one, const char *path,
                                  uint64_t position)
{
    char *before = NULL;
    char *after = NULL;
    size_t count = 0;

    assert_int_equal(
        disk_read_all(one->disk, path, 4096, &before, &count, NULL), ERR_NONE);
    assert_true(simdisk_rot(one->sim, path, position, 0x40));
    assert_int_equal(verify_all(one).rebuilt, 2);
    assert_int_equal(disk_read_all(one->disk, path, 4096, &after, &count, NULL),
                     ERR_NONE);
    assert_memory_equal(before, after, count);
    mem_free(before);
    mem_free(after);
}

static void a_flip_in_any_byte_of_an_index_is_undone(void **state)
{
    static const char *const suffixes[] = {NAMES_INDEX, NAMES_TIMES};
    struct one_log one;

    start(&one);
    for (size_t i = 0; i < ARRAY_COUNT(suffixes); i++) {
        const char *path = path_of(&one, SECOND, suffixes[i]);
        int64_t bytes = one_file_bytes(&one, strrchr(path, '/') + 1);

        assert_true(bytes > 100);
        for (int64_t at = 0; at < bytes; at++) {
            expect_flip_is_undone(&one, path, (uint64_t)at);
        }
    }
    expect_only_damage(&one, 0, 0);
    stop(&one);
}

static void a_deleted_or_short_index_is_rebuilt(void **state)
{
    for (int i = 0; i < 16; i++) {
        struct one_log one;
        const char *path;

        start(&one);
        path = path_of(&one, i & 1 ? THIRD : SECOND,
                       i & 2 ? NAMES_INDEX : NAMES_TIMES);
        if (i & 4) {
            close_files(&one);
        }
        if (i & 8) {
            shorten(&one, path, 24);
        } else {
            assert_int_equal(disk_remove(one.disk, path, NULL), ERR_NONE);
        }
        assert_int_equal(verify_all(&one).rebuilt, 2);
        expect_only_damage(&one, 0, 0);
        stop(&one);
    }
}

static void a_short_segment_lacks_its_last_batches(void **state)
{
    for (int i = 0; i < 4; i++) {
        int64_t base = i & 1 ? THIRD : SECOND;
        struct one_log one;

        start(&one);
        shorten(&one, path_of(&one, base, NAMES_LOG),
                10 * BYTES + (i & 2 ? 70 : 0));
        assert_int_equal(verify_all(&one).err, ERR_NONE);
        expect_only_damage(&one, base + INT64_C(10) * RECORDS,
                           MIN(base + SECOND, END));
        stop(&one);
    }
}

static void a_deleted_segment_is_restored_only_if_it_is_open(void **state)
{
    for (int i = 0; i < 4; i++) {
        int64_t base = i & 1 ? THIRD : SECOND;
        bool is_open = (i & 2) != 0;
        struct one_log one;

        start(&one);
        if (!is_open) {
            close_files(&one);
        }
        assert_int_equal(
            disk_remove(one.disk, path_of(&one, base, NAMES_LOG), NULL), 0);
        assert_int_equal(verify_all(&one).err, ERR_NONE);
        expect_only_damage(&one, is_open ? 0 : base,
                           is_open ? 0 : MIN(base + SECOND, END));
        stop(&one);
    }
}

static void a_deleted_segment_that_an_append_noticed_is_restored(void **state)
{
    struct one_log one;

    start(&one);
    assert_int_equal(
        disk_remove(one.disk, path_of(&one, THIRD, NAMES_LOG), NULL), 0);
    put(&one);
    expect_damage(&one, THIRD, END);
    assert_int_equal(verify_all(&one).err, ERR_NONE);
    expect_damage(&one, 0, 0);
    assert_int_equal(one_count(&one, 0, 1000), END + RECORDS);
    stop(&one);
}

static void remove_name(void *arg, const char *name, bool is_folder)
{
    struct one_log *one = arg;

    assert_int_equal(
        disk_remove(one->disk,
                    arena_printf(&one->arena, ONE_FOLDER "/%s", name).ptr,
                    NULL),
        ERR_NONE);
}

static void a_deleted_folder_comes_back(void **state)
{
    for (int is_open = 0; is_open < 2; is_open++) {
        struct one_log one;

        start(&one);
        if (!is_open) {
            close_files(&one);
        }
        assert_int_equal(
            disk_list(one.disk, ONE_FOLDER, remove_name, &one, NULL), ERR_NONE);
        assert_int_equal(disk_remove_folder(one.disk, ONE_FOLDER, NULL), 0);
        assert_int_equal(verify_all(&one).err, ERR_NONE);
        expect_only_damage(&one, 0, is_open ? 0 : END);
        assert_int_equal(log_epoch_of(one.log, 0), 3);
        stop(&one);
    }
}

/* Retention has moved the mark, and a power cut has undone its deletion. */
static void a_segment_below_the_mark_is_no_fault(void **state)
{
    struct one_log one;

    start(&one);
    one_close(&one);
    assert_int_equal(
        small_files_move_mark(one.disk, ONE_FOLDER, 0, SECOND, NULL), ERR_NONE);
    one_open(&one, true);
    assert_int_equal(log_local_start(one.log), SECOND);
    assert_int_equal(verify_all(&one).rebuilt, 0);
    one_close(&one);
    one_fini(&one);
}

static void a_wrong_small_file_is_written_again(void **state)
{
    static const char *const names[] = {NAMES_METADATA, NAMES_EPOCHS,
                                        NAMES_POINT,    NAMES_START,
                                        NAMES_STATE,    NAMES_SEGMENTS};

    for (size_t i = 0; i < 3 * ARRAY_COUNT(names); i++) {
        const char *name = names[i / 3];
        char path[NAMES_PATH_BYTES];
        struct one_log one;

        start(&one);
        assert_int_equal(one_raise_start(&one, 4), ERR_NONE);
        names_join(path, ONE_FOLDER, name);
        if (i % 3 == 0) {
            shorten(&one, path, 5);
        } else if (i % 3 == 1 && strcmp(name, NAMES_POINT) != 0) {
            /* In the text files, this gives another valid number or id. */
            assert_true(simdisk_rot(one.sim, path,
                                    (uint64_t)one_file_bytes(&one, name) -
                                        (i / 3 == 0 ? 3 : 2),
                                    2));
        } else {
            assert_int_equal(disk_remove(one.disk, path, NULL), ERR_NONE);
        }
        assert_int_equal(verify_all(&one).rebuilt, 1);
        expect_sound(&one, BATCHES - 2);
        one_kill(&one);
        one_open(&one, false);
        assert_int_equal(log_local_start(one.log), 4);
        assert_int_equal(log_epoch_of(one.log, 4), 3);
        expect_sound(&one, BATCHES - 2);
        stop(&one);
    }
}

static void damaged_producers_of_a_segment_are_replaced(void **state)
{
    struct one_log one;

    start(&one);
    assert_true(simdisk_rot(one.sim, path_of(&one, SECOND, NAMES_DEEP), 9, 1));
    assert_true(
        simdisk_rot(one.sim, path_of(&one, THIRD, NAMES_SNAPSHOT), 3, 1));
    assert_int_equal(verify_all(&one).rebuilt, 2);
    expect_only_damage(&one, 0, 0);
    stop(&one);
}

static void a_stray_segment_is_set_aside(void **state)
{
    struct one_log one;

    start(&one);
    shorten(&one, path_of(&one, SECOND + 2, NAMES_LOG), 100);
    assert_int_equal(verify_all(&one).rebuilt, 1);
    assert_true(disk_exists(one.disk, path_of(&one, SECOND + 2, NAMES_CUT)));
    expect_only_damage(&one, 0, 0);
    stop(&one);
}

static void a_rebuild_waits_for_space(void **state)
{
    struct one_log one;

    start(&one);
    assert_true(simdisk_rot(one.sim, path_of(&one, SECOND, NAMES_INDEX), 7, 1));
    simdisk_limit(one.sim, simdisk_used_bytes(one.sim));
    assert_int_equal(verify_all(&one).err, ERR_FULL);
    simdisk_limit(one.sim, UINT64_MAX);
    assert_int_equal(verify_all(&one).rebuilt, 2);
    expect_only_damage(&one, 0, 0);
    stop(&one);
}

static void one_failed_read_is_not_damage(void **state)
{
    struct fault fault;
    struct one_log one;

    one_init(&one, 1);
    fault_init(&fault, one.disk);
    simenv_env(one.simenv)->disk = one.disk = &fault.disk;
    fill(&one);
    fault.kinds = FAULT_READ;
    for (uint64_t at = 1; at == 1 || atomic_load(&fault.failed) > 0; at++) {
        struct slice slice;

        fault_arm(&fault, at);
        begin(&one, &slice, SECOND + 10, false);
        finish(&one, &slice);
        expect_damage(&one, 0, 0);
    }
    fault_heal(&fault);
    stop(&one);
}

static void a_power_cut_during_a_rebuild_loses_nothing(void **state)
{
    for (int ms = 0; ms < 60; ms += 3) {
        struct one_log one;
        struct slice slice;

        start(&one);
        assert_true(
            simdisk_rot(one.sim, path_of(&one, SECOND, NAMES_INDEX), 7, 1));
        begin(&one, &slice, SECOND, false);
        simclock_run_for_ms(&one.clock, ms);
        atomic_store(&slice.verify.stops, true);
        finish(&one, &slice);
        one_kill(&one);
        simdisk_crash(one.sim, (uint64_t)ms);
        one_open(&one, false);
        assert_int_equal(verify_all(&one).batches, BATCHES);
        expect_damage(&one, 0, 0);
        stop(&one);
    }
}

static void append_keyed(struct one_log *one, uint64_t luck)
{
    struct one_append *a = one_start(one, (struct one_batch){.count = 1});
    struct batch_builder builder;
    struct str batch;

    batch_builder_init(&builder, &one->arena, &BATCH_OPTIONS, 256);
    batch_builder_add(
        &builder,
        &(struct batch_record){.timestamp = 1000000 + log_end_offset(one->log),
                               .key = str_sub("abcdefg" + luck % 7, 1),
                               .value = STR_LIT("a value of some length")});
    assert_int_equal(batch_builder_finish(&builder, &batch), ERR_NONE);
    a->append.batch = (uint8_t *)(uintptr_t)batch.ptr;
    a->append.bytes = (uint32_t)batch.len;
    log_append(one->log, &a->append);
}

static void change_something(void *arg)
{
    struct one_log *one = arg;
    struct log *log = one->log;
    int64_t wall_ms = env_wall_ms(simenv_env(one->simenv));
    uint64_t luck = 0;

    env_random(simenv_env(one->simenv), &luck, sizeof(luck));
    log_set_visible_end(log, log_flushed_end(log));
    if (luck % 40 == 0) {
        assert_int_equal(
            log_truncate(log, MAX(log_end_offset(log) - 15, 0), NULL), 0);
    } else if (luck % 40 == 1) {
        assert_int_equal(one_raise_start(one, MIN(log_local_start(log) + 3,
                                                  log_visible_end(log))),
                         ERR_NONE);
    } else if (luck % 40 == 2) {
        assert_int_equal(log_begin_epoch(log, log_last_epoch(log) + 1, NULL),
                         0);
    } else if (luck % 40 == 3) {
        (void)log_close_idle(log);
    } else if (luck % 40 < 9) {
        (void)log_retain(log, wall_ms);
        log_compact(log, wall_ms);
    } else {
        append_keyed(one, luck >> 8);
    }
}

static void do_remove(void *arg)
{
    log_remove(((struct one_log *)arg)->log, one_closed, arg);
}

static void run_busy_log(uint64_t seed)
{
    struct one_log one;
    struct slice slice;
    int64_t from = 0;

    one_init(&one, seed);
    one.config.segment_bytes = 1000;
    one.config.index_interval_bytes = 100;
    one.config.retention_bytes = 4000;
    one.config.compact = seed % 2 == 0;
    one.config.compact_keys_max = 100;
    one.config.compaction_lag_ms_max = INT64_MAX;
    one.config.flush_commit = seed % 4 < 3;
    one_open(&one, false);
    for (int i = 0; i < 300; i++) {
        from = from < log_end_offset(one.log) ? from : 0;
        begin(&one, &slice, from, i % 3 == 0);
        while (!slice.is_done) {
            simenv_run(one.simenv, change_something, &one);
            simclock_run_for_ms(&one.clock, 3);
        }
        if (slice.verify.err != ERR_BUSY) {
            assert_int_equal(slice.verify.err, ERR_NONE);
            from = slice.verify.next;
        }
        assert_int_equal(slice.verify.rebuilt, 0);
        expect_damage(&one, 0, 0);
    }
    begin(&one, &slice, 0, seed % 3 == 0);
    simenv_run(one.simenv, do_remove, &one);
    assert_true(simclock_run_until_set(&one.clock, &one.closed, 100000));
    assert_int_equal(slice.verify.err, ERR_CLOSED);
    assert_false(disk_exists(one.disk, ONE_FOLDER));
    assert_int_equal(one.failures, 0);
    one_fini(&one);
}

static void a_log_that_changes_meanwhile_gives_no_alarm(void **state)
{
    for (uint64_t seed = 0; seed < 24; seed++) {
        run_busy_log(seed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_sound_log_is_read_once_and_not_written),
        cmocka_unit_test(a_flipped_bit_costs_exactly_its_batch),
        cmocka_unit_test(a_flip_in_any_byte_of_an_index_is_undone),
        cmocka_unit_test(a_deleted_or_short_index_is_rebuilt),
        cmocka_unit_test(a_short_segment_lacks_its_last_batches),
        cmocka_unit_test(a_deleted_segment_is_restored_only_if_it_is_open),
        cmocka_unit_test(a_deleted_segment_that_an_append_noticed_is_restored),
        cmocka_unit_test(a_deleted_folder_comes_back),
        cmocka_unit_test(a_segment_below_the_mark_is_no_fault),
        cmocka_unit_test(a_wrong_small_file_is_written_again),
        cmocka_unit_test(damaged_producers_of_a_segment_are_replaced),
        cmocka_unit_test(a_stray_segment_is_set_aside),
        cmocka_unit_test(a_rebuild_waits_for_space),
        cmocka_unit_test(one_failed_read_is_not_damage),
        cmocka_unit_test(a_power_cut_during_a_rebuild_loses_nothing),
        cmocka_unit_test(a_log_that_changes_meanwhile_gives_no_alarm),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
