/* metrics_alerts.c - the rows of alerts that fire or have failed.
 *
 * Every broker exports the same series from its metadata, so a failover leaves
 * no gap. */
#include "server/metrics/metrics_private.h"

#include "metadata/model/alerts_core.h"
#include "server/alerts/alert_labels_core.h"

#include <math.h>

static void metrics_add_alert(struct metrics *m, struct str name,
                              const struct alert_row *row)
{
    struct metrics_label labels[1 + ALERT_COLUMNS_MAX] = {{"alert", name}};
    struct jsontree *tree;
    size_t count = 1;
    struct why why;

    if (jsontree_parse_row(row->labels, &m->arena, &tree, &why) != ERR_NONE) {
        return;
    }
    for (const struct jsontree *at = tree->first;
         at != NULL && count < ARRAY_COUNT(labels); at = at->next) {
        labels[count++] = (struct metrics_label){
            arena_str(&m->arena, at->name).ptr, at->text};
    }
    *metrics_add(m, METRICS_ALERTS,
                 metrics_labels(m, labels, count,
                                row->state == ALERT_FAILED
                                    ? ",alert_state=\"failed\""
                                    : NULL)) =
        isnan(row->value) ? 1 : row->value;
}

/* A copy of the list, because a deletion between two turns would shift it. */
bool metrics_gather_alerts(struct metrics *m)
{
    const struct alert *alert;

    if (m->alert == 0) {
        sorted_list_copy(&m->alerts,
                         &controller_state(m->options->controller)->alerts);
    }
    alert = alerts_next(&m->alerts, &m->alert);
    for (int32_t i = 0; alert != NULL && i < alert->rows_count; i++) {
        if (alert->rows[i].state != ALERT_PENDING) {
            metrics_add_alert(m, alert->rule.name, &alert->rows[i]);
        }
    }
    return alert != NULL;
}
