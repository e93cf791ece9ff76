/* bundle.h - the parts that a loop sends to one broker in one turn share a
 * call. Needs feature level 8.
 *
 * The broker reports the results of each of its turns in one early reply. So a
 * slow home does not delay the results of the other homes.
 *
 * Any loop; a part stays on the loop that added it. */
#ifndef ROUTE_BUNDLE_H
#define ROUTE_BUNDLE_H

#include "cluster/rpc/mesh.h"
#include "wire/parts.h"

enum {
    BUNDLE_KIND = 2, /* of the call, on a PARTS link */
    BUNDLE_VERSION = 0,
    BUNDLE_PARTS_MAX = 1024,
    BUNDLE_BYTES_MAX = 1 << 20, /* only a single part may be larger */
};

struct bundle;

/* The bundles of one loop. */
struct bundles {
    struct mesh *mesh;
    struct budget *budget; /* pays for the messages until they have left */
    struct list open;      /* private */
};

/* A PARTS link of the calling loop. */
struct bundle_link {
    struct bundles *bundles;
    int32_t to;
    uint8_t shard;
};

/* Caller's memory, in use until done or bundle_remove(). */
struct bundle_part {
    struct remote_parts_part body; /* its batch is borrowed */
    void (*done)(struct bundle_part *part, enum err err);
    struct bundle *bundle; /* private from here on */
    int32_t place;
};

void bundles_init(struct bundles *bundles, struct mesh *mesh,
                  struct budget *budget);
/* Sends the part by the end of the turn, and calls done later. */
void bundle_add(struct bundle_link link, struct bundle_part *part);
/* Sends the link's waiting parts now, so that no other call passes them. */
void bundle_flush(struct bundle_link link);
/* Forgets the part, without a call of done. */
void bundle_remove(struct bundle_part *part);

#endif
