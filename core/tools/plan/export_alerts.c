/* export_alerts.c - writes the table `alerts`. */
#include "tools/plan/export.h"

#include "base/jsonwrite.h"
#include "base/units.h"
#include "metadata/model/alerts_core.h"
#include "tools/plan/literal.h"

static void exported_write_alerts(const struct alert_rule *rule, FILE *out)
{
    struct arena arena = {0};

    fputs("  ", out);
    literal_key(out, rule->name);
    fprintf(out, "{\n    every = \"%s\",\n",
            units_duration_text(&arena, rule->every_ms));
    if (rule->after_ms > 0) {
        fprintf(out, "    after = \"%s\",\n",
                units_duration_text(&arena, rule->after_ms));
    }
    fputs("    sql = ", out);
    literal_text(out, rule->sql);
    fputs(",\n  },\n", out);
    arena_reset(&arena);
}

void export_write_alerts(const struct export *export, bool is_json, FILE *out)
{
    const struct alert *alert;
    size_t written = 0;

    if (export->state == NULL || export->patterns_count > 0) {
        return;
    }
    for (int32_t at = 0;
         (alert = alerts_next(&export->state->alerts, &at)) != NULL;) {
        const struct alert_rule *rule = &alert->rule;

        if (is_json) {
            JSON_ROW(out, JSON_TEXT("alert", rule->name),
                     JSON_TEXT("sql", rule->sql),
                     JSON_NUMBER("every_ms", rule->every_ms),
                     JSON_NUMBER("after_ms", rule->after_ms));
        } else {
            fputs(written++ == 0 ? "\nalerts = {\n" : "", out);
            exported_write_alerts(rule, out);
        }
    }
    fputs(written > 0 ? "}\n" : "", out);
}
