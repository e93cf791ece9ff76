/* The rules of a leader (node 1) with two followers, and of a follower.
 * tests/sim/replica_world.c runs them all together. */
#include "cluster/replica/replica_core.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { LAG_MS = 1000, EPOCH = 7 };

static const int32_t ids[] = {1, 2, 3};
/* Epoch 2 wrote offsets 0 to 9, epoch 5 those up to 19. */
static struct epochs_entry entries[] = {{0, 2}, {10, 5}, {20, EPOCH}};
static const struct epochs epochs = {entries, 3, 3};

static struct replica_core core;
static struct replica_ends ends;
static struct copy_reply_update refusal;
static int64_t sessions;

static void assign(int32_t isr_count)
{
    struct topic_partition partition = {.leader = 1,
                                        .leader_epoch = EPOCH,
                                        .partition_epoch =
                                            core.partition_epoch + 1,
                                        .min_insync = 2,
                                        .replicas_count = 3,
                                        .isr_count = isr_count,
                                        .replicas = ids,
                                        .isr = ids};

    (void)replica_core_assign(&core, &partition, ends.end);
    replica_core_advance(&core, &ends);
}

static void start(int32_t node, int32_t isr_count)
{
    replica_core_fini(&core);
    replica_core_init(&core, node, 10);
    core.lag_ms = LAG_MS;
    ends = (struct replica_ends){.durable = 20, .end = 20, .epochs = &epochs};
    assign(isr_count);
}

static bool begin(int32_t node, int64_t end, int32_t last_epoch)
{
    struct copy_request_report report = {.leader_epoch = EPOCH,
                                         .session = ++sessions,
                                         .durable_end = end,
                                         .end_offset = end,
                                         .last_epoch = last_epoch};
    bool is_accepted =
        replica_core_accept(&core, node, &report, &ends, &refusal);

    replica_core_follower(&core, node)->is_eligible = true;
    replica_core_advance(&core, &ends);
    return is_accepted;
}

static void start_caught_up(int32_t isr_count)
{
    start(1, isr_count);
    assert_true(begin(2, 20, 5) && begin(3, 20, 5));
}

static void grow(int64_t durable, int64_t end)
{
    ends.durable = durable;
    ends.end = end;
    replica_core_advance(&core, &ends);
}

static void report(int32_t node, int64_t durable)
{
    struct replica_follower *follower = replica_core_follower(&core, node);
    struct copy_request_report progress = {.kind = REPORT_PROGRESS,
                                           .session = follower->session,
                                           .durable_end = durable};

    (void)replica_core_send(&core, follower, &ends, ends.end);
    replica_core_hear(&core, node, &progress);
    replica_core_advance(&core, &ends);
}

/* The ISR that the leader proposes after so long, as digits; 0: none. */
static int proposal_after(int64_t ms)
{
    struct command_alter_isr_partition request = {0};
    struct arena arena = {0};
    int digits = 0;

    (void)isr_core_tick(&core, ms);
    replica_core_advance(&core, &ends);
    (void)isr_core_propose(&core, &ends, &arena, &request);
    for (int32_t i = 0; i < request.isr_count; i++) {
        digits = digits * 10 + request.isr[i].broker_id;
    }
    arena_reset(&arena);
    return digits;
}

static void only_a_follower_with_readers_gets_watermarks_at_once(void **state)
{
    struct copy_request_report progress = {
        .kind = REPORT_PROGRESS, .durable_end = 30, .has_readers = true};
    const struct replica_follower *follower;

    start_caught_up(3);
    grow(30, 30);
    report(2, 30);
    report(3, 30);
    follower = replica_core_follower(&core, 2);
    assert_false(replica_core_owes(&core, follower, &ends, false));
    progress.session = follower->session;
    replica_core_hear(&core, 2, &progress);
    assert_true(replica_core_owes(&core, follower, &ends, false));
    replica_core_hear(
        &core, 2,
        &(struct copy_request_report){.kind = REPORT_PROGRESS,
                                      .session = follower->session});
    assert_false(replica_core_owes(&core, follower, &ends, false));
}

static void the_watermark_waits_for_every_disk_of_the_isr(void **state)
{
    start_caught_up(3);
    grow(20, 30);
    report(2, 30);
    report(3, 25);
    assert_int_equal(core.high_watermark, 20);
    grow(30, 30);
    assert_int_equal(core.high_watermark, 25);
    report(3, 31); /* more than it was sent */
    assert_int_equal(core.high_watermark, 25);
}

/* The log starts at 11, within a batch that begins at 10. */
static void a_follower_joins_only_after_it_trims_its_first_batch(void **state)
{
    struct copy_request_report progress = {
        .kind = REPORT_PROGRESS, .start_offset = 11, .durable_end = 11};

    start(1, 2);
    ends.start = 11;
    assert_true(begin(2, 20, 5) && begin(3, 11, -1));
    progress.session = sessions;
    replica_core_hear(&core, 3, &progress);
    (void)replica_core_send(&core, replica_core_follower(&core, 3), &ends, 20);
    progress.start_offset = 10;
    progress.durable_end = 20;
    replica_core_hear(&core, 3, &progress);
    replica_core_advance(&core, &ends);
    assert_int_equal(proposal_after(1), 0);
    progress.start_offset = 11;
    replica_core_hear(&core, 3, &progress);
    assert_int_equal(proposal_after(1), 123);
}

