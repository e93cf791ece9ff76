/* Plans in a group of two: the rare cases that tests/sim/group_world.c does not
 * pin down. Both members read the topic "t", which has one partition. */
#include "coordinator/group/round_core.h"

#include "lib/fixture.h"

#define NOTHING             "\0\0\0\0"
#define PARTITION           "\0\0\0\1\0\1t\0\0\0\1\0\0\0\0"
#define SUBSCRIBES(version) "\0" version "\0\0\0\1\0\1t" NOTHING
#define CLAIMS(partitions)  STR_LIT(SUBSCRIBES("\1") partitions)

enum { A, B, SESSION_MS = 60000 };

static const struct str ids[] = {{"a", 1}, {"b", 1}};
static struct group_limits limits;
static struct group *group;
static struct group_effects effects;
static struct round current;

static void begin(const char *protocol, struct str of_a, struct str of_b)
{
    limits = (struct group_limits){
        .session_ms_max = SESSION_MS, .members = 2, .stored_bytes = 1000};
    group = group_open(STR_LIT("g"), &limits);
    for (int m = A; m <= B; m++) {
        const struct group_protocol offer = {str_of(protocol),
                                             m == A ? of_a : of_b};
        const struct group_join join = {.token = group,
                                        .new_member_id = ids[m],
                                        .protocol_type = STR_LIT("consumer"),
                                        .protocols = &offer,
                                        .protocols_count = 1,
                                        .session_timeout_ms = SESSION_MS,
                                        .rebalance_timeout_ms = SESSION_MS};

        group_join(group, &join, &effects);
    }
    group_tick(group, 0, &effects);
    assert_true(effects.generation_begun);
    group_expect_plan(group);
    current = (struct round){0};
    round_begin(&current, group, NULL);
}

static int end(void **state)
{
    group_abandon(group, ERR_NOT_COORDINATOR, &effects);
    group_close(group);
    group_effects_fini(&effects);
    arena_reset(&current.arena);
    return 0;
}

static bool prepare(struct round *round, int32_t partitions)
{
    assert_int_equal(round_read(round, NULL), ERR_NONE);
    round->seating.topics[0].count = partitions;
    assert_int_equal(seating_lay_out(&round->seating, &round->arena, NULL),
                     ERR_NONE);
    return round_resume(round);
}

static void plan_for(int32_t member)
{
    assert_false(prepare(&current, 1));
    current.seating.partitions[0].planned = member;
    round_finish(&current);
    group_planned(group, 1, &current.plan, 0, &effects);
}

/* The leader names nobody. */
static void sync_leader(void)
{
    const struct group_sync sync = {
        .token = group, .member_id = ids[A], .generation = 1};

    group_effects_clear(&effects);
    group_sync(group, &sync, &effects);
    group_check(group);
}

static bool has(int32_t member, struct str assignment)
{
    return str_eq(group_find_member(group, ids[member])->assignment,
                  assignment);
}

static void short_and_future_subscriptions_are_read(void **state)
{
    begin("range", STR_LIT(SUBSCRIBES("\1")),
          STR_LIT(SUBSCRIBES("\7") NOTHING NOTHING "\0\1rmore"));
    plan_for(B);
    assert_true(str_eq(current.seating.members[B].rack, STR_LIT("r")));
    sync_leader();
    assert_true(has(A, STR_LIT("\0\0" NOTHING NOTHING)));
    assert_true(has(B, STR_LIT("\0\0" PARTITION NOTHING)));
}

static void cooperative_claims_must_be_readable(void **state)
{
    begin("cooperative-sticky", CLAIMS(NOTHING), CLAIMS("\0\0\0\1"));
    assert_int_equal(round_read(&current, NULL), ERR_MALFORMED);
}

static void a_partition_that_two_claim_waits_for_a_second_step(void **state)
{
    begin("cooperative-sticky", CLAIMS(PARTITION), CLAIMS(PARTITION));
    sync_leader();
    assert_false(effects.save);
    plan_for(B);
    assert_true(has(B, STR_LIT("\0\0" NOTHING NOTHING)));
    group_saved(group, 1, ERR_NONE, 0, &effects);
    assert_int_equal(group_deadline_ms(group), GROUP_WITHHELD_MS);
    group_tick(group, GROUP_WITHHELD_MS, &effects);
    assert_int_equal(group->reason, GROUP_REASON_WITHHELD);
}

static void a_plan_is_inherited_only_for_the_same_partitions(void **state)
{
    begin("cooperative-sticky", CLAIMS(PARTITION), CLAIMS(NOTHING));
    plan_for(B);
    for (int32_t partitions = 1; partitions <= 2; partitions++) {
        struct round next = {0};

        round_begin(&next, group, &current);
        round_inherit(&next, &current);
        assert_int_equal(prepare(&next, partitions), partitions == 1);
        assert_int_equal(next.seating.partitions[0].planned,
                         partitions == 1 ? B : SEATING_NONE);
        arena_reset(&next.arena);
    }
}

static void a_plan_that_cannot_be_stored_costs_no_member(void **state)
{
    begin("range", CLAIMS(NOTHING), CLAIMS(NOTHING));
    limits.stored_bytes = group->stored_bytes;
    plan_for(B);
    sync_leader();
    assert_int_equal(group->planning, GROUP_PLAN_TOO_LARGE);
    assert_true(effects.save && has(B, STR_LIT("")));
}

static void a_late_plan_changes_nothing(void **state)
{
    begin("range", CLAIMS(NOTHING), CLAIMS(NOTHING));
    sync_leader();
    group_tick(group, GROUP_PLAN_WAIT_MS, &effects);
    assert_true(effects.save);
    plan_for(B);
    assert_int_equal(group->planning, GROUP_PLAN_LATE);
    assert_true(has(B, STR_LIT("")));
}

static void a_generation_that_ends_in_the_same_tick_is_not_stored(void **state)
{
    begin("range", CLAIMS(NOTHING), CLAIMS(NOTHING));
    sync_leader();
    group_tick(group, SESSION_MS, &effects);
    assert_int_equal(group->state, GROUP_PREPARING);
    assert_false(effects.save);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(short_and_future_subscriptions_are_read, end),
        cmocka_unit_test_teardown(cooperative_claims_must_be_readable, end),
        cmocka_unit_test_teardown(
            a_partition_that_two_claim_waits_for_a_second_step, end),
        cmocka_unit_test_teardown(
            a_plan_is_inherited_only_for_the_same_partitions, end),
        cmocka_unit_test_teardown(a_plan_that_cannot_be_stored_costs_no_member,
                                  end),
        cmocka_unit_test_teardown(a_late_plan_changes_nothing, end),
        cmocka_unit_test_teardown(
            a_generation_that_ends_in_the_same_tick_is_not_stored, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
