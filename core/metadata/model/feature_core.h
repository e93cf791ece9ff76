/* feature_core.h - refuses a feature until the cluster has reached its feature
 * level. Pure; any thread. */
#ifndef MODEL_FEATURE_CORE_H
#define MODEL_FEATURE_CORE_H

#include "base/err.h"

#define FEATURE_REMEDY                                                         \
    "upgrade all brokers, and check cluster.max_feature_level (see `tidemark " \
    "cluster status`)"

/* Errors: ERR_UNSUPPORTED_VERSION, with both levels and the remedy.
 * format: the subject and its verb, such as "queues need". Older command lines
 * search for "needs feature level", so that phrase must stay. */
enum err feature_require(int32_t level, int32_t needed, struct why *why,
                         const char *format, ...) PRINTF_LIKE(4, 5);
/* Adds a second remedy to that refusal, and returns err. why: may be NULL. */
enum err feature_suggest(struct why *why, enum err err, const char *remedy);

#endif
