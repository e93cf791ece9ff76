/* reconcile_log.c - the log lines about changes and remaining differences. */
#include "config/apply/reconcile_private.h"

#include "base/trace.h"
#include "config/plan/plan_text.h"
#include "metadata/model/feature_core.h"
#include "plugin/lua/value.h"
#include "plugin/view/view_describe.h"

enum { RECONCILE_WARNINGS_MAX = 20 }; /* further differences are only counted */

const char *reconcile_log_path(const struct settings *settings)
{
    return settings->config_path == NULL ? "the settings"
                                         : settings->config_path;
}

/* Logs a removed plugin, or changed options. For a serializer that is a
 * warning, because it can uncover a masked field. */
static void reconcile_log_removal(const struct reconcile_change *change,
                                  const struct attachment *old)
{
    bool stays = false;

    for (int32_t i = 0; i < change->plugins_count; i++) {
        const struct attachment_spec *spec = &change->plugins[i].spec;

        if (str_eq(spec->plugin, old->plugin) &&
            str_eq(spec->pattern, old->pattern)) {
            if (str_eq(spec->options, old->options)) {
                return;
            }
            stays = true;
        }
    }
    if (!str_is_null(old->plugin)) {
        trace(old->stage == ATTACHMENT_SERIALIZER ? TRACE_WARN : TRACE_INFO,
              "%s the %s %s %s %s \"%s\"",
              stays ? "changed the options of" : "removed",
              attachment_stage_name(old->stage), old->plugin.ptr,
              stays ? "of" : "from", resource_noun(change->step->resource),
              change->step->resource == RESOURCE_GROUPS
                  ? old->pattern.ptr
                  : change->step->topic.ptr);
    }
}

static void reconcile_log_definition(const struct step *step)
{
    struct arena arena = {0};
    struct str text =
        step->resource == RESOURCE_PIPELINE
            ? plan_pipeline_text(STR_NULL, step->to.lineup.pipeline, &arena)
            : view_describe(STR_NULL, step->to.lineup.view->definition, &arena);

    trace(TRACE_INFO, "%s the %s \"%s\": %s",
          (step->resource == RESOURCE_PIPELINE ? step->from.lineup == 0
                                               : uuid_is_zero(step->topic_id))
              ? "created"
              : "changed",
          resource_noun(step->resource), step->topic.ptr,
          value_escape(&arena, text).ptr);
    arena_reset(&arena);
}

void reconcile_log_change(const struct reconcile_change *change)
{
    const char *name = change->step->topic.ptr;

    for (int32_t i = 0; i < change->before_count; i++) {
        reconcile_log_removal(change, &change->before[i]);
    }
    if (step_has_definition(change->step)) {
        reconcile_log_definition(change->step);
    } else if (change->plugins_count == 0 &&
               change->step->resource == RESOURCE_GROUPS) {
        trace(TRACE_INFO, "no group has an assignor any more");
    } else if (change->plugins_count == 0) {
        trace(TRACE_INFO, "topic \"%s\" has no serializers any more", name);
    }
    for (int32_t i = 0; i < change->plugins_count; i++) {
        const struct attachment_spec *spec = &change->plugins[i].spec;
        const char *plugin = spec->plugin.ptr;

        if (spec->stage == ATTACHMENT_ROUTER) {
            trace(TRACE_INFO, "groups \"%s\" have the queue %s, router %s",
                  spec->pattern.ptr, spec->queue.ptr,
                  plugin == NULL ? "none" : plugin);
        } else if (change->step->resource == RESOURCE_GROUPS) {
            trace(TRACE_INFO, "groups \"%s\" have the assignor %s",
                  spec->pattern.ptr,
                  plugin == NULL ? "of their members" : plugin);
        } else if (plugin == NULL) {
            trace(TRACE_INFO, "topic \"%s\" has no %s any more", name,
                  attachment_stage_name(spec->stage));
        } else {
            trace(TRACE_INFO, "%s \"%s\" has the %s %s, mode %s",
                  resource_noun(change->step->resource), name,
                  attachment_stage_name(spec->stage), plugin,
                  spec->words.mode.ptr);
        }
    }
}

