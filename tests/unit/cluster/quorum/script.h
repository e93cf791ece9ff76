/* script.h - the test plays the other two of three voters. */
#ifndef UNIT_QUORUM_SCRIPT_H
#define UNIT_QUORUM_SCRIPT_H

#include "cluster/quorum/quorum_private.h"
#include "unit/cluster/quorum/one_node.h"

static inline int setup(void **state)
{
    *state = one_make(3);
    return 0;
}

static inline int teardown(void **state)
{
    one_free(*state);
    return 0;
}

/* What the test says. */

struct letter {
    struct one_node *node;
    uint64_t from;
    struct str frame;
};

static inline void letter_run(void *arg)
{
    struct letter *letter = arg;

    quorum_receive(letter->node->quorum, letter->from, letter->frame);
}

static inline void deliver(struct one_node *n, uint64_t from,
                           const struct raft_message *message)
{
    struct letter letter = {.node = n, .from = from};

    assert_int_equal(transport_encode(message, &n->arena, &letter.frame),
                     ERR_NONE);
    simenv_run(n->sim, letter_run, &letter);
}

/* Also waits for a new term or vote, so that the node's answer has left. */
static inline void tell(struct one_node *n, uint64_t from,
                        const struct raft_message *message)
{
    deliver(n, from, message);
    while (storage_is_storing_term(n->quorum->storage)) {
        assert_true(simclock_step(&n->clock));
    }
}

struct append {
    uint64_t from;
    uint64_t term;
    uint64_t prev_index;
    uint64_t prev_term;
    uint64_t commit;
    struct raft_entry *entries;
    unsigned count;
};

static inline void tell_append(struct one_node *n, struct append append)
{
    struct raft_message m = {
        .type = RAFT_APPEND_ENTRIES,
        .append_entries =
            {
                .version = 0,
                .term = append.term,
                .prev_log_index = append.prev_index,
                .prev_log_term = append.prev_term,
                .leader_commit = append.commit,
                .entries = append.entries,
                .n_entries = append.count,
            },
    };

    tell(n, append.from, &m);
}

static inline void tell_appended(struct one_node *n, uint64_t from,
                                 uint64_t term, uint64_t rejected,
                                 uint64_t last)
{
    struct raft_message m = {
        .type = RAFT_APPEND_ENTRIES_RESULT,
        .append_entries_result = {.version = 2,
                                  .term = term,
                                  .rejected = rejected,
                                  .last_log_index = last},
    };

    tell(n, from, &m);
}

static inline void tell_vote(struct one_node *n, uint64_t from, uint64_t term,
                             bool pre_vote)
{
    struct raft_message m = {
        .type = RAFT_REQUEST_VOTE_RESULT,
        .request_vote_result = {.version = 2,
                                .term = term,
                                .vote_granted = true,
                                .pre_vote = pre_vote},
    };

    tell(n, from, &m);
}

static inline void ask_vote(struct one_node *n, uint64_t from, uint64_t term,
                            bool pre_vote)
{
    struct raft_message m = {
        .type = RAFT_REQUEST_VOTE,
        .request_vote = {.version = 2,
                         .term = term,
                         .candidate_id = from,
                         .last_log_index = 1,
                         .last_log_term = 1,
                         .pre_vote = pre_vote},
    };

    tell(n, from, &m);
}

/* What the node says. */

/* The last message of a type that was sent since the mark; NULL: none. */
static inline const struct raft_message *said(struct one_node *n, uint32_t mark,
                                              enum raft_message_type type)
{
    for (uint32_t i = n->sent_count; i > mark; i--) {
        if (n->sent[i - 1].type == type) {
            return &n->sent[i - 1];
        }
    }
    return NULL;
}

static inline struct one_node *opened(void **state)
{
    struct one_node *n = *state;

    one_open(n);
    assert_int_equal(n->err, ERR_NONE);
    one_settle(n);
    return n;
}

static inline const struct raft_append_entries_result *
answer(struct one_node *n, uint32_t mark)
{
    const struct raft_message *m = said(n, mark, RAFT_APPEND_ENTRIES_RESULT);

    assert_non_null(m);
    return &m->append_entries_result;
}

/* Node 2 grants what is asked until node 1 leads; gives the term. */
static inline uint64_t elect(struct one_node *n)
{
    uint32_t mark = n->sent_count;
    const struct raft_message *m = NULL;
    uint64_t term;

    for (int i = 0; i < 100 && m == NULL; i++) {
        simclock_run_for_ms(&n->clock, 50);
        m = said(n, mark, RAFT_REQUEST_VOTE);
    }
    assert_non_null(m);
    assert_true(m->request_vote.pre_vote);
    term = m->request_vote.term;
    mark = n->sent_count;
    tell_vote(n, 2, term, true);
    m = said(n, mark, RAFT_REQUEST_VOTE);
    assert_non_null(m);
    assert_false(m->request_vote.pre_vote);
    term = m->request_vote.term;
    mark = n->sent_count;
    tell_vote(n, 2, term, false);
    one_settle(n);
    assert_non_null(said(n, mark, RAFT_APPEND_ENTRIES));
    return term;
}

static inline struct raft_entry command(uint64_t term, uint32_t *number)
{
    return (struct raft_entry){
        .term = term, .type = RAFT_COMMAND, .buf = {number, sizeof(*number)}};
}

/* The member acknowledges the leader's whole log. */
static inline void acknowledge(struct one_node *n, uint64_t from)
{
    tell_appended(n, from, (uint64_t)quorum_term(n->quorum), 0,
                  quorum_last(n->quorum));
}

/* Node 1 leads, with the help of node 2. Node 3 is silent. */
static inline struct one_node *leading(void **state)
{
    struct one_node *n = opened(state);

    (void)elect(n);
    acknowledge(n, 2);
    assert_true(quorum_is_leader(n->quorum));
    return n;
}

static inline void do_nothing(void *arg)
{
}

/* Ends the turn in which the test has called the quorum. */
static inline void end_turn(struct one_node *n)
{
    simenv_run(n->sim, do_nothing, NULL);
}

#define ONE(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

#endif
