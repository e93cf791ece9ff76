/* auto_balance_core_test.c - the moves and elections that are due in a state.
 */
#include "unit/metadata/state/replication.h"

#include "cluster/controller/auto_balance_core.h"
#include "cluster/controller/topic_copies.h"
#include "metadata/model/placement_core.h"

/* Applies the planned moves and returns their number. */
static int32_t tend(struct world *w)
{
    struct command c;

    if (auto_balance_plan_moves(&w->state, 0, &w->arena, &c)) {
        assert_int_equal(world_do(w, c), ERR_NONE);
    }
    return c.reassign.partitions_count;
}

static void a_topic_without_a_factor_gets_up_to_three_replicas(void **unused)
{
    struct world w = {0};

    world_init(&w, 1);
    world_create(&w, 1, "1", TOPIC_FACTOR_UNSET);
    assert_int_equal(tend(&w), 0);
    START(&w, 2);
    tend(&w);
    SHOWS(&w, "1 of 12 isr 1 min 1 +2");
    START(&w, 3);
    START(&w, 4);
    world_change(&w, 3, BROKER_CHANGE_FENCE);
    tend(&w);
    SHOWS(&w, "1 of 124 isr 1 min 1 +24");
    world_change(&w, 3, BROKER_CHANGE_UNFENCE);
    assert_int_equal(tend(&w), 0);
    world_fini(&w);
}

static void the_choice_of_an_operator_stands(void **unused)
{
    struct world w = {0};
    struct command c;

    world_init(&w, 3);
    world_create(&w, 1, "1", 1);
    assert_int_equal(tend(&w), 0);
    world_say(&w, "untopic T");
    world_create(&w, 1, "1", TOPIC_FACTOR_UNSET);
    assert_true(auto_balance_plan_moves(&w.state, 0, &w.arena, &c));
    world_move(&w, "12");
    assert_int_equal(world_do(&w, c), ERR_INVALID_UPDATE_VERSION);
    assert_int_equal(tend(&w), 0);
    world_change(&w, 2, BROKER_CHANGE_LEAVE);
    tend(&w);
    SHOWS(&w, "1 of 13 isr 1 min 1 +3");
    assert_int_equal(world_partition(&w, 'T')->move_bytes_per_second, 1000);
    world_fini(&w);
}

static void a_leaving_broker_is_replaced_before_it_goes(void **unused)
{
    struct world w = {0};

    world_init(&w, 4);
    world_create(&w, 1, "123", 3);
    world_change(&w, 4, BROKER_CHANGE_FENCE);
    world_change(&w, 1, BROKER_CHANGE_LEAVE);
    assert_int_equal(tend(&w), 0);
    world_change(&w, 4, BROKER_CHANGE_UNFENCE);
    tend(&w);
    SHOWS(&w, "1 of 2341 isr 123 min 2 +4 -1");
    assert_null(auto_balance_find_drained(&w.state));
    assert_int_equal(world_change(&w, 1, BROKER_CHANGE_UNREGISTER),
                     ERR_INVALID_REQUEST);
    world_isr(&w, 'T', "1234");
    assert_ptr_equal(auto_balance_find_drained(&w.state),
                     brokers_find(w.state.brokers, 1));
    assert_int_equal(world_change(&w, 1, BROKER_CHANGE_UNREGISTER), ERR_NONE);
    world_fini(&w);
}

/* Four brokers, of which broker 2 has stepped back. */
static void begin_with_a_slow_disk(struct world *w, const char *replicas)
{
    world_init(w, 4);
    for (int i = STATE_SCHEMA_OF_REPLICATION + 1; i <= 11; i++) {
        world_say(w, arena_printf(&w->arena, "migrate %d", i).ptr);
    }
    world_create(w, 1, replicas, (int16_t)strlen(replicas));
    world_change(
        w, 2,
        (enum broker_change)(BROKER_CHANGE_FAULT + (int)BROKER_FAULT_SLOW));
}

static void a_sick_disk_replaces_a_leaving_broker_last(void **unused)
{
    struct world w = {0};

    begin_with_a_slow_disk(&w, "13");
    world_change(&w, 1, BROKER_CHANGE_LEAVE);
    tend(&w);
    SHOWS(&w, "1 of 341 isr 13 min 2 +4 -1");
    world_isr(&w, 'T', "134");
    world_change(&w, 4, BROKER_CHANGE_LEAVE);
    tend(&w);
    SHOWS(&w, "3 of 324 isr 34 min 2 +2 -4");
    world_fini(&w);
}

static const char *with_factor(struct world *w, int32_t factor)
{
    char *ids = arena_alloc(&w->arena, (size_t)factor + 1);
    struct command c;

    assert_int_equal(
        topic_copies_plan(topics_find_id(&w->state.topics, world_id('T')),
                          factor, w->state.brokers, &w->arena, &c, NULL),
        ERR_NONE);
    for (int32_t i = 0; i < factor; i++) {
        ids[i] = (char)('0' + c.reassign.partitions[0].replicas[i]);
    }
    return ids;
}

