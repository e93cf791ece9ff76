/* queue_survey.h - copies the state of this broker's loaded queues, for SQL,
 * problems and metrics. It visits one loop after the other, and copies a small
 * portion in each turn. So the result is not a snapshot. */
#ifndef QUEUE_QUEUE_SURVEY_H
#define QUEUE_QUEUE_SURVEY_H

#include "server/queue/queues.h"

extern const char *const queue_states[QUEUE_STATE_COUNT];
extern const char *const queue_events[QUEUE_EVENT_COUNT];

struct queue_report {
    struct str group_id;
    struct str topic;
    int32_t partition;
    struct queue_stats stats;
    int32_t workers;     /* the members that fetch from it */
    const char *problem; /* the worst; NULL: none */
    const char *remedy;
    struct queue_row *rows; /* a later report may have more of them */
    int32_t rows_count;
    struct queue_report *next;
};

/* Caller's memory, zeroed at first, and in use until done. */
struct queue_survey {
    struct queues *queues;
    struct arena *arena; /* for the reports */
    bool has_rows;       /* then each start copies only the next portion */
    struct str group_id; /* not null: only the queue with these three */
    struct str topic;
    int64_t partition;
    void (*done)(struct queue_survey *survey); /* in a later turn */
    /* Out. */
    struct queue_report *first;
    int64_t states[QUEUE_STATE_COUNT]; /* sums of the reports */
    int64_t events[QUEUE_EVENT_COUNT]; /* since the broker's start */
    bool is_complete;

    struct mail mail; /* private from here on */
    unsigned loop;
    uint32_t number; /* in that loop's roster */
    int64_t offset;  /* in that queue */
};

/* Control loop. */
void queue_survey_start(struct queue_survey *survey);

#endif
