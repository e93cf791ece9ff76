/* chance.h - the random numbers, faults and trace of a world.
 *
 * Include it after `enum fault` and the world `w`, which has the members seed,
 * random, steps, loud, is_calm and rates. */
#ifndef SIM_CHANCE_H
#define SIM_CHANCE_H

#include "base/base.h"
#include "sim/seeds.h"
#include <stdarg.h>

static void wrong(const char *format, ...) PRINTF_LIKE(1, 2);
static void wrong(const char *format, ...)
{
    va_list args;

    va_start(args, format);
    printf("seed %llu: step %ld: ", (unsigned long long)w.seed, w.steps);
    vprintf(format, args);
    printf("\n");
    va_end(args);
    fflush(stdout);
    _exit(SEEDS_WRONG);
}

/* Adds a line to the trace. The arguments cost nothing without a trace. */
#define say(...)                                                               \
    ((void)(w.loud && printf("%6ld ", w.steps) && printf(__VA_ARGS__) &&       \
            printf("\n")))

/* xorshift64*. */
static uint64_t below(uint64_t limit)
{
    w.random ^= w.random >> 12;
    w.random ^= w.random << 25;
    w.random ^= w.random >> 27;
    return (w.random * UINT64_C(0x2545f4914f6cdd1d) >> 33) % limit;
}

static bool chance(uint64_t percent)
{
    return below(100) < percent;
}

/* True once in `among` calls at rate 1, and never after the faults end. */
static bool fault(enum fault kind, uint64_t among)
{
    return !w.is_calm && w.rates[kind] > 0 && below(among) < w.rates[kind];
}

#endif
