/* election_test.c - leaders, in-sync replicas and moves, through commands. */
#include "replication.h"

static void leaders_come_from_the_isr_and_then_from_the_elr(void **unused)
{
    struct world w = {0};

    world_init(&w, 3);
    world_create(&w, 1, "123", 3);
    world_change(&w, 1, BROKER_CHANGE_FENCE);
    SHOWS(&w, "2 of 123 isr 23 min 2");
    assert_int_equal(world_partition(&w, 'T')->leader_epoch, 1);
    assert_int_equal(w.result.changes_count, 1);
    world_change(&w, 2, BROKER_CHANGE_FENCE);
    world_change(&w, 3, BROKER_CHANGE_FENCE);
    world_change(&w, 1, BROKER_CHANGE_UNFENCE);
    SHOWS(&w, "-1 of 123 isr  min 2 elr 23");
    world_change(&w, 2, BROKER_CHANGE_UNFENCE);
    SHOWS(&w, "2 of 123 isr 2 min 2 elr 3");
    world_isr(&w, 'T', "21");
    SHOWS(&w, "2 of 123 isr 21 min 2");
    assert_int_equal(world_elect(&w, -1, false), ERR_NONE);
    SHOWS(&w, "1 of 123 isr 21 min 2");
    world_fini(&w);
}

static void another_replica_leads_only_if_an_operator_names_it(void **unused)
{
    struct world w = {0};

    world_init(&w, 3);
    world_create(&w, 1, "123", 3);
    world_isr(&w, 'T', "23");
    assert_int_equal(world_elect(&w, 1, true), ERR_ELECTION_NOT_NEEDED);
    world_change(&w, 2, BROKER_CHANGE_FENCE);
    world_change(&w, 3, BROKER_CHANGE_FENCE);
    assert_int_equal(world_elect(&w, -1, false),
                     ERR_PREFERRED_LEADER_NOT_AVAILABLE);
    assert_int_equal(world_elect(&w, -1, true),
                     ERR_ELIGIBLE_LEADERS_NOT_AVAILABLE);
    assert_int_equal(world_elect(&w, 1, false),
                     ERR_ELIGIBLE_LEADERS_NOT_AVAILABLE);
    assert_int_equal(world_elect(&w, 2, true),
                     ERR_ELIGIBLE_LEADERS_NOT_AVAILABLE);
    assert_int_equal(world_elect(&w, 1, true), ERR_NONE);
    SHOWS(&w, "1 of 123 isr 1 min 2");
    world_fini(&w);
}

static void a_stopping_broker_hands_over_where_it_can(void **unused)
{
    struct world w = {0};

    world_init(&w, 2);
    world_create(&w, 1, "12", 2);
    world_change(&w, 1, BROKER_CHANGE_STOP);
    world_change(&w, 2, BROKER_CHANGE_STOP);
    SHOWS(&w, "2 of 12 isr 2 min 2 elr 1");
    START(&w, 1, .was_clean = true);
    world_isr(&w, 'T', "21");
    SHOWS(&w, "1 of 12 isr 1 min 2 elr 2");
    world_fini(&w);
}

static void a_restart_keeps_a_claim_and_a_new_disk_does_not(void **unused)
{
    struct world w = {0};

    world_init(&w, 3);
    world_create(&w, 1, "123", 3);
    START(&w, 1, .was_clean = true);
    SHOWS(&w, "1 of 123 isr 123 min 2");
    assert_int_equal(world_partition(&w, 'T')->leader_epoch, 1);
    START(&w, 1);
    START(&w, 2);
    START(&w, 3);
    SHOWS(&w, "3 of 123 isr 3 min 2 elr 2");
    START(&w, 3, .disk_id = 7, .was_clean = true);
    SHOWS(&w, "2 of 123 isr 2 min 2");
    START(&w, 2, .disk_id = 7);
    SHOWS(&w, "-1 of 123 isr  min 2");
    world_fini(&w);
}