static void a_new_leader_settles_and_then_needs_no_tick(void **state)
{
    start(1, 3);
    assert_true(begin(2, 20, 5) && begin(3, 15, 5));
    assert_false(replica_core_is_settled(&core));
    assert_true(isr_core_tick(&core, 1));
    report(3, 20);
    assert_true(replica_core_is_settled(&core));
    assert_false(isr_core_tick(&core, 1));
}

static void a_review_renews_only_a_session_without_progress(void **state)
{
    struct replica_follower *follower;

    start(1, 2);
    assert_true(begin(3, 10, 2));
    follower = replica_core_follower(&core, 3);
    for (int i = 0; i < 4; i++) { /* a traffic limit holds its records back */
        assert_int_equal(isr_core_review(follower, &ends, true), STALL_NONE);
    }
    report(3, 15);
    assert_int_equal(isr_core_review(follower, &ends, true), STALL_NONE);
    assert_int_equal(isr_core_review(follower, &ends, true), STALL_NONE);
    assert_true(follower->has_session);
    assert_int_equal(isr_core_review(follower, &ends, true), STALL_NO_PROGRESS);
    assert_false(follower->has_session);
    for (int i = 0; i < 4; i++) { /* its broker is down */
        assert_int_equal(isr_core_review(follower, &ends, false), STALL_NONE);
    }
}

static void a_log_that_is_not_a_prefix_is_refused(void **state)
{
    start(1, 2);
    assert_false(begin(3, 12, 2));
    assert_true(refusal.kind == UPDATE_DIVERGED && refusal.offset == 10);
    assert_false(begin(3, 8, 3));
    assert_true(refusal.kind == UPDATE_DIVERGED && refusal.epoch == 2);
    ends.start = 12;
    assert_false(begin(3, 11, 5));
    assert_true(refusal.kind == UPDATE_RESTART && refusal.offset == 12);
    assert_false(begin(3, 15, 2));
    assert_int_equal(refusal.kind, UPDATE_RESTART);
}

static void a_last_batch_with_a_flipped_epoch_is_cut(void **state)
{
    struct copy_request_report report = {.leader_epoch = EPOCH,
                                         .end_offset = 15,
                                         .last_epoch = EPOCH,
                                         .got_damage = true};

    start(1, 2);
    assert_false(begin(3, 15, 5 + 128));
    assert_true(refusal.kind == UPDATE_DIVERGED && refusal.epoch == 5);
    assert_true(begin(3, 15, EPOCH)); /* compaction may explain it */
    report.session = ++sessions;
    assert_false(replica_core_accept(&core, 3, &report, &ends, &refusal));
    assert_true(refusal.kind == UPDATE_DIVERGED && refusal.epoch == 5);
}

static void a_follower_cuts_where_either_log_leaves_the_epoch(void **state)
{
    struct copy_reply_update update = {
        .kind = UPDATE_DIVERGED, .session = 1, .epoch = 3, .offset = 15};
    struct replica_step step;

    start(2, 3);
    assert_int_equal(follower_core_begin(&core, &ends, 0, 1).last_epoch, 5);
    step = follower_core_take(&core, &update, &ends);
    assert_true(step.kind == STEP_TRUNCATE && step.offset == 10);
    step = follower_core_take(&core, &update, &ends);
    assert_int_equal(step.kind, STEP_IGNORE);
}

static void a_stalled_follower_counts_until_it_is_out(void **state)
{
    start_caught_up(3);
    grow(30, 30);
    report(2, 30);
    assert_int_equal(proposal_after(LAG_MS), 0);
    assert_int_equal(proposal_after(1), 12);
    assert_int_equal(proposal_after(1), 0);
    assert_int_equal(core.high_watermark, 20);
    assign(2);
    assert_int_equal(core.high_watermark, 30);
}

static void a_follower_that_writes_depend_on_gets_more_time(void **state)
{
    start(1, 2);
    assert_true(begin(2, 15, 5));
    assert_int_equal(proposal_after(6000), 0);
    assert_int_equal(proposal_after(1), 1);
    assign(1);
    assert_int_equal(core.high_watermark, 15);
    assert_int_equal(proposal_after(LAG_MS), 0);
}

static void a_proposed_follower_counts_until_the_next_state(void **state)
{
    start_caught_up(2);
    assert_int_equal(proposal_after(0), 123);
    grow(30, 30);
    report(2, 30);
    assert_int_equal(proposal_after(LAG_MS), 12);
    assert_int_equal(core.high_watermark, 20);
    assign(2);
    assert_int_equal(core.high_watermark, 30);
}

