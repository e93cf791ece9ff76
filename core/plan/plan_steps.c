/* plan_steps.c - the items of a plan as steps that a broker can carry out. */
#include "plan/plan_steps.h"

#include "base/jsonwrite.h"
#include "plan/reconcile_core.h"
#include "run/file.h"

#include <inttypes.h>

static void plan_step_text(FILE *out, const char *name, struct str text)
{
    fprintf(out, ",\"%s\":", name);
    jsonwrite_text(out, text);
}

/* What all steps have. */
static void plan_step_begin(const struct plan_item *item, const char *verb,
                            FILE *out)
{
    char id[UUID_TEXT_BYTES];

    fprintf(out, "{\"do\":\"%s\"", verb);
    plan_step_text(out, "topic", item->topic);
    if (item->kind != PLAN_CREATE) {
        uuid_text(item->topic_id, id);
        plan_step_text(out, "topic_id",
                       uuid_is_zero(item->topic_id) ? STR_NULL : str_of(id));
    }
}

static void plan_step_end(const char *file, int line, FILE *out)
{
    struct arena arena = {0};

    plan_step_text(out, "file", disk_full_path(file, &arena));
    arena_reset(&arena);
    fprintf(out, ",\"line\":%d}", line);
}

static void plan_step_create(const struct plan_item *item, FILE *out)
{
    const struct settings_configs *configs = &item->wanted->configs;

    fprintf(out, ",\"partitions\":%d,\"replication_factor\":%d,\"configs\":{",
            item->to, item->wanted->replication_factor);
    for (size_t i = 0; i < configs->count; i++) {
        fputs(i == 0 ? "" : ",", out);
        jsonwrite_text(out, str_of(configs->items[i].name));
        fputc(':', out);
        jsonwrite_text(out, str_of(configs->items[i].value));
    }
    fputc('}', out);
}

static void plan_step_configs(const struct plan_item *item, FILE *out)
{
    fputs(",\"set\":{", out);
    for (size_t i = 0; i < item->configs_count; i++) {
        fputs(i == 0 ? "" : ",", out);
        jsonwrite_text(out, item->configs[i].name);
        fputs(":{\"from\":", out);
        jsonwrite_text(out, item->configs[i].from);
        plan_step_text(out, "to",
                       item->configs[i].is_reset ? STR_NULL
                                                 : item->configs[i].to);
        fputc('}', out);
    }
    fputc('}', out);
}

static void plan_step_files(const struct attachment_spec *wanted, FILE *out)
{
    fputs(",\"files\":[", out);
    for (int32_t i = 0; i < wanted->files_count; i++) {
        fputs(i == 0 ? "{\"name\":" : ",{\"name\":", out);
        jsonwrite_text(out, wanted->files[i].name);
        fputc(',', out);
        jsonwrite_bytes(out, "text", wanted->files[i].text);
        fputc('}', out);
    }
    fputc(']', out);
}

static void plan_step_wanted(const struct attachment_spec *wanted, FILE *out)
{
    plan_step_text(out, "plugin", wanted->plugin);
    if (str_is_null(wanted->plugin)) {
        return;
    }
    plan_step_text(out, "kind", str_of(attachment_kind_name(wanted->stage)));
    plan_step_text(out, "version", wanted->version);
    if (attachment_is_partitioner(wanted->stage)) {
        fprintf(out, ",\"is_by_key\":%s", wanted->is_by_key ? "true" : "false");
    }
    plan_step_text(out, "options", wanted->options);
    for (const struct attachment_setting *at = attachment_settings;
         at->name != NULL; at++) {
        if (attachment_setting_is_sent(at, wanted->stage)) {
            plan_step_text(out, at->name, attachment_spec_get(wanted, at));
        }
    }
    if (!attachment_is_partitioner(wanted->stage)) {
        fprintf(out, ",\"flags\":%d", (int)wanted->flags);
    }
    plan_step_files(wanted, out);
}

static void plan_step_lineup(const struct plan_item *item, FILE *out)
{
    const struct settings_lineup *lineup = item->lineup;

    fprintf(out,
            ",\"from\":%" PRIu64
            ",\"dead_letters\":%s,\"retention_ms\":%" PRId64 ",\"plugins\":[",
            lineup_index(item->lineup_now),
            lineup->has_dead_letters ? "true" : "false",
            lineup->dead_letter_retention_ms);
    for (int32_t i = 0; i < lineup->count; i++) {
        fputs(i == 0 ? "{\"pattern\":" : ",{\"pattern\":", out);
        jsonwrite_text(out, lineup->items[i].spec.pattern);
        plan_step_wanted(&lineup->items[i].spec, out);
        fputc('}', out);
    }
    fputc(']', out);
}

static void plan_step_plugin(const struct plan_item *item, FILE *out)
{
    const struct attachment *now = item->attached;

    plan_step_wanted(&plan_item_partitioner(item)->spec, out);
    fputs(",\"from\":", out);
    if (now == NULL || str_is_null(now->plugin)) {
        fputs("null", out);
        return;
    }
    fputs("{\"plugin\":", out);
    jsonwrite_text(out, now->plugin);
    fprintf(out, ",\"generation\":%d}", now->generation);
}

bool plan_step_write(const struct plan_item *item, FILE *out)
{
    const struct settings_topic *wanted = item->wanted;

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
        plan_step_begin(item, "topic.create", out);
        plan_step_create(item, out);
    } else if (item->kind == PLAN_CONFIGS) {
        plan_step_begin(item, "topic.configs", out);
        plan_step_configs(item, out);
    } else if (item->kind == PLAN_PARTITIONS || item->kind == PLAN_COPIES) {
        plan_step_begin(item,
                        item->kind == PLAN_COPIES ? "topic.copies"
                                                  : "topic.partitions",
                        out);
        fprintf(out, ",\"from\":%d,\"to\":%d", item->from, item->to);
    } else if (item->kind == PLAN_LINEUP) {
        plan_step_begin(item, "plugin.lineup", out);
        plan_step_lineup(item, out);
        plan_step_end(item->lineup->file, item->lineup->line, out);
        return true;
    } else if (item->kind == PLAN_VIEW) {
        plan_step_begin(item, "view.set", out);
        plan_step_text(out, "definition", wanted->definition);
        plan_step_lineup(item, out);
    } else if (plan_item_is_partitioner(item)) {
        const struct author *by = &plan_item_partitioner(item)->spec.by;

        plan_step_begin(
            item, item->kind == PLAN_SHADOW ? "plugin.shadow" : "plugin.attach",
            out);
        plan_step_plugin(item, out);
        plan_step_end(by->file.ptr, by->line, out);
        return true;
    } else {
        plan_step_begin(item, "topic.delete", out);
    }
    plan_step_end(wanted->file, wanted->line, out);
    return true;
}

void plan_step_write_load(struct str topic, int32_t partitions,
                          const struct attachment_spec *spec, FILE *out)
{
    fprintf(out, "{\"verb\":\"plugin.load\",\"partitions\":%d", partitions);
    plan_step_text(out, "topic", topic);
    plan_step_text(out, "stage", str_of(attachment_stage_name(spec->stage)));
    plan_step_text(out, "options", spec->options);
    plan_step_files(spec, out);
    fputc('}', out);
}
