/* lag.h - how far groups are behind the partitions that they read, and how fast
 * both move.
 *
 * A group reads the partitions in which it has committed an offset, and those
 * that its last complete rebalance assigned. Members subscribe to whole topics,
 * so a group that has ever had one also reads the other partitions of the
 * topics in which it has committed. A pipeline's group reads only that
 * pipeline's sources. Every broker knows all this. Only the partitions that
 * this broker leads have numbers here, so the numbers of all brokers add up.
 *
 * The walk is left and taken up again in later turns of the control loop.
 * Groups and partitions that come meanwhile may be missing. */
#ifndef COORD_LAG_H
#define COORD_LAG_H

#include "cluster/controller/controller.h"
#include "cluster/replica/replicas.h"

struct lag_walk {
    const struct controller *controller; /* the caller's, as the next */
    const struct replicas *replicas;
    struct str *group_ids; /* private from here on; in the caller's arena */
    size_t count;
    size_t at;                /* of the next group */
    struct lag_place *places; /* of the group before that; owned */
    size_t places_count;
    size_t places_capacity;
    size_t place; /* the next one */
};

/* A group and a partition. Both rates are offsets a second, and cover the same
 * time where they can; -1: unknown. */
struct lag_rates {
    struct str group_id;
    struct str topic; /* borrowed for this turn; null: the group has left it */
    int32_t partition;
    /* Borrowed for this turn. NULL: this broker does not lead the partition,
     * and has none of the following numbers. */
    struct replica *replica;
    const struct offset *offset; /* the same; NULL: nothing is committed */
    int32_t owner; /* its member's place in the group, from 1; 0: none */
    int64_t next;  /* the first offset that the group has not read */
    /* Its lag: the records from `next` to the high watermark, without the
     * markers and aborted records at the end. Without a commit, all stored
     * records count. A queue adds its open records. */
    int64_t records;
    int64_t lost; /* the part of `records` that was deleted */
    double produced;
    double consumed;       /* by the committed offset */
    int64_t position;      /* lag_view_position() */
    int64_t chosen_offset; /* as in struct offset */
};

/* A group's partition of a view. */
struct lag_view_place {
    struct str group_id;
    struct uuid view_id;
    int32_t partition;
    int64_t first;    /* where it has begun, if it has no offset; may be 0 */
    int64_t at_least; /* it is taken to have read up to here; may be 0 */
};

/* Control loop. Several clients commit only behind the last record that a view
 * has shown them. Gives the offset up to which this broker has skipped records
 * for the group since then; its lag counts from there. -1: there is none, or
 * the topic is not a view. For a queue of any topic, it gives the offset at
 * which a consumer would have the same lag. */
int64_t lag_view_position(const struct controller *controller,
                          const struct replicas *replicas,
                          const struct lag_view_place *place);

/* Control loop. Whether the share group's queue in this partition would start
 * at the first record, if a worker created it now. */
bool lag_queue_starts_first(const struct controller *controller,
                            const struct lag_view_place *place);

/* Control loop. The lag of a group that reads `next` next. */
int64_t lag_records(struct replica *replica, int64_t next);

/* Control loop. only: a group; null: all. arena: keeps the names of the groups.
 */
void lag_walk_begin(struct lag_walk *walk, struct str only,
                    struct arena *arena);
/* Control loop. Looks at the next partition; false: there are no more. */
MUST_USE bool lag_walk_next_rates(struct lag_walk *walk, struct lag_rates *out);
/* Frees the walk's own memory; also before its end. */
void lag_walk_end(struct lag_walk *walk);

#endif
