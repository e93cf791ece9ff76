/* progress_core.c - see progress_core.h. */
#include "metadata/model/progress_core.h"

/* Twice the reader's interval. It rises at once, and falls by an eighth with
 * each commit, so one quick commit does not make a slow reader late. */
static int32_t progress_learn(const struct offset_progress *last,
                              const struct progress_commit *commit)
{
    int64_t patience_ms = progress_patience_ms(last) * 7 / 8;

    if (!last->is_reset && commit->last_at_ms >= 0 &&
        commit->at_ms > commit->last_at_ms &&
        commit->at_ms - commit->last_at_ms <= PROGRESS_INTERVAL_MS_MAX) {
        patience_ms =
            MAX(patience_ms, 2 * (commit->at_ms - commit->last_at_ms));
    }
    return (int32_t)MAX(patience_ms, (int64_t)PROGRESS_PATIENCE_MS_MIN);
}

struct offset_progress
progress_after_commit(struct offset_progress last,
                      const struct progress_commit *commit)
{
    struct offset_progress next = {.patience_ms = progress_learn(&last, commit),
                                   .generation = commit->generation};

    if (commit->is_repeat) {
        next.unchanged_since_ms = last.unchanged_since_ms > 0
                                      ? last.unchanged_since_ms
                                      : MAX(commit->last_at_ms, (int64_t)0);
        next.generation = last.generation;
    }
    return next;
}
