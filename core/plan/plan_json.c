/* plan_json.c - the items of a plan for programs.
 *
 *   {"kind":"configs","topic":"orders","configs":[{"name":"retention.ms",
 *    "from":"604800000","to":"259200000","set":{"drift":true,
 *    "by":"User:alice",...}}],"file":"config.lua","line":12} */
#include "plan/plan_json.h"

#include "base/jsonwrite.h"
#include "plan/plan_private.h"

#include <inttypes.h>

static void json_text(FILE *out, const char *name, struct str text)
{
    if (!str_is_null(text)) {
        fprintf(out, ",\"%s\":", name);
        jsonwrite_text(out, text);
    }
}

static void json_origin(FILE *out, const struct plan_origin *origin)
{
    if (origin == NULL) {
        return;
    }
    fprintf(out, ",\"set\":{\"at\":%" PRId64 ",\"drift\":%s", origin->at_ms,
            origin->is_drift ? "true" : "false");
    json_text(out, "principal", origin->by.principal);
    json_text(out, "client_id", origin->by.client_id);
    json_text(out, "address", origin->by.address);
    json_text(out, "file", origin->by.file);
    if (origin->by.line > 0) {
        fprintf(out, ",\"line\":%d", origin->by.line);
    }
    fputc('}', out);
}

static void json_configs(FILE *out, const struct plan_item *item)
{
    fputs(",\"configs\":[", out);
    for (size_t i = 0; i < item->configs_count; i++) {
        const struct plan_config *config = &item->configs[i];

        fputs(i == 0 ? "{\"name\":" : ",{\"name\":", out);
        jsonwrite_text(out, config->name);
        json_text(out, "from", config->from);
        json_text(out, "default", config->initial);
        json_text(out, "to", config->to);
        fputs(config->is_reset ? ",\"reset\":true" : "", out);
        json_origin(out, config->origin);
        fputc('}', out);
    }
    fputc(']', out);
}

static void json_wanted_configs(FILE *out,
                                const struct settings_configs *configs)
{
    fputs(",\"configs\":[", out);
    for (size_t i = 0; i < configs->count; i++) {
        fputs(i == 0 ? "{\"name\":" : ",{\"name\":", out);
        jsonwrite_text(out, str_of(configs->items[i].name));
        json_text(out, "to", str_of(configs->items[i].value));
        fputc('}', out);
    }
    fputc(']', out);
}

static void json_numbers(FILE *out, const struct plan_item *item)
{
    int replicas =
        item->kind == PLAN_CREATE ? item->wanted->replication_factor : 0;
    const struct {
        const char *name;
        int64_t number;
        bool is_known;
    } numbers[] = {
        {"from", item->from, item->from > 0},
        {"to", item->to, item->to > 0},
        {"replication_factor", replicas, replicas > 0},
        {"bytes", item->bytes, item->bytes >= 0},
        {"groups", item->groups, item->kind == PLAN_DELETE},
        {"last_read_at", item->last_read_ms, item->last_read_ms > 0},
        {"keys", item->keys, item->keys > 0},
        {"keys_moved", item->keys_moved, item->keys > 0},
        {"keys_failed", item->keys_failed, item->keys_failed > 0},
    };

    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++) {
        if (numbers[i].is_known) {
            fprintf(out, ",\"%s\":%" PRId64, numbers[i].name,
                    numbers[i].number);
        }
    }
}

static void json_loss(FILE *out, const struct plan_loss *loss)
{
    if (loss == NULL) {
        return;
    }
    fprintf(out,
            ",\"deletes\":{\"records\":%" PRId64 ",\"at_once\":%" PRId64
            ",\"exact\":%s",
            loss->records, loss->records_at_once,
            loss->may_be_fewer || loss->may_be_more ? "false" : "true");
    json_text(out, "topic", loss->topic);
    fputs(",\"unread\":[", out);
    for (size_t i = 0; i < loss->groups_count; i++) {
        fputs(i == 0 ? "{\"group\":" : ",{\"group\":", out);
        jsonwrite_text(out, loss->groups[i].group_id);
        fprintf(out, ",\"records\":%" PRId64 "}", loss->groups[i].records);
    }
    fputs("]}", out);
}

