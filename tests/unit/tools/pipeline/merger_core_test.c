/* merger_core_test.c - the order of a pipeline's records, and its waits. */
#include "tools/pipeline/merger_core.h"
#include "lib/fixture.h"

enum { WALL_MS = 10000000, WAITS = -1, FAR = 1 << 20 };

/* Two partitions. The wall time is also the monotonic time. */
struct pair {
    struct merger merger;
    struct merger_input inputs[2];
    struct clock_partition clocks[2];
    struct receiver_partition parts[2];
};

static void pair_init(struct pair *pair)
{
    *pair =
        (struct pair){.merger = {.inputs = pair->inputs,
                                 .clocks = pair->clocks,
                                 .count = 2,
                                 .wall_ms = WALL_MS},
                      .inputs = {{.source = 0, .fetched = &pair->parts[0]},
                                 {.source = 1, .fetched = &pair->parts[1]}}};
    merger_init(&pair->merger);
}

/* An answer with `count` records of one timestamp. */
static void answer(struct pair *pair, int index, int64_t time_ms, int count)
{
    struct receiver_partition *part = &pair->parts[index];

    for (int i = 0; i < count; i++) {
        assert_true(merger_push(
            &pair->merger, &pair->inputs[index],
            &(struct receiver_record){.offset = part->position++,
                                      .timestamp_ms = time_ms,
                                      .record = &(struct record){0},
                                      .batch = &(struct batch_header){0}}));
    }
    part->asked_ms = pair->merger.wall_ms;
    part->stable_end = MAX(part->stable_end, part->position);
    part->high_watermark = MAX(part->high_watermark, part->stable_end);
}

/* Ends a fetch, and handles one record. Returns its source, or WAITS. */
static int step(struct pair *pair, int64_t elapsed_ms, bool is_tight)
{
    struct merger_input *input;

    pair->merger.wall_ms = WALL_MS + elapsed_ms;
    merger_note_fetch(&pair->merger, pair->merger.wall_ms, 0);
    merger_begin_round(&pair->merger, is_tight);
    input = merger_next(&pair->merger);
    if (input == NULL) {
        return WAITS;
    }
    merger_pass(&pair->merger, input);
    return input->source;
}

static void the_oldest_record_comes_first(void **state)
{
    const int wanted[] = {1, 0, 1, WAITS};
    struct pair pair;

    (void)state;
    pair_init(&pair);
    answer(&pair, 0, 20, 1);
    assert_int_equal(step(&pair, 0, false), WAITS);
    answer(&pair, 1, 10, 1);
    answer(&pair, 1, 20, 1);
    for (size_t i = 0; i < ARRAY_COUNT(wanted); i++) {
        assert_int_equal(step(&pair, 0, false), wanted[i]);
    }
    assert_int_equal(pair.merger.bytes, 0);
    merger_fini(&pair.merger);
}

static void a_partition_that_cannot_be_read_is_given_up(void **state)
{
    struct pair pair;

    (void)state;
    pair_init(&pair);
    pair.parts[1].stable_end = FAR;
    answer(&pair, 0, WALL_MS, 2);
    answer(&pair, 1, 0, 0);
    assert_int_equal(step(&pair, 0, false), WAITS);
    assert_int_equal(step(&pair, MERGER_PATIENCE_MS - 1, false), WAITS);
    assert_int_equal(step(&pair, MERGER_PATIENCE_MS, false), 0);
    assert_false(merger_is_behind(&pair.merger));
    answer(&pair, 1, 10, 1);
    assert_int_equal(step(&pair, MERGER_PATIENCE_MS, false), WAITS);
    assert_true(merger_is_behind(&pair.merger));
    merger_fini(&pair.merger);
}

/* Partition 0 has a backlog, and partition 1 an open transaction. */
static void pair_init_stalled(struct pair *pair, int64_t time_ms)
{
    pair_init(pair);
    pair->parts[0].stable_end = FAR;
    pair->parts[1].high_watermark = FAR;
    answer(pair, 0, time_ms, 1);
    answer(pair, 0, time_ms + 50000, 2000);
    answer(pair, 1, 0, 0);
}

static void a_backlog_waits_while_a_stalled_partition_catches_up(void **state)
{
    struct pair pair;

    (void)state;
    pair_init_stalled(&pair, 20);
    assert_int_equal(step(&pair, 0, false), WAITS);
    assert_false(merger_is_behind(&pair.merger));
    answer(&pair, 1, 20, 1);
    assert_int_equal(step(&pair, 2900, false), 0);
    assert_int_equal(step(&pair, 2900, false), 1);
    assert_int_equal(step(&pair, 2900, false), WAITS);
    answer(&pair, 1, 21, 1);
    assert_int_equal(step(&pair, 5800, false), 1);
    assert_int_equal(step(&pair, 5800, false), WAITS);
    assert_int_equal(step(&pair, 5900, false), 0);
    assert_true(merger_is_behind(&pair.merger));
    assert_int_equal(step(&pair, 9000, false), 0);
    assert_int_equal(step(&pair, 9000, true), WAITS);
    pair.parts[1].high_watermark = 0;
    answer(&pair, 1, 0, 0);
    assert_int_equal(step(&pair, 9000, true), 0);
    merger_fini(&pair.merger);
}

static void a_partition_with_a_slow_clock_is_not_awaited_again(void **state)
{
    struct pair pair;

    (void)state;
    pair_init(&pair);
    pair.parts[0].stable_end = FAR;
    pair.parts[1].high_watermark = FAR;
    for (int64_t ms = 0; ms < 200000; ms += 100) {
        answer(&pair, 0, 100 + ms, 1);
    }
    for (int64_t ms = 0; ms <= MERGER_PATIENCE_MS; ms += 1000) {
        answer(&pair, 1, ms, 1);
        while (step(&pair, ms, false) != WAITS) {
            /* as far as it goes */
        }
        assert_true((pair.inputs[0].queue.count > 1900) ==
                    (ms < MERGER_PATIENCE_MS));
    }
    merger_fini(&pair.merger);
}

static void recent_records_wait_only_while_the_state_is_large(void **state)
{
    struct pair pair;

    (void)state;
    pair_init_stalled(&pair, WALL_MS - 55000);
    assert_int_equal(step(&pair, 0, true), WAITS);
    assert_int_equal(step(&pair, 0, false), 0);
    merger_fini(&pair.merger);
}

static void live_records_wait_for_a_holdup_if_memory_is_tight(void **state)
{
    struct pair pair;

    (void)state;
    pair_init(&pair);
    pair.merger.writers.are_awaited = true;
    answer(&pair, 0, WALL_MS, 3);
    answer(&pair, 1, 0, 0);
    pair.parts[1].holdup.cause = HOLDUP_REPLICAS;
    assert_int_equal(step(&pair, 0, false), 0);
    assert_int_equal(step(&pair, 0, true), WAITS);
    pair.parts[1].holdup =
        (struct holdup){.cause = HOLDUP_BARRIER, .behind_ms = INT64_MAX};
    assert_int_equal(step(&pair, 0, true), 0);
    merger_fini(&pair.merger);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(live_records_wait_for_a_holdup_if_memory_is_tight),
        cmocka_unit_test(the_oldest_record_comes_first),
        cmocka_unit_test(a_partition_that_cannot_be_read_is_given_up),
        cmocka_unit_test(a_backlog_waits_while_a_stalled_partition_catches_up),
        cmocka_unit_test(a_partition_with_a_slow_clock_is_not_awaited_again),
        cmocka_unit_test(recent_records_wait_only_while_the_state_is_large),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
