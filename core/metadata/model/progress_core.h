/* progress_core.h - what the earlier commits of an offset say about its reader.
 *
 * It is stored, so that a reader's status outlives restarts and failovers. Most
 * commits leave it unchanged. It is not in the digest, and no command's result
 * may depend on it, except for `cut_from`, `cut_epoch`, `must_rejoin` and
 * `generation` after a cut. Pure. Zero is valid, and knows no earlier commit.
 */
#ifndef META_PROGRESS_CORE_H
#define META_PROGRESS_CORE_H

#include "base/base.h"
#include <stdint.h>

enum {
    PROGRESS_PATIENCE_MS_MIN = 30000,
    /* Kafka Connect commits once a minute. */
    PROGRESS_PATIENCE_MS_FIRST = 120000,
    /* A longer pause is taken for an outage, or for a quiet partition. */
    PROGRESS_INTERVAL_MS_MAX = 900000,
};

struct offset_progress {
    /* The time of the commit that set the offset, if later commits have only
     * repeated it; otherwise 0. */
    int64_t unchanged_since_ms;
    /* The offset before a cut lowered it (metadata/state/cuts_core.h), until
     * the next commit that counts; otherwise 0. */
    int64_t cut_from;
    int32_t cut_epoch;   /* the first leader epoch after that cut */
    int32_t patience_ms; /* 0: no two commits of a reader are known */
    int32_t generation;  /* of the group, when the offset last changed */
    bool is_reset;       /* the last commit was not a reader's */
    bool must_rejoin; /* the members of `generation` may not notice the cut */
};

/* A reader's commit that follows another commit. */
struct progress_commit {
    int64_t last_at_ms;
    int64_t at_ms;
    int32_t generation;
    bool is_repeat; /* it has the offset of the last commit */
};

struct offset_progress
progress_after_commit(struct offset_progress last,
                      const struct progress_commit *commit);

/* How long a healthy reader may take to commit a record. */
static inline int64_t
progress_patience_ms(const struct offset_progress *progress)
{
    return progress->patience_ms > 0 ? progress->patience_ms
                                     : PROGRESS_PATIENCE_MS_FIRST;
}

static inline bool progress_eq(const struct offset_progress *a,
                               const struct offset_progress *b)
{
    return a->unchanged_since_ms == b->unchanged_since_ms &&
           a->patience_ms == b->patience_ms && a->generation == b->generation &&
           a->is_reset == b->is_reset && a->cut_from == b->cut_from &&
           a->cut_epoch == b->cut_epoch && a->must_rejoin == b->must_rejoin;
}

#endif
