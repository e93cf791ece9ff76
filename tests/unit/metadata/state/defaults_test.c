/* defaults_test.c - which of the brokers' config files decide a default. */
#include "replication.h"

#include "metadata/model/defaults_core.h"

static void begin(struct world *w, int32_t brokers)
{
    world_init(w, brokers);
    assert_int_equal(world_say(w, "migrate 7"), ERR_NONE);
    assert_int_equal(world_say(w, "migrate 8"), ERR_NONE);
    assert_int_equal(world_say(w, "migrate 9"), ERR_NONE);
    world_create(w, 1, "1", 1);
}

/* The broker reports a retention. Gives the one in force; "" if none is. */
static const char *report(struct world *w, int32_t id, const char *retention)
{
    struct command_report_defaults_config configs[] = {
        {STR_LIT(DEFAULT_PARTITIONS), STR_LIT("1")},
        {STR_LIT("retention.ms"), str_of(retention)}};
    struct str value;

    assert_int_equal(
        world_do(w, (struct command){.type = COMMAND_REPORT_DEFAULTS,
                                     .report_defaults = {.broker_id = id,
                                                         .configs = configs,
                                                         .configs_count = 2,
                                                         .is_complete = true}}),
        ERR_NONE);
    value = defaults_in_force(w->state.configs, configs[1].name, &w->arena);
    return str_is_null(value) ? "" : arena_str(&w->arena, value).ptr;
}

static void nothing_counts_without_a_majority(void **unused)
{
    struct world w = {0};

    begin(&w, 3);
    assert_string_equal(report(&w, 1, "1"), "");
    assert_string_equal(report(&w, 2, "2"), "");
    assert_string_equal(report(&w, 3, "2"), "2");
    assert_string_equal(report(&w, 3, "3"), "2");
    assert_string_equal(report(&w, 1, "3"), "3");
    world_fini(&w);
}

static void new_brokers_do_not_outvote_the_old_one(void **unused)
{
    struct world w = {0};

    begin(&w, 1);
    assert_string_equal(report(&w, 1, "90"), "90");
    for (int32_t id = 2; id <= 5; id++) {
        assert_int_equal(START(&w, id), ERR_NONE);
        assert_string_equal(report(&w, id, "7"), "90");
    }
    assert_string_equal(report(&w, 1, "7"), "7");
    world_fini(&w);
}

static void a_leave_changes_nothing(void **unused)
{
    struct world w = {0};

    begin(&w, 1);
    assert_int_equal(START(&w, 2), ERR_NONE);
    (void)report(&w, 1, "90");
    (void)report(&w, 2, "90");
    assert_string_equal(report(&w, 1, "7"), "90");
    assert_int_equal(
        world_do(&w,
                 (struct command){
                     .type = COMMAND_CHANGE_BROKER,
                     .change_broker = {.broker_id = 2,
                                       .epoch = -1,
                                       .change = BROKER_CHANGE_UNREGISTER}}),
        ERR_NONE);
    assert_string_equal(report(&w, 1, "7"), "90");
    world_fini(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_counts_without_a_majority),
        cmocka_unit_test(new_brokers_do_not_outvote_the_old_one),
        cmocka_unit_test(a_leave_changes_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
