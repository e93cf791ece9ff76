/* When a damaged follower joins the ISR. */
#include "cluster/replica/replica_core.h"

#include "lib/fixture.h"

/* Broker 1 leads; broker 2 has all offsets but is outside the ISR. */
struct world {
    struct epochs epochs;
    struct replica_ends leader_log;
    struct replica_ends follower_log;
    struct replica_core leader;
    struct replica_core follower;
};

static void begin_with_damaged_follower(struct world *w)
{
    static const int32_t ids[] = {1, 2};
    struct topic_partition partition = {.leader = 1,
                                        .min_insync = 1,
                                        .replicas = ids,
                                        .replicas_count = 2,
                                        .isr = ids,
                                        .isr_count = 1};
    struct copy_request_report report;
    struct copy_reply_update refusal;

    *w = (struct world){
        .leader_log = {.durable = 10, .end = 10, .epochs = &w->epochs}};
    w->follower_log = w->leader_log;
    w->follower_log.awaits_repair = true;
    (void)epochs_assign(&w->epochs, 0, 0);
    replica_core_init(&w->leader, 1, 10);
    replica_core_init(&w->follower, 2, 10);
    (void)replica_core_assign(&w->leader, &partition, 10);
    (void)replica_core_assign(&w->follower, &partition, 10);
    report = follower_core_begin(&w->follower, &w->follower_log, 1, 1);
    assert_true(
        replica_core_accept(&w->leader, 2, &report, &w->leader_log, &refusal));
    w->leader.followers[0].is_eligible = true;
    replica_core_advance(&w->leader, &w->leader_log);
    assert_false(isr_core_wants_change(&w->leader, &w->leader_log));
}

static void end(struct world *w)
{
    replica_core_fini(&w->leader);
    replica_core_fini(&w->follower);
    epochs_fini(&w->epochs);
}

static void it_joins_after_its_repair(void **unused)
{
    struct copy_request_report report;
    struct world w;

    begin_with_damaged_follower(&w);
    w.follower_log.awaits_repair = false;
    assert_true(follower_core_report(&w.follower, &w.follower_log, &report));
    replica_core_hear(&w.leader, 2, &report);
    assert_true(isr_core_wants_change(&w.leader, &w.leader_log));
    end(&w);
}

static void it_joins_a_damaged_leader_at_once(void **unused)
{
    struct world w;

    begin_with_damaged_follower(&w);
    w.leader_log.awaits_repair = true;
    assert_true(isr_core_wants_change(&w.leader, &w.leader_log));
    end(&w);
}

static void it_joins_at_once_if_writes_need_it(void **unused)
{
    struct world w;

    begin_with_damaged_follower(&w);
    w.leader.min_insync = 2;
    assert_true(isr_core_wants_change(&w.leader, &w.leader_log));
    end(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_joins_after_its_repair),
        cmocka_unit_test(it_joins_a_damaged_leader_at_once),
        cmocka_unit_test(it_joins_at_once_if_writes_need_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
