/* backup_holds_core.c - see backup_holds_core.h. */
#include "metadata/model/backup_holds_core.h"

#include "base/fingerprint.h"

int32_t backup_holds_find(const struct backup_holds *holds, int64_t id)
{
    for (int32_t i = 0; i < BACKUP_HOLDS_MAX; i++) {
        if (holds->slots[i].id == id) {
            return i;
        }
    }
    return -1;
}

int64_t backup_holds_oldest(const struct backup_holds *holds)
{
    int64_t oldest = 0;

    for (int32_t i = 0; i < BACKUP_HOLDS_MAX; i++) {
        int64_t id = holds->slots[i].id;

        if (id != 0 && (oldest == 0 || id < oldest)) {
            oldest = id;
        }
    }
    return oldest;
}

uint64_t backup_holds_digest(const struct backup_holds *holds)
{
    uint64_t sum = 0;

    for (int32_t i = 0; i < BACKUP_HOLDS_MAX; i++) {
        const struct backup_hold *hold = &holds->slots[i];
        uint64_t h = 0;

        if (hold->id != 0) {
            fingerprint_int(&h, hold->id);
            fingerprint_int(&h, hold->renewed_index);
            fingerprint_int(&h, hold->lease_ms);
            sum += h;
        }
    }
    return sum;
}

int64_t backup_holds_limit(struct backup_bound *bound, int64_t oldest,
                           int64_t index, int64_t stable_end)
{
    if (oldest == 0 || bound->next_index < oldest) {
        bound->end = oldest == 0 ? stable_end : bound->next_end;
        bound->next_end = stable_end;
        bound->next_index = index;
    }
    return MIN(bound->end, stable_end);
}
