/* breaker_core.c - decides when a plugin is disabled, and for how long. */
#include "plugin/attach/breaker_core.h"

bool breaker_lets_through(struct breaker *breaker, int64_t now_ms)
{
    if (breaker->tripped_ms == 0) {
        return true;
    }
    if (breaker->is_trying || now_ms - breaker->tripped_ms < BREAKER_PAUSE_MS) {
        return false;
    }
    breaker->is_trying = true;
    return true;
}

/* Notes a runaway; whether it is one too many. */
static bool breaker_count_runaway(struct breaker *breaker, int64_t now_ms)
{
    int64_t *oldest =
        &breaker->runaways_ms[breaker->runaways++ % BREAKER_RUNAWAYS];
    int64_t first_ms;

    *oldest = now_ms;
    first_ms = breaker->runaways_ms[breaker->runaways % BREAKER_RUNAWAYS];
    return first_ms != 0 && now_ms - first_ms < BREAKER_RUNAWAYS_MS;
}

bool breaker_saw(struct breaker *breaker, int64_t now_ms, bool ran_away)
{
    bool is_over = ran_away && breaker_count_runaway(breaker, now_ms);

    if (breaker->is_trying) {
        is_over = ran_away;
        breaker->is_trying = false;
        breaker->tripped_ms = 0;
    }
    if (!is_over || breaker->tripped_ms != 0) {
        return false;
    }
    *breaker = (struct breaker){.tripped_ms = now_ms};
    return true;
}

int64_t breaker_delay_ns(int64_t cpu_ns, struct breaker_time whole)
{
    int64_t percent = 100 * whole.wall_ns / MAX(whole.cpu_ns, 1);

    return cpu_ns * MIN(percent, (int64_t)100 * BREAKER_SLOWDOWN_MAX) / 100;
}

bool breaker_has_time(const struct breaker *breaker, int64_t now_ms)
{
    return breaker->repaid_at_ns / 1000000 - now_ms <
           (int64_t)BREAKER_BURST_MS * BREAKER_SHARE;
}

void breaker_spend_time(struct breaker *breaker, int64_t now_ms,
                        int64_t spent_ns)
{
    breaker->repaid_at_ns =
        MAX(breaker->repaid_at_ns, now_ms * 1000000) + spent_ns * BREAKER_SHARE;
}
