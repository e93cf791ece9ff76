/* membership_private.h - what the files behind membership.h share.
 *
 * membership.c        open, close, and the quorum's frames on the mesh
 * membership_ask.c    this node asks its peers, then founds or joins
 * membership_admit.c  it answers them; as the leader it changes the members */
#ifndef CLUSTER_MEMBERSHIP_PRIVATE_H
#define CLUSTER_MEMBERSHIP_PRIVATE_H

#include "cluster/controller/forming_core.h"
#include "cluster/controller/membership.h"
#include "cluster/rpc/mesh.h"

struct membership {
    struct env *env;
    struct membership_options options; /* peers: in the arena */
    struct arena arena;
    const char *address; /* this node's; NULL: it has no peers */
    int64_t peers_digest;
    struct quorum *quorum;
    struct image_transfers *transfers;
    int32_t known[QUORUM_MEMBERS_MAX]; /* node ids given to mesh_set_peer() */
    uint32_t known_count;
    bool is_voter;
    bool is_wary;        /* it takes frames only by forming_trusts() */
    bool is_over;        /* it closes, has left or was refused */
    uint64_t reached_by; /* the sender of the last frame for another disk */
    void (*closed)(void *arg);
    void *closed_arg;

    /* membership_ask.c */
    struct env_timer timer;
    bool is_asking;
    struct list contacts;
    uint32_t contacts_count;
    int32_t refusals;  /* rounds in a row */
    struct why reason; /* of the present wait, and since when */
    int64_t reason_ms;
    struct why told; /* why this node waits */
    int64_t told_ms;
    bool is_outdated; /* see struct forming_view */
    bool is_excused;
    int64_t incomplete_ms; /* when a voter last did not answer */

    /* membership_admit.c */
    struct quorum_change change;
    int32_t removed_node;       /* the last one, ... */
    int64_t removed_ms;         /* ... and when; 0: there is none */
    const char *removal_reason; /* of that change; NULL: the broker leaves */
    char change_address[MESH_ADDRESS_BYTES];
    bool is_changing;
    bool has_new_peers; /* membership_admit_prune() is due */
    int32_t diverged_node;
    int64_t diverged_until_ms;
};

/* The member with a node id; its id is 0 if there is none. */
struct quorum_member membership_find(const struct membership *membership,
                                     int32_t node_id);

/* Starts to ask the peers, if there is a reason; stops automatically. */
void membership_ask_start(struct membership *membership);
/* forming_trusts() with the newest answers. */
bool membership_ask_trusts(struct membership *membership, int32_t node_id);
/* Cancels the calls and forgets all answers. */
void membership_ask_stop(struct membership *membership);

/* The handler of MESH_MEMBERS. */
void membership_admit_request(void *arg, struct mesh_request *request);
/* Once after a start or a reload: the leader removes the members that are
 * neither brokers nor in cluster.peers. Call it after each change. */
void membership_admit_prune(struct membership *membership);
/* Proposes a change, unless one is under way. Nobody hears of a failure: the
 * callers repeat themselves until they see the result. */
void membership_admit_change(struct membership *membership,
                             enum quorum_change_kind kind, uint64_t id,
                             struct str address);

#endif
