/* security_job.h - what the commands `user`, `acl` and `quota` share: they find
 * a broker, read its lists, and send it a batch of changes.
 *
 * A job keeps its first failure. Later steps then do nothing, so a verb is a
 * list of steps with security_job_end() at its end. */
#ifndef CLI_SECURITY_SECURITY_JOB_H
#define CLI_SECURITY_SECURITY_JOB_H

#include "auth/auth_change_core.h"
#include "base/args.h"
#include "base/jsontree.h"
#include "cli/print.h"
#include "cli/profile.h"

/* Set args; the rest begins as zero. */
struct security_job {
    const struct args *args;
    int code;                      /* ARGS_DONE until a step has failed */
    char *place;                   /* of the broker, for ask(); from mem_ */
    const struct profile *profile; /* that led to the place; may be NULL */
    enum auth_mode mode;           /* known after security_job_list() */
    struct auth_change *changes;   /* not sent yet; from mem_ */
    size_t changes_count;
    size_t changes_capacity;
    int64_t keep_old_ms; /* for changes with an old_end_ms */
    bool is_optional;    /* from now on, a request that fails gives no rows */
    /* Not NULL: gets the rows of security_job_ask(), which then keeps none. */
    void (*take)(struct security_job *job, const struct jsontree *row);
    void *take_arg;
};

/* A row of an answer, in the arena of args. */
struct security_row {
    const struct jsontree *tree;
    struct str text;
    struct security_row *next;
};

/* Each prints the reason on stderr, unless the job has failed before. */
void security_job_fail(struct security_job *job, const char *format, ...)
    PRINTF_LIKE(2, 3);
void security_job_misused(struct security_job *job, const char *format, ...)
    PRINTF_LIKE(2, 3);

/* Asks the broker. request: a JSON object. Gives the first row; NULL: there is
 * none, or the job has failed. */
const struct security_row *security_job_ask(struct security_job *job,
                                            struct str request);
/* The same for a verb with one optional member. value: null leaves it out. */
const struct security_row *security_job_list(struct security_job *job,
                                             const char *verb,
                                             const char *member,
                                             struct str value);

/* Reads an operand. "shop" is short for "User:shop". */
struct str security_job_principal(struct security_job *job, const char *text);
/* Sets the ACL's pattern and name. A * that is not at the end is misuse. */
void security_job_name_acl(struct security_job *job, struct acl *acl,
                           const char *text);
/* Adds a change to the batch. A malformed change is misuse. */
void security_job_add(struct security_job *job,
                      const struct auth_change *change);
/* Sends the batch; thousands of changes go in several requests. Gives how many
 * of them had an effect. */
int64_t security_job_send(struct security_job *job);

/* On a terminal without --yes it asks, and fails the job unless the answer is
 * yes. */
void security_job_confirm(struct security_job *job, const char *question);
/* Whether the job has succeeded so far, and prints for people, or as JSON. */
bool security_job_prints_text(const struct security_job *job);
bool security_job_prints_json(const struct security_job *job);
/* Prints the row as JSON, or adds its cells to the table. */
void security_job_show_row(const struct security_job *job,
                           struct print_table *table,
                           const struct security_row *row,
                           const struct str *cells);
/* Prints that table, or the line `empty` if it has no rows. */
void security_job_show_table(const struct security_job *job,
                             const struct print_table *table,
                             const char *empty);
/* Frees the job's memory, and gives the exit code. */
int security_job_end(struct security_job *job);

/* "config.lua:12" if a config declares the item of the row; otherwise null. */
struct str security_row_place(const struct jsontree *row, struct arena *arena);
/* For a table: that place, else the author, else "-". */
struct str security_row_source(const struct jsontree *row, struct arena *arena);
/* Warns that `apply` will undo a change of the row's item, if it will. */
void security_row_warn_declared(const struct jsontree *row, const char *what,
                                struct arena *arena);

/* The name without "User:", which `acl` writes in front of it. NULL stays. */
const char *security_user_name(const char *text);

#endif
