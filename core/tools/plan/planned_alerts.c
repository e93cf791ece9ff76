/* planned_alerts.c - see planned_alerts.h. */
#include "tools/plan/planned_alerts.h"

#include "base/memtext.h"
#include "config/plan/alert_plan_write.h"
#include "tools/client/ask.h"
#include "tools/client/client.h"
#include "tools/sql/alert_query.h"
#include "tools/sql/sql_ask.h"
#include "tools/sql/sql_bounds.h"

/* For all queries together, because a remote plan has only 10 s. */
enum { TRIAL_S = 5 };

static void alerts_take_rows(struct alert_item *item,
                             const struct alert_answer *answer,
                             struct arena *arena)
{
    size_t count = (size_t)answer->rows_count;
    struct alert_row *rows = arena_array(arena, count + 1, sizeof(*rows));

    memcpy(rows, answer->rows, count * sizeof(*rows));
    rows[count] = (struct alert_row){.labels = STR_LIT(ALERT_REST_LABELS),
                                     .value = (double)answer->rest};
    item->is_tried = true;
    item->rows = rows;
    item->rows_count = answer->rows_count + (answer->rest > 0);
}

static void alerts_try_one(struct alert_item *item, struct sql *sql,
                           int64_t deadline_ms, struct arena *arena)
{
    struct alert_answer answer = {0};
    struct alert_query query = {.sql = sql,
                                .text = item->rule.sql,
                                .gather = {.answer = &answer, .arena = arena},
                                .deadline_ms = deadline_ms};
    enum err err = alert_query_run(&query);

    if (err == ERR_CANCELLED) {
        item->warning = arena_printf(
            arena,
            "the query did not finish in the %ds that a plan has for all "
            "alerts; the alert will fail if it takes longer than %ds",
            TRIAL_S, ALERT_TIMEOUT_S);
    } else if (err) {
        item->action = ALERT_ERROR;
        item->error = answer.error;
    } else {
        alerts_take_rows(item, &answer, arena);
        if (query.warning.text[0] != '\0') {
            item->warning = arena_str(arena, str_of(query.warning.text));
        }
    }
}

void planned_alerts_try(struct alert_plan *plan, char *folder,
                        struct arena *arena)
{
    int64_t deadline_ms = client_now_ms() + (int64_t)TRIAL_S * 1000;
    struct sql_source source = sql_ask_source(folder);
    struct sql_options options = {.source = &source,
                                  .memory_bytes = sql_bounds_default_memory(),
                                  .for_alert = true};
    struct sql *sql = NULL;
    struct why why;

    for (size_t i = 0; i < plan->count; i++) {
        struct alert_item *item = &plan->items[i];

        if (item->action != ALERT_CREATE && item->action != ALERT_CHANGE) {
            continue;
        }
        if (sql != NULL || sql_open(&options, &sql, &why) == ERR_NONE) {
            alerts_try_one(item, sql, deadline_ms, arena);
        } else {
            item->action = ALERT_ERROR;
            item->error = arena_str(arena, str_of(why.text));
        }
    }
    sql_close(sql);
}

enum err planned_alerts_send(const struct alert_item *item, const char *place,
                             struct why *why)
{
    struct memtext text;
    struct json request =
        JSON_BEGIN(memtext_open(&text), JSON_WORD("verb", "alert.set"));
    enum err err;

    ask_write_author(&request);
    alert_plan_write_step(item, &request);
    jsonwrite_end(&request);
    err = ask(place, memtext_get(&text), NULL, NULL, why);
    memtext_free(&text);
    return err;
}