static void a_new_factor_prefers_healthy_disks(void **unused)
{
    struct world grows = {0};
    struct world shrinks = {0};

    begin_with_a_slow_disk(&grows, "1");
    assert_string_equal(with_factor(&grows, 3), "134");
    assert_string_equal(with_factor(&grows, 4), "1342");
    begin_with_a_slow_disk(&shrinks, "21");
    SHOWS(&shrinks, "1 of 21 isr 21 min 2");
    assert_string_equal(with_factor(&shrinks, 1), "1");
    world_fini(&grows);
    world_fini(&shrinks);
}

static void a_topic_shrinks_with_the_cluster_and_grows_back(void **unused)
{
    struct world w = {0};

    world_init(&w, 3);
    world_create(&w, 1, "12", 2);
    world_change(&w, 1, BROKER_CHANGE_LEAVE);
    world_change(&w, 3, BROKER_CHANGE_LEAVE);
    assert_int_equal(world_change(&w, 2, BROKER_CHANGE_LEAVE),
                     ERR_INVALID_REQUEST);
    tend(&w);
    SHOWS(&w, "2 of 2 isr 2 min 1");
    world_change(&w, 1, BROKER_CHANGE_STAY);
    world_change(&w, 3, BROKER_CHANGE_STAY);
    tend(&w);
    SHOWS(&w, "2 of 21 isr 2 min 1 +1");
    world_fini(&w);
}

static void only_so_many_partitions_copy_at_one_time(void **unused)
{
    struct world w = {0};

    world_init(&w, 3);
    world_create(&w, AUTO_BALANCE_MOVES_MAX + 5, "1", TOPIC_FACTOR_UNSET);
    assert_int_equal(tend(&w), AUTO_BALANCE_MOVES_MAX);
    assert_int_equal(tend(&w), 0);
    world_isr(&w, 'T', "123");
    assert_int_equal(tend(&w), 1);
    world_fini(&w);
}

static void a_preferred_replica_leads_once_it_is_in_sync(void **unused)
{
    struct world w = {0};
    struct command c;

    world_init(&w, 3);
    world_create(&w, 1, "123", 3);
    START(&w, 1);
    assert_false(auto_balance_plan_elections(&w.state, &w.arena, &c));
    world_isr(&w, 'T', "123");
    assert_true(auto_balance_plan_elections(&w.state, &w.arena, &c));
    world_do(&w, c);
    SHOWS(&w, "1 of 123 isr 123 min 2");
    world_fini(&w);
}

static const char *place(struct world *w, int16_t replicas)
{
    int32_t ids[4];

    return placement_choose(w->state.brokers, 1, replicas, 0, ids, NULL) ==
                   ERR_NONE
               ? world_digits(w, ids, replicas)
               : "refused";
}

static void new_partitions_avoid_brokers_that_are_down_or_leaving(void **unused)
{
    struct world w = {0};

    world_init(&w, 4);
    world_change(&w, 1, BROKER_CHANGE_LEAVE);
    world_change(&w, 2, BROKER_CHANGE_FENCE);
    assert_string_equal(place(&w, 2), "34");
    assert_string_equal(place(&w, 3), "234");
    assert_string_equal(place(&w, 4), "refused");
    world_fini(&w);
}

/* A placement stays, and a disk may recover within seconds. */
static void racks_count_more_than_a_sick_disk(void **unused)
{
    struct world w = {0};

    begin_with_a_slow_disk(&w, "13");
    ((struct broker *)(uintptr_t)brokers_find(w.state.brokers, 2))->rack =
        STR_LIT("b");
    assert_non_null(strchr(place(&w, 2), '2'));
    assert_null(strchr(place(&w, 1), '2'));
    assert_string_equal(with_factor(&w, 3), "132");
    world_change(&w, 1, BROKER_CHANGE_LEAVE);
    tend(&w);
    SHOWS(&w, "1 of 321 isr 13 min 2 +2 -1");
    world_fini(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_topic_without_a_factor_gets_up_to_three_replicas),
        cmocka_unit_test(the_choice_of_an_operator_stands),
        cmocka_unit_test(a_leaving_broker_is_replaced_before_it_goes),
        cmocka_unit_test(a_sick_disk_replaces_a_leaving_broker_last),
        cmocka_unit_test(a_new_factor_prefers_healthy_disks),
        cmocka_unit_test(a_topic_shrinks_with_the_cluster_and_grows_back),
        cmocka_unit_test(only_so_many_partitions_copy_at_one_time),
        cmocka_unit_test(a_preferred_replica_leads_once_it_is_in_sync),
        cmocka_unit_test(new_partitions_avoid_brokers_that_are_down_or_leaving),
        cmocka_unit_test(racks_count_more_than_a_sick_disk),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
