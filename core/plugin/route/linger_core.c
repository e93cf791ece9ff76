/* linger_core.c - counts the open parts of one loop. */
#include "plugin/route/linger_core.h"

#include "base/must.h"

int64_t linger_add(struct linger *linger, size_t bytes, int64_t now_ms)
{
    int32_t parts_per_ms = linger->is_in_cluster ? LINGER_CLUSTER_PARTS_PER_MS
                                                 : LINGER_PARTS_PER_MS;

    if (now_ms - linger->last_ms >= LINGER_FORGET_MS) {
        linger->expected = 0;
        linger->peak = 0;
    }
    linger->last_ms = now_ms;
    if (linger->waiting++ == 0) {
        linger->first_ms = now_ms;
    }
    linger->open++;
    linger->peak = MAX(linger->peak, linger->open);
    if (bytes > LINGER_PART_BYTES_MAX ||
        now_ms - linger->first_ms >= LINGER_MS_MAX ||
        linger->waiting >= linger->expected - linger->expected / 4) {
        return 0;
    }
    return MIN((int64_t)linger->expected / parts_per_ms,
               linger->first_ms + LINGER_MS_MAX - now_ms);
}

/* Small groups keep the peak low, which would keep the groups small. So only a
 * much lower peak counts at once. */
void linger_release(struct linger *linger)
{
    int32_t expected = linger->expected;

    linger->expected = linger->peak < expected / 4
                           ? linger->peak
                           : MAX(linger->peak, expected - expected / 16);
    linger->peak = 0;
    linger->waiting = 0;
}

void linger_finish(struct linger *linger)
{
    must(linger->open > linger->waiting);
    linger->open--;
}
