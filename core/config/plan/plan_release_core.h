/* plan_release_core.h - the readers for which retention.ms would stop waiting.
 *
 * The caller knows the logs, and counts the records that this deletes. Pure. */
#ifndef PLAN_PLAN_RELEASE_CORE_H
#define PLAN_PLAN_RELEASE_CORE_H

#include "config/plan/plan.h"
#include "metadata/state/readers_core.h"

struct plan_release {
    struct plan_item *item;
    struct topic_reader reader;
    /* Only a queue's `start` changes, which counts where it has no offset. */
    bool keeps_offsets;
};

struct plan_releases {
    struct plan_release *items;
    size_t count;
};

/* Whether retention.ms deletes records with these settings. */
static inline bool plan_release_expires(const struct topic_settings *settings)
{
    return (settings->cleanup_policy & TOPIC_CLEANUP_DELETE) != 0 &&
           settings->retention_ms >= 0;
}

/* In the arena. */
struct plan_releases plan_releases_list(const struct state *state,
                                        struct plan_item *items, size_t count,
                                        struct arena *arena);
/* The released offsets within [start, end) that the reader has not finished. */
int64_t plan_release_count(const struct state *state,
                           const struct plan_release *release,
                           int32_t partition, int64_t start, int64_t end);
/* Makes the item need --allow-delete, unless it releases no expired record.
 * may_be_more: not all partitions were counted. */
void plan_release_guard(const struct plan_release *release, int64_t records,
                        bool may_be_more, struct arena *arena);

#endif
