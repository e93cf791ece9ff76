/* survey.h - finds the partitions of a seating, with leader, lag and rate.
 *
 * Only a partition's leader knows its end and its rate, so other brokers get
 * one call each. Without a timely reply, these numbers stay unknown.
 * A queue's next offset counts as committed. Control loop. */
#ifndef COORD_SURVEY_H
#define COORD_SURVEY_H

#include "coordinator/group/coordinator.h"
#include "plugin/tm/seating_core.h"

/* Caller's memory, in use until done. */
struct survey {
    const struct coordinator_options *node;
    struct seating *seating;             /* has the names of the topics */
    struct arena *arena;                 /* that of the seating */
    int32_t wait_ms;                     /* for other brokers */
    void (*done)(struct survey *survey); /* once; perhaps at once */

    struct survey_broker *brokers; /* private from here on */
    int32_t open_calls;
};

/* Errors: those of seating_lay_out(); then done is not called. */
MUST_USE enum err survey_start(struct survey *survey, struct why *why);
/* Whether the topics still have the number of partitions that it found. */
bool survey_is_current(const struct survey *survey);

/* Starts and stops answering other brokers. node: borrowed meanwhile. */
void survey_serve(struct coordinator_options *node);
void survey_stop_serving(const struct coordinator_options *node);

#endif
