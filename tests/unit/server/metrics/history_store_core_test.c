/* The series of a day, and which of them stay when the memory is used up. */
#include "server/metrics/history_store_core.h"

#include "lib/fixture.h"

enum {
    START = 180000000, /* a step that begins a coarse point */
    MINUTE_MS = 60000,
    HOUR_MS = 60 * MINUTE_MS,
    DAY_MS = 24 * HOUR_MS,
    DAY_STEPS = DAY_MS / HISTORY_STEP_MS,
    BYTES_MAX = 130000, /* eight series */
};

static struct history_store *store;
static struct arena arena;

static int begin(void **state)
{
    store = history_store_open(BYTES_MAX);
    return 0;
}

static int end(void **state)
{
    history_store_close(store);
    arena_reset(&arena);
    return 0;
}

static struct history_item topic(const char *name, int records)
{
    return (struct history_item){.key = {HISTORY_TOPIC, str_of(name), STR_NULL},
                                 .values = {{(float)records}}};
}

static struct history_item group(const char *id, int lag, int behind_ms)
{
    return (struct history_item){
        .key = {HISTORY_GROUP, STR_LIT("t"), str_of(id)},
        .values = {{(float)lag, (float)behind_ms}}};
}

static void add_all(int64_t step, struct history_item *items, size_t count)
{
    history_store_add(store, START + step,
                      &(struct history_sample){.items = items,
                                               .count = count,
                                               .is_known = {true, true}});
    assert_true(history_store_bytes(store) <= BYTES_MAX);
}

static void add(int64_t step, struct history_item item)
{
    add_all(step, &item, 1);
}

static const struct history_series *find(struct history_item item)
{
    return history_store_find(store, &item.key);
}

/* The last `count` points of the span, such as "0 5 nan". */
static const char *last(const struct history_series *series, int metric,
                        int64_t span_ms, int32_t count)
{
    struct history_span span = history_store_span(store, span_ms);
    struct str text = STR_LIT("");

    assert_non_null(series);
    for (int32_t i = MAX(span.count - count, 0); i < span.count; i++) {
        text = arena_printf(
            &arena, "%s%s%.0f", text.ptr, text.len > 0 ? " " : "",
            (double)history_series_at(series, &span, i)->of[metric]);
    }
    return text.ptr;
}

static const char *points(const struct history_series *series)
{
    return last(series, 0, HOUR_MS, HISTORY_FINE_POINTS);
}

static size_t count_series(enum history_kind kind)
{
    const struct history_series *series;
    size_t count = 0;

    for (size_t at = 0; (series = history_store_next(store, &at)) != NULL;) {
        count += history_series_key(series)->kind == kind;
    }
    return count;
}

/* Topics t0, t1 ... with 100, 200 ... records a second. */
static struct history_item *many_topics(int count)
{
    struct history_item *items =
        arena_array(&arena, (size_t)count + 20, sizeof(*items));

    for (int i = 0; i < count; i++) {
        items[i] = topic(arena_printf(&arena, "t%d", i).ptr, 100 * (i + 1));
    }
    return items;
}

static void an_empty_store_has_no_points(void **state)
{
    history_store_repeat(store, START);
    assert_int_equal(history_store_span(store, DAY_MS).count, 0);
    assert_int_equal(history_store_older_span(store).count, 0);
}

static void a_key_is_zero_before_and_after_its_traffic(void **state)
{
    add(0, topic("a", 1));
    add(1, topic("b", 5));
    add(2, topic("a", 3));
    assert_string_equal(points(find(topic("a", 0))), "1 0 3");
    assert_string_equal(points(find(topic("b", 0))), "0 5 0");
    assert_string_equal(points(history_store_total(store, HISTORY_TOPIC)),
                        "1 5 3");
    assert_string_equal(points(history_store_blank(store, HISTORY_TOPIC)),
                        "0 0 0");
    assert_int_equal(history_store_span(store, HOUR_MS).first_at_ms,
                     (int64_t)START * HISTORY_STEP_MS);
}

