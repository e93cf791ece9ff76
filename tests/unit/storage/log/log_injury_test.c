/* log_injury_test.c - every file of a log is flipped, shortened, deleted or
 * replaced by an older version. A segment loses exactly the offsets of its bad
 * batches, and the log says so. Any other file loses nothing. */
#include "storage/offline/dump.h"
#include "storage/files/names.h"
#include "unit/storage/log/one_log.h"
#include <stdlib.h>

enum {
    BATCHES = 44,
    RECORDS = 2,
    END = BATCHES * RECORDS,
    PER_SEGMENT = 8, /* batches */
    START = 6,
    FILES_MAX = 64,
};

enum injury { FLIP, SHORTEN, DELETE, OLDER, REPLACE, INJURIES };
enum moment { STOPPED, KILLED, RUNNING };

struct copy {
    char path[128];
    char *bytes;
    size_t count;
};

struct copies {
    struct one_log *one;
    struct copy files[FILES_MAX];
    size_t count;
};

struct row {
    enum moment moment;
    bool compact;
    size_t file;
    enum injury injury;
    size_t eighths; /* where in the file */
    size_t more;    /* bytes behind that */
};

struct world {
    struct one_log one;
    struct copies older;
    struct copies last;
    size_t batch_bytes;
};

static void copy_file(void *arg, const char *name, bool is_folder)
{
    struct copies *copies = arg;
    struct copy *copy = &copies->files[copies->count++];

    assert_true(!is_folder && copies->count <= FILES_MAX);
    (void)snprintf(copy->path, sizeof(copy->path), ONE_FOLDER "/%s", name);
}

static int copy_compare(const void *a, const void *b)
{
    return strcmp(((const struct copy *)a)->path,
                  ((const struct copy *)b)->path);
}

static void copy_all(struct one_log *one, struct copies *copies)
{
    assert_int_equal(disk_list(one->disk, ONE_FOLDER, copy_file, copies, NULL),
                     ERR_NONE);
    qsort(copies->files, copies->count, sizeof(struct copy), copy_compare);
    for (size_t i = 0; i < copies->count; i++) {
        struct copy *copy = &copies->files[i];

        assert_int_equal(disk_read_all(one->disk, copy->path, 1 << 20,
                                       &copy->bytes, &copy->count, NULL),
                         ERR_NONE);
    }
}

/* In place, as cp does it. */
static void write_file(struct one_log *one, const char *path, char *bytes,
                       size_t count)
{
    struct iovec part = {bytes, count};
    struct file *file = NULL;

    assert_int_equal(file_open(one->disk, path, FILE_WRITE, &file, NULL),
                     ERR_NONE);
    assert_int_equal(file_truncate(file, 0, NULL), ERR_NONE);
    assert_int_equal(file_write(file, 0, &part, 1, NULL), ERR_NONE);
    file_close(file);
}

static int32_t epoch_of(int64_t offset)
{
    return offset < 20 ? 0 : offset < 60 ? 2 : 5;
}

static int64_t time_of(int64_t offset)
{
    return 1000 + offset / RECORDS * 10 + offset % RECORDS;
}

static void put(struct one_log *one, int64_t offset)
{
    assert_int_equal(log_begin_epoch(one->log, epoch_of(offset), NULL),
                     ERR_NONE);
    assert_int_equal(
        one_put(one, (struct one_batch){.count = RECORDS,
                                        .timestamp = time_of(offset),
                                        .producer_id = 7,
                                        .sequence = (int32_t)offset,
                                        .value_bytes = 20}),
        offset);
    one_show(one);
}

static void world_init(struct world *w, enum moment moment, bool compact)
{
    struct one_log *one = &w->one;

    *w = (struct world){0};
    one_init(one, 1);
    w->batch_bytes =
        one_make(one, (struct one_batch){.count = RECORDS, .value_bytes = 20})
            .len;
    one->config.segment_bytes = (int64_t)w->batch_bytes * PER_SEGMENT;
    one->config.index_interval_bytes = (int64_t)w->batch_bytes;
    one->config.compact = compact;
    one_open(one, false);
    for (int64_t offset = 0; offset < END; offset += RECORDS) {
        put(one, offset);
        if (offset == 36) {
            assert_int_equal(one_raise_start(one, 2), ERR_NONE);
            one_close(one);
            copy_all(one, &w->older);
            one_open(one, true);
        }
    }
    assert_int_equal(one_raise_start(one, START), ERR_NONE);
    simclock_run_for_ms(&one->clock, 2500);
    if (moment == STOPPED) {
        one_close(one);
    } else if (moment == KILLED) {
        one_kill(one);
    } else { /* a file that is open cannot be lost */
        (void)log_close_idle(one->log);
        (void)log_close_idle(one->log);
    }
    copy_all(one, &w->last);
}

