/* backup_lacks.c - says which parts of its moment a run could not copy.
 *
 * Retention, a trim and the deletion of a topic were asked for, so they fail no
 * run. Nor does compaction during an upgrade, which no run can hold back. */
#include "tools/backup/backup_private.h"

#include "metadata/state/readers_core.h"
#include <inttypes.h>

/* Whether a restored queue, pipeline or group would read an offset below end.
 * A group that retention had passed before the run does not count. */
static bool lacks_are_unread(const struct state *state,
                             struct topic_readers readers,
                             const struct backup_job *job, int64_t end)
{
    const struct offsets_group *group;
    int32_t index = job->origin.index;
    int64_t start = job->moment.start;
    bool are_unread = false;

    readers = readers_of(readers, job->origin.topic_id);
    for (int32_t i = 0; i < readers.count; i++) {
        are_unread |=
            readers_position(state, &readers.items[i], index, start) < end;
    }
    for (size_t at = 0; offsets_next(&state->offsets, &at, &group);) {
        const struct offset *next = offsets_find(
            &state->offsets, str_sub(group->group_id, group->group_id_bytes),
            job->origin.topic_id, index);

        are_unread |=
            next != NULL && next->offset >= start && next->offset < end;
    }
    return are_unread;
}

static int64_t lacks_start(const struct backup_job *job)
{
    return MIN(job->files->start, job->moment.written);
}

/* Ordinary retention gets one line for all partitions. */
static void lacks_report_expired(const struct report *report, FILE *lines,
                                 const struct backup_job *first, int64_t count)
{
    struct why more = {{0}};
    struct why text;

    if (count > 1) {
        (void)why_set(&more, ERR_NONE,
                      " and the oldest records of %" PRId64 " more partition%s",
                      count - 1, count == 2 ? "" : "s");
    }
    (void)why_set(&text, ERR_NONE,
                  "the backup follows retention or a trim, which deleted "
                  "offsets %" PRId64 " to %" PRId64 " of %s%s during the run",
                  first->moment.start, lacks_start(first) - 1,
                  first->files->name, more.text);
    report->note(report->arg, false, STORE_EXPIRED, text.text);
    fprintf(lines, STORE_EXPIRED " %s\n", text.text);
}

/* Leaves the text empty if nothing is lost. Returns whether the run fails. */
static bool lacks_describe(const struct backup *b, const struct backup_job *job,
                           struct topic_readers readers, struct why *text)
{
    const struct backup_leader *moment = &job->moment;
    int64_t start = lacks_start(job);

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
    if (start > moment->start &&
        (job->is_compacted ||
         lacks_are_unread(&b->state, readers, job, start))) {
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
    struct arena arena = {0};
    struct topic_readers readers = readers_list(&b->state, &arena);
    const struct backup_job *expired = NULL;
    int64_t expired_count = 0;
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
        is_problem = lacks_describe(b, job, readers, &text);
        if (text.text[0] != '\0') {
            report->note(report->arg, is_problem, name, text.text);
            fprintf(lines, "%s %s\n", name, text.text);
            fails |= is_problem;
            ++*count;
        } else if (lacks_start(job) > job->moment.start) {
            expired = expired == NULL ? job : expired;
            expired_count++;
        }
    }
    if (expired != NULL) {
        lacks_report_expired(report, lines, expired, expired_count);
    }
    arena_reset(&arena);
    return fails ? why_set(why, ERR_DAMAGED,
                           "the run could not copy the state of one moment: "
                           "run `tidemark backup` again")
                 : ERR_NONE;
}
