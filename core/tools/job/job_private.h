/* job_private.h - shared by the files of tools/job/. */
#ifndef JOB_JOB_PRIVATE_H
#define JOB_JOB_PRIVATE_H

#include "base/args.h"
#include "base/jsontree.h"
#include "base/memtext.h"
#include "security/acl/principal_core.h"

struct job {
    const struct jsontree *input; /* see server/admin/job_input.h */
    const struct jsontree *request;
    char *folder; /* the broker's data folder */
    struct principal principal;
    const struct args_group *groups; /* the commands of the program */
    size_t groups_count;
    struct memtext rows; /* that are not sent yet */
    off_t row_begin;
    int64_t sent_ms;
    struct arena arena;
};

/* Ends the row that was written to job->rows.out. False: the row is too long
 * for the caller, and was dropped. */
bool job_end_row(struct job *job);
/* Sends the rows that wait. */
void job_send(struct job *job);
/* Sends a text of any length as rows {"text":NAME,"base64":PART}. */
void job_send_text(struct job *job, const char *name, struct str text);

/* Runs a command, or a function that prints like one and returns its exit code.
 * README.md says how its output becomes rows. False: it has failed, and the
 * row {"error":...} is written without its newline. */
bool job_run_rows(struct job *job, int (*run)(struct job *job));
/* Runs the command of the verb's struct job_kind. */
int job_command(struct job *job);
/* Reads the options of that command, which has this name, and calls run() in
 * its place. */
int job_command_with(struct job *job, const char *name,
                     int (*run)(const struct args *args,
                                const struct jsontree *request));

/* The verbs, each in its file. */
void job_sql(struct job *job);
/* These two are parts of commands: they print, and return an exit code. The
 * caller gets the texts "stdout" and "stderr", and the row {"exit":N}. */
int job_plan(struct job *job);
int job_export(struct job *job);
/* For job_run_rows(). */
int job_produce(struct job *job);
int job_records(struct job *job);
int job_plugin_try(struct job *job);
int job_dlq_show(struct job *job);
int job_dlq_replay(struct job *job);

#endif
