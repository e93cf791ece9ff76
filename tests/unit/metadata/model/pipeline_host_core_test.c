/* pipeline_host_core_test.c - which broker runs a pipeline. */
#include "metadata/model/pipeline_host_core.h"
#include "lib/fixture.h"

enum { LEVEL = PIPELINE_LEVEL_OF_SPREADING };

static const int32_t ids[] = {1, 2, 3};
static struct broker items[3];
static const struct brokers brokers = {.count = 3, .items = items};
static struct topic_partition first;

static int reset(void **state)
{
    (void)state;
    for (int i = 0; i < 3; i++) {
        items[i] = (struct broker){.id = ids[i]};
    }
    first = (struct topic_partition){.leader = 1,
                                     .replicas = ids,
                                     .replicas_count = 3,
                                     .isr = ids,
                                     .isr_count = 3};
    return 0;
}

/* The brokers of the pipelines "a" to "l", as digits; 0 for none. */
static const char *hosts(int32_t level)
{
    static char text[13];

    for (int i = 0; i < 12; i++) {
        char name = (char)('a' + i);
        int32_t id =
            pipeline_host(str_sub(&name, 1), -1, &first, &brokers, level);

        text[i] = (char)('0' + MAX(id, 0));
    }
    return text;
}

/* Brokers of different versions must agree, so these never change. */
#define OF_THREE "113133232112"
#define OF_TWO   "111121212112"

static void pipelines_spread_from_their_level_on(void **state)
{
    (void)state;
    assert_string_equal(hosts(LEVEL - 1), "111111111111");
    assert_string_equal(hosts(LEVEL), OF_THREE);
    first.replicas_count = first.isr_count = 1;
    assert_string_equal(hosts(LEVEL), OF_THREE);
    first.leader = -1;
    assert_string_equal(hosts(LEVEL), "000000000000");
}

static void a_broker_that_is_down_behind_or_leaving_runs_none(void **state)
{
    items[2].state = BROKER_FENCED;
    assert_string_equal(hosts(LEVEL), OF_TWO);
    reset(state);
    first.isr_count = 2;
    assert_string_equal(hosts(LEVEL), OF_TWO);
    reset(state);
    items[2].is_leaving = true;
    assert_string_equal(hosts(LEVEL), OF_TWO);
}

static void the_peak_includes_the_pipelines_of_one_lost_broker(void **state)
{
    struct pipeline p = {
        .name = STR_LIT("a"), .lookups_count = 1, .memory_bytes = 1 << 30};
    const struct pipeline *all[] = {&p};
    int64_t sum = 0;

    (void)state;
    for (int i = 0; i < 3; i++) {
        sum += pipeline_host_peak_bytes(all, 1, &brokers, ids[i]);
    }
    assert_int_equal(sum >> 30, 2);
    p.is_paused = true;
    assert_int_equal(pipeline_host_bytes(&p), 0);
}

static void no_broker_is_the_home_of_more_than_its_share(void **state)
{
    struct arena arena = {0};
    const struct pipeline *all[30];
    const int32_t *homes;
    int loads[4] = {0};

    (void)state;
    for (int i = 0; i < 30; i++) {
        struct pipeline *p = ARENA_NEW(&arena, struct pipeline);

        p->name = arena_printf(&arena, "p%d", i + 1);
        all[i] = p;
    }
    homes = pipeline_homes(all, 30, &brokers, &arena);
    items[2].state = BROKER_FENCED;
    for (int i = 0; i < 30; i++) {
        int32_t id =
            pipeline_host(all[i]->name, homes[i], &first, &brokers, LEVEL);

        assert_int_equal(id == homes[i], homes[i] != 3);
        loads[homes[i]]++;
    }
    for (int id = 1; id <= 3; id++) {
        assert_int_equal(loads[id], 10);
    }
    arena_reset(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(no_broker_is_the_home_of_more_than_its_share,
                               reset),
        cmocka_unit_test_setup(pipelines_spread_from_their_level_on, reset),
        cmocka_unit_test_setup(
            a_broker_that_is_down_behind_or_leaving_runs_none, reset),
        cmocka_unit_test_setup(
            the_peak_includes_the_pipelines_of_one_lost_broker, reset),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
