/* plan_judge.h - the plan's warnings for a change that comes from a command or
 * the console instead of a config file.
 *
 * The change is a JSON object, the request of the verb "consequences":
 *
 *   {"topics":["a"],"config":{"retention.ms":"1","cleanup.policy":null}}
 *   {"topics":["a"],"partitions":12}
 *   {"topics":["a","b"],"delete":true}
 *   {"topics":["a"],"delete":true,"keep":[70,0]}   a trim, by partition
 *   {"changes":[...]}                              as for security.change
 *
 * A config of null goes back to its default. A part that the broker would
 * refuse has no consequences. Only reads. Blocks. */
#ifndef TRIAL_PLAN_JUDGE_H
#define TRIAL_PLAN_JUDGE_H

#include "config/trial/plan_look.h"

struct consequence {
    struct str topic;  /* null: it is about security */
    struct str text;   /* printable; without "warning: " */
    const char *needs; /* "allow-delete", "allow-reveal" or NULL */
    /* Of a shorter retention, in the first warning of its topic: */
    int64_t freed_bytes;
    int64_t held_bytes;
};

struct consequences {
    struct consequence *items;
    size_t count;
    const char *denial; /* the caller may not make the change; NULL: it may */
    bool is_unchecked;  /* the only item says why */
};

/* Copies the texts to the arena. */
void plan_judge_add(struct consequences *list, struct str topic,
                    struct str text, struct arena *arena);
/* Names only the groups that the caller may describe. In the arena. */
struct consequences plan_judge(struct plan_look *look,
                               const struct jsontree *change,
                               struct arena *arena);

#endif
