/* allowance_core.h - decides when a call of a script has used up its time.
 *
 * The clock is the thread's CPU time, which stands still while the thread waits
 * for a processor or the process is stopped. But it also counts interrupts,
 * page faults, and time that the host of a virtual machine takes away. Such a
 * stall looks like a jump of the clock. So the last quarter of the time is a
 * reserve, which starts only when a reading finds the script running. With a
 * reading every ALLOWANCE_TICK_NS, the reserve delays no timeout.
 *
 * In a call with many inputs, the reserve may start at an input that has used
 * hardly any time. That input gets at least its own time, and the caller renews
 * the allowance before the next one. So no input pays for earlier ones.
 *
 * Pure. */
#ifndef SCRIPT_ALLOWANCE_CORE_H
#define SCRIPT_ALLOWANCE_CORE_H

#include "base/base.h"

enum { ALLOWANCE_TICK_NS = 1000000 };

/* The CPU time of one call. */
struct allowance {
    int64_t base_ns;
    int64_t byte_ns; /* more for each byte that the script has been given ... */
    int64_t max_ns;  /* ... up to this total; 0: base_ns */
    int64_t own_ns;  /* the own time of an input ... */
    int64_t own_byte_ns; /* ... and of each of its bytes, up to max_ns */
};

/* One call. A signal handler may read and change it. */
struct allowance_use {
    struct allowance allowance;
    volatile int64_t begun_ns;     /* rises by the time that does not count */
    volatile size_t bytes;         /* of all inputs so far */
    volatile uint32_t inputs;      /* so far; the script is at the last one */
    volatile size_t earlier_bytes; /* of the inputs before the last one */
    uint32_t reserve_input;        /* the input at which the reserve started */
    volatile bool is_in_reserve;
};

/* The time for the inputs so far. */
int64_t allowance_limit_ns(const struct allowance_use *use);
/* How long the call can run before the first reading is needed. */
int64_t allowance_quiet_ns(const struct allowance_use *use);
/* Takes a reading of the clock. Returns true if the time is over. */
bool allowance_read(struct allowance_use *use, int64_t now_ns);
/* Whether the whole reserve went to the current input. If it did not, the
 * inputs were too many rather than this one too slow. */
bool allowance_is_stuck(const struct allowance_use *use);

#endif
