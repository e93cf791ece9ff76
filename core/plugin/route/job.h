/* job.h - the batch of one client on its way through a lane: its memory, what
 * the plugin said about it, and the parts that it was cut into.
 *
 * A job outlives the request that brought it where the request's time is over
 * before its parts are stored. The client's bytes belong to the request: while
 * they are in use (is_busy), the request is not answered.
 *
 * A job belongs to the loop of its lane. While a plugin thread has it, is_busy
 * is set, and the loop touches nothing that the thread writes. */
#ifndef ROUTE_JOB_H
#define ROUTE_JOB_H

#include "plugin/attach/plugin_set.h"
#include "plugin/route/homes.h"
#include "plugin/route/letter_core.h"
#include "plugin/route/route.h"

struct lane_host;
struct sift;
struct job;

/* Something that the lane is to hear, in its turn. */
struct job_result {
    struct list node;
    void (*report)(struct lane_host *host, struct job_result *result);
};

/* A part on its way to its home. */
struct job_send {
    struct job *job;
    struct job_result result;
    struct job_result written; /* to the lane's own log */
    struct homes_part part;
    struct str batch;
};

struct job {
    struct lane_request request;
    struct lane_host *host;
    struct route_append *asker; /* NULL: it was answered */
    struct list node;           /* in the lane's jobs */
    int64_t now_ms;             /* when it came */
    uint32_t in_flight;         /* calls whose end needs the job's memory */
    bool is_busy;               /* the client's bytes are in use */
    bool is_answered;           /* but the answer waits until they are not */
    bool is_whole;              /* the plugin leaves all records in the lane */
    _Atomic bool is_released;   /* by the lane: nobody wants its result */
    _Atomic bool is_late;       /* its client's time is over */
    struct job_result result;
    struct job_result leave;   /* the client's time is over */
    struct job_result written; /* a whole batch is in the log */

    /* Work of a plugin thread. */
    struct arena arena; /* of parts */
    struct work work;
    struct sift *sift;          /* between two turns; otherwise NULL */
    struct plugin_set *plugins; /* a reference; NULL: all were detached */
    struct topic *topic;        /* a reference */
    struct topic *dead_letters; /* a reference; NULL: there is no TOPIC.dlq */
    bool awaits_apply; /* after an upgrade, which must stop no producer */
    struct letter_moment moment;
    struct lane_decision decision;
    struct refusal refusal;
    struct receipt_part *parts;
    int32_t parts_count;
    struct job_send *sends; /* one for each part */

    /* A whole batch on its way into the lane's log. */
    uint8_t *batch; /* the client's bytes, or the job's own */
    uint32_t batch_bytes;
    struct replica_append write;
    int64_t append_time_ms; /* -1: the client's times hold */
};

/* asker: borrowed until it is answered. Takes over the reference of the
 * plugins, and takes its own of the topics. */
struct job *job_new(struct lane_host *host, struct route_append *asker,
                    const struct topic *topic, const struct topic *dead_letters,
                    struct plugin_set *plugins);
void job_free(struct job *job);

/* Copies the client's batch, which is written after the client has its answer.
 */
void job_keep_batch(struct job *job);
/* Copies the parts and the memo of a LANE_CUT into the job. */
void job_take_receipt(struct job *job, const struct lane_effect *cut);
/* Decides for LANE_SPLIT. batches: one for each part, in the job's arena. */
void job_take_batches(struct job *job, const struct str *batches);

#endif