static void world_fini(struct world *w)
{
    if (w->one.log != NULL) {
        one_close(&w->one);
    }
    assert_int_equal(w->one.failures, 0);
    for (size_t i = 0; i < FILES_MAX; i++) {
        mem_free(w->older.files[i].bytes);
        mem_free(w->last.files[i].bytes);
    }
    one_fini(&w->one);
}

/* Returns the bytes [*from, *to) of the file that are wrong now. */
static void injure(struct world *w, const struct row *row, size_t *from,
                   size_t *to)
{
    struct copy *file = &w->last.files[row->file];
    const struct copy *older = bsearch(file, w->older.files, w->older.count,
                                       sizeof(*file), copy_compare);

    *from = MIN(file->count * row->eighths / 8 + row->more, file->count);
    *to = file->count;
    if (row->injury == FLIP) {
        *to = *from + simdisk_rot(w->one.sim, file->path, *from, 2);
    } else if (row->injury == SHORTEN) {
        write_file(&w->one, file->path, file->bytes, *from);
    } else if (row->injury == OLDER && older != NULL) {
        write_file(&w->one, file->path, older->bytes, older->count);
        *from = older->count;
    } else {
        assert_int_equal(disk_remove(w->one.disk, file->path, NULL), ERR_NONE);
        if (row->injury == REPLACE) {
            write_file(&w->one, file->path, file->bytes, *from);
        }
        *from = 0;
    }
}

/* Each offset is served as it was written, or is in the lost range and fails.
 */
static void expect_reads(struct one_log *one, struct log_damage lost)
{
    for (int64_t offset = END - 1; offset >= START; offset--) {
        struct log_range range;
        struct batch_header h;
        uint8_t bytes[2048];
        int64_t next = offset - offset % RECORDS;
        enum err err = log_read(one->log, offset, sizeof(bytes), true, &range);

        assert_int_equal(err, offset >= lost.from && offset < lost.to
                                  ? ERR_DAMAGED
                                  : ERR_NONE);
        assert_true(err || range.bytes > 0);
        assert_int_equal(log_range_read(&range, bytes, NULL), ERR_NONE);
        for (size_t at = 0; at < range.bytes; at += (size_t)h.bytes) {
            assert_int_equal(batch_parse(bytes + at, range.bytes - at, &h),
                             ERR_NONE);
            assert_int_equal(h.base_offset, next);
            assert_int_equal(h.leader_epoch, epoch_of(next));
            next += RECORDS;
        }
        log_range_unpin(&range);
    }
}

static void expect_list(struct one_log *one, struct log_damage lost)
{
    struct damage_list list = {.arena = &one->arena};

    log_damage_list(one->log, &list);
    assert_int_equal(list.count, lost.from < lost.to);
    if (lost.from < lost.to) {
        assert_int_equal(list.ranges[0].from, lost.from);
        assert_int_equal(list.ranges[0].to, lost.to);
    }
}

static void expect_log(struct one_log *one, struct log_damage lost)
{
    one_show(one);
    assert_int_equal(log_local_start(one->log), START);
    assert_int_equal(log_end_offset(one->log), END);
    expect_reads(one, lost);
    expect_list(one, lost);
    for (int64_t offset = START; offset < END; offset++) {
        struct log_found found;
        enum err err = log_find_time(one->log, time_of(offset), &found, NULL);

        assert_int_equal(log_epoch_of(one->log, offset), epoch_of(offset));
        if (err) {
            assert_int_equal(err, ERR_DAMAGED);
            assert_in_range(offset, lost.from, lost.to + RECORDS - 1);
        } else {
            assert_int_equal(found.offset, offset);
        }
    }
}

static void see_loss(void *arg, const struct dump_event *event)
{
    struct damage_list *list = arg;

    (void)damage_add(list,
                     &(struct log_damage){.from = MAX(event->offset, START),
                                          .to = event->end_offset});
}

