/* registry_settle.h - learns that every unfenced broker has applied a revision
 * of the registry. Control loop. */
#ifndef PLUGIN_REGISTRY_SETTLE_H
#define PLUGIN_REGISTRY_SETTLE_H

#include "cluster/controller/controller.h"

/* Caller's memory. Set the first two fields, and zero the rest. */
struct registry_settle {
    struct controller *controller;
    /* A round has ended, perhaps inside registry_settle_start(). */
    void (*done)(struct registry_settle *settle);
    int64_t revision; /* out: all unfenced brokers have it */
    int32_t silent;   /* out: a broker that failed the last round; -1: none */

    int64_t asked; /* private from here on */
    int32_t pending;
};

/* Asks the brokers for this broker's revision, unless a round is under way. A
 * round takes at most a second. */
void registry_settle_start(struct registry_settle *settle);

#endif
