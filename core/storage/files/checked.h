/* checked.h - which bytes of a segment had their CRC verified lately.
 *
 * A few stretches are remembered, for a second, and while the file does not
 * change. Any thread. */
#ifndef LOG_CHECKED_H
#define LOG_CHECKED_H

#include "base/base.h"
#include <pthread.h>

enum { CHECKED_STRETCHES = 16, CHECKED_MS = 1000 };

struct checked_stretch {
    uint64_t from;
    uint64_t to;
};

struct checked {
    pthread_mutex_t lock; /* private from here on; guards the rest */
    int64_t since_ms;
    uint64_t stamp;
    uint32_t count;
    struct checked_stretch list[CHECKED_STRETCHES]; /* sorted, apart */
};

/* Nothing was looked at yet. */
void checked_init(struct checked *checked);
/* Nobody may be in it. */
void checked_fini(struct checked *checked);
/* The bytes in [from, to) were; the shortest stretch goes when there are too
 * many. */
void checked_add(struct checked *checked, uint64_t from, uint64_t to);
/* Forgets all stretches if they are too old, or if stamp, which stands for the
 * file's size and time, has changed. */
void checked_expire(struct checked *checked, int64_t wall_ms, uint64_t stamp);
/* Whether all of [from, to) were, and that is remembered. */
bool checked_has(struct checked *checked, uint64_t from, uint64_t to);

#endif
