/* plan_steps.c - the items of a plan as steps that a broker can carry out. */
#include "config/plan/plan_steps.h"

#include "base/jsonwrite.h"
#include "config/plan/reconcile_core.h"
#include "io/loop/file.h"

/* What all steps have. */
static struct json plan_step_begin(const struct plan_item *item,
                                   const char *verb, FILE *out)
{
    return JSON_BEGIN(
        out, JSON_WORD("do", verb), JSON_TEXT("topic", item->name),
        JSON_IF(item->kind != PLAN_CREATE,
                JSON_NULL_IF(uuid_is_zero(item->topic_id),
                             JSON_UUID("topic_id", item->topic_id))));
}

static void plan_step_end(const char *file, int line, struct json *step)
{
    struct arena arena = {0};

    JSON_ADD(step, JSON_TEXT("file", disk_full_path(file, &arena)),
             JSON_NUMBER("line", line));
    jsonwrite_end(step);
    arena_reset(&arena);
}

static void plan_step_create(const struct plan_item *item, struct json *step)
{
    const struct settings_configs *configs = &item->topic.wanted->configs;
    struct json values;

    JSON_ADD(step, JSON_NUMBER("partitions", item->topic.to),
             JSON_NUMBER("replication_factor",
                         item->topic.wanted->replication_factor));
    values = jsonwrite_object(step, "configs");
    for (size_t i = 0; i < configs->count; i++) {
        JSON_ADD(&values,
                 JSON_WORD(configs->items[i].name, configs->items[i].value));
    }
    jsonwrite_end(&values);
}

static void plan_step_configs(const struct plan_item *item, struct json *step)
{
    struct json set = jsonwrite_object(step, "set");

    for (size_t i = 0; i < item->configs_count; i++) {
        const struct plan_config *config = &item->configs[i];

        JSON_ADD(&set,
                 JSON_OBJECT(config->name, JSON_TEXT("from", config->from),
                             JSON_TEXT("to", config->is_reset ? STR_NULL
                                                              : config->to)));
    }
    jsonwrite_end(&set);
}

static void plan_step_files(const struct attachment_spec *wanted,
                            struct json *step)
{
    struct json files = jsonwrite_array(step, "files");

    for (int32_t i = 0; i < wanted->files_count; i++) {
        JSON_ADD(&files,
                 JSON_OBJECT(NULL, JSON_TEXT("name", wanted->files[i].name),
                             JSON_BYTES("text", wanted->files[i].text)));
    }
    jsonwrite_end(&files);
}

static void plan_step_wanted(const struct attachment_spec *wanted,
                             struct json *step)
{
    bool is_partitioner = attachment_is_partitioner(wanted->stage);

    JSON_ADD(step, JSON_TEXT("plugin", wanted->plugin));
    if (str_is_null(wanted->plugin)) {
        return;
    }
    JSON_ADD(step, JSON_WORD("kind", attachment_kind_name(wanted->stage)),
             JSON_TEXT("version", wanted->version),
             JSON_IF(is_partitioner, JSON_BOOL("is_by_key", wanted->is_by_key)),
             JSON_TEXT("options", wanted->options));
    for (const struct attachment_setting *at = attachment_settings;
         at->name != NULL; at++) {
        struct str value = attachment_spec_get(wanted, at);

        if (attachment_setting_is_sent(at, wanted->stage) &&
            (!at->is_optional || !str_is_null(value))) {
            JSON_ADD(step, JSON_TEXT(at->name, value));
        }
    }
    JSON_ADD(step,
             JSON_IF(!is_partitioner, JSON_NUMBER("flags", wanted->flags)));
    plan_step_files(wanted, step);
}

