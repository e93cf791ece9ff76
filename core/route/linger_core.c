/* linger_core.c - counts the open parts of one loop. */
#include "route/linger_core.h"

#include "base/must.h"

int64_t linger_add(struct linger *linger, size_t bytes, int64_t now_ms)
{
    if (now_ms - linger->last_ms >= LINGER_FORGET_MS) {
        linger->expected = 0;
        linger->peak = 0;
    }
    linger->last_ms = now_ms;
    linger->waiting++;
    linger->open++;
    linger->peak = MAX(linger->peak, linger->open);
    if (bytes > LINGER_PART_BYTES_MAX ||
        linger->waiting >= linger->expected - linger->expected / 4) {
        return 0;
    }
    return MIN(linger->expected / LINGER_PARTS_PER_MS, (int32_t)LINGER_MS_MAX);
}

void linger_release(struct linger *linger)
{
    linger->expected = linger->peak;
    linger->peak = 0;
    linger->waiting = 0;
}

void linger_finish(struct linger *linger)
{
    must(linger->open > linger->waiting);
    linger->open--;
}
