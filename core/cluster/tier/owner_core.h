/* owner_core.h - the object `owner`, which ties a store to one cluster. Pure.
 */
#ifndef TIER_OWNER_CORE_H
#define TIER_OWNER_CORE_H

#include "base/uuid.h"

#define OWNER_NAME "owner"

enum { OWNER_BYTES = 128 }; /* more than its text has */

struct owner {
    struct uuid store_id;
    char cluster_id[UUID_TEXT_BYTES];
};

/* What a broker may do with the store. */
enum tier_standing {
    TIER_UNSET,     /* its config has no `tier` */
    TIER_UNCHECKED, /* it has not read `owner` yet, or that is being created */
    TIER_AWAY,      /* it cannot read `owner` */
    TIER_MISSING,   /* `owner` is missing, like an unmounted volume */
    TIER_FOREIGN,   /* `owner` has another store id, or another text */
    TIER_READ_ONLY, /* it has another cluster id */
    TIER_OWNED,
};

/* Whether the store is the one with the cluster's objects. Only then does a
 * missing object count as damage. */
static inline bool tier_is_readable(enum tier_standing standing)
{
    return standing >= TIER_READ_ONLY;
}

/* "away", "owned" and so on. */
const char *tier_standing_name(enum tier_standing standing);

struct str owner_encode(const struct owner *owner, char into[OWNER_BYTES]);
MUST_USE bool owner_decode(struct str text, struct owner *out);
/* TIER_FOREIGN, TIER_READ_ONLY or TIER_OWNED. */
enum tier_standing owner_judge(const struct owner *found,
                               const struct owner *own);

#endif
