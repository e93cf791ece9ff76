/* consumer_group_events.c - fuzzes a consumer group of KIP-848 with requests of
 * both protocols, plans, failing stores and failovers.
 *
 * tests/unit/coordinator/consumer/walk.h says what the bytes mean
 * and what must hold. */
#include "unit/coordinator/consumer/walk.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    walk_bytes(data, bytes);
    return 0;
}
