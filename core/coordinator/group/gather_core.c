/* gather_core.c - see gather_core.h. */
#include "coordinator/group/gather_core.h"

void gather_answered(struct gather *gather, uint32_t batch, uint32_t waiting,
                     int64_t now_ms)
{
    gather->expected = batch + waiting;
    gather->answered_ms = now_ms;
    gather->debt -= gather->debt > 0 ? 1 : 0;
    if (++gather->batches >= GATHER_TRUST_AFTER) {
        gather->batches = 0;
        gather->slow /= 2;
    }
}

bool gather_waits(const struct gather *gather, uint32_t waiting, int64_t now_ms)
{
    return waiting + gather->slow < gather->expected &&
           now_ms <= gather->answered_ms + GATHER_RETURN_MS;
}

void gather_gave_up(struct gather *gather, uint32_t waiting)
{
    gather->debt += GATHER_BATCHES_MIN;
    if (gather->debt > 2 * GATHER_BATCHES_MIN) {
        gather->debt = 0;
        gather->batches = 0;
        gather->slow =
            gather->expected > waiting ? gather->expected - waiting : 0;
    }
    gather->expected = 0;
}
