/* balance_core_test.c - plans are even, valid, small and final. */
#include "lib/fixture.h"

#include "cluster/controller/balance_core.h"
#include "metadata/model/brokers_core.h"

struct shape {
    int32_t brokers; /* their ids count from 0 */
    int32_t used;    /* brokers that have replicas */
    int32_t partitions;
    int32_t factor; /* 0: mixed */
};

static struct balance make(struct shape s, uint64_t *seed, struct arena *arena)
{
    struct balance b = {.brokers_count = s.brokers,
                        .partitions_count = s.partitions};

    b.brokers = arena_array(arena, (size_t)s.brokers, sizeof(*b.brokers));
    b.partitions =
        arena_array(arena, (size_t)s.partitions, sizeof(*b.partitions));
    for (int32_t i = 0; i < s.brokers; i++) {
        b.brokers[i].id = i;
    }
    for (int32_t i = 0; i < s.partitions; i++) {
        int32_t first = (int32_t)(fixture_random(seed) % 1000);
        int32_t count = MIN(s.factor > 0 ? s.factor : 1 + i % 3, s.used);
        int32_t *ids = arena_array(arena, (size_t)count, sizeof(*ids));

        for (int32_t j = 0; j < count; j++) {
            ids[j] = (first + j) % s.used;
        }
        b.partitions[i] = (struct balance_partition){.replicas = ids,
                                                     .replicas_count = count};
    }
    return b;
}

/* Carries out the plan, and plans again: that counts the result anew. */
static void check(struct balance *b, bool has_one_factor, struct arena *arena)
{
    int32_t gained = 0;
    int32_t copies = 0;

    for (int32_t i = 0; i < b->brokers_count; i++) {
        gained += MAX(0, b->brokers[i].replicas_after -
                             b->brokers[i].replicas_before);
    }
    for (int32_t i = 0; i < b->partitions_count; i++) {
        struct balance_partition *p = &b->partitions[i];

        for (int32_t j = 0; j < p->replicas_count; j++) {
            assert_false(broker_ids_have(p->target, j, p->target[j]));
            copies +=
                !broker_ids_have(p->replicas, p->replicas_count, p->target[j]);
        }
        p->replicas = p->target;
    }
    assert_int_equal(copies, gained);
    balance_plan(b, arena);
    assert_int_equal(b->changed_count, 0);
    for (int32_t i = 0; i < b->brokers_count * b->brokers_count; i++) {
        const struct balance_broker *x = &b->brokers[i / b->brokers_count];
        const struct balance_broker *y = &b->brokers[i % b->brokers_count];

        assert_true(x->replicas_before - y->replicas_before <= 1);
        assert_true(!has_one_factor ||
                    x->leaders_before - y->leaders_before <= 1);
    }
}

static void random_clusters_become_even_without_a_needless_copy(void **unused)
{
    uint64_t seed = 1;

    for (int32_t round = 0; round < 2000; round++) {
        struct arena arena = {0};
        struct shape s = {.brokers = 1 + round % 7,
                          .partitions = round % 61,
                          .factor = round % 4};
        struct balance b;

        s.used = 1 + (int32_t)(fixture_random(&seed) % (uint64_t)s.brokers);
        b = make(s, &seed, &arena);
        balance_plan(&b, &arena);
        check(&b, s.factor > 0, &arena);
        arena_reset(&arena);
    }
}

static void a_new_broker_gets_its_share_of_every_topic(void **unused)
{
    struct arena arena = {0};
    uint64_t seed = 1;
    struct balance b = make((struct shape){4, 3, 100000, 3}, &seed, &arena);

    balance_plan(&b, &arena);
    assert_int_equal(b.copies, 75000);
    for (int32_t first = 0; first < 100000; first += 100) {
        int32_t copies = 0;

        for (int32_t i = first; i < first + 100; i++) {
            copies += b.partitions[i].copies;
        }
        assert_in_range(copies, 60, 90);
    }
    check(&b, true, &arena);
    arena_reset(&arena);
}

static void replicas_on_other_brokers_stay(void **unused)
{
    struct arena arena = {0};
    uint64_t seed = 1;
    struct balance b = make((struct shape){2, 2, 10, 2}, &seed, &arena);

    b.brokers[1].id = 7;
    balance_plan(&b, &arena);
    assert_int_equal(b.copies, 5);
    for (int32_t i = 0; i < 10; i++) {
        assert_true(broker_ids_have(b.partitions[i].target, 2, 1));
    }
    arena_reset(&arena);
}

/* The most replicas that the partition has in one rack. */
static int32_t most_in_a_rack(const struct balance *b,
                              const struct balance_partition *p)
{
    int32_t most = 0;

    for (int32_t i = 0; i < p->replicas_count; i++) {
        int32_t count = 0;

        for (int32_t j = 0; j < p->replicas_count; j++) {
            count += str_eq(b->brokers[p->target[i]].rack,
                            b->brokers[p->target[j]].rack);
        }
        most = MAX(most, count);
    }
    return most;
}

static void partitions_are_spread_over_racks_for_good(void **unused)
{
    static const char *const names[] = {"a", "b", "c"};
    uint64_t seed = 1;

    for (int32_t round = 0; round < 1000; round++) {
        struct arena arena = {0};
        struct shape s = {.brokers = 3 + round % 6,
                          .used = 3,
                          .partitions = round % 61,
                          .factor = round % 4};
        struct balance b = make(s, &seed, &arena);

        for (int32_t i = 0; i < s.brokers; i++) {
            bool is_last = i >= s.brokers - 3; /* each rack has a broker */

            b.brokers[i].rack = str_of(
                names[is_last ? (uint64_t)i % 3 : fixture_random(&seed) % 3]);
        }
        balance_plan(&b, &arena);
        for (int32_t i = 0; i < b.partitions_count; i++) {
            assert_int_equal(most_in_a_rack(&b, &b.partitions[i]), 1);
            b.partitions[i].replicas = b.partitions[i].target;
        }
        for (int32_t i = 0; i < s.brokers * s.brokers; i++) {
            const struct balance_broker *x = &b.brokers[i / s.brokers];
            const struct balance_broker *y = &b.brokers[i % s.brokers];

            assert_true(!str_eq(x->rack, y->rack) ||
                        x->replicas_after - y->replicas_after <= 1);
        }
        balance_plan(&b, &arena);
        assert_int_equal(b.changed_count, 0);
        arena_reset(&arena);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(random_clusters_become_even_without_a_needless_copy),
        cmocka_unit_test(a_new_broker_gets_its_share_of_every_topic),
        cmocka_unit_test(replicas_on_other_brokers_stay),
        cmocka_unit_test(partitions_are_spread_over_racks_for_good),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
