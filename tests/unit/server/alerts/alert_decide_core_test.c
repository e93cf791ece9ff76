/* alert_decide_core_test.c - the rows of an alert, run after run. */
#include "server/alerts/alert_decide_core.h"

#include "lib/fixture.h"

#include <math.h>

enum { EVERY_MS = 60000, AFTER_MS = 120000, CALM_MS = 3600000 };

static struct arena arena;
static struct alert alert;
static struct alert_pace pace;
static struct alert_answer answer;
static struct alert_run run;
static bool has_changed;

static int begin(void **state)
{
    (void)state;
    arena_reset(&arena);
    alert =
        (struct alert){.rule = {.every_ms = EVERY_MS, .after_ms = AFTER_MS}};
    pace = (struct alert_pace){0};
    answer = (struct alert_answer){0};
    run = (struct alert_run){
        .answer = &answer, .calm_ms = CALM_MS, .is_clustered = true};
    return 0;
}

/* Runs at this second, and finds a row for each letter. Returns the stored rows
 * as "a:firing@60 ". */
static const char *at(int second, const char *letters)
{
    struct alert_decision *decision = ARENA_NEW(&arena, struct alert_decision);
    const char *text = "";

    if (letters != NULL) {
        answer.rows_count = (int32_t)strlen(letters);
        for (int32_t i = 0; i < answer.rows_count; i++) {
            answer.rows[i] = (struct alert_row){
                .labels = str_sub(letters + i, 1), .value = (double)NAN};
        }
    }
    run.wall_ms = run.now_ms = (int64_t)second * 1000;
    alert_decide(&alert, &run, &pace, decision);
    alert.rows = decision->rows;
    alert.rows_count = decision->rows_count;
    has_changed = decision->has_changed;
    for (int32_t i = 0; i < alert.rows_count; i++) {
        const struct alert_row *row = &alert.rows[i];

        text =
            arena_printf(&arena, "%s%.*s:%s@%d ", text, STR_ARG(row->labels),
                         alert_states[row->state], (int)(row->since_ms / 1000))
                .ptr;
    }
    return text;
}

static void a_row_fires_after_its_time_and_a_gap_starts_it_anew(void **state)
{
    (void)state;
    assert_string_equal(at(60, "ba"), "a:pending@60 b:pending@60 ");
    assert_int_equal(pace.due_ms, 120000);
    assert_string_equal(at(120, "a"), "a:pending@60 ");
    assert_string_equal(at(180, "ab"), "a:firing@60 b:pending@180 ");
    at(240, "ab");
    assert_false(has_changed);
    answer.rows[0].value = 0;
    at(240, NULL);
    assert_true(has_changed);
    assert_string_equal(at(300, ""), "");
}

static void a_clock_that_goes_back_ends_no_firing(void **state)
{
    (void)state;
    at(600, "a");
    at(720, "a");
    assert_string_equal(at(60, "a"), "a:firing@600 ");
}

static void a_failure_keeps_the_rows_and_ignores_its_own(void **state)
{
    (void)state;
    at(60, "a");
    at(180, "ab");
    answer.error = STR_LIT("broken");
    assert_string_equal(at(600, "bc"),
                        "a:firing@60 b:pending@180 {}:failed@600 ");
    at(660, "");
    assert_false(has_changed);
    answer.error = STR_NULL;
    assert_string_equal(at(720, "b"), "b:firing@180 ");
}

static void a_failure_in_a_failover_is_retried_first(void **state)
{
    (void)state;
    answer.error = STR_LIT("no leader");
    run.calm_ms = 0;
    assert_string_equal(at(60, ""), "");
    assert_int_equal(pace.due_ms, 60000 + ALERT_RETRY_MS);
    assert_string_equal(at(74, ""), "");
    assert_string_equal(at(75, ""), "{}:failed@75 ");
    assert_int_equal(pace.due_ms, 120000);
    pace = (struct alert_pace){0}; /* a new controller */
    assert_string_equal(at(80, ""), "{}:failed@75 ");
}

static void a_single_broker_reports_a_failure_at_once(void **state)
{
    (void)state;
    answer.error = STR_LIT("broken");
    run.calm_ms = 0;
    run.is_clustered = false;
    assert_string_equal(at(60, ""), "{}:failed@60 ");
}

