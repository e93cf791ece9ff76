/* lane_effects_core.c - the list of what an event came to. */
#include "plugin/route/lane_private.h"

#include "base/array.h"
#include "base/mem.h"

/* Each lane of a wide topic would otherwise keep room for all partitions. */
enum { LANE_EFFECTS_KEPT = 16 };

struct lane_effect *lane_effect(struct lane_effects *out,
                                enum lane_effect_kind kind,
                                struct lane_request *request)
{
    struct lane_effect *effect;

    effect = ARRAY_PUSH(NULL, out->list, out->count, out->capacity);
    *effect = (struct lane_effect){.kind = kind,
                                   .request = request,
                                   .offset = -1,
                                   .append_time_ms = -1,
                                   .producer_id = -1};
    return effect;
}

void lane_effects_clear(struct lane_effects *effects)
{
    if (effects->capacity > LANE_EFFECTS_KEPT) {
        lane_effects_fini(effects);
    }
    effects->count = 0;
    arena_reset(&effects->arena);
}

void lane_effects_fini(struct lane_effects *effects)
{
    mem_free(effects->list);
    arena_reset(&effects->arena);
    *effects = (struct lane_effects){0};
}
