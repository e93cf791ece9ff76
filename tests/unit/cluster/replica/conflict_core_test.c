/* conflict_core_test.c - node 1 leads with an old log, and node 2 follows.
 *
 * Epoch 2 wrote offsets 0 to 29, of which the leader has only those up to 19.
 * It leads in epoch 7. */
#include "cluster/replica/replica_core.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { EPOCH = 7 };

struct side {
    struct replica_core core;
    struct epochs epochs;
    struct replica_ends log;
};

static const int32_t ids[] = {1, 2, 3};
static const int32_t others[] = {1, 3};
static struct topic_partition partition;
static struct side leader;
static struct side follower;
static int64_t sessions;

static void side_open(struct side *side, int32_t node, int64_t end)
{
    *side = (struct side){0};
    (void)epochs_assign(&side->epochs, 2, 0);
    side->log = (struct replica_ends){
        .durable = end, .end = end, .epochs = &side->epochs};
    replica_core_init(&side->core, node, end);
    side->core.defends = true;
}

static void assign(void)
{
    partition.partition_epoch++;
    (void)replica_core_assign(&leader.core, &partition, leader.log.end);
    (void)replica_core_assign(&follower.core, &partition, follower.log.end);
}

static int set_up(void **unused)
{
    partition = (struct topic_partition){.leader = 1,
                                         .leader_epoch = EPOCH,
                                         .min_insync = 2,
                                         .replicas = ids,
                                         .replicas_count = 3,
                                         .isr = others,
                                         .isr_count = 2};
    side_open(&leader, 1, 20);
    side_open(&follower, 2, 30);
    (void)epochs_assign(&leader.epochs, EPOCH, 20);
    assign();
    return 0;
}

static int tear_down(void **unused)
{
    replica_core_fini(&leader.core);
    replica_core_fini(&follower.core);
    epochs_fini(&leader.epochs);
    epochs_fini(&follower.epochs);
    return 0;
}

/* The leader writes up to end, and node 3 has it all. */
static void commit(int64_t end)
{
    leader.log.durable = leader.log.end = end;
    replica_core_follower(&leader.core, 3)->durable = end;
    replica_core_advance(&leader.core, &leader.log);
}

/* What the follower does with the leader's refusal of a session. */
static struct replica_step begin(void)
{
    struct copy_request_report report =
        follower_core_begin(&follower.core, &follower.log, 1, ++sessions);
    struct copy_reply_update refusal;

    assert_false(
        replica_core_accept(&leader.core, 2, &report, &leader.log, &refusal));
    return follower_core_take(&follower.core, &refusal, &follower.log);
}

static void proposes(enum conflict_kind kind, int64_t from, int64_t to)
{
    struct command_alter_isr_partition request = {0};
    struct arena arena = {0};

    (void)isr_core_propose(&leader.core, &leader.log, &arena, &request);
    assert_int_equal(request.conflict, kind);
    assert_int_equal(request.from, from);
    assert_int_equal(request.to, to);
    arena_reset(&arena);
}

static void cuts(int kind, int64_t offset, int64_t keep_from)
{
    struct replica_step step = begin();

    assert_int_equal(step.kind, kind);
    assert_int_equal(step.offset, offset);
    assert_int_equal(step.keeps ? step.keep_from : -1, keep_from);
    proposes(CONFLICT_NONE, 0, 0);
}

static void a_stale_leader_commits_nothing_and_gives_way(void **unused)
{
    assert_int_equal(begin().kind, STEP_RETRY);
    commit(25);
    assert_int_equal(leader.core.high_watermark, 20);
    proposes(CONFLICT_STALE, 20, 30);
}

static void a_guessing_leader_gives_way_to_an_eligible_follower(void **unused)
{
    leader.log.awaits_repair = true;
    leader.log.guessed_end = 20;
    follower.log.durable = follower.log.end = 20;
    follower.core.high_watermark = 19;
    assert_int_equal(begin().kind, STEP_RETRY);
    proposes(CONFLICT_NONE, 0, 0);
    partition.elr = &ids[1];
    partition.elr_count = 1;
    assign();
    assert_int_equal(begin().kind, STEP_RETRY);
    proposes(CONFLICT_STALE, 0, 20);
}

