/* mirror_problems.h - turns the problems of many mirrored topics into a few
 * lines, and logs when they begin and end. */
#ifndef WORKERS_MIRROR_PROBLEMS_H
#define WORKERS_MIRROR_PROBLEMS_H

#include "server/workers/mirror_view.h"

struct mirror_problem {
    struct str text;
    struct str remedy;
    struct str key; /* the same as long as the problem lasts */
    struct mirror_problem *next;
};

/* Zero is valid. */
struct mirror_problems {
    struct mirror_problem *first;
    struct map by_key;
    struct arena arena;
    struct map by_topic; /* the last review's views that had a problem */
    int64_t due_ms;      /* of the next review */
    bool is_idle;        /* it found no mirror and no copy */
};

/* Adds a view's problem, or joins it to an equal one. view: borrowed. */
void mirror_problems_add(struct mirror_problems *all,
                         const struct mirror_view *view);
void mirror_problems_fini(struct mirror_problems *all);
/* This broker's problems that outlast a failover; valid in this turn. */
const struct mirror_problem *mirror_problems_review(struct workers *workers);
/* For the workers' task: reviews once a second, unless it is idle. */
void mirror_problems_follow(struct workers *workers);

#endif
