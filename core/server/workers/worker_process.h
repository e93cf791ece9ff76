/* worker_process.h - a child process that prints rows. It is killed if it is
 * silent, and restarts after a growing delay. Control loop. */
#ifndef WORKERS_WORKER_PROCESS_H
#define WORKERS_WORKER_PROCESS_H

#include "base/arena.h"

enum { WORKER_BACKOFF_MS_MAX = 30000 };

struct worker_process;

struct worker_type {
    const char *argument;
    const char *user_prefix;
    void (*row)(struct worker_process *process, struct str line);
    void (*failed)(struct worker_process *process, struct str reason);
};

struct worker_process {
    const struct worker_type *type;
    struct workers *workers; /* its task runs when the process needs a look */
    /* When a silent or stopping child is killed, or the next one starts. */
    int64_t due_ms;
    int64_t backoff_ms;
    int64_t restarts;
    /* The rest is zero while no child runs. */
    struct child *child;
    int pid;
    struct arena arena;
    const char *argv[4];
    bool is_told_to_stop;
    bool has_reported_failure;
    char *row; /* the output behind the last newline; from mem_ */
    size_t row_bytes;
};

/* If due_ms has not come, this schedules the task for then. */
bool worker_process_is_due(struct worker_process *process);
/* name: borrowed. input: in the arena of the process. */
void worker_process_start(struct worker_process *process, const char *name,
                          struct str input);
/* For each run of the task: ends a child that is outdated or silent. Returns
 * whether there still is one. */
bool worker_process_watch(struct worker_process *process, bool is_outdated);

#endif