static void a_leader_that_has_committed_reports_a_fork(void **unused)
{
    commit(25);
    assert_int_equal(begin().kind, STEP_RETRY);
    proposes(CONFLICT_FORK, 20, 30);
    commit(26);
    assert_int_equal(leader.core.high_watermark, 26);
}

static void a_fork_of_an_earlier_registration_blocks_no_change(void **unused)
{
    struct broker second = {.id = 2, .epoch = 2, .state = BROKER_FENCED};
    struct brokers brokers = {.count = 1, .items = &second};

    commit(25);
    assert_int_equal(begin().kind, STEP_RETRY);
    isr_core_check_brokers(&leader.core, &brokers);
    leader.core.lag_ms = 1;
    replica_core_follower(&leader.core, 3)->goal.waited_ms = 100;
    assert_true(isr_core_wants_change(&leader.core, &leader.log));
    proposes(CONFLICT_NONE, 0, 0);
}

static void a_known_fork_outlasts_a_raised_start(void **unused)
{
    commit(50);
    leader.log.start = 40;
    cuts(STEP_RESTART, 40, -1);
    partition.conflicting = &ids[1];
    partition.conflicting_count = 1;
    partition.conflict_from = 20;
    partition.conflict_to = 30;
    assign();
    assert_int_equal(begin().kind, STEP_RETRY);
    partition.conflicting_count = 0;
    partition.forced_epoch = EPOCH;
    assign();
    cuts(STEP_RESTART, 40, 20);
}

static void a_follower_above_the_leaders_end_does_not_restart(void **unused)
{
    follower.log.start = 25;
    assert_int_equal(begin().kind, STEP_RETRY);
    proposes(CONFLICT_STALE, 20, 30);
}

static void uncommitted_records_are_cut_and_saved(void **unused)
{
    follower.core.high_watermark = 20;
    cuts(STEP_TRUNCATE, 20, 20);
    assert_true(begin().is_uncommitted);
    follower.core.is_unproven = true;
    assert_false(begin().is_uncommitted);
}

static void below_level_8_the_follower_obeys(void **unused)
{
    follower.core.defends = false;
    cuts(STEP_TRUNCATE, 20, -1);
}

static void an_operators_election_covers_only_older_records(void **unused)
{
    partition.forced_epoch = 3;
    assign();
    cuts(STEP_TRUNCATE, 20, 20);
    (void)epochs_assign(&follower.epochs, 3, 18);
    assert_int_equal(begin().kind, STEP_RETRY);
    proposes(CONFLICT_FORK, 18, 30);
}

static void an_async_fork_is_cut_and_saved(void **unused)
{
    leader.core.is_async = follower.core.is_async = true;
    commit(25);
    cuts(STEP_TRUNCATE, 20, 20);
}

static void the_follower_refuses_a_leader_that_does_not_check(void **unused)
{
    struct copy_reply_update update = {.broker_epoch = 1, .epoch = 2};

    for (int kind = UPDATE_DIVERGED; kind <= UPDATE_RESTART; kind++) {
        (void)follower_core_begin(&follower.core, &follower.log, 1, ++sessions);
        update.session = sessions;
        update.kind = (int8_t)kind;
        update.offset = 29;
        assert_int_equal(
            follower_core_take(&follower.core, &update, &follower.log).kind,
            STEP_RETRY);
    }
}

static void a_leader_that_forgot_its_own_records_cuts_its_tail(void **unused)
{
    struct copy_request_report report;

    (void)epochs_assign(&follower.epochs, EPOCH, 20);
    leader.log.durable = leader.log.end = 35;
    assert_int_equal(begin().kind, STEP_RETRY);
    proposes(CONFLICT_STALE, 20, 30);
    partition.leader = 2;
    partition.leader_epoch++;
    assign();
    report = follower_core_begin(&leader.core, &leader.log, 1, ++sessions);
    assert_int_equal(report.end_offset, 20);
}

