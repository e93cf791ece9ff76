/* committed_steps.h - stores the steps of transactions, in the same batches as
 * plain offset commits and in order with them. Control loop. */
#ifndef COORD_COMMITTED_STEPS_H
#define COORD_COMMITTED_STEPS_H

#include "coord/committed.h"

/* Caller's memory, in use until done. */
struct committed_step {
    const struct command_change_transactions_step *command;
    size_t bytes; /* that it adds to a command, roughly */
    /* Never inside committed_steps_add(). After ERR_NONE, the step's command is
     * the last one that was applied. */
    void (*done)(struct committed_step *step);
    /* Out. ERR_INVALID_TXN_STATE: the step did not fit the state. Else those of
     * controller_change(), or ERR_NOT_COORDINATOR. */
    enum err err;

    struct list node; /* private from here on */
    uint64_t arrival;
};

/* Only during a tenure. The step leaves at the end of this turn, or as soon as
 * the batch under way is stored. Steps are applied in the order of the calls.
 */
void committed_steps_add(struct coordinator *coordinator,
                         struct committed_step *step);

/* The functions below are for committed.c. */

/* Maps each group to the first open step with offsets of it. */
void committed_steps_index(struct committed *committed, struct map *groups);
/* Makes committed->steps_change of the first open steps, up to one with offsets
 * that arrived after `before`. False: there is none to propose. */
bool committed_steps_gather(struct committed *committed, uint64_t before);
/* Answers all steps that have not been proposed yet with err. */
void committed_steps_refuse_open(struct committed *committed, enum err err);

#endif
