/* loss_check.h - before a leader deletes records, the metadata notes the queues
 * and pipelines that have not finished them. If only retention.ms wants the
 * deletion, it ends at the first record that an awaited reader has not
 * finished.
 *
 * The checks of all partitions share one command. If no reader is behind, a
 * check writes nothing. */
#ifndef REPLICA_LOSS_CHECK_H
#define REPLICA_LOSS_CHECK_H

#include "base/trace.h"
#include "cluster/controller/controller.h"
#include "storage/log/log_expiry.h"
#include "storage/log/log_job.h"

/* One for each broker; belongs to the control loop. Each check pins its log, so
 * it is idle once the logs have closed and all changes have ended. */
struct loss_checker {
    struct controller *controller; /* private, all */
    struct list waiting;
    struct list running;
    int32_t searches; /* on reader threads */
    bool is_proposing;
    bool is_overdue;
    struct env_timer deadline;
    struct trace_gate warnings;
    struct env_task task;
    struct controller_change change;
};

/* Caller's memory, in use until done. */
struct loss_check {
    struct loss_checker *checker;
    struct log *log; /* stays open until done has returned */
    struct command_note_losses_partition deletion; /* the check completes it */
    void (*done)(struct loss_check *check);        /* in a later turn */
    void *arg;
    bool is_shared; /* the start, so the deletion needs a controller anyway */
    int64_t forced_end; /* the deletion below it waits for no reader */
    /* Out. The check has lowered deletion.end, and keeps the expired records
     * below this offset; 0: it keeps none. */
    int64_t held_end;
    /* Out. False: the leader was replaced, stops, or has no controller. */
    bool may_delete;
    struct call call; /* private from here on */
    int64_t lowest;   /* position of all readers */
    int64_t awaited;  /* the same of those for which retention.ms waits */
    struct log_old_search old;
    struct log_job job;
    struct list node;
};

/* controller: borrowed. */
void loss_check_init(struct loss_checker *checker,
                     struct controller *controller);
/* On the log's loop. */
void loss_check_start(struct loss_check *check);

#endif
