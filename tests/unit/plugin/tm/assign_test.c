/* The sticky assignor, on random groups whose members have different topics. */
#include "plugin/tm/assign_core.h"

#include "lib/fixture.h"

enum { GROUPS = 1000, MEMBERS_MAX = 20, TOPICS = 4, KINDS = 3 };

static int32_t below(uint64_t *seed, int32_t limit)
{
    return (int32_t)((fixture_random(seed) >> 32) % (uint64_t)limit);
}

static struct seating random_group(uint64_t *seed, struct arena *arena)
{
    struct seating group = {
        .members = arena_array(arena, MEMBERS_MAX, sizeof(*group.members)),
        .members_count = 1 + below(seed, MEMBERS_MAX),
        .topics = arena_array(arena, TOPICS, sizeof(*group.topics)),
        .topics_count = TOPICS};
    int32_t kinds[KINDS];

    for (int i = 0; i < KINDS; i++) {
        kinds[i] = below(seed, 1 << TOPICS);
    }
    for (int32_t m = 0; m < group.members_count; m++) {
        struct seating_member *member = &group.members[m];
        int32_t topics = kinds[below(seed, KINDS)];

        member->topics = arena_array(arena, TOPICS, sizeof(int32_t));
        for (int32_t t = 0; t < TOPICS; t++) {
            member->topics[member->topics_count] = t;
            member->topics_count += topics >> t & 1;
        }
    }
    for (int32_t t = 0; t < TOPICS; t++) {
        group.topics[t].count = below(seed, 30);
    }
    seating_lay_out_any(&group, arena);
    for (int32_t p = 0; p < group.partitions_count; p++) {
        group.partitions[p].owner = below(seed, group.members_count + 1) - 1;
    }
    return group;
}

static void assert_balanced(const struct seating *group)
{
    int32_t loads[MEMBERS_MAX] = {0};

    for (int32_t p = 0; p < group->partitions_count; p++) {
        if (group->partitions[p].planned != SEATING_NONE) {
            loads[group->partitions[p].planned]++;
        }
    }
    for (int32_t p = 0; p < group->partitions_count; p++) {
        const struct seating_partition *partition = &group->partitions[p];

        for (int32_t m = 0; m < group->members_count; m++) {
            if (seating_subscribes(group, m, partition->topic)) {
                assert_int_not_equal(partition->planned, SEATING_NONE);
                assert_true(loads[partition->planned] <= loads[m] + 1);
            } else {
                assert_int_not_equal(partition->planned, m);
            }
        }
    }
}

static void a_plan_is_balanced_and_the_next_one_moves_nothing(void **state)
{
    uint64_t seed = 1;

    for (int i = 0; i < GROUPS; i++) {
        struct arena arena = {0};
        struct seating group = random_group(&seed, &arena);

        assign_evenly(&group);
        assert_balanced(&group);
        for (int32_t p = 0; p < group.partitions_count; p++) {
            group.partitions[p].owner = group.partitions[p].planned;
        }
        seating_clear_plan(&group);
        assign_evenly(&group);
        assert_int_equal(seating_count_moves(&group), 0);
        arena_reset(&arena);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_plan_is_balanced_and_the_next_one_moves_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
