/* job_ask.h - asks a broker on another machine to run a part of a command.
 *
 * The job answers with named texts and an exit code. Its standard output and
 * error are the texts "stdout" and "stderr". */
#ifndef CLI_JOB_ASK_H
#define CLI_JOB_ASK_H

#include "base/arena.h"
#include "base/err.h"

struct job_answer {
    int code;
    struct job_text *texts; /* private from here on */
    struct arena arena;
};

/* Ends with job_answer_fini(), also after an error.
 * Errors: ERR_TOO_LARGE (the request), ERR_MALFORMED, and those of ask(). */
MUST_USE enum err job_ask(const char *place, struct str request,
                          struct job_answer *out, struct why *why);
/* A NUL follows it. A text that was not sent is empty. */
struct str job_answer_text(const struct job_answer *answer, const char *name);
/* Prints "stdout", then "stderr". has_colours: colours pass unescaped. */
void job_answer_print(const struct job_answer *answer, bool has_colours);
void job_answer_fini(struct job_answer *answer);

#endif
