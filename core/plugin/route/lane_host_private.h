/* lane_host_private.h - a lane at work, as its files share it.
 *
 *   lane_host.c          waiting batches, the queue of results, time
 *   lane_host_life.c     beginning and end
 *   lane_host_effects.c  what the lane asks for */
#ifndef LANE_HOST_PRIVATE_H
#define LANE_HOST_PRIVATE_H

#include "plugin/route/lane_host.h"
#include "plugin/route/job.h"
#include "plugin/route/journal.h"

enum lane_host_state {
    LANE_HOST_NEW,     /* its journal has not been read, or could not be */
    LANE_HOST_LOADING, /* it is being read */
    LANE_HOST_OPEN,
    LANE_HOST_BROKEN, /* a write has an unknown outcome; it will be new again */
    LANE_HOST_CLOSED, /* its leader epoch is over */
};

struct lane_host {
    struct replica_guest guest; /* of the replica */
    struct route *route;
    struct replica *replica;
    struct env *env;
    struct delivery_target own; /* its partition and leader epoch */
    struct uuid lanes_id;       /* the topic of its journal */
    int64_t incarnation;        /* of its topic */
    char *topic;
    enum lane_host_state state;
    struct lane *lane;   /* NULL unless it is open or broken */
    struct homes *homes; /* lives as long as lane */
    struct journal *journal;
    struct lane_effects effects;
    struct list results;
    struct list jobs;    /* that the lane knows */
    struct list probes;  /* on their way to a home */
    struct list waiting; /* for the journal, the plugin or room */
    uint64_t entry_next; /* of the journal, that the lane will hear of */
    uint64_t entry_last; /* that it has asked for */
    int64_t log_end;     /* that must be committed before it opens */
    int64_t waited_ms;   /* sum of the retry delays since it took a batch */
    int64_t wary_until_ms;
    struct env_timer retry;
    struct env_timer tick;
    struct job_result forget; /* clients that were silent for long */
    int64_t forget_at_ms;
    struct job_result inspection;
    bool lacks_parts;    /* its result */
    uint32_t jobs_count; /* that were not freed */
    bool is_running;     /* lane_host_run() is on the stack */
    bool splits_widely;  /* its latest batch has many parts */
    bool is_retrying;
    bool is_ticking;
    bool journal_failed; /* and the lane has not heard of it */
    bool told_failure;   /* that the journal cannot be read */
};

/* --- lane_host_life.c --- */

/* Begins to load the lane, if it is new. */
void lane_host_load(struct lane_host *host);
/* The same, if batches wait for it. */
void lane_host_load_maybe(struct lane_host *host);
/* Tries soon again to take the waiting batches. reason: logged if it lasts. */
void lane_host_retry_later(struct lane_host *host, const char *reason);
/* A write may or may not be in the log. The lane never gets its result, takes
 * no more batches, and begins again in a later turn. */
void lane_host_break(struct lane_host *host);
/* Frees the lane when it is closed and nothing is in flight. */
void lane_host_free_maybe(struct lane_host *host);

/* --- lane_host.c --- */

/* Reports results and admits batches until nothing is left to do. */
void lane_host_run(struct lane_host *host);
/* Answers all waiting batches with err. */
void lane_host_refuse_waiting(struct lane_host *host, enum err err);
/* The lane hears of the result, perhaps at once. */
void lane_host_report(struct lane_host *host, struct job_result *result,
                      void (*report)(struct lane_host *host,
                                     struct job_result *result));
/* As replica_guest.gate_closed has it. */
void lane_host_gate_closed(struct replica_guest *guest, int64_t client_id,
                           int64_t serial, int16_t epoch);
/* Answers the requests whose time is over. */
void lane_host_tick(struct env_timer *timer);

/* --- lane_host_effects.c --- */

/* Carries out what the lane has asked for. */
void lane_host_perform_all(struct lane_host *host);
/* Answers the client, as soon as its bytes are not in use. */
void lane_host_answer(struct job *job, enum err err, bool moved,
                      int64_t offset);
/* The client's bytes are not in use any more: an answer that waited leaves. */
void lane_host_unbusy(struct job *job);
/* The lane ends: the results of its probes will be dropped. */
void lane_host_abandon_probes(struct lane_host *host);
/* As homes_options.ready has it. */
void lane_host_home_ready(void *arg, struct receipt_home home);
/* As journal_options.wrote has it. */
void lane_host_journal_wrote(void *arg, uint32_t count, enum err err,
                             int64_t offset);

#endif
