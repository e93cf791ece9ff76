/* plan_wait_core.h - which change must wait until another one is applied.
 *
 * A topic or a view that differs from the file may lack a declared mask. No
 * change may pass its records on, or give it readers. `apply`, a start and
 * SIGHUP all ask plan_must_wait(), and leave out a change that must wait.
 * Pure; any thread. */
#ifndef PLAN_PLAN_WAIT_CORE_H
#define PLAN_PLAN_WAIT_CORE_H

#include "config/plan/plan.h"
#include "metadata/model/lineage_core.h"

enum plan_cause {
    /* A broker has run steps that come before the change, and they failed. */
    PLAN_STEP_FAILED,
    /* The same in an earlier request of `apply`. The command line has no
     * metadata then, so it assumes more dependencies than a broker does. */
    PLAN_REQUEST_FAILED,
    /* A start or SIGHUP leaves a view or a topic's serializers as they are. */
    PLAN_NOT_SELECTED,
};

/* The resources that are not as the file declares. Zero is an empty set. */
struct plan_unapplied {
    enum plan_cause cause;
    struct map views;   /* private from here on */
    struct map sources; /* the name of one of these views, by its source */
    struct map others;  /* the remaining resources */
    struct map exposed; /* the topics and views that they should protect */
    struct map roles;   /* that may read these */
    struct arena arena;
};

/* Copies the names. */
void plan_unapplied_add(struct plan_unapplied *set, struct lineage_node node);
/* The same for the resource of an item, with the topics that it protects. */
void plan_unapplied_add_item(struct plan_unapplied *set,
                             const struct plan_item *item);
/* Empties the set, and keeps its cause. */
void plan_unapplied_clear(struct plan_unapplied *set);

struct plan_change {
    const struct policy_item *security; /* if set, the other fields are not */
    struct lineage_node node;           /* as the change would leave it */
    bool sets_lineup; /* sets serializers, a whole view or a whole pipeline */
    bool is_early;    /* a view that is safe before its source has changed */
    const struct topics *stored; /* not needed for PLAN_REQUEST_FAILED */
};

struct plan_change plan_change_of(const struct plan_item *item,
                                  const struct topics *stored);

/* If it returns true, `why` has the reason for the user. why: may be NULL. */
bool plan_must_wait(struct plan_change change,
                    const struct plan_unapplied *unapplied, struct why *why);

#endif
