/* storage_term_test.c - a disk thread stores term and vote, and everything that
 * depends on them waits. */
#include "unit/cluster/quorum/script.h"

enum { STEPS_MAX = 12, MANY = 1000, ELECTION_MS = 1000 };

static void deliver_request(struct one_node *n, uint64_t from, uint64_t term)
{
    deliver(n, from,
            &(struct raft_message){.type = RAFT_REQUEST_VOTE,
                                   .request_vote = {.version = 2,
                                                    .term = term,
                                                    .candidate_id = from,
                                                    .last_log_index = 1,
                                                    .last_log_term = 1}});
}

static void deliver_entries(struct one_node *n, uint64_t term, unsigned count)
{
    uint32_t number = 7;
    struct raft_entry entry = command(term, &number);

    deliver(n, 2,
            &(struct raft_message){.type = RAFT_APPEND_ENTRIES,
                                   .append_entries = {.term = term,
                                                      .prev_log_index = 1,
                                                      .prev_log_term = 1,
                                                      .entries = &entry,
                                                      .n_entries = count}});
}

static void the_loop_follows_a_new_leader_without_a_sync(void **state)
{
    struct one_node *n = opened(state);
    uint64_t syncs = simdisk_sync_count(n->sim_disk);
    uint32_t mark = n->sent_count;

    deliver_entries(n, 5, 0);
    assert_int_equal(simdisk_sync_count(n->sim_disk), syncs);
    assert_int_equal(n->leader, 2);
    assert_int_equal(n->sent_count, mark);
    one_settle(n);
    assert_int_equal(answer(n, mark)->term, 5);
}

/* The second vote arrives while the first one is written. */
static void no_vote_leaves_before_it_is_on_disk(void **state)
{
    bool has_left = false;

    for (int steps = 0; steps < STEPS_MAX; steps++) {
        void *node = one_make(3);
        struct one_node *n = opened(&node);

        deliver_request(n, 2, 5);
        deliver_request(n, 3, 6);
        for (int i = 0; i < steps; i++) {
            (void)simclock_step(&n->clock);
        }
        has_left = said(n, 0, RAFT_REQUEST_VOTE_RESULT) != NULL;
        one_die(n, 0);
        (void)opened(&node);
        if (has_left) {
            assert_int_equal(quorum_term(n->quorum), 6);
            assert_int_equal(storage_vote(n->quorum->storage), 3);
        }
        one_free(n);
    }
    assert_true(has_left);
}

static void no_entry_is_written_before_its_term(void **state)
{
    struct one_node *n = opened(state);
    uint64_t bytes = storage_log_bytes(n->quorum->storage);

    deliver_entries(n, 5, 1);
    while (storage_is_storing_term(n->quorum->storage)) {
        assert_int_equal(storage_log_bytes(n->quorum->storage), bytes);
        assert_true(simclock_step(&n->clock));
    }
    one_settle(n);
    assert_int_equal(answer(n, 0)->last_log_index, 2);
}

static void the_frames_that_wait_are_limited(void **state)
{
    struct one_node *n = opened(state);

    for (int i = 0; i < MANY; i++) {
        deliver_entries(n, 5, 0);
    }
    one_settle(n);
    assert_in_range(n->sent_count, 1, MANY / 2);
}

static void a_failed_write_ends_the_node_without_a_vote(void **state)
{
    struct one_node *n = opened(state);

    n->fault.kinds = FAULT_SYNC;
    fault_arm(&n->fault, 1);
    deliver_request(n, 2, 5);
    one_settle(n);
    assert_true(n->has_failed);
    assert_null(said(n, 0, RAFT_REQUEST_VOTE_RESULT));
}

static void a_close_waits_for_the_term(void **state)
{
    struct one_node *n = opened(state);

    deliver_request(n, 2, 5);
    one_close(n);
    assert_int_equal(quorum_term(opened(state)->quorum), 5);
}

/* The node becomes a candidate in term 2, and begins to store that term. */
static void win_pre_vote(struct one_node *n)
{
    simclock_run_for_ms(&n->clock, 2 * ELECTION_MS);
    deliver(n, 2,
            &(struct raft_message){.type = RAFT_REQUEST_VOTE_RESULT,
                                   .request_vote_result = {.version = 2,
                                                           .term = 2,
                                                           .vote_granted = true,
                                                           .pre_vote = true}});
    assert_int_equal(quorum_term(n->quorum), 2);
}

/* Runs until the node asks for votes again; returns the simulated time. */
static int64_t next_request_ms(struct one_node *n)
{
    int64_t began_us = n->clock.now_us;
    uint32_t mark = n->sent_count;

    while (said(n, mark, RAFT_REQUEST_VOTE) == NULL) {
        assert_true(simclock_step(&n->clock));
    }
    return (n->clock.now_us - began_us) / 1000;
}

static void t6_the_timeout_begins_when_the_term_is_stored(void **state)
{
    struct one_node *n = opened(state);

    simenv_set_pace(n->sim, (struct simenv_pace){.work_us = 60000000});
    win_pre_vote(n);
    simenv_set_pace(n->sim, (struct simenv_pace){0});
    assert_false(quorum_is_term_overdue(n->quorum));
    simclock_run_for_ms(&n->clock, 3 * ELECTION_MS);
    assert_true(quorum_is_term_overdue(n->quorum));
    (void)next_request_ms(n);
    assert_false(quorum_is_term_overdue(n->quorum));
    assert_int_equal(quorum_term(n->quorum), 2);
    assert_in_range(next_request_ms(n), ELECTION_MS - 1, 2 * ELECTION_MS);
}

static void t7_failed_elections_get_longer_until_a_leader_speaks(void **state)
{
    struct one_node *n = opened(state);

    simenv_set_pace(n->sim, (struct simenv_pace){0});
    win_pre_vote(n);
    (void)next_request_ms(n);
    for (int failed = 0; failed < 10; failed++) {
        int least_ms = (1 + MIN(failed, 6)) * ELECTION_MS;

        assert_in_range(next_request_ms(n), least_ms - 1,
                        least_ms + ELECTION_MS);
    }
    deliver_entries(n, (uint64_t)quorum_term(n->quorum), 0);
    assert_in_range(next_request_ms(n), ELECTION_MS - 1, 2 * ELECTION_MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ONE(the_loop_follows_a_new_leader_without_a_sync),
        cmocka_unit_test(no_vote_leaves_before_it_is_on_disk),
        ONE(no_entry_is_written_before_its_term),
        ONE(the_frames_that_wait_are_limited),
        ONE(a_failed_write_ends_the_node_without_a_vote),
        ONE(a_close_waits_for_the_term),
        ONE(t6_the_timeout_begins_when_the_term_is_stored),
        ONE(t7_failed_elections_get_longer_until_a_leader_speaks),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
