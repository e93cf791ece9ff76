/* forming_core.c - see forming_core.h. */
#include "cluster/controller/forming_core.h"

#include <stdio.h>

#define FORMING_RECOVER                                                        \
    "If too many disks are lost, see `tidemark help cluster recover`"

int64_t forming_digest(int64_t digest, int32_t node_id)
{
    uint64_t mixed = quorum_id(node_id) * 0x9e3779b97f4a7c15U;

    mixed = (mixed ^ mixed >> 32) * 0xff51afd7ed558ccdU;
    return (int64_t)((uint64_t)digest + (mixed ^ mixed >> 32));
}

/* For each fact, a peer that it is true of; NULL: none. */
struct forming_survey {
    const struct forming_peer *leader; /* of the highest term */
    const struct forming_peer *with_data;
    const struct forming_peer *without_data;
    const struct forming_peer *in_cluster;
    const struct forming_peer *in_other_cluster;
    const struct forming_peer *with_other_list;
    const struct forming_peer *led_by_twin; /* by another disk of this node */
    const struct forming_peer *diverged;    /* and has a leader */
    const struct forming_peer *founder;     /* NULL: this node */
    char silent[160];                       /* all that do not answer */
};

static void forming_note_silent(struct forming_survey *s,
                                const struct forming_peer *peer)
{
    size_t at = strlen(s->silent);

    (void)snprintf(s->silent + at, sizeof(s->silent) - at, "%snode %d at %s",
                   at > 0 ? ", " : "", peer->node_id, peer->address);
}

static void forming_note_answer(struct forming_survey *s,
                                const struct forming_view *view,
                                const struct forming_peer *peer)
{
    const struct member_answer *a = &peer->answer;
    uint64_t leader = (uint64_t)a->leader;
    int32_t self = quorum_node_id(view->id);

    if (peer->is_diverged) {
        s->diverged = leader != 0 ? peer : s->diverged;
        return;
    }
    if (a->leader == a->id &&
        (s->leader == NULL || a->term > s->leader->answer.term)) {
        s->leader = peer;
    }
    if (leader != view->id && quorum_node_id(leader) == self) {
        s->led_by_twin = peer;
    }
    if (a->has_data) {
        s->with_data = peer;
    } else {
        s->without_data = peer;
    }
    if (a->cluster_id.len > 0 && s->in_cluster == NULL) {
        s->in_cluster = peer;
    } else if (a->cluster_id.len > 0 &&
               !str_eq(a->cluster_id, s->in_cluster->answer.cluster_id)) {
        s->in_other_cluster = peer;
    }
    if (a->peers != view->peers_digest) {
        s->with_other_list = peer;
    }
    if (peer->node_id < (s->founder != NULL ? s->founder->node_id : self)) {
        s->founder = peer;
    }
}

static enum forming_action forming_follow(const struct forming_view *view,
                                          const struct forming_peer *peer,
                                          int verdict, struct why *why)
{
    int32_t self = quorum_node_id(view->id);

    switch (verdict) {
    case FORMING_REMOVED:
        why_set(why, ERR_INVALID,
                "node %d has left the cluster. To join again, give it another, "
                "empty data folder; keep this one if it may have the only copy "
                "of any records",
                self);
        return FORMING_LEFT;
    case FORMING_REPLACED:
        why_set(why, ERR_INVALID,
                "the metadata of node %d is outdated, because its data folder "
                "is old or was replaced for a while: it keeps its records, and "
                "joins as a new voter",
                self);
        return FORMING_REJOIN;
    case FORMING_ID_IN_USE:
        why_set(why, ERR_IN_USE,
                "another running broker of this cluster has node.id=%d: %s",
                self,
                view->has_data || view->has_partitions
                    ? "if this data folder is the right one, stop that broker, "
                      "and start this one again"
                    : "give this broker its own node.id");
        return FORMING_REFUSED;
    case FORMING_ADDRESS_IN_USE:
        why_set(why, ERR_IN_USE,
                "another member of the cluster has the address of node %d: "
                "change it in cluster.peers, or remove that member with "
                "\"tidemark cluster leave\"",
                self);
        return FORMING_REFUSED;
    case FORMING_NO_ROOM:
        why_set(why, ERR_LIMIT,
                "the cluster has %d brokers, which is the limit",
                QUORUM_MEMBERS_MAX);
        return FORMING_REFUSED;
    case FORMING_UNPAIRED:
        why_set(why, ERR_BUSY,
                "waiting for a second new broker, so that the loss of one "
                "cannot stop the cluster: start the other brokers of "
                "cluster.peers. For a cluster of two, list only two at node "
                "%d, and reload it",
                peer->node_id);
        return FORMING_JOIN;
    default:
        why_set(why, ERR_BUSY,
                "catching up with the controller, node %d; it must be able to "
                "reach this node at its address in cluster.peers",
                peer->node_id);
        return FORMING_JOIN;
    }
}

