/* log_repair_test.c - damaged ranges that are replaced from another copy, while
 * the log is read, written, cut, closed and killed. */
#include "base/trace.h"
#include "lib/fault.h"
#include "unit/storage/log/two_logs.h"

/* The target has segments of 7 batches, the source of 11. */
enum { BATCH_BYTES = 142, BATCHES = 60, SEGMENT_OFFSETS = 21 };

struct pair {
    struct one_log target;
    struct one_log source;
};

static void pair_open(struct pair *pair, uint64_t seed)
{
    copy_open(&pair->target, seed, 1000);
    copy_open(&pair->source, seed + 1, 1600);
    copy_fill(&pair->target, 0, BATCHES);
    copy_fill(&pair->source, 0, BATCHES);
    assert_int_equal(pair->target.log->segments[1]->base, SEGMENT_OFFSETS);
}

static void pair_end(struct pair *pair)
{
    copy_end(&pair->target);
    copy_end(&pair->source);
}

static void assert_damage(struct one_log *one, uint32_t at, int64_t from,
                          int64_t to)
{
    struct copy_repair it = copy_repair_of(one, at);

    assert_int_equal(it.repair.from, from);
    assert_int_equal(it.repair.to, to);
}

/* Each batch is the good copy's, or the read fails: none is skipped. Gives how
 * many fail. */
static int count_unreadable(struct one_log *one, struct one_log *good)
{
    int count = 0;

    for (int64_t at = log_local_start(one->log); at < log_end_offset(one->log);
         at += 3) {
        uint8_t bytes[2][BATCH_BYTES];
        struct log *logs[] = {good->log, one->log};
        enum err err = ERR_NONE;

        for (int i = 0; i < 2; i++) {
            struct log_range range;

            err = log_read(logs[i], at, 1, true, &range);
            if (!err) {
                assert_int_equal(range.bytes, BATCH_BYTES);
                assert_int_equal(log_range_read(&range, bytes[i], NULL), 0);
                log_range_unpin(&range);
            }
        }
        if (err) {
            assert_int_equal(err, ERR_DAMAGED);
            count++;
        } else {
            assert_memory_equal(bytes[0], bytes[1], BATCH_BYTES);
        }
    }
    return count;
}

static void a_piece_says_what_the_copy_has(void **state)
{
    struct one_log one;
    struct log_piece piece;

    copy_open(&one, 1, 1000);
    copy_fill(&one, 0, 20);
    assert_int_equal(one_raise_start(&one, 4), ERR_NONE);
    copy_rot(&one, 1, 2 * BATCH_BYTES + 100);
    piece = copy_piece(&one, 0, 60, 9999);
    assert_true(piece.kind == LOG_PIECE_BELOW_START && piece.to == 4);
    piece = copy_piece(&one, 4, 60, 1);
    assert_true(piece.kind == LOG_PIECE_BATCHES && piece.to == 6);
    assert_int_equal(piece.batches.len, BATCH_BYTES);
    piece = copy_piece(&one, 6, 60, 9999);
    assert_true(piece.kind == LOG_PIECE_BATCHES && piece.to == 27);
    assert_int_equal(piece.batches.len, 7 * BATCH_BYTES);
    assert_damage(&one, 0, 27, 30);
    piece = copy_piece(&one, 27, 60, 9999);
    assert_true(piece.kind == LOG_PIECE_DAMAGED && piece.to == 30);
    piece = copy_piece(&one, 30, 99, 9999);
    assert_true(piece.kind == LOG_PIECE_BATCHES && piece.to == 60);
    assert_true(piece.compacted_end == 0 && piece.purged_end == 0);
    piece = copy_piece(&one, 60, 99, 9999);
    assert_true(piece.kind == LOG_PIECE_ABOVE_END && piece.to == 99);
    copy_end(&one);
}

/* Every field of a header, and the records. */
static void a_flipped_bit_is_repaired(void **state)
{
    static const uint64_t bytes[] = {0, 7, 9, 11, 15, 16, 18, 26, 60, 141};
    struct pair pair;

    pair_open(&pair, 1);
    for (size_t i = 0; i < ARRAY_COUNT(bytes); i++) {
        for (int batch = 0; batch < 7; batch += 3) {
            copy_rot(&pair.target, 2, (uint64_t)batch * BATCH_BYTES + bytes[i]);
            copy_scan(&pair.target);
            assert_damage(&pair.target, 0, 42 + 3 * batch, 45 + 3 * batch);
            copy_heal(&pair.target, &pair.source);
            copy_assert_healed(&pair.target, &pair.source);
        }
    }
    assert_int_equal(copy_count_files(&pair.target, NAMES_CUT), 0);
    assert_int_equal(copy_count_files(&pair.target, NAMES_LOG), 9);
    pair_end(&pair);
}