static void expect_dump(struct one_log *one, struct log_damage lost)
{
    struct damage_list list = {.arena = &one->arena};
    struct dump_options options = {.each = see_loss, .arg = &list};
    struct dump_counts counts;

    assert_int_equal(
        dump_folder(one->disk, ONE_FOLDER, &options, &counts, NULL), ERR_NONE);
    assert_int_equal(list.count, lost.from < lost.to);
    if (list.count > 0) {
        assert_int_equal(list.ranges[0].from, lost.from);
        assert_int_equal(list.ranges[0].to, lost.to);
    }
}

static void restart(struct one_log *one)
{
    one_close(one);
    one_open(one, true);
}

/* Returns false if the log has no such file. */
static bool check_row(const struct row *row)
{
    struct world w = {0};
    struct one_log *one = &w.one;
    struct copy *file = &w.last.files[row->file];
    struct log_damage lost = {0};
    size_t from;
    size_t to;

    world_init(&w, row->moment, row->compact);
    if (row->file == w.last.count) {
        world_fini(&w);
        return false;
    }
    if (getenv("ROWS") != NULL) { /* to see which row fails */
        printf("%s: injury %d at %zu/8+%zu\n", file->path, row->injury,
               row->eighths, row->more);
    }
    injure(&w, row, &from, &to);
    if (names_parse(strrchr(file->path, '/') + 1, NAMES_LOG, &lost.base) &&
        from < to) {
        lost.from =
            MAX(lost.base + (int64_t)(from / w.batch_bytes) * RECORDS, START);
        lost.to = lost.base + (int64_t)((to - 1) / w.batch_bytes + 1) * RECORDS;
    }
    expect_dump(one, lost);
    if (row->moment != RUNNING) {
        one_open(one, row->moment == STOPPED);
    }
    if (row->moment != RUNNING && row->injury != FLIP) {
        expect_list(one, lost); /* before any read */
    }
    expect_log(one, lost);
    restart(one);
    expect_list(one, lost);
    expect_log(one, lost);
    one_close(one);
    expect_dump(one, lost);
    if (lost.from < lost.to) {
        write_file(one, file->path, file->bytes, file->count);
    }
    one_open(one, true);
    expect_log(one, (struct log_damage){0});
    assert_int_equal(one_file_bytes(one, NAMES_DAMAGE), -1);
    put(one, END); /* the producer's sequence is known */
    world_fini(&w);
    return true;
}

static void check_table(enum moment moment, bool compact)
{
    /* The flips hit a batch's offset, length, epoch and records; an eighth of a
     * closed segment is a whole batch. */
    static const struct row rows[] = {
        {.injury = FLIP, .more = 3},
        {.injury = FLIP, .more = 25},
        {.injury = FLIP, .eighths = 4, .more = 7},
        {.injury = FLIP, .eighths = 4, .more = 11},
        {.injury = FLIP, .eighths = 6, .more = 15},
        {.injury = FLIP, .eighths = 7, .more = 1},
        {.injury = SHORTEN},
        {.injury = SHORTEN, .eighths = 4},
        {.injury = SHORTEN, .eighths = 4, .more = 5},
        {.injury = DELETE},
        {.injury = OLDER}};

    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct row row = rows[i];

        row.moment = moment;
        row.compact = compact;
        while (check_row(&row)) {
            row.file++;
        }
    }
}

static void each_file_is_injured_after_a_stop(void **state)
{
    (void)state;
    check_table(STOPPED, false);
}

static void each_file_of_a_compacted_log_is_injured_after_a_kill(void **state)
{
    (void)state;
    check_table(KILLED, true);
}

static void each_file_is_injured_while_the_log_is_open(void **state)
{
    (void)state;
    check_table(RUNNING, false);
}

static void remove_files(struct world *w, const char *suffix, int64_t below)
{
    for (size_t i = 0; i < w->last.count; i++) {
        const char *path = w->last.files[i].path;
        int64_t base;

        if (names_parse(strrchr(path, '/') + 1, suffix, &base) &&
            base < below) {
            assert_int_equal(disk_remove(w->one.disk, path, NULL), ERR_NONE);
        }
    }
}

