/* mirror_status.c - see mirror_status.h. */
#include "server/workers/mirror_status.h"

#include "base/trace.h"

static void mirror_status_drop(struct mirror_report *report)
{
    map_fini(&report->topics);
    arena_reset(&report->arena);
    *report = (struct mirror_report){0};
}

static void mirror_status_add(struct mirror_report *report,
                              const struct jsontree *row,
                              const struct mirror_report *old)
{
    struct str topic = jsontree_member(row, "topic")->text;
    struct str problem = jsontree_member(row, "problem")->text;
    const struct mirror_finding *before = map_find(&old->topics, topic);
    struct mirror_finding *it =
        ARENA_NEW(&report->arena, struct mirror_finding);

    it->lag = jsontree_number(row, "lag");
    it->offsets = jsontree_number(row, "offsets");
    it->seen_at_ms = it->lag < 0 ? -1 : report->at_ms;
    if (it->lag < 0 && problem.len > 0 && before != NULL) {
        *it = *before;
    }
    it->problem = problem;
    (void)map_put(&report->topics, topic, it);
}

void mirror_status_take(struct mirror_status *status, struct str name,
                        struct str line, int64_t wall_ms)
{
    struct mirror_report report = {.at_ms = wall_ms};
    struct mirror_report *place = &status->check;
    const char *list = "topics";
    struct jsontree *row;
    struct why why;

    if (jsontree_parse(line, &report.arena, &row, &why)) {
        trace(TRACE_WARN, "mirror \"%.*s\": cannot read its worker's row: %s",
              STR_ARG(name), why.text);
        mirror_status_drop(&report);
        return;
    }
    if (jsontree_number(row, "round") >= 0) {
        mirror_status_drop(&status->failed);
        place = jsontree_member(row, "problem")->text.len > 0 ? &status->failed
                                                              : &status->round;
    } else if (jsontree_number(row, "check") < 0) {
        place = &status->waiting;
        list = "waiting";
    }
    report.row = row;
    for (struct jsontree *at = jsontree_member(row, list)->first; at != NULL;
         at = at->next) {
        mirror_status_add(&report, at, place);
    }
    mirror_status_drop(place);
    *place = report;
}

void mirror_status_fini(struct mirror_status *status)
{
    mirror_status_drop(&status->waiting);
    mirror_status_drop(&status->round);
    mirror_status_drop(&status->failed);
    mirror_status_drop(&status->check);
}
