/* plan_pipeline_state_core.c - refuses a change after which a pipeline cannot
 * use its stored state. */
#include "config/plan/plan_private.h"

#include "base/units.h"
#include "metadata/model/checkpoint_core.h"
#include "metadata/model/mirror_core.h"
#include "metadata/state/state_checkpoints_core.h"

/* False if the state is known to be empty. After a rewind, the checkpoint
 * describes a deleted topic. A promoted copy has another id too. Until then,
 * the other cluster decides about that state. */
static bool plan_may_have_entries(const struct plan_work *work,
                                  const struct pipeline *pipeline)
{
    const struct state *state = work->input->state;
    const struct checkpoint *last = checkpoint_read(
        state_find_checkpoint(state, pipeline->name), work->arena);
    const struct topic *topic = topics_find(
        &state->topics, arena_printf(work->arena, "%s" PIPELINE_STATE_SUFFIX,
                                     pipeline->name.ptr));

    if (topic == NULL || mirror_is_read_only(topic->settings.mirror)) {
        return false;
    }
    if (last != NULL && uuid_eq(last->state.id, topic->id)) {
        /* Between two windows, it could get an entry before the apply. */
        return last->state.keys > 0 ||
               (last->state.time_ms > 0 && !pipeline->is_paused);
    }
    return topic->settings.mirror != MIRROR_NONE ||
           (last == NULL && state_pipeline_has_run(state, pipeline));
}

/* -1: the pipeline does not read it. */
static int32_t plan_find_source(const struct pipeline *pipeline,
                                struct str name)
{
    int32_t place = pipeline->sources_count - 1;

    while (place >= 0 && !str_eq(pipeline->sources[place], name)) {
        place--;
    }
    return place;
}

/* The element of a list for the source at this place, or else the last one. Any
 * other value holds for all sources. */
static struct jsonscan_value plan_value_for_source(struct jsonscan_value value,
                                                   int32_t place)
{
    struct jsonscan list = plan_texts(value.text);
    bool is_list = value.kind == JSONSCAN_ARRAY;
    struct jsonscan_value next;

    while (is_list && place-- >= 0 && jsonscan_next(&list, NULL, &next)) {
        value = next;
    }
    return value;
}

static bool plan_nests_sources(const struct pipeline *pipeline)
{
    return (pipeline->processor.flags & ATTACHMENT_NESTS_SOURCES) != 0;
}

/* "60s" equals "1m". */
static bool plan_is_same_amount(const struct plugin_option *option,
                                struct str from, struct str to)
{
    bool is_duration = str_eq(option->type, STR_LIT("duration"));
    bool (*parse)(struct str text, int64_t * out) =
        is_duration ? units_duration : units_size;
    int64_t before;
    int64_t after;

    return (is_duration || str_eq(option->type, STR_LIT("bytes"))) &&
           parse(from, &before) && parse(to, &after) && before == after;
}

/* A processor that tells its sources apart has a path for each of them, so the
 * paths may change places together with the sources. */
static bool plan_keeps_option(const struct pipeline *now,
                              const struct pipeline *wanted,
                              const struct settings_plugin *plugin,
                              const struct plugin_option *option)
{
    struct jsonscan_value from =
        settings_option_value(option, now->processor.options);
    struct jsonscan_value to =
        settings_option_value(option, plugin->spec.options);
    bool is_kept = true;

    if (!plan_nests_sources(now) || (option->roles & PLUGIN_OPTION_PATH) == 0) {
        return plan_option_is_same(plugin, option->name, &from, &to) ||
               plan_is_same_amount(option, from.text, to.text);
    }
    for (int32_t i = 0; i < now->sources_count; i++) {
        struct jsonscan_value before = plan_value_for_source(from, i);
        struct jsonscan_value after = plan_value_for_source(
            to, plan_find_source(wanted, now->sources[i]));

        is_kept &= plan_option_is_same(plugin, option->name, &before, &after);
    }
    return is_kept;
}

/* The cause and its consequence. Null: the state stays valid.
 * declared: has the wanted processor, if there is one. */
static struct str plan_explain_stranding(const struct pipeline *now,
                                         const struct pipeline *wanted,
                                         const struct settings_lineup *declared,
                                         struct arena *arena)
{
    const struct settings_plugin *plugin = declared->items;

    if (declared->count == 0 || !pipeline_has_state(wanted) ||
        !str_eq(plugin->spec.plugin, now->processor.plugin)) {
        return arena_printf(arena,
                            "by the processor %s, so the records and results "
                            "that wait in it would never be written",
                            now->processor.plugin.ptr);
    }
    for (int32_t i = 0; plan_nests_sources(now) && i < now->sources_count;
         i++) {
        if (!pipeline_has_source(wanted, now->sources[i])) {
            return arena_printf(arena,
                                "with the source %s, so the records that wait "
                                "in it would find no partner",
                                now->sources[i].ptr);
        }
    }
    for (int32_t i = 0; i < plugin->with_roles_count; i++) {
        const struct plugin_option *option = &plugin->with_roles[i];

        if ((option->roles & PLUGIN_OPTION_STATE) != 0 &&
            !plan_keeps_option(now, wanted, plugin, option)) {
            return arena_printf(arena,
                                "with another `%.*s`, so the results around "
                                "the change would be incomplete or wrong",
                                STR_ARG(option->name));
        }
    }
    return STR_NULL;
}

/* Names a later pipeline that has closed the times of the repeated output. */
static const char *plan_advise_readers(const struct plan_work *work,
                                       const struct pipeline *wanted)
{
    const struct pipelines *all = work->input->state->topics.pipelines;

    for (int32_t i = 0; i < pipelines_count(all); i++) {
        const struct pipeline *later = all->items[i];

        for (int32_t j = 0;
             pipeline_asks_late(later) && j < wanted->targets_count; j++) {
            if (pipeline_has_source(later, wanted->targets[j])) {
                return arena_printf(work->arena,
                                    ". The pipeline %s reads that output, and "
                                    "would take the repeated records as late",
                                    later->name.ptr)
                    .ptr;
            }
        }
    }
    return "";
}

struct str plan_check_state(const struct plan_work *work,
                            const struct settings_pipeline *wanted)
{
    const struct pipeline *now = pipelines_find(
        work->input->state->topics.pipelines, wanted->pipeline->name);
    struct arena *arena = work->arena;
    struct str reason = now == NULL || !pipeline_has_state(now)
                            ? STR_NULL
                            : plan_explain_stranding(now, wanted->pipeline,
                                                     wanted->processor, arena);

    if (str_is_null(reason) || !plan_may_have_entries(work, now)) {
        return STR_NULL;
    }
    return arena_printf(
        arena,
        "its state was built %s. To process the sources again, which repeats "
        "their output, first apply only paused = true, and run %s. Then apply "
        "this change%s",
        reason.ptr, pipeline_rewind_commands(now, arena),
        plan_advise_readers(work, wanted->pipeline));
}
