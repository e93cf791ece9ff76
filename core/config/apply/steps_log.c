/* steps_log.c - lines such as
 *
 *   applied: topic "a": partitions 4 -> 8 (by User:ann on b1, /etc/c.lua:3) */
#include "config/apply/steps_log.h"

#include "base/trace.h"
#include "config/plan/plan_text.h"
#include "plugin/lua/value.h"
#include "plugin/view/view_describe.h"

enum { STEPS_LOG_PLUGINS_MAX = 8 }; /* further assignors are only counted */

static struct str log_or(struct str text, const char *otherwise)
{
    return str_is_null(text) ? str_of(otherwise) : text;
}

static struct str log_configs(const struct step *step, struct arena *arena)
{
    const struct topic_alter_spec *spec = &step->to.alter;
    struct str text = STR_LIT("");

    for (int32_t i = 0; i < spec->configs_count; i++) {
        struct str from = log_or(step->from.configs[i], "default");
        struct str to = log_or(spec->configs[i].value, "default");

        text = arena_printf(arena, "%s%s%.*s %.*s -> %.*s", text.ptr,
                            i == 0 ? "" : ", ", STR_ARG(spec->configs[i].name),
                            STR_ARG(from), STR_ARG(to));
    }
    return text;
}

static struct str log_plugin(const struct attachment_spec *spec,
                             struct arena *arena)
{
    if (str_is_null(spec->plugin)) {
        return STR_LIT("none");
    }
    return str_eq(spec->words.mode, STR_LIT("live"))
               ? spec->plugin
               : arena_printf(arena, "%.*s (%.*s)", STR_ARG(spec->plugin),
                              STR_ARG(spec->words.mode));
}

static struct str log_partitioner(const struct step *step, struct arena *arena)
{
    struct str from = log_or(step->from.plugin.name, "none");
    struct str to = log_plugin(&step->to.attach.wanted, arena);

    return arena_printf(arena, "%s %.*s -> %.*s",
                        attachment_stage_name(step->to.attach.wanted.stage),
                        STR_ARG(from), STR_ARG(to));
}

static struct str log_lineup(const struct step *step, struct arena *arena)
{
    const struct plugin_attach_lineup *lineup = &step->to.lineup;
    const char *noun =
        attachment_stage_name(lineup_stage(step->topic, STR_NULL));
    struct str text = str_of(lineup->count == 0 ? " none" : "");

    for (int32_t i = 0; i < MIN(lineup->count, STEPS_LOG_PLUGINS_MAX); i++) {
        const struct attachment_spec *item = &lineup->items[i];
        struct str plugin = log_plugin(item, arena);

        if (item->stage == ATTACHMENT_ROUTER) {
            noun = "setting";
            plugin = arena_printf(arena, "queue %.*s (router %.*s)",
                                  STR_ARG(item->queue), STR_ARG(plugin));
        }
        text = arena_printf(arena, "%s%s %.*s", text.ptr, i == 0 ? "" : ",",
                            STR_ARG(plugin));
        if (!str_is_null(item->pattern)) {
            text = arena_printf(arena, "%s for \"%.*s\"", text.ptr,
                                STR_ARG(item->pattern));
        }
    }
    text = arena_printf(arena, "%ss set to%s", noun, text.ptr);
    return lineup->count <= STEPS_LOG_PLUGINS_MAX
               ? text
               : arena_printf(arena, "%s and %d more", text.ptr,
                              lineup->count - STEPS_LOG_PLUGINS_MAX);
}

static struct str log_view(const struct step *step, struct arena *arena)
{
    return arena_printf(
        arena, "%s: %s; %s",
        uuid_is_zero(step->topic_id) ? "created" : "changed",
        view_describe(STR_NULL, step->to.lineup.view->definition, arena).ptr,
        log_lineup(step, arena).ptr);
}

static struct str log_pipeline(const struct step *step, struct arena *arena)
{
    const struct plugin_attach_lineup *lineup = &step->to.lineup;
    struct str plugin =
        lineup->count == 0 ? STR_LIT("none") : log_plugin(lineup->items, arena);

    return step->pipeline == NULL
               ? STR_LIT("deleted")
               : arena_printf(
                     arena, "%s: %s, processor %.*s",
                     step->from.lineup == 0 ? "created" : "changed",
                     plan_pipeline_text(STR_NULL, lineup->pipeline, arena).ptr,
                     STR_ARG(plugin));
}

static struct str log_change(const struct step *step, struct arena *arena)
{
    switch (step->kind) {
    case STEP_CREATE:
        return STR_LIT("created");
    case STEP_CONFIGS:
        return log_configs(step, arena);
    case STEP_PARTITIONS:
        return arena_printf(arena, "partitions %d -> %d", step->from.partitions,
                            step->to.grow.partitions);
    case STEP_COPIES:
        return arena_printf(arena, "replication factor %d -> %d",
                            step->from.copies, step->to.copies);
    case STEP_ATTACH:
        return log_partitioner(step, arena);
    case STEP_LINEUP:
        if (step->resource == RESOURCE_PIPELINE) {
            return log_pipeline(step, arena);
        }
        return step_sets_view(step) ? log_view(step, arena)
                                    : log_lineup(step, arena);
    case STEP_DELETE:
        break;
    }
    return STR_LIT("deleted");
}

static struct str log_author(const struct author *by, struct arena *arena)
{
    struct str text = log_or(by->principal, "an unknown user");

    if (!str_is_null(by->address)) {
        text = arena_printf(arena, "%.*s on %.*s", STR_ARG(text),
                            STR_ARG(by->address));
    }
    return str_is_null(by->file) ? text
           : by->line == 0 ? arena_printf(arena, "%.*s, %.*s", STR_ARG(text),
                                          STR_ARG(by->file))
                           : arena_printf(arena, "%.*s, %.*s:%d", STR_ARG(text),
                                          STR_ARG(by->file), by->line);
}

void steps_log(const struct step *step)
{
    struct arena arena = {0};
    struct str subject =
        !resource_has_name(step->resource)
            ? str_of(resource_noun(step->resource))
            : arena_printf(&arena, "%s \"%.*s\"", resource_noun(step->resource),
                           STR_ARG(step->topic));
    struct str change = log_change(step, &arena);
    struct str author = log_author(&step->by, &arena);
    struct str line = value_escape(
        &arena, arena_printf(&arena, "%.*s: %.*s (by %.*s)", STR_ARG(subject),
                             STR_ARG(change), STR_ARG(author)));

    if (step->err == ERR_NONE) {
        trace(TRACE_INFO, "applied: %.*s", STR_ARG(line));
    } else {
        struct str error = value_escape(&arena, step->error);

        trace(TRACE_WARN, "apply failed: %.*s: %.*s", STR_ARG(line),
              STR_ARG(error));
    }
    arena_reset(&arena);
}
