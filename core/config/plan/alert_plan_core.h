/* alert_plan_core.h - the differences between `alerts` of a config and those of
 * the cluster. Pure. */
#ifndef PLAN_ALERT_PLAN_CORE_H
#define PLAN_ALERT_PLAN_CORE_H

#include "config/settings/settings_alerts.h"
#include "metadata/state/state_core.h"

/* Saved plans store these numbers. */
enum alert_action {
    ALERT_DELETE, /* these three are steps, in the order of an apply */
    ALERT_CREATE,
    ALERT_CHANGE,
    ALERT_BLOCKED, /* a deletion that needs --allow-delete */
    ALERT_ERROR,
    ALERT_UNMANAGED,
    ALERT_ACTIONS,
};

struct alert_item {
    enum alert_action action;
    struct alert_rule rule; /* as it shall be */
    struct alert_rule now;  /* its sql is null if the cluster lacks it */
    int64_t index;          /* of its last change or deletion; 0: none */
    const char *file;       /* NULL: it is unmanaged */
    int line;
    struct str error; /* of ALERT_ERROR, with the remedy */
    /* The trial of the query: see tools/plan/planned_alerts.h. */
    bool is_tried;
    const struct alert_row *rows;
    int32_t rows_count;
    struct str warning; /* null: none */
};

struct alert_plan {
    struct alert_item *items;
    size_t count;
};

/* The plan is in the arena, and borrows from the settings and the state. */
struct alert_plan alert_plan_compare(const struct settings *settings,
                                     const struct state *state,
                                     bool allow_delete, struct arena *arena);
/* The same for one alert, without --allow-delete. False: nothing differs. */
bool alert_plan_compare_one(const struct settings_alert *wanted,
                            const struct state *state, struct arena *arena,
                            struct alert_item *out);
/* Counts the items with this action. */
size_t alert_plan_count(const struct alert_plan *plan,
                        enum alert_action action);
/* Counts the items that an apply carries out. */
size_t alert_plan_count_steps(const struct alert_plan *plan);
/* The command that carries out a step. It borrows from the item. */
struct command alert_plan_command(const struct alert_item *item);

#endif
