/* plan_warnings.h - the consequences of a change as sentences for people.
 * Plans, commands and the console print the same ones. */
#ifndef PLAN_PLAN_WARNINGS_H
#define PLAN_PLAN_WARNINGS_H

#include "config/plan/plan.h"

/* In the arena, and printable. */
struct plan_warnings {
    struct str *texts; /* without "warning: " */
    size_t count;
};

struct plan_warnings plan_warnings_of(const struct plan_item *item,
                                      struct arena *arena);
/* "75 % of the last 100 records would go to another partition" */
struct str plan_moved_text(const struct plan_topic *topic, struct arena *arena);
/* "100 records", "at least 7 records". In the arena. */
const char *plan_loss_amount(const struct plan_loss *loss, struct arena *arena);

#define PLAN_STREAMS_REMEDY                                                    \
    "call repartition() on the stream of this topic, or use the partitioner "  \
    "murmur2"

/* the Kafka Streams groups "a", "b" */
struct str plan_streams_text(const struct str *groups, size_t count,
                             struct arena *arena);

#endif
