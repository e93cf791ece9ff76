/* backup_lacks.c - says which parts of its moment a run could not copy.
 *
 * Retention, a trim and the deletion of a topic were asked for, so they fail no
 * run. Nor does compaction during an upgrade, which no run can hold back. */
#include "tools/backup/backup_private.h"

#include <inttypes.h>

/* Leaves the text empty if nothing lacks. Returns whether the run fails. */
static bool lacks_describe(const struct backup *b, const struct backup_job *job,
                           struct why *text)
{
    const struct backup_leader *moment = &job->moment;
    int64_t start = MIN(job->files->start, moment->written);

    if (backup_has_lost_tail(job)) {
        (void)why_set(text, ERR_NONE,
                      "the cluster lost offsets %" PRId64 " to %" PRId64
                      " during the run",
                      job->origin.leader.written, moment->committed - 1);
        return true;
    }
    if (job->is_overtaken) {
        (void)why_set(text, ERR_NONE,
                      "compaction overtook the run, so keys may lack their "
                      "values or their deletions");
        return !b->is_upgrading;
    }
    if (start > moment->start) {
        (void)why_set(text, ERR_NONE,
                      "retention or a trim overtook the run, so the backup "
                      "lacks offsets %" PRId64 " to %" PRId64,
                      moment->start, start - 1);
    }
    return false;
}

enum err backup_report_lacks(const struct backup *b, FILE *lines,
                             int64_t *count, struct why *why)
{
    const struct report *report = &b->options->report;
    bool fails = false;

    for (size_t i = 0; i < b->run.count; i++) {
        const struct backup_job *job = &b->jobs[i];
        const char *name = job->files->name;
        struct why text = {{0}};
        bool is_problem;

        if (job->state == BACKUP_PENDING || topic_name_is_lanes(str_of(name))) {
            continue; /* a failed partition has its own report */
        }
        if (job->state == BACKUP_DELETED) { /* the manifest shows this */
            report->note(report->arg, false, name, REPORT_DELETED);
            ++*count;
            continue;
        }
        is_problem = lacks_describe(b, job, &text);
        if (text.text[0] != '\0') {
            report->note(report->arg, is_problem, name, text.text);
            fprintf(lines, "%s %s\n", name, text.text);
            fails |= is_problem;
            ++*count;
        }
    }
    return fails ? why_set(why, ERR_DAMAGED,
                           "the run could not copy the state of one moment: "
                           "run `tidemark backup` again")
                 : ERR_NONE;
}
