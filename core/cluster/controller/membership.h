/* membership.h - this node's place in the quorum.
 *
 * Opens the quorum, carries its frames and images over the mesh, and makes this
 * node a voter:
 *
 *   no peers      the node is the only voter. No timer runs.
 *   data          it continues with the members that its log names, once they
 *                 confirm that its folder is not an old copy.
 *   empty folder  it asks all peers. If one has data, it joins that cluster: as
 *                 a standby first, then as a voter. If EVERY peer is empty, the
 *                 lowest node.id founds the cluster. Otherwise it waits, and
 *                 logs which peers it waits for.
 *
 * A lone voter that lists three or more peers gives votes only to two new nodes
 * at once.
 *
 * Threads: the control loop's. */
#ifndef CLUSTER_MEMBERSHIP_H
#define CLUSTER_MEMBERSHIP_H

#include "cluster/controller/disk_record_core.h"
#include "metadata/db/meta.h"
#include "cluster/quorum/quorum.h"

struct membership;
struct mesh;

/* An entry of cluster.peers. */
struct membership_peer {
    int32_t node_id;
    const char *address; /* HOST:PORT */
};

struct membership_options {
    int32_t node_id;
    const char *data_folder;       /* for images in transit; copied */
    struct mesh *mesh;             /* borrowed until the close is done */
    struct meta *meta;             /* the same */
    const struct disk_facts *disk; /* the same; read from the next turn on */
    /* With this node; copied. None: a single node. */
    const struct membership_peer *peers;
    uint32_t peers_count;
    /* Without id, voters and the network's callbacks. quorum.failed also hears
     * that the cluster refuses this node; quorum.arg is the arg of all. */
    struct quorum_options quorum;
    /* An image has replaced the whole state of meta. */
    void (*installed)(void *arg);
    /* A peer's folder suggests that the cluster goes on from old metadata.
     * NULL: not told. */
    void (*doubted)(void *arg);
    /* membership_is_voter() has become true. NULL: not told. */
    void (*joined)(void *arg);
    /* The cluster has removed this node, now or before this start. The node
     * should stop; why says so, and how to join again. */
    void (*left)(void *arg, const struct why *why);
    /* The cluster has removed this node's vote, but wants its broker. The node
     * should start again without its metadata. */
    void (*replaced)(void *arg, const struct why *why);
};

/* Blocks. Errors: those of quorum_open(); ERR_INVALID (the folder belongs to a
 * cluster, but there are no peers). */
MUST_USE enum err membership_open(struct env *env,
                                  const struct membership_options *options,
                                  struct membership **out, struct why *why);
/* Closes the quorum too. */
void membership_close(struct membership *membership, void (*done)(void *arg),
                      void *arg);

/* Valid from open to close. It has no leader while the node waits for peers. */
struct quorum *membership_quorum(const struct membership *membership);
/* Whether this node has become a voter. A broker should not register before. */
bool membership_is_voter(const struct membership *membership);
/* Whether a member's node answers with another data folder, which has no vote.
 * Known only while this node has no leader. */
bool membership_has_lost_disk(const struct membership *membership,
                              int32_t node_id);
/* This node has lost entries that it had acknowledged. It stops voting, and
 * asks the leader to replace it. */
void membership_abstain(struct membership *membership);
/* A node that stays out because it has applied other commands; -1: none. */
int32_t membership_diverged_peer(const struct membership *membership);
/* Takes a new cluster.peers; the mesh is configured already. It removes an
 * unlisted member only if that member has never registered as a broker. */
void membership_set_peers(struct membership *membership,
                          const struct membership_peer *peers, uint32_t count);

/* The nodes that are to become brokers. Zero, except on the leader. */
struct membership_growth {
    int32_t joining; /* members that have not registered yet */
    bool needs_pair; /* a standby gets its vote only together with another */
    /* The silent ones among those members, and with needs_pair the peers that
     * are not members. Addresses are borrowed until the caller returns. */
    struct membership_peer missing[QUORUM_MEMBERS_MAX];
    uint32_t missing_count;
};

struct membership_growth membership_growth(const struct membership *membership);

/* On the leader: works towards removing a node from the quorum, and returns
 * true once the node is not a member. Call it again until then. A leader that
 * is asked to remove itself hands over, and its successor must be asked. */
bool membership_remove(struct membership *membership, int32_t node_id);

#endif