static void missed_and_unknown_samples_are_gaps(void **state)
{
    add(0, topic("a", 1));
    history_store_add(store, START + 1, &(struct history_sample){0});
    add(3, topic("a", 2));
    add(3, topic("a", 9));
    assert_string_equal(points(find(topic("a", 0))), "1 nan nan 2");
}

static void a_topic_cannot_spell_the_key_of_a_group(void **state)
{
    add(0, group("g", 1, 1));
    add(1, group("", 1, 1));
    assert_null(find(topic("t/g", 0)));
    assert_null(find(topic("t", 0)));
    assert_string_equal(points(find(group("", 0, 0))), "0 1");
}

static void a_day_has_mean_rates_and_the_largest_lag(void **state)
{
    struct history_span older;

    for (int step = 0; step < DAY_STEPS + 2 * HISTORY_COARSE_STEPS; step++) {
        int value = step % HISTORY_COARSE_STEPS == 7 ? 60 : 0;

        add_all(
            step,
            (struct history_item[]){topic("a", value), group("g", value, 0)},
            2);
    }
    assert_int_equal(history_store_span(store, HOUR_MS).count, 360);
    assert_int_equal(history_store_span(store, DAY_MS).count, 288);
    assert_int_equal(history_store_span(store, DAY_MS).step_ms, 5 * MINUTE_MS);
    assert_string_equal(last(find(topic("a", 0)), 0, DAY_MS, 2), "2 2");
    assert_string_equal(last(find(group("g", 0, 0)), 0, DAY_MS, 2), "60 60");
    older = history_store_older_span(store);
    assert_int_equal(older.first_at_ms + older.count * older.step_ms,
                     history_store_span(store, HOUR_MS).first_at_ms);
}

static void a_young_history_shows_a_day_in_fine_points(void **state)
{
    add(5, topic("a", 1));
    add(5 + 359, topic("a", 2));
    assert_int_equal(history_store_span(store, DAY_MS).count, 360);
    assert_int_equal(history_store_older_span(store).count, 0);
    add(5 + 360, topic("a", 2));
    assert_int_equal(history_store_span(store, DAY_MS).count, 13);
}

static void idle_lag_stays_and_its_records_grow_older(void **state)
{
    add(0, group("g", 7, 500));
    history_store_repeat(store, START + 2);
    assert_string_equal(points(find(group("g", 0, 0))), "7 7 7");
    assert_string_equal(
        last(find(group("g", 0, 0)), HISTORY_BEHIND_MS, HOUR_MS, 3),
        "500 10500 20500");
}

static void a_long_idle_time_fills_every_point(void **state)
{
    static const int steps[] = {29, 400, 1000, DAY_STEPS + 13, 900 * DAY_STEPS};
    int64_t step = 11;

    add(step, group("g", 7, 500));
    for (size_t s = 0; s < ARRAY_COUNT(steps); s++) {
        step += steps[s];
        history_store_repeat(store, START + step);
        for (int64_t ms = HOUR_MS; ms <= DAY_MS; ms *= 24) {
            struct history_span span = history_store_span(store, ms);
            float behind_ms = 0;

            for (int32_t i = 0; i < span.count; i++) {
                const float *of =
                    history_series_at(find(group("g", 0, 0)), &span, i)->of;

                assert_true(of[HISTORY_LAG] == 7);
                assert_true(of[HISTORY_BEHIND_MS] > behind_ms);
                behind_ms = of[HISTORY_BEHIND_MS];
            }
        }
    }
}

static void a_clock_that_is_set_back_empties_it(void **state)
{
    add(100, topic("a", 1));
    add(50, topic("b", 2));
    assert_null(find(topic("a", 0)));
    assert_string_equal(points(find(topic("b", 0))), "2");
}

static void the_busiest_keys_get_the_memory_and_totals_have_all(void **state)
{
    add_all(0, many_topics(20), 20);
    assert_int_equal(count_series(HISTORY_TOPIC), 8);
    assert_non_null(find(topic("t12", 0)));
    assert_null(find(topic("t11", 0)));
    assert_true(history_store_is_full(store, HISTORY_TOPIC));
    assert_string_equal(points(history_store_total(store, HISTORY_TOPIC)),
                        "21000");
    assert_string_equal(points(history_store_blank(store, HISTORY_TOPIC)),
                        "nan");
}

