/* transfer.c - the leader hands over to another voter.
 *
 * It stops making entries, waits until all are applied and the successor has
 * them, and tells the successor to start an election. So no proposal ends with
 * an unknown outcome. The library's own transfer tells the successor too early
 * and is not used.
 *
 * A leader whose disk is stalled would stop all changes although the
 * others are healthy. It hands over without waiting for its own disk. */
#include "base/trace.h"
#include "cluster/quorum/quorum_private.h"

enum { TRANSFER_STALL_ELECTIONS = 4 };

void transfer_end(struct quorum *q, enum err err)
{
    if (q->transfer.proposal != NULL) {
        env_timer_stop(q->env, &q->transfer.deadline);
        quorum_answer_later(q, q->transfer.proposal, err);
        q->transfer.proposal = NULL;
    }
}

static void transfer_expire(struct env_timer *timer)
{
    transfer_end(container_of(timer, struct quorum, transfer.deadline),
                 ERR_TIMEOUT);
}

/* Of the voters that may take over and have the log up to index, the one that
 * answered last; NULL: none. */
static const struct progress *
transfer_successor(const struct quorum *q, int32_t node_id, uint64_t index)
{
    const struct progress *best = NULL;

    for (uint32_t i = 0; i < q->progress_count; i++) {
        const struct progress *p = &q->progress[i];

        if (p->votes && (node_id < 0 || quorum_node_id(p->id) == node_id) &&
            progress_answers(q, p->id) && progress_stored(q, p->id) >= index &&
            (best == NULL || p->heard_ms > best->heard_ms)) {
            best = p;
        }
    }
    return best;
}

/* Tells a voter that has the whole log to campaign. False: there is none. */
static bool transfer_tell(struct quorum *q, int32_t node_id)
{
    struct raft_message m = {.type = RAFT_TIMEOUT_NOW};
    const struct progress *successor =
        transfer_successor(q, node_id, quorum_last(q));

    if (successor == NULL) {
        return false;
    }
    m.server_id = successor->id;
    m.timeout_now = (struct raft_timeout_now){
        .term = (raft_term)q->lead_term,
        .last_log_index = quorum_last(q),
        .last_log_term = (raft_term)q->lead_term,
    };
    transport_send(q, &m);
    return true;
}

void transfer_advance(struct quorum *q)
{
    int64_t waited_ms = env_now_ms(q->env) - q->appended_ms;

    if (q->transfer.proposal == NULL) {
        return;
    }
    if (q->leader != 0 && q->leader != q->options.id) {
        transfer_end(q, ERR_NONE);
    } else if (!q->transfer.is_told &&
               (q->applied == quorum_last(q) ||
                waited_ms > q->options.limits.election_ms / 2)) {
        q->transfer.is_told = transfer_tell(q, q->transfer.node_id);
    }
}

void transfer_if_stalled(struct quorum *q)
{
    int64_t waited_ms = env_now_ms(q->env) - q->appended_ms;

    if (q->raft.last_stored < quorum_last(q) &&
        waited_ms >
            TRANSFER_STALL_ELECTIONS * (int64_t)q->options.limits.election_ms &&
        transfer_tell(q, -1)) {
        q->appended_ms += waited_ms;
        trace(TRACE_WARN,
              "quorum: a write has not reached the disk after %lld ms; another "
              "node takes over as the controller",
              (long long)waited_ms);
    }
}

static enum err transfer_check(const struct quorum *q, int32_t node_id)
{
    if (q->closing || q->broken) {
        return ERR_STOPPING;
    }
    if (!q->leads) {
        return ERR_NOT_CONTROLLER;
    }
    if (q->transfer.proposal != NULL) {
        return ERR_BUSY;
    }
    return transfer_successor(q, node_id, 0) != NULL ? ERR_NONE : ERR_NOT_FOUND;
}

void quorum_transfer(struct quorum *q, int32_t node_id,
                     struct quorum_proposal *proposal)
{
    enum err err = transfer_check(q, node_id);

    if (err != ERR_NONE) {
        quorum_answer_later(q, proposal, err);
        return;
    }
    q->transfer = (struct transfer){.proposal = proposal,
                                    .node_id = node_id,
                                    .deadline.fire = transfer_expire};
    env_timer_set(q->env, &q->transfer.deadline,
                  2 * (int64_t)q->options.limits.election_ms);
    env_soon(q->env, &q->turn);
}
