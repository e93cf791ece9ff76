/* export_json.c - writes a cluster for programs.
 *
 *   {"topic":"a","partitions":3,"replication_factor":1,"configs":{...},
 *    "unsupported_configs":{...},"partitioner":{...},"serializers":[...]}
 *   {"view":"a.eu","definition":{"from":"a",...},"serializers":[...]}
 *   {"groups":"billing*","assignor":{"plugin":"lag-aware","options":{},...}} */
#include "export/export.h"

#include "base/jsonwrite.h"
#include "meta/attachment_spec_core.h"

static void json_configs(FILE *out, const struct export_configs *configs,
                         bool are_supported)
{
    const char *comma = "";

    fprintf(out, ",\"%sconfigs\":{", are_supported ? "" : "unsupported_");
    for (size_t i = 0; i < configs->count; i++) {
        if (str_is_null(configs->items[i].why) == are_supported) {
            fputs(comma, out);
            jsonwrite_text(out, configs->items[i].name);
            fputc(':', out);
            jsonwrite_text(out, configs->items[i].value);
            comma = ",";
        }
    }
    fputc('}', out);
}

static void json_plugin(FILE *out, const struct attachment *attached)
{
    struct attachment_spec spec;

    if (attached == NULL || str_is_null(attached->plugin)) {
        fputs("null", out);
        return;
    }
    spec = attachment_spec_of(attached);
    fputs("{\"plugin\":", out);
    jsonwrite_text(out, spec.plugin);
    fprintf(out, ",\"generation\":%d,\"options\":%.*s",
            (int)attached->generation, STR_ARG(spec.options));
    for (const struct attachment_setting *at = attachment_settings;
         at->name != NULL; at++) {
        struct str value = attachment_spec_get(&spec, at);

        if (value.len > 0 && !str_eq(value, STR_LIT("false"))) {
            const char *quote =
                at->flag != 0 || value.ptr[0] == '{' ? "" : "\"";

            fprintf(out, ",\"%s\":%s%.*s%s", at->name, quote, STR_ARG(value),
                    quote);
        }
    }
    fputc('}', out);
}

static void json_end_with_serializers(FILE *out,
                                      const struct export_topic *topic)
{
    fputs(",\"serializers\":[", out);
    for (int32_t i = 0; i < lineup_count(topic->serializers); i++) {
        fputs(i == 0 ? "" : ",", out);
        json_plugin(out, &topic->serializers->items[i]);
    }
    fputs("]}\n", out);
}

static void json_topic(FILE *out, const struct export_topic *topic)
{
    fputs("{\"topic\":", out);
    jsonwrite_text(out, topic->name);
    if (topic->partitions > 0) {
        fprintf(out, ",\"partitions\":%d", (int)topic->partitions);
    }
    if (topic->replicas > 0) {
        fprintf(out, ",\"replication_factor\":%d", (int)topic->replicas);
    }
    json_configs(out, &topic->configs, true);
    json_configs(out, &topic->configs, false);
    fputs(",\"partitioner\":", out);
    json_plugin(out, topic->partitioner);
    fputs(",\"shadow_partitioner\":", out);
    json_plugin(out, topic->shadow);
    json_end_with_serializers(out, topic);
}

static void json_view(FILE *out, const struct export_topic *view)
{
    fputs("{\"view\":", out);
    jsonwrite_text(out, view->name);
    fprintf(out, ",\"definition\":%.*s", STR_ARG(view->view));
    json_end_with_serializers(out, view);
}

void export_write_json(const struct export *export, FILE *out)
{
    const struct lineup *assignors = export_assignors(export);

    for (size_t i = 0; i < export->count; i++) {
        if (str_is_null(export->topics[i].view)) {
            json_topic(out, &export->topics[i]);
        } else {
            json_view(out, &export->topics[i]);
        }
    }
    for (int32_t i = 0; i < lineup_count(assignors); i++) {
        fputs("{\"groups\":", out);
        jsonwrite_text(out, assignors->items[i].pattern);
        fputs(",\"assignor\":", out);
        json_plugin(out, &assignors->items[i]);
        fputs("}\n", out);
    }
    export_write_security_json(export, out);
}
