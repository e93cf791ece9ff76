/* state_alerts_core.c - sets and deletes alerts, and stores their rows. */
#include "metadata/state/state_private.h"

#include "metadata/model/alerts_core.h"

#include <math.h>

static void alerts_add_row(struct state_step *step, enum row_kind kind,
                           struct str name)
{
    rows_add(step->rows, kind);
    rows_text(step->rows, name);
}

static void alerts_forget_oldest(struct state_step *step)
{
    struct sorted_list *list = &step->state->alerts;
    const struct alert *oldest = NULL;

    for (int32_t i = 0; i < list->count; i++) {
        const struct alert *alert = sorted_list_at(list, i);

        if (str_is_null(alert->rule.sql) &&
            (oldest == NULL || alert->index < oldest->index)) {
            oldest = alert;
        }
    }
    if (oldest != NULL &&
        list->count - alerts_count(list) > ALERTS_DELETED_MAX) {
        alerts_add_row(step, ROW_DELETED_ALERT_DELETE, oldest->rule.name);
        alerts_remove(list, oldest->rule.name);
    }
}

static void alerts_delete(struct state_step *step, struct str name)
{
    struct alert deleted = {.rule.name = name,
                            .index = (int64_t)step->result->index};

    alerts_put(&step->state->alerts, &deleted);
    alerts_add_row(step, ROW_ALERT_RULE_DELETE, name);
    alerts_add_row(step, ROW_ALERTS_DELETE, name);
    alerts_add_row(step, ROW_DELETED_ALERT_PUT, name);
    rows_i64(step->rows, deleted.index);
    alerts_forget_oldest(step);
}

enum err state_set_alert(struct state_step *step,
                         const struct command_set_alert *c)
{
    struct sorted_list *list = &step->state->alerts;
    const struct alert *old = alerts_find(list, c->name);
    struct alert alert = old == NULL ? (struct alert){0} : *old;
    bool is_new = str_is_null(alert.rule.sql);
    struct why *why = &step->result->why;
    enum err err;

    alert.rule = (struct alert_rule){c->name, c->sql, c->every_ms, c->after_ms};
    err = alert_rule_check(&alert.rule, why);
    if (err) {
        return err;
    }
    if (alert.index != c->index) {
        return why_set(why, ERR_INVALID_UPDATE_VERSION,
                       "the alert has changed since the plan: plan again");
    }
    if (str_is_null(c->sql)) {
        alerts_delete(step, c->name);
        return ERR_NONE;
    }
    if (is_new && alerts_count(list) >= ALERTS_MAX) {
        return why_set(why, ERR_POLICY_VIOLATION,
                       "a cluster can have %d alerts: merge or delete some",
                       ALERTS_MAX);
    }
    alert.index = (int64_t)step->result->index;
    alerts_put(list, &alert);
    alerts_add_row(step, ROW_DELETED_ALERT_DELETE, c->name);
    alerts_add_row(step, ROW_ALERT_RULE_PUT, c->name);
    rows_text(step->rows, c->sql);
    rows_i64(step->rows, c->every_ms);
    rows_i64(step->rows, c->after_ms);
    rows_i64(step->rows, alert.index);
    return ERR_NONE;
}

/* NULL: the rows are too many, unsorted, or have an unknown state. */
static struct alert_row *alerts_take_rows(struct state_step *step,
                                          const struct command_note_alert *c)
{
    struct alert_row *rows = arena_array(
        &step->state->arena, (size_t)c->rows_count + 1, sizeof(*rows));

    for (int32_t i = 0; i < c->rows_count; i++) {
        const struct command_note_alert_row *row = &c->rows[i];

        rows[i] = (struct alert_row){
            row->labels, alert_value_of_bits(row->value_bits),
            (enum alert_state)row->state, row->since_ms, row->error};
        if (row->state < 0 || row->state >= ALERT_STATES ||
            (i > 0 && alert_row_compare(&rows[i - 1], &rows[i]) >= 0)) {
            return NULL;
        }
    }
    return c->rows_count <= ALERT_ROWS_MAX + 2 ? rows : NULL;
}

enum err state_note_alert(struct state_step *step,
                          const struct command_note_alert *c)
{
    const struct alert *old = alerts_find(&step->state->alerts, c->name);
    struct alert alert;

    if (old == NULL || str_is_null(old->rule.sql) || old->index != c->index) {
        return why_set(&step->result->why, ERR_INVALID_UPDATE_VERSION,
                       "the alert has changed since its query began");
    }
    alert = (struct alert){old->rule, old->index, alerts_take_rows(step, c),
                           c->rows_count};
    if (alert.rows == NULL) {
        return why_set(&step->result->why, ERR_INVALID_REQUEST,
                       "the rows of the alert are not valid");
    }
    alerts_add_row(step, ROW_ALERTS_DELETE, c->name);
    for (int32_t i = 0; i < alert.rows_count; i++) {
        const struct alert_row *row = &alert.rows[i];

        alerts_add_row(step, ROW_ALERT_PUT, c->name);
        rows_text(step->rows, row->labels);
        if (isnan(row->value)) {
            rows_null(step->rows);
        } else {
            rows_real(step->rows, row->value);
        }
        rows_text(step->rows, str_of(alert_states[row->state]));
        rows_i64(step->rows, row->since_ms);
        rows_text(step->rows, row->error);
    }
    alerts_put(&step->state->alerts, &alert);
    return ERR_NONE;
}