static void the_active_segment_is_repaired_while_appends_go_on(void **state)
{
    struct pair pair;
    struct copy_repair it;
    int end = BATCHES;

    pair_open(&pair, 1);
    copy_rot(&pair.target, 8, BATCH_BYTES + 100);
    copy_scan(&pair.target);
    it = copy_repair_of(&pair.target, 0);
    simenv_run(pair.target.simenv, copy_do_begin, &it);
    for (; copy_step(&it, &pair.source); end++) {
        copy_fill(&pair.target, end, end + 1);
    }
    assert_int_equal(it.err, ERR_NONE);
    assert_int_equal(it.repair.repaired_offsets, 3);
    assert_int_equal(it.repair.repaired_bytes, BATCH_BYTES);
    copy_fill(&pair.source, BATCHES, end);
    copy_assert_healed(&pair.target, &pair.source);
    pair_end(&pair);
}

/* The repair moves the batches behind it, and the visible end with them. */
static void readers_see_no_more_than_before(void **state)
{
    struct pair pair;

    pair_open(&pair, 1);
    copy_rot(&pair.target, 2, 100);
    copy_rot(&pair.target, 2, 2 * BATCH_BYTES + 100);
    copy_scan(&pair.target);
    log_show(pair.target.log, 57);
    for (int i = 0; i < 2; i++) {
        struct copy_repair it = copy_repair_of(&pair.target, 0);

        assert_int_equal(copy_run(&it, &pair.source), ERR_NONE);
        assert_int_equal(one_count(&pair.target, 51, 9999), 6);
    }
    assert_int_equal(one_count(&pair.target, 0, 9999), 57);
    pair_end(&pair);
}

static void a_reader_keeps_its_range(void **state)
{
    uint8_t bytes[2][2 * BATCH_BYTES];
    struct log_range range;
    struct pair pair;

    pair_open(&pair, 1);
    assert_int_equal(
        log_read(pair.target.log, 51, sizeof(bytes[0]), true, &range), 0);
    assert_int_equal(range.bytes, sizeof(bytes[0]));
    assert_int_equal(log_range_read(&range, bytes[0], NULL), ERR_NONE);
    copy_rot(&pair.target, 2, 100);
    copy_scan(&pair.target);
    copy_heal(&pair.target, &pair.source);
    assert_int_equal(log_range_read(&range, bytes[1], NULL), ERR_NONE);
    assert_memory_equal(bytes[0], bytes[1], sizeof(bytes[0]));
    log_range_unpin(&range);
    pair_end(&pair);
}

enum file_fault { DELETED, HALVED, CUT_AT_A_BATCH, FILE_FAULTS };

/* Damages the segments [first, end), in an open or in a stopped log. */
static void lose_files(enum file_fault fault, uint32_t first, uint32_t end,
                       bool is_stopped)
{
    static char paths[9][NAMES_PATH_BYTES];
    struct pair pair;
    struct one_log *one = &pair.target;

    pair_open(&pair, first);
    for (uint32_t i = first; i < end; i++) {
        (void)copy_path(one, i, paths[i]);
    }
    one_close(one);
    if (!is_stopped) {
        one_open(one, true);
    }
    for (uint32_t i = first; i < end; i++) {
        if (fault == DELETED) {
            copy_unlink(one, paths[i]);
        } else {
            copy_shorten(one, paths[i], fault == HALVED ? 500 : BATCH_BYTES);
        }
    }
    if (is_stopped) {
        one_open(one, true);
    }
    one_show(one);
    copy_scan(one);
    assert_true(log_is_damaged(one->log));
    copy_heal(one, &pair.source);
    assert_int_equal(log_local_start(one->log), 0);
    copy_assert_healed(one, &pair.source);
    pair_end(&pair);
}

