/* delays_core.c - see delays_core.h.
 *
 * A successful login resets nothing: a stranger behind the same address could
 * tell from the shorter delay that the user exists. */
#include "security/sasl/delays_core.h"

#include "base/map.h"

int64_t delays_fail(struct delays *delays, struct str user, struct str address,
                    int64_t now_ms)
{
    uint64_t hash = map_hash(user) ^ (map_hash(address) >> 1);
    struct delays_slot *slot = &delays->slots[hash % DELAYS_SLOTS];
    int64_t delay_ms = DELAYS_FIRST_MS;

    if (slot->hash != hash || now_ms - slot->failed_ms >= DELAYS_FORGET_MS) {
        *slot = (struct delays_slot){.hash = hash};
    }
    slot->failed_ms = now_ms;
    slot->failures += slot->failures < UINT32_MAX ? 1 : 0;
    for (uint32_t i = DELAYS_SHORT_COUNT;
         i < slot->failures && delay_ms < DELAYS_LONGEST_MS; i++) {
        delay_ms *= 2;
    }
    return MIN(delay_ms, (int64_t)DELAYS_LONGEST_MS);
}
