/* cluster_verb.h - shared by the verbs of `tidemark cluster`: the view,
 * requests about partitions, and waiting with a progress bar. */
#ifndef CLI_OPS_CLUSTER_VERB_H
#define CLI_OPS_CLUSTER_VERB_H

#include "base/jsonwrite.h"
#include "base/memtext.h"
#include "tools/cli/cli_private.h"
#include "tools/cluster/cluster_room.h"

/* Set cli.args; the rest begins as zero. */
struct cluster_verb {
    struct cli cli;
    bool is_json;
    int64_t timeout_ms; /* without progress */
    struct cluster_view view;
};

void cluster_read_timeout(struct cluster_verb *job);
/* cli_find_place(), and points the view there. */
MUST_USE bool cluster_begin(struct cluster_verb *job);
/* Closes the view, and calls cluster_finish(). */
int cluster_end(struct cluster_verb *job, enum err err);

/* cli_check() and cli_end(); the error is printed after all other output. */
int cluster_finish(struct cli *cli, enum err err);
/* cli_agree(), but false with --dry-run. */
MUST_USE bool cluster_agree(struct cli *cli, const char *question);

/* Entries for cluster.move or cluster.elect, sent in requests of bounded size.
 */
struct cluster_batch {
    struct cluster_verb *job;
    struct json_member head; /* the members before "partitions" */
    enum err err;            /* out: of ask() */
    enum err refusal;        /* out: of the last refused entry */
    size_t refused;          /* out */
    size_t count;            /* private from here on */
    struct memtext text;
    struct json entries;
};

/* more: the entry's members besides the topic and the partition. */
void cluster_batch_add(struct cluster_batch *batch,
                       const struct cluster_partition *p,
                       struct json_member more);
/* Sends the rest and returns batch->err. */
MUST_USE enum err cluster_batch_end(struct cluster_batch *batch);

/* Moves to take back. */
struct cluster_undo {
    int32_t from; /* only those that take a replica from this broker; -1: all */
    size_t moves;
    struct cluster_room room;
};

/* Measures the view, and counts these moves. */
struct cluster_undo cluster_plan_cancel(struct cluster_verb *job, int32_t from);
/* Lowers undo->moves by those that have ended meanwhile. With --json, it prints
 * the result. */
MUST_USE enum err cluster_cancel(struct cluster_verb *job,
                                 struct cluster_undo *undo);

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

/* Reads the view again and again, until look finds nothing left. look gets arg,
 * and also views without a controller. resume: tells the user what holds after
 * an early end.
 * Errors: ERR_CANCELLED (Ctrl-C), ERR_TIMEOUT (no progress). */
MUST_USE enum err cluster_wait(
    struct cluster_verb *job,
    struct cluster_left (*look)(struct cluster_verb *job, const void *arg),
    const void *arg, const char *resume);

#endif