static void an_unproven_leader_hands_over_to_a_longer_log(void **unused)
{
    follower.core.high_watermark = 15;
    leader.core.is_unproven = true;
    assert_int_equal(begin().kind, STEP_RETRY);
    proposes(CONFLICT_SHORTER, 20, 30);
    commit(25);
    assert_int_equal(leader.core.high_watermark, 20);
    assign(); /* the controller has declined */
    commit(25);
    assert_int_equal(leader.core.high_watermark, 25);
    cuts(STEP_TRUNCATE, 20, 20);
}

/* The store has the offsets up to 24, so the leader's log begins behind them.
 */
static void skip_objects(void)
{
    tear_down(NULL);
    side_open(&leader, 1, 25);
    side_open(&follower, 2, 30);
    epochs_fini(&leader.epochs);
    leader.epochs = (struct epochs){0};
    (void)epochs_assign(&leader.epochs, EPOCH, 25);
    leader.log.start = 25;
    leader.core.history_start = 0;
    assign();
}

static void a_leader_that_has_skipped_objects_gives_way(void **unused)
{
    skip_objects();
    assert_int_equal(begin().kind, STEP_RETRY);
    proposes(CONFLICT_STALE, 25, 30);
}

static void a_leader_that_has_skipped_objects_hands_over(void **unused)
{
    skip_objects();
    follower.core.high_watermark = 15;
    leader.core.is_unproven = true;
    assert_int_equal(begin().kind, STEP_RETRY);
    proposes(CONFLICT_SHORTER, 25, 30);
}

static void the_longer_log_may_end_in_a_later_epoch(void **unused)
{
    follower.core.high_watermark = 15;
    leader.core.is_unproven = true;
    (void)epochs_assign(&follower.epochs, 4, 19);
    cuts(STEP_TRUNCATE, 19, 19);
    (void)epochs_cut_end(&follower.epochs, 19);
    (void)epochs_assign(&follower.epochs, 4, 20);
    assert_int_equal(begin().kind, STEP_RETRY);
    proposes(CONFLICT_SHORTER, 20, 30);
}

static void
an_unconfirmed_leader_never_cuts_a_longer_eligible_log(void **unused)
{
    follower.core.high_watermark = 15;
    leader.core.is_unproven = leader.core.is_unconfirmed = true;
    leader.log.start = 10;
    partition.isr_count = partition.elr_count = 1;
    partition.elr = &ids[1];
    for (int declined = 0; declined < 5; declined++) {
        assign();
        assert_int_equal(begin().kind, STEP_RETRY);
        proposes(CONFLICT_SHORTER, 20, 30);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_stale_leader_commits_nothing_and_gives_way),
        TEST(a_guessing_leader_gives_way_to_an_eligible_follower),
        TEST(a_leader_that_has_committed_reports_a_fork),
        TEST(a_fork_of_an_earlier_registration_blocks_no_change),
        TEST(a_known_fork_outlasts_a_raised_start),
        TEST(a_follower_above_the_leaders_end_does_not_restart),
        TEST(uncommitted_records_are_cut_and_saved),
        TEST(an_unconfirmed_leader_never_cuts_a_longer_eligible_log),
        TEST(below_level_8_the_follower_obeys),
        TEST(an_operators_election_covers_only_older_records),
        TEST(an_async_fork_is_cut_and_saved),
        TEST(the_follower_refuses_a_leader_that_does_not_check),
        TEST(a_leader_that_forgot_its_own_records_cuts_its_tail),
        TEST(an_unproven_leader_hands_over_to_a_longer_log),
        TEST(a_leader_that_has_skipped_objects_gives_way),
        TEST(a_leader_that_has_skipped_objects_hands_over),
        TEST(the_longer_log_may_end_in_a_later_epoch),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