static void missing_oldest_segments_have_a_cause_of_their_own(void **state)
{
    struct log_damage lost;
    struct world w;

    (void)state;
    world_init(&w, STOPPED, false);
    remove_files(&w, NAMES_LOG, 32);
    one_open(&w.one, true);
    restart(&w.one);
    expect_log(&w.one, (struct log_damage){.from = START, .to = 32});
    assert_true(log_damage_in(w.one.log, 0, END, &lost));
    assert_int_equal(lost.cause, LOG_DAMAGE_OLDEST);
    assert_int_equal(one_raise_start(&w.one, lost.to), ERR_NONE);
    assert_false(log_is_damaged(w.one.log));
    restart(&w.one);
    assert_false(log_is_damaged(w.one.log));
    world_fini(&w);
}

static void a_log_without_segments_keeps_its_start_and_end(void **state)
{
    struct log_damage lost = {.from = START, .to = END};
    struct world w;

    (void)state;
    world_init(&w, STOPPED, false);
    remove_files(&w, NAMES_LOG, END);
    expect_dump(&w.one, lost);
    one_open(&w.one, true);
    expect_log(&w.one, lost);
    assert_true(log_damage_in(w.one.log, 0, END, &lost));
    assert_int_equal(lost.cause, LOG_DAMAGE_MISSING);
    world_fini(&w);
}

/* It removes the mark at its start, and its retention stores no start. */
static void the_retention_of_an_older_version_is_not_damage(void **state)
{
    struct world w;

    (void)state;
    world_init(&w, STOPPED, false);
    remove_files(&w, NAMES_MARK, END);
    remove_files(&w, NAMES_LOG, 32);
    expect_dump(&w.one, (struct log_damage){0});
    one_open(&w.one, true);
    assert_false(log_is_damaged(w.one.log));
    assert_int_equal(log_local_start(w.one.log), 32);
    world_fini(&w);
}

static void a_gap_in_an_old_log_is_damage_unless_it_is_compacted(void **state)
{
    (void)state;
    for (int compact = 0; compact < 2; compact++) {
        struct log_damage lost = {.from = 32, .to = compact ? 32 : 48};
        struct world w;

        world_init(&w, STOPPED, compact);
        remove_files(&w, NAMES_MARK, END);
        assert_int_equal(
            disk_remove(w.one.disk, ONE_FOLDER "/" NAMES_SEGMENTS, NULL),
            ERR_NONE);
        assert_int_equal(disk_remove(w.one.disk,
                                     ONE_FOLDER "/00000000000000000032.log",
                                     NULL),
                         ERR_NONE);
        one_open(&w.one, true);
        expect_list(&w.one, lost);
        restart(&w.one);
        expect_list(&w.one, lost);
        expect_dump(&w.one, lost);
        world_fini(&w);
    }
}

static void a_full_disk_does_not_hide_damage(void **state)
{
    struct log_damage lost = {.from = 16, .to = 18};
    struct world w;

    (void)state;
    world_init(&w, RUNNING, false);
    simdisk_limit(w.one.sim, simdisk_used_bytes(w.one.sim));
    assert_true(
        simdisk_rot(w.one.sim, ONE_FOLDER "/00000000000000000016.log", 70, 1));
    expect_reads(&w.one, lost);
    one_settle(&w.one);
    one_kill(&w.one);
    one_open(&w.one, false);
    expect_list(&w.one, lost);
    world_fini(&w);
}

/* Offsets below the cut were given out once, so the log must not end earlier.
 */
static void a_truncation_keeps_the_damage_below_it(void **state)
{
    (void)state;
    for (int64_t offset = 32; offset <= 52; offset += 4) {
        struct log_damage lost = {.from = 36, .to = MIN(offset, 48)};
        struct world w;

        world_init(&w, RUNNING, false);
        for (size_t i = 0; i < w.last.count; i++) {
            struct copy *file = &w.last.files[i];

            if (names_ends_with(file->path, "032.log")) {
                write_file(&w.one, file->path, file->bytes,
                           2 * w.batch_bytes + 9);
            }
        }
        expect_reads(&w.one, (struct log_damage){.from = 36, .to = 48});
        assert_int_equal(log_truncate(w.one.log, offset, NULL), ERR_NONE);
        expect_list(&w.one, lost);
        assert_int_equal(one_put(&w.one, (struct one_batch){.count = 1}),
                         offset);
        restart(&w.one);
        expect_list(&w.one, lost);
        world_fini(&w);
    }
}

