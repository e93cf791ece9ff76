/* breaker_core.c - when a plugin that keeps failing is left alone. */
#include "attach/breaker_core.h"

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

/* Notes a timeout; whether it is one too many. */
static bool breaker_count_timeout(struct breaker *breaker, int64_t now_ms)
{
    int64_t *oldest =
        &breaker->timeouts_ms[breaker->timeouts++ % BREAKER_TIMEOUTS];
    int64_t first_ms;

    *oldest = now_ms;
    first_ms = breaker->timeouts_ms[breaker->timeouts % BREAKER_TIMEOUTS];
    return first_ms != 0 && now_ms - first_ms < BREAKER_TIMEOUTS_MS;
}

/* Notes records; whether most of them failed. */
static bool breaker_count_errors(struct breaker *breaker, uint32_t records,
                                 uint32_t errors)
{
    bool is_bad;

    breaker->records += records;
    breaker->errors += errors;
    if (breaker->records < BREAKER_RECORDS) {
        return false;
    }
    is_bad = breaker->errors * 2 > breaker->records;
    breaker->records = 0;
    breaker->errors = 0;
    return is_bad;
}

bool breaker_saw(struct breaker *breaker, int64_t now_ms, uint32_t records,
                 uint32_t errors, bool timed_out)
{
    bool is_over = timed_out && breaker_count_timeout(breaker, now_ms);

    is_over = breaker_count_errors(breaker, records, errors) || is_over;
    if (breaker->is_trying) {
        is_over = timed_out || errors * 2 > records;
        breaker->is_trying = false;
        breaker->tripped_ms = 0;
    }
    if (!is_over || breaker->tripped_ms != 0) {
        return false;
    }
    *breaker = (struct breaker){.tripped_ms = now_ms};
    return true;
}
