/* step_queue.h - the steps of transactions on their way into a command.
 * committed.c decides when a batch leaves. Control loop. */
#ifndef COORD_STEP_QUEUE_H
#define COORD_STEP_QUEUE_H

#include "cluster/controller.h"

/* Caller's memory, in use until done. */
struct queued_step {
    const struct command_change_transactions_step *command;
    size_t bytes; /* that it adds to a command, roughly */
    /* In a later call. After ERR_NONE, the step's command is the last one that
     * was applied. */
    void (*done)(struct queued_step *step);
    /* Out. ERR_INVALID_TXN_STATE: the step did not fit the state. Else those of
     * controller_change(), or ERR_NOT_COORDINATOR. */
    enum err err;

    struct list node; /* private from here on */
    uint64_t arrival;
};

struct step_queue {
    struct list open; /* struct queued_step, the oldest first */
    struct list proposed;
    struct controller_change change; /* of the proposed ones */
};

/* Maps each group to the first open step with offsets of it. */
void step_queue_index(struct step_queue *queue, struct map *groups);
/* Makes queue->change of the first open steps, without its done(). Stops at
 * bytes_max, and at offsets that arrived after `before`. False: there is no
 * step to propose. */
bool step_queue_gather(struct step_queue *queue, size_t bytes_max,
                       uint64_t before);
/* The change is done: ends it, and answers its steps. */
void step_queue_settle(struct step_queue *queue);
/* Answers all open steps with err. */
void step_queue_refuse_open(struct step_queue *queue, enum err err);

#endif