static void appends_leave_an_active_segment_that_was_deleted(void **state)
{
    struct log_damage lost = {.from = 80, .to = END + RECORDS};
    struct log_range range;
    struct world w;

    (void)state;
    world_init(&w, RUNNING, false);
    put(&w.one, END); /* the file is open again */
    assert_int_equal(
        disk_remove(w.one.disk, ONE_FOLDER "/00000000000000000080.log", NULL),
        ERR_NONE);
    put(&w.one, lost.to);
    expect_list(&w.one, lost);
    restart(&w.one);
    one_show(&w.one);
    expect_list(&w.one, lost);
    assert_int_equal(log_read(w.one.log, lost.to, 1, true, &range), ERR_NONE);
    assert_int_equal(range.bytes, w.batch_bytes);
    log_range_unpin(&range);
    world_fini(&w);
}

static void a_bit_that_rots_after_a_read_is_found_by_a_later_one(void **state)
{
    struct world w;

    (void)state;
    world_init(&w, RUNNING, false);
    expect_reads(&w.one, (struct log_damage){0});
    assert_true(
        simdisk_rot(w.one.sim, ONE_FOLDER "/00000000000000000080.log", 70, 1));
    simclock_run_for_ms(&w.one.clock, 1000);
    expect_reads(&w.one, (struct log_damage){.from = 80, .to = 82});
    world_fini(&w);
}

static void a_full_list_merges_its_closest_ranges(void **state)
{
    struct damage_list list = {0};

    (void)state;
    for (int64_t i = 0; i < LOG_DAMAGE_MAX; i++) {
        assert_true(damage_add(
            &list, &(struct log_damage){.from = i * 100, .to = i * 100 + 10}));
    }
    assert_false(damage_add(&list, &(struct log_damage){.from = 2, .to = 10}));
    assert_true(
        damage_add(&list, &(struct log_damage){.from = 212, .to = 220}));
    assert_int_equal(list.count, LOG_DAMAGE_MAX);
    assert_int_equal(list.ranges[2].to, 220);
    assert_true(damage_remove(&list, 204, 206));
    assert_int_equal(list.count, LOG_DAMAGE_MAX);
    assert_false(damage_find(&list, 204, 206, NULL));
    assert_true(damage_find(&list, 206, 207, NULL));
    damage_fini(&list);
}

/* Appends, rolls, cuts or raises the start, as a replica does. */
static void go_on(struct one_log *one, int how)
{
    static const int64_t cuts[] = {END - RECORDS, 70, 36};

    simclock_run_for_ms(&one->clock, 10);
    if (how < (int)ARRAY_COUNT(cuts)) {
        (void)!log_truncate(one->log, cuts[how], NULL);
    } else if (how == ARRAY_COUNT(cuts)) {
        assert_int_equal(one_raise_start(one, 50), ERR_NONE);
    }
    for (int i = 0; i < 2 * PER_SEGMENT; i++) {
        (void)one_put(one, (struct one_batch){.count = RECORDS,
                                              .timestamp = 5000 + i,
                                              .value_bytes = 20});
        simclock_run_for_ms(&one->clock, i == 1 ? 2500 : 0);
    }
}

static void no_injured_file_fails_a_log_that_goes_on(void **state)
{
    (void)state;
    for (int i = 0; i < INJURIES * 5 * 2; i++) {
        struct row row = {.injury = (enum injury)(i % INJURIES), .eighths = 4};

        for (bool has_file = true; has_file; row.file++) {
            struct world w;
            size_t from;
            size_t to;

            world_init(&w, RUNNING, false);
            if (i >= INJURIES * 5) { /* all files are open */
                expect_log(&w.one, (struct log_damage){0});
            }
            has_file = row.file < w.last.count;
            if (has_file) {
                if (getenv("ROWS") != NULL) {
                    printf("%s: row %d\n", w.last.files[row.file].path, i);
                }
                injure(&w, &row, &from, &to);
                go_on(&w.one, i / INJURIES % 5);
            }
            world_fini(&w);
        }
    }
}

/* The latest timestamp is in the first batch, so the start looks that batch up
 * before it indexes those behind the point. */
