/* hosted_private.h - a lane at work, as its files share it.
 *
 *   hosted.c          waiting batches, the queue of results, time
 *   hosted_life.c     beginning and end
 *   hosted_effects.c  what the lane asks for */
#ifndef ROUTE_HOSTED_PRIVATE_H
#define ROUTE_HOSTED_PRIVATE_H

#include "route/hosted.h"
#include "route/job.h"
#include "route/journal.h"

enum hosted_state {
    HOSTED_NEW,     /* its journal has not been read, or could not be */
    HOSTED_LOADING, /* it is being read */
    HOSTED_OPEN,
    HOSTED_BROKEN, /* a write has an unknown outcome; it will be new again */
    HOSTED_CLOSED, /* its leader epoch is over */
};

struct hosted {
    struct replica_guest guest; /* of the replica */
    struct route *route;
    struct replica *replica;
    struct env *env;
    struct delivery_target own; /* its partition and leader epoch */
    struct uuid lanes_id;       /* the topic of its journal */
    int64_t incarnation;        /* of its topic */
    char *topic;
    enum hosted_state state;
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
    uint32_t jobs_count; /* that were not freed */
    bool is_running;     /* hosted_run() is on the stack */
    bool splits_widely;  /* its latest batch has many parts */
    bool is_retrying;
    bool is_ticking;
    bool journal_failed; /* and the lane has not heard of it */
    bool told_failure;   /* that the journal cannot be read */
};

/* --- hosted_life.c --- */

/* Begins to load a new lane for which batches wait. */
void hosted_load_maybe(struct hosted *hosted);
/* Tries soon again to take the waiting batches. reason: logged if it lasts. */
void hosted_retry_later(struct hosted *hosted, const char *reason);
/* A write may or may not be in the log. The lane never gets its result, takes
 * no more batches, and begins again in a later turn. */
void hosted_break(struct hosted *hosted);
/* Frees the lane when it is closed and nothing is in flight. */
void hosted_free_maybe(struct hosted *hosted);

/* --- hosted.c --- */

/* Reports results and admits batches until nothing is left to do. */
void hosted_run(struct hosted *hosted);
/* Answers all waiting batches with err. */
void hosted_refuse_waiting(struct hosted *hosted, enum err err);
/* The lane hears of the result, perhaps at once. */
void hosted_report(struct hosted *hosted, struct job_result *result,
                   void (*report)(struct hosted *hosted,
                                  struct job_result *result));
/* As replica_guest.gate_closed has it. */
void hosted_gate_closed(struct replica_guest *guest, int64_t client_id,
                        int64_t serial, int16_t epoch);
/* Answers the requests whose time is over. */
void hosted_tick(struct env_timer *timer);

/* --- hosted_effects.c --- */

/* Carries out what the lane has asked for. */
void hosted_perform_all(struct hosted *hosted);
/* Answers the client, as soon as its bytes are not in use. */
void hosted_answer(struct job *job, enum err err, bool moved, int64_t offset);
/* The client's bytes are not in use any more: an answer that waited leaves. */
void hosted_unbusy(struct job *job);
/* The lane ends: the results of its probes will be dropped. */
void hosted_abandon_probes(struct hosted *hosted);
/* As homes_options.ready has it. */
void hosted_home_ready(void *arg, struct receipt_home home);
/* As journal_options.wrote has it. */
void hosted_journal_wrote(void *arg, uint32_t count, enum err err,
                          int64_t offset);

#endif