static void missing_and_short_segments_are_repaired(void **state)
{
    static const uint32_t spans[][2] = {{3, 4}, {2, 6}, {8, 9}, {6, 9},
                                        {0, 1}, {0, 3}, {0, 9}};

    for (size_t i = 0; i < ARRAY_COUNT(spans); i++) {
        for (int fault = 0; fault < FILE_FAULTS; fault++) {
            lose_files(fault, spans[i][0], spans[i][1], false);
            lose_files(fault, spans[i][0], spans[i][1], true);
        }
    }
}

/* Its batches are good, so the log needs no other copy. */
static void an_unlinked_open_file_is_written_again(void **state)
{
    char path[NAMES_PATH_BYTES];
    struct pair pair;
    struct copy_repair it;

    pair_open(&pair, 1);
    copy_unlink(&pair.target, copy_path(&pair.target, 8, path));
    log_damage_report(pair.target.log,
                      &(struct log_damage){.from = 168, .to = 180}, NULL);
    it = copy_repair_of(&pair.target, 0);
    assert_int_equal(copy_run(&it, &pair.target), ERR_NONE);
    copy_assert_healed(&pair.target, &pair.source);
    pair_end(&pair);
}

static void the_start_may_lie_inside_a_missing_batch(void **state)
{
    char path[NAMES_PATH_BYTES];
    struct pair pair;

    pair_open(&pair, 1);
    assert_int_equal(one_raise_start(&pair.target, 25), ERR_NONE);
    (void)copy_path(&pair.target, 0, path);
    one_close(&pair.target);
    copy_unlink(&pair.target, path);
    one_open(&pair.target, true);
    one_show(&pair.target);
    assert_damage(&pair.target, 0, 25, 42);
    copy_heal(&pair.target, &pair.source);
    copy_assert_healed(&pair.target, &pair.source);
    assert_int_equal(log_local_start(pair.target.log), 25);
    pair_end(&pair);
}

static void one_range_is_repaired_from_two_copies(void **state)
{
    char path[NAMES_PATH_BYTES];
    struct one_log third;
    struct pair pair;

    pair_open(&pair, 1);
    copy_open(&third, 3, 1 << 20);
    copy_fill(&third, 0, 20);
    copy_shorten(&pair.target, copy_path(&pair.target, 2, path), 10);
    copy_rot(&pair.source, 1, 5 * BATCH_BYTES + 100);
    copy_scan(&pair.target);
    copy_heal(&pair.target, &pair.source);
    copy_restart(&pair.target);
    assert_int_equal(copy_damage_count(&pair.target), 1);
    assert_damage(&pair.target, 0, 48, 51);
    copy_heal(&pair.target, &third);
    copy_heal(&pair.source, &pair.target);
    copy_assert_healed(&pair.target, &pair.source);
    copy_end(&third);
    pair_end(&pair);
}

/* The range crosses from one leader epoch into the next. */
static void an_accepted_loss_becomes_a_gap(void **state)
{
    struct pair pair;
    struct copy_repair it;
    struct log_piece piece;

    pair_open(&pair, 1);
    copy_rot(&pair.target, 3, 3 * BATCH_BYTES + 100);
    copy_rot(&pair.target, 3, 4 * BATCH_BYTES + 100);
    copy_scan(&pair.target);
    assert_damage(&pair.target, 0, 72, 78);
    it = copy_repair_of(&pair.target, 0);
    it.repair.from -= 6; /* its good batches stay */
    it.repair.accepts_loss = true;
    assert_int_equal(copy_run(&it, &pair.source), ERR_NONE);
    copy_restart(&pair.target);
    copy_scan(&pair.target);
    assert_false(log_is_damaged(pair.target.log));
    assert_int_equal(one_count(&pair.target, 0, 500), 3 * BATCHES - 6);
    assert_int_equal(one_file_bytes(&pair.target, "00000000000000000063.cut"),
                     2 * BATCH_BYTES);
    copy_check_files(&pair.target);
    piece = copy_piece(&pair.target, 72, 78, 9999);
    assert_int_equal(piece.batches.len, 2 * BATCH_HEADER_BYTES);
    /* Another copy that lacks a part of the range takes the gap over. */
    copy_rot(&pair.source, 2, 3 * BATCH_BYTES + 100);
    copy_scan(&pair.source);
    copy_heal(&pair.source, &pair.target);
    assert_int_equal(one_count(&pair.source, 0, 500), 3 * BATCHES - 3);
    pair_end(&pair);
}

/* A disk on which bytes 5000 to 5511 of the first segment cannot be read, until
 * another file takes its name. */
