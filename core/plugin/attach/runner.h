/* runner.h - an attached plugin of any kind, loaded on this node.
 *
 * A runner has the program, a Lua state for each plugin thread, the circuit
 * breaker and the counters. It logs failures and notes them in plugin_errors.
 * Another source or another option makes another runner. */
#ifndef ATTACH_RUNNER_H
#define ATTACH_RUNNER_H

#include "plugin/attach/advice_core.h"
#include "plugin/attach/breaker_core.h"
#include "plugin/attach/plugin_errors.h"
#include "plugin/host/chain.h"

struct runner;
struct router_batch; /* plugin/host/router.h */

/* Sets the kind and the limits. memory_bytes: of a partitioner; the other kinds
 * get more, in the proportion of their defaults. */
void runner_specify(enum attachment_stage stage, size_t memory_bytes,
                    struct plugin_spec *spec);

/* plugin_program_new() for stored files. spec: complete but for its files. */
MUST_USE enum err runner_load_program(const struct plugin_source_file *files,
                                      int32_t count, struct plugin_spec spec,
                                      struct plugin_program **out,
                                      struct why *why);

struct runner_spec {
    const struct attachment *attachment; /* copied */
    struct str subject;                  /* the topic or the pattern; copied */
    /* A reference, which is taken. NULL: it could not be loaded. */
    struct plugin_program *program;
    const char *problem;          /* why it could not; copied */
    struct plugin_errors *errors; /* NULL: failures are only logged */
};

/* Any thread. Gives a reference. */
struct runner *runner_new(const struct runner_spec *spec);
struct runner *runner_ref(struct runner *runner);
/* Any loop. runner: NULL is accepted. */
void runner_unref(struct runner *runner);

/* Any thread; the results live as long as the runner. */
const struct attachment *runner_attachment(const struct runner *runner);
struct str runner_subject(const struct runner *runner);
/* NULL: it could not be loaded, and runner_problem() says why. */
struct plugin_program *runner_program(const struct runner *runner);
const char *runner_problem(const struct runner *runner);
/* Whether keep.client_ids names the client. */
bool runner_keeps(const struct runner *runner, struct str client_id);

/* One use of a runner on a plugin thread: a batch, or a rebalance. */
struct runner_call {
    int64_t now_ms;  /* monotonic, above 0 */
    unsigned thread; /* env_compute_thread() or view_work_thread() */
    /* For runner_leave(). */
    struct str group_id;                  /* assignors and routers only */
    int32_t partition;                    /* -1: none */
    const struct plugin_context *context; /* may be NULL */
    int32_t records;                      /* 1 for a rebalance */
    int64_t cpu_ns;   /* serializers only: its part of its chain's time */
    int32_t failures; /* errors; a verdict is not one */
    int32_t withheld; /* values; they do not count for the breaker */
    struct chain_stop stop;
    bool timed_out;  /* or ran out of memory */
    bool is_partial; /* a turn of a batch, whose last turn reports for all */
    bool ran_away;   /* it counts for the breaker (struct plugin_overruns) */
    const char *message;                 /* of the first failure */
    const struct message_group *reasons; /* NULL: no record has failed */

    bool is_admitted; /* private from here on */
    bool is_load_over_limit;
    struct breaker_time begun; /* shadows only */
};

/* Gives this thread's state of the plugin. NULL: the plugin is tripped or could
 * not be loaded, and why says so. runner_leave() must follow in both cases. */
struct plugin *runner_enter(struct runner *runner, struct runner_call *call,
                            struct why *why);
/* The same for a further turn of the call, which may have another thread. */
struct plugin *runner_resume(struct runner *runner, struct runner_call *call,
                             struct why *why);
/* Counts failures, withheld values, timeouts and trips, and reports. */
void runner_leave(struct runner *runner, const struct runner_call *call);
/* A view thread. Calls router_run(), counts and reports. If the router is
 * disabled or not loaded, the batch halts at its start with CHAIN_HALT_ABSENT.
 * now_ms: monotonic. */
void runner_route(struct runner *runner, struct router_batch *batch,
                  int64_t now_ms, struct arena *arena);
/* Any thread. Counts and reports a failure outside of the script. It does not
 * count for the breaker. */
void runner_report(struct runner *runner, const struct runner_call *call);
/* Any thread. Whether a line may be logged about it now: one a second. */
bool runner_may_log(struct runner *runner, int64_t now_ms);
/* Any thread. When a tripped plugin is tried again; 0: it is not tripped. */
int64_t runner_tries_at_ms(struct runner *runner);
/* Any thread. When the running plugin last withheld a value; 0: never. */
int64_t runner_withheld_at_ms(const struct runner *runner);

