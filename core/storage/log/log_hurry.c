/* log_hurry.c - the switch that flush.c and log.c look at. */
#include "storage/log/log_hurry.h"

#include <stdatomic.h>

static _Atomic bool log_is_in_hurry;

void log_hurry(bool hurries)
{
    atomic_store(&log_is_in_hurry, hurries);
}

bool log_hurries(void)
{
    return atomic_load(&log_is_in_hurry);
}
