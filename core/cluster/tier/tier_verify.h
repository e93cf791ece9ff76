/* tier_verify.h - checks stored objects for `tidemark cluster verify`. It reads
 * each trailer, and a block that this broker has found damaged. Control loop.
 */
#ifndef TIER_TIER_VERIFY_H
#define TIER_TIER_VERIFY_H

#include "cluster/tier/tier.h"

/* Caller's memory, in use until done. */
struct tier_verify {
    /* It begins with the object that ends above this offset. Out: the same for
     * the next call; -1: no object is left. */
    int64_t offset;
    bool only_damaged; /* it skips objects that tier_list_damage() lacks */
    void (*each)(struct tier_verify *verify, const struct tier_damage *damage);
    /* Within six seconds, even if the store hangs; perhaps at once. failure:
     * NULL, or why the store could not be read. */
    void (*done)(struct tier_verify *verify, const char *failure);
};

/* Checks some of the objects, and updates tier_list_damage(). objects: borrowed
 * for the call; may be NULL. */
void tier_verify(struct tier *tier, const struct tier_partition *objects,
                 struct tier_verify *verify);

#endif
