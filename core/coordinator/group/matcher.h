/* matcher.h - matches the regular expressions of consumer groups against the
 * names of topics.
 *
 * Groups with the same expression share its matches. An expression is matched
 * once against all topics, and later only against new ones. One job at a time
 * does that on a disk thread. Control loop. */
#ifndef COORD_MATCHER_H
#define COORD_MATCHER_H

#include "base/trace.h"
#include "cluster/controller/controller.h"
#include "coordinator/consumer/consumer_group_core.h"

enum { MATCHER_EXPRESSIONS_MAX = 1000 }; /* distinct ones, of all groups */

/* One group. Set the first field, and leave the rest zero. */
struct matcher_user {
    struct consumer_group *group;
    struct map uses; /* private; by expression */
};

/* Set the first two fields, and leave the rest zero. */
struct matcher {
    struct controller *controller;
    /* The group has got new matches. Carry out the effects; they release no
     * answer. */
    void (*matched)(struct matcher_user *user,
                    struct consumer_effects *effects);

    struct map patterns;       /* private from here on; by expression */
    const struct image *image; /* that the patterns have seen; NULL: none */
    struct matcher_job *job;   /* NULL: none runs */
    bool is_due;               /* another job must follow it */
    struct trace_gate lines;
    struct trace_gate overlap_lines;
};

/* Whether a member may subscribe with the expression. */
bool matcher_has_room(const struct matcher *matcher, struct str expression);
/* Why the matches of the expression may have gaps, such as "is too complex";
 * else NULL. The problem lasts as long as a member has the expression. */
const char *matcher_problem(const struct matcher *matcher,
                            struct str expression);
/* Call it after each event of the group, before its effects are carried out.
 * Matches that are already known go to the group at once, and add effects. */
void matcher_follow(struct matcher *matcher, struct matcher_user *user,
                    struct consumer_effects *effects);
/* Call it before the group is closed. After the last group, the matcher has no
 * memory and makes no call. */
void matcher_leave(struct matcher *matcher, struct matcher_user *user);
/* Topics may have been created or deleted. */
void matcher_update(struct matcher *matcher);

#endif
