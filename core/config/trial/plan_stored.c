/* plan_stored.c - loads attached plugins, for the facts that only their
 * manifests have. */
#include "config/trial/plan_look_private.h"

#include "base/trace.h"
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
