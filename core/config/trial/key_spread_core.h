/* key_spread_core.h - counts the keys that a partitioner spreads over several
 * partitions. Pure; one thread. */
#ifndef TRIAL_KEY_SPREAD_CORE_H
#define TRIAL_KEY_SPREAD_CORE_H

#include "config/plan/plan.h"

/* Zero is empty. */
struct key_spread {
    struct map keys; /* private */
    struct arena arena;
};

struct key_spread_record {
    struct str key; /* not null */
    int32_t partition;
    bool is_placed; /* by the plugin; otherwise its client has chosen */
    bool is_tombstone;
};

/* partitions: of the topic. */
void key_spread_add(struct key_spread *spread,
                    const struct key_spread_record *record, int32_t partitions);
/* Gives the counts, and frees the keys. A key that only clients have placed is
 * neither split nor stray. */
struct plan_spread key_spread_finish(struct key_spread *spread);

#endif
