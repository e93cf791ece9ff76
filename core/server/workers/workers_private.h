/* workers_private.h - a pipeline or a mirror of this broker. Control loop. */
#ifndef WORKERS_WORKERS_PRIVATE_H
#define WORKERS_WORKERS_PRIVATE_H

#include "cluster/controller/controller_task.h"
#include "config/settings/settings.h"
#include "server/workers/mirror_problems.h"

/* The facts of one process; its pipeline may have changed since its start. */
struct workers_process {
    struct child *child; /* NULL: none runs */
    struct arena arena;
    struct attachment processor;
    const char *argv[4];
    int64_t start_ms;
    bool is_told_to_stop;
    bool has_reported_failure;
    char *row; /* the output behind the last newline; from mem_ */
    size_t row_bytes;
};

struct workers_entry {
    struct workers *workers;
    struct list node;
    char *name;
    /* Of the definition and its topics, at the last start. */
    uint64_t fingerprint;
    uint64_t targets_fingerprint; /* of the names behind status.emitted */
    struct workers_process process;
    /* When a silent or stopping process is killed, or the next one starts. */
    int64_t due_ms;
    int64_t backoff_ms;
    struct worker_place failed_at;
    struct worker_status status;
    struct arena arena; /* of a pipeline's metrics, or a mirror's setting */
    bool is_mirror;
    struct mirror_worker mirror;
    struct str mirror_input;
};

struct workers {
    struct controller_task task;
    struct workers_options options;
    struct list entries;
    struct map by_name;                                      /* the pipelines */
    struct workers_entry *mirrors[SETTINGS_MIRRORS_MAX + 1]; /* up to a NULL */
    struct mirror_problems mirror_problems;
    struct list waits;   /* of workers_settle(), the oldest first */
    uint64_t seen_index; /* of the image */
    bool is_started;
    void (*stopped)(void *arg);
};

/* The worker's standard input, in the arena of the process. */
struct str workers_input(struct workers_entry *entry,
                         const struct pipeline *pipeline,
                         const struct image *image);

/* Takes a part of the worker's output. */
void workers_status_read(struct workers_entry *entry, struct str bytes);
/* state: not WORKER_FAILING. */
void workers_status_set(struct workers_entry *entry, enum worker_state state);
/* Makes the entry failing, and logs a new reason. */
void workers_status_fail(struct workers_entry *entry, struct str reason);

#endif
