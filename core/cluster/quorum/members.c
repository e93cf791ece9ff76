/* members.c - who is in the quorum, and the rules for changing that.
 *
 * A change is one entry with the whole new membership. It differs from the old
 * one in a single member, and counts from the moment it is in a node's log.
 * members_promote_pair() is the exception. */
#include "base/must.h"
#include "cluster/quorum/quorum_private.h"

_Static_assert((int)QUORUM_MEMBERS_MAX == (int)VOTERS_MAX, "one limit");

/* A standby that is at most this far behind may become a voter. */
enum { MEMBERS_LAG_ENTRIES = 256 };

struct str members_at(const struct quorum *q, uint64_t index, uint64_t *since)
{
    const struct stable_checkpoint *c = storage_checkpoint(q->storage);
    const struct tail_change *change =
        tail_change_at(storage_tail(q->storage), index);

    *since = change != NULL ? change->index : c->voters_index;
    return change != NULL ? str_sub(change->voters, change->bytes) : c->voters;
}

void members_last(const struct quorum *q, struct voters *out)
{
    uint64_t since;
    struct str bytes = members_at(q, quorum_last(q), &since);

    out->count = 0;
    if (bytes.len > 0) {
        must(voters_parse(bytes, out) == ERR_NONE);
    }
}

uint32_t quorum_members(const struct quorum *q,
                        struct quorum_member out[QUORUM_MEMBERS_MAX])
{
    int64_t now_ms = env_now_ms(q->env);
    struct voters voters;

    members_last(q, &voters);
    for (uint32_t i = 0; i < voters.count; i++) {
        const struct voters_server *server = &voters.servers[i];
        const struct progress *p = progress_find(q, server->id);

        out[i] = (struct quorum_member){
            .id = server->id,
            .address = server->address,
            .votes = server->role == VOTERS_VOTER,
            .stored = progress_stored(q, server->id),
            .silent_ms = p != NULL ? now_ms - p->heard_ms : 0,
            .behind_ms = p != NULL ? now_ms - p->current_ms : 0,
        };
    }
    return voters.count;
}

bool quorum_members_are_agreed(const struct quorum *q)
{
    uint64_t since;

    (void)members_at(q, quorum_last(q), &since);
    return since > 0 && since <= q->applied;
}

bool members_is_pending(const struct quorum *q, uint64_t id)
{
    const struct raft_configuration *c = &q->raft.configuration_committed;

    for (unsigned i = 0; i < c->n; i++) {
        if (c->servers[i].id == id) {
            return false;
        }
    }
    return q->raft.configuration_uncommitted_index > 1;
}

bool members_encode(const struct voters *voters, struct arena *arena,
                    struct str *bytes)
{
    struct raft_configuration c;
    struct raft_buffer buffer;
    struct voters check;
    int rv = voters->count > 0 ? 0 : RAFT_INVALID;

    raft_configuration_init(&c);
    for (uint32_t i = 0; i < voters->count && rv == 0; i++) {
        const struct voters_server *server = &voters->servers[i];

        rv = raft_configuration_add(&c, server->id, server->address,
                                    (int)server->role);
    }
    if (rv == 0) {
        rv = raft_configuration_encode(&c, &buffer);
    }
    raft_configuration_close(&c);
    if (rv != 0) {
        return false;
    }
    *bytes = arena_str(arena, str_sub(buffer.base, buffer.len));
    raft_free(buffer.base);
    return voters_parse(*bytes, &check) == ERR_NONE;
}

/* at: the member's place, or the count for a new member. */
static enum err members_add(struct voters *voters, uint32_t at,
                            const struct quorum_change *change)
{
    for (uint32_t i = 0; i < voters->count; i++) {
        const struct voters_server *other = &voters->servers[i];

        if (i != at &&
            (strcmp(other->address, change->address) == 0 ||
             quorum_node_id(other->id) == quorum_node_id(change->id))) {
            return ERR_EXISTS;
        }
    }
    if (at == VOTERS_MAX) {
        return ERR_LIMIT;
    }
    if (at == voters->count) {
        voters->servers[voters->count++] =
            (struct voters_server){.id = change->id, .role = VOTERS_STANDBY};
    }
    voters->servers[at].address = change->address;
    return ERR_NONE;
}

static bool members_has_caught_up(const struct quorum *q, uint64_t id)
{
    uint64_t stored = progress_stored(q, id);

    return progress_answers(q, id) && stored > 0 &&
           stored + MEMBERS_LAG_ENTRIES >= q->applied;
}

/* The two new voters are a majority without the old one. That is safe, because
 * only the old voter can lead without this entry, and it syncs the entry before
 * it sends it (G8). So the old membership has ended before the new one begins.
 */
