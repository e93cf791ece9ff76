/* settings_alerts.c - reads the table `alerts`. Only a plan tries the queries.
 *
 *   alerts = { late = { every = "30s", after = "5m", sql = "select ..." } } */
#include "config/settings/settings_alerts.h"

#include "config/settings/settings_fields.h"

#define ALERTS_EXAMPLE "{ sql = \"select group_id from lag where lag > 1000\" }"

static void alerts_take_one(struct settings_work *work, struct str name,
                            const struct value *table)
{
    struct arena *arena = &work->out->arena;
    struct complaints *complaints = &work->complaints;
    const char *path = arena_printf(complaints->arena, "alerts.%s",
                                    value_escape(complaints->arena, name).ptr)
                           .ptr;
    struct setting_given whole = {table, path, SETTING_FROM_FILE};
    struct setting_given slots[ALERT_FIELDS] = {0};
    struct alert_given given = {0};
    struct alert_rule rule = {.name = arena_str(arena, name)};
    const struct value *sql;
    struct why why;
    bool is_good = settings_fields_take(work, &whole, ALERTS_EXAMPLE,
                                        settings_of_alert, ALERT_FIELDS, slots);

    for (int i = ALERT_FIELD_EVERY; is_good && i < ALERT_FIELDS; i++) {
        settings_fields_trim(work, &slots[i]);
        is_good =
            settings_store(work, &settings_of_alert[i], &slots[i], &given);
    }
    sql = slots[ALERT_FIELD_SQL].value;
    if (given.state == 0) {
        rule.sql = sql != NULL && sql->kind == VALUE_TEXT
                       ? arena_str(arena, sql->text)
                       : STR_LIT("");
        rule.every_ms = given.every_ms;
        rule.after_ms = given.after_ms;
    }
    if (is_good && alert_rule_check(&rule, &why) != ERR_NONE) {
        complaint_add(complaints, table->place, path, "%s", why.text);
    } else if (is_good) {
        work->out->alerts[work->out->alert_count++] = (struct settings_alert){
            rule, arena_str(arena, str_of(table->place.file)).ptr,
            table->place.line};
    }
}

void settings_check_alerts(struct settings_work *work)
{
    const struct value *all = work->alerts;
    struct settings *out = work->out;
    int present = 0;

    if (all == NULL ||
        !take_is_map(work, all, "alerts", "{ late = " ALERTS_EXAMPLE " }")) {
        return;
    }
    out->alerts =
        arena_array(&out->arena, all->table.count, sizeof(*out->alerts));
    for (size_t i = 0; i < all->table.count; i++) {
        alerts_take_one(work, all->table.keys[i], &all->table.items[i]);
    }
    for (size_t i = 0; i < out->alert_count; i++) {
        present += !str_is_null(out->alerts[i].rule.sql);
    }
    if (present > ALERTS_MAX) {
        complaint_add(&work->complaints, all->place, "alerts",
                      "a cluster can have %d alerts, not %d: merge some, "
                      "because one query can find many rows",
                      ALERTS_MAX, present);
    }
}
