/* mirror_workers.h - runs a worker for each entry of the setting `mirrors`, and
 * keeps its last rows. Control loop. */
#ifndef WORKERS_MIRROR_WORKERS_H
#define WORKERS_MIRROR_WORKERS_H

#include "server/workers/mirror_report.h"
#include "server/workers/worker_process.h"

struct settings;

/* It lasts across restarts of the process. */
struct mirror_worker {
    char *name;
    char *input; /* contains the password */
    struct arena arena;
    struct jsontree *setting; /* that input, in the arena */
    bool is_wanted;
    bool is_announced; /* its config is not in force yet, so it does not run */
    struct worker_process process;
    int64_t start_ms;
    struct why failure; /* why its process has ended; or empty */
    struct mirror_report waiting;
    struct mirror_report round;
    int64_t asked_round; /* raised to ask the process for a check */
    int64_t
        resume_round; /* a check up to this one may accept another cluster */
    int64_t checked_round;
    char *check; /* the members of that round's row "check" */
    struct mirror_worker *next;
};

/* Copies `mirrors` and puts it in force. Not after workers_stop().
 * settings: NULL ends all mirrors. */
void mirror_workers_set(struct workers *workers,
                        const struct settings *settings);
/* Before a config is applied: adds its new mirrors without starting them, so
 * that its schemas and pipelines wait for them. mirror_workers_set() follows.
 */
void mirror_workers_announce(struct workers *workers,
                             const struct settings *settings);
/* Valid in this turn. NULL: the setting lacks it. */
struct mirror_worker *mirror_workers_find(const struct workers *workers,
                                          struct str name);
/* Why this broker runs no worker for the mirror; NULL: it runs one. */
const struct mirror_fault *mirror_workers_failure(const struct workers *workers,
                                                  struct str name,
                                                  struct arena *arena);
/* For the workers' task: starts and ends the processes. */
void mirror_workers_follow(struct workers *workers);

#endif
