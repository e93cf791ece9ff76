/* rebalances.c - a ring: entry n is in place n % REBALANCES_MAX. */
#include "coordinator/group/rebalances.h"

#include "base/mem.h"

static struct rebalance *rebalances_at(struct rebalances *rebalances,
                                       uint64_t number)
{
    return &rebalances->items[number % REBALANCES_MAX];
}

static void rebalances_drop_oldest(struct rebalances *rebalances)
{
    struct rebalance *oldest = rebalances_at(rebalances, rebalances->first++);

    rebalances->bytes -= oldest->group_id.len;
    mem_free((void *)(uintptr_t)oldest->group_id.ptr);
    *oldest = (struct rebalance){0};
}

uint64_t rebalances_begin(struct rebalances *rebalances, struct str group_id,
                          const char *reason, uint32_t members, int64_t now_ms,
                          int64_t wall_ms)
{
    if (rebalances->end == 0) {
        rebalances->first = rebalances->end = 1;
    }
    while (rebalances->first < rebalances->end &&
           (rebalances->end - rebalances->first == REBALANCES_MAX ||
            rebalances->bytes + group_id.len > REBALANCES_BYTES_MAX)) {
        rebalances_drop_oldest(rebalances);
    }
    *rebalances_at(rebalances, rebalances->end) =
        (struct rebalance){.at_ms = wall_ms,
                           .group_id = str_sub(str_dup(group_id), group_id.len),
                           .reason = reason,
                           .generation = -1,
                           .members = members,
                           .duration_ms = -1,
                           .begun_ms = now_ms};
    rebalances->bytes += group_id.len;
    return rebalances->end++;
}

void rebalances_finish(struct rebalances *rebalances, uint64_t number,
                       int32_t generation, uint32_t members, int64_t now_ms)
{
    struct rebalance *rebalance = rebalances_at(rebalances, number);

    if (number >= rebalances->first) { /* else others have taken its place */
        rebalance->generation = generation;
        rebalance->members = members;
        rebalance->duration_ms = now_ms - rebalance->begun_ms;
    }
}

const struct rebalance *rebalances_next(const struct rebalances *rebalances,
                                        uint64_t *at)
{
    *at = MAX(*at, rebalances->first);
    return *at == rebalances->end
               ? NULL
               : &rebalances->items[(*at)++ % REBALANCES_MAX];
}

void rebalances_fini(struct rebalances *rebalances)
{
    while (rebalances->first < rebalances->end) {
        rebalances_drop_oldest(rebalances);
    }
}
