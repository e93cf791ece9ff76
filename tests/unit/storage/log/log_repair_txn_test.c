/* log_repair_txn_test.c - damage hits each batch of a log with transactions.
 * Aborted values are capitals. */
#include "storage/producer/txn_index.h"
#include "unit/storage/log/txn_logs.h"
#include <stdlib.h>

#define HISTORY                                                                \
    "1aa 2bX 1+ | 2cY 1dd 2! 2ee 1+ 1fZ 2+ 2gg | 2+ 1hW 3ii 3+ 1! 3jV 3! 3kk " \
    "3+ | 0zz"
#define COMMITTED "adegikz"

/* The value at each offset. */
static const char values[] = "aX+Yd!e+Z+g+Wi+!V!k+";

enum loss { LOSES_BATCH, LOSES_INDEXES, LOSES_STATES, LOSSES };

static void begin(struct one_log *one)
{
    copy_open(one, 1, 1 << 20);
    txn_write(one, HISTORY);
}

static void remove_if_there(struct one_log *one, int64_t base,
                            const char *suffix)
{
    char path[NAMES_PATH_BYTES];

    names_path(path, ONE_FOLDER, base, suffix);
    if (disk_exists(one->disk, path)) {
        copy_unlink(one, path);
    }
}

/* Flips a bit in the batch. Returns the base of its segment. */
static int64_t rot(struct one_log *one, int64_t offset)
{
    uint32_t at = view_list_floor(view_list(&one->log->view), offset);
    struct segment_spot spot;

    assert_int_equal(log_find_batch(one->log, at, offset, &spot), ERR_NONE);
    copy_rot(one, at, spot.position + BATCH_HEADER_BYTES + 2);
    return one->log->segments[at]->base;
}

/* Damages the batch, removes files, and starts again. */
static void injure(struct one_log *one, int64_t offset, enum loss loss)
{
    int64_t base = rot(one, offset);
    int64_t end = log_end_offset(one->log);

    one_close(one);
    if (loss >= LOSES_INDEXES) {
        remove_if_there(one, base, TXN_INDEX_SUFFIX);
    }
    if (loss >= LOSES_STATES) {
        for (int64_t i = base + 1; i <= end; i++) {
            remove_if_there(one, i, NAMES_DEEP);
            remove_if_there(one, i, NAMES_SNAPSHOT);
            remove_if_there(one, i, TXN_INDEX_SUFFIX);
        }
        (void)!disk_remove(one->disk, ONE_FOLDER "/" NAMES_STATE, NULL);
    }
    one_open(one, true);
    one_show(one);
    copy_scan(one);
    assert_true(log_is_damaged(one->log));
}

static void assert_reads_a_beginning(struct one_log *one)
{
    const char *read = txn_read(one);

    if (strncmp(read, COMMITTED, strcspn(read, "?")) != 0) {
        fail_msg("a reader got %s", read);
    }
}

static void a_repair_gives_exactly_the_committed_records(void **state)
{
    struct one_log source;

    begin(&source);
    for (int i = 0; i < (int)strlen(values) * LOSSES; i++) {
        struct one_log one;

        begin(&one);
        injure(&one, i / LOSSES, i % LOSSES);
        assert_reads_a_beginning(&one);
        copy_restart(&one);
        assert_reads_a_beginning(&one);
        copy_heal(&one, &source);
        assert_reads_a_beginning(&one);
        one_settle(&one);
        txn_assert_reads(&one, COMMITTED);
        copy_end(&one);
    }
    copy_end(&source);
}

/* The later range is repaired first, while the earlier one stays. */
static void a_repair_keeps_the_aborts_around_other_damage(void **state)
{
    struct one_log source;

    begin(&source);
    for (int i = 0; i < 2 * 7; i++) {
        struct one_log one;
        struct copy_repair it;

        begin(&one);
        copy_rot(&one, 2, segment_bytes(one.log->segments[2]) - 2);
        injure(&one, 11 + i / 2, i % 2);
        it = copy_repair_of(&one, 1);
        assert_int_equal(copy_run(&it, &source), ERR_NONE);
        assert_reads_a_beginning(&one);
        copy_restart(&one);
        assert_reads_a_beginning(&one);
        copy_heal(&one, &source);
        one_settle(&one);
        txn_assert_reads(&one, COMMITTED);
        copy_end(&one);
    }
    copy_end(&source);
}

