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
};

struct config_changes config_changes_of(const struct topics *topics,
                                        struct plan_item *items, size_t count);
void config_changes_fini(struct config_changes *changes);
/* The settings of a topic after the plan. It need not exist yet. */
struct topic_settings config_changes_apply(const struct config_changes *changes,
                                           struct str name);

struct retention retention_after(const struct config_changes *changes,
                                 struct str name);

#endif
