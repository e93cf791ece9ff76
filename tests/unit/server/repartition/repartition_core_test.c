/* The cases that tests/sim/repartition_world.c reaches rarely or never. */
#include "lib/fixture.h"

#include "server/repartition/repartition_core.h"

static void an_applier_does_not_follow_a_later_change(void **unused)
{
    struct repartition_applier applier = {.change = 5};
    struct order_barrier later = {
        .phase = BARRIER_SWITCH, .change = 9, .index = 11};

    assert_int_equal(repartition_follow(&applier, &later),
                     REPARTITION_OVERTAKEN);

    /* Its own barrier may have expired. */
    applier.has_changed = true;
    later.phase = BARRIER_DONE;
    assert_int_equal(repartition_follow(&applier, &later),
                     REPARTITION_OVERTAKEN);
}

static void a_deleted_topic_ends_the_step(void **unused)
{
    struct repartition_applier applier = {.change = 5};

    assert_int_equal(repartition_follow(&applier, NULL), REPARTITION_OVERTAKEN);
    applier.has_failed = true;
    assert_int_equal(repartition_follow(&applier, NULL), REPARTITION_FAILED);
}

static void an_applier_uses_each_pause_once(void **unused)
{
    struct repartition_applier applier = {.change = 5};
    struct order_barrier barrier = {
        .phase = BARRIER_SWITCH, .change = 5, .index = 7};

    assert_int_equal(repartition_follow(&applier, &barrier),
                     REPARTITION_SWITCH);
    assert_int_equal(repartition_follow(&applier, &barrier), REPARTITION_WAIT);
    barrier.index = 10;
    assert_int_equal(repartition_follow(&applier, &barrier),
                     REPARTITION_SWITCH);
}

/* In the world, each of these three checks hides the loss of another. */
static void a_new_leader_spoils_the_pause(void **unused)
{
    struct order_barrier barrier = {.change = 5, .index = 5, .epochs = 2};
    struct repartition_facts facts = {.barrier = &barrier, .epochs = 3};
    struct repartition memory = {0};

    assert_false(repartition_decide(&memory, &facts).proposes);
    barrier.phase = BARRIER_PAUSE;
    barrier.index = 6;
    assert_int_equal(repartition_decide(&memory, &facts).cause,
                     REPARTITION_NEW_LEADER);
    assert_true(barrier_may_enter(&barrier, BARRIER_SWITCH, 2));
    assert_false(barrier_may_enter(&barrier, BARRIER_SWITCH, 3));
    barrier.phase = BARRIER_SWITCH;
    assert_true(barrier_may_enter(&barrier, BARRIER_DRAIN, 2));
    assert_false(barrier_may_enter(&barrier, BARRIER_DRAIN, 3));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_applier_does_not_follow_a_later_change),
        cmocka_unit_test(a_deleted_topic_ends_the_step),
        cmocka_unit_test(an_applier_uses_each_pause_once),
        cmocka_unit_test(a_new_leader_spoils_the_pause),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
