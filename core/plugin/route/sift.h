/* sift.h - the work of a plugin thread on one produced batch.
 *
 *   sift.c              the steps: serializers, checks, partitioner, cutting
 *   sift_serializers.c  runs the chain, and counts and words its verdicts
 *
 * Results are in the job: its decision, and its parts or its refusal. */
#ifndef ROUTE_SIFT_H
#define ROUTE_SIFT_H

#include "plugin/host/chain.h"
#include "plugin/route/job.h"
#include "plugin/route/memo_core.h"
#include "plugin/route/shadow.h"

/* Whether sift_decide() could do anything but leave the batch as it is. */
bool sift_is_needed(const struct job *job);
/* Asks the plugins about a new batch, and cuts it if records leave the lane.
 * Returns false if a plugin needs another turn: then it must be called
 * again, even if the job is released. */
bool sift_decide(struct job *job);
/* Cuts a retried batch into the parts of its receipt (job_take_receipt()).
 * It takes turns in the same way. */
bool sift_repeat(struct job *job);
/* The refusal.report for the answer to an accepted batch. On the lane's loop.
 */
struct str sift_get_report(const struct job *job, bool is_split);

/* --- private to sift*.c --- */

struct sift {
    struct job *job;
    const struct route_append *asker;
    struct arena arena;        /* freed when the work ends */
    struct cut_source records; /* as they will be stored */
    struct str *plain_values;  /* before encode(); NULL: there is no codec */
    struct cut_plan plan;
    struct memo memo;
    bool is_retry;              /* the plan is fixed */
    bool timed_out;             /* a serializer did */
    struct sift_chain *chain;   /* NULL unless serializers need another turn */
    struct partitioner_ask ask; /* its header is NULL if nobody is asked */
    enum partitioner_verdict verdict;
    struct shadow shadow;
};

/* Whether the topic has a partitioner, a shadow, or both. */
bool sift_has_partitioners(const struct job *job);
/* Whether the client's time is over, and its retry would be a new batch. The
 * retry of an idempotent producer waits for the first try instead. */
bool sift_is_given_up(const struct job *job);
/* One turn of the hooks that `flags` name: ATTACHMENT_HAS_ON_PRODUCE and
 * ATTACHMENT_HAS_CODEC. Errors: for the client; see job->refusal. */
MUST_USE enum err sift_run_serializers(struct sift *sift, int32_t flags);
/* Adds the serializers' results to their counters, and ends their turns. */
void sift_end_serializers(struct sift *sift);
/* Lists the record in the refusal. Returns the error that it calls for. */
enum err sift_reject(struct sift *sift, int32_t index, struct runner *runner,
                     const struct chain_verdict *verdict);
/* Whether `dlq replay` has sent the batch. */
bool sift_is_replay(const struct sift *sift);
/* Makes the record a dead letter. reason: lives as long as the sift. */
void sift_divert(struct sift *sift, int32_t index, const struct runner *runner,
                 enum plugin_hook hook, struct str reason);

#endif
