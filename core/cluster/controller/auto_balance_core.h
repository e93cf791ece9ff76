/* auto_balance_core.h - finds the moves and elections that are due.
 *
 * The commands lie in the arena and borrow nothing from the state.
 * Pure; belongs to the control loop. */
#ifndef CLUSTER_AUTO_BALANCE_CORE_H
#define CLUSTER_AUTO_BALANCE_CORE_H

#include "metadata/state/state_core.h"

enum {
    AUTO_BALANCE_MOVES_MAX = 1000,     /* partitions that copy at one time */
    AUTO_BALANCE_ELECTIONS_MAX = 5000, /* in one command */
};

/* Plans moves that replace replicas on leaving brokers, and that give topics
 * their replication factor: three if they set none, but at most the number of
 * staying brokers. New replicas go to the racks that lack the partition, and
 * there to the emptiest live brokers. One replica becomes three in one move.
 * joining: the nodes that are about to register. False if there is nothing to
 * start now. */
bool auto_balance_plan_moves(const struct state *state, int32_t joining,
                             struct arena *arena, struct command *out);

typedef void auto_balance_each(void *arg, const struct topic *topic,
                               int32_t index, const int32_t *replicas,
                               int32_t count);

/* Gives the replicas that each partition would have after all such moves, if
 * the cluster had these brokers. */
void auto_balance_foresee(const struct state *state,
                          const struct brokers *brokers, struct arena *arena,
                          auto_balance_each *each, void *arg);

/* Plans elections for preferred replicas that are in sync and do not lead.
 * False if there are none. */
bool auto_balance_plan_elections(const struct state *state, struct arena *arena,
                                 struct command *out);

/* A leaving broker that holds no replica any more, preferably a fenced one: its
 * vote is not missed. NULL: there is none. */
const struct broker *auto_balance_find_drained(const struct state *state);

#endif
