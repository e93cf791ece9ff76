/* progress.c - what the leader knows of each member, and the two messages that
 * it sends without the library: a new commit index, and a membership that had
 * to wait for the leader's disk. */
#include "cluster/quorum/quorum_private.h"

static uint32_t progress_place(const struct quorum *q, uint64_t id)
{
    uint32_t at = 0;

    while (at < q->progress_count && q->progress[at].id != id) {
        at++;
    }
    return at;
}

const struct progress *progress_find(const struct quorum *q, uint64_t id)
{
    uint32_t at = progress_place(q, id);

    return at < q->progress_count ? &q->progress[at] : NULL;
}

void progress_rebuild(struct quorum *q)
{
    const struct raft_configuration *c = &q->raft.configuration;
    struct progress next[QUORUM_MEMBERS_MAX];
    int64_t now_ms = env_now_ms(q->env);
    uint32_t count = 0;

    for (unsigned i = 0; q->lead_term != 0 && i < c->n; i++) {
        struct progress fresh = {
            .id = c->servers[i].id, .heard_ms = now_ms, .current_ms = now_ms};
        const struct progress *known = progress_find(q, fresh.id);

        if (fresh.id != q->options.id) {
            next[count] = known != NULL ? *known : fresh;
            next[count++].votes = c->servers[i].role == RAFT_VOTER;
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        q->progress[i] = next[i];
    }
    q->progress_count = count;
}

uint64_t progress_stored(const struct quorum *q, uint64_t id)
{
    raft_index match = 0;

    return q->lead_term != 0 && raft_match_index(&q->raft, id, &match) == 0
               ? match
               : 0;
}

bool progress_answers(const struct quorum *q, uint64_t id)
{
    const struct progress *p = progress_find(q, id);

    return id == q->options.id ||
           (p != NULL && p->has_answered &&
            env_now_ms(q->env) - p->heard_ms < q->options.limits.election_ms);
}

void progress_note_answer(struct quorum *q, const struct raft_message *m)
{
    const struct raft_append_entries_result *a = &m->append_entries_result;
    uint32_t at = progress_place(q, m->server_id);
    struct progress *p = &q->progress[at];

    if (at == q->progress_count || a->term != (raft_term)q->lead_term) {
        return;
    }
    p->has_answered = true;
    p->heard_ms = env_now_ms(q->env);
    /* Under steady load a healthy member is always one step behind. */
    if (a->rejected == 0 && a->last_log_index >= p->goal) {
        p->current_ms = p->heard_ms;
    }
    p->goal = raft_commit_index(&q->raft);
}

static void progress_send(struct quorum *q, uint64_t to, uint64_t previous,
                          unsigned count)
{
    struct raft_message m = {.type = RAFT_APPEND_ENTRIES, .server_id = to};

    m.append_entries = (struct raft_append_entries){
        .term = (raft_term)q->lead_term,
        .prev_log_index = previous,
        .prev_log_term = (raft_term)storage_term_of(q->storage, previous),
        .leader_commit = raft_commit_index(&q->raft),
        .n_entries = count,
    };
    if (m.append_entries.prev_log_term != 0 && !q->broken) {
        transport_send(q, &m);
    }
}

void progress_send_commit(struct quorum *q)
{
    for (uint32_t i = 0; i < q->progress_count; i++) {
        struct progress *p = &q->progress[i];
        uint64_t stored = progress_stored(q, p->id);
        uint64_t commit = MIN(raft_commit_index(&q->raft), stored);

        if (commit > p->told_commit) {
            p->told_commit = commit;
            progress_send(q, p->id, stored, 0);
        }
    }
}

void progress_send_entry(struct quorum *q, uint64_t index)
{
    for (uint32_t i = 0; i < q->progress_count; i++) {
        progress_send(q, q->progress[i].id, index - 1, 1);
    }
}