static void
a_crash_with_async_flush_loses_all_claims_but_the_last(void **unused)
{
    struct world w = {0};

    world_init(&w, 2);
    world_create(&w, 1, "12", 2);
    START(&w, 2, .was_clean = true, .is_async = true);
    world_change(&w, 1, BROKER_CHANGE_FENCE);
    START(&w, 2);
    SHOWS(&w, "-1 of 12 isr  min 2 elr 1");
    world_say(&w, "alter T tidemark.flush=async");
    START(&w, 1);
    SHOWS(&w, "1 of 12 isr 1 min 2");
    world_fini(&w);
}

static void a_copy_without_segments_loses_its_claim(void **unused)
{
    struct command_register_broker_missing missing = {.topic_id = world_id('T'),
                                                      .indexes = (int32_t[]){0},
                                                      .indexes_count = 1};
    struct world w = {0};

    world_init(&w, 3);
    world_create(&w, 2, "123", 3);
    START(&w, 1, .was_clean = true, .missing = &missing, .missing_count = 1);
    SHOWS(&w, "2 of 123 isr 23 min 2");
    assert_int_equal(world_partition(&w, 'T')[1].leader, 1);
    /* All brokers may crash before they open a new journal. */
    START(&w, 2, .missing = &missing, .missing_count = 1);
    START(&w, 3, .missing = &missing, .missing_count = 1);
    SHOWS(&w, "3 of 123 isr 3 min 2");
    missing = (struct command_register_broker_missing){
        .topic_id = world_id('T'), .lost = (int32_t[]){0}, .lost_count = 1};
    START(&w, 3, .missing = &missing, .missing_count = 1);
    assert_int_equal(world_partition(&w, 'T')->leader, -1);
    assert_int_equal(world_partition(&w, 'T')->elr_count, 0);
    world_fini(&w);
}

static void an_only_replica_always_leads_again(void **unused)
{
    struct world w = {0};

    world_init(&w, 1);
    world_create(&w, 1, "1", 0);
    START(&w, 1);
    assert_int_equal(w.result.changes_count, 0);
    world_change(&w, 1, BROKER_CHANGE_FENCE);
    START(&w, 1, .disk_id = 7);
    SHOWS(&w, "1 of 1 isr 1 min 1");
    world_fini(&w);
}

static void outdated_requests_for_an_isr_are_refused(void **unused)
{
    struct world w = {0};
    struct command c;

    world_init(&w, 3);
    world_create(&w, 1, "123", 3);
    c = world_isr_command(&w, 'T', "12");
    world_isr(&w, 'T', "123");
    assert_int_equal(world_do(&w, c), ERR_INVALID_UPDATE_VERSION);
    world_change(&w, 1, BROKER_CHANGE_FENCE);
    assert_int_equal(world_do(&w, c), ERR_FENCED_LEADER_EPOCH);
    c = world_isr_command(&w, 'T', "123");
    assert_int_equal(world_do(&w, c), ERR_INELIGIBLE_REPLICA);
    START(&w, 1, .disk_id = 7);
    assert_int_equal(world_do(&w, c), ERR_INELIGIBLE_REPLICA);
    c.alter_isr.broker_id = 3;
    assert_int_equal(world_do(&w, c), ERR_INVALID_REQUEST);
    c.alter_isr.broker_epoch = 1;
    assert_int_equal(world_do(&w, c), ERR_STALE_BROKER_EPOCH);
    assert_int_equal(world_isr(&w, 'T', "22"), ERR_INVALID_REQUEST);
    assert_int_equal(world_isr(&w, 'T', "24"), ERR_INVALID_REQUEST);
    SHOWS(&w, "2 of 123 isr 23 min 2");
    world_fini(&w);
}

