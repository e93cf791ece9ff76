/* history.db: it gives back each sample, and stays within its limits. */
#include "server/lag_history/lag_db.h"

#include "lib/fixture.h"
#include <stdio.h>
#include <sys/stat.h>

enum { MINUTE = 60000, DAY = 1440 * MINUTE, GROUPS = 8, SAMPLES = 300 };
#define BEGIN INT64_C(1800000000000)

struct world {
    char folder[FIXTURE_PATH_BYTES];
    char path[FIXTURE_PATH_BYTES + 16];
    struct lag_db db;
    struct arena arena;
    bool is_compact; /* of the next sample */
};

static int setup(void **state)
{
    static struct world w;

    fixture_folder(w.folder);
    snprintf(w.path, sizeof(w.path), "%s/history.db", w.folder);
    w.db = (struct lag_db){.path = w.path,
                           .every_ms = MINUTE,
                           .keep_ms = DAY,
                           .bytes_max = 128 << 10};
    w.is_compact = false;
    *state = &w;
    return 0;
}

static int setup_compact(void **state)
{
    setup(state);
    ((struct world *)*state)->is_compact = true;
    return 0;
}

static int teardown(void **state)
{
    struct world *w = *state;

    lag_db_close(&w->db);
    arena_reset(&w->arena);
    fixture_remove(w->folder);
    return 0;
}

/* offsets: of each group in all its partitions; 0: there is no such group. */
static enum err add(struct world *w, int64_t at_ms, const int64_t *offsets,
                    int32_t partitions)
{
    struct lag_db_update update = {.now_ms = at_ms,
                                   .is_compact = w->is_compact};
    struct writer sample;

    writer_init(&sample, &w->arena, 64);
    writer_varlong(&sample, at_ms - 2000);
    for (int g = 0; g < GROUPS; g++) {
        struct lag_row row = {.topic = STR_LIT("t"),
                              .values = {offsets[g], INT64_MAX, LAG_NULL, -1}};
        struct writer state;

        writer_init(&state, &w->arena, 64);
        lag_state_begin(&state, arena_printf(&w->arena, "%d", g));
        for (; row.partition < partitions; row.partition++) {
            lag_row_write(&state, &row, row.partition == 0 ? NULL : &row);
        }
        if (offsets[g] != 0) {
            writer_bytes(&sample, true, false, writer_output(&state));
        }
    }
    update.sample = writer_output(&sample);
    return lag_db_write(&w->db, &update, NULL);
}

static struct lag_db_read periods(struct world *w)
{
    struct lag_db_read read = {.arena = &w->arena};

    assert_int_equal(lag_db_read_periods(&w->db, &read, NULL), ERR_NONE);
    return read;
}

static int64_t offset_at(struct world *w, const struct lag_period *period,
                         int group, int64_t at_ms)
{
    struct lag_db_read read = {
        .arena = &w->arena,
        .period_id = period->id,
        .first_ms = period->first_ms,
        .reads_compact = true,
        .group_hash =
            lag_state_hash(LAG_GROUP, arena_printf(&w->arena, "%d", group))};
    struct lag_change change;
    int64_t offset = 0;
    struct reader r;

    assert_int_equal(lag_db_read_changes(&w->db, &read, NULL), ERR_NONE);
    reader_init(&r, read.changes.ptr, read.changes.len);
    while (lag_change_read(&r, &change) && change.at_ms <= at_ms) {
        struct lag_rows rows = lag_rows_of(change.state);

        for (offset = 0; lag_rows_next(&rows);) {
            offset = rows.row.values[LAG_OFFSET];
            assert_true(rows.row.values[LAG_END_OFFSET] == INT64_MAX);
            assert_true(rows.row.values[LAG_RECORDS] == LAG_NULL);
            assert_true(rows.row.values[LAG_LOST] == -1);
        }
    }
    return offset;
}

