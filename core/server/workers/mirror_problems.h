/* mirror_problems.h - turns the problems of many mirrored topics into a few
 * lines, and logs when they begin and end. */
#ifndef WORKERS_MIRROR_PROBLEMS_H
#define WORKERS_MIRROR_PROBLEMS_H

#include "base/map.h"
#include "server/workers/mirror_status.h"

struct mirror_problem {
    struct str text;
    struct str remedy;
    struct str key; /* the same as long as the problem lasts */
    size_t topics;
    size_t stops; /* the stopped ones among them */
    struct mirror_problem *next;
};

/* Zero is valid. */
struct mirror_problems {
    struct mirror_problem *first;
    struct map by_key;
    struct arena arena;
    struct map since; /* by topic: when a review first saw it with a problem */
};

/* Zero is valid. */
struct mirror_review {
    struct mirror_problems last;
    struct mirror_problems next;
    struct mirror_walk *walk; /* NULL: no review is running */
    struct arena arena;       /* of the walk */
    int64_t topics;           /* that it has seen */
    int64_t ended_ms;
    bool has_news; /* the setting or a copy has changed since it began */
};

/* Adds a status's fault, or joins it to a problem with the same cause and
 * subject. status: borrowed. */
void mirror_problems_add(struct mirror_problems *all,
                         const struct mirror_status *status);
/* The same for its warnings down to this severity. */
void mirror_problems_add_warnings(struct mirror_problems *all,
                                  const struct mirror_status *status,
                                  enum mirror_severity least);
void mirror_problems_fini(struct mirror_problems *all);
/* This broker's problems that outlast a failover; valid in this turn. */
const struct mirror_problem *mirror_problems_first(struct workers *workers);
/* For the workers' task: finds those problems, a few topics in each turn. */
void mirror_problems_review(struct workers *workers);

#endif
