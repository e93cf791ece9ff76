/* election_conflict_test.c - a leader lacks a follower's committed records. */
#include "replication.h"

static void begin(struct world *w)
{
    world_init(w, 3);
    assert_int_equal(world_say(w, "migrate 7"), ERR_NONE);
    assert_int_equal(world_say(w, "migrate 8"), ERR_NONE);
    world_create(w, 1, "123", 3);
}

static enum err report(struct world *w, enum conflict_kind kind, int32_t id,
                       int64_t epochs_ago)
{
    struct command c = world_isr_command(w, 'T', "");
    struct command_alter_isr_partition *p = c.alter_isr.partitions;

    p->conflict = (int8_t)kind;
    p->follower_id = id;
    p->follower_epoch = brokers_find(w->state.brokers, id)->epoch - epochs_ago;
    p->from = 10;
    p->to = 20 + id;
    return world_do(w, c);
}

static void force(struct world *w, int32_t id)
{
    struct command_elect_leaders_partition p = {
        .topic_id = world_id('T'), .broker_id = id, .is_forced = true};
    struct command c = {
        .type = COMMAND_ELECT_LEADERS,
        .elect_leaders = {.partitions = &p, .partitions_count = 1}};

    assert_int_equal(world_do(w, c), ERR_NONE);
}

static void a_stale_leader_gives_way_to_an_eligible_replica(void **unused)
{
    struct world w = {0};

    begin(&w);
    assert_int_equal(report(&w, CONFLICT_STALE, 3, 1), ERR_INELIGIBLE_REPLICA);
    assert_int_equal(report(&w, CONFLICT_STALE, 3, 0), ERR_NONE);
    SHOWS(&w, "2 of 123 isr 23 min 2");
    assert_int_equal(report(&w, CONFLICT_STALE, 3, 0), ERR_NONE);
    SHOWS(&w, "3 of 123 isr 3 min 2");
    assert_int_equal(report(&w, CONFLICT_STALE, 1, 0), ERR_NONE);
    SHOWS(&w, "1 of 123 isr 1 min 2");
    assert_int_equal(world_partition(&w, 'T')->forced_epoch, 0);
    world_fini(&w);
}

static void a_fork_holds_up_a_move_until_an_operator_chooses(void **unused)
{
    struct world w = {0};

    begin(&w);
    assert_int_equal(report(&w, CONFLICT_FORK, 3, 0), ERR_NONE);
    assert_int_equal(world_partition(&w, 'T')->conflicting_count, 1);
    assert_int_equal(world_partition(&w, 'T')->conflict_to, 23);
    assert_int_equal(world_move(&w, "12"), ERR_NONE);
    SHOWS(&w, "1 of 123 isr 12 min 2 -3");
    force(&w, 3);
    SHOWS(&w, "3 of 123 isr 3 min 2 -3");
    assert_int_equal(world_partition(&w, 'T')->conflicting_count, 0);
    assert_int_equal(world_partition(&w, 'T')->forced_epoch,
                     world_partition(&w, 'T')->leader_epoch);
    world_fini(&w);
}

static void a_replica_that_rejoins_ends_its_conflict(void **unused)
{
    struct world w = {0};

    begin(&w);
    assert_int_equal(report(&w, CONFLICT_FORK, 3, 0), ERR_NONE);
    assert_int_equal(world_isr(&w, 'T', "123"), ERR_NONE);
    assert_int_equal(world_partition(&w, 'T')->conflicting_count, 0);
    world_fini(&w);
}

static void an_unclean_election_is_noted_from_level_8_on(void **unused)
{
    for (int level = 7; level <= 8; level++) {
        struct world w = {0};

        world_init(&w, 3);
        assert_int_equal(world_say(&w, "migrate 7"), ERR_NONE);
        assert_int_equal(world_say(&w, level == 8 ? "migrate 8" : "migrate 7"),
                         ERR_NONE);
        world_create(&w, 1, "12", 2);
        assert_int_equal(START(&w, 2, .disk_id = 5), ERR_NONE);
        world_change(&w, 1, BROKER_CHANGE_FENCE);
        assert_int_equal(world_elect(&w, 2, true), ERR_NONE);
        assert_int_equal(world_partition(&w, 'T')->forced_epoch > 0,
                         level == 8);
        world_fini(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stale_leader_gives_way_to_an_eligible_replica),
        cmocka_unit_test(a_fork_holds_up_a_move_until_an_operator_chooses),
        cmocka_unit_test(a_replica_that_rejoins_ends_its_conflict),
        cmocka_unit_test(an_unclean_election_is_noted_from_level_8_on),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
