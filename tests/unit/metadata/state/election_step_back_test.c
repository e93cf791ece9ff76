/* election_step_back_test.c - leaders, ISRs and moves while brokers have
 * stepped back. */
#include "replication.h"

static void begin(struct world *w, const char *replicas, int level)
{
    world_init(w, 4);
    for (int i = STATE_SCHEMA_OF_REPLICATION + 1; i <= level; i++) {
        assert_int_equal(
            world_say(w, arena_printf(&w->arena, "migrate %d", i).ptr),
            ERR_NONE);
    }
    world_create(w, 1, replicas, (int16_t)strlen(replicas));
}

static enum err set_fault(struct world *w, int32_t id, enum broker_fault fault)
{
    return world_change(w, id,
                        (enum broker_change)(BROKER_CHANGE_FAULT + (int)fault));
}

static void it_leaves_the_isr_until_it_is_needed_or_returns(void **unused)
{
    struct world w = {0};

    begin(&w, "123", STATE_SCHEMA_VERSION);
    set_fault(&w, 1, BROKER_FAULT_SLOW);
    SHOWS(&w, "2 of 123 isr 23 min 2");
    world_isr(&w, 'T', "231");
    SHOWS(&w, "2 of 123 isr 23 min 2");
    world_change(&w, 2, BROKER_CHANGE_FENCE);
    world_isr(&w, 'T', "31");
    SHOWS(&w, "3 of 123 isr 31 min 2");
    assert_int_equal(world_elect(&w, -1, false),
                     ERR_PREFERRED_LEADER_NOT_AVAILABLE);
    world_change(&w, 2, BROKER_CHANGE_UNFENCE);
    world_isr(&w, 'T', "312");
    SHOWS(&w, "3 of 123 isr 32 min 2");
    set_fault(&w, 1, BROKER_FAULT_NONE);
    world_isr(&w, 'T', "321");
    assert_int_equal(world_elect(&w, -1, false), ERR_NONE);
    SHOWS(&w, "1 of 123 isr 321 min 2");
    world_fini(&w);
}

static void min_insync_replicas_holds(void **unused)
{
    struct world w = {0};

    begin(&w, "123", STATE_SCHEMA_VERSION);
    world_say(&w, "alter T min.insync.replicas=3");
    set_fault(&w, 1, BROKER_FAULT_FULL);
    set_fault(&w, 2, BROKER_FAULT_SLOW);
    SHOWS(&w, "3 of 123 isr 123 min 3");
    world_say(&w, "alter T min.insync.replicas=2");
    SHOWS(&w, "3 of 123 isr 123 min 2");
    world_say(&w, "alter T min.insync.replicas=1");
    SHOWS(&w, "3 of 123 isr 3 min 1");
    set_fault(&w, 3, BROKER_FAULT_FAILING);
    SHOWS(&w, "3 of 123 isr 3 min 1");
    world_fini(&w);
}

static void a_damaged_replica_or_journal_is_not_healthy(void **unused)
{
    for (const char *topic = "TL"; *topic != '\0'; topic++) {
        struct command_mark_damage_partition p = {.topic_id = world_id(*topic),
                                                  .is_damaged = true};
        struct world w = {0};

        begin(&w, "123", STATE_SCHEMA_VERSION);
        world_say(&w, "topic __lanes.t L 1");
        world_do(&w, (struct command){.type = COMMAND_MARK_DAMAGE,
                                      .mark_damage = {.broker_id = 2,
                                                      .broker_epoch = -1,
                                                      .partitions = &p,
                                                      .partitions_count = 1}});
        set_fault(&w, 1, BROKER_FAULT_SLOW);
        SHOWS(&w, "3 of 123 isr 123 min 2");
        world_fini(&w);
    }
}

static void the_journal_goes_by_its_partition(void **unused)
{
    struct world w = {0};

    begin(&w, "123", STATE_SCHEMA_VERSION);
    world_say(&w, "topic __lanes.t L 1");
    set_fault(&w, 3, BROKER_FAULT_SLOW);
    assert_string_equal(world_show(&w, 'L'), "1 of 123 isr 12 min 2");
    world_isr(&w, 'T', "1");
    world_isr(&w, 'L', "123");
    assert_int_equal(world_isr(&w, 'T', "13"), ERR_NONE);
    SHOWS(&w, "1 of 123 isr 13 min 2");
    world_fini(&w);
}

static void a_move_that_waits_only_for_it_completes(void **unused)
{
    struct world w = {0};

    begin(&w, "13", STATE_SCHEMA_VERSION);
    world_say(&w, "alter T min.insync.replicas=1");
    set_fault(&w, 3, BROKER_FAULT_SLOW);
    world_move(&w, "3");
    world_isr(&w, 'T', "13");
    SHOWS(&w, "3 of 3 isr 3 min 1");
    world_move(&w, "234");
    world_isr(&w, 'T', "32");
    SHOWS(&w, "2 of 234 isr 2 min 1 +24");
    world_isr(&w, 'T', "243");
    SHOWS(&w, "2 of 234 isr 24 min 1");
    world_fini(&w);
}

static void a_restart_ends_it_and_level_10_refuses_it(void **unused)
{
    struct world w = {0};

    begin(&w, "123", 10);
    assert_int_equal(set_fault(&w, 1, BROKER_FAULT_SLOW), ERR_INVALID_REQUEST);
    world_say(&w, "migrate 11");
    assert_int_equal(set_fault(&w, 1, BROKER_FAULTS), ERR_INVALID_REQUEST);
    assert_int_equal(set_fault(&w, 1, BROKER_FAULT_SLOW), ERR_NONE);
    START(&w, 1, .was_clean = true);
    assert_false(brokers_has_stepped_back(w.state.brokers, 1));
    world_fini(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_leaves_the_isr_until_it_is_needed_or_returns),
        cmocka_unit_test(min_insync_replicas_holds),
        cmocka_unit_test(a_damaged_replica_or_journal_is_not_healthy),
        cmocka_unit_test(the_journal_goes_by_its_partition),
        cmocka_unit_test(a_move_that_waits_only_for_it_completes),
        cmocka_unit_test(a_restart_ends_it_and_level_10_refuses_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
