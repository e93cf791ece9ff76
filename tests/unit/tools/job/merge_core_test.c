/* merge_core_test.c - pages of random logs, against a plain merge. */
#include "base/mem.h"
#include "tools/job/merge_core.h"
#include "lib/fixture.h"

enum { PARTS_MAX = 6, OFFSETS_MAX = 400 };

enum kind { MISSING, FILTERED, MATCHING };

struct logs {
    int32_t count;
    struct merge_range ranges[PARTS_MAX];
    enum kind kinds[PARTS_MAX][OFFSETS_MAX];
    int64_t times[PARTS_MAX][OFFSETS_MAX];
    int64_t read_count;
    uint64_t seed;
};

static int64_t below(struct logs *logs, int64_t limit)
{
    return (int64_t)(fixture_random(&logs->seed) % (uint64_t)limit);
}

/* No two records have the same time. is_sorted: times rise in a partition. */
static void make_logs(struct logs *logs, uint64_t seed, bool is_sorted)
{
    int64_t rarity;

    *logs = (struct logs){.seed = seed};
    logs->count = 1 + (int32_t)below(logs, PARTS_MAX);
    rarity = 1 + below(logs, 2) * below(logs, 60);
    for (int32_t p = 0; p < logs->count; p++) {
        int64_t step = 1 + below(logs, 30);
        int64_t time = 0;

        logs->ranges[p].to = below(logs, OFFSETS_MAX);
        logs->ranges[p].from = below(logs, logs->ranges[p].to + 1);
        for (int64_t o = 0; o < OFFSETS_MAX; o++) {
            time = is_sorted ? time + 1 + below(logs, step) : below(logs, 99);
            logs->times[p][o] = time * PARTS_MAX + p;
            logs->kinds[p][o] = below(logs, 5) == 0        ? MISSING
                                : below(logs, rarity) == 0 ? MATCHING
                                                           : FILTERED;
        }
    }
}

/* With may_fail, some chunks stay incomplete. */
static void read_chunks(struct logs *logs, struct merge *merge, bool may_fail)
{
    for (int32_t p = 0; p < logs->count; p++) {
        struct merge_range chunk = merge->parts[p].chunk;

        for (int64_t o = chunk.from; o < chunk.to; o++) {
            logs->read_count++;
            if (logs->kinds[p][o] != MISSING &&
                merge_see(merge, p, o, logs->times[p][o]) &&
                logs->kinds[p][o] == MATCHING) {
                struct merge_row *row = MEM_NEW(struct merge_row);

                row->offset = o;
                row->timestamp_ms = logs->times[p][o];
                merge_add(merge, p, row);
            }
        }
        if (chunk.from < chunk.to) {
            merge_end_chunk(merge, p, !may_fail || below(logs, 4) != 0);
        }
    }
}

/* The next matching offset of the range from its one end; -1: there is none. */
static int64_t next_match(const struct logs *logs, int32_t p, bool is_backward)
{
    struct merge_range range = logs->ranges[p];

    for (int64_t i = 0; i < range.to - range.from; i++) {
        int64_t o = is_backward ? range.to - 1 - i : range.from + i;

        if (logs->kinds[p][o] == MATCHING) {
            return o;
        }
    }
    return -1;
}

static void check_row(struct logs *logs, const struct merge_row *row,
                      bool is_backward, bool is_sorted)
{
    int32_t own = (int32_t)(row->timestamp_ms % PARTS_MAX);

    assert_int_equal(row->offset, next_match(logs, own, is_backward));
    for (int32_t p = 0; is_sorted && p < logs->count; p++) {
        int64_t o = next_match(logs, p, is_backward);

        assert_true(o < 0 || p == own ||
                    (logs->times[p][o] < row->timestamp_ms) == is_backward);
    }
    if (is_backward) {
        logs->ranges[own].to = row->offset;
    } else {
        logs->ranges[own].from = row->offset + 1;
    }
}

/* Reads a page, and leaves the ranges for the next one. Returns its rows. */
static int32_t read_page(struct logs *logs, int32_t wanted, bool is_backward,
                         bool is_sorted)
{
    struct merge merge;
    struct merge_row *row;
    int32_t count = 0;

    merge_init(&merge, logs->ranges, logs->count, is_backward, wanted);
    while (merge_plan(&merge)) {
        read_chunks(logs, &merge, !is_sorted);
        while ((row = merge_take(&merge, false)) != NULL) {
            check_row(logs, row, is_backward, is_sorted);
            mem_free(row);
            count++;
        }
    }
    for (int32_t p = 0; p < logs->count; p++) {
        int64_t next = next_match(logs, p, is_backward);

        logs->ranges[p] = merge_rest(&merge, p);
        assert_int_equal(next_match(logs, p, is_backward), next);
        assert_true(count == wanted || next < 0);
    }
    merge_fini(&merge);
    assert_true(count <= wanted);
    return count;
}

static void read_all_pages(bool is_sorted)
{
    struct logs logs;

    for (uint64_t seed = 1; seed <= 300; seed++) {
        int32_t wanted;

        make_logs(&logs, seed, is_sorted);
        wanted = 1 + (int32_t)below(&logs, 70);
        while (read_page(&logs, wanted, seed % 2 == 0, is_sorted) == wanted) {
        }
    }
}

static void pages_give_each_record_once_and_by_time(void **state)
{
    (void)state;
    read_all_pages(true);
}

static void disordered_times_and_failed_chunks_lose_no_record(void **state)
{
    (void)state;
    read_all_pages(false);
}

static void a_page_reads_little_more_than_it_gives(void **state)
{
    struct logs logs = {.count = 4};

    (void)state;
    for (int32_t p = 0; p < logs.count; p++) {
        logs.ranges[p].to = OFFSETS_MAX;
        for (int64_t o = 0; o < OFFSETS_MAX; o++) {
            logs.kinds[p][o] = MATCHING;
            logs.times[p][o] = o * PARTS_MAX + p;
        }
    }
    assert_int_equal(read_page(&logs, 20, true, true), 20);
    assert_true(logs.read_count <= 50);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(pages_give_each_record_once_and_by_time),
        cmocka_unit_test(disordered_times_and_failed_chunks_lose_no_record),
        cmocka_unit_test(a_page_reads_little_more_than_it_gives),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
