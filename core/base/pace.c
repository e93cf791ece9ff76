/* pace.c - steps are added to the newer span. When that is full, it replaces
 * the older one. */
#include "base/pace.h"

#include "base/base.h"

enum {
    PACE_SPAN_MS = 15000,
    PACE_MEASURED_MS_MIN = 1000,
    /* Kafka's clients commit every 5 s, and poll at least every 5 minutes. */
    PACE_PATIENCE_MS_MIN = 15000,
    PACE_PATIENCE_MS_MAX = 600000,
};

void pace_step(struct pace *pace, int64_t elapsed_ms, int64_t distance)
{
    if (elapsed_ms < 0 || elapsed_ms > PACE_PATIENCE_MS_MAX || distance < 0 ||
        distance > UINT32_MAX - pace->newer.distance) {
        *pace = (struct pace){0};
        return;
    }
    pace->newer.ms += (uint32_t)elapsed_ms;
    pace->newer.distance += (uint32_t)distance;
    pace->interval_ms = MAX(pace->interval_ms, (uint32_t)elapsed_ms);
    if (pace->newer.ms >= PACE_SPAN_MS) {
        *pace = (struct pace){.older = pace->newer,
                              .interval_ms = (uint32_t)elapsed_ms};
    }
}

struct pace_rate pace_rate(const struct pace *pace, int64_t idle_ms)
{
    int64_t patience_ms =
        MIN(MAX(2 * (int64_t)pace->interval_ms, (int64_t)PACE_PATIENCE_MS_MIN),
            (int64_t)PACE_PATIENCE_MS_MAX);
    int64_t late_ms = MAX(idle_ms - pace->interval_ms, (int64_t)0);
    int64_t ms = pace->newer.ms;
    int64_t distance = pace->newer.distance;
    double fade = 1;

    if (idle_ms > patience_ms) {
        return (struct pace_rate){0, INT64_MAX};
    }
    /* A long span holds a pause, and says little once steps come again. */
    if (pace->older.ms <= 2 * PACE_SPAN_MS || ms < PACE_MEASURED_MS_MIN) {
        ms += pace->older.ms;
        distance += pace->older.distance;
    }
    if (ms == 0 || ms + late_ms < PACE_MEASURED_MS_MIN) {
        return (struct pace_rate){-1, INT64_MAX};
    }
    if (late_ms > 0) {
        fade -= (double)late_ms / (double)(patience_ms - pace->interval_ms);
    }
    return (struct pace_rate){fade * (double)distance * 1000 /
                                  (double)(ms + late_ms),
                              ms + MAX(idle_ms, (int64_t)0)};
}
