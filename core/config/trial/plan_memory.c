/* plan_memory.c - warns if the pipelines would not fit a broker's container. */
#include "config/trial/plan_look_private.h"

#include "config/plan/plan_private.h"
#include "metadata/model/pipeline_host_core.h"

#include <stdlib.h>

static int memory_compare_names(const void *a, const void *b)
{
    return str_cmp((*(const struct pipeline *const *)a)->name,
                   (*(const struct pipeline *const *)b)->name);
}

/* The pipelines after the plan, sorted by name; returns their number. */
static int32_t memory_list(const struct plan_look *look, struct arena *arena,
                           const struct pipeline ***out)
{
    const struct settings *settings = look->settings;
    const struct pipelines *stored = look->state.topics.pipelines;
    int32_t count = 0;

    *out = arena_array(
        arena, settings->pipeline_count + (size_t)pipelines_count(stored),
        sizeof(const struct pipeline *));
    for (size_t i = 0; i < settings->pipeline_count; i++) {
        if (!settings->pipelines[i].absent) {
            (*out)[count++] = settings->pipelines[i].pipeline;
        }
    }
    for (int32_t i = 0; i < pipelines_count(stored); i++) {
        if (settings_find_pipeline(settings, stored->items[i]->name) == NULL) {
            (*out)[count++] = stored->items[i];
        }
    }
    qsort(*out, (size_t)count, sizeof(const struct pipeline *),
          memory_compare_names);
    return count;
}

/* The changed pipeline that takes the most memory, or NULL. */
static struct plan_item *memory_find_largest(struct plan_item *items,
                                             size_t count)
{
    struct plan_item *largest = NULL;
    int64_t largest_bytes = 0;

    for (size_t i = 0; i < count; i++) {
        int64_t bytes =
            items[i].kind == PLAN_PIPELINE
                ? pipeline_host_bytes(items[i].pipeline.wanted->pipeline)
                : 0;

        if (bytes > largest_bytes) {
            largest = &items[i];
            largest_bytes = bytes;
        }
    }
    return largest;
}

void plan_memory_warn(const struct plan_look *look, struct plan_item *items,
                      size_t count, struct arena *arena)
{
    struct plan_item *item = memory_find_largest(items, count);
    const struct brokers *brokers = look->state.brokers;
    const struct pipeline **all;
    int32_t all_count;

    if (item == NULL || brokers == NULL) {
        return;
    }
    all_count = memory_list(look, arena, &all);
    for (int32_t i = 0; i < brokers->count; i++) {
        int32_t id = brokers->items[i].id;
        int64_t room_bytes = plan_running_room_bytes(look, id);
        int64_t bytes = pipeline_host_peak_bytes(all, all_count, brokers, id);

        if (room_bytes >= 0 && bytes > room_bytes) {
            struct str text =
                pipeline_host_shortage(id, bytes, room_bytes, brokers, arena);

            plan_warn(
                arena, item,
                arena_printf(arena, "%s: " PIPELINE_HOST_REMEDY, text.ptr));
        }
    }
}
