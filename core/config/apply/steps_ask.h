/* steps_ask.h - sends a request of admin.sock to another broker.
 *
 * A broker that has just died, or is still starting, counts as live and does
 * not answer. So the request is repeated until the broker answers or is fenced.
 * Control loop. */
#ifndef PLAN_STEPS_ASK_H
#define PLAN_STEPS_ASK_H

#include "base/jsontree.h"
#include "cluster/controller/controller.h"
#include "cluster/rpc/mesh.h"

/* For a broker that neither answers nor is fenced. */
enum { STEPS_ASK_PATIENCE_MS = 20000 };

enum steps_ask_outcome {
    STEPS_ASK_DONE,
    STEPS_ASK_REFUSED, /* why has the broker's reason */
    STEPS_ASK_TOO_OLD, /* its version does not have the verb */
    STEPS_ASK_DOWN,    /* the broker is not live */
    STEPS_ASK_SILENT,  /* it is live, but did not answer; why says so */
};

/* Caller's memory, in use until done. It can then be started again. */
struct steps_ask {
    struct controller *controller;
    int32_t to;
    struct str request; /* a JSON object; borrowed. It may arrive twice. */
    /* Gets each row, valid until it returns. May be NULL. */
    void (*row)(struct steps_ask *ask, const struct jsontree *row);
    void (*done)(struct steps_ask *ask); /* later */
    /* Out. */
    enum steps_ask_outcome outcome;
    struct why why;

    struct mesh_call call; /* private from here on */
    struct env_timer retry;
    int64_t begun_ms;
};

void steps_ask_start(struct steps_ask *ask);

#endif
