/* cluster_job.h - shared by the verbs of `tidemark cluster`: options, the
 * question, requests about partitions, and waiting with a progress bar. */
#ifndef CLI_OPS_CLUSTER_JOB_H
#define CLI_OPS_CLUSTER_JOB_H

#include "base/jsontree.h"
#include "cli/cli_private.h"
#include "cli_ops/cluster_view.h"

struct cluster_job {
    const struct args *args;
    bool is_json;
    int64_t timeout_ms; /* without progress */
    struct cluster_view view;
    struct why why;
    int code;  /* the exit code, if the verb returns no error */
    void *own; /* the verb's */
};

/* Finds the broker, calls run and prints its error. Returns the exit code. */
int cluster_job_run(struct cluster_job *job,
                    enum err (*run)(struct cluster_job *job));
/* Reads --timeout. False: misuse, which it has reported. */
MUST_USE bool cluster_job_read_timeout(struct cluster_job *job);
/* Obeys --dry-run and --yes, or asks. If false, job->code is set. */
MUST_USE bool cluster_job_agree(struct cluster_job *job, const char *question);

/* Entries for cluster.move or cluster.elect, sent in requests of bounded size.
 */
struct cluster_batch {
    struct cluster_job *job;
    const char *head; /* the members before "partitions" */
    enum err err;     /* out: of ask() */
    enum err refusal; /* out: of the last refused entry */
    size_t refused;   /* out */
    size_t count;     /* private from here on */
    struct arena arena;
    struct writer text;
};

/* more: the entry's members besides the topic and the partition. */
void cluster_batch_add(struct cluster_batch *batch,
                       const struct cluster_partition *p, struct str more);
/* Sends the rest and returns batch->err. */
MUST_USE enum err cluster_batch_end(struct cluster_batch *batch);

/* As ask(), for a request that changes something: it names the user, for the
 * audit log. members: those of the request, without braces. */
MUST_USE enum err cluster_job_change(
    struct cluster_job *job, struct str members,
    void (*row)(void *arg, const struct jsontree *row, struct str text),
    void *arg);

/* The work that is left. */
struct cluster_left {
    int64_t partitions;
    int64_t bytes;
    const char *obstacle; /* what else it waits for; NULL: nothing */
};

/* Counts a partition that is not yet where it belongs. */
void cluster_left_add(struct cluster_left *left,
                      const struct cluster_view *view,
                      const struct cluster_partition *p);

/* Reads the view again and again, until look finds nothing left. look also gets
 * views without a controller. resume: tells the user what holds after an early
 * end.
 * Errors: ERR_CANCELLED (Ctrl-C), ERR_TIMEOUT (no progress). */
MUST_USE enum err
cluster_job_wait(struct cluster_job *job,
                 struct cluster_left (*look)(struct cluster_job *job),
                 const char *resume);

/* The verbs. */
int cluster_verb_status(const struct args *args);
int cluster_verb_join(const struct args *args);
int cluster_verb_leave(const struct args *args);
int cluster_verb_balance(const struct args *args);
int cluster_verb_elect(const struct args *args);
int cluster_verb_recover(const struct args *args);
int cluster_verb_verify(const struct args *args);
int cluster_verb_accept_loss(const struct args *args);

#endif
