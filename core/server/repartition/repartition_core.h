/* repartition_core.h - the decisions in a change of a topic with keep_order.
 *
 * Two parties act, and meet only in the metadata (barrier_core.h):
 *
 * - The controller surveys the brokers, and moves the barrier through its
 *   phases: repartition_decide(). It keeps nothing that its successor needs.
 * - The broker that runs the apply begins the change, proposes the new
 *   partitioning in the phase SWITCH, and awaits the end: repartition_follow().
 *   It never cancels. The controller does that when no broker is applying.
 *
 * Pure. */
#ifndef REPARTITION_CORE_H
#define REPARTITION_CORE_H

#include "metadata/model/barrier_core.h"

enum {
    REPARTITION_PAUSE_MS = 3000, /* the longest pause */
    REPARTITION_TRIES = 3,
    REPARTITION_REST_MS = 1000, /* between two pauses */
    /* A survey ends after this time, without the brokers that were silent. */
    REPARTITION_SURVEY_MS = 500,
    /* A barrier stays this much longer while surveys lack a partition, because
     * only a full survey names all late readers. */
    REPARTITION_GRACE_MS = 2000,
};

/* The answers of all live brokers to one question. A broker answers only if it
 * has applied the phase that the controller asks about. */
struct repartition_survey {
    int64_t index;       /* of that phase */
    bool has_brokers;    /* all have answered */
    bool has_partitions; /* each one's leader has, so `ends` are known */
    bool is_applying;    /* some broker's apply waits for the change */
    /* No lane has a recent batch of which parts are missing, and that only its
     * producer's retry can complete. */
    bool is_whole;
    bool is_idle; /* nor does a lane work on a batch */
    /* The high watermarks. They may be older than is_idle, because a lane sends
     * to the partitions of other brokers. */
    struct barrier_ends ends;
    /* The readers that have not reached the first ends, in the rehearsal; or
     * the barrier's ends, in the drain. */
    struct barrier_groups awaited;
    /* The readers that have lag and do not run; only before the switch. */
    struct barrier_groups stopped;
    struct str problem; /* why one of the flags is false; null: none is */
};

/* The controller's memory of a change. Zero at the start of its term. */
struct repartition {
    int64_t change;
    int64_t index; /* of the phase */
    int64_t begun_ms;
    int64_t phase_ms;
    int64_t paused_ms;
    int64_t noted_ms;   /* when it last stored whom it waits for */
    bool has_rehearsed; /* so the pause is its own */
    bool has_first_ends;
    int32_t idle_surveys; /* in a row */
};

struct repartition_facts {
    const struct order_barrier *barrier; /* not over */
    int64_t epochs;                      /* topic_sum_epochs() */
    int64_t now_ms;                      /* monotonic */
    /* The survey that has just ended; NULL if none has. */
    const struct repartition_survey *survey;
    bool is_given_up; /* the topic has no keep_order any more */
};

enum repartition_cause {
    REPARTITION_ON_COURSE,
    REPARTITION_ABANDONED,      /* no broker is applying */
    REPARTITION_READER_STOPPED, /* see survey->stopped */
    REPARTITION_NOT_READY,      /* the time is over; the survey says why */
    REPARTITION_GIVEN_UP,       /* during the drain */
    REPARTITION_NEW_LEADER,
    REPARTITION_NEW_CONTROLLER,
    REPARTITION_NO_SWITCH, /* the apply has not used the pause */
};

/* Either a command, or a survey after a delay. Decide again when it has ended,
 * and when the barrier changes during the delay. */
struct repartition_decision {
    bool notes_first_ends; /* keep survey->ends for later questions */
    bool proposes;
    /* The same phase stores the survey's `awaited` and `problem`. SWITCH stores
     * its `ends`, and the first ends. */
    enum barrier_phase phase;
    enum repartition_cause cause;
    int64_t delay_ms;
};

struct repartition_decision
repartition_decide(struct repartition *memory,
                   const struct repartition_facts *facts);

/* The memory of the broker that runs the apply. */
struct repartition_applier {
    int64_t change;      /* the index of its first command */
    int64_t tried_index; /* the last phase SWITCH that it has used */
    bool has_changed;    /* its step has succeeded */
    bool has_failed;     /* for good, or with an unknown outcome */
};

enum repartition_move {
    REPARTITION_WAIT,
    REPARTITION_SWITCH,    /* run the step again, then set the flags above */
    REPARTITION_SUCCEEDED, /* the change is made, and all readers kept order */
    REPARTITION_FAILED, /* for the step's own error, or as the barrier says */
    REPARTITION_OVERTAKEN, /* by a deletion or another change */
};

/* Whether surveys should hear that this broker is applying. */
static inline bool repartition_is_applying(const struct repartition_applier *a)
{
    return !a->has_failed && !a->has_changed;
}

/* The next move, while no command of the applier is under way. barrier: the
 * topic's; NULL if the topic is gone. */
enum repartition_move repartition_follow(struct repartition_applier *applier,
                                         const struct order_barrier *barrier);

#endif
