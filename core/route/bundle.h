/* bundle.h - the parts that a loop sends to one broker in one turn share a
 * call. Needs feature level 8.
 *
 * The broker reports the results of each of its turns in one early reply. So a
 * slow home does not delay the results of the other homes.
 *
 * For delivery.c. Any loop. */
#ifndef ROUTE_BUNDLE_H
#define ROUTE_BUNDLE_H

#include "route/delivery.h"

enum {
    BUNDLE_PARTS_MAX = 1024,
    BUNDLE_BYTES_MAX = 1 << 20, /* only a single part may be larger */
};

/* Sends the part to its `via` by the end of the turn, and calls done later. */
void bundle_add(const struct route *route, struct delivery *delivery);
/* Sends the waiting parts for the broker now, so that no call passes them. */
void bundle_flush(const struct route *route, int32_t via);
/* Forgets the part, without a call of done. */
void bundle_remove(struct delivery *delivery);

#endif
