/* activity.h - wakes the samplers that sleep while the broker is idle.
 *
 * Only a command of the metadata, or traffic, can change their numbers. Traffic
 * is an append, a fetch, or a deletion of old records. Control loop. */
#ifndef METRICS_ACTIVITY_H
#define METRICS_ACTIVITY_H

#include "base/list.h"

struct activity;
struct controller;
struct replicas;

/* Caller's memory. Call list_init() on the node first; list_remove() ends the
 * wait. */
struct activity_waiter {
    void (*notify)(struct activity_waiter *waiter);
    bool ignores_traffic; /* it waits only for a command */
    struct list node;
};

/* Both arguments are borrowed. */
struct activity *activity_open(struct controller *controller,
                               struct replicas *replicas);
/* No waiter may be left. done: perhaps at once. */
void activity_close(struct activity *activity, void (*done)(void *arg),
                    void *arg);

/* Notifies the waiter once, at the next activity. It may be waiting already.
 * Traffic at this very moment can be missed, so a sampler looks once more
 * before it sleeps. */
void activity_await(struct activity *activity, struct activity_waiter *waiter);

#endif
