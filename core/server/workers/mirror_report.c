/* mirror_report.c - see mirror_report.h. */
#include "server/workers/mirror_report.h"

#include "base/jsontree.h"

enum { REPORT_FRESH_MS = 15000 };

struct mirror_finding mirror_report_find(const struct mirror_report *report,
                                         struct str topic)
{
    const struct mirror_finding *found = map_find(&report->last.topics, topic);
    struct mirror_finding it = found == NULL
                                   ? (struct mirror_finding){.lag = -1,
                                                             .offsets = -1,
                                                             .seen_at_ms = -1}
                                   : *found;

    it.seen_at_ms = it.seen_at_ms == 0 ? report->last.wall_ms : it.seen_at_ms;
    return it;
}

static void report_add(struct mirror_report *report, struct str topic,
                       const struct jsontree *object,
                       const struct mirror_fault *problem)
{
    struct mirror_finding *it =
        ARENA_NEW(&report->next.arena, struct mirror_finding);
    const struct mirror_fault *warnings =
        mirror_warnings_read(&report->next.arena, object);

    it->lag = jsontree_number(object, "lag");
    it->offsets = jsontree_number(object, "offsets");
    it->seen_at_ms = it->lag < 0 ? -1 : 0;
    if (it->lag < 0 && problem != NULL) {
        *it = mirror_report_find(report, topic);
        mirror_warnings_add(&report->next.arena, &warnings, it->warnings);
    }
    it->warnings = warnings;
    it->problem = problem;
    it->is_absent = jsontree_member(object, "is_absent")->whole != 0;
    (void)map_put(&report->next.topics, topic, it);
}

static void report_parse(struct work *work)
{
    struct mirror_report *report =
        container_of(work, struct mirror_report, work);
    struct mirror_row *next = &report->next;
    struct jsontree *row;
    struct why why;
    struct str topic;
    void *finding;

    if (jsontree_parse(next->line, &next->arena, &row, &why)) {
        (void)why_wrap(&why, ERR_MALFORMED, "cannot read the worker's report");
        next->problem =
            mirror_fault_new(&next->arena, "bad_report", NULL, why.text, NULL);
        return;
    }
    next->problem = mirror_fault_read(&next->arena, row);
    next->has_tried_source =
        jsontree_member(row, "has_tried_source")->whole != 0;
    /* A failed round has no topics, and keeps the last known lags. */
    for (size_t at = 0;
         next->problem != NULL &&
         map_next(&report->last.topics, &at, &topic, &finding);) {
        report_add(report, topic, row, next->problem);
    }
    for (struct jsontree *list = row->first; list != NULL; list = list->next) {
        for (struct jsontree *at = list->first; at != NULL; at = at->next) {
            report_add(report, jsontree_member(at, "topic")->text, at,
                       mirror_fault_read(&next->arena, at));
        }
    }
}

static void report_parsed(struct work *work)
{
    struct mirror_report *report =
        container_of(work, struct mirror_report, work);

    mirror_report_fini(report);
    report->last = report->next;
    report->next = (struct mirror_row){0};
    controller_task_schedule(report->task, 0);
    report->task = NULL;
}

void mirror_report_take(struct mirror_report *report, struct str line,
                        struct controller_task *task)
{
    bool is_new = !str_eq(line, report->last.line);
    struct mirror_row *row = is_new ? &report->next : &report->last;

    if (report->task != NULL) {
        return;
    }
    row->wall_ms = env_wall_ms(task->env);
    row->fresh_until_ms = env_now_ms(task->env) + REPORT_FRESH_MS;
    if (is_new) {
        row->line = arena_str(&row->arena, line);
        report->task = task;
        report->work = (struct work){.run = report_parse,
                                     .done = report_parsed,
                                     .may_be_slow = true,
                                     .key = (uint64_t)(uintptr_t)report};
        env_work(task->env, &report->work);
    }
}

void mirror_report_fini(struct mirror_report *report)
{
    map_fini(&report->last.topics);
    arena_reset(&report->last.arena);
}
