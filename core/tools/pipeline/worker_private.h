/* worker_private.h - the parts of a worker.
 *
 * A function that fails sets worker->why. Memory may then be ahead of the log,
 * so nothing more is committed, and the process exits. */
#ifndef PIPELINE_WORKER_PRIVATE_H
#define PIPELINE_WORKER_PRIVATE_H

#include "base/jsontree.h"
#include "base/trace.h"
#include "cluster/replica/wall_core.h"
#include "plugin/host/processor.h"
#include "server/workers/workers.h"
#include "plugin/tm/lookup_table.h"
#include "tools/client/receiver.h"
#include "tools/client/sender.h"
#include "tools/client/transactor.h"
#include "tools/pipeline/history_core.h"
#include "tools/pipeline/merger_core.h"
#include "tools/client/schema_lookup.h"

#include <signal.h>

/* A topic or view of `from`. */
struct worker_source {
    struct worker *worker;
    struct receiver *receiver;
    struct schema_lookup schemas;
    struct merger_input *inputs;      /* by partition */
    struct history_offset *committed; /* by partition */
    struct checkpoint_topic positions;
    int32_t *cut_epochs; /* see mirror_facts_core.h */
    int32_t cut_epochs_count;
};

/* An earlier pipeline that the clock waits for. */
struct writers_blame {
    struct str pipeline;
    bool has_timers;         /* it is current, but these may still write */
    enum holdup_cause cause; /* of one of its sources, or HOLDUP_NONE */
    struct str source;
    int32_t partition;
};

/* The writers of the sources. See worker_writers.c. */
struct writers {
    struct writers_source *sources; /* of the earlier pipelines */
    int32_t count;
    /* Of the present round. */
    int32_t noted_count; /* those whose ends are known */
    int32_t read_count;  /* those that were read to these ends */
    struct arena arena;  /* of the ends */
    struct clock_progress round;
    struct str holder; /* the pipeline with the last lowest pending time */
    struct writers_blame held; /* the last held up source of the round */
    int64_t next_poll_ms;      /* by client_now_ms() */
};

/* A topic that the worker writes. */
struct worker_output {
    struct worker *worker;
    struct str topic;
    struct sender *sender;        /* NULL: not opened */
    size_t batch_bytes_max;       /* only of a target */
    int64_t retention_ms;         /* likewise; -1: no timestamp expires */
    int64_t emitted;              /* since the last commit */
    struct checkpoint_topic ends; /* without partitions if it is missing */
    bool has_plugins; /* so the offsets of its records may be unknown */
    bool is_forced;   /* it is a copy that was promoted with --force */
};

/* A topic that the worker holds in memory: its state, or a lookup. */
struct worker_table {
    struct worker *worker;
    struct receiver receiver;
    struct state_store *store; /* of the state */
    struct lookup_table *rows; /* of a lookup */
    struct schema_lookup schemas;
    bool has_old_null; /* see reason_is_old_null() */
    char *checkpoint;  /* of the state's last record with the empty key */
};

/* What the clock waits for. */
struct worker_wait {
    struct why text;         /* empty: nothing */
    enum holdup_cause cause; /* HOLDUP_NONE: only an earlier pipeline */
    bool is_by_design;
    bool is_problem;
};

/* The facts that the broker has not heard yet. */
struct worker_report {
    int64_t counters[WORKER_COUNTERS];
    size_t memory_bytes; /* as last reported */
    char *error_row;     /* the members of the first unreported error */
    int32_t errors;      /* that it stands for */
    bool has_called_script;
    struct str half_deleted; /* the lookup that was last reported as such */
    int64_t next_ms;         /* for errors and metrics */
    int64_t alive_ms;        /* when it last said that it is alive */
    struct worker_wait wait; /* as last reported */
    int64_t waits_since_ms;
    int64_t next_wait_ms; /* when it looks at the clock again */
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

    struct str source_names[PIPELINE_SOURCES_MAX];
    struct receiver receivers[PIPELINE_SOURCES_MAX];
    struct worker_source sources[PIPELINE_SOURCES_MAX];
    int32_t sources_count;
    struct merger merger;
    struct wall_core wall;
    int64_t turn_ms; /* worker_read_wall_ms() after the last fetch */
    struct writers writers;

