/* election.c - elections that the library would hold late, or never.
 *
 * The library waits a full time-out although the leader's connection has
 * closed, refuses votes as long as it remembers any leader, and lets a node
 * vote only if its own log says so. Everything here keeps Raft's rules for
 * granting a vote; it changes only when nodes ask and answer. */
#include "cluster/quorum/quorum_private.h"

enum {
    ELECTION_NOTICE_MS = 10,  /* until the others have seen the close too */
    ELECTION_BACKOFF_MAX = 6, /* in election time-outs */
};

void election_note_leader(struct quorum *q, int32_t term)
{
    q->election.heard_term = term;
    q->election.trusted_until_ms =
        env_now_ms(q->env) + q->options.limits.election_ms;
    env_timer_stop(q->env, &q->election.hurry);
}

static bool election_has_leader(const struct quorum *q)
{
    return q->lead_term != 0 ||
           (q->election.heard_term == quorum_term(q) &&
            env_now_ms(q->env) < q->election.trusted_until_ms);
}

/* T7. A voter with a slow disk answers late, so each failed election gives the
 * next election more time. Every leader writes an entry (G3), so the terms
 * after the last entry are those that failed. */
uint32_t election_backoff_ms(const struct quorum *q)
{
    int32_t term = quorum_term(q);
    int32_t failed;

    if (q->lead_term != 0 || q->election.heard_term == term ||
        storage_vote(q->storage) == 0) {
        return 0;
    }
    failed = term - 1 - storage_term_of(q->storage, quorum_last(q));
    return (uint32_t)MIN(MAX(failed, 0), ELECTION_BACKOFF_MAX) *
           q->options.limits.election_ms;
}

/* Asks for pre-votes, again and again, until the term changes, a leader is
 * heard, or the usual time-out takes over. */
static void election_hurry_fire(struct env_timer *timer)
{
    struct quorum *q = container_of(timer, struct quorum, election.hurry);
    const struct quorum_limits *limits = &q->options.limits;

    if (q->broken || q->closing || q->lead_term != 0 ||
        quorum_term(q) != q->election.hurry_term ||
        env_now_ms(q->env) > q->election.hurry_until_ms) {
        return;
    }
    if (!q->started || !storage_is_quiet(q->storage)) {
        env_timer_set(q->env, timer, ELECTION_NOTICE_MS);
        return;
    }
    env_timer_set(q->env, timer, 2 * (int64_t)limits->heartbeat_ms);
    step_campaign(q);
}

void election_hurry(struct quorum *q, uint32_t rank)
{
    const struct quorum_limits *limits = &q->options.limits;

    q->election.hurry_term = quorum_term(q);
    q->election.hurry_until_ms = env_now_ms(q->env) + limits->election_ms;
    q->election.hurry.fire = election_hurry_fire;
    env_timer_set(q->env, &q->election.hurry,
                  ELECTION_NOTICE_MS + (int64_t)rank * limits->heartbeat_ms);
}

void quorum_suspect(struct quorum *q, int32_t node_id)
{
    struct voters voters;
    uint32_t rank = 0;

    if (!step_is_running(q) || q->lead_term != 0 ||
        quorum_node_id(q->leader) != node_id) {
        return;
    }
    /* The voters take turns, so that they do not split the vote. */
    members_last(q, &voters);
    for (uint32_t i = 0; i < voters.count; i++) {
        const struct voters_server *other = &voters.servers[i];

        rank += other->role == VOTERS_VOTER && other->id != q->leader &&
                other->id < q->options.id;
    }
    q->election.trusted_until_ms = 0;
    election_hurry(q, rank);
}

static bool election_may_grant(const struct quorum *q,
                               const struct raft_request_vote *v)
{
    uint64_t last = quorum_last(q);
    raft_term last_term = (raft_term)storage_term_of(q->storage, last);
    raft_term term = (raft_term)quorum_term(q);
    uint64_t vote = storage_vote(q->storage);

    if (v->term < term || v->last_log_term < last_term ||
        (v->last_log_term == last_term && v->last_log_index < last)) {
        return false;
    }
    return v->pre_vote || v->term > term || vote == 0 ||
           vote == v->candidate_id;
}

/* Guard G7. The candidate counts votes by its own log, where this node may be a
 * voter already. The library learns of the vote by a restart. */
static void election_lend_vote(struct quorum *q, const struct raft_message *m)
{
    const struct raft_request_vote *v = &m->request_vote;
    struct raft_message answer = {.type = RAFT_REQUEST_VOTE_RESULT,
                                  .server_id = m->server_id};

    if (!v->pre_vote) {
        step_stop(q);
        step_start_in(q, (int32_t)v->term, v->candidate_id);
    }
    answer.request_vote_result =
        (struct raft_request_vote_result){.version = 2,
                                          .term = v->term,
                                          .vote_granted = true,
                                          .pre_vote = v->pre_vote};
    if (!q->broken) {
        transport_send(q, &answer);
    }
}

bool election_take_request(struct quorum *q, struct raft_message *m)
{
    struct raft_request_vote *v = &m->request_vote;

    if (!election_has_leader(q)) {
        v->disrupt_leader = true; /* the library never forgets a leader */
    }
    if (!v->disrupt_leader || raft_role(&q->raft) == RAFT_VOTER ||
        !storage_is_quiet(q->storage) || !election_may_grant(q, v)) {
        return false;
    }
    election_lend_vote(q, m);
    return true;
}