/* The last record at which a failure of the plugin has made a reader wait. */
struct runner_stop {
    int32_t partition;
    int64_t offset;
    int64_t last_ms; /* monotonic; 0: there is none */
    bool is_overrun; /* of time or memory */
};

/* Any thread. */
struct runner_stop runner_last_stop(struct runner *runner);
/* Any thread. Whether the plugin has just run out of time or memory for this
 * record. Its waiting readers must not keep the threads busy with it. */
bool runner_has_overrun(struct runner *runner, int32_t partition,
                        int64_t offset, int64_t now_ms);

/* Records that a plugin has not handled. */
enum runner_mishap {
    RUNNER_MISPLACED, /* they stayed in their client's partition */
    RUNNER_LATE,      /* their batch was dropped after its request's timeout */
    RUNNER_MISHAPS,
};

struct runner_mishaps {
    int64_t records;
    int64_t last_ms; /* monotonic; 0: there are none */
};

/* Any thread. */
void runner_note_mishap(struct runner *runner, enum runner_mishap mishap,
                        int32_t records, int64_t now_ms);
struct runner_mishaps runner_mishaps(struct runner *runner,
                                     enum runner_mishap mishap);

/* The last client that was refused as a consumer, because `narrow` names it. */
struct runner_reader {
    char client_id[SPLITS_TEXT_BYTES];
    int64_t last_ms; /* monotonic; 0: there is none */
};

#define RUNNER_READER_CAUSE                                                    \
    "the partitioner's setting narrow names it, and so hides partitions from " \
    "it"
#define RUNNER_READER_REMEDY                                                   \
    "give the consumer a client id and a user that narrow does not name"

/* Any thread. Also logs it. */
void runner_note_reader(struct runner *runner, struct str client_id,
                        int64_t now_ms);
struct runner_reader runner_reader(struct runner *runner);

/* A plugin thread. Whether the plugin is a shadow that must skip this batch,
 * because it has used up its share of time (see breaker_core.h), or the shadows
 * of this thread together have used two shares. Counts the skipped records. */
bool runner_skips(struct runner *runner, int64_t now_ms, int32_t records);
/* Any thread. Whether its last call failed for all records. why: gets the
 * reason of its last failure, or an empty text. */
bool runner_is_failing(struct runner *runner, struct why *why);
/* Any thread. Notes a batch in which the partitioner has moved records.
 * batch: NULL for a client of `narrow`. split: NULL unless it split badly. */
void runner_note_moves(struct runner *runner, const struct spread_batch *batch,
                       const struct splits_batch *split);
/* Any thread. What the producers of the recent batches should change. */
struct advice runner_advise(struct runner *runner, int64_t now_ms,
                            struct arena *arena);
/* Any thread. Notes that the client's choice of a partition has mattered for a
 * record. That is never forgotten, because such records may be rare. */
void runner_note_client_choice(struct runner *runner);
bool runner_uses_client_choice(const struct runner *runner);

enum runner_counter {
    RUNNER_BATCHES, /* assignors: rebalances */
    RUNNER_RECORDS, /* assignors: partitions */
    RUNNER_MOVED,   /* records; assignors: partitions with a new owner */
    RUNNER_FAILED,  /* records; assignors: the leader's assignment stood */
    RUNNER_TIMEOUTS,
    RUNNER_TRIPS,
    RUNNER_CHANGED, /* records; assignors: plans that were repaired */
    RUNNER_MARKED,
    RUNNER_DROPPED,
    RUNNER_REJECTED,
    RUNNER_DEAD_LETTERS,
    RUNNER_SPLIT_BATCHES, /* whose records went to several partitions */
    RUNNER_SPLIT_RECORDS, /* of these batches */
    RUNNER_PARTS,         /* of these batches */
    RUNNER_DISAGREED,     /* records that a shadow would treat differently */
    RUNNER_SKIPPED,       /* records that a shadow had no time for */
    RUNNER_ZERO_INDEX,    /* records for which a partitioner read all[0] */
    RUNNER_WITHHELD,      /* values that a reader did not get */
    RUNNER_COUNTERS,
};

/* Any thread. */
void runner_add(struct runner *runner, enum runner_counter counter,
                int64_t amount);
uint64_t runner_count(const struct runner *runner, enum runner_counter counter);

#endif
