/* plan_text.h - the items of a plan as lines for people. */
#ifndef PLAN_PLAN_TEXT_H
#define PLAN_PLAN_TEXT_H

#include "config/plan/plan.h"

/* It points to the change in the line above. */
enum { PLAN_MARK_WARNING = '^' };

/* All texts are printable: what users and clients wrote is escaped. */
struct plan_line {
    char mark;       /* + create, ~ change, - delete, ! error, ? unmanaged */
    struct str what; /* "topic orders partitions" */
    struct str text; /* "4 -> 12" */
    struct str note; /* "[error]"; may be empty */
};

/* Calls each for every line of the item. Texts are in the arena. */
void plan_tell(const struct plan_item *item, struct arena *arena,
               void (*each)(void *arg, const struct plan_line *line),
               void *arg);
/* The line of a setting that is not in force; its mark is '*'. */
struct plan_line plan_setting_line(const struct plan_setting *setting,
                                   struct arena *arena);
/* "Cluster ID (3 brokers, b1:9092), file /etc/config.lua". In the arena. */
const char *plan_title(const struct state *state, const char *file,
                       struct arena *arena);
/* "Plan: 1 to create, 2 to change." In the arena. */
struct str plan_summary(const struct plan *plan, struct arena *arena);

/* "from a, to b", or only the keys that differ: "paused false -> true".
 * before: null for a new pipeline. In the arena. */
struct str plan_pipeline_text(struct str before, struct str after,
                              struct arena *arena);

#endif