static void min_insync_is_the_topics_or_the_leaders_or_a_majority(void **unused)
{
    struct world w = {0};

    world_init(&w, 3);
    world_change(&w, 1, BROKER_CHANGE_FENCE);
    world_create(&w, 1, "123", 3);
    assert_int_equal(w.result.changes_count, 1);
    assert_null(w.result.changes[0].before);
    SHOWS(&w, "2 of 123 isr 23 min 2");
    START(&w, 3, .was_clean = true, .min_insync = 1);
    world_change(&w, 2, BROKER_CHANGE_FENCE);
    SHOWS(&w, "3 of 123 isr 3 min 1");
    world_say(&w, "alter T min.insync.replicas=5");
    SHOWS(&w, "3 of 123 isr 3 min 3");
    world_fini(&w);
}

static void a_partition_is_writable_while_it_grows_and_shrinks(void **unused)
{
    struct world w = {0};

    world_init(&w, 3);
    world_create(&w, 1, "1", 0);
    world_move(&w, "123");
    SHOWS(&w, "1 of 123 isr 1 min 1 +23");
    assert_int_equal(world_partition(&w, 'T')->move_bytes_per_second, 1000);
    world_isr(&w, 'T', "123");
    SHOWS(&w, "1 of 123 isr 123 min 2");
    assert_int_equal(world_partition(&w, 'T')->move_bytes_per_second, 0);
    world_isr(&w, 'T', "12");
    world_move(&w, "23");
    SHOWS(&w, "1 of 231 isr 12 min 2 -1");
    world_isr(&w, 'T', "2");
    SHOWS(&w, "2 of 231 isr 2 min 2 elr 1 -1");
    world_isr(&w, 'T', "123");
    SHOWS(&w, "2 of 23 isr 23 min 2");
    world_move(&w, "3");
    SHOWS(&w, "3 of 3 isr 3 min 1");
    world_fini(&w);
}

static void a_cancelled_move_never_drops_the_last_good_replica(void **unused)
{
    struct world w = {0};

    world_init(&w, 3);
    world_create(&w, 1, "1", 1);
    assert_int_equal(world_move(&w, ""), ERR_NO_REASSIGNMENT_IN_PROGRESS);
    assert_int_equal(world_move(&w, "22"), ERR_INVALID_REPLICA_ASSIGNMENT);
    assert_int_equal(world_move(&w, "4"), ERR_INVALID_REPLICA_ASSIGNMENT);
    world_move(&w, "23");
    world_isr(&w, 'T', "12");
    world_change(&w, 1, BROKER_CHANGE_FENCE);
    world_move(&w, "");
    SHOWS(&w, "2 of 12 isr 2 min 1 +2 -2");
    world_change(&w, 1, BROKER_CHANGE_UNFENCE);
    world_isr(&w, 'T', "12");
    SHOWS(&w, "1 of 1 isr 1 min 1");
    world_fini(&w);
}

static void every_in_sync_replica_can_lead_the_lane_too(void **unused)
{
    struct world w = {0};

    world_init(&w, 3);
    world_create(&w, 1, "123", 3);
    world_say(&w, "topic __lanes.t L 1");
    world_isr(&w, 'L', "13");
    SHOWS(&w, "1 of 123 isr 13 min 2");
    assert_int_equal(world_isr(&w, 'T', "12"), ERR_INELIGIBLE_REPLICA);
    world_isr(&w, 'L', "123");
    world_change(&w, 1, BROKER_CHANGE_FENCE);
    SHOWS(&w, "3 of 123 isr 3 min 2");
    assert_string_equal(world_show(&w, 'L'), "3 of 123 isr 23 min 2");
    assert_int_equal(w.result.changes_count, 2);
    assert_true(w.result.changes[0].after->is_lanes);
    world_fini(&w);
}

static void raise_level(struct world *w)
{
    assert_int_equal(world_say(w, "migrate 7"), ERR_NONE);
    assert_int_equal(world_say(w, "migrate 8"), ERR_NONE);
}

