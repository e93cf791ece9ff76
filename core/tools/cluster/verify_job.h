/* verify_job.h - the state of `tidemark cluster verify`, for its files:
 *
 *   cluster_verify_verb.c  the order of the steps
 *   verify_ask.c           requests to a broker
 *   verify_scan.c          all brokers read their copies, and sum up buckets
 *   verify_compare.c       compares buckets with different sums, batch by batch
 *   verify_report.c        progress, findings, the exit code
 *
 * The command alone keeps this state, so the brokers stop when it does. */
#ifndef CLI_OPS_VERIFY_JOB_H
#define CLI_OPS_VERIFY_JOB_H

#include "base/jsontree.h"
#include "tools/cluster/cluster_store.h"
#include "tools/cluster/cluster_verb.h"
#include "storage/files/damage_core.h"
#include "cluster/repair/scrub_request.h"

enum { VERIFY_INCOMPLETE = 3 }; /* an exit code */

struct verify_broker;
struct verify_partition;

/* The damage of a copy. */
struct verify_damage {
    struct damage_list found; /* at any time of this run */
    struct damage_list left;  /* when the broker was last asked */
    struct damage_list lost;  /* of that: no copy has it */
    struct str obstacle;      /* to its repair; null: none is known */
    bool is_stuck;            /* until an operator acts */
};

struct verify_copy {
    struct verify_partition *partition;
    struct verify_broker *broker;
    bool is_gone;       /* deleted or moved meanwhile */
    bool is_closed;     /* the broker may be opening it */
    struct str failure; /* why it is not checked; null: it is */
    int64_t start;      /* as the broker said last */
    int64_t committed;
    int64_t end;
    int64_t bytes;
    bool has_conflict; /* from an earlier run */
    bool is_compacted;
    bool has_files_checked;
    int64_t next; /* of the scan */
    int64_t scan_to;
    int64_t sum_to;
    int64_t *sums;                /* one for each bucket */
    struct verify_damage *damage; /* NULL: none */
    struct str rebuilt;           /* names of files; null: none */
};

struct verify_partition {
    const struct topic *topic; /* NULL: the metadata of a broker */
    int32_t index;
    struct verify_copy *copies;
    int32_t count;
    int64_t from; /* the copies are compared in [from, to) */
    int64_t to;
    int64_t width; /* of a bucket, in offsets */
    size_t buckets;
    /* The first offsets at which copies differ without a majority. */
    int64_t conflict_from;
    int64_t conflict_to;
    uint64_t conflict_copies; /* a bit for each; 0: no conflict */
    bool needs_comparing;
    struct cluster_objects_check objects; /* in the store */
};

/* During the scan, a broker and its copies belong to one thread. */
struct verify_broker {
    struct verify_run *run;
    int32_t id;
    struct str failure; /* why it is not checked; null: it is */
    struct verify_copy **copies;
    size_t count;
    struct verify_partition metadata;
    struct verify_copy metadata_copy;
    struct str metadata_fault; /* null: none */
    int64_t rested_ms;         /* it may read again, by the rate */
    int64_t busy_ms;           /* spent on reads without a result, in a row */
    struct arena arena;
};

struct verify_run {
    struct cluster_verb job;
    int64_t rate; /* bytes a second of each broker; 0: no limit */
    struct verify_broker *brokers;
    size_t brokers_count;
    struct verify_partition *partitions;
    size_t count;
    int64_t total_bytes;
    _Atomic int64_t read_bytes;
    bool is_bar;
    int64_t shown_ms;
};

static inline bool verify_is_readable(const struct verify_copy *copy)
{
    return !copy->is_gone && str_is_null(copy->failure) &&
           str_is_null(copy->broker->failure);
}

/* verify_ask.c. A broker that does not answer gets a failure. */

/* Refreshes the offsets and the damage of the copies that are wanted. */
void verify_ask_copies(struct verify_run *run,
                       bool (*is_wanted)(const struct verify_copy *copy));

/* One verify.read. */
struct verify_read {
    struct verify_broker *broker;
    struct verify_copy **copies;
    const struct scrub_range *ranges; /* of these; the ids are not read */
    size_t count;
    /* For each slice that was read. Damage and failures are noted already. */
    void (*take)(struct verify_read *read, struct verify_copy *copy,
                 const struct jsontree *row);
    void *arg;
    int64_t ticket; /* private from here on */
    int64_t bytes;
    bool has_advanced;
};

/* Waits as long as the rate demands, and a little if the copies were busy. A
 * copy that stays busy for --timeout gets a failure. */
void verify_ask_read(struct verify_read *read);
/* An entry of a row's "batches". */
struct compare_batch verify_parse_batch(const struct jsontree *entry);
/* Lists the offsets as damaged on that copy, or as a conflict. */
void verify_ask_mark(struct verify_copy *copy, int64_t from, int64_t to,
                     bool is_conflict);

/* verify_scan.c */
void verify_scan(struct verify_run *run);

/* verify_compare.c. Returns whether it has listed new damage. */
bool verify_compare(struct verify_run *run, struct verify_partition *partition);

/* verify_report.c */
/* step: "scanning", "comparing", "repairing" or "objects". */
void verify_show_progress(struct verify_run *run, const char *step,
                          int64_t done, int64_t total);
/* Prints all findings, and returns the exit code. */
int verify_report(struct verify_run *run, bool is_interrupted);

#endif
