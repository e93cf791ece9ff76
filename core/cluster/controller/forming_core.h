/* forming_core.h - the rules for founding and joining a cluster. Pure.
 *
 * A node that is not a voter, or has no leader, asks its peers again and again.
 * forming_decide() reads their answers. The leader answers a request to join
 * with forming_admit(), one step for each request. Neither keeps any state, so
 * any node may crash between any two steps. */
#ifndef CLUSTER_FORMING_CORE_H
#define CLUSTER_FORMING_CORE_H

#include "cluster/quorum/quorum.h"
#include "wire/members.h"

enum {
    /* A member that is silent this long gives way to a new disk of its node. */
    FORMING_SILENT_MS = 1500,
};

/* The numbers travel between brokers. */
enum forming_verdict {
    FORMING_ASK_AGAIN,
    FORMING_ID_IN_USE,      /* a running member has the asker's node.id */
    FORMING_ADDRESS_IN_USE, /* a member with another node.id has its address */
    FORMING_NO_ROOM,        /* QUORUM_MEMBERS_MAX */
    FORMING_REMOVED,
    FORMING_REPLACED, /* no member, but the cluster still wants its broker */
    FORMING_UNPAIRED, /* it gets its vote together with a second standby */
};

/* Another node, and its answer to the last call. */
struct forming_peer {
    const char *address;
    int32_t node_id;
    bool is_listed; /* in cluster.peers */
    bool has_answered;
    bool is_diverged; /* it has applied other commands than this node */
    struct member_answer answer;
};

struct forming_view {
    uint64_t id;
    bool has_data;
    bool has_partitions; /* in log/ */
    /* Its folder is old, so it may have forgotten votes and entries. */
    bool is_outdated;
    bool is_excused; /* all voters answer, and none is elected without it */
    int64_t applied; /* the index of its last applied command */
    int64_t last;    /* and of its last entry */
    int64_t peers_digest;
    const struct forming_peer *peers;
    uint32_t peers_count;
};

enum forming_action {
    FORMING_WAIT,
    FORMING_FOUND,   /* with all listed peers as voters */
    FORMING_JOIN,    /* ask the leader */
    FORMING_REFUSED, /* ask again; stop if it lasts */
    FORMING_LEFT,
    FORMING_REJOIN,   /* set the metadata aside, and join as a new voter */
    FORMING_DIVERGED, /* stay out, and change nothing */
};

struct forming_plan {
    enum forming_action action;
    uint64_t leader; /* to ask; 0: none */
    struct why why;  /* for people; not for FORMING_FOUND */
};

/* Adds a node id to the digest of a list, in any order. Start with 0. */
int64_t forming_digest(int64_t digest, int32_t node_id);

struct forming_plan forming_decide(const struct forming_view *view);

/* Whether a node that has not had a leader since its start takes the quorum's
 * frames from this peer. The peer must have answered first, so that an old
 * folder is recognised before it votes. */
bool forming_trusts(const struct forming_view *view, int32_t node_id);

/* The leader's answer, and the change that it tries. */
struct forming_admission {
    enum forming_verdict verdict;
    uint64_t id; /* the member to change; 0: none */
    enum quorum_change_kind kind;
};

/* The cluster, as its leader sees it. */
struct forming_cluster {
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    uint32_t count;
    uint32_t peers_count; /* in the leader's cluster.peers */
    int32_t term;
};

/* Whether one voter is to become three or more. It skips two voters, because
 * the loss of the new one would stop the cluster. */
bool forming_needs_pair(const struct forming_cluster *cluster);

/* The members must be agreed. */
struct forming_admission forming_admit(const struct forming_cluster *cluster,
                                       const struct member_hello *hello);

/* Turns FORMING_REMOVED into the verdict for a broker that has not left, whose
 * disk was replaced or outdated. member: has its node.id; the id is 0 if none
 * has. */
enum forming_verdict forming_readmit(const struct quorum_member *member);

#endif