/* Nobody leads. */
static enum forming_action forming_wait(const struct forming_view *view,
                                        const struct forming_survey *s,
                                        struct why *why)
{
    bool has_data = view->has_data || s->with_data != NULL;

    if (view->is_outdated && !view->is_excused) {
        why_set(why, ERR_BUSY,
                "waiting for %s: the data folder of this broker is older than "
                "its last run, so it votes only when all other voters run. If "
                "they are lost, see `tidemark help cluster recover`",
                s->silent[0] != '\0' ? s->silent : "a controller");
    } else if (s->silent[0] != '\0') {
        why_set(why, ERR_BUSY, "waiting for %s: %s", s->silent,
                has_data ? "the cluster needs a majority of its "
                           "brokers. " FORMING_RECOVER
                         : "a new cluster forms only when every peer answers");
    } else if (view->has_data && s->without_data == NULL) {
        why_set(why, ERR_BUSY,
                "waiting for a controller: all peers answer, but no election "
                "has finished; check the load of the disks and the network");
    } else if (has_data) {
        why_set(why, ERR_BUSY,
                "waiting for a controller: node %d has the cluster's data, and "
                "needs the votes of a majority. Brokers that lost their data "
                "folder cannot vote. " FORMING_RECOVER,
                view->has_data ? quorum_node_id(view->id)
                               : s->with_data->node_id);
    } else if (s->with_other_list != NULL) {
        why_set(why, ERR_INVALID,
                "waiting for node %d, which has other nodes in cluster.peers: "
                "a new cluster needs the same list on every node",
                s->with_other_list->node_id);
    } else if (view->has_partitions) {
        why_set(why, ERR_INVALID,
                "waiting, because this broker has partitions, but no broker "
                "has their metadata: see `tidemark help cluster recover`");
    } else if (s->founder != NULL) {
        why_set(why, ERR_BUSY, "waiting for node %d to form the cluster",
                s->founder->node_id);
    } else {
        return FORMING_FOUND;
    }
    return FORMING_WAIT;
}

static struct forming_survey forming_survey(const struct forming_view *view)
{
    struct forming_survey s = {0};

    for (uint32_t i = 0; i < view->peers_count; i++) {
        if (view->peers[i].has_answered) {
            forming_note_answer(&s, view, &view->peers[i]);
        } else {
            forming_note_silent(&s, &view->peers[i]);
        }
    }
    return s;
}

struct forming_plan forming_decide(const struct forming_view *view)
{
    struct forming_plan plan = {.action = FORMING_WAIT};
    struct forming_survey s = forming_survey(view);

    if (s.in_other_cluster != NULL) {
        why_set(&plan.why, ERR_INVALID,
                "waiting, because nodes %d and %d belong to different "
                "clusters: list only one cluster in cluster.peers",
                s.in_cluster->node_id, s.in_other_cluster->node_id);
    } else if (s.diverged != NULL) {
        plan.action = FORMING_DIVERGED;
        why_set(&plan.why, ERR_INVALID,
                "this broker has changes that node %d and its controller lack, "
                "because they went on from an old data folder. It stays out, "
                "and keeps all its data. To go on with that data, stop all "
                "brokers and run `tidemark cluster recover` here; see \"A "
                "restored snapshot\" in the page Problems",
                s.diverged->node_id);
    } else if (s.leader != NULL) {
        plan.leader = (uint64_t)s.leader->answer.id;
        plan.action =
            forming_follow(view, s.leader, s.leader->answer.verdict, &plan.why);
    } else if (s.led_by_twin != NULL) {
        plan.action =
            forming_follow(view, s.led_by_twin, FORMING_ID_IN_USE, &plan.why);
    } else {
        plan.action = forming_wait(view, &s, &plan.why);
    }
    return plan;
}

/* The highest index that any node of this node's history has applied. */
static int64_t forming_newest(const struct forming_view *view)
{
    int64_t newest = view->applied;

    for (uint32_t i = 0; i < view->peers_count; i++) {
        if (view->peers[i].has_answered && !view->peers[i].is_diverged) {
            newest = MAX(newest, view->peers[i].answer.applied);
        }
    }
    return newest;
}