static struct disk_ops sector_ops;
static const struct disk_ops *sector_inner;

static enum err sector_read(struct file *file, uint64_t position, void *into,
                            size_t bytes, size_t *got, struct why *why)
{
    if (names_ends_with(file->path, "/00000000000000000000.log") &&
        position < 5512 && position + bytes > 5000) {
        return why_set(why, ERR_DISK, "Input/output error");
    }
    return sector_inner->read(file, position, into, bytes, got, why);
}

static enum err sector_rename(struct disk *disk, const char *from,
                              const char *to, struct why *why)
{
    if (names_ends_with(to, "/00000000000000000000.log")) {
        sector_ops.read = sector_inner->read;
    }
    return sector_inner->rename(disk, from, to, why);
}

static void an_unreadable_sector_is_replaced(void **state)
{
    struct pair pair;
    struct copy_repair it;

    copy_open(&pair.target, 1, 1 << 20);
    copy_open(&pair.source, 2, 1 << 20);
    copy_fill(&pair.target, 0, 200);
    copy_fill(&pair.source, 0, 200);
    sector_inner = pair.target.disk->ops;
    sector_ops = *sector_inner;
    sector_ops.read = sector_read;
    sector_ops.rename = sector_rename;
    pair.target.disk->ops = &sector_ops;
    copy_scan(&pair.target);
    it = copy_repair_of(&pair.target, 0);
    assert_true(it.repair.from > 0 && it.repair.to < 3 * 45);
    copy_heal(&pair.target, &pair.source);
    copy_assert_healed(&pair.target, &pair.source);
    pair_end(&pair);
}

enum bad_piece { BAD_CRC, BAD_EPOCH, BAD_OFFSET, BAD_FROM, TORN, BAD_PIECES };

static void a_bad_piece_changes_nothing(void **state)
{
    struct pair pair;

    pair_open(&pair, 1);
    copy_rot(&pair.target, 2, BATCH_BYTES + 100);
    copy_scan(&pair.target);
    for (int bad = 0; bad < BAD_PIECES; bad++) {
        struct copy_repair it = copy_repair_of(&pair.target, 0);
        uint8_t *bytes;

        simenv_run(pair.target.simenv, copy_do_begin, &it);
        one_settle(&pair.target);
        it.piece = copy_piece(&pair.source, 45, 48, 9999);
        bytes = (uint8_t *)(uintptr_t)it.piece.batches.ptr;
        bytes[100] ^= bad == BAD_CRC;
        bytes[15] ^= bad == BAD_EPOCH;
        bytes[7] ^= bad == BAD_OFFSET; /* 45 becomes 44 */
        it.piece.from += bad == BAD_FROM;
        it.piece.batches.len -= bad == TORN;
        simenv_run(pair.target.simenv, copy_do_feed, &it);
        while (copy_step(&it, &pair.source)) {
        }
        assert_int_equal(it.err, ERR_CORRUPT);
        assert_int_equal(count_unreadable(&pair.target, &pair.source), 1);
        assert_int_equal(copy_count_files(&pair.target, NAMES_CLEANED), 0);
    }
    pair_end(&pair);
}

static void a_full_disk_delays_the_repair(void **state)
{
    struct pair pair;
    struct copy_repair it;

    pair_open(&pair, 1);
    copy_rot(&pair.target, 2, 100);
    copy_scan(&pair.target);
    simdisk_limit(pair.target.sim, simdisk_used_bytes(pair.target.sim) + 100);
    it = copy_repair_of(&pair.target, 0);
    assert_int_equal(copy_run(&it, &pair.source), ERR_FULL);
    assert_int_equal(copy_count_files(&pair.target, NAMES_CLEANED), 0);
    assert_int_equal(count_unreadable(&pair.target, &pair.source), 1);
    simdisk_limit(pair.target.sim, UINT64_MAX);
    copy_heal(&pair.target, &pair.source);
    copy_assert_healed(&pair.target, &pair.source);
    pair_end(&pair);
}

