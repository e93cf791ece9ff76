/* lag.h - how far groups are behind the partitions that they read.
 *
 * A walk over all groups and the topics in which they have committed offsets;
 * it is left and taken up again in later turns of the control loop. Groups that
 * get their first offset meanwhile may be missing. */
#ifndef COORD_LAG_H
#define COORD_LAG_H

#include "cluster/controller.h"
#include "replica/replicas.h"

struct lag_walk {
    const struct controller *controller; /* the caller's, as the next */
    const struct replicas *replicas;
    struct str *group_ids; /* private from here on; in the caller's arena */
    size_t count;
    size_t at;
    bool is_inside; /* the group at which it stands: topic_id was met */
    struct uuid topic_id;
};

/* A group and a topic. Lag: the records between the committed offsets and the
 * high watermarks. Only partitions that this broker leads have a lag here, so
 * the numbers of all brokers add up. */
struct lag {
    struct str group_id;
    struct str topic;     /* borrowed for this turn */
    int32_t partitions;   /* with a committed offset; 0: all have expired */
    int64_t records;      /* the lag of these together */
    int64_t most_records; /* the largest of one partition */
};

/* Control loop. arena: keeps the names of the groups. */
void lag_walk_begin(struct lag_walk *walk, struct arena *arena);
/* Any thread, before the first lag_walk_next(): groups come sorted by name. */
void lag_walk_sort(struct lag_walk *walk);
/* Control loop. Looks at all partitions of the next pair; false: there are no
 * more. */
MUST_USE bool lag_walk_next(struct lag_walk *walk, struct lag *out);

#endif
