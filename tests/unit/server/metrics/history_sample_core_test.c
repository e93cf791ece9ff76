/* The reports of brokers become one sample. */
#include "server/metrics/history_sample_core.h"

#include "server/metrics/history_report_core.h"
#include "lib/fixture.h"

static struct history_sampler sampler;
static struct arena arena;

static int end(void **state)
{
    history_sampler_fini(&sampler);
    sampler = (struct history_sampler){0};
    arena_reset(&arena);
    return 0;
}

/* The id of a topic is its first letter. Each record has 100 bytes. */
static struct history_report_line topic(const char *name, int64_t records)
{
    return (struct history_report_line){.key = {HISTORY_TOPIC, str_of(name)},
                                        .topic_id.bytes = {(uint8_t)name[0]},
                                        .counters = {records, 100 * records}};
}

/* Of the topic "orders", which has three partitions. */
static struct history_report_line group(const char *id, int32_t led,
                                        struct history_values values)
{
    return (struct history_report_line){
        .key = {HISTORY_GROUP, STR_LIT("orders"), str_of(id)},
        .partitions = 3,
        .led = led,
        .values = values};
}

static struct history_answer answer(int32_t broker,
                                    struct history_report_head head,
                                    const struct history_report_line *lines,
                                    size_t count)
{
    struct writer w;

    writer_init(&w, &arena, 64);
    history_report_write_head(&w, &head);
    for (size_t i = 0; i < count; i++) {
        history_report_write_line(&w, &lines[i]);
    }
    return (struct history_answer){broker, writer_output(&w)};
}

#define LIST(type, ...)                                                        \
    (type[]){__VA_ARGS__}, sizeof((type[]){__VA_ARGS__}) / sizeof(type)
#define ANSWER(broker, run, seconds, ...)                                      \
    answer(broker, (struct history_report_head){run, (seconds)*1000L},         \
           LIST(struct history_report_line, __VA_ARGS__))
#define SAMPLE(...)                                                            \
    history_sampler_add(&sampler, LIST(struct history_answer, __VA_ARGS__),    \
                        &arena)
#define VALUES(...) ((struct history_values){{__VA_ARGS__}})

/* The values of the only item, such as "5 500 0 0". */
static const char *only(struct history_sample sample)
{
    const float *of;

    assert_int_equal(sample.count, 1);
    of = sample.items[0].values.of;
    return arena_printf(&arena, "%g %g %g %g", (double)of[0], (double)of[1],
                        (double)of[2], (double)of[3])
        .ptr;
}

static void the_first_counters_of_an_old_broker_give_no_rate(void **state)
{
    struct history_sample sample = SAMPLE(ANSWER(1, 7, 900, topic("a", 5000)));

    assert_false(sample.is_known[HISTORY_TOPIC]);
    assert_true(sample.is_known[HISTORY_GROUP]);
    assert_false(sample.is_idle);
    assert_int_equal(sample.count, 0);
    assert_string_equal(only(SAMPLE(ANSWER(1, 7, 910, topic("a", 5050)))),
                        "5 500 0 0");
}

static void rates_add_up_over_brokers_and_a_change_of_leader(void **state)
{
    (void)SAMPLE(ANSWER(1, 7, 900, topic("a", 100)),
                 ANSWER(2, 8, 500, topic("b", 1)));
    assert_string_equal(
        only(SAMPLE(ANSWER(1, 7, 910, topic("a", 130)),
                    ANSWER(2, 8, 510, topic("b", 1), topic("a", 70)))),
        "10 1000 0 0");
}

static void a_missed_answer_is_a_gap_and_no_spike_follows(void **state)
{
    struct history_sample sample;

    (void)SAMPLE(ANSWER(1, 7, 900, topic("a", 0)),
                 ANSWER(2, 8, 900, topic("a", 0)));
    sample = SAMPLE(ANSWER(1, 7, 910, topic("a", 10)),
                    (struct history_answer){.broker = 2});
    assert_false(sample.is_known[HISTORY_TOPIC]);
    assert_int_equal(sample.count, 0);
    assert_string_equal(only(SAMPLE(ANSWER(1, 7, 920, topic("a", 20)),
                                    ANSWER(2, 8, 920, topic("a", 40)))),
                        "3 300 0 0");
}

static void a_restarted_broker_counts_from_zero(void **state)
{
    (void)SAMPLE(ANSWER(1, 7, 900, topic("a", 50)));
    assert_string_equal(only(SAMPLE(ANSWER(1, 8, 4, topic("a", 60)))),
                        "6 600 0 0");
}

static void a_counter_that_falls_is_no_traffic(void **state)
{
    (void)SAMPLE(ANSWER(1, 7, 900, topic("a", 50)));
    assert_int_equal(SAMPLE(ANSWER(1, 7, 910, topic("a", 20))).count, 0);
    assert_string_equal(only(SAMPLE(ANSWER(1, 7, 920, topic("a", 30)))),
                        "1 100 0 0");
}