static void a_full_file_has_the_newest_samples_exactly(void **state)
{
    static int64_t offsets[SAMPLES][GROUPS];
    struct world *w = *state;
    struct lag_db_read read;
    uint64_t seed = 66;
    struct stat info;

    for (int i = 1; i < SAMPLES; i++) {
        for (int g = 0; g < GROUPS; g++) {
            uint64_t luck = fixture_random(&seed) % 10;

            offsets[i][g] = luck == 0 ? 0 : offsets[i - 1][g] + (luck < 4);
        }
        if (i % 50 == 0) {
            lag_db_close(&w->db);
        }
        assert_int_equal(add(w, BEGIN + i * MINUTE, offsets[i], 12), ERR_NONE);
        assert_true(stat(w->path, &info) != 0 ||
                    info.st_size <= w->db.bytes_max);
    }
    read = periods(w);
    assert_true(read.periods[0].last_ms == BEGIN + (SAMPLES - 1) * MINUTE);
    assert_in_range(read.periods[read.periods_count - 1].first_ms,
                    BEGIN + 10 * MINUTE, BEGIN + (SAMPLES - 50) * MINUTE);
    for (size_t p = 0; p < read.periods_count; p++) {
        const struct lag_period *period = &read.periods[p];

        assert_true(p == 0 || period->last_ms + MINUTE == period[-1].first_ms);
        for (int64_t at = period->first_ms; at <= period->last_ms;
             at += MINUTE) {
            for (int g = 0; g < GROUPS; g++) {
                assert_int_equal(offset_at(w, period, g, at),
                                 offsets[(at - BEGIN) / MINUTE][g]);
            }
        }
    }
}

static void a_missing_sample_or_an_earlier_clock_begins_a_period(void **state)
{
    static const int minutes[] = {10, 11, 11, 13, 5};
    struct world *w = *state;
    struct lag_db_read read;

    for (int i = 0; i < 5; i++) {
        assert_int_equal(
            add(w, BEGIN + minutes[i] * MINUTE, (int64_t[GROUPS]){i + 1}, 1),
            ERR_NONE);
    }
    read = periods(w);
    assert_int_equal(read.periods_count, 3);
    assert_int_equal(offset_at(w, &read.periods[0], 0, BEGIN + 5 * MINUTE), 5);
    assert_int_equal(offset_at(w, &read.periods[2], 0, BEGIN + 11 * MINUTE), 3);
}

static void there_is_no_file_before_the_first_group(void **state)
{
    struct world *w = *state;
    struct stat info;

    assert_int_equal(add(w, BEGIN, (int64_t[GROUPS]){0}, 1), ERR_NONE);
    assert_int_not_equal(stat(w->path, &info), 0);
    assert_int_equal(add(w, BEGIN + MINUTE, (int64_t[GROUPS]){1}, 1), ERR_NONE);
    lag_db_close(&w->db);
    assert_true(periods(w).periods[0].first_ms == BEGIN);
}

static void a_sample_that_would_fill_the_file_is_refused(void **state)
{
    assert_int_equal(add(*state, BEGIN, (int64_t[GROUPS]){1}, 10000),
                     ERR_TOO_LARGE);
}

static void rebalances_cannot_push_out_the_samples(void **state)
{
    static char long_name[1000];
    struct world *w = *state;
    struct lag_rebalance rebalance = {
        .it = {.at_ms = BEGIN, .group_id = {long_name, 1000}, .reason = "x"}};
    struct lag_db_update update = {
        .rebalances = &rebalance, .rebalances_count = 1, .now_ms = BEGIN};
    struct stat info;

    assert_int_equal(add(w, BEGIN, (int64_t[GROUPS]){1}, 1), ERR_NONE);
    lag_db_close(&w->db);
    for (; rebalance.number < 150; rebalance.number++) {
        assert_int_equal(lag_db_write(&w->db, &update, NULL), ERR_NONE);
    }
    assert_true(stat(w->path, &info) == 0 && info.st_size <= w->db.bytes_max);
    assert_int_equal(periods(w).periods_count, 1);
}

static void only_the_compact_format_goes_on_after_a_gap(void **state)
{
    struct world *w = *state;
    struct lag_db_read read;

    for (int i = 0; i < 5; i++) {
        w->is_compact = i >= 2;
        assert_int_equal(
            add(w, BEGIN + 10 * i * MINUTE, (int64_t[GROUPS]){7, i + 1}, 1),
            ERR_NONE);
        if (i == 3) {
            lag_db_close(&w->db);
        }
    }
    read = periods(w);
    assert_int_equal(read.periods_count, 5);
    for (int i = 0; i < 5; i++) {
        const struct lag_period *period = &read.periods[4 - i];

        assert_int_equal(period->chain, MIN(i + 1, 3));
        assert_int_equal(offset_at(w, period, 0, period->first_ms), 7);
        assert_int_equal(offset_at(w, period, 1, period->first_ms), i + 1);
    }
    read = (struct lag_db_read){
        .arena = &w->arena, .period_id = 3, .first_ms = BEGIN + 20 * MINUTE};
    assert_int_equal(lag_db_read_changes(&w->db, &read, NULL), ERR_NOT_FOUND);
}

