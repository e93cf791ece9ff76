/* assigned.h - writes the assignment of a consumer as JSON. Any thread. */
#ifndef COORD_ASSIGNED_H
#define COORD_ASSIGNED_H

#include "consumer/consumer_group_core.h"
#include "meta/topics_core.h"
#include <stdio.h>

/* Writes {"topic":[0,1]}, or null if the bytes cannot be read. */
void assigned_write_json(FILE *out, struct str bytes);
/* The same for a member of a consumer group. Deleted topics are left out. */
void assigned_write_set(FILE *out, const struct consumer_partitions *set,
                        const struct topics *topics);

#endif