static void plan_step_lineup(const struct plan_item *item, struct json *step)
{
    const struct settings_lineup *lineup = item->lineup;
    struct json plugins;

    JSON_ADD(step, JSON_NUMBER("from", lineup_index(item->lineup_now)),
             JSON_BOOL("dead_letters", lineup->has_dead_letters),
             JSON_NUMBER("retention_ms", lineup->dead_letter_retention_ms));
    plugins = jsonwrite_array(step, "plugins");
    for (int32_t i = 0; i < lineup->count; i++) {
        struct json plugin = jsonwrite_object(&plugins, NULL);

        JSON_ADD(
            &plugin, JSON_TEXT("pattern", lineup->items[i].spec.pattern),
            JSON_OPTIONAL(JSON_TEXT("queue", lineup->items[i].spec.queue)));
        plan_step_wanted(&lineup->items[i].spec, &plugin);
        jsonwrite_end(&plugin);
    }
    jsonwrite_end(&plugins);
}

static void plan_step_plugin(const struct plan_item *item, struct json *step)
{
    const struct attachment *now = item->topic.partitioner.attached;

    plan_step_wanted(&item->topic.partitioner.wanted->spec, step);
    if (now == NULL || str_is_null(now->plugin)) {
        JSON_ADD(step, JSON_NULL("from"));
    } else {
        JSON_ADD(step, JSON_OBJECT("from", JSON_TEXT("plugin", now->plugin),
                                   JSON_NUMBER("generation", now->generation)));
    }
}

bool plan_step_write(const struct plan_item *item, FILE *out)
{
    struct json step;

    if (!str_is_null(item->saved_step)) {
        fwrite(item->saved_step.ptr, 1, item->saved_step.len, out);
        return true;
    }
    if (reconcile_select(RECONCILE_APPLY, item->kind, false,
                         RECONCILE_OUTDATED) != RECONCILE_RUN ||
        item->needs != NULL) {
        return false;
    }
    if (item->kind == PLAN_CREATE) {
        step = plan_step_begin(item, "topic.create", out);
        plan_step_create(item, &step);
    } else if (item->kind == PLAN_CONFIGS) {
        step = plan_step_begin(item, "topic.configs", out);
        plan_step_configs(item, &step);
    } else if (item->kind == PLAN_PARTITIONS || item->kind == PLAN_COPIES) {
        step = plan_step_begin(item,
                               item->kind == PLAN_COPIES ? "topic.copies"
                                                         : "topic.partitions",
                               out);
        JSON_ADD(&step, JSON_NUMBER("from", item->topic.from),
                 JSON_NUMBER("to", item->topic.to));
    } else if (item->kind == PLAN_LINEUP) {
        step = plan_step_begin(item, "plugin.lineup", out);
        plan_step_lineup(item, &step);
        plan_step_end(item->lineup->file, item->lineup->line, &step);
        return true;
    } else if (item->kind == PLAN_VIEW) {
        step = plan_step_begin(item, "view.set", out);
        JSON_ADD(&step, JSON_TEXT("definition", item->definition));
        plan_step_lineup(item, &step);
    } else if (item->resource == RESOURCE_PIPELINE) {
        step = plan_step_begin(item, "pipeline.set", out);
        JSON_ADD(&step, JSON_TEXT("definition", item->definition),
                 JSON_TEXTS("committed_only", item->pipeline.committed,
                            item->pipeline.committed_count));
        plan_step_lineup(item, &step);
    } else if (plan_item_is_partitioner(item)) {
        const struct author *by = &item->topic.partitioner.wanted->spec.by;

        step = plan_step_begin(
            item, item->kind == PLAN_SHADOW ? "plugin.shadow" : "plugin.attach",
            out);
        plan_step_plugin(item, &step);
        plan_step_end(by->file.ptr, by->line, &step);
        return true;
    } else {
        step = plan_step_begin(item, "topic.delete", out);
    }
    plan_step_end(item->file, item->line, &step);
    return true;
}

void plan_step_write_load(struct str topic, int32_t partitions,
                          const struct attachment_spec *spec, FILE *out)
{
    struct json request = JSON_BEGIN(
        out, JSON_WORD("verb", "plugin.load"),
        JSON_NUMBER("partitions", partitions), JSON_TEXT("topic", topic),
        JSON_WORD("stage", attachment_stage_name(spec->stage)),
        JSON_TEXT("options", spec->options));

    plan_step_files(spec, &request);
    jsonwrite_end(&request);
}
