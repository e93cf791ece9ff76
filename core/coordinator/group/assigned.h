/* assigned.h - writes the assignment of a consumer as JSON. Any thread. */
#ifndef COORD_ASSIGNED_H
#define COORD_ASSIGNED_H

#include "base/jsonwrite.h"
#include "coordinator/consumer/consumer_group_core.h"
#include "metadata/model/topics_core.h"

/* Adds {"topic":[0,1]}, or null if the bytes cannot be read. */
void assigned_write_json(struct json *outer, const char *name,
                         struct str bytes);
/* The same for a member of a consumer group. Deleted topics are left out. */
void assigned_write_set(struct json *outer, const char *name,
                        const struct consumer_partitions *set,
                        const struct topics *topics);

#endif
