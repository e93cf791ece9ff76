/* alert_plan_write.c - see alert_plan_write.h. */
#include "config/plan/alert_plan_write.h"

#include "base/array.h"
#include "base/escape.h"
#include "base/units.h"
#include "wire/writer.h"

#include <math.h>

enum { ALERT_PLAN_ROWS_SHOWN = 10 };

/* "every 30s, after 5m" */
static const char *alert_plan_times(const struct alert_rule *rule,
                                    struct arena *arena)
{
    return arena_printf(arena, "every %s%s%s",
                        units_duration_text(arena, rule->every_ms),
                        rule->after_ms == 0 ? "" : ", after ",
                        rule->after_ms == 0
                            ? ""
                            : units_duration_text(arena, rule->after_ms))
        .ptr;
}

static const char *alert_plan_outcome(const struct alert_item *item,
                                      struct arena *arena)
{
    if (!item->is_tried) {
        return "";
    }
    if (item->rows_count == 0) {
        return "; nothing would fire now";
    }
    return arena_printf(arena, "; %s%d row%s would fire",
                        item->rows_count > ALERT_ROWS_MAX ? "over " : "",
                        MIN(item->rows_count, (int32_t)ALERT_ROWS_MAX),
                        item->rows_count == 1 ? "" : "s")
        .ptr;
}

struct str alert_plan_text(const struct alert_item *item, struct arena *arena)
{
    const char *times = alert_plan_times(&item->rule, arena);
    const char *before = alert_plan_times(&item->now, arena);
    bool has_new_times =
        item->action == ALERT_CHANGE && strcmp(times, before) != 0;

    switch (item->action) {
    case ALERT_CREATE:
    case ALERT_CHANGE:
        return arena_printf(arena, "%s%s%s%s", has_new_times ? before : "",
                            has_new_times ? " -> " : "", times,
                            alert_plan_outcome(item, arena));
    case ALERT_ERROR:
        return escape_text(arena, arena_printf(arena, "%s:%d: %s", item->file,
                                               item->line, item->error.ptr));
    case ALERT_UNMANAGED:
        return STR_LIT("not in the file, unmanaged; it stays until you write "
                       "state = \"absent\"");
    default:
        return STR_LIT("delete");
    }
}

static void alert_plan_add_line(struct writer *lines, const char *start,
                                struct str text)
{
    struct str line =
        arena_printf(lines->arena, "      %s%.*s\n", start, STR_ARG(text));

    writer_raw(lines, line.ptr, line.len);
}

/* Adds each line of a query. */
static void alert_plan_add_query(struct writer *lines, const char *mark,
                                 struct str sql)
{
    while (sql.len > 0) {
        const char *end = memchr(sql.ptr, '\n', sql.len);
        size_t bytes = end == NULL ? sql.len : (size_t)(end - sql.ptr);

        alert_plan_add_line(lines, mark,
                            escape_text(lines->arena, str_sub(sql.ptr, bytes)));
        bytes += end != NULL;
        sql = str_sub(sql.ptr + bytes, sql.len - bytes);
    }
}

struct str alert_plan_details(const struct alert_item *item,
                              struct arena *arena)
{
    int32_t shown = MIN(item->rows_count, (int32_t)ALERT_PLAN_ROWS_SHOWN);
    struct writer lines;

    writer_init(&lines, arena, 64);
    if (item->action == ALERT_CHANGE &&
        !str_eq(item->now.sql, item->rule.sql)) {
        alert_plan_add_query(&lines, "- ", item->now.sql);
        alert_plan_add_query(&lines, "+ ", item->rule.sql);
    }
    for (int32_t i = 0; i < shown; i++) {
        alert_plan_add_line(&lines, "", alert_row_text(&item->rows[i], arena));
    }
    if (shown < item->rows_count) {
        alert_plan_add_line(&lines, "", STR_LIT("... --json prints more rows"));
    }
    return writer_output(&lines);
}

static void alert_plan_write_rows(const struct alert_item *item,
                                  struct json *object)
{
    struct json rows = jsonwrite_array(object, "rows");

