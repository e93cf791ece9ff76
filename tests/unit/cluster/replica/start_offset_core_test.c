/* start_offset_core_test.c - node 1 leads 100 committed offsets, from an
 * agreed 10. */
#include "cluster/replica/replica_core.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NOTHING = -2 };

static struct replica_follower followers[2];
static struct replica_core core;
static struct replica_ends ends;

static int set_up(void **unused)
{
    followers[0] = (struct replica_follower){
        .has_session = true, .is_in_sync = true, .start = 10};
    followers[1] = followers[0];
    core = (struct replica_core){.role = REPLICA_LEADER,
                                 .isr_count = 3,
                                 .min_insync = 2,
                                 .high_watermark = 100,
                                 .start = {.is_shared = true, .offset = 10},
                                 .followers = followers,
                                 .followers_count = 2};
    ends = (struct replica_ends){.start = 10, .durable = 120, .end = 120};
    return 0;
}

static int64_t proposal(int64_t own, int64_t second, int64_t third)
{
    int64_t offset;

    ends.expired_end = own;
    followers[0].expired_end = second;
    followers[1].expired_end = third;
    return start_offset_core_propose(&core, &ends, &offset) ? offset : NOTHING;
}

static void the_second_highest_vote_counts(void **unused)
{
    assert_int_equal(proposal(90, 0, 0), NOTHING);
    assert_int_equal(proposal(0, 0, 90), NOTHING);
    assert_int_equal(proposal(90, 20, 50), 50);
    assert_int_equal(proposal(0, 90, 50), 50);
    assert_int_equal(proposal(120, 120, 120), 100);
}

static void one_vote_is_enough_only_where_one_replica_commits(void **unused)
{
    core.min_insync = 1;
    assert_int_equal(proposal(90, 0, 0), NOTHING);
    core.isr_count = 1;
    followers[0] = followers[1] = (struct replica_follower){0};
    assert_int_equal(proposal(90, 0, 0), 90);
    core.min_insync = 2;
    assert_int_equal(proposal(90, 90, 90), NOTHING);
}

static void an_order_needs_no_vote_but_the_metadata(void **unused)
{
    core.ordered_start = 42;
    assert_int_equal(proposal(0, 0, 0), 42);
    assert_int_equal(start_offset_core_wanted(&core, &ends), 10);
    core.start.offset = 42;
    assert_int_equal(start_offset_core_wanted(&core, &ends), 42);
}

static void the_first_start_is_the_lowest_in_sync(void **unused)
{
    core.start.offset = TOPIC_START_PENDING;
    followers[1].start = 5;
    assert_int_equal(proposal(90, 90, 90), 5);
    followers[1].has_session = false;
    assert_int_equal(proposal(90, 90, 90), NOTHING);
}

static void a_follower_does_not_obey_a_higher_start(void **unused)
{
    core.role = REPLICA_FOLLOWER;
    core.session.leader_start = 90;
    assert_int_equal(start_offset_core_wanted(&core, &ends), 10);
    assert_false(start_offset_core_allows_restart(&core, &ends, 200));
    core.start.offset = 200;
    assert_true(start_offset_core_allows_restart(&core, &ends, 200));
}

#define TEST(name) cmocka_unit_test_setup(name, set_up)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_second_highest_vote_counts),
        TEST(one_vote_is_enough_only_where_one_replica_commits),
        TEST(an_order_needs_no_vote_but_the_metadata),
        TEST(the_first_start_is_the_lowest_in_sync),
        TEST(a_follower_does_not_obey_a_higher_start),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