static void a_partial_answer_adds_rows_and_resolves_none(void **state)
{
    (void)state;
    at(60, "a");
    answer.is_partial = true;
    assert_string_equal(at(120, "b"), "a:pending@60 b:pending@120 ");
    assert_string_equal(at(240, "b"),
                        "a:pending@60 b:firing@120 {}:failed@240 ");
}

static void older_rows_stay_while_the_cluster_settles(void **state)
{
    (void)state;
    at(60, "a");
    run.calm_ms = 2000;
    assert_string_equal(at(102, "b"), "a:pending@60 b:pending@102 ");
    run.calm_ms = ALERT_SETTLE_MS - 1000;
    assert_string_equal(at(109, ""), "a:pending@60 ");
    run.calm_ms = ALERT_SETTLE_MS;
    answer.uses_rates = true;
    assert_string_equal(at(110, ""), "a:pending@60 ");
    answer.uses_rates = false;
    assert_string_equal(at(110, ""), "");
}

/* Gathers the rows from `first` to `last`, each twice. */
static void gather(int first, int last)
{
    struct alert_gather gather = {.answer = &answer, .arena = &arena};

    answer.rows_count = 0;
    answer.rest = 0;
    for (int32_t i = 0; i < alert.rows_count; i++) {
        alert_gather_prefer(&gather, alert.rows[i].labels);
    }
    for (int value = 2; value > 0; value--) {
        for (int i = first; i <= last; i++) {
            alert_gather_add(&gather, arena_printf(&arena, "%03d", i), value);
        }
    }
    alert_gather_fini(&gather);
}

static void the_rest_is_counted_and_moves_up_without_a_gap(void **state)
{
    (void)state;
    gather(100, 199);
    at(60, NULL);
    assert_int_equal(alert.rows_count, 100);
    gather(0, 199);
    assert_non_null(strstr(at(180, NULL), "100:firing@60 "));
    assert_int_equal(alert.rows[99].value, 2);
    assert_true(str_eq(alert.rows[100].labels, STR_LIT(ALERT_REST_LABELS)));
    assert_int_equal(alert.rows[100].value, 100);
    assert_int_equal(alert.rows[100].state, ALERT_PENDING);
    at(300, NULL);
    gather(7, 7);
    assert_string_equal(at(360, NULL), "007:firing@180 ");
}

static void kept_rows_and_new_ones_stay_within_the_limit(void **state)
{
    (void)state;
    gather(0, 99);
    at(60, NULL);
    answer.is_partial = true;
    gather(100, 104);
    at(61, NULL);
    assert_int_equal(alert.rows_count, 101);
    assert_int_equal(alert.rows[100].value, 5);
}

static void a_slow_query_rests(void **state)
{
    (void)state;
    alert.rule.every_ms = 1000;
    run.took_ms = 10000;
    at(60, "");
    assert_true(pace.is_slow);
    assert_int_equal(pace.due_ms, 71000);
}

static void an_answer_that_is_cut_is_not_read(void **state)
{
    struct alert_answer read;
    struct writer w;
    struct reader r;

    (void)state;
    gather(0, 2);
    writer_init(&w, &arena, 64);
    alert_answer_write(&answer, &w);
    for (size_t bytes = 0; bytes <= writer_total(&w); bytes++) {
        reader_init(&r, writer_output(&w).ptr, bytes);
        assert_int_equal(alert_answer_read(&r, &read),
                         bytes == writer_total(&w));
    }
    assert_true(str_eq(read.rows[2].labels, STR_LIT("002")));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, begin)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_row_fires_after_its_time_and_a_gap_starts_it_anew),
        TEST(a_clock_that_goes_back_ends_no_firing),
        TEST(a_failure_keeps_the_rows_and_ignores_its_own),
        TEST(a_failure_in_a_failover_is_retried_first),
        TEST(a_single_broker_reports_a_failure_at_once),
        TEST(a_partial_answer_adds_rows_and_resolves_none),
        TEST(older_rows_stay_while_the_cluster_settles),
        TEST(the_rest_is_counted_and_moves_up_without_a_gap),
        TEST(kept_rows_and_new_ones_stay_within_the_limit),
        TEST(a_slow_query_rests),
        TEST(an_answer_that_is_cut_is_not_read),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