static void traffic_after_skipped_samples_counts_for_one_step(void **state)
{
    (void)SAMPLE(ANSWER(1, 7, 900, topic("a", 50)));
    assert_true(SAMPLE(ANSWER(1, 7, 910, topic("a", 50))).is_idle);
    sampler.has_skipped = true;
    assert_string_equal(only(SAMPLE(ANSWER(1, 7, 9000, topic("a", 250)))),
                        "20 2000 0 0");
    assert_string_equal(only(SAMPLE(ANSWER(1, 7, 9020, topic("a", 270)))),
                        "1 100 0 0");
}

static void lag_adds_up_and_the_oldest_record_counts(void **state)
{
    struct history_sample sample =
        SAMPLE(ANSWER(1, 7, 1, group("g", 2, VALUES(10, 900, 1, 2))),
               ANSWER(2, 8, 1, group("g", 1, VALUES(5, 400, 3, 4))));

    assert_string_equal(only(sample), "15 900 4 6");
    assert_false(sample.is_idle);
    assert_true(
        SAMPLE(ANSWER(1, 7, 11, group("g", 3, VALUES(10, 900)))).is_idle);
}

static void lag_is_unknown_unless_each_partition_has_one_leader(void **state)
{
    for (int32_t led = 0; led <= 2; led += 2) {
        assert_string_equal(
            only(SAMPLE(ANSWER(1, 7, 1 + led, group("g", 2, VALUES(10))),
                        ANSWER(2, 8, 1 + led, group("g", led, VALUES(5))))),
            "nan nan nan nan");
    }
}

static void an_unknown_rate_leaves_the_lag_known(void **state)
{
    struct history_sample sample =
        SAMPLE(ANSWER(1, 7, 1, group("g", 2, VALUES(10, 5, 0, NAN))),
               ANSWER(2, 8, 1, group("g", 1, VALUES(5, 7, 0, 0))));

    assert_string_equal(only(sample), "15 7 0 nan");
    assert_false(sample.is_idle);
}

static void the_groups_before_a_cut_stay_known(void **state)
{
    struct history_report_line cut = {.key.kind = HISTORY_GROUP,
                                      .is_cut = true};
    struct history_sample sample =
        SAMPLE(ANSWER(1, 7, 1, group("g", 3, VALUES(0)), cut));

    assert_true(sample.is_known[HISTORY_GROUP] && sample.lacks_groups);
    assert_string_equal(only(sample), "0 0 0 0");
}

static void a_cut_report_makes_traffic_unknown(void **state)
{
    struct history_report_line cut = {.key.kind = HISTORY_TOPIC,
                                      .is_cut = true};
    struct history_sample sample;

    (void)SAMPLE(ANSWER(1, 7, 900, topic("a", 1), topic("b", 9000)));
    sample =
        SAMPLE(ANSWER(1, 7, 910, topic("a", 2), cut, group("g", 3, VALUES(4))));
    assert_false(sample.is_known[HISTORY_TOPIC]);
    assert_string_equal(only(sample), "4 0 0 0");
    /* The topic that was left out must not count from zero. */
    assert_int_equal(SAMPLE(ANSWER(1, 7, 920, topic("b", 9000))).count, 0);
}

static void a_report_that_ends_within_a_line_is_unknown(void **state)
{
    struct history_answer whole = ANSWER(1, 7, 1, group("g", 3, VALUES(4)));

    for (size_t bytes = 0; bytes < whole.report.len; bytes++) {
        struct history_sample sample = SAMPLE(
            (struct history_answer){1, str_sub(whole.report.ptr, bytes)});

        assert_int_equal(sample.count, 0);
        assert_int_equal(sample.is_known[HISTORY_GROUP],
                         bytes == sizeof(struct history_report_head));
    }
}

#define TEST(name) cmocka_unit_test_teardown(name, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_first_counters_of_an_old_broker_give_no_rate),
        TEST(rates_add_up_over_brokers_and_a_change_of_leader),
        TEST(a_missed_answer_is_a_gap_and_no_spike_follows),
        TEST(a_restarted_broker_counts_from_zero),
        TEST(a_counter_that_falls_is_no_traffic),
        TEST(traffic_after_skipped_samples_counts_for_one_step),
        TEST(lag_adds_up_and_the_oldest_record_counts),
        TEST(lag_is_unknown_unless_each_partition_has_one_leader),
        TEST(an_unknown_rate_leaves_the_lag_known),
        TEST(the_groups_before_a_cut_stay_known),
        TEST(a_cut_report_makes_traffic_unknown),
        TEST(a_report_that_ends_within_a_line_is_unknown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
