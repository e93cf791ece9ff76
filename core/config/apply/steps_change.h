/* steps_change.h - does one step: asks the controller for its change. Control
 * loop. */
#ifndef PLAN_STEPS_CHANGE_H
#define PLAN_STEPS_CHANGE_H

#include "config/apply/step.h"

struct net;
struct plugin_manager;

/* Called once, perhaps from within steps_change(). error: valid during the
 * call; null if the step succeeded. */
typedef void (*steps_change_cb)(void *arg, struct step *step, enum err err,
                                struct str error);

struct steps_options {
    struct controller *controller;
    struct plugin_manager *plugins;
    struct net *net; /* of clients */
    struct topic_create_defaults topic_defaults;
    /* Like steps_change(), for a step that has got ERR_KEEPS_ORDER from it.
     * NULL: such a step fails. */
    void (*change_in_order)(const struct steps_options *options,
                            struct step *step, steps_change_cb done, void *arg);
    void *change_in_order_arg;
};

/* options, step: borrowed until done. */
void steps_change(const struct steps_options *options, struct step *step,
                  steps_change_cb done, void *arg);

#endif
