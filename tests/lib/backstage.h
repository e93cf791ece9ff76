/* backstage.h - two real loops on other threads, for a test that reads from top
 * to bottom and may block. Callbacks report to it through atomics. */
#ifndef LIB_BACKSTAGE_H
#define LIB_BACKSTAGE_H

#include "io/loop/loop.h"

#include <stdatomic.h>
#include <unistd.h>

/* Waits for a condition; the test fails after a minute. */
#define UNTIL(condition)                                                       \
    for (int waited_ms = 0; !(condition); waited_ms++) {                       \
        assert_true(waited_ms < 60000);                                        \
        usleep(1000);                                                          \
    }

/* Setup and teardown for cmocka. */
int backstage_open(void **state);
int backstage_close(void **state);
struct loops *backstage_loops(void);
/* Runs a function on loop 0 or 1 and waits until it has returned. */
void backstage_run(unsigned loop, void (*run)(void *arg), void *arg);
/* A callback that sets an atomic_bool. */
void backstage_raise(void *flag);

#endif
