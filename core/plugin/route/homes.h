/* homes.h - brings the parts of one lane to the leaders of their homes.
 *
 * A home is a partition of the lane's topic or of its dead letters. If those
 * were deleted, their parts go to the new TOPIC.dlq, without a producer id.
 * No abort could hide such a part, so in a transaction it is LANE_PART_LOST.
 *
 * The parts of a home are pipelined, and all that are
 * in flight take the same way, so they arrive in order. After a failure or a
 * change of leader the home is paused: its parts come back as LANE_PART_BUSY,
 * and `ready` tells the lane when to send them again.
 *
 * Belongs to the loop of its lane. */
#ifndef ROUTE_HOMES_H
#define ROUTE_HOMES_H

#include "plugin/route/delivery.h"
#include "plugin/route/lane_core.h"

struct homes;

struct homes_options {
    const struct route *route;
    struct env *env;
    struct delivery_target lane; /* its own partition */
    /* A paused home takes parts again. Called from a timer. */
    void (*ready)(void *arg, struct receipt_home home);
    void *arg;
};

/* A part or a probe on its way. Caller's memory, in use until done. */
struct homes_part {
    int64_t serial;      /* of a part's transaction; 0: none */
    bool is_one_of_many; /* its batch has LINGER_PARTS_MANY parts or more */
    /* Only for the lane's own partition: the part is in the log. */
    void (*written)(struct homes_part *part);
    void (*done)(struct homes_part *part);
    enum lane_part_result result; /* out, of a part */
    enum err err;                 /* out, of a part that was delivered */
    struct lane_probe probe;      /* out, of a probe */

    struct delivery delivery; /* private from here on */
    struct home *home;
    struct list node;
};

/* TOPIC.dlq, if it exists and has this partition. topic: NULL is accepted. */
const struct topic *homes_find_dead_letters(const struct image *image,
                                            const struct topic *topic,
                                            int32_t partition);

/* options: copied. */
struct homes *homes_open(const struct homes_options *options);
/* Parts in flight get their done now or later. Not from within a callback. */
void homes_close(struct homes *homes);
/* False if the metadata says that the home has no leader, too few in-sync
 * replicas, or a leader that is stopping; or if parts for it have been failing
 * for over a second. */
bool homes_takes_writes(const struct homes *homes, struct receipt_home address);
/* Calls part->done once, perhaps at once. batch: borrowed until then. */
void homes_send(struct homes *homes, struct receipt_home address,
                struct str batch, struct homes_part *part);
/* Ends the wait of the parts for the lane's own log, so that a batch that is
 * appended next does not pass them. */
void homes_release_own(struct homes *homes);
/* Asks the home for the producer's last committed part. Calls part->done once,
 * perhaps at once. */
void homes_probe(struct homes *homes, struct receipt_home address,
                 int64_t producer_id, struct homes_part *part);

#endif
