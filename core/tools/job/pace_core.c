/* pace_core.c - see pace_core.h. */
#include "tools/job/pace_core.h"

enum {
    PACE_ROUND_MS = 1000 / PACE_ROUNDS_A_SECOND,
    PACE_PAUSE_MS_MAX = 5000,
    PACE_PARTITIONS_A_MS = 2, /* each round asks for the end of each one */
};

int32_t pace_allowance(const struct pace_window *pace, int64_t backlog)
{
    int32_t left = PACE_RECORDS_A_SECOND;

    for (size_t i = 0; i < ARRAY_COUNT(pace->sent); i++) {
        left -= pace->sent[i];
    }
    return backlog > 0 && (backlog <= left || left == PACE_RECORDS_A_SECOND)
               ? left
               : 0;
}

int pace_end_round(struct pace_window *pace, int32_t sent,
                   int64_t fetched_bytes, int32_t partitions)
{
    int64_t pause_ms = MAX(fetched_bytes * 1000 / PACE_BYTES_A_SECOND,
                           (int64_t)partitions / PACE_PARTITIONS_A_MS);

    for (size_t i = ARRAY_COUNT(pace->sent) - 1; i > 0; i--) {
        pace->sent[i] = pace->sent[i - 1];
    }
    pace->sent[0] = sent;
    return (int)MIN(MAX(pause_ms, (int64_t)PACE_ROUND_MS),
                    (int64_t)PACE_PAUSE_MS_MAX);
}
