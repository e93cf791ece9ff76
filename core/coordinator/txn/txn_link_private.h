/* txn_link_private.h - the state that the txn_link files share. */
#ifndef TXN_LINK_TXN_LINK_PRIVATE_H
#define TXN_LINK_TXN_LINK_PRIVATE_H

#include "cluster/rpc/mesh.h"
#include "coordinator/txn/txn_link.h"

/* The kinds of calls on a TXN link, and the version of their bodies. */
enum { TXN_LINK_JOIN = 0, TXN_LINK_ENDED = 1 };
enum { TXN_LINK_VERSION = 0 };

struct txn_link {
    struct controller *controller;
    struct env *env;
    struct gate_joiner *joiner;
    struct controller_watch watch;
    struct watch applied; /* the index of the state */
    bool is_stopped;
    void (*make_room)(void *arg);
    void *make_room_arg;

    void (*serve)(void *arg, struct txn_link_join *join);
    void *serve_arg;
    struct map shared;    /* the Joins that more batches may share */
    struct list gathered; /* the Joins that leave at the end of the turn */
    struct list sent;
    struct env_task send;
};

/* A wait for this broker's metadata. Caller's memory, in use until done. */
struct txn_link_wait {
    /* Errors: ERR_REQUEST_TIMED_OUT, ERR_STOPPING. */
    void (*done)(struct txn_link_wait *wait, enum err err);
    struct txn_link *link; /* private from here on */
    struct waiter waiter;
    struct env_timer timer;
};

/* txn_link.c */
/* Ends when the gates have been sent all changes up to the index, perhaps
 * inside this call. */
void txn_link_await_index(struct txn_link *link, struct txn_link_wait *wait,
                          int64_t index);
/* The index of this broker's state. */
int64_t txn_link_index(const struct txn_link *link);
/* The partition in this broker's state; NULL: it does not exist. */
const struct topic_partition *
txn_link_find_partition(const struct txn_link *link,
                        const struct txn_partition *partition);

/* txn_link_join.c */
/* For struct gate_joiner; arg: the link. */
void txn_link_take_join(void *arg, struct gate_join *join);
/* For link->send. */
void txn_link_send_joins(struct env_task *task);
/* Fails the batches that wait for a Join. */
void txn_link_stop_joins(struct txn_link *link);
void txn_link_serve_join(struct txn_link *link, struct mesh_request *request);

/* txn_link_ended.c */
void txn_link_serve_ended(struct txn_link *link, struct mesh_request *request);

#endif
