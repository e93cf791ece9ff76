/* shadow.c - see shadow.h. */
#include "plugin/route/shadow.h"

/* The live partitioner's choice for a record: a partition, PLUGIN_DEAD_LETTER
 * or PLUGIN_REJECTED. The homes of a refused batch were never settled. */
static int32_t shadow_live_home(const struct partitioner_ask *live,
                                enum partitioner_verdict verdict, int32_t index)
{
    if (verdict == PARTITIONER_STAYS || live->homes[index] == PLUGIN_KEEP) {
        return live->lane;
    }
    return live->homes[index] == PLUGIN_FAILED ? PLUGIN_REJECTED
                                               : live->homes[index];
}

void shadow_compare(struct runner *shadow, const struct partitioner_ask *live,
                    enum partitioner_verdict verdict)
{
    int32_t count = live->header->record_count;
    struct partitioner_ask ask = *live;
    struct arena arena = {0}; /* not from the budget that admits clients */
    int32_t disagreed = 0;

    if (runner_skips(shadow, ask.now_ms, count)) {
        return;
    }
    ask.arena = &arena;
    ask.homes = arena_array(&arena, (size_t)count, sizeof(*ask.homes));
    for (int32_t i = 0; i < count; i++) {
        ask.homes[i] = ask.lane; /* stays so if `keep` names the client */
    }
    (void)partitioner_decide(shadow, &ask);
    for (int32_t i = 0; i < count; i++) {
        disagreed += ask.homes[i] != shadow_live_home(live, verdict, i);
    }
    runner_add(shadow, RUNNER_DISAGREED, disagreed);
    arena_reset(&arena);
}