static enum err members_promote_pair(const struct quorum *q,
                                     struct voters *voters, uint32_t at)
{
    if (!voters_is_lone(voters, q->options.id) ||
        voters->servers[at].role == VOTERS_VOTER) {
        return ERR_INVALID;
    }
    if (!members_has_caught_up(q, voters->servers[at].id)) {
        return ERR_BUSY;
    }
    voters->servers[at].role = VOTERS_VOTER;
    for (uint32_t i = 0; i < voters->count; i++) {
        if (voters->servers[i].role != VOTERS_VOTER &&
            members_has_caught_up(q, voters->servers[i].id)) {
            voters->servers[i].role = VOTERS_VOTER;
            return ERR_NONE;
        }
    }
    return ERR_BUSY;
}

static enum err members_edit(const struct quorum *q, struct voters *voters,
                             const struct quorum_change *change)
{
    const struct voters_server *found = voters_find(voters, change->id);
    uint32_t at =
        found != NULL ? (uint32_t)(found - voters->servers) : voters->count;

    if (change->kind == QUORUM_ADD) {
        return members_add(voters, at, change);
    }
    if (found == NULL) {
        return ERR_NOT_FOUND;
    }
    if (change->kind == QUORUM_PROMOTE_PAIR) {
        return members_promote_pair(q, voters, at);
    }
    if (change->kind == QUORUM_PROMOTE) {
        voters->servers[at].role = VOTERS_VOTER;
        return members_has_caught_up(q, change->id) ? ERR_NONE : ERR_BUSY;
    }
    if (change->id == q->options.id) {
        return ERR_INVALID; /* guard G11 */
    }
    voters->servers[at] = voters->servers[--voters->count];
    return ERR_NONE;
}

/* Without a majority that answers, the change would stop the cluster. */
static bool members_can_commit(const struct quorum *q,
                               const struct voters *voters)
{
    int balance = 0;

    for (uint32_t i = 0; i < voters->count; i++) {
        if (voters->servers[i].role == VOTERS_VOTER) {
            balance += progress_answers(q, voters->servers[i].id) ? 1 : -1;
        }
    }
    return balance > 0;
}

enum err members_plan(const struct quorum *q,
                      const struct quorum_change *change, struct arena *arena,
                      struct str *bytes)
{
    struct voters voters;
    enum err err;

    /* Guard G3, and one change at a time. */
    if (!q->leads || q->raft.configuration_uncommitted_index != 0) {
        return ERR_BUSY;
    }
    members_last(q, &voters);
    err = members_edit(q, &voters, change);
    if (err != ERR_NONE) {
        return err;
    }
    if (!members_can_commit(q, &voters)) {
        return ERR_BUSY;
    }
    return members_encode(&voters, arena, bytes) ? ERR_NONE : ERR_INVALID;
}

/* The first voters as the bytes of entry 1. This node is listed with the
 * generation of its folder. */
static bool members_encode_first(const struct quorum *q,
                                 const struct quorum_voter *first,
                                 uint32_t count, struct arena *arena,
                                 struct str *bytes)
{
    struct voters voters = {.count = count};
    uint64_t self = q->options.id;

    if (count > VOTERS_MAX) {
        return false;
    }
    for (uint32_t i = 0; i < count; i++) {
        bool is_self = quorum_node_id(first[i].id) == quorum_node_id(self);

        voters.servers[i] =
            (struct voters_server){.id = is_self ? self : first[i].id,
                                   .address = first[i].address,
                                   .role = VOTERS_VOTER};
    }
    return voters_find(&voters, self) != NULL &&
           members_encode(&voters, arena, bytes);
}

enum err members_store_first(struct quorum *q, const struct quorum_voter *first,
                             uint32_t count, struct why *why)
{
    struct entry entry = {.term = 1, .type = ENTRY_CHANGE};
    struct arena arena = {0};
    enum err err;

    if (members_encode_first(q, first, count, &arena, &entry.payload)) {
        err = storage_keep_term(q->storage, MAX(storage_term(q->storage), 1),
                                storage_vote(q->storage), why);
    } else {
        err = why_set(why, ERR_INVALID,
                      "the voters must be 1 to %d different nodes, with this "
                      "node, %d, among them",
                      (int)VOTERS_MAX, quorum_node_id(q->options.id));
    }
    if (err == ERR_NONE) {
        step_stop(q);
        storage_append(q->storage, 1, &entry, 1, true);
    }
    arena_reset(&arena);
    return err;
}

enum err quorum_form(struct quorum *q, const struct quorum_voter *voters,
                     uint32_t count, struct why *why)
{
    enum err err;

    if (!storage_is_new(q->storage)) {
        return why_set(why, ERR_EXISTS, "this node is in a cluster already");
    }
    if (!step_is_running(q) || !storage_is_quiet(q->storage)) {
        return why_set(why, ERR_BUSY, "the quorum is not ready");
    }
    err = members_store_first(q, voters, count, why);
    if (err == ERR_NONE) {
        election_hurry(q, 0);
    }
    return err;
}
