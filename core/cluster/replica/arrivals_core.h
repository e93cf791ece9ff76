/* arrivals_core.h - when the offsets of a partition became readable.
 *
 * A record's timestamp cannot tell that: its producer chooses it, and its
 * transaction may end much later. The marks are dense for the recent past, and
 * sparse for the last half hour. An offset never seems older than it is. Pure.
 * Zero is valid, and has no marks. */
#ifndef REPLICA_ARRIVALS_CORE_H
#define REPLICA_ARRIVALS_CORE_H

#include "base/base.h"
#include <stdint.h>

enum {
    ARRIVALS_SLOT_MS = 4000, /* has at most one mark */
    ARRIVALS_SPAN_MS = 1800000,
    ARRIVALS_MARKS = 32,
};

/* At this time, all offsets below the end were readable. */
struct arrival {
    int64_t at_ms;
    int64_t end;
    bool is_trimmed; /* the end excludes markers and aborted records */
};

struct arrivals {
    struct arrival marks[ARRIVALS_MARKS]; /* the oldest first */
    int32_t count;
};

/* Appends the mark. It replaces the marks that are not older, as after a clock
 * was set back. */
void arrivals_add(struct arrivals *arrivals, struct arrival mark);
/* The newest mark that is not after this time; NULL: there is none. */
struct arrival *arrivals_find(struct arrivals *arrivals, int64_t at_ms);

#endif
