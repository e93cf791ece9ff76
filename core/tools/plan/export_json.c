/* export_json.c - writes a cluster for programs.
 *
 *   {"topic":"a","partitions":3,"replication_factor":1,"configs":{...},
 *    "unsupported_configs":{...},"partitioner":{...},"serializers":[...]}
 *   {"view":"a.eu","definition":{"from":"a",...},"serializers":[...]}
 *   {"pipeline":"split","definition":{"from":"a",...},"processor":{...}}
 *   {"groups":"billing*","assignor":{"plugin":"lag-aware","options":{},...}} */
#include "tools/plan/export.h"

#include "base/jsonwrite.h"
#include "metadata/model/attachment_spec_core.h"

static void json_configs(struct json *row, const struct export_configs *configs,
                         bool are_supported)
{
    struct json object = jsonwrite_object(
        row, are_supported ? "configs" : "unsupported_configs");

    for (size_t i = 0; i < configs->count; i++) {
        if (str_is_null(configs->items[i].why) == are_supported) {
            JSON_ADD(&object, JSON_TEXT(configs->items[i].name,
                                        configs->items[i].value));
        }
    }
    jsonwrite_end(&object);
}

static void json_plugin(struct json *outer, const char *name,
                        const struct attachment *attached)
{
    struct attachment_spec spec;
    struct json object;

    if (attached == NULL || str_is_null(attached->plugin)) {
        JSON_ADD(outer, JSON_NULL(name));
        return;
    }
    spec = attachment_spec_of(attached);
    spec.keep_order = spec.active_partitions = STR_NULL; /* keys of the topic */
    object = jsonwrite_object(outer, name);
    JSON_ADD(&object, JSON_TEXT("plugin", spec.plugin),
             JSON_NUMBER("generation", attached->generation),
             JSON_RAW("options", spec.options));
    for (const struct attachment_setting *at = attachment_settings;
         at->name != NULL; at++) {
        struct str value = attachment_spec_get(&spec, at);

        if (value.len > 0 && !str_eq(value, STR_LIT("false"))) {
            JSON_ADD(&object, at->flag != 0 || value.ptr[0] == '{'
                                  ? JSON_RAW(at->name, value)
                                  : JSON_TEXT(at->name, value));
        }
    }
    jsonwrite_end(&object);
}

static void json_end_with_serializers(struct json *row,
                                      const struct export_topic *topic)
{
    struct json list = jsonwrite_array(row, "serializers");

    for (int32_t i = 0; i < lineup_count(topic->serializers); i++) {
        json_plugin(&list, NULL, &topic->serializers->items[i]);
    }
    jsonwrite_end(&list);
    jsonwrite_end_row(row);
}

static void json_topic(FILE *out, const struct export_topic *topic)
{
    struct json row =
        JSON_BEGIN(out, JSON_TEXT("topic", topic->name),
                   JSON_IF(topic->partitions > 0,
                           JSON_NUMBER("partitions", topic->partitions)),
                   JSON_IF(topic->replicas > 0,
                           JSON_NUMBER("replication_factor", topic->replicas)));

    JSON_ADD(&row, JSON_OPTIONAL(JSON_TEXT("owner", topic->owner)),
             JSON_OPTIONAL(JSON_TEXT("description", topic->description)),
             JSON_IF(topic->is_protected, JSON_BOOL("protect", true)));
    if (topic->partitioner != NULL) {
        JSON_ADD(
            &row,
            JSON_IF(!str_is_null(topic->partitioner->keep_order),
                    JSON_BOOL("keep_order", true)),
            JSON_OPTIONAL(JSON_RAW("active_partitions",
                                   topic->partitioner->active_partitions)));
    }
    json_configs(&row, &topic->configs, true);
    json_configs(&row, &topic->configs, false);
    json_plugin(&row, "partitioner", topic->partitioner);
    json_plugin(&row, "shadow_partitioner", topic->shadow);
    json_end_with_serializers(&row, topic);
}

static void json_view(FILE *out, const struct export_topic *view)
{
    struct json row = JSON_BEGIN(out, JSON_TEXT("view", view->name),
                                 JSON_RAW("definition", view->view));

    json_end_with_serializers(&row, view);
}

static void json_pipeline(FILE *out, const struct lineup *lineup)
{
    struct json row = JSON_BEGIN(out, JSON_TEXT("pipeline", lineup->topic),
                                 JSON_RAW("definition", lineup->pipeline));

    json_plugin(&row, "processor", lineup_at(lineup, 0));
    jsonwrite_end_row(&row);
}

void export_write_json(const struct export *export, FILE *out)
{
    const struct lineup *assignors = export_assignors(export);

    for (size_t i = 0; i < export->count; i++) {
        if (str_is_null(export->topics[i].view)) {
            json_topic(out, &export->topics[i]);
        } else if (lineup_is_pipeline(export->topics[i].serializers)) {
            json_pipeline(out, export->topics[i].serializers);
        } else {
            json_view(out, &export->topics[i]);
        }
    }
    for (int32_t i = 0; i < lineup_count(assignors); i++) {
        struct json row =
            JSON_BEGIN(out, JSON_TEXT("groups", assignors->items[i].pattern));

        JSON_ADD(&row,
                 JSON_OPTIONAL(JSON_RAW("queue", assignors->items[i].queue)));
        json_plugin(&row, attachment_stage_name(assignors->items[i].stage),
                    &assignors->items[i]);
        jsonwrite_end_row(&row);
    }
    for (size_t i = 0; export->state != NULL && i < export->defaults.count;
         i++) {
        JSON_ROW(out, JSON_TEXT("default", export->defaults.items[i].name),
                 JSON_TEXT("value", export->defaults.items[i].value));
    }
    export_write_subjects(export, true, out);
    export_write_alerts(export, true, out);
    export_write_security_json(export, out);
}
