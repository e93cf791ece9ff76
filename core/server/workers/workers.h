/* workers.h - starts and watches the workers of pipelines and mirrors.
 *
 * A broker runs the worker of each pipeline that workers_host() gives it, and
 * of each of its mirrors. Their side is in core/tools. Control loop. */
#ifndef WORKERS_WORKERS_H
#define WORKERS_WORKERS_H

#include "cluster/replica/holdup_core.h"
#include "metadata/model/pipeline_core.h"
#include "plugin/host/plugin.h"
#include "security/acl/principal_core.h"
#include "server/workers/mismatch_core.h"

#define WORKER_ARGUMENT "--pipeline" /* the name follows, for `ps` */

/* Of a worker's group session and transactions, if the settings allow it. */
enum { WORKER_TIMEOUT_MS = 10000 };

struct image;
struct workers;

/* A record of a source. */
struct worker_place {
    int32_t source; /* its place in `from` */
    int32_t partition;
    int64_t offset;
};

#define WORKER_NOWHERE ((struct worker_place){0, -1, -1})

struct workers_options {
    struct controller *controller;
    struct plugin_errors *errors;
    size_t plugin_memory_bytes; /* as for runner_specify() */
    int32_t plugin_time_factor;
    int64_t room_bytes; /* see workers_room_bytes() */
    int64_t session_ms;
    int64_t transaction_ms;
    /* Serves the socket as admin.sock for the principal, or closes it. */
    void (*serve)(void *arg, int socket, const struct principal *principal);
    void (*source_answered)(void *arg); /* see mirror_waits_for_schemas() */
    void *arg;
};

/* Runs no worker before workers_start(). */
struct workers *workers_open(const struct workers_options *options);
void workers_start(struct workers *workers);
/* Calls done later, when no worker starts or stops any more, or after 3 s. So
 * after an apply, a pause or start = "end" has taken effect. */
void workers_settle(struct workers *workers, void (*done)(void *arg),
                    void *arg);
/* Lets all workers commit and end. done: gets options.arg, perhaps at once. */
void workers_stop(struct workers *workers, void (*done)(void *arg));
/* When no worker runs, and before controller_close(). */
void workers_close(struct workers *workers);

/* The id of the broker that runs the pipeline; -1: none. */
int32_t workers_host(const struct image *image,
                     const struct pipeline *pipeline);
/* The container's limit at the start, less limits.memory; -1: it has none.
 * workers: NULL is accepted. */
int64_t workers_room_bytes(const struct workers *workers);

enum worker_state {
    WORKER_STARTING, /* also while it restores its state and lookups */
    WORKER_RUNNING,
    WORKER_FAILING, /* until a worker gets past the failure */
    WORKER_PAUSED,
    WORKER_WAITING, /* for a mirror; `error` says why */
};

/* Counted since this broker took the pipeline over. */
enum worker_counter {
    WORKER_RECORDS, /* read and committed */
    WORKER_EMITTED, /* committed, to all targets */
    WORKER_COMMITS,
    WORKER_FAILED, /* calls of the script */
    WORKER_TIMEOUTS,
    WORKER_SKIPPED,
    WORKER_DEAD_LETTERS,
    WORKER_MISSED,   /* offsets that retention deleted before they were read */
    WORKER_LATE,     /* records whose time the clock had passed */
    WORKER_RESTARTS, /* after a failure */
    WORKER_COUNTERS,
};

struct worker_status {
    enum worker_state state;
    int64_t since_ms;        /* wall time of the last change of state */
    int pid;                 /* 0: no process runs */
    struct why error;        /* with its remedy; only if it fails or waits */
    struct why half_deleted; /* about a lookup; may be empty */
    struct why
        wait; /* what the clock of a running worker waits for; or empty */
    const char *wait_remedy; /* NULL: that wait is not a problem */
    int64_t late_at_ms; /* wall time when its script last found a late record;
                           0: never */
    enum mismatch mismatch; /* if set, mismatch_remedy() has the remedy */
    int64_t counters[WORKER_COUNTERS];
    int64_t emitted[PIPELINE_TARGETS_MAX]; /* in the order of the targets */
    int64_t state_keys;
    int64_t memory_bytes;                /* of state and lookups */
    const struct plugin_metric *metrics; /* of tm.metric */
    size_t metrics_count;
};

/* How long late records stay a problem, and its text. */
enum { WORKER_LATE_MS = 3600 * 1000 };
#define WORKER_LATE_TEXT                                                       \
    "records came after their results were written, so these results lack "    \
    "them"
#define WORKER_LATE_REMEDY                                                     \
    "see `tidemark dlq reasons` of the pipeline. If producers take longer "    \
    "than `grace`, raise it. "                                                 \
    "To correct the results, or to process history, rewind the pipeline and "  \
    "delete its state; history must be in the order of time"

/* A format; it takes a source, its partition and holdup_text(). */
#define WORKER_WAIT_TEXT "its results wait because the source \"%.*s-%d\" %s"

/* "running" */
const char *worker_state_name(enum worker_state state);

/* Valid until the end of the turn. NULL: this broker does not run the pipeline.
 * workers: NULL is accepted. */
const struct worker_status *workers_find(const struct workers *workers,
                                         struct str pipeline);
/* Lets the next worker pass the mismatch in the pipeline's status, and starts
 * it at once. Its first checkpoint makes the acceptance durable. */
void workers_accept_mismatch(struct workers *workers, struct str pipeline);
/* The error with its remedy, or else a wait that is a problem.
 * pipeline: may be NULL. */
struct str workers_explain(const struct worker_status *status,
                           const struct pipeline *pipeline,
                           struct arena *arena);

#endif
