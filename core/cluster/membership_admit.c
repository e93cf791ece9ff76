/* membership_admit.c - answers the peers that ask, and on the leader adds,
 * promotes and removes members. */
#include "cluster/membership_private.h"

#include "base/trace.h"

static void admit_changed(struct quorum_proposal *proposal, enum err err,
                          uint64_t index)
{
    struct membership *m =
        container_of(proposal, struct membership, change.proposal);
    int32_t node = quorum_node_id(m->change.id);

    (void)index;
    m->is_changing = false;
    if (err != ERR_NONE || node == m->options.node_id) {
        return;
    }
    if (m->change.kind == QUORUM_ADD) {
        trace(TRACE_INFO, "cluster: node %d joins at %s", node,
              m->change_address);
    } else {
        trace(TRACE_INFO, "cluster: node %d is %s a voter", node,
              m->change.kind == QUORUM_PROMOTE ? "now" : "no longer");
    }
}

void membership_admit_change(struct membership *m, enum quorum_change_kind kind,
                             uint64_t id, struct str address)
{
    if (m->is_changing || m->is_over ||
        !str_copy(address, m->change_address, sizeof(m->change_address))) {
        return;
    }
    m->is_changing = true;
    m->change = (struct quorum_change){.kind = kind,
                                       .id = id,
                                       .address = m->change_address,
                                       .proposal.done = admit_changed};
    if (kind == QUORUM_REMOVE && id == quorum_self(m->quorum)) {
        quorum_transfer(m->quorum, -1, &m->change.proposal);
    } else {
        quorum_change(m->quorum, &m->change);
    }
}

bool membership_remove(struct membership *m, int32_t node_id)
{
    uint64_t id = membership_find(m, node_id).id;

    if (id != 0) {
        membership_admit_change(m, QUORUM_REMOVE, id, STR_LIT(""));
    }
    return id == 0 && quorum_members_are_agreed(m->quorum);
}

static enum forming_verdict admit_step(struct membership *m,
                                       const struct member_hello *hello)
{
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    uint32_t count = quorum_members(m->quorum, members);
    struct forming_admission step;

    if ((uint64_t)hello->leader != quorum_self(m->quorum) ||
        !quorum_is_leader(m->quorum) || !quorum_members_are_agreed(m->quorum)) {
        return FORMING_ASK_AGAIN;
    }
    /* Its link is older than the level; a new link would be refused. */
    if (hello->supported_level < meta_state(m->options.meta)->schema_version) {
        return FORMING_ASK_AGAIN;
    }
    step = forming_admit(members, count, quorum_term(m->quorum), hello);
    if (step.id != 0) {
        membership_admit_change(m, step.kind, step.id, hello->address);
    }
    return step.verdict;
}

static struct member_answer admit_describe(const struct membership *m)
{
    /* A standby does not notice that its leader is gone. */
    uint64_t leader = m->is_voter ? quorum_leader(m->quorum) : 0;

    return (struct member_answer){
        .id = (int64_t)quorum_self(m->quorum),
        .term = quorum_term(m->quorum),
        .has_data = quorum_last(m->quorum) > 0,
        .cluster_id = str_of(meta_state(m->options.meta)->cluster_id),
        .peers = m->peers_digest,
        .leader = (int64_t)leader,
        .leader_address =
            str_of(membership_find(m, quorum_node_id(leader)).address),
    };
}

void membership_admit_request(void *arg, struct mesh_request *request)
{
    struct membership *m = arg;
    struct member_answer answer = admit_describe(m);
    struct member_hello hello;
    struct reader r;

    reader_init(&r, request->body.ptr, request->body.len);
    member_hello_decode(&r, &request->arena, 0, &hello);
    if (request->kind != 0 || reader_finish(&r) != ERR_NONE || hello.id <= 0 ||
        quorum_node_id((uint64_t)hello.id) != request->from) {
        mesh_refuse(request, ERR_MALFORMED);
        return;
    }
    answer.verdict = (int8_t)admit_step(m, &hello);
    member_answer_encode(mesh_reply_begin(request), 0, &answer);
    mesh_reply(request);
}
