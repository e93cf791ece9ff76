/* allowance_core.c - decides when a call of a script has used up its time. */
#include "plugin/lua/allowance_core.h"

int64_t allowance_limit_ns(const struct allowance_use *use)
{
    const struct allowance *allowance = &use->allowance;

    return MIN(allowance->base_ns + allowance->byte_ns * (int64_t)use->bytes,
               MAX(allowance->max_ns, allowance->base_ns));
}

static int64_t allowance_before_reserve_ns(const struct allowance_use *use)
{
    return allowance_limit_ns(use) / 4 * 3;
}

int64_t allowance_quiet_ns(const struct allowance_use *use)
{
    return allowance_before_reserve_ns(use) - ALLOWANCE_TICK_NS;
}

/* When the current input has had its own time, if it began with the reserve. */
static int64_t allowance_own_end_ns(const struct allowance_use *use)
{
    const struct allowance *allowance = &use->allowance;
    int64_t bytes = (int64_t)(use->bytes - use->earlier_bytes);

    if (use->inputs <= 1) {
        return 0; /* the whole call was its own */
    }
    return allowance_before_reserve_ns(use) +
           MIN(allowance->own_ns + allowance->own_byte_ns * bytes,
               allowance->max_ns);
}

bool allowance_read(struct allowance_use *use, int64_t now_ns)
{
    int64_t used_ns = now_ns - use->begun_ns;

    if (use->is_in_reserve) {
        return used_ns >=
               MAX(allowance_limit_ns(use), allowance_own_end_ns(use));
    }
    if (used_ns >= allowance_quiet_ns(use)) {
        use->is_in_reserve = true;
        use->reserve_input = use->inputs;
        use->begun_ns += MAX(used_ns - allowance_before_reserve_ns(use), 0);
    }
    return false;
}

bool allowance_is_stuck(const struct allowance_use *use)
{
    /* After a stall, the reserve can start before the first input. */
    return use->is_in_reserve && MAX(use->reserve_input, 1U) >= use->inputs;
}
