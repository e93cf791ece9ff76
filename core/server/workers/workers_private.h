/* workers_private.h - a pipeline that this broker runs. Control loop. */
#ifndef WORKERS_WORKERS_PRIVATE_H
#define WORKERS_WORKERS_PRIVATE_H

#include "cluster/controller/controller_task.h"
#include "server/workers/mirror_problems.h"
#include "server/workers/mirror_waits.h"
#include "server/workers/mirror_workers.h"
#include "server/workers/workers.h"

struct workers_entry {
    struct workers *workers;
    struct list node;
    char *name;
    /* Of the definition and its topics, at the last start. */
    uint64_t fingerprint;
    uint64_t targets_fingerprint; /* of the names behind status.emitted */
    struct worker_process process;
    struct attachment processor; /* of the running process, in its arena */
    struct worker_place failed_at;
    unsigned accepted;  /* bits of enum mismatch, for the next worker */
    bool must_renew;    /* a new worker starts, without delay */
    bool was_offline;   /* a partition of its topics had no leader */
    bool may_start;     /* no mirror will copy its topics */
    bool awaits_source; /* of a mirror, which may have them */
    struct worker_status status;
    struct arena metrics_arena;
};

struct workers {
    struct controller_task task;
    struct workers_options options;
    struct list entries;
    struct map by_name;
    struct mirror_worker *mirrors; /* a list */
    struct mirror_review review;
    struct list waits;   /* of workers_settle(), the oldest first */
    uint64_t seen_index; /* of the image */
    int64_t started_ms;
    bool is_started;
    bool awaited_source; /* mirror_waits_for_schemas(), at the last look */
    void (*stopped)(void *arg);
};

/* The largest batch that the topic takes. */
int32_t workers_batch_bytes_max(const struct topic *topic);
/* The age of a timestamp at which the topic deletes its record; -1: none. */
int64_t workers_retention_ms(const struct topic *topic);
/* The pipelines for whose output the clock of this one waits, directly or not.
 * out: has room for all. Returns their number. */
int32_t workers_list_earlier(const struct image *image,
                             const struct pipeline *pipeline,
                             const struct pipeline **out);
/* The worker's standard input, in the arena of the process. */
struct str workers_input(struct workers_entry *entry,
                         const struct pipeline *pipeline,
                         const struct image *image);

/* The callbacks of a pipeline's process. */
extern const struct worker_type workers_status_type;

/* state: not WORKER_FAILING or WORKER_WAITING. */
void workers_status_set(struct workers_entry *entry, enum worker_state state);
/* Says that the clock waits for this partition. */
void workers_status_leaderless(struct workers_entry *entry, struct str source,
                               int32_t partition);
/* reason: copied. */
void workers_status_wait(struct workers_entry *entry, const char *reason);

#endif
