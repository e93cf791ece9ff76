/* recover_core_test.c - broker 3 of three is recovered. */
#include "tools/backup/recover_core.h"
#include "unit/metadata/state/replication.h"

static struct recover_report
recover(struct world *w, const struct recover_copy *copies, size_t count)
{
    struct recover_input input = {.node_id = 3,
                                  .disk_id = 9,
                                  .now_ms = 5000000000,
                                  .random = world_id('R'),
                                  .copies = copies,
                                  .copies_count = count,
                                  .adopts = true};
    struct recover_report report = {0};
    struct rows rows = {0};

    assert_int_equal(recover_core_apply(&w->state, &input, &rows, &w->arena,
                                        &report, &w->why),
                     ERR_NONE);
    rows_fini(&rows);
    return report;
}

static void each_partition_gets_its_fate(void **unused)
{
    struct recover_copy copies[] = {
        {STR_LIT("t"), 0, world_id('T'), 0, 10, 40, false, false, NULL, 0},
        {STR_LIT("t"), 1, world_id('T'), 0, 11, 0, false, false, NULL, 0},
        {STR_LIT("t"), 2, world_id('T'), 0, 12, 0, true, false, NULL, 0},
        {STR_LIT("t"), 3, world_id('X'), 0, 13, 0, false, false, NULL, 0}};
    struct recover_report report;
    struct world w = {0};

    world_init(&w, 3);
    world_create(&w, 5, "123", 3);
    assert_int_equal(world_isr(&w, 'T', "12"), ERR_NONE);
    report = recover(&w, copies, ARRAY_COUNT(copies));
    assert_int_equal(report.partitions[0].fate, RECOVER_BEHIND);
    assert_int_equal(report.partitions[1].fate, RECOVER_IN_SYNC);
    assert_int_equal(report.partitions[2].fate, RECOVER_DAMAGED);
    assert_int_equal(report.partitions[3].fate, RECOVER_OFFLINE);
    assert_int_equal(report.partitions[4].fate, RECOVER_OFFLINE);
    SHOWS(&w, "3 of 3 isr 3 min 1");
    assert_true(world_partition(&w, 'T')->leader_epoch > 1000 + 39);
    assert_int_equal(w.state.brokers->count, 1);
    assert_true(w.state.producer_id_next >= 5000000000);
    world_fini(&w);
}

static void an_offline_partition_moves_here_after_an_election(void **unused)
{
    struct world w = {0};

    world_init(&w, 3);
    world_create(&w, 1, "12", 2);
    (void)recover(&w, NULL, 0);
    /* cppcheck-suppress unknownMacro */
    assert_int_equal(START(&w, 3, .disk_id = 9), ERR_NONE);
    assert_int_equal(START(&w, 1), ERR_NONE);
    SHOWS(&w, "-1 of 312 isr  min 2 +3 -12");
    assert_int_equal(world_elect(&w, 3, true), ERR_NONE);
    SHOWS(&w, "3 of 3 isr 3 min 1");
    world_fini(&w);
}

static void unknown_folders_become_topics_that_delete_nothing(void **unused)
{
    struct recover_copy copies[] = {
        {STR_LIT("__lanes.t"), 0, world_id('L'), 0, 1, 0, false, false, NULL,
         0},
        {STR_LIT("t"), 2, world_id('T'), 0, 10, 0, false, false, NULL, 0},
        {STR_LIT("u"), 0, {{0}}, 0, 10, -1, false, false, NULL, 0}};
    struct recover_report report;
    const struct topic *topic;
    struct world w = {0};

    world_init(&w, 0);
    report = recover(&w, copies, ARRAY_COUNT(copies));
    topic = topics_find_id(&w.state.topics, world_id('T'));
    assert_int_equal(report.adopted_count, 2);
    assert_int_equal(topic->partitions_count, 3);
    assert_int_equal(topic->settings.retention_ms, -1);
    assert_int_equal(report.partitions[0].fate, RECOVER_EMPTY);
    assert_int_equal(report.partitions[3].fate, RECOVER_IN_SYNC);
    world_fini(&w);
}

static void each_new_cluster_id_succeeds_the_earlier_ones(void **unused)
{
    struct uuid first = world_id('A');
    struct uuid second = uuid_successor(first, world_id('B'));

    assert_true(uuid_succeeds(uuid_successor(second, world_id('C')), first));
    assert_false(uuid_succeeds(first, second));
    assert_false(uuid_succeeds(second, second));
    assert_false(uuid_succeeds(second, world_id('B')));
}

static void only_a_decided_commit_outlives_a_recovery(void **unused)
{
    struct recover_copy copies[] = {
        {STR_LIT("t"), 0, world_id('T'), 0, 10, 0, false, false, NULL, 0},
        {STR_LIT("t"), 1, world_id('T'), 0, 11, 0, false, false, NULL, 0},
        {STR_LIT("t"), 2, world_id('T'), 0, 12, 0, false, false,
         &(int64_t){TXN_PREPARE_COMMIT}, 1}};
    const struct transaction *left;
    struct world w = {0};
    struct transactions *all = &w.state.transactions;

    world_init(&w, 3);
    world_create(&w, 3, "123", 3);
    assert_int_equal(world_isr(&w, 'T', "12"), ERR_NONE);
    w.state.schema_version = STATE_SCHEMA_OF_FEATURES;
    for (enum txn_state state = 0; state < TXN_STATES; state++) {
        struct txn_head head = txn_head_none();
        struct transaction *it;

        head.producer = head.writer = (struct txn_producer){state, 0};
        head.serial = 1;
        head.state = state;
        it = transactions_put(all, str_of(txn_state_name(state)), &head);
        for (int32_t i = 0; txn_state_is_active(state) && i < 3; i++) {
            transactions_add_partition(
                all, it, (struct txn_partition){world_id('T'), i});
        }
    }
    (void)recover(&w, copies, ARRAY_COUNT(copies));
    assert_int_equal(transactions_count(all), 1);
    left = transactions_find(all, STR_LIT("PrepareCommit"));
    assert_int_equal(left->partitions_count, 1);
    assert_int_equal(left->partitions[0].index, 1); /* 0 is behind, 2 ahead */
    world_fini(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_partition_gets_its_fate),
        cmocka_unit_test(an_offline_partition_moves_here_after_an_election),
        cmocka_unit_test(unknown_folders_become_topics_that_delete_nothing),
        cmocka_unit_test(only_a_decided_commit_outlives_a_recovery),
        cmocka_unit_test(each_new_cluster_id_succeeds_the_earlier_ones),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
