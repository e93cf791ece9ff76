/* delays_core.h - how long the answer to a failed login waits.
 *
 * The delay grows with the failures of one user name at one address. The table
 * has a fixed size, and a pair can displace another one. Pure. Zero is a valid
 * empty table. */
#ifndef SASL_DELAYS_CORE_H
#define SASL_DELAYS_CORE_H

#include "base/str.h"

enum {
    DELAYS_FIRST_MS = 100, /* as in Kafka */
    DELAYS_LONGEST_MS = 5000,
    DELAYS_SHORT_COUNT = 10, /* failures, after which each doubles the delay */
    DELAYS_FORGET_MS = 60000,
    DELAYS_SLOTS = 256,
};

struct delays {
    struct delays_slot {
        uint64_t hash;
        int64_t failed_ms;
        uint32_t failures;
    } slots[DELAYS_SLOTS]; /* private */
};

/* Counts a failure, and returns its delay in milliseconds. */
int64_t delays_fail(struct delays *delays, struct str user, struct str address,
                    int64_t now_ms);

#endif
