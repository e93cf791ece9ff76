/* refresh_core.c - see refresh_core.h. */
#include "security/sasl/refresh_core.h"

/* Also true after the clock was set back. */
static bool refresh_has_passed(int64_t since_ms, int64_t span_ms,
                               int64_t now_ms)
{
    return since_ms == 0 || now_ms < since_ms || now_ms - since_ms >= span_ms;
}

bool refresh_is_due(const struct refresh *refresh, bool lacks_key,
                    int64_t now_ms)
{
    if (!refresh_has_passed(refresh->tried_ms, REFRESH_PAUSE_MS, now_ms)) {
        return false;
    }
    if (lacks_key) {
        return true;
    }
    /* While the server is failing, only one login waits for each try. */
    if (refresh->is_fetching && refresh->tried_ms != refresh->fetched_ms) {
        return false;
    }
    return refresh_has_passed(refresh->fetched_ms, REFRESH_AGE_MS, now_ms);
}