/* Definitions are JSON already. */
static void json_view(FILE *out, const struct plan_item *item)
{
    const struct plan_matches *matches = item->matches;

    if (!str_is_null(item->definition_now)) {
        fprintf(out, ",\"before\":%.*s", STR_ARG(item->definition_now));
    }
    fprintf(out, ",\"after\":%.*s", STR_ARG(item->wanted->definition));
    if (matches != NULL && str_is_null(matches->unknown)) {
        fprintf(out, ",\"records\":%d,\"matches\":%d,\"failed\":%d",
                matches->records, matches->shown, matches->failed);
    } else if (matches != NULL) {
        json_text(out, "uncounted", matches->unknown);
    }
}

static void json_warnings(FILE *out, const struct plan_item *item)
{
    for (size_t i = 0; i < item->warnings_count; i++) {
        fputs(i == 0 ? ",\"warnings\":[" : ",", out);
        jsonwrite_text(out, item->warnings[i]);
    }
    fputs(item->warnings_count > 0 ? "]" : "", out);
}

void plan_json_write_setting(const struct plan_setting *setting, FILE *out)
{
    fputs("{\"kind\":\"setting\"", out);
    json_text(out, "name", setting->name);
    json_text(out, "running", str_of(setting->running));
    json_text(out, "wanted", str_of(setting->wanted));
    for (size_t i = 0; i < setting->brokers_count; i++) {
        fprintf(out, "%s%d", i == 0 ? ",\"brokers\":[" : ",",
                (int)setting->brokers[i]);
    }
    fputs(setting->brokers_count > 0 ? "]" : "", out);
    json_text(out, "why", str_of(setting->why));
    if (setting->origin != NULL) {
        json_text(out, "file", str_of(setting->origin->file));
        fprintf(out, ",\"line\":%d", setting->origin->line);
    }
    fputc('}', out);
}

void plan_json_write(const struct plan_item *item, FILE *out)
{
    static const char *const kinds[PLAN_KINDS] = {
        [PLAN_CREATE] = "create",
        [PLAN_CONFIGS] = "configs",
        [PLAN_PARTITIONS] = "partitions",
        [PLAN_PLUGIN] = "plugin",
        [PLAN_DELETE] = "delete",
        [PLAN_ERROR] = "error",
        [PLAN_COPIES] = "copies",
        [PLAN_UNMANAGED] = "unmanaged",
        [PLAN_LINEUP] = "plugin",
        [PLAN_SHADOW] = "plugin",
        [PLAN_VIEW] = "view"};
    struct arena arena = {0};

    fprintf(out, "{\"kind\":\"%s\"", kinds[item->kind]);
    json_text(out, "topic", item->topic);
    json_text(out, "view_of", item->view_of);
    json_text(out, "part", str_of(item->part));
    if (item->kind == PLAN_CREATE) {
        json_wanted_configs(out, &item->wanted->configs);
    } else if (item->kind == PLAN_VIEW) {
        json_view(out, item);
    } else if (item->configs != NULL) {
        json_configs(out, item);
    }
    json_warnings(out, item);
    json_numbers(out, item);
    json_loss(out, item->loss);
    if (plan_item_is_partitioner(item) || item->kind == PLAN_LINEUP ||
        (item->kind == PLAN_VIEW && item->plugins_count > 0)) {
        json_text(out, "plugin", plan_plugin_text(item, &arena));
        plan_details_write(item, out);
    } else if (item->attached != NULL) {
        json_text(out, "plugin", item->attached->plugin);
    }
    json_origin(out, item->origin);
    json_text(out, "failure", item->failure);
    json_text(out, "needs", str_of(item->needs));
    json_text(out, "why", item->why.len > 0 ? item->why : STR_NULL);
    if (item->wanted != NULL) {
        json_text(out, "file", str_of(item->wanted->file));
        fprintf(out, ",\"line\":%d", item->wanted->line);
    }
    fputc('}', out);
    arena_reset(&arena);
}
