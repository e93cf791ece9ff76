/* reconcile_private.h - shared by reconcile.c and its parts. */
#ifndef PLAN_RECONCILE_PRIVATE_H
#define PLAN_RECONCILE_PRIVATE_H

#include "config/apply/reconcile.h"
#include "config/apply/steps_run.h"
#include "config/plan/plan_wait_core.h"

/* A declared topic or view that was missing at first, or was auto-created. */
struct reconcile_topic {
    /* The index at which an apply deleted it, or may have; 0: never. Of a
     * view, every deletion counts. */
    uint64_t deleted_at;
    bool is_listed;         /* in the table deleted_topics */
    bool lacks_serializers; /* they could not be stored */
};

/* A selected item. Unlike the item, it borrows nothing from the state. */
struct reconcile_change {
    enum plan_kind kind;
    struct step *step;
    struct settings_owner owner;
    const struct settings_plugin *plugins;
    int32_t plugins_count;
    int32_t partitions;        /* of the topic; 0: it does not exist */
    struct attachment *before; /* the plugins that the step replaces */
    int32_t before_count;
};

/* Each round runs the items of one phase. */
enum reconcile_phase {
    RECONCILE_FIRST, /* a reload: plugins of existing topics, and assignors */
    RECONCILE_SERIALIZERS, /* of topics that do not exist yet */
    RECONCILE_TOPICS,
    RECONCILE_PLUGINS,
    RECONCILE_VIEWS, /* that do not exist yet */
    RECONCILE_PIPELINES,
    RECONCILE_PHASES,
};

struct reconcile {
    struct reconcile_options options;
    struct reconcile_result result;
    struct env *env;
    struct arena arena;
    struct map topics; /* struct reconcile_topic, by name */
    /* Names of the topics whose item of a kind has run, or failed for good. */
    struct map finished[PLAN_KINDS];
    struct map ordered; /* the topics among these that keep_order has held */
    struct plan_unapplied unapplied; /* as of the last round */
    /* The topics whose former readers must lose their rights first. */
    struct map changed;
    struct work work;
    struct db_wait db_wait;
    void (*found_missing)(struct reconcile *reconcile);
    uint64_t start_index; /* of the state */
    bool has_warned;
    bool has_subjects; /* that are not compared yet */
    int conflicts;     /* rounds in which another change came first */

    struct arena round; /* holds the steps and changes of this round */
    enum reconcile_phase phase;
    struct reconcile_change *changes;
    struct steps_run run;
    struct env_timer retry;
};

/* reconcile_missing.c: fills reconcile->topics. done: perhaps at once. */
void reconcile_find_missing(struct reconcile *reconcile,
                            void (*done)(struct reconcile *reconcile));

/* reconcile_subjects.c: stores the schemas at its first call. An edited schema
 * with an error refuses a reload. done: perhaps at once. */
void reconcile_subjects(struct reconcile *reconcile,
                        void (*done)(struct reconcile *reconcile));

/* reconcile_policy.c: the last part, the security. so_far: is added to.
 * unapplied: these get no new readers; it takes the set over.
 * options->done: perhaps at once. */
void reconcile_policy_start(const struct reconcile_options *options,
                            const struct reconcile_result *so_far,
                            struct plan_unapplied unapplied);
/* Makes only the changes that must come before these topics: see
 * plan/policy_order_core.h. changed: borrowed. After a failure, the result
 * is_refused. */
void reconcile_policy_start_early(const struct reconcile_options *options,
                                  const struct map *changed);

/* reconcile_alerts.c: makes options->done first store the alerts. */
void reconcile_append_alerts(struct reconcile_options *options);

/* reconcile_exposure.c: sets options->flow_before, which lasts until done. Call
 * it before the first change. */
void reconcile_watch_exposure(struct reconcile_options *options);

/* reconcile_held.c: the `look` of a plan; arg: the options. Makes each item
 * need a flag if it may release expired records. */
void reconcile_guard_held(void *arg, struct plan_item *items, size_t count,
                          struct arena *arena);

/* reconcile_log.c: logs the plugins that a step has attached and removed. */
void reconcile_log_change(const struct reconcile_change *change);
/* Logs why the plugins of a step could not be attached. */
void reconcile_log_error(const struct reconcile_change *change);
/* Warns about an item that is not carried out. lines: counts the warnings. */
void reconcile_log_difference(const struct plan_item *item, size_t *lines);
/* Logs the warnings of an item that is about to run. */
void reconcile_log_warnings(const struct plan_item *item);
/* Warns that a table such as "views" waits for a higher feature level. */
void reconcile_log_level(const struct settings *settings, const char *subject,
                         int needed, int level);
/* Warns of each declared `narrow` and label that this level cannot store. */
void reconcile_log_topic_levels(const struct settings *settings, int level);
/* Ends these warnings with the remedy. */
void reconcile_log_remedy(const struct settings *settings, size_t lines);
/* The name of the config in messages. */
const char *reconcile_log_path(const struct settings *settings);

#endif