static void a_follower_that_is_always_a_step_behind_joins(void **state)
{
    start(1, 2);
    assert_true(begin(2, 20, 5) && begin(3, 10, 2));
    grow(30, 30);
    report(2, 30);
    report(3, 20);
    assert_int_equal(proposal_after(10), 0);
    grow(40, 40);
    report(2, 40);
    report(3, 30);
    assert_int_equal(proposal_after(10), 123);
}

static void a_leader_with_a_bad_disk_resigns_if_others_do_better(void **state)
{
    start_caught_up(3);
    grow(20, 30);
    report(2, 30);
    assert_int_equal(proposal_after(3000), 0);
    report(3, 30);
    assert_int_equal(proposal_after(0), 23);

    start_caught_up(3);
    isr_core_fault(&core);
    assert_int_equal(proposal_after(LAG_MS), 0);
    isr_core_fault(&core);
    assert_int_equal(proposal_after(0), 23);
}

static void a_leader_does_not_resign_for_its_own_queue(void **state)
{
    start_caught_up(3);
    grow(20, 30);
    report(2, 30);
    report(3, 30);
    core.has_backlog = true;
    assert_int_equal(proposal_after(100 * LAG_MS), 0);
    core.has_backlog = false;
    assert_int_equal(proposal_after(2 * LAG_MS), 0);
    assert_int_equal(proposal_after(1), 23);
}

static void an_overloaded_follower_may_lag_25_times_as_long(void **state)
{
    start_caught_up(3);
    grow(30, 30);
    report(2, 30);
    replica_core_follower(&core, 3)->is_overloaded = true;
    assert_int_equal(proposal_after(25 * LAG_MS), 0);
    assert_int_equal(proposal_after(25), 12);
}

static void a_follower_that_was_silent_for_the_lag_leaves_at_once(void **state)
{
    start_caught_up(3);
    replica_core_follower(&core, 3)->is_silent = true;
    assert_int_equal(proposal_after(10 * (int64_t)LAG_MS), 0);
    grow(30, 30);
    report(2, 30);
    assert_int_equal(proposal_after(1), 12);
}

static void a_leader_reconciles_when_all_followers_have_cut(void **state)
{
    start(1, 3);
    core.high_watermark = 20;
    assert_true(begin(2, 20, 5));
    assert_false(begin(3, 25, 5));
    assert_true(replica_core_is_settled(&core) && !core.is_reconciled);
    assert_true(begin(3, 20, 5) && core.is_reconciled);
    assign(1);
    assert_true(core.is_reconciled);
}

static void a_leader_with_too_small_an_isr_does_not_reconcile(void **state)
{
    start(1, 1);
    assert_true(begin(2, 20, 5) && !core.is_reconciled);
    assign(2);
    assert_true(core.is_reconciled);
}

static void a_silent_follower_of_an_idle_log_leaves_on_demand(void **state)
{
    start(1, 3);
    core.high_watermark = 20;
    core.followers[1].durable = 20;
    assert_true(begin(2, 20, 5));
    assert_int_equal(proposal_after(10 * (int64_t)LAG_MS), 0);
    assert_false(isr_core_tick(&core, 0));
    core.must_reconcile = true;
    assert_int_equal(proposal_after(LAG_MS), 0);
    assert_int_equal(proposal_after(1), 12);
    assert_false(core.is_reconciled);
    assign(2);
    assert_true(core.is_reconciled);
    assert_false(isr_core_tick(&core, 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_follower_with_readers_gets_watermarks_at_once),
        cmocka_unit_test(the_watermark_waits_for_every_disk_of_the_isr),
        cmocka_unit_test(a_follower_joins_only_after_it_trims_its_first_batch),
        cmocka_unit_test(a_new_leader_settles_and_then_needs_no_tick),
        cmocka_unit_test(a_review_renews_only_a_session_without_progress),
        cmocka_unit_test(a_log_that_is_not_a_prefix_is_refused),
        cmocka_unit_test(a_last_batch_with_a_flipped_epoch_is_cut),
        cmocka_unit_test(a_follower_cuts_where_either_log_leaves_the_epoch),
        cmocka_unit_test(a_stalled_follower_counts_until_it_is_out),
        cmocka_unit_test(a_follower_that_writes_depend_on_gets_more_time),
        cmocka_unit_test(a_proposed_follower_counts_until_the_next_state),
        cmocka_unit_test(a_follower_that_is_always_a_step_behind_joins),
        cmocka_unit_test(a_leader_with_a_bad_disk_resigns_if_others_do_better),
        cmocka_unit_test(a_leader_does_not_resign_for_its_own_queue),
        cmocka_unit_test(an_overloaded_follower_may_lag_25_times_as_long),
        cmocka_unit_test(a_follower_that_was_silent_for_the_lag_leaves_at_once),
        cmocka_unit_test(a_leader_reconciles_when_all_followers_have_cut),
        cmocka_unit_test(a_leader_with_too_small_an_isr_does_not_reconcile),
        cmocka_unit_test(a_silent_follower_of_an_idle_log_leaves_on_demand),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
