/* split_advice.h - collects the advice on partitioners from the rows of
 * plugin.stats. Brokers that give the same remedy for a topic share an entry.
 */
#ifndef CLI_SPLIT_ADVICE_H
#define CLI_SPLIT_ADVICE_H

#include "base/jsontree.h"

struct split_advice {
    struct split_advice *next;
    struct str topic;
    struct str problem; /* with the figures of the first broker */
    struct str remedy;
    int64_t broker; /* the first one; negative on a single broker */
    int32_t others; /* further brokers */
};

/* The one lane in which a broker has seen a producer. */
struct split_lane {
    struct split_lane *next;
    struct str topic;
    int64_t producer_id;
    int64_t index;
};

/* Zero is valid. */
struct split_advices {
    struct split_advice *first;
    struct split_lane *lanes;
};

/* Adds the row's advice to the list, if it has any. */
void split_advice_add(struct split_advices *all, const struct jsontree *row,
                      struct arena *arena);
/* The problem, after its topic and its brokers. */
struct str split_advice_text(const struct split_advice *advice,
                             struct arena *arena);

#endif
