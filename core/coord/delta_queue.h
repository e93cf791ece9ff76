/* delta_queue.h - the deltas of consumer groups in the batches of committed.c.
 *
 * A delta may give a partition to a member that then fetches its offset. So it
 * follows all commits that were accepted before it was taken from its group.
 * Control loop. */
#ifndef COORD_DELTA_QUEUE_H
#define COORD_DELTA_QUEUE_H

#include "cluster/controller.h"
#include "consumer/consumer_group_core.h"

/* Caller's memory, in use until done. Set the first two fields, and leave the
 * rest zero. */
struct queued_delta {
    /* It has asked for a store. Set it to NULL before the group is closed. */
    struct consumer_group *group;
    void (*done)(struct queued_delta *delta); /* once, in a later turn */
    enum err err;                             /* out: that of the command */

    struct arena arena; /* private from here on */
    struct command_change_groups_group command;
    size_t bytes;     /* 0: not taken from the group yet */
    uint64_t arrival; /* of the first commit that may follow it */
    struct list node;
};

struct delta_queue {
    struct list open;
    struct list proposed;
    struct controller_change change;
};

/* Takes the deltas from their groups. arrival: that of the next commit. */
void delta_queue_take(struct delta_queue *queue, const struct state *state,
                      int64_t wall_ms, uint64_t arrival);
/* Makes queue->change of as many deltas as fit, except for its done().
 * before: the arrival of the first commit that stays behind. False: there is
 * no delta to propose. */
bool delta_queue_gather(struct delta_queue *queue, size_t bytes_max,
                        uint64_t before);
/* Ends queue->change, and calls done() of its deltas. */
void delta_queue_settle(struct delta_queue *queue);
/* Calls done() of the open deltas whose group was closed. */
void delta_queue_drop_closed(struct delta_queue *queue);

#endif
