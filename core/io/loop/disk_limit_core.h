/* disk_limit_core.h - decides whether a disk is slow or saturated.
 *
 * Only a lasting state counts, so a burst or a checkpoint gives no verdict.
 * Pure; times are monotonic. */
#ifndef RUN_DISK_LIMIT_CORE_H
#define RUN_DISK_LIMIT_CORE_H

#include "base/base.h"

enum {
    DISK_LIMIT_SLOW_MS = 50, /* for a sync, or for the wait in a queue */
    DISK_LIMIT_LASTING_MS = 10000,
    DISK_LIMIT_SYNCS_MIN = 5,
    DISK_LIMIT_LEAD_MAX = 32, /* so many quick syncs end any spell */
    /* More than one for each loop, whose jobs may wait for each other. */
    DISK_LIMIT_JOBS_MIN = 20,
};

/* A time in which most syncs were slow. Zero is valid. */
struct slow_spell {
    int64_t first_ms; /* when its first slow sync ended */
    int64_t last_ms;
    int64_t count;      /* of slow syncs */
    int64_t average_ms; /* of the latest slow syncs */
    int32_t lead;       /* of slow syncs over quick syncs; 0: no spell */
};

/* The jobs that wait for a thread. */
struct disk_queue {
    int64_t waiting;
    int64_t lasted_ms; /* since the queue was last empty */
    int64_t taken;     /* jobs that got a thread in that time */
};

/* Counts a sync that has just ended. */
void disk_limit_note_sync(struct slow_spell *spell, int64_t took_ms,
                          int64_t now_ms);
bool disk_limit_is_slow(const struct slow_spell *spell, int64_t now_ms);
/* Estimates how long a new job waits. */
int64_t disk_limit_wait_ms(struct disk_queue queue);
bool disk_limit_is_saturated(struct disk_queue queue);

#endif
