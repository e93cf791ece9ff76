/* reconcile_alerts.c - brings `alerts` of a broker's own config into the
 * metadata, one after the other. It compares again before each step, because
 * other brokers may do the same. It tries no query: the controller reports
 * those that fail. */
#include "config/apply/reconcile_private.h"

#include "base/mem.h"
#include "base/trace.h"
#include "config/plan/alert_plan_core.h"

enum { ALERTS_TRIES_MAX = 3 }; /* of one step */

struct alerts_run {
    struct reconcile_options options; /* with the caller's done */
    struct reconcile_result result;
    size_t place; /* in the alerts of the settings */
    int tries;
    struct arena arena;
    struct alert_item item; /* only its own texts outlive a change */
    struct controller_change change;
};

static void alerts_continue(struct alerts_run *run);

static void alerts_log(const struct alert_item *item, enum trace_level level,
                       const char *text)
{
    trace(level, "%s:%d: alerts.%s: %s", item->file, item->line,
          item->rule.name.ptr, text);
}

static void alerts_changed(struct controller_change *change)
{
    struct alerts_run *run = container_of(change, struct alerts_run, change);

    controller_change_end(change);
    if (change->err == ERR_NONE) {
        run->result.alerts++;
        alerts_log(&run->item, TRACE_INFO,
                   run->item.action == ALERT_CREATE ? "created" : "changed");
    } else if (++run->tries < ALERTS_TRIES_MAX) {
        run->place--;
    } else {
        (void)why_wrap(&change->why, change->err,
                       "not applied, so run `tidemark apply`");
        alerts_log(&run->item, TRACE_ERROR, change->why.text);
        run->place = run->options.settings->alert_count;
    }
    run->tries = change->err ? run->tries : 0;
    alerts_continue(run);
}

/* Whether the occasion carries the item out. If not, it warns. */
static bool alerts_select(const struct alerts_run *run,
                          const struct alert_item *item)
{
    if (item->action == ALERT_ERROR) {
        alerts_log(item, TRACE_ERROR, item->error.ptr);
        return false;
    }
    if (reconcile_select_alert(run->options.occasion, item,
                               run->options.declared) == RECONCILE_RUN) {
        return true;
    }
    alerts_log(item, TRACE_WARN,
               "the cluster differs (not applied): see `tidemark plan`; if the "
               "cluster is right, update the file");
    return false;
}

static void alerts_continue(struct alerts_run *run)
{
    const struct reconcile_options *options = &run->options;

    while (run->place < options->settings->alert_count &&
           !*options->is_stopping) {
        if (alert_plan_compare_one(&options->settings->alerts[run->place++],
                                   controller_state(options->controller),
                                   &run->arena, &run->item) &&
            alerts_select(run, &run->item)) {
            run->change = (struct controller_change){
                .controller = options->controller,
                .command = alert_plan_command(&run->item),
                .by = {.file = disk_full_path(run->item.file, &run->arena),
                       .line = run->item.line},
                .done = alerts_changed};
            controller_change(&run->change);
            return;
        }
    }
    options->done(options->arg, &run->result);
    arena_reset(&run->arena);
    mem_free(run);
}

static void alerts_begin(void *arg, const struct reconcile_result *result)
{
    struct alerts_run *run = arg;
    const struct settings *settings = run->options.settings;
    int level = (int)controller_state(run->options.controller)->schema_version;

    run->result = *result;
    if (!result->is_refused && level < STATE_SCHEMA_OF_ALERTS) {
        reconcile_log_level(settings, "alerts", STATE_SCHEMA_OF_ALERTS, level);
        if (result->awaited_level == 0) {
            run->result.awaited_level = STATE_SCHEMA_OF_ALERTS;
        }
    }
    if (result->is_refused || level < STATE_SCHEMA_OF_ALERTS) {
        run->place = settings->alert_count;
    }
    alerts_continue(run);
}

void reconcile_append_alerts(struct reconcile_options *options)
{
    struct alerts_run *run;

    if (options->settings->alert_count == 0) {
        return;
    }
    run = MEM_NEW(struct alerts_run);
    run->options = *options;
    options->done = alerts_begin;
    options->arg = run;
}
