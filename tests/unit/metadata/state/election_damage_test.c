/* election_damage_test.c - leaders and moves while replicas are damaged. */
#include "replication.h"

static void begin(struct world *w, int32_t brokers)
{
    world_init(w, brokers);
    assert_int_equal(world_say(w, "migrate 7"), ERR_NONE);
    assert_int_equal(world_say(w, "migrate 8"), ERR_NONE);
    world_create(w, 1, "123", 3);
}

static void mark(struct world *w, char letter, int32_t id, bool is_damaged)
{
    struct command_mark_damage_partition p = {.topic_id = world_id(letter),
                                              .is_damaged = is_damaged};
    struct command c = {.type = COMMAND_MARK_DAMAGE,
                        .mark_damage = {.broker_id = id,
                                        .broker_epoch = -1,
                                        .partitions = &p,
                                        .partitions_count = 1}};

    assert_int_equal(world_do(w, c), ERR_NONE);
}

static void a_damaged_leader_hands_over_until_it_is_whole(void **unused)
{
    struct world w = {0};

    begin(&w, 3);
    mark(&w, 'T', 2, true);
    mark(&w, 'T', 1, true);
    SHOWS(&w, "3 of 123 isr 123 min 2");
    assert_int_equal(world_elect(&w, -1, false),
                     ERR_PREFERRED_LEADER_NOT_AVAILABLE);
    assert_int_equal(world_elect(&w, 2, false),
                     ERR_ELIGIBLE_LEADERS_NOT_AVAILABLE);
    mark(&w, 'T', 1, false);
    assert_int_equal(world_elect(&w, -1, false), ERR_NONE);
    SHOWS(&w, "1 of 123 isr 123 min 2");
    world_fini(&w);
}

static void the_leader_stays_when_all_replicas_are_damaged(void **unused)
{
    struct world w = {0};

    begin(&w, 3);
    mark(&w, 'T', 3, true);
    mark(&w, 'T', 2, true);
    mark(&w, 'T', 1, true);
    SHOWS(&w, "1 of 123 isr 123 min 2");
    assert_int_equal(world_partition(&w, 'T')->leader_epoch, 0);
    world_change(&w, 1, BROKER_CHANGE_FENCE);
    SHOWS(&w, "2 of 123 isr 23 min 2");
    mark(&w, 'T', 3, false);
    SHOWS(&w, "3 of 123 isr 23 min 2");
    world_fini(&w);
}

static void a_damaged_journal_moves_the_leader_of_both(void **unused)
{
    struct world w = {0};

    begin(&w, 3);
    world_say(&w, "topic __lanes.t L 1");
    mark(&w, 'L', 1, true);
    SHOWS(&w, "2 of 123 isr 123 min 2");
    assert_string_equal(world_show(&w, 'L'), "2 of 123 isr 123 min 2");
    assert_int_equal(world_partition(&w, 'T')->damaged_count, 0);
    world_fini(&w);
}

static void a_move_keeps_the_only_whole_replica_until_the_repair(void **unused)
{
    struct world w = {0};

    begin(&w, 3);
    mark(&w, 'T', 1, true);
    mark(&w, 'T', 2, true);
    assert_int_equal(world_move(&w, "12"), ERR_NONE);
    SHOWS(&w, "3 of 123 isr 123 min 2 -3");
    mark(&w, 'T', 2, false);
    SHOWS(&w, "2 of 12 isr 12 min 2");
    assert_int_equal(world_move(&w, "2"), ERR_NONE);
    assert_int_equal(world_partition(&w, 'T')->damaged_count, 0);
    mark(&w, 'T', 1, true); /* a late mark of a dropped replica */
    assert_int_equal(world_partition(&w, 'T')->damaged_count, 0);
    world_fini(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_damaged_leader_hands_over_until_it_is_whole),
        cmocka_unit_test(the_leader_stays_when_all_replicas_are_damaged),
        cmocka_unit_test(a_damaged_journal_moves_the_leader_of_both),
        cmocka_unit_test(a_move_keeps_the_only_whole_replica_until_the_repair),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