bool forming_trusts(const struct forming_view *view, int32_t node_id)
{
    int64_t newest = forming_newest(view);

    if ((view->is_outdated && !view->is_excused) ||
        forming_survey(view).diverged != NULL) {
        return false;
    }
    for (uint32_t i = 0; i < view->peers_count; i++) {
        const struct forming_peer *peer = &view->peers[i];
        const struct member_answer *a = &peer->answer;

        /* Two nodes that both lack applied entries must not elect each other.
         * They are a majority only if a folder was rolled back. */
        if (peer->node_id == node_id) {
            return peer->has_answered && !peer->is_diverged &&
                   (a->leader == a->id || a->last < 0 || a->last >= newest ||
                    view->last >= newest);
        }
    }
    return true; /* it joined while this node was down */
}

static struct forming_admission forming_say(enum forming_verdict verdict)
{
    return (struct forming_admission){.verdict = verdict};
}

static struct forming_admission forming_try(enum quorum_change_kind kind,
                                            uint64_t id)
{
    return (struct forming_admission){.id = id, .kind = kind};
}

bool forming_needs_pair(const struct forming_cluster *cluster)
{
    uint32_t voters = 0;

    for (uint32_t i = 0; i < cluster->count; i++) {
        voters += cluster->members[i].votes;
    }
    return voters == 1 && cluster->peers_count >= 3;
}

/* After `cluster recover`, a broker with partitions may have the only copy of
 * some records, so it does not wait for a second broker. */
static struct forming_admission
forming_promote(const struct forming_cluster *cluster,
                const struct quorum_member *member,
                const struct member_hello *hello)
{
    if (member->votes || hello->has_partitions ||
        !forming_needs_pair(cluster)) {
        return forming_try(QUORUM_PROMOTE, member->votes ? 0 : member->id);
    }
    return (struct forming_admission){
        .verdict = member->stored > 0 ? FORMING_UNPAIRED : FORMING_ASK_AGAIN,
        .id = member->id,
        .kind = QUORUM_PROMOTE_PAIR};
}

/* member: has the asker's node.id. */
static struct forming_admission
forming_admit_known(const struct forming_cluster *cluster,
                    const struct quorum_member *member,
                    const struct member_hello *hello)
{
    bool is_same_disk = member->id == (uint64_t)hello->id;

    if (is_same_disk && str_eq(str_of(member->address), hello->address)) {
        if (hello->is_outdated) {
            return forming_try(QUORUM_REMOVE, member->id);
        }
        return forming_promote(cluster, member, hello);
    }
    /* The member's answers may come from another process than the asker. */
    if (!(is_same_disk && hello->is_following) &&
        member->silent_ms < FORMING_SILENT_MS) {
        return forming_say(member->stored > 0 ? FORMING_ID_IN_USE
                                              : FORMING_ASK_AGAIN);
    }
    /* A new disk that the leader cannot reach could not take the place. */
    if (!is_same_disk && hello->is_unreached) {
        return forming_say(FORMING_ASK_AGAIN);
    }
    return forming_try(is_same_disk ? QUORUM_ADD : QUORUM_REMOVE, member->id);
}

struct forming_admission forming_admit(const struct forming_cluster *cluster,
                                       const struct member_hello *hello)
{
    const struct quorum_member *members = cluster->members;
    const struct quorum_member *known = NULL;
    uint64_t id = (uint64_t)hello->id;
    bool is_address_taken = false;

    for (uint32_t i = 0; i < cluster->count; i++) {
        if (quorum_node_id(members[i].id) == quorum_node_id(id)) {
            known = &members[i];
        } else if (str_eq(str_of(members[i].address), hello->address)) {
            is_address_taken = true;
        }
    }
    /* Only members get entries. But a deposed leader does not know the members
     * that were added in a later term. */
    if (hello->has_data && (known == NULL || known->id != id)) {
        return forming_say(hello->term <= cluster->term ? FORMING_REMOVED
                                                        : FORMING_ASK_AGAIN);
    }
    if (is_address_taken) {
        return forming_say(hello->is_following ? FORMING_ASK_AGAIN
                                               : FORMING_ADDRESS_IN_USE);
    }
    if (known != NULL) {
        return forming_admit_known(cluster, known, hello);
    }
    return cluster->count < QUORUM_MEMBERS_MAX ? forming_try(QUORUM_ADD, id)
                                               : forming_say(FORMING_NO_ROOM);
}

enum forming_verdict forming_readmit(const struct quorum_member *member)
{
    if (member->id == 0 || member->silent_ms >= FORMING_SILENT_MS) {
        return FORMING_REPLACED;
    }
    return member->stored > 0 ? FORMING_ID_IN_USE : FORMING_ASK_AGAIN;
}