    for (int32_t i = 0; i < item->rows_count; i++) {
        const struct alert_row *row = &item->rows[i];
        char value[32];

        snprintf(value, sizeof(value), "%.15g", row->value);
        JSON_ADD(&rows, JSON_OBJECT(NULL, JSON_RAW("labels", row->labels),
                                    JSON_IF(!isnan(row->value),
                                            JSON_RAW("value", str_of(value)))));
    }
    jsonwrite_end(&rows);
}

void alert_plan_write_json(const struct alert_plan *plan, FILE *out)
{
    static const char *const actions[ALERT_ACTIONS] = {
        "remove", "add", "change", "remove", NULL, "keep"};

    for (size_t i = 0; i < plan->count; i++) {
        const struct alert_item *item = &plan->items[i];
        struct json row = JSON_BEGIN(
            out,
            JSON_WORD("kind", item->action == ALERT_ERROR ? "error" : "alert"),
            JSON_TEXT("alert", item->rule.name),
            JSON_OPTIONAL(JSON_WORD("action", actions[item->action])),
            JSON_OPTIONAL(JSON_TEXT("why", item->error)),
            JSON_IF(!str_is_null(item->rule.sql),
                    JSON_TEXT("sql", item->rule.sql),
                    JSON_NUMBER("every_ms", item->rule.every_ms),
                    JSON_NUMBER("after_ms", item->rule.after_ms)),
            JSON_IF(item->action == ALERT_BLOCKED,
                    JSON_WORD("needs", "--allow-delete")),
            JSON_IF(!str_is_null(item->warning),
                    JSON_TEXTS("warnings", &item->warning, 1)),
            JSON_IF(item->file != NULL, JSON_WORD("file", item->file),
                    JSON_NUMBER("line", item->line)));

        if (item->is_tried) {
            alert_plan_write_rows(item, &row);
        }
        jsonwrite_end_row(&row);
    }
}

void alert_plan_write_step(const struct alert_item *item, struct json *object)
{
    JSON_ADD(object, JSON_TEXT("name", item->rule.name),
             JSON_NUMBER("index", item->index),
             JSON_TEXT("sql", item->rule.sql),
             JSON_NUMBER("every_ms", item->rule.every_ms),
             JSON_NUMBER("after_ms", item->rule.after_ms),
             JSON_WORD("file", item->file), JSON_NUMBER("line", item->line));
}

void alert_plan_write_steps(const struct alert_plan *plan, struct json *file)
{
    struct json steps = jsonwrite_array(file, "alerts");

    for (size_t i = 0; i < plan->count; i++) {
        const struct alert_item *item = &plan->items[i];

        if (item->action <= ALERT_CHANGE) {
            struct json step;

            jsonwrite_new_line(&steps);
            step = jsonwrite_object(&steps, NULL);
            JSON_ADD(&step, JSON_NUMBER("action", item->action));
            alert_plan_write_step(item, &step);
            jsonwrite_end(&step);
        }
    }
    jsonwrite_end(&steps);
}

bool alert_plan_read_steps(const struct jsontree *file, struct arena *arena,
                           struct alert_plan *out)
{
    for (const struct jsontree *at = jsontree_member(file, "alerts")->first;
         at != NULL; at = at->next) {
        int64_t action = jsontree_number(at, "action");
        struct alert_item item = {
            .action = (enum alert_action)action,
            .rule = {.name = jsontree_bytes(at, "name", arena),
                     .sql = jsontree_bytes(at, "sql", arena),
                     .every_ms = jsontree_number(at, "every_ms"),
                     .after_ms = jsontree_number(at, "after_ms")},
            .index = jsontree_number(at, "index"),
            .file = jsontree_bytes(at, "file", arena).ptr,
            .line = (int)jsontree_number(at, "line")};

        if (action < 0 || action > ALERT_CHANGE || item.file == NULL ||
            str_is_null(item.rule.name)) {
            return false;
        }
        *ARRAY_PUSH_LEAN(arena, out->items, out->count) = item;
    }
    return true;
}
