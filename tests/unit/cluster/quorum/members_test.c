/* members_test.c - changes of the members, hand-overs and quick elections. */
#include "unit/cluster/quorum/script.h"

static struct quorum_change change;
static enum err outcome; /* ERR_TORN: none yet */

static void note_outcome(struct quorum_proposal *proposal, enum err err,
                         uint64_t index)
{
    outcome = err;
}

static void start_change(struct one_node *n, enum quorum_change_kind kind,
                         uint64_t id)
{
    change = (struct quorum_change){.kind = kind,
                                    .id = id,
                                    .address = "new:9093",
                                    .proposal.done = note_outcome};
    outcome = ERR_TORN;
    quorum_change(n->quorum, &change);
    end_turn(n);
}

/* Node 2 acknowledges the change. */
static enum err try_change(struct one_node *n, enum quorum_change_kind kind,
                           uint64_t id)
{
    start_change(n, kind, id);
    one_settle(n);
    acknowledge(n, 2);
    return outcome;
}

static void start_transfer(struct one_node *n, int32_t node_id)
{
    change.proposal.done = note_outcome;
    outcome = ERR_TORN;
    quorum_transfer(n->quorum, node_id, &change.proposal);
    end_turn(n);
}

static uint32_t count_sent(struct one_node *n, uint32_t mark, uint64_t to,
                           unsigned entries_min)
{
    uint32_t count = 0;

    for (uint32_t i = mark; i < n->sent_count; i++) {
        count += n->sent_to[i] == to &&
                 n->sent[i].type == RAFT_APPEND_ENTRIES &&
                 n->sent[i].append_entries.n_entries >= entries_min;
    }
    return count;
}

static bool grants(struct one_node *n, uint64_t from, uint64_t term,
                   bool pre_vote)
{
    uint32_t mark = n->sent_count;
    const struct raft_message *m;

    ask_vote(n, from, term, pre_vote);
    m = said(n, mark, RAFT_REQUEST_VOTE_RESULT);
    return m != NULL && m->request_vote_result.vote_granted;
}

static void hear_leader(struct one_node *n, uint64_t from, uint64_t term)
{
    tell_append(
        n, (struct append){
               .from = from, .term = term, .prev_index = 1, .prev_term = 1});
}

static struct one_node *opened_empty(void **state)
{
    ((struct one_node *)*state)->options.voter_count = 0;
    return opened(state);
}

static void g7_a_node_that_is_not_a_voter_votes_once_in_a_term(void **state)
{
    struct one_node *n = opened_empty(state);

    assert_true(grants(n, 2, 5, true));
    assert_true(grants(n, 2, 5, false));
    one_die(n, 0);
    (void)opened(state);
    assert_false(grants(n, 3, 5, false));
    assert_false(grants(n, 3, 4, false));
    assert_true(grants(n, 3, 6, false));
}

static void g7_it_refuses_while_it_has_a_leader_or_a_longer_log(void **state)
{
    struct one_node *n = opened_empty(state);
    struct voters voters = {1, {{2, "node2:9093", VOTERS_VOTER}}};
    uint32_t number = 1;
    struct raft_entry entries[] = {{.term = 1, .type = RAFT_CHANGE},
                                   command(2, &number)};
    struct append append = {
        .from = 2, .term = 2, .entries = entries, .count = 1};
    struct str bytes;

    assert_true(members_encode(&voters, &n->arena, &bytes));
    entries[0].buf =
        (struct raft_buffer){(void *)(uintptr_t)bytes.ptr, bytes.len};
    tell_append(n, append);
    one_settle(n);
    assert_false(grants(n, 3, 3, true));
    simclock_run_for_ms(&n->clock, 1000);
    assert_true(grants(n, 3, 3, true));
    append.count = 2;
    tell_append(n, append);
    simclock_run_for_ms(&n->clock, 1200);
    assert_false(grants(n, 3, 3, false));
}

static void g8_a_membership_is_sent_after_the_leader_has_synced_it(void **state)
{
    struct one_node *n = leading(state);
    uint32_t mark = n->sent_count;

    start_change(n, QUORUM_REMOVE, 3);
    assert_int_equal(quorum_last(n->quorum), 3);
    assert_int_equal(count_sent(n, mark, 2, 1), 0);
    while (n->quorum->raft.last_stored < 3) {
        simclock_run_for_ms(&n->clock, 1);
    }
    assert_int_equal(count_sent(n, mark, 2, 1), 1);
}

static void g11_a_leader_does_not_remove_itself(void **state)
{
    struct one_node *n = leading(state);

    acknowledge(n, 3);
    assert_int_equal(try_change(n, QUORUM_REMOVE, 1), ERR_INVALID);
    assert_int_equal(quorum_last(n->quorum), 2);
}

