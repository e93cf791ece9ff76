/* shadow.c - see shadow.h. */
#include "plugin/route/shadow.h"

/* The live partitioner's choice for a record: a partition, PLUGIN_DEAD_LETTER
 * or PLUGIN_REJECTED. The homes of a refused batch were never settled, and the
 * script may not have reached its last records. */
static int32_t shadow_live_home(const struct partitioner_ask *live,
                                enum partitioner_verdict verdict, int32_t index)
{
    if (verdict == PARTITIONER_STAYS || verdict == PARTITIONER_SKIPS ||
        live->homes[index] == PLUGIN_KEEP) {
        return live->lane % live->partitions;
    }
    return live->homes[index] == PLUGIN_FAILED ||
                   (verdict == PARTITIONER_FAILS &&
                    index >= live->batch.progress.count)
               ? PLUGIN_REJECTED
               : live->homes[index];
}

bool shadow_compare(struct shadow *shadow, struct runner *runner,
                    const struct partitioner_ask *live,
                    enum partitioner_verdict verdict)
{
    int32_t count = live->header->record_count;
    struct partitioner_ask *ask = &shadow->ask;
    enum partitioner_verdict own;
    int32_t disagreed = 0;

    if (ask->header == NULL) {
        *ask = *live;
        ask->batch = (struct plugin_batch){0};
        ask->arena = &shadow->arena;
        ask->homes = arena_array(ask->arena, (size_t)count, sizeof(int32_t));
    }
    ask->thread = live->thread;
    ask->is_late = live->is_late;
    own = partitioner_decide(runner, ask);
    if (own == PARTITIONER_GOES_ON) {
        return false;
    }
    if (own != PARTITIONER_SKIPS && own != PARTITIONER_WAITS) {
        for (int32_t i = 0; i < count; i++) {
            disagreed += ask->homes[i] != shadow_live_home(live, verdict, i);
        }
    }
    runner_add(runner, RUNNER_DISAGREED, disagreed);
    return true;
}
