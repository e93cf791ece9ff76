/* membership_admit.c - answers the peers that ask, and on the leader adds,
 * promotes and removes members. */
#include "cluster/controller/membership_private.h"

#include "base/trace.h"

/* Such a node asks ten times a second. */
enum { ADMIT_DIVERGED_MS = 5000, ADMIT_REPLACING_MS = 5000 };

static void admit_tell_pair(const struct membership *m)
{
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    uint32_t count = quorum_members(m->quorum, members);

    for (uint32_t i = 0; i < count; i++) {
        if (members[i].votes && members[i].id != quorum_self(m->quorum)) {
            trace(TRACE_INFO, "cluster: node %d is now a voter",
                  quorum_node_id(members[i].id));
        }
    }
}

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
    } else if (m->change.kind == QUORUM_PROMOTE_PAIR) {
        admit_tell_pair(m);
    } else if (m->change.kind == QUORUM_REMOVE && m->removal_reason != NULL) {
        trace(TRACE_WARN, "cluster: node %d is no longer a voter, because %s",
              node, m->removal_reason);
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
    m->removal_reason = NULL;
    if (kind == QUORUM_REMOVE) {
        m->removed_node = quorum_node_id(id);
        m->removed_ms = env_now_ms(m->env);
    }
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

static struct forming_cluster admit_cluster(const struct membership *m)
{
    struct forming_cluster cluster = {.peers_count = m->options.peers_count,
                                      .term = quorum_term(m->quorum)};

    cluster.count = quorum_members(m->quorum, cluster.members);
    return cluster;
}

static bool admit_is_listed(const struct membership *m, int32_t node_id)
{
    for (uint32_t i = 0; i < m->options.peers_count; i++) {
        if (m->options.peers[i].node_id == node_id) {
            return true;
        }
    }
    return false;
}

/* Whether another node has not registered as a broker yet. */
static bool admit_is_new(const struct membership *m, int32_t node_id)
{
    return node_id != m->options.node_id &&
           brokers_find(meta_state(m->options.meta)->brokers, node_id) == NULL;
}

/* `cluster leave` knows only brokers, so it cannot remove such a member. */
void membership_admit_prune(struct membership *m)
{
    struct forming_cluster cluster;

    if (!m->has_new_peers || m->is_changing || quorum_leader(m->quorum) == 0) {
        return;
    }
    cluster = admit_cluster(m);
    for (uint32_t i = 0; quorum_is_leader(m->quorum) && i < cluster.count;
         i++) {
        int32_t node = quorum_node_id(cluster.members[i].id);

        if (admit_is_new(m, node) && !admit_is_listed(m, node)) {
            membership_admit_change(m, QUORUM_REMOVE, cluster.members[i].id,
                                    STR_LIT(""));
            m->removal_reason =
                "it has not finished joining, and is not in cluster.peers";
            return;
        }
    }
    m->has_new_peers = false;
}

/* A new node that returns empty is removed, and added again a moment later. */
static bool admit_is_replacing(const struct membership *m)
{
    return m->removed_ms > 0 &&
           env_now_ms(m->env) - m->removed_ms < ADMIT_REPLACING_MS &&
           admit_is_new(m, m->removed_node) &&
           admit_is_listed(m, m->removed_node) &&
           membership_find(m, m->removed_node).id == 0;
}

struct membership_growth membership_growth(const struct membership *m)
{
    struct forming_cluster cluster = admit_cluster(m);
    struct membership_growth growth = {
        .needs_pair = cluster.count > 1 && forming_needs_pair(&cluster)};

    if (!quorum_is_leader(m->quorum)) {
        return (struct membership_growth){0};
    }
    growth.joining = admit_is_replacing(m);
    for (uint32_t i = 0; i < cluster.count; i++) {
        const struct quorum_member *member = &cluster.members[i];
        int32_t node = quorum_node_id(member->id);

        growth.joining += admit_is_new(m, node);
        if (admit_is_new(m, node) && member->silent_ms >= FORMING_SILENT_MS) {
            growth.missing[growth.missing_count++] =
                (struct membership_peer){node, member->address};
        }
    }
    for (uint32_t i = 0; growth.needs_pair && i < m->options.peers_count &&
                         growth.missing_count < ARRAY_COUNT(growth.missing);
         i++) {
        if (membership_find(m, m->options.peers[i].node_id).id == 0) {
            growth.missing[growth.missing_count++] = m->options.peers[i];
        }
    }
    return growth;
}

/* Whether a broker that is not a member should join again. */
static bool admit_is_wanted(const struct membership *m,
                            const struct member_hello *hello)
{
    const struct broker *broker =
        brokers_find(meta_state(m->options.meta)->brokers,
                     quorum_node_id((uint64_t)hello->id));

    return broker != NULL && (!broker->is_leaving || hello->is_outdated) &&
           hello->supported_level >= STATE_SCHEMA_OF_FEATURES;
}

static enum forming_verdict admit_step(struct membership *m,
                                       const struct member_hello *hello)
{
    struct forming_cluster cluster = admit_cluster(m);
    struct forming_admission step;

    if ((uint64_t)hello->leader != quorum_self(m->quorum) ||
        !quorum_is_leader(m->quorum) || !quorum_members_are_agreed(m->quorum)) {
        return FORMING_ASK_AGAIN;
    }
    /* Its link is older than the level; a new link would be refused. */
    if (hello->supported_level < meta_state(m->options.meta)->schema_version) {
        return FORMING_ASK_AGAIN;
    }
    step = forming_admit(&cluster, hello);
    if (step.verdict == FORMING_REMOVED && admit_is_wanted(m, hello)) {
        struct quorum_member twin =
            membership_find(m, quorum_node_id((uint64_t)hello->id));

        return forming_readmit(&twin);
    }
    if (step.id != 0 && !m->is_changing) {
        membership_admit_change(m, step.kind, step.id, hello->address);
        m->removal_reason =
            hello->is_outdated
                ? "its data folder is older than its last run"
                : "a broker with its node.id and without its metadata replaces "
                  "it. If that is a mistake, start it with its former folder";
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

/* Adds the facts by which the asker recognises an old or a diverged folder. */
static void admit_describe_history(const struct membership *m,
                                   const struct member_hello *hello,
                                   struct member_answer *answer)
{
    const struct state *state = meta_state(m->options.meta);
    const struct broker *asker =
        brokers_find(state->brokers, quorum_node_id((uint64_t)hello->id));

    answer->applied = (int64_t)state->index;
    answer->last = (int64_t)quorum_last(m->quorum);
    answer->checked_index = MIN(answer->applied, hello->applied);
    answer->checksum =
        (int64_t)quorum_checksum(m->quorum, (uint64_t)answer->checked_index);
    if (asker != NULL && state->schema_version >= STATE_SCHEMA_OF_FEATURES) {
        answer->asker_epoch = asker->epoch;
        answer->asker_run = asker->incarnation;
    }
}

/* An old folder may get to vote if there is no leader. A diverged peer has
 * changes that this cluster lacks. */
static bool admit_raises_doubt(const struct membership *m,
                               const struct member_hello *hello)
{
    return (hello->is_outdated && quorum_leader(m->quorum) == 0) ||
           (hello->is_diverged && env_now_ms(m->env) >= m->diverged_until_ms);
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
    if (m->options.doubted != NULL && admit_raises_doubt(m, &hello)) {
        m->options.doubted(m->options.quorum.arg);
    }
    if (hello.is_diverged) {
        m->diverged_node = request->from;
        m->diverged_until_ms = env_now_ms(m->env) + ADMIT_DIVERGED_MS;
    }
    admit_describe_history(m, &hello, &answer);
    answer.verdict = (int8_t)admit_step(m, &hello);
    member_answer_encode(mesh_reply_begin(request), 0, &answer);
    mesh_reply(request);
}
