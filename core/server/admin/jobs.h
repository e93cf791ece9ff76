/* jobs.h - verbs that run in a child process.
 *
 * They run the command line's code for a caller on another machine or in the
 * console, and can take long or need much memory. The child's side is
 * core/tools/job. Its input is one JSON object (job_input.h). Its output is the
 * rows of the answer. */
#ifndef ADMIN_JOBS_H
#define ADMIN_JOBS_H

#include "server/admin/admin.h"

#define JOB_ARGUMENT "--job" /* the child's only one */

enum {
    JOB_TIMEOUT_MS = 10000,
    JOB_MEMORY_BYTES = 256 << 20,
    /* The child has written {"error":...} without a newline. The broker adds
     * that after the exit, so none of its own rows can follow the error. */
    JOB_EXIT_ANSWERED = 3,
};

/* How a member of the request reaches the command. In the name of an option,
 * "-" stands for the member's "_". A member that is null counts as missing. */
enum job_use {
    JOB_OPERAND, /* a text or a number; in the order of the list */
    JOB_OPTION,  /* a text or a number: --NAME=VALUE */
    JOB_OPTIONS, /* also an array of them, or an object: --NAME=KEY=VALUE */
    JOB_FLAG,    /* true: --NAME */
    JOB_OWN,     /* the verb's function in core/tools/job reads and checks it */
};

/* Never list an option that takes a path, a variable or a server. */
struct job_member {
    const char *name;
    enum job_use use;
};

struct job_kind {
    /* The command and its fixed options: "topic delete --yes --json". NULL: the
     * verb's function in core/tools/job runs no command. */
    const char *command;
    /* Up to one without a name; others are refused. NULL: none is checked. */
    const struct job_member *members;
    /* The right that the caller needs on "topic", for as long as the job runs.
     * 0: the verb checks the rights before job_start(). */
    enum acl_operation on_topic;
    /* A tail or a replay. It has no time limit, takes one of the places for
     * long jobs, and is stopped by SIGTERM, with SIGKILL 5 s later. */
    bool is_long;
    bool gives_way;    /* it gets a low priority; jobs.c says when */
    bool filters_rows; /* so it may ask the verbs with ADMIN_OR_JOB */
    bool gets_secrets; /* those that the broker's config gives to plugins */
};

/* Answers the call with a job. kind: borrowed until the call ends. */
void job_start(struct admin_call *call, const struct job_kind *kind);

extern const struct admin_verb admin_job_verbs[];

#endif
