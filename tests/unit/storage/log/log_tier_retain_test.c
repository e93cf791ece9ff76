/* log_tier_retain_test.c - a tiered log that makes room on its disk. */
#include "unit/storage/log/one_log.h"

#include "storage/log/log_tier.h"

static void list_no_objects(struct log_tier *tier, struct log_objects *objects)
{
}

static void make_room(void *arg)
{
    struct one_log *one = arg;

    (void)log_retain_tiers(one->log, env_wall_ms(simenv_env(one->simenv)),
                           true);
}

static void start(struct one_log *one, struct log_tier *tier)
{
    *tier = (struct log_tier){.log_start = -1, .list = list_no_objects};
    one_init(one, 1);
    one->config.local_retention_ms = -1;
    one->config.local_retention_bytes = -1;
    one->config.roll_pause_ms = 60000;
    one_open(one, false);
    log_set_tier(one->log, tier);
}

/* Its only segment closes with one committed record, and two others. */
static void roll_for_room(struct one_log *one, struct log_tier *tier)
{
    start(one, tier);
    (void)one_put(one, (struct one_batch){.count = 1});
    one_show(one);
    (void)one_put(one, (struct one_batch){.count = 2});
    simenv_run(one->simenv, make_room, one);
    assert_int_equal(log_local_expired_end(one->log), 3);
}

static void a_roll_for_room_makes_one_object(void **state)
{
    struct log_tier tier;
    struct one_log one;

    roll_for_room(&one, &tier);
    assert_int_equal(log_upload_end(one.log), 0);
    one_show(&one);
    assert_int_equal(log_upload_end(one.log), 3);
    one_close(&one);
    one_fini(&one);
}

static void the_committed_part_is_uploaded_if_the_rest_waits(void **state)
{
    struct log_tier tier;
    struct one_log one;

    roll_for_room(&one, &tier);
    simenv_run(one.simenv, make_room, &one);
    assert_int_equal(log_upload_end(one.log), 1);
    one_close(&one);
    one_fini(&one);
}

static void an_idle_log_does_not_count_as_stalled(void **state)
{
    struct log_tier tier;
    struct one_log one;

    roll_for_room(&one, &tier);
    one_show(&one);
    assert_int_equal(one_raise_start(&one, 3), ERR_NONE);
    (void)one_put(&one, (struct one_batch){.count = 1});
    one_show(&one);
    simenv_run(one.simenv, make_room, &one);
    simenv_run(one.simenv, make_room, &one);
    simclock_run_for_ms(&one.clock, one.config.roll_pause_ms);
    (void)one_put(&one, (struct one_batch){.count = 2});
    simenv_run(one.simenv, make_room, &one);
    assert_int_equal(log_local_expired_end(one.log), 6);
    assert_int_equal(log_upload_end(one.log), 3);
    one_close(&one);
    one_fini(&one);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_roll_for_room_makes_one_object),
        cmocka_unit_test(the_committed_part_is_uploaded_if_the_rest_waits),
        cmocka_unit_test(an_idle_log_does_not_count_as_stalled),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
