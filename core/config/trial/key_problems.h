/* key_problems.h - finds stored keys that do not lie where their readers look
 * for them. For `tidemark doctor`. Only reads. Blocks. */
#ifndef TRIAL_KEY_PROBLEMS_H
#define TRIAL_KEY_PROBLEMS_H

#include "config/trial/plan_look.h"

/* Both texts are printable, and quote no key. */
struct key_problem {
    struct str text;
    struct str remedy;
};

struct key_problems {
    struct key_problem *items; /* sorted by their texts */
    size_t count;
};

/* Samples the topics that Kafka Streams reads behind a partitioner, and the
 * compacted topics and lookups. Records that cannot be read do not count. The
 * result is in the arena. */
struct key_problems key_problems_find(struct plan_look *look,
                                      struct arena *arena);

#endif
