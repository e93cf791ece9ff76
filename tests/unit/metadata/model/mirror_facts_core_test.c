/* The facts about a copied partition. */
#include "metadata/model/mirror_facts_core.h"

#include "lib/fixture.h"

static struct command_note_copies_partition facts_of(const char *cluster,
                                                     int32_t epoch)
{
    struct command_note_copies_partition facts =
        mirror_facts_none((struct uuid){{1}}, 0);

    facts.cluster_id = str_of(cluster);
    facts.epoch = epoch;
    facts.epoch_offset = facts.gap_end = 10 * (int64_t)epoch;
    return facts;
}

static void late_news_take_no_fact_back(void **state)
{
    struct command_note_copies_partition facts = facts_of("a", 2);
    struct command_note_copies_partition late = facts_of("", 1);

    facts.is_masked = true;
    assert_true(mirror_facts_merge(&facts, &late));
    assert_int_equal(facts.epoch_offset, 20);
    assert_int_equal(facts.gap_end, 20);
    assert_true(facts.is_masked);
    assert_true(str_eq(facts.cluster_id, STR_LIT("a")));
}

static void news_of_another_cluster_are_refused(void **state)
{
    struct command_note_copies_partition facts = facts_of("a", 1);
    struct command_note_copies_partition news = facts_of("b", 2);

    assert_false(mirror_facts_merge(&facts, &news));
    assert_int_equal(facts.epoch, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(late_news_take_no_fact_back),
        cmocka_unit_test(news_of_another_cluster_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