void reconcile_log_error(const struct reconcile_change *change)
{
    const struct step *step = change->step;
    const char *file = str_is_null(step->by.file) ? "--set" : step->by.file.ptr;

    if (change->step->resource == RESOURCE_GROUPS) {
        trace(TRACE_ERROR, "%s:%d: groups: %s", file, step->by.line,
              step->error.ptr);
    } else if (step_has_definition(step)) {
        trace(TRACE_ERROR, "%s:%d: %ss.%s: %s", file, step->by.line,
              resource_noun(step->resource), change->step->topic.ptr,
              step->error.ptr);
    } else {
        trace(TRACE_ERROR, "%s:%d: topics.%s.%s: %s", file, step->by.line,
              change->step->topic.ptr,
              step->kind == STEP_ATTACH
                  ? attachment_stage_name(step->to.attach.wanted.stage)
              : step->kind == STEP_CREATE && step->has_changed ? "partitioner"
                                                               : "serializers",
              step->error.ptr);
    }
}

static void reconcile_log_line(void *arg, const struct plan_line *line)
{
    size_t *lines = arg;

    if (line->mark != PLAN_MARK_WARNING &&
        (*lines)++ < RECONCILE_WARNINGS_MAX) {
        trace(TRACE_WARN, "%.*s: %.*s (not applied)", STR_ARG(line->what),
              STR_ARG(line->text));
    }
}

void reconcile_log_warnings(const struct plan_item *item)
{
    for (size_t i = 0; i < item->warnings_count; i++) {
        trace(TRACE_WARN, "%s%s%.*s: %s", resource_noun(item->resource),
              resource_has_name(item->resource) ? "s." : "",
              STR_ARG(item->name), item->warnings[i].ptr);
    }
}

void reconcile_log_difference(const struct plan_item *item, size_t *lines)
{
    struct arena arena = {0};

    if (item->needs != NULL ||
        (item->kind != PLAN_CREATE && (!plan_item_has_definition(item) ||
                                       !str_is_null(item->definition_now)))) {
        plan_tell(item, &arena, reconcile_log_line, lines);
        if (item->reveals.len > 0 && *lines <= RECONCILE_WARNINGS_MAX) {
            trace(TRACE_WARN,
                  "%s \"%s\": %s; that needs `tidemark apply --allow-reveal`",
                  resource_noun(item->resource), item->name.ptr,
                  value_escape(&arena, item->reveals).ptr);
        }
        arena_reset(&arena);
    } else if ((*lines)++ < RECONCILE_WARNINGS_MAX) {
        trace(TRACE_WARN,
              "%s \"%s\" was not created, because that could undo its "
              "deletion: remove it from the config, or create it with "
              "`tidemark apply`",
              resource_noun(item->resource), item->name.ptr);
    }
}

void reconcile_log_level(const struct settings *settings, const char *subject,
                         int needed, int level)
{
    struct why why;

    if (feature_require(level, needed, &why, "the %s of %s need", subject,
                        reconcile_log_path(settings))) {
        trace(TRACE_WARN, "%s; they are then created automatically", why.text);
    }
}

void reconcile_log_topic_levels(const struct settings *settings, int level)
{
    struct why why;

    for (size_t i = 0; i < settings->topic_count; i++) {
        const struct settings_topic *topic = &settings->topics[i];

        if (topic->partitioner != NULL &&
            !str_is_null(topic->partitioner->spec.narrow) &&
            feature_require(level, STATE_SCHEMA_OF_NARROW, &why,
                            "narrow needs")) {
            trace(TRACE_WARN,
                  "topic \"%s\": %s; its partitioner runs without that setting "
                  "until you run `tidemark apply` afterwards",
                  topic->name, why.text);
        }
        if (topic->partitioner != NULL &&
            (!str_is_null(topic->partitioner->spec.keep_order) ||
             !str_is_null(topic->partitioner->spec.active_partitions)) &&
            feature_require(level, STATE_SCHEMA_OF_BARRIERS, &why,
                            "keep_order and active_partitions need")) {
            trace(TRACE_WARN,
                  "topic \"%s\": %s; it runs without these keys until you run "
                  "`tidemark apply` afterwards",
                  topic->name, why.text);
        }
        if (!topic->absent && settings_require_labels(topic, level, &why)) {
            trace(
                TRACE_WARN,
                "topic \"%s\": %s; it has no owner, description or protection "
                "until you run `tidemark apply` afterwards",
                topic->name, why.text);
        }
    }
}

void reconcile_log_remedy(const struct settings *settings, size_t lines)
{
    const char *path = reconcile_log_path(settings);

    if (lines > RECONCILE_WARNINGS_MAX) {
        trace(TRACE_WARN, "%zu more differences from %s",
              lines - RECONCILE_WARNINGS_MAX, path);
    }
    if (lines > 0) {
        trace(TRACE_WARN,
              "existing topics were not changed: `tidemark plan` shows all "
              "differences from %s, `tidemark apply` changes the topics; if "
              "the cluster is right, update the file instead",
              path);
    }
}