/* The stored state of the producers is older than the lost batch. */
static void a_retry_of_a_repaired_batch_is_a_duplicate(void **state)
{
    const struct one_batch batch = {
        .count = 3, .timestamp = 1000000, .producer_id = 77, .sequence = 9};
    char path[NAMES_PATH_BYTES];
    struct pair pair;
    struct one_log *one = &pair.target;

    pair_open(&pair, 1);
    simclock_run_for_ms(&one->clock, 3000);
    (void)one_put(one, batch);
    (void)one_put(&pair.source, batch);
    (void)copy_path(one, 8, path);
    one_kill(one);
    copy_shorten(one, path, 4 * BATCH_BYTES);
    one_open(one, false);
    one_settle(one);
    copy_heal(one, &pair.source);
    for (int i = 0; i < 2; i++) {
        struct one_append *a = one_append(one, batch);

        assert_true(a->append.duplicate);
        assert_int_equal(a->append.base_offset, 3 * BATCHES);
        one_kill(one);
        one_open(one, false);
    }
    pair_end(&pair);
}

/* ---- at any moment of a repair ---- */

enum meanwhile { ABANDON, CLOSE, REMOVE, TRUNCATE, RAISE, MEANWHILES };

struct interruption {
    struct copy_repair it;
    enum meanwhile what;
};

static void do_interrupt(void *arg)
{
    struct interruption *in = arg;
    struct one_log *one = in->it.target;

    one->closed = false;
    if (in->what == ABANDON) {
        log_repair_abandon(&in->it.repair);
        in->it.waits = false;
    } else if (in->what == CLOSE) {
        log_close(one->log, one_closed, one);
    } else if (in->what == REMOVE) {
        log_remove(one->log, one_closed, one);
    } else if (in->what == TRUNCATE) {
        assert_int_equal(log_truncate(one->log, 90, &one->why), ERR_NONE);
    } else {
        assert_int_equal(one_raise_start(one, 66), ERR_NONE);
    }
}

/* Gives whether the repair was still running after so many steps. */
static bool interrupt_after(int steps, enum meanwhile what,
                            struct one_log *source)
{
    char path[NAMES_PATH_BYTES];
    struct interruption in = {.what = what};
    struct one_log one;
    bool runs = true;

    copy_open(&one, (uint64_t)steps, 1000);
    copy_fill(&one, 0, BATCHES);
    copy_shorten(&one, copy_path(&one, 2, path), 200);
    copy_shorten(&one, copy_path(&one, 3, path), 0);
    copy_scan(&one);
    in.it = copy_repair_of(&one, 0);
    simenv_run(one.simenv, copy_do_begin, &in.it);
    for (int i = 0; runs && i < steps; i++) {
        runs = copy_step(&in.it, source);
    }
    simenv_run(one.simenv, do_interrupt, &in);
    while (copy_step(&in.it, source)) {
    }
    assert_true(in.it.err == ERR_NONE || in.it.err == ERR_CANCELLED);
    simclock_run_for_ms(&one.clock, 1000);
    if (what == CLOSE || what == REMOVE) {
        assert_true(one.closed);
        one_open(&one, true);
        one_show(&one);
    }
    assert_int_equal(copy_count_files(&one, NAMES_CLEANED), 0);
    assert_true(count_unreadable(&one, source) <= 13);
    copy_heal(&one, source);
    copy_fill(&one, (int)log_end_offset(one.log) / 3, BATCHES);
    copy_assert_healed(&one, source);
    copy_end(&one);
    return runs;
}

static void a_repair_gives_way_to_whatever_happens(void **state)
{
    struct one_log source;

    copy_open(&source, 1, 1600);
    copy_fill(&source, 0, BATCHES);
    for (int what = 0; what < MEANWHILES; what++) {
        int steps = 0;

        while (interrupt_after(steps, what, &source)) {
            steps++;
        }
        assert_true(steps > 20);
    }
    copy_end(&source);
}

/* The repair spans three segments, the last of which is active and has a second
 * damaged range that nobody has seen. Its n-th disk call fails, alone or with
 * all later ones; then the process is killed, or the power fails. */
static bool break_at(uint64_t at, bool for_good, enum err err, int power,
                     struct one_log *source)
{
    char path[NAMES_PATH_BYTES];
    struct one_log one;
    struct fault fault;
    struct copy_repair it;
    bool met;

