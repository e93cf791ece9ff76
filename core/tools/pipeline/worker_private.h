/* worker_private.h - the parts of a worker.
 *
 * A function that fails sets worker->why. Memory may then be ahead of the log,
 * so nothing more is committed, and the process exits. */
#ifndef PIPELINE_WORKER_PRIVATE_H
#define PIPELINE_WORKER_PRIVATE_H

#include "base/jsontree.h"
#include "base/trace.h"
#include "plugin/host/processor.h"
#include "server/workers/workers.h"
#include "tools/client/receiver.h"
#include "tools/client/sender.h"
#include "tools/client/transactor.h"
#include "tools/pipeline/clock_core.h"
#include "tools/client/schema_lookup.h"

#include <signal.h>

/* A topic that the worker writes. */
struct worker_output {
    struct worker *worker;
    struct str topic;
    struct sender *sender; /* NULL: not opened */
    int64_t emitted;       /* since the last commit */
};

/* A topic that the worker holds in memory: its state, or a lookup. */
struct worker_table {
    struct worker *worker;
    struct receiver receiver;
    struct store *store;
    bool has_logged_withheld;
};

/* The facts that the broker has not heard yet. */
struct worker_report {
    int64_t counters[WORKER_COUNTERS];
    size_t memory_bytes; /* as last reported */
    char *error_row;     /* the members of the first unreported error */
    int32_t errors;      /* that it stands for */
    bool has_called_script;
    bool has_warned;
    int64_t next_ms;  /* for errors and metrics */
    int64_t alive_ms; /* when it last said that it is alive */
};

struct worker {
    struct arena arena;
    const struct jsontree *input;
    struct str name;
    struct plugin_context context; /* its client id is also the group */
    size_t memory_bytes;
    struct client *client;
    struct member *member;
    struct transactor transactor;

    struct receiver source;
    int64_t *committed;            /* by partition; -1: none */
    struct clock_partition *clock; /* by partition */
    size_t state_bytes_mark; /* beyond it, the rest of an answer is dropped */

    struct plugin_program *program; /* NULL: records are copied */
    struct processor *processor;
    struct schema_lookup schemas;
    enum attachment_on_error on_error;
    struct worker_table state;
    struct worker_table lookups[PIPELINE_LOOKUPS_MAX];
    int32_t lookups_count;
    int64_t lookups_answers; /* source.answers when they were last read */

    /* The targets, then the two below. */
    struct worker_output outputs[PIPELINE_TARGETS_MAX + 2];
    int32_t targets_count;
    struct worker_output *state_output;
    struct worker_output *letters_output;
    size_t output_bytes;  /* since the last commit */
    int64_t begun_ms;     /* the first call since the last commit; 0: none */
    int64_t committed_ms; /* the last commit */

    struct worker_place suspect; /* where the last worker has failed */
    bool has_passed;             /* that failure */
    struct worker_report report;
    enum err err; /* of a callback */
    struct why why;
    struct why unquoted; /* `why` without a plugin's text; empty: it has none */
    struct str
        rejected_by; /* the topic that gave that text; null: the script */
    struct worker_place failed_at;
};

/* Set by SIGTERM. */
extern volatile sig_atomic_t worker_is_stopping;

/* worker_start.c: all steps before the first fetch from the source. */
MUST_USE enum err worker_start(struct worker *worker);
/* Leaves the group and frees all, also after a failed start. */
void worker_close(struct worker *worker);

/* worker_script.c: loads the processor, if there is one. */
MUST_USE enum err worker_script_open(struct worker *worker);
/* Each calls the script and queues its output. If the call stops the pipeline,
 * it first commits all earlier calls. */
MUST_USE enum err worker_script_record(struct worker *worker,
                                       const struct receiver_record *record);
MUST_USE enum err worker_script_due(struct worker *worker);

/* worker_source.c: prepares a receiver for all partitions, from offset 0. */
MUST_USE enum err worker_open_receiver(struct worker *worker,
                                       struct receiver *receiver);
/* Joins the group, and moves to its offsets. */
MUST_USE enum err worker_source_open(struct worker *worker);
/* Tells the group and the broker that it is alive. Long loops call it often. */
MUST_USE enum err worker_heartbeat(struct worker *worker);

/* worker_clock.c: STORE_NEVER if no entry has a time. */
int64_t worker_next_due_ms(const struct worker *worker);
/* After a fetch. Returns the time up to which entries are due. */
int64_t worker_clock_advance(struct worker *worker);
/* Chooses the partitions of the next fetch, and returns how long it may wait.
 */
int worker_clock_pace(struct worker *worker);

/* worker_tables.c: reads the state, up to the worker's own first record. */
MUST_USE enum err worker_restore_state(struct worker *worker);
/* Reads the lookups up to their present ends. */
MUST_USE enum err worker_read_lookups(struct worker *worker);

/* worker_output.c */
MUST_USE enum err worker_output_open(struct worker_output *output);
/* Queues a record. partition: -1 chooses it. cause: the record that is read. */
MUST_USE enum err worker_output_add(struct worker_output *output,
                                    const struct batch_record *record,
                                    int32_t partition,
                                    struct worker_place cause);
/* Whether worker_commit() would write anything. */
bool worker_has_changes(const struct worker *worker);
/* Commits the output, the changed state and the offsets together. */
MUST_USE enum err worker_commit(struct worker *worker);

/* worker_report.c: the memory of the state and the lookups. */
size_t worker_tables_bytes(const struct worker *worker);
/* After a commit. */
void worker_report_counters(struct worker *worker);
/* name: "restored", "passed" or "alive". */
void worker_report_event(const char *name);
/* A tm_log_cb. */
void worker_report_log(void *arg, enum trace_level level, struct str text);
/* Sends the first warning about the script, for `doctor`. text: may be null. */
void worker_report_warning(struct worker *worker, struct str text);
/* Notes a failed call of the script. */
void worker_report_error(struct worker *worker, struct worker_place place,
                         struct str key, struct str reason);
/* Sends the noted errors and the script's metrics, at most once a second. */
void worker_report_script(struct worker *worker);
/* The last rows. err: of the whole run. */
void worker_report_end(struct worker *worker, enum err err);

#endif
