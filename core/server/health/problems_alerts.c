/* problems_alerts.c - the alerts that fire, and those whose query fails. */
#include "server/health/problems.h"

#include "base/escape.h"
#include "metadata/model/alerts_core.h"

/* Of each alert, so that one alert does not hide the other problems. */
enum { PROBLEMS_ALERT_ROWS_MAX = 5 };

static void problems_add_alert(struct problems *problems, struct str name,
                               const char *cause, struct str text)
{
    struct problem problem = {
        .kind = PROBLEM_ALERT,
        .cause = cause,
        .text = arena_printf(problems->arena, "alert \"%.*s\" %s",
                             STR_ARG(name), text.ptr),
        .remedy =
            strcmp(cause, "failed") == 0
                ? STR_LIT("remove the cause, or correct the query and run "
                          "`tidemark apply`; until then, its rows do not "
                          "resolve")
                : STR_LIT("it resolves when its query no longer finds the "
                          "row; the SQL table `alerts` has all rows, and "
                          "`alert_rules` has the query")};

    problems_add(problems, &problem);
}

static void problems_check_alert(struct problems *problems,
                                 const struct alert *alert)
{
    struct arena *arena = problems->arena;
    int firing = 0;

    for (int32_t i = 0; i < alert->rows_count; i++) {
        const struct alert_row *row = &alert->rows[i];

        if (row->state == ALERT_FAILED) {
            problems_add_alert(
                problems, alert->rule.name, "failed",
                arena_printf(arena, "has failed: %s",
                             escape_text(arena, row->error).ptr));
        } else if (row->state == ALERT_FIRING &&
                   ++firing <= PROBLEMS_ALERT_ROWS_MAX) {
            problems_add_alert(problems, alert->rule.name, "firing",
                               arena_printf(arena, "is firing: %s",
                                            alert_row_text(row, arena).ptr));
        }
    }
    if (firing > PROBLEMS_ALERT_ROWS_MAX) {
        problems_add_alert(problems, alert->rule.name, "firing",
                           arena_printf(arena,
                                        "is firing for %d more of its "
                                        "listed rows",
                                        firing - PROBLEMS_ALERT_ROWS_MAX));
    }
}

/* Each broker has the rows, but with values of another moment. So only the
 * controller reports them, if there is one. */
void problems_find_alerts(struct problems *problems)
{
    const struct controller *controller = problems->options->controller;
    const struct sorted_list *all = &controller_state(controller)->alerts;
    int32_t leader_id = controller_quorum(controller).leader_id;
    const struct alert *alert;

    if (leader_id >= 0 && leader_id != controller_node_id(controller)) {
        return;
    }
    for (int32_t at = 0; (alert = alerts_next(all, &at)) != NULL;) {
        problems_check_alert(problems, alert);
    }
}