static void only_a_much_busier_key_replaces_a_series(void **state)
{
    struct history_item *items = many_topics(8);

    add_all(0, items, 8);
    items[8] = topic("new", 150);
    add_all(1, items, 9);
    assert_null(find(items[8]));
    items[8] = topic("new", 250);
    add_all(2, items, 9);
    assert_null(find(topic("t0", 0)));
    /* The dropped topic must not look as if it had been idle. */
    assert_string_equal(points(history_store_blank(store, HISTORY_TOPIC)),
                        "nan nan nan");
    assert_string_equal(points(find(items[8])), "nan nan 250");
}

static void a_series_that_fell_silent_makes_room(void **state)
{
    add_all(0, many_topics(8), 8);
    for (int step = 1; step < 360; step++) {
        add(step, topic("small", 1));
    }
    assert_non_null(find(topic("small", 0)));
}

static void groups_get_half_of_the_memory_beside_busier_topics(void **state)
{
    struct history_item *items = many_topics(20);

    add_all(0, items, 20);
    for (int i = 0; i < 20; i++) {
        items[20 + i] = group(arena_printf(&arena, "g%d", i).ptr, 1 + i, 0);
    }
    for (int step = 1; step < 4; step++) {
        add_all(step, items, 40);
        assert_int_equal(count_series(HISTORY_GROUP), 4);
        assert_int_equal(count_series(HISTORY_TOPIC), 4);
    }
    assert_string_equal(last(find(group("g19", 0, 0)), 0, HOUR_MS, 3),
                        "20 20 20");
}

static void long_names_count_as_memory(void **state)
{
    char *id = arena_alloc(&arena, 20001);

    memset(id, 'g', 20000);
    for (int step = 0; step < 5; step++) {
        id[0] = (char)('a' + step);
        add(step, group(id, 1, 0));
    }
    assert_int_equal(count_series(HISTORY_GROUP), 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

static void a_group_in_use_replaces_unused_ones(void **state)
{
    struct history_item items[22];

    for (int i = 0; i < 20; i++) {
        items[i] = group(arena_printf(&arena, "old%d", i).ptr, 1000000, 9);
        items[i].unused_seconds = 86400;
    }
    add_all(0, items, 20);
    items[20] = group("live", 1, 5);
    items[21] = group("just_stopped", 10, 5);
    items[21].unused_seconds = 60;
    for (int step = 1; step < 100; step++) {
        add_all(step, items, 22);
        assert_non_null(find(items[20]));
        assert_non_null(find(items[21]));
    }
}

static void groups_that_a_sample_lacks_are_unknown(void **state)
{
    struct history_item both[] = {group("first", 4, 0), group("last", 7, 0)};

    add_all(0, both, 2);
    history_store_add(store, START + 1,
                      &(struct history_sample){.items = both,
                                               .count = 1,
                                               .is_known = {true, true},
                                               .lacks_groups = true});
    assert_string_equal(points(find(both[0])), "4 4");
    assert_string_equal(points(find(both[1])), "7 nan");
    assert_string_equal(points(history_store_total(store, HISTORY_GROUP)),
                        "11 nan");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_empty_store_has_no_points),
        TEST(a_key_is_zero_before_and_after_its_traffic),
        TEST(missed_and_unknown_samples_are_gaps),
        TEST(a_topic_cannot_spell_the_key_of_a_group),
        TEST(a_day_has_mean_rates_and_the_largest_lag),
        TEST(a_young_history_shows_a_day_in_fine_points),
        TEST(idle_lag_stays_and_its_records_grow_older),
        TEST(a_long_idle_time_fills_every_point),
        TEST(a_clock_that_is_set_back_empties_it),
        TEST(the_busiest_keys_get_the_memory_and_totals_have_all),
        TEST(only_a_much_busier_key_replaces_a_series),
        TEST(a_series_that_fell_silent_makes_room),
        TEST(groups_get_half_of_the_memory_beside_busier_topics),
        TEST(a_group_in_use_replaces_unused_ones),
        TEST(groups_that_a_sample_lacks_are_unknown),
        TEST(long_names_count_as_memory),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