    one_init(&one, at);
    fault_init(&fault, one.disk);
    simenv_env(one.simenv)->disk = &fault.disk;
    fault.for_good = for_good;
    fault.err = err;
    one.config = source->config;
    one.config.segment_bytes = 1000;
    one_open(&one, false);
    copy_fill(&one, 0, 20);
    simclock_run_for_ms(&one.clock, 3000); /* the point is stored */
    copy_rot(&one, 0, 6 * BATCH_BYTES + 100);
    copy_shorten(&one, copy_path(&one, 1, path), 0);
    copy_rot(&one, 2, 100);
    copy_scan(&one);
    copy_rot(&one, 2, 3 * BATCH_BYTES + 100);
    it = copy_repair_of(&one, 0);
    fault_arm(&fault, at);
    simenv_run(one.simenv, copy_do_begin, &it);
    for (int i = 0; i < 1000 && copy_step(&it, source); i++) {
    }
    met = atomic_load(&fault.failed) > 0;
    fault_heal(&fault);
    one_kill(&one);
    if (power) {
        simdisk_crash(one.sim, at * 10 + (uint64_t)power);
    }
    one_open(&one, false);
    one_show(&one);
    assert_true(count_unreadable(&one, source) <= (met ? 20 : 1));
    copy_heal(&one, source);
    copy_assert_healed(&one, source);
    one.failures = 0;
    copy_end(&one);
    return met;
}

static void a_repair_survives_a_failure_of_each_call(void **state)
{
    static const enum err errs[] = {ERR_DISK, ERR_FULL, ERR_LIMIT};
    struct one_log source;

    copy_open(&source, 1, 1600);
    copy_fill(&source, 0, 20);
    for (size_t i = 0; i < ARRAY_COUNT(errs); i++) {
        for (int mode = 0; mode < (errs[i] == ERR_DISK ? 6 : 2); mode++) {
            uint64_t at = 1;

            while (break_at(at, mode > 0, errs[i], MAX(mode - 1, 0), &source)) {
                at++;
            }
            assert_true(at > 50);
        }
    }
    copy_end(&source);
}

/* ---- random damage ---- */

/* Damages the log at a random batch with this parity of its number, so that the
 * other copy has it. */
static void rot_some(struct one_log *one, int parity, uint32_t per_segment)
{
    for (uint64_t count = 1 + simclock_random_below(&one->clock, 12); count > 0;
         count--) {
        uint32_t batch =
            2 * (uint32_t)simclock_random_below(&one->clock, BATCHES / 2) +
            (uint32_t)parity;

        copy_rot(one, batch / per_segment,
                 batch % per_segment * BATCH_BYTES +
                     simclock_random_below(&one->clock, BATCH_BYTES));
    }
}

static void two_damaged_copies_repair_each_other(void **state)
{
    struct one_log good;

    copy_open(&good, 1, 1 << 20);
    copy_fill(&good, 0, BATCHES);
    for (uint64_t seed = 1; seed <= 150; seed++) {
        struct pair pair;

        pair_open(&pair, seed);
        rot_some(&pair.target, 0, 7);
        rot_some(&pair.source, 1, 11);
        if (seed % 2 == 0) {
            copy_restart(&pair.target);
        }
        copy_scan(&pair.target);
        copy_heal(&pair.target, &pair.source);
        copy_scan(&pair.source);
        copy_heal(&pair.source, &pair.target);
        copy_assert_healed(&pair.target, &good);
        copy_assert_healed(&pair.source, &good);
        pair_end(&pair);
    }
    copy_end(&good);
}

int main(void)
{
    trace_level_set(TRACE_ERROR);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_piece_says_what_the_copy_has),
        cmocka_unit_test(a_flipped_bit_is_repaired),
        cmocka_unit_test(the_active_segment_is_repaired_while_appends_go_on),
        cmocka_unit_test(readers_see_no_more_than_before),
        cmocka_unit_test(a_reader_keeps_its_range),
        cmocka_unit_test(missing_and_short_segments_are_repaired),
        cmocka_unit_test(an_unlinked_open_file_is_written_again),
        cmocka_unit_test(the_start_may_lie_inside_a_missing_batch),
        cmocka_unit_test(one_range_is_repaired_from_two_copies),
        cmocka_unit_test(an_accepted_loss_becomes_a_gap),
        cmocka_unit_test(an_unreadable_sector_is_replaced),
        cmocka_unit_test(a_bad_piece_changes_nothing),
        cmocka_unit_test(a_full_disk_delays_the_repair),
        cmocka_unit_test(a_retry_of_a_repaired_batch_is_a_duplicate),
        cmocka_unit_test(a_repair_gives_way_to_whatever_happens),
        cmocka_unit_test(a_repair_survives_a_failure_of_each_call),
        cmocka_unit_test(two_damaged_copies_repair_each_other),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
