/* assigning.h - which assignor a group has, and when it is asked.
 *
 * Each generation of a group with an assignor gets a planner. A stable group
 * rebalances when its assignor is attached, replaced or detached.
 * A consumer group decides that itself, and each of its plans gets a planner.
 * Control loop; only for files of coordinator/group/. */
#ifndef COORD_ASSIGNING_H
#define COORD_ASSIGNING_H

#include "coordinator/group/coordinator.h"

struct attachment;
struct consumer_plan;
struct hosted;
struct planner;

/* A part of struct hosted. */
struct assigning {
    uint64_t index;          /* of this generation's attachment; 0: none */
    struct planner *planner; /* kept until a plan is in force as a whole */
    bool is_settled;         /* the outcome of this generation is noted */
    char *note;              /* that outcome, for people; NULL: unknown */
    /* Of a consumer group, whose `planner` runs a plugin. */
    struct planner *built_in;
    struct consumer_plan *waiting; /* until its plugin is loaded */
};

/* For a group that was just opened. */
void assigning_init(struct hosted *hosted);
void assigning_fini(struct hosted *hosted);
/* Call it after each event of a classic group. It may add effects. */
void assigning_follow(struct hosted *hosted, struct group_effects *effects);
/* Runs a plan of a consumer group, and tells the group in a later turn. plan:
 * taken over. */
void assigning_run_plan(struct hosted *hosted, struct consumer_plan *plan);
/* The assignor that the metadata names; NULL: none. */
const struct attachment *
assigning_find_wanted(const struct coordinator *coordinator,
                      struct str group_id);
/* The name of the group's assignor; null: it has none. */
struct str assigning_name(const struct coordinator *coordinator,
                          struct str group_id);

#endif