static void g3_no_change_before_the_term_has_an_agreed_entry(void **state)
{
    struct one_node *n = opened(state);

    tell_appended(n, 2, elect(n), 0, 1);
    assert_int_equal(try_change(n, QUORUM_ADD, 4), ERR_BUSY);
}

static void a_second_change_is_refused_until_the_first_is_agreed(void **state)
{
    struct one_node *n = leading(state);
    struct quorum_change second = {
        .kind = QUORUM_REMOVE, .id = 3, .proposal.done = note_outcome};

    start_change(n, QUORUM_ADD, 4);
    quorum_change(n->quorum, &second);
    one_settle(n);
    assert_int_equal(outcome, ERR_BUSY);
    assert_false(quorum_members_are_agreed(n->quorum));
}

static void a_standby_gets_entries_and_then_a_vote(void **state)
{
    struct one_node *n = leading(state);
    struct quorum_member members[QUORUM_MEMBERS_MAX];

    assert_int_equal(try_change(n, QUORUM_ADD, 4), ERR_NONE);
    assert_int_equal(count_sent(n, 0, 4, 0), 0); /* not before the commit */
    acknowledge(n, 3);
    assert_int_equal(try_change(n, QUORUM_PROMOTE, 4), ERR_BUSY);
    assert_true(count_sent(n, 0, 4, 0) > 0);
    acknowledge(n, 4);
    assert_int_equal(try_change(n, QUORUM_PROMOTE_PAIR, 4), ERR_INVALID);
    assert_int_equal(try_change(n, QUORUM_PROMOTE, 4), ERR_TORN); /* 2 of 4 */
    acknowledge(n, 4);
    assert_int_equal(outcome, ERR_NONE);
    assert_int_equal(quorum_members(n->quorum, members), 4);
    assert_true(members[3].votes && members[3].silent_ms == 0);
    assert_int_equal(members[3].stored, quorum_last(n->quorum));
    assert_int_equal(members[2].stored, quorum_last(n->quorum) - 1);
    assert_true(members[2].silent_ms >= 400);
}

static void changes_that_would_harm_the_cluster_are_refused(void **state)
{
    struct one_node *n = leading(state);

    assert_int_equal(try_change(n, QUORUM_REMOVE, 2), ERR_BUSY);
    assert_int_equal(try_change(n, QUORUM_REMOVE, 9), ERR_NOT_FOUND);
    assert_int_equal(try_change(n, QUORUM_ADD, (uint64_t)7 << 32 | 3),
                     ERR_EXISTS);
}

static void three_voters_shrink_to_one_that_starts_alone(void **state)
{
    struct one_node *n = leading(state);

    assert_int_equal(try_change(n, QUORUM_REMOVE, 3), ERR_NONE);
    start_change(n, QUORUM_REMOVE, 2);
    one_settle(n);
    assert_int_equal(outcome, ERR_NONE);
    one_die(n, 0);
    assert_true(opened(state)->leads);
}

static void a_silent_member_gets_only_heartbeats(void **state)
{
    struct one_node *n = leading(state);
    uint32_t mark = 0;

    for (int i = 0; i < 7; i++) {
        mark = n->sent_count;
        one_settle(n);
        acknowledge(n, 2);
    }
    assert_true(count_sent(n, mark, 3, 0) > 0);
    assert_int_equal(count_sent(n, mark, 3, 1), 0);
    tell_appended(n, 3, 2, 0, 1);
    assert_true(count_sent(n, mark, 3, 1) > 0);
}

static void followers_hear_of_a_commit_at_once(void **state)
{
    struct one_node *n = leading(state);
    struct one_ask ask;
    uint32_t mark;

    one_propose(n, &ask, 1);
    one_settle(n);
    mark = n->sent_count;
    acknowledge(n, 2);
    assert_non_null(said(n, mark, RAFT_APPEND_ENTRIES));
    assert_int_equal(
        said(n, mark, RAFT_APPEND_ENTRIES)->append_entries.leader_commit,
        ask.index);
}

static void a_hand_over_leaves_no_outcome_unknown(void **state)
{
    struct one_node *n = leading(state);
    struct one_ask before;
    struct one_ask after;

    one_propose(n, &before, 1);
    start_transfer(n, -1);
    one_propose(n, &after, 2);
    one_settle(n);
    assert_null(said(n, 0, RAFT_TIMEOUT_NOW));
    acknowledge(n, 2);
    assert_non_null(said(n, 0, RAFT_TIMEOUT_NOW));
    hear_leader(n, 2, 3);
    assert_int_equal(outcome, ERR_NONE);
    assert_true(before.is_done && before.err == ERR_NONE);
    assert_int_equal(after.err, ERR_NOT_CONTROLLER);
}