static void a_journal_keeps_its_partitions_eligible_leader(void **unused)
{
    struct world w = {0};

    world_init(&w, 3);
    raise_level(&w);
    world_create(&w, 1, "123", 3);
    world_say(&w, "topic __lanes.t L 1");
    world_isr(&w, 'L', "12");
    world_isr(&w, 'L', "123");
    world_isr(&w, 'L', "13");
    SHOWS(&w, "1 of 123 isr 1 min 2 elr 2");
    assert_string_equal(world_show(&w, 'L'), "1 of 123 isr 13 min 3 elr 2");
    START(&w, 1, .disk_id = 7);
    SHOWS(&w, "2 of 123 isr 2 min 2");
    world_fini(&w);
}

static unsigned bits(const int32_t *ids, int32_t count)
{
    unsigned set = 0;

    for (int32_t i = 0; i < count; i++) {
        set |= 1U << ids[i];
    }
    return set;
}

/* complete: the brokers with every committed record. Records are committed
 * whenever that is allowed, and reach no broker outside the ISR. */
static void follow_records(struct world *w, char letter, unsigned *complete)
{
    const struct topic_partition *p = world_partition(w, letter);
    unsigned isr = bits(p->isr, p->isr_count);

    if (w->result.type == COMMAND_ALTER_ISR) {
        *complete |= isr; /* the leader has seen them catch up */
    }
    *complete &= bits(p->replicas, p->replicas_count);
    assert_int_equal((isr | bits(p->elr, p->elr_count)) & ~*complete, 0);
    if (p->isr_count >= p->min_insync) {
        *complete = isr;
    }
}

static void no_random_history_elects_a_replica_that_lacks_records(void **unused)
{
    for (uint64_t round = 1; round <= 200; round++) {
        struct world w = {0};
        uint64_t seed = round;
        unsigned complete[2] = {0xe, 0xe};

        world_init(&w, 5);
        if (round % 2 == 0) {
            raise_level(&w);
        }
        world_create(&w, 1, "123", 3);
        world_say(&w, "topic __lanes.t L 1");
        for (int i = 0; i < 300; i++) {
            struct topic_partition before = *world_partition(&w, 'T');
            int32_t lost = world_shake(&w, &seed);
            const struct topic_partition *p = world_partition(&w, 'T');

            for (int log = 0; log < 2; log++) {
                if (before.replicas_count > 1) {
                    complete[log] &= ~(1U << lost);
                }
                follow_records(&w, "TL"[log], &complete[log]);
            }
            assert_true(p->leader_epoch >=
                        before.leader_epoch + (p->leader != before.leader));
            /* Only a lost disk can leave a partition to an operator. */
            assert_true(p->isr_count + p->elr_count > 0 || lost != 0 ||
                        before.isr_count + before.elr_count == 0);
        }
        world_fini(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(leaders_come_from_the_isr_and_then_from_the_elr),
        cmocka_unit_test(another_replica_leads_only_if_an_operator_names_it),
        cmocka_unit_test(a_stopping_broker_hands_over_where_it_can),
        cmocka_unit_test(a_restart_keeps_a_claim_and_a_new_disk_does_not),
        cmocka_unit_test(
            a_crash_with_async_flush_loses_all_claims_but_the_last),
        cmocka_unit_test(a_copy_without_segments_loses_its_claim),
        cmocka_unit_test(an_only_replica_always_leads_again),
        cmocka_unit_test(outdated_requests_for_an_isr_are_refused),
        cmocka_unit_test(min_insync_is_the_topics_or_the_leaders_or_a_majority),
        cmocka_unit_test(a_partition_is_writable_while_it_grows_and_shrinks),
        cmocka_unit_test(a_cancelled_move_never_drops_the_last_good_replica),
        cmocka_unit_test(every_in_sync_replica_can_lead_the_lane_too),
        cmocka_unit_test(a_journal_keeps_its_partitions_eligible_leader),
        cmocka_unit_test(no_random_history_elects_a_replica_that_lacks_records),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
