/* plan_stored.c - loads attached plugins, for the facts that only their
 * manifests have. */
#include "config/trial/plan_look_private.h"

#include "base/trace.h"
#include "config/plan/dataflow_reads_core.h"
#include "config/settings/settings_stored.h"

bool plan_stored_load(const struct plan_look *look,
                      const struct attachment *stored,
                      const struct topic *topic, struct arena *arena,
                      struct settings_plugin *out)
{
    const struct plugin_source *source =
        str_is_null(stored->plugin)
            ? NULL
            : plugin_sources_find(look->state.plugins, stored->plugin,
                                  stored->generation);
    enum err err;
    struct why why;

    if (source == NULL || source->files_count > PLUGIN_FILES_MAX) {
        return false;
    }
    *out = settings_stored_plugin(stored, source, arena);
    trace_level_set(TRACE_ERROR); /* a plugin may log while it is loaded */
    err = settings_stored_describe(
        out, topic, look->settings->limits.plugin_memory_bytes, arena, &why);
    trace_level_set(TRACE_INFO);
    return err == ERR_NONE;
}

static void stored_note_keys(struct dataflow *flow, struct str name,
                             const struct settings_plugin *plugin)
{
    dataflow_note_keys(
        flow, &(struct dataflow_reads){.name = name,
                                       .plugin = plugin,
                                       .options = plugin->spec.options});
}

static bool stored_has_masks(const struct dataflow *flow)
{
    for (size_t i = 0; i < flow->count; i++) {
        if (flow->nodes[i]->masks.count > 0) {
            return true;
        }
    }
    return false;
}

void plan_stored_note_keys(const struct plan_look *look,
                           const struct plan *plan, struct dataflow *before,
                           struct dataflow *after)
{
    const struct pipelines *all = look->state.topics.pipelines;
    struct arena arena = {0};
    struct map changed = {0};

    if (!stored_has_masks(after)) {
        return;
    }
    for (size_t i = 0; i < plan->count; i++) {
        const struct plan_item *item = &plan->items[i];

        if (item->kind == PLAN_PIPELINE && item->needs == NULL) {
            (void)map_put(&changed, item->name, &changed);
            if (item->lineup->count > 0) {
                stored_note_keys(after, item->name, item->lineup->items);
            }
        }
    }
    for (int32_t i = 0; i < pipelines_count(all); i++) {
        const struct pipeline *now = all->items[i];
        struct settings_plugin plugin;

        if (!plan_stored_load(look, &now->processor, NULL, &arena, &plugin)) {
            continue;
        }
        stored_note_keys(before, now->name, &plugin);
        if (map_find(&changed, now->name) == NULL) {
            stored_note_keys(after, now->name, &plugin);
        }
    }
    map_fini(&changed);
    arena_reset(&arena);
}
