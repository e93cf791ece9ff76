/* job_dlq.c - the verbs dlq.show and dlq.replay: their commands, with the fix
 * of the request in place of a file. */
#include "tools/job/job_private.h"

#include "tools/dlq/dlq_verb.h"

int job_dlq_show(struct job *job)
{
    return job_command_with(job, "dlq show", dlq_verb_show_sent);
}

int job_dlq_replay(struct job *job)
{
    return job_command_with(job, "dlq replay", dlq_verb_replay_sent);
}