    struct plugin_program *program; /* NULL: records are copied */
    struct processor *processor;
    int32_t called_source; /* of the present call */
    enum attachment_on_error on_error;
    struct worker_table state;
    struct worker_table lookups[PIPELINE_LOOKUPS_MAX];
    int32_t lookups_count;
    int64_t lookups_answers; /* the sources' answers when they were last read */

    /* The targets, then the two below. */
    struct worker_output outputs[PIPELINE_TARGETS_MAX + 2];
    int32_t targets_count;
    struct worker_output *letters_output;
    struct worker_output *state_output;
    size_t output_bytes;  /* since the last commit */
    int64_t begun_ms;     /* the first call since the last commit; 0: none */
    int64_t committed_ms; /* the last commit */

    bool has_state;
    bool has_checkpoints;   /* the feature level allows them */
    bool needs_checkpoint;  /* although no record was read or written */
    enum mismatch mismatch; /* that `why` describes */
    int64_t checkpoint_number;
    struct history history;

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

/* The group's offset in the partition. */
static inline struct checkpoint_mark *
worker_committed_of(const struct worker *worker,
                    const struct merger_input *input)
{
    return &worker->sources[input->source]
                .committed[input->fetched->index]
                .mark;
}

/* Whether the last worker has failed at a record of this partition. */
static inline bool worker_has_suspect(const struct worker *worker,
                                      const struct merger_input *input)
{
    return input->source == worker->suspect.source &&
           input->fetched->index == worker->suspect.partition;
}

/* Set by SIGTERM. */
extern volatile sig_atomic_t worker_is_stopping;

/* worker_start.c: all steps before the first fetch from the sources. */
MUST_USE enum err worker_start(struct worker *worker);
/* Leaves the group and frees all, also after a failed start. */
void worker_close(struct worker *worker);

/* worker_script.c: loads the processor, if there is one. */
MUST_USE enum err worker_script_open(struct worker *worker);
/* Each calls the script and queues its output. If the call stops the pipeline,
 * it first commits all earlier calls. */
MUST_USE enum err worker_script_record(struct worker *worker,
                                       const struct merger_input *from);
MUST_USE enum err worker_script_due(struct worker *worker);
/* reason_is_old_null(), but only while a leader may be that old: a producer can
 * send such a record too. */
bool worker_is_old_null(const struct worker *worker,
                        const struct record *record);

/* worker_source.c: prepares a receiver for all partitions, from offset 0. */
MUST_USE enum err worker_open_receiver(struct worker *worker,
                                       struct receiver *receiver);
/* Joins the group, and reads its offsets. */
MUST_USE enum err worker_source_open(struct worker *worker);
/* Moves to the offsets at which the worker continues. Clears the state after a
 * reset to the start, and fails after another rewind. */
MUST_USE enum err worker_source_seek(struct worker *worker);
/* After a fetch: logs that the partition was cut, or that records were deleted
 * before they were read. */
void worker_source_note_losses(struct worker *worker,
                               const struct merger_input *input);
/* Tells the group and the broker that it is alive. Long loops call it often. */
MUST_USE enum err worker_heartbeat(struct worker *worker);

/* worker_checkpoint.c: asks for the stored checkpoint and the topics' ids. */
MUST_USE enum err worker_checkpoint_load(struct worker *worker);
/* Whether an operator has run `cluster accept-loss` for it. */
bool worker_is_accepted(const struct worker *worker, enum mismatch mismatch);
/* Compares the restored state and the outputs with the last checkpoint. */
MUST_USE enum err worker_checkpoint_check(struct worker *worker);
/* worker_forced.c: fails at the first start after `promote --force`, unless the
 * output ends at the marks of the checkpoint. */
MUST_USE enum err worker_check_forced(struct worker *worker);
/* After a flush: moves the output's marks. Fails if earlier output is lost. */
MUST_USE enum err worker_checkpoint_note_output(struct worker_output *output);
/* After the script is loaded: asks for a checkpoint if its delays are new. */
void worker_checkpoint_note_script(struct worker *worker);
/* The present checkpoint, for NAME.state or for the metadata of an offset. */
struct str worker_checkpoint_text(struct worker *worker, bool is_for_state,
                                  struct arena *arena);
/* At the start: whether a new checkpoint would only repeat the last one. */
bool worker_checkpoint_is_stored(struct worker *worker);

/* worker_epochs.c: finds where the epoch of each mark ends; for a mark without
 * one, the present epoch and the log's end. out: by partition, in the arena. */
MUST_USE enum err worker_find_epoch_ends(struct worker *worker, struct str name,
                                         const struct checkpoint_topic *marked,
                                         struct arena *arena,
                                         struct checkpoint_mark **out);

/* worker_merge.c: lists the partitions of the opened receivers. */
void worker_merge_open(struct worker *worker);
/* Chooses the partitions of the next fetch, and returns how long it may wait.
 */
int worker_merge_prepare_fetch(struct worker *worker);
/* begun_ms: client_now_ms() before the fetch. */
void worker_merge_note_fetch(struct worker *worker, int64_t begun_ms);
/* Returns the time up to which entries are due. */
int64_t worker_merge_advance(struct worker *worker);
/* Whether timers must free room in the state. */
bool worker_is_tight(const struct worker *worker);
/* The next record to handle. A commit covers all records before it. */
struct checkpoint_mark worker_position_of(const struct merger_input *input);
/* The time for timers, and for the worker's own records. It distrusts a large
 * jump ahead, as retention does. A leader that has not seen the jump would
 * reject such a record, and the next worker would trust the new time. */
int64_t worker_read_wall_ms(struct worker *worker);
/* After the script is loaded. STORE_NEVER if no entry has a time. */
int64_t worker_next_due_ms(const struct worker *worker);

/* worker_writers.c: after the state is restored. */
void worker_writers_open(struct worker *worker);
void worker_writers_close(struct worker *worker);
/* Between fetches: asks how far the earlier pipelines are, if that is due. */
void worker_writers_poll(struct worker *worker);
/* Whether an earlier pipeline keeps the clock before due_ms. */
bool worker_writers_blame(const struct worker *worker, int64_t due_ms,
                          struct writers_blame *out);

/* worker_wait.c: reports what the clock waits for, if that has changed. */
void worker_wait_report(struct worker *worker);

/* worker_tables.c: reads the state, up to the worker's own first record. */
MUST_USE enum err worker_restore_state(struct worker *worker);
/* The part of `memory` that the lookups leave to the state. */
size_t worker_state_room_bytes(const struct worker *worker);
/* Reads the lookups up to their present ends. */
MUST_USE enum err worker_read_lookups(struct worker *worker);

/* worker_output.c */
MUST_USE enum err worker_output_open(struct worker_output *output);
/* Queues a record. partition: -1 chooses it. cause: the record that is read. */
MUST_USE enum err worker_output_add(struct worker_output *output,
                                    const struct batch_record *record,
                                    int32_t partition,
                                    struct worker_place cause);
/* Sends the queued records, and waits for the answers. */
MUST_USE enum err worker_output_flush(struct worker_output *output);
/* Whether worker_commit() would write anything. */
bool worker_has_changes(const struct worker *worker);
/* Commits the output, the changed state and the offsets together. */
MUST_USE enum err worker_commit(struct worker *worker);

/* worker_report.c: the memory of the state and the lookups. */
size_t worker_tables_bytes(const struct worker *worker);
/* After a commit. */
void worker_report_counters(struct worker *worker);
/* name: "checked", "restored", "passed" or "alive". */
void worker_report_event(const char *name);
/* A tm_log_cb. */
void worker_report_log(void *arg, enum trace_level level, struct str text);
/* Tells `doctor` which lookup has half-deleted keys, if that has changed. */
void worker_report_lookups(struct worker *worker);
void worker_report_wait(const struct worker_wait *wait);
/* Notes a failed call of the script. */
void worker_report_error(struct worker *worker, struct worker_place place,
                         struct str key, struct str reason);
/* Sends the noted errors and the script's metrics, at most once a second. */
void worker_report_script(struct worker *worker);
/* The last rows. err: of the whole run. */
void worker_report_end(struct worker *worker, enum err err);

#endif
