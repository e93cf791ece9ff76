/* plan_retention_core.h - how long topics keep their records after a plan.
 * Pure. */
#ifndef TRIAL_PLAN_RETENTION_CORE_H
#define TRIAL_PLAN_RETENTION_CORE_H

#include "config/plan/plan.h"

#define RETENTION_FOR_EVER INT64_MAX

/* The items that change the configs of topics. All borrowed. */
struct config_changes {
    const struct topics *topics;
    struct plan_item *defaults; /* NULL: they do not change */
    struct map by_topic;        /* items of PLAN_CREATE and PLAN_CONFIGS */
};

struct retention {
    int64_t ms;
    bool has_append_times;
    struct plan_item *shortened_by; /* NULL: the plan does not shorten it */
};

struct retention_range {
    int64_t shortest_ms;
    int64_t longest_ms;
};

struct config_changes config_changes_of(const struct topics *topics,
                                        struct plan_item *items, size_t count);
void config_changes_fini(struct config_changes *changes);
/* The settings of a topic after the plan. It need not exist yet. */
struct topic_settings config_changes_apply(const struct config_changes *changes,
                                           struct str name);

struct retention retention_after(const struct config_changes *changes,
                                 struct str name);
/* Of all topics that could hold jobs; without any, of the defaults. */
struct retention_range retention_of_all(const struct config_changes *changes);

/* Whether a record of this age has at most a fifth of its time left. */
static inline bool retention_is_near(int64_t retention_ms, int64_t age_ms)
{
    return age_ms >= retention_ms - retention_ms / 5;
}

#endif