/* One sample of another broker, in which group 0 has offset 9. */
static struct str make_copy(struct world *w, int64_t at_ms, int32_t partitions)
{
    struct lag_copy_span span = {at_ms, at_ms, MINUTE};
    struct lag_row row = {.topic = STR_LIT("t"),
                          .values = {9, INT64_MAX, LAG_NULL, -1}};
    struct writer state;
    struct writer copy;

    writer_init(&state, &w->arena, 64);
    lag_state_begin(&state, STR_LIT("0"));
    for (; row.partition < partitions; row.partition++) {
        lag_row_write(&state, &row, NULL);
    }
    writer_init(&copy, &w->arena, 64);
    lag_copy_begin(&copy, &(struct lag_copy){.spans = &span, .count = 1});
    lag_change_write(&copy,
                     &(struct lag_change){.at_ms = at_ms,
                                          .taken_ms = at_ms,
                                          .state = writer_output(&state)});
    return writer_output(&copy);
}

/* Else the broker would fetch the same chain for ever. */
static void a_copy_that_the_trim_deletes_is_refused(void **state)
{
    struct world *w = *state;
    int64_t now_ms = BEGIN + 1000 * MINUTE;
    int64_t at_ms = now_ms;

    assert_int_equal(add(w, BEGIN, (int64_t[GROUPS]){1}, 1), ERR_NONE);
    do {
        at_ms -= MINUTE;
        assert_true(at_ms > BEGIN);
    } while (lag_db_write_copy(&w->db, make_copy(w, at_ms, 400), now_ms,
                               NULL) == ERR_NONE);
}

static void copies_push_out_only_older_samples(void **state)
{
    struct world *w = *state;
    int64_t now_ms = BEGIN + 1000 * MINUTE;
    int64_t oldest_ms = BEGIN + 500 * MINUTE;
    struct lag_db_read read;
    struct stat info;

    assert_int_equal(add(w, now_ms, (int64_t[GROUPS]){1}, 1), ERR_NONE);
    while (lag_db_write_copy(&w->db, make_copy(w, oldest_ms - MINUTE, 400),
                             now_ms, NULL) == ERR_NONE) {
        oldest_ms -= MINUTE;
        assert_true(oldest_ms > BEGIN);
    }
    assert_int_equal(lag_db_write_copy(&w->db,
                                       make_copy(w, now_ms - MINUTE, 400),
                                       now_ms, NULL),
                     ERR_NONE);
    assert_true(stat(w->path, &info) == 0 && info.st_size <= w->db.bytes_max);
    lag_db_close(&w->db);
    assert_int_equal(add(w, now_ms + MINUTE, (int64_t[GROUPS]){1}, 1),
                     ERR_NONE);
    read = periods(w);
    assert_true(read.periods_count > 4 && w->db.cut.at_ms >= now_ms);
    assert_int_equal(offset_at(w, &read.periods[1], 0, now_ms), 1);
    assert_true(read.periods[read.periods_count - 1].first_ms ==
                now_ms - MINUTE);
    for (size_t i = 2; i < read.periods_count; i++) {
        assert_true(read.periods[i].first_ms > oldest_ms);
        assert_int_equal(offset_at(w, &read.periods[i], 0, now_ms), 9);
    }
}

static void a_damaged_copy_is_refused(void **state)
{
    struct world *w = *state;
    struct str copy = make_copy(w, BEGIN, 1);

    for (size_t bytes = 0; bytes < 15; bytes++) {
        assert_int_equal(
            lag_db_write_copy(&w->db, str_sub(copy.ptr, bytes), BEGIN, NULL),
            ERR_MALFORMED);
    }
    copy.len--;
    assert_int_equal(lag_db_write_copy(&w->db, copy, BEGIN, NULL),
                     ERR_MALFORMED);
}

#define TEST(name, setup) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_full_file_has_the_newest_samples_exactly, setup),
        TEST(a_full_file_has_the_newest_samples_exactly, setup_compact),
        TEST(a_missing_sample_or_an_earlier_clock_begins_a_period, setup),
        TEST(a_missing_sample_or_an_earlier_clock_begins_a_period,
             setup_compact),
        TEST(there_is_no_file_before_the_first_group, setup),
        TEST(there_is_no_file_before_the_first_group, setup_compact),
        TEST(a_sample_that_would_fill_the_file_is_refused, setup),
        TEST(rebalances_cannot_push_out_the_samples, setup),
        TEST(only_the_compact_format_goes_on_after_a_gap, setup),
        TEST(copies_push_out_only_older_samples, setup),
        TEST(a_copy_that_the_trim_deletes_is_refused, setup),
        TEST(copies_push_out_only_older_samples, setup_compact),
        TEST(a_damaged_copy_is_refused, setup),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