static void a_start_extends_an_index_that_it_has_searched(void **state)
{
    struct one_log one;

    (void)state;
    one_init(&one, 1);
    one.config.index_interval_bytes = 1;
    one_open(&one, false);
    for (int i = 0; i < 20; i++) {
        (void)one_put(&one,
                      (struct one_batch){.count = 1, .timestamp = 9000 - i});
        simclock_run_for_ms(&one.clock, i == 9 ? 2500 : 0);
    }
    one_kill(&one);
    one_open(&one, false);
    assert_int_equal(log_end_offset(one.log), 20);
    one_close(&one);
    one_fini(&one);
}

static void a_truncation_copies_a_deleted_open_segment_back(void **state)
{
    struct world w;

    (void)state;
    world_init(&w, RUNNING, false);
    expect_log(&w.one, (struct log_damage){0});
    assert_int_equal(
        disk_remove(w.one.disk, ONE_FOLDER "/00000000000000000080.log", NULL),
        ERR_NONE);
    assert_int_equal(log_truncate(w.one.log, END - RECORDS, NULL), ERR_NONE);
    put(&w.one, END - RECORDS);
    restart(&w.one);
    expect_log(&w.one, (struct log_damage){0});
    world_fini(&w);
}

/* The power goes before a point above the bad batch is synced. */
static void cut_power_after_damage(int64_t bad)
{
    struct log_damage lost = {.from = bad, .to = bad + RECORDS};
    struct log_range range;
    struct one_log one;
    struct copy point = {.path = ONE_FOLDER "/flushed-point"};
    size_t bytes;

    one_init(&one, 1);
    one_open(&one, false);
    put(&one, 0);
    bytes = log_bytes(one.log);
    simclock_run_for_ms(&one.clock, 2500);
    assert_int_equal(disk_read_all(one.disk, point.path, 1 << 20, &point.bytes,
                                   &point.count, NULL),
                     ERR_NONE);
    for (int64_t offset = RECORDS; offset < 10; offset += RECORDS) {
        put(&one, offset);
    }
    simclock_run_for_ms(&one.clock, 600);
    assert_true(simdisk_rot(one.sim, ONE_FOLDER "/00000000000000000000.log",
                            (uint64_t)bad / RECORDS * bytes + 70, 1));
    assert_int_equal(log_read(one.log, bad, 100, true, &range), ERR_DAMAGED);
    simclock_run_for_ms(&one.clock, 10);
    one_kill(&one);
    write_file(&one, point.path, point.bytes, point.count);
    mem_free(point.bytes);
    one_open(&one, false);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(log_end_offset(one.log), 10 + i);
        expect_list(&one, lost);
        (void)one_put(&one, (struct one_batch){.count = 1});
        restart(&one);
    }
    one_close(&one);
    one_fini(&one);
}

static void listed_damage_above_the_point_is_not_a_torn_tail(void **state)
{
    (void)state;
    cut_power_after_damage(4);
    cut_power_after_damage(8);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_file_is_injured_after_a_stop),
        cmocka_unit_test(each_file_of_a_compacted_log_is_injured_after_a_kill),
        cmocka_unit_test(each_file_is_injured_while_the_log_is_open),
        cmocka_unit_test(missing_oldest_segments_have_a_cause_of_their_own),
        cmocka_unit_test(a_log_without_segments_keeps_its_start_and_end),
        cmocka_unit_test(the_retention_of_an_older_version_is_not_damage),
        cmocka_unit_test(a_gap_in_an_old_log_is_damage_unless_it_is_compacted),
        cmocka_unit_test(a_full_disk_does_not_hide_damage),
        cmocka_unit_test(a_truncation_keeps_the_damage_below_it),
        cmocka_unit_test(appends_leave_an_active_segment_that_was_deleted),
        cmocka_unit_test(a_bit_that_rots_after_a_read_is_found_by_a_later_one),
        cmocka_unit_test(a_full_list_merges_its_closest_ranges),
        cmocka_unit_test(no_injured_file_fails_a_log_that_goes_on),
        cmocka_unit_test(a_start_extends_an_index_that_it_has_searched),
        cmocka_unit_test(a_truncation_copies_a_deleted_open_segment_back),
        cmocka_unit_test(listed_damage_above_the_point_is_not_a_torn_tail),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
