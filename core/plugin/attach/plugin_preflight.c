/* plugin_preflight.c - see plugin_preflight.h. */
#include "plugin/attach/plugin_preflight.h"

#include "metadata/model/feature_core.h"

static void preflight_load(struct work *work)
{
    struct plugin_preflight *preflight =
        container_of(work, struct plugin_preflight, work);
    const struct attachment_spec *wanted = &preflight->spec;
    struct plugin_program *program = NULL;
    struct plugin_spec spec = {
        .options = wanted->options,
        .topic = preflight->topic.len == 0 ? STR_NULL : preflight->topic,
        .partitions = preflight->partitions,
        .node_id = preflight->node_id,
        .generation = 1};

    runner_specify(wanted->stage, preflight->memory_bytes, &spec);
    spec.time_factor = preflight->time_factor;
    preflight->err = runner_load_program(wanted->files, wanted->files_count,
                                         spec, &program, &preflight->why);
    if (preflight->err == ERR_NONE) {
        const struct plugin_manifest *manifest =
            plugin_program_manifest(program);

        preflight->err =
            manifest->level <= preflight->level
                ? ERR_NONE
                : feature_require(preflight->level, manifest->level,
                                  &preflight->why, "for %s, %s needs",
                                  manifest->level_reason, manifest->name.ptr);
    }
    plugin_program_unref(program);
    /* The command line has loaded it with the limit of its own file. */
    if (preflight->err == ERR_TOO_LARGE) {
        struct why reason = preflight->why;

        (void)why_set(&preflight->why, preflight->err,
                      "%s (a higher limits.plugin_memory needs a restart of "
                      "the broker)",
                      reason.text);
    }
}

static void preflight_loaded(struct work *work)
{
    struct plugin_preflight *preflight =
        container_of(work, struct plugin_preflight, work);

    preflight->done(preflight);
}

void plugin_preflight_start(struct plugin_preflight *preflight,
                            const struct plugin_manager *manager)
{
    const struct plugin_manager_options *options =
        plugin_manager_options(manager);

    preflight->node_id = controller_node_id(options->controller);
    preflight->level = controller_state(options->controller)->schema_version;
    preflight->memory_bytes = options->memory_bytes;
    preflight->time_factor = options->time_factor;
    preflight->work = (struct work){.run = preflight_load,
                                    .done = preflight_loaded,
                                    .key = (uint64_t)(uintptr_t)preflight};
    env_compute(loop_env(controller_loop(options->controller)),
                &preflight->work);
}
