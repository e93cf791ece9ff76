/* clocks_core.c - see clocks_core.h. */
#include "cluster/controller/clocks_core.h"

#include <stdlib.h>

static int clocks_compare_readings(const void *a, const void *b)
{
    int64_t left = ((const struct clock_reading *)a)->wall_ms;
    int64_t right = ((const struct clock_reading *)b)->wall_ms;

    return (left > right) - (left < right);
}

struct clocks_verdict clocks_judge(struct clock_reading *readings, size_t count,
                                   int64_t tolerance_ms)
{
    int64_t own_ms = readings[0].wall_ms;
    const struct clock_reading *early = &readings[(count - 1) / 2];
    const struct clock_reading *late = &readings[count / 2];
    const struct clock_reading *farther;
    int64_t skew_ms;

    qsort(readings, count, sizeof(*readings), clocks_compare_readings);
    farther = own_ms > early->wall_ms ? early : late;
    skew_ms = own_ms - farther->wall_ms;
    return (struct clocks_verdict){
        .median_ms = early->wall_ms,
        .late_median_ms = late->wall_ms,
        .has_majority =
            count > 1 && late->wall_ms - early->wall_ms <= tolerance_ms,
        .skew_ms = llabs(skew_ms) >= ENV_CLOCKS_DIFFER_MS ? skew_ms : 0,
        .reference = farther->node};
}
