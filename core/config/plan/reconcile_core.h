/* reconcile_core.h - selects the items of a plan that an occasion carries out.
 * Pure; any thread. */
#ifndef PLAN_RECONCILE_CORE_H
#define PLAN_RECONCILE_CORE_H

#include "config/plan/declared_core.h"
#include "config/plan/plan.h"

enum reconcile_occasion {
    RECONCILE_SINGLE_START,
    RECONCILE_RELOAD, /* SIGHUP */
    RECONCILE_CLUSTER_START,
    RECONCILE_AUTO_CREATE,
    RECONCILE_APPLY,
};

/* How a declaration relates to the metadata, from harmless to dangerous. */
enum reconcile_age {
    RECONCILE_UNSET = 1, /* the metadata has no value that could be lost */
    RECONCILE_EDITED,    /* the declaration is newer than the stored value */
    RECONCILE_OUTDATED,  /* the stored value is newer, or may be */
};

enum reconcile_action { RECONCILE_IGNORE, RECONCILE_WARN, RECONCILE_RUN };

/* is_new: the item's topic is created on this occasion. */
enum reconcile_action reconcile_select(enum reconcile_occasion occasion,
                                       enum plan_kind kind, bool is_new,
                                       enum reconcile_age age);

/* The age of an item with plugins, or of a view, in a plan for this state. */
enum reconcile_age reconcile_plugin_age(const struct plan_item *item,
                                        const struct state *state,
                                        const struct declared *declared);

/* The same for an item of security. auth_version: that of the stored facts when
 * the declarations were noted; only later declarations count as edited. */
enum reconcile_action reconcile_select_policy(enum reconcile_occasion occasion,
                                              const struct policy_item *item,
                                              const struct auth *auth,
                                              const struct declared *declared,
                                              int64_t auth_version);
bool reconcile_policy_is_edited(const struct auth_change *change,
                                const struct declared *declared,
                                int64_t auth_version);

/* An alert follows the rules of a pipeline. Only an apply deletes it. */
enum reconcile_action reconcile_select_alert(enum reconcile_occasion occasion,
                                             const struct alert_item *item,
                                             const struct declared *declared);

#endif
