/* consumer_plan_core.h - one run of an assignor for a consumer group.
 *
 * The group hands out a plan in its effects. A plan is a copy, so it can be
 * worked on by another thread while the group changes.
 *
 *   a built-in assignor   consumer_plan_run()
 *   a plugin              the caller sets the topics' counts and calls
 *                         seating_lay_out(); consumer_plan_prepare(); the
 *                         plugin fills the seating; consumer_plan_finish()
 *
 * Then consumer_group_planned(), and consumer_plan_close().
 * Pure. One thread at a time. */
#ifndef CONSUMER_CONSUMER_PLAN_CORE_H
#define CONSUMER_CONSUMER_PLAN_CORE_H

#include "coordinator/consumer/consumer_group_core.h"
#include "plugin/tm/seating_core.h"

struct consumer_plan {
    enum consumer_assignor assignor;
    struct arena arena;
    struct seating seating; /* its generation is the epoch */

    struct uuid *topic_ids;         /* private from here on; by topic */
    struct consumer_seated *before; /* the last target */
    int32_t before_count;
    struct consumer_partitions *targets; /* by member; NULL: not finished */
};

/* Makes the whole plan with `uniform` or `range`. */
void consumer_plan_run(struct consumer_plan *plan);
/* Completes a seating whose partitions are laid out. Their owners are those of
 * the last target. */
void consumer_plan_prepare(struct consumer_plan *plan);
/* Turns the planned partitions of the seating into targets. */
void consumer_plan_finish(struct consumer_plan *plan);
void consumer_plan_close(struct consumer_plan *plan);

/* Call it once for each plan, also for a late one, unless the group was closed.
 * failure: why its plugin failed, or NULL if the plan is finished. */
void consumer_group_planned(struct consumer_group *group,
                            const struct consumer_plan *plan,
                            const char *failure, int64_t now_ms,
                            struct consumer_effects *out);
/* For a plan that has waited until its plugin was loaded. False: it is still in
 * time, so run it. True: only close it; the plugin plans a new epoch. */
MUST_USE bool consumer_group_replace_late(struct consumer_group *group,
                                          const struct consumer_plan *plan,
                                          int64_t now_ms,
                                          struct consumer_effects *out);

#endif
