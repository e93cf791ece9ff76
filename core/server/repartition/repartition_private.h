/* repartition_private.h - what the files of this folder share. */
#ifndef REPARTITION_PRIVATE_H
#define REPARTITION_PRIVATE_H

#include "cluster/rpc/mesh.h"
#include "server/repartition/repartition.h"
#include "server/repartition/repartition_core.h"
#include "wire/control.h"

#define REPARTITION_STOPPED    "a reader has lag and is not running"
#define REPARTITION_TURNED_OFF "keep_order was turned off"

struct repartitions {
    struct repartitions_options options;
    struct env *env;
    struct controller_watch watch;
    int32_t term;       /* in which this node is the controller; 0: none */
    struct map changes; /* that it leads in this term, by topic id */
    struct list steps;  /* that wait on this broker */
    uint32_t pending;   /* commands, surveys and inspections */
    bool is_stopped;
    void (*closed)(void *arg);
    void *closed_arg;
};

/* NULL: it was deleted. */
static inline const struct topic *
repartitions_find_topic(const struct repartitions *all, struct uuid id)
{
    return topics_find_id(&controller_state(all->options.controller)->topics,
                          id);
}

/* repartition.c */
/* One of `pending` has ended. The last one may free `all`. */
void repartitions_release(struct repartitions *all);

/* repartition_lead.c: the controller's side */
/* Begins to lead the topic's change, or looks at its new phase. */
void repartition_lead(struct repartitions *all, const struct topic *topic);
/* Forgets all changes, at the end of the term. */
void repartition_lead_nothing(struct repartitions *all);

/* repartition_step.c: the side of the apply */
/* Lets the waiting steps look at their barriers in this turn. */
void repartition_wake_steps(struct repartitions *all);
bool repartition_has_step(const struct repartitions *all, struct uuid topic_id);

/* repartition_survey.c: asks all live brokers. Caller's memory; reset the arena
 * when the result is not needed any more. */
struct repartition_inquiry {
    struct repartitions *all;
    struct barrier_question question;
    void (*done)(struct repartition_inquiry *inquiry); /* perhaps at once */
    struct repartition_survey result;
    struct arena arena;

    struct topic *topic; /* private from here on */
    int8_t *lanes;       /* enum route_quiet; -1: no leader has answered */
    int64_t *ends;
    struct map readers; /* by group id; a stopped one has another value */
    int32_t silent_id;  /* of a broker; -1: all have answered */
    uint32_t open_count;
};

void repartition_survey(struct repartition_inquiry *inquiry,
                        const struct topic *topic);

/* repartition_inspect.c: this broker's answer. Caller's memory. */
struct repartition_inspection {
    struct repartitions *all;
    const struct barrier_question *question;
    struct arena *arena;
    void (*done)(
        struct repartition_inspection *inspection); /* perhaps at once */
    bool is_refused; /* out: this broker is in another phase */
    struct barrier_answer answer;

    struct topic *topic; /* private from here on */
    uint32_t open_count;
};

void repartition_inspect(struct repartition_inspection *inspection);
/* For mesh_handler.request; arg: struct repartitions. */
void repartition_answer(void *arg, struct mesh_request *request);

#endif
