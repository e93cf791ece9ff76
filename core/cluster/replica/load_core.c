/* load_core.c - see load_core.h. */
#include "cluster/replica/load_core.h"

enum {
    LOAD_LATE_MS = 20,        /* a tick that is so late has met a busy loop */
    LOAD_BACKLOG_PARTS = 5,   /* a backlog lasts a fifth of the lag, or more */
    LOAD_GRACE_LAGS_MAX = 12, /* 30 s by default, Kafka's limit for any lag */
};

bool load_core_tick(struct load_core *core, struct work_load now,
                    int64_t elapsed_ms, int64_t late_ms, int64_t lag_ms)
{
    int64_t finished = (int64_t)(now.finished - core->last.finished);
    bool is_same_job = now.oldest != 0 && now.oldest == core->last.oldest;
    /* At the present rate, the queue takes waiting * elapsed / finished. */
    bool is_long = (int64_t)now.waiting * elapsed_ms * LOAD_BACKLOG_PARTS >
                   finished * lag_ms;

    core->last = now;
    core->oldest_ms = is_same_job ? core->oldest_ms + elapsed_ms : 0;
    core->has_backlog = is_long && core->oldest_ms <= lag_ms;
    core->grace_ms += core->has_backlog || late_ms >= LOAD_LATE_MS
                          ? elapsed_ms + late_ms
                          : -elapsed_ms;
    core->grace_ms = MIN(core->grace_ms, LOAD_GRACE_LAGS_MAX * lag_ms);
    core->grace_ms = MAX(core->grace_ms, (int64_t)0);
    return core->grace_ms > 0;
}
