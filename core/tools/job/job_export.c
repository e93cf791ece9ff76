/* job_export.c - the verb export. */
#include "tools/job/job_private.h"

#include "base/members.h"
#include "tools/plan/export_verb.h"

int job_export(struct job *job)
{
    const struct jsontree *list = jsontree_member(job->request, "patterns");
    const char **patterns = (const char **)arena_array(
        &job->arena, members_count(list), sizeof(char *));
    struct export export = {.patterns = patterns};
    struct cli cli = {0};

    for (const struct jsontree *at = list->first; at != NULL; at = at->next) {
        patterns[export.patterns_count++] =
            arena_printf(&job->arena, "%.*s", STR_ARG(at->text)).ptr;
    }
    export_verb_local(&cli, job->folder, &export,
                      jsontree_member(job->request, "json")->whole != 0);
    return cli_end(&cli);
}
