/* repartition.h - changes the partitioning of topics with keep_order, so that
 * readers get each key's records in order. README.md explains how.
 *
 * Every broker has this object. Control loop. */
#ifndef REPARTITION_REPARTITION_H
#define REPARTITION_REPARTITION_H

#include "config/apply/steps_change.h"

struct repartitions;
struct route;

struct repartitions_options {
    struct loops *loops;
    struct controller *controller;
    struct replicas *replicas;
    struct route *route;
};

struct repartitions *
repartitions_open(const struct repartitions_options *options);
/* Fails the steps that wait, and leaves their barriers to the controller or its
 * successor. Twice is once. */
void repartitions_stop(struct repartitions *all);
/* After the stop: waits for the commands and surveys under way. */
void repartitions_close(struct repartitions *all, void (*done)(void *arg),
                        void *arg);

/* What the user of an apply has asked for. Caller's memory. */
struct repartition_user {
    struct repartitions *all;
    int32_t wait_ms;
    struct barrier_groups ignored;
    /* Called some times a second for each step that waits. False: the user is
     * gone, so the step should end. */
    bool (*progress)(struct repartition_user *user, const struct topic *topic);
};

/* For steps_options.change_in_order, whose argument is the user. */
void repartition_step(const struct steps_options *options, struct step *step,
                      steps_change_cb done, void *arg);

#endif
