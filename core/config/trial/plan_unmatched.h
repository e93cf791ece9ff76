/* plan_unmatched.h - warns of a trial that matches nothing: a join without a
 * pair, or a lookup that finds no row. */
#ifndef TRIAL_PLAN_UNMATCHED_H
#define TRIAL_PLAN_UNMATCHED_H

#include "plugin/format/decoder.h"

struct plan_item;

/* A source or a lookup in one trial. Start with zero, and set the topic. */
struct unmatched_side {
    struct str topic;
    int32_t calls; /* that took a record of the source, or missed the lookup */
    bool has_match;
    struct str shape;  /* of its first key, such as "a number"; null: none */
    bool is_composite; /* that key equals no single value */
    bool is_single;    /* that key is not a record */
};

/* Notes the shape of the first key. It has the names of fields, but no value.
 */
void unmatched_see_key(struct unmatched_side *side,
                       const struct decoder *decoder,
                       const struct record *record, struct arena *arena);

struct unmatched_join {
    const struct unmatched_side *sources; /* two */
    bool is_by_key;                       /* and not by a field */
    bool is_partial; /* the trial lacks some records of the sources */
    bool may_quote;
};

/* Call it if the join has emitted no pair. */
void unmatched_warn_of_join(const struct unmatched_join *join,
                            struct plan_item *item, struct arena *arena);
/* Call it if the trial has all rows of the lookup, and there are some. */
void unmatched_warn_of_lookup(const struct unmatched_side *lookup,
                              bool may_quote, struct plan_item *item,
                              struct arena *arena);

#endif
