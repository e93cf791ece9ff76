/* plan_look_private.h - what the parts of a look share. */
#ifndef PLAN_PLAN_LOOK_PRIVATE_H
#define PLAN_PLAN_LOOK_PRIVATE_H

#include "plan/plan_look.h"

/* A partition as its leader describes it. */
struct look_partition {
    struct disk *disk; /* of the leader; NULL: no leader has answered */
    /* For reading records: the asked broker's disk if it has the same records
     * as the leader, because that needs no requests. */
    struct disk *nearest;
    int64_t start;      /* the first offset ... */
    int64_t end;        /* ... and the one behind the last */
    int64_t stable_end; /* the last stable offset */
};

/* An existing topic whose records or readers matter for the plan. */
struct look_topic {
    const struct topic *topic;
    struct look_partition *partitions;
    struct map groups; /* that have offsets or members in it; by id */
    /* Its items; NULL: the plan has none of the kind. */
    struct plan_item *deletion;
    struct plan_item *growth;
    struct plan_item *partitioner;
    struct plan_item *cleanup;   /* makes retention or compaction stricter */
    struct topic_settings after; /* of cleanup */
};

/* The folder of a partition, for its disk. In the arena. */
static inline const char *plan_look_folder(const struct plan_look *look,
                                           const struct topic *topic,
                                           int32_t partition,
                                           struct arena *arena)
{
    return arena_printf(arena, "%s/log/%.*s-%d", look->folder,
                        STR_ARG(topic->name), (int)partition)
        .ptr;
}

/* plan_running.c: asks all brokers for their settings. Completes settings with
 * those of the asked broker, and gives its defaults for topics. */
MUST_USE enum err plan_running_read(struct plan_look *look,
                                    struct settings *settings,
                                    struct topic_settings *defaults,
                                    struct why *why);
/* plan_history.c: who set the values that would change. */
void plan_look_at_history(struct plan_look *look, struct plan_item *items,
                          size_t count, struct arena *arena);

/* plan_loss.c: whether a topic could lose records that it keeps today. */
bool plan_loss_is_possible(const struct topic_settings *before,
                           const struct topic_settings *after);
/* Sets the loss of used->cleanup. So many topics share the limits of reading.
 */
void plan_loss_count(const struct plan_look *look,
                     const struct look_topic *used, size_t topics,
                     struct arena *arena);

/* plan_keys.c: counts the keys that used->growth and used->partitioner would
 * move. So many topics share the limits of reading. */
void plan_keys_count(const struct plan_look *look,
                     const struct look_topic *used, size_t topics,
                     struct arena *arena);

#endif