static void proposals_go_on_after_a_failed_hand_over(void **state)
{
    struct one_node *n = leading(state);
    struct one_ask ask;

    start_transfer(n, quorum_node_id(3));
    assert_int_equal(outcome, ERR_NOT_FOUND);
    start_transfer(n, quorum_node_id(2));
    one_propose(n, &ask, 1);
    for (int i = 0; i < 12; i++) {
        one_settle(n);
        acknowledge(n, 2);
    }
    assert_int_equal(outcome, ERR_TIMEOUT);
    assert_true(ask.is_done && ask.err == ERR_NONE);
}

/* The leader's disk stalls, and node 2 acknowledges the entry. Returns the
 * milliseconds until node 2 is told to take over. */
static int stall_disk(struct one_node *n, bool is_asked)
{
    static struct one_ask ask;
    int ms = 0;

    simenv_set_pace(n->sim, (struct simenv_pace){.work_us = 25000000});
    one_propose(n, &ask, 1);
    if (is_asked) {
        start_transfer(n, -1);
    }
    for (; ms < 9000 && said(n, 0, RAFT_TIMEOUT_NOW) == NULL; ms += 200) {
        acknowledge(n, 2);
        one_settle(n);
    }
    simenv_set_pace(n->sim, (struct simenv_pace){.work_us = 1000});
    assert_false(ask.is_done);
    return ms;
}

static void a_leader_with_a_stalled_disk_hands_over(void **state)
{
    assert_in_range(stall_disk(leading(state), false), 4000, 4400);
}

static void a_hand_over_waits_only_briefly_for_the_own_disk(void **state)
{
    assert_in_range(stall_disk(leading(state), true), 500, 1000);
}

static void a_closed_connection_of_the_leader_starts_an_election(void **state)
{
    struct one_node *n = opened(state);

    hear_leader(n, 3, 2);
    quorum_suspect(n->quorum, quorum_node_id(2));
    assert_false(grants(n, 2, 3, true));
    quorum_suspect(n->quorum, quorum_node_id(3));
    assert_true(grants(n, 2, 3, true));
    simclock_run_for_ms(&n->clock, 50);
    assert_non_null(said(n, 0, RAFT_REQUEST_VOTE));
    hear_leader(n, 3, 2); /* a false alarm */
    simclock_run_for_ms(&n->clock, 800);
    assert_int_equal(quorum_leader(n->quorum), 3);
    assert_int_equal(quorum_term(n->quorum), 2);
}

static void a_founder_keeps_its_generation_and_needs_a_majority(void **state)
{
    struct one_node *n = *state;
    uint64_t id = (uint64_t)7 << 32 | 1;

    n->options.id = id;
    (void)opened_empty(state);
    one_die(n, 0);
    n->options.id = (uint64_t)8 << 32 | 1;
    (void)opened(state);
    assert_int_equal(quorum_self(n->quorum), id);
    assert_int_equal(quorum_form(n->quorum, one_voters, 3, NULL), ERR_NONE);
    assert_int_equal(quorum_form(n->quorum, one_voters, 3, NULL), ERR_EXISTS);
    end_turn(n);
    one_settle(n);
    assert_non_null(said(n, 0, RAFT_REQUEST_VOTE));
    assert_false(n->leads);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ONE(g7_a_node_that_is_not_a_voter_votes_once_in_a_term),
        ONE(g7_it_refuses_while_it_has_a_leader_or_a_longer_log),
        ONE(g8_a_membership_is_sent_after_the_leader_has_synced_it),
        ONE(g11_a_leader_does_not_remove_itself),
        ONE(g3_no_change_before_the_term_has_an_agreed_entry),
        ONE(a_second_change_is_refused_until_the_first_is_agreed),
        ONE(a_standby_gets_entries_and_then_a_vote),
        ONE(changes_that_would_harm_the_cluster_are_refused),
        ONE(three_voters_shrink_to_one_that_starts_alone),
        ONE(a_silent_member_gets_only_heartbeats),
        ONE(followers_hear_of_a_commit_at_once),
        ONE(a_hand_over_leaves_no_outcome_unknown),
        ONE(proposals_go_on_after_a_failed_hand_over),
        ONE(a_leader_with_a_stalled_disk_hands_over),
        ONE(a_hand_over_waits_only_briefly_for_the_own_disk),
        ONE(a_closed_connection_of_the_leader_starts_an_election),
        ONE(a_founder_keeps_its_generation_and_needs_a_majority),
    };

    return cmocka_run_group_tests_name("quorum/members", tests, NULL, NULL);
}
