/* history_measure.h - writes this broker's report (history_report_core.h).
 *
 * It reads the counters of /metrics, and the lag and the rates of SQL's `lag`;
 * it counts nothing itself. The work is spread over many turns of the control
 * loop. */
#ifndef HISTORY_HISTORY_MEASURE_H
#define HISTORY_HISTORY_MEASURE_H

#include "server/metrics/group_measure.h"

/* Caller's memory, in use until history_measure_end(). */
struct history_measure {
    const struct controller *controller;
    const struct replicas *replicas;
    struct history_report_head head;
    /* Once, in a later turn. report: valid until history_measure_end(). */
    void (*done)(struct history_measure *measure, struct str report);

    struct arena arena; /* private from here on */
    struct env_timer timer;
    struct writer writer;
    size_t section_start;      /* of the lines of the current kind */
    const struct image *image; /* a reference; it holds the topics */
    const struct topic **topics;
    size_t topics_left;
    bool has_topics; /* their lines are written */
    struct group_measure groups;
};

void history_measure_start(struct history_measure *measure);
/* Frees its memory. Before done, it cancels the work. */
void history_measure_end(struct history_measure *measure);

#endif
