/* queue_events.c - fuzzes the order of events in tests/sim/queue_world.c.
 *
 * Two bytes choose the seed. Each further pair is an event and its luck. */
#include <stdlib.h>
#include <unistd.h>

/* libFuzzer keeps the input only if a failed check crashes. */
#define _exit(status) abort() /* NOLINT */
#include "sim/queue_shell.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    (void)seeds_main;
    if (bytes < 2) {
        return 0;
    }
    begin((uint64_t)data[0] << 8 | data[1], false, NO_BUG);
    for (size_t at = 2; at + 1 < bytes; at += 2) {
        w.random = (data[at] * 256U + data[at + 1] + 1) * 0x9e3779b97f4a7c15;
        step(data[at]);
    }
    end();
    return 0;
}