/* at: the place in the list of damage. */
static void accept_loss_at(struct one_log *one, uint32_t at)
{
    struct copy_repair it = copy_repair_of(one, at);

    it.repair.accepts_loss = true;
    assert_int_equal(copy_run(&it, one), ERR_NONE);
    one_settle(one);
}

static void accept_loss(struct one_log *one)
{
    accept_loss_at(one, 0);
}

static void an_accepted_loss_keeps_the_outcomes(void **state)
{
    for (int offset = 0; values[offset] != '\0'; offset++) {
        char rest[] = COMMITTED;
        char *lost = strchr(rest, values[offset]);
        struct one_log follower;
        struct one_log one;

        if (lost != NULL) {
            memmove(lost, lost + 1, strlen(lost));
        }
        begin(&one);
        injure(&one, offset, LOSES_BATCH);
        accept_loss(&one);
        txn_assert_reads(&one, rest);
        begin(&follower);
        injure(&follower, offset, LOSES_INDEXES);
        copy_heal(&follower, &one);
        txn_assert_reads(&follower, rest);
        copy_end(&follower);
        copy_end(&one);
    }
}

/* Each gap has room for one marker. The first in `lost` is accepted first. */
static void two_accepted_losses_keep_the_outcomes(void **state)
{
    static const struct {
        const char *history;
        int64_t lost[2];
        const char *rest;
    } cases[] = {
        {"1aa 2bb 2+ 2cX 1+ 2! | 0zz", {2, 4}, "abz"},
        {"1aa 2bb 2+ 2cX 2! 1+ | 0zz", {2, 5}, "abz"},
        {"1aa 2bb 2+ 1cc 1+ | 0zz", {2, 4}, "abcz"},
        {"1aa 1+ 1bX 1! | 0zz", {3, 1}, "az"},
        {"1aX 1! 1bb 1+ | 0zz", {3, 1}, "bz"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        const int64_t *lost = cases[i].lost;
        struct one_log one;

        copy_open(&one, 1, 1 << 20);
        txn_write(&one, cases[i].history);
        (void)rot(&one, MAX(lost[0], lost[1]));
        injure(&one, MIN(lost[0], lost[1]), LOSES_BATCH);
        accept_loss_at(&one, lost[0] > lost[1]);
        accept_loss(&one);
        txn_assert_reads(&one, cases[i].rest);
        copy_end(&one);
    }
}

static void a_lost_outcome_is_an_abort(void **state)
{
    for (int offset = 0; values[offset] != '\0'; offset++) {
        struct one_log one;
        const char *read;

        begin(&one);
        injure(&one, offset, LOSES_INDEXES);
        accept_loss(&one);
        read = txn_read(&one);
        if (strpbrk(read, "VWXYZ?") != NULL || strchr(read, 'z') == NULL) {
            fail_msg("without offset %d, a reader got %s", offset, read);
        }
        txn_assert_reads(&one, read);
        copy_end(&one);
    }
}

/* As a new leader does with those that the coordinator does not know. */
static void abort_open_transactions(struct one_log *one)
{
    struct open_txns open = {0};

    log_open_txns(one->log, LOG_ALL_CLIENTS, &open);
    for (uint32_t i = 0; i < open.count; i++) {
        txn_write(one, arena_printf(&one->arena, "%d!",
                                    (int)open.items[i].producer_id)
                           .ptr);
    }
    open_txns_fini(&open);
}

/* The leader accepts the loss of one or two batches whose index is lost too,
 * and a follower with the same damage copies that. Returns what both read. */
static const char *lose_outcomes(struct one_log *one, const char *history,
                                 const int64_t lost[2], enum loss loss)
{
    struct one_log follower;
    struct one_log *both[] = {one, &follower};
    const char *read;

    for (size_t i = 0; i < ARRAY_COUNT(both); i++) {
        copy_open(both[i], 1, 1 << 20);
        txn_write(both[i], history);
        if (lost[1] > lost[0]) {
            (void)rot(both[i], lost[1]);
        }
        injure(both[i], lost[0], loss);
        abort_open_transactions(both[i]);
    }
    while (log_is_damaged(one->log)) {
        accept_loss(one);
    }
    read = txn_read(one);
    for (int round = 0; log_is_damaged(follower.log); round++) {
        struct copy_repair it = copy_repair_of(&follower, 0);
        enum err err = copy_run(&it, one);

        assert_true(round < 4 && (err == ERR_NONE || err == ERR_BUSY));
        one_settle(&follower);
    }
    txn_assert_reads(&follower, read);
    copy_end(&follower);
    txn_assert_reads(one, read);
    return read;
}

/* One offset is lost, and several transactions may have ended there. */
static void a_crowded_gap_turns_later_commits_into_aborts(void **state)
{
    static const struct {
        const char *history;
        int64_t lost[2];
        const char *rest;
    } cases[] = {
        {"1aa 2bX 2! 1+ 2cc 2+ 2dd 2+ | 0zz", {2}, "dz"},
        {"1aa 2bb 3cX 3! 1+ 2+ 3dd 3+ 3ee 3+ | 0zz", {3}, "ez"},
        {"1aa 2bb 3cX 3! 0yy | 1+ | 2+ 3+ | 2ee 2+ | 0zz", {3}, "yez"},
        {"1aa 2bb 3cX 3! 0yy | 1+ 2+ 3+ 2ee 2+ 0zz", {3}, "yez"},
    };

    for (size_t i = 0; i < 2 * ARRAY_COUNT(cases); i++) {
        struct one_log one = {0};

        assert_string_equal(lose_outcomes(&one, cases[i / 2].history,
                                          cases[i / 2].lost,
                                          LOSES_INDEXES + i % 2),
                            cases[i / 2].rest);
        copy_end(&one);
    }
}

static void a_crowded_gap_waits_for_an_open_transaction(void **state)
{
    struct one_log one;
    struct copy_repair it;

    copy_open(&one, 1, 1 << 20);
    txn_write(&one, "1aX 2bb 1! 0yy | 0zz");
    injure(&one, 2, LOSES_INDEXES);
    it = copy_repair_of(&one, 0);
    it.repair.accepts_loss = true;
    assert_int_equal(copy_run(&it, &one), ERR_BUSY);
    txn_write(&one, "2+");
    it = copy_repair_of(&one, 0);
    it.repair.accepts_loss = true;
    assert_int_equal(copy_run(&it, &one), ERR_NONE);
    assert_int_equal(it.repair.hidden.unknown_outcomes, 2);
    assert_int_equal(it.repair.hidden.commits, 1);
    assert_int_equal(it.repair.hidden.last_commit, 5);
    one_settle(&one);
    txn_assert_reads(&one, "yz");
    copy_end(&one);
}

enum { RANDOM_CASES = 150, RANDOM_OFFSETS = 16, RANDOM_PRODUCERS = 3 };

/* Aborted records have the value X. All transactions end. */
static void make_history(char *out, unsigned *seed)
{
    char ends[RANDOM_PRODUCERS + 1] = {0};

    for (int i = 0; i < RANDOM_OFFSETS + RANDOM_PRODUCERS; i++) {
        bool is_last = i >= RANDOM_OFFSETS;
        int p = 1 + (is_last ? i : rand_r(seed)) % RANDOM_PRODUCERS;

        if (ends[p] != 0 && (is_last || rand_r(seed) % 2 == 0)) {
            out += sprintf(out, "%d%c ", p, ends[p]);
            ends[p] = 0;
        } else if (!is_last) {
            if (ends[p] == 0) {
                ends[p] = "+!"[rand_r(seed) % 2];
            }
            out += sprintf(out, "%dk%c %s", p, ends[p] == '+' ? 'a' : 'X',
                           rand_r(seed) % 6 == 0 ? "| " : "");
        }
    }
    sprintf(out, "0yy | 0zz");
}

static void no_accepted_loss_shows_an_aborted_record(void **state)
{
    /* In these, the second gap needs what the first one has left. */
    static const unsigned rare[] = {383, 3150, 3574, 9980};

    for (unsigned n = 0; n < RANDOM_CASES + ARRAY_COUNT(rare); n++) {
        unsigned i = n < RANDOM_CASES ? n : rare[n - RANDOM_CASES];
        unsigned seed = i;
        char history[256];
        int64_t lost[2];
        struct one_log one = {0};
        const char *read;

        make_history(history, &seed);
        lost[0] = rand_r(&seed) % RANDOM_OFFSETS;
        lost[1] = rand_r(&seed) % RANDOM_OFFSETS;
        read = lose_outcomes(&one, history, lost, LOSES_INDEXES + i % 2);
        assert_int_equal(log_stable_end(one.log), log_end_offset(one.log));
        if (strpbrk(read, "X?") != NULL || strchr(read, 'z') == NULL) {
            fail_msg("case %u, %s: a reader got %s", i, history, read);
        }
        copy_end(&one);
    }
}

/* Each closed segment goes with all its files, and is repaired or given up. */
static void a_lost_segment_shows_no_aborted_record(void **state)
{
    static const char *const suffixes[] = {NAMES_LOG,      NAMES_INDEX,
                                           NAMES_TIMES,    NAMES_DEEP,
                                           NAMES_SNAPSHOT, TXN_INDEX_SUFFIX};
    struct one_log source;

    begin(&source);
    for (uint32_t i = 0; i < 2 * 3; i++) {
        struct one_log one;
        const char *read = COMMITTED;

        begin(&one);
        one_close(&one);
        for (size_t k = 0; k < ARRAY_COUNT(suffixes); k++) {
            remove_if_there(&one, source.log->segments[i / 2]->base,
                            suffixes[k]);
        }
        one_open(&one, true);
        one_show(&one);
        assert_reads_a_beginning(&one);
        if (i % 2 == 0) {
            copy_heal(&one, &source);
            one_settle(&one);
        } else {
            accept_loss(&one);
            read = txn_read(&one);
            assert_null(strpbrk(read, "VWXYZ?"));
            assert_non_null(strchr(read, 'z'));
        }
        txn_assert_reads(&one, read);
        copy_end(&one);
    }
    copy_end(&source);
}

/* A start finds the file missing or short. "g" ends in the second of them. */
static void the_index_of_a_lost_segment_keeps_the_outcomes(void **state)
{
    for (uint32_t i = 0; i < 8; i++) {
        char path[NAMES_PATH_BYTES];
        struct one_log one;

        begin(&one);
        copy_path(&one, 1 + i % 2, path);
        one_close(&one);
        if (i & 2) {
            copy_shorten(&one, path, 10);
        } else {
            copy_unlink(&one, path);
        }
        one_open(&one, true);
        one_show(&one);
        if (i & 4) {
            copy_restart(&one);
        }
        assert_reads_a_beginning(&one);
        accept_loss(&one);
        txn_assert_reads(&one, i % 2 ? "adegz" : "aikz");
        copy_end(&one);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_repair_gives_exactly_the_committed_records),
        cmocka_unit_test(a_repair_keeps_the_aborts_around_other_damage),
        cmocka_unit_test(an_accepted_loss_keeps_the_outcomes),
        cmocka_unit_test(two_accepted_losses_keep_the_outcomes),
        cmocka_unit_test(a_lost_outcome_is_an_abort),
        cmocka_unit_test(a_crowded_gap_turns_later_commits_into_aborts),
        cmocka_unit_test(a_crowded_gap_waits_for_an_open_transaction),
        cmocka_unit_test(no_accepted_loss_shows_an_aborted_record),
        cmocka_unit_test(a_lost_segment_shows_no_aborted_record),
        cmocka_unit_test(the_index_of_a_lost_segment_keeps_the_outcomes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
