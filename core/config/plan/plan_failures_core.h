/* plan_failures_core.h - the attached plugins that do not run on some broker.
 *
 * A plan shows such a plugin as a change, so that `apply` loads it again. */
#ifndef PLAN_PLAN_FAILURES_CORE_H
#define PLAN_PLAN_FAILURES_CORE_H

#include "base/jsontree.h"
#include "base/map.h"
#include "metadata/model/attachment_core.h"

struct plan_failure {
    struct str topic; /* empty: it is an assignor */
    enum attachment_stage stage;
    struct str text;  /* "x is not loaded on broker 2: REASON" */
    bool is_disabled; /* by its circuit breaker, which a load does not reset */
    bool is_planned;  /* an item of the plan shows it */
    struct plan_failure *next;          /* of all, the last row first */
    struct plan_failure *next_of_topic; /* likewise */
};

/* Zero is valid and empty. */
struct plan_failures {
    struct plan_failure *first;
    struct map by_topic; /* private from here on */
    struct map counts;   /* of failed records, by stage and topic */
    struct arena arena;
};

/* Takes a row of the verb plugin.list; arg: the struct plan_failures. */
void plan_failures_take(void *arg, const struct jsontree *row, struct str text);
/* Describes the plugins of this topic and stage that are not loaded, and marks
 * them as planned. Null: all are loaded. failures: may be NULL. */
struct str plan_failures_claim(struct plan_failures *failures, struct str topic,
                               enum attachment_stage stage,
                               struct arena *arena);
/* The records for which the plugins of this topic or view have failed on all
 * brokers, since they were loaded. failures: may be NULL. */
int64_t plan_failures_count(const struct plan_failures *failures,
                            struct str topic, enum attachment_stage stage,
                            struct arena *arena);
void plan_failures_fini(struct plan_failures *failures);

#endif
