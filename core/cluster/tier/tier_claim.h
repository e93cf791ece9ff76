/* tier_claim.h - makes this cluster the owner of its store.
 *
 * A claim runs by itself, and its caller looks at it from time to time. So the
 * caller can leave while the store hangs. Control loop. */
#ifndef TIER_TIER_CLAIM_H
#define TIER_TIER_CLAIM_H

#include "cluster/tier/tier.h"

enum { TIER_CLAIM_FAULTS_MAX = 20 };

enum tier_claim_kind {
    TIER_CLAIM_NONE, /* the cluster owns the store already */
    TIER_CLAIM_TAKE, /* from another cluster id */
    TIER_CLAIM_MEND, /* `owner` is missing or damaged, but an object is intact
                      */
    TIER_CLAIM_NEW,  /* `owner` is missing, and no topic is tiered */
};

struct tier_claim {
    bool has_ended;
    bool has_changed; /* the store, or the store's id */
    enum err err;
    struct why why;
    enum tier_claim_kind kind;
    /* The cluster id in `owner`, or "missing", or "damaged". */
    char found[UUID_TEXT_BYTES];

    /* Of a preview: */
    int64_t objects_count;
    int64_t checked_count;
    int64_t missing_count; /* or changed */
    int64_t unread_count;  /* the store has failed for another reason */
    struct why faults[TIER_CLAIM_FAULTS_MAX]; /* of the first of these */
    /* Objects that only the owner's copy of the metadata lists. */
    int64_t later_count;
    int64_t later_bytes;
    struct why copy_fault; /* why that copy is unreadable; empty: it is not */
};

/* found: that of a preview, which must still hold. Null: this is the preview.
 * *out: valid until tier_claim_leave().
 * Errors: ERR_NOT_FOUND (there is no store), ERR_BUSY. */
MUST_USE enum err tier_claim_begin(struct tier *tier, struct str found,
                                   const struct tier_claim **out,
                                   struct why *why);
/* The claim starts no further step. */
void tier_claim_leave(struct tier *tier);

#endif
