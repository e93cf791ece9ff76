/* security_client.h - the requests of `user`, `acl` and `quota`: they read a
 * broker's lists, and send it a batch of changes.
 *
 * After the command's first failure they send nothing, so a verb is a list of
 * steps with cli_end() at its end. */
#ifndef CLI_SECURITY_SECURITY_CLIENT_H
#define CLI_SECURITY_SECURITY_CLIENT_H

#include "metadata/model/auth_change_core.h"
#include "base/jsontree.h"
#include "tools/cli/cli.h"
#include "tools/cli/print.h"
#include "tools/cli/profile.h"
#include "tools/plan/consequences.h"

/* Set cli.args; the rest begins as zero. */
struct security_client {
    struct cli cli;
    const struct profile *profile; /* that led to the place; may be NULL */
    enum auth_mode mode;           /* known after security_client_list() */
    struct auth_change *changes;   /* not sent yet; in the arena of args */
    size_t changes_count;
    size_t changes_capacity;
    struct consequences consequences; /* of the batch; not printed yet */
    int64_t keep_old_ms;              /* for changes with an old_end_ms */
    bool is_optional; /* from now on, a request that fails gives no rows */
    /* Not NULL: gets the rows of security_client_ask(), which then keeps none.
     */
    void (*take)(struct security_client *job, const struct jsontree *row);
    void *take_arg;
};

/* A row of an answer, in the arena of args. */
struct security_row {
    const struct jsontree *tree;
    struct str text;
    struct security_row *next;
};

/* Asks the broker. request: a JSON object. Gives the first row; NULL: there is
 * none, or the command has failed. */
const struct security_row *security_client_ask(struct security_client *job,
                                               struct str request);
/* The same for a verb with one optional member. value: null leaves it out. */
const struct security_row *security_client_list(struct security_client *job,
                                                const char *verb,
                                                const char *member,
                                                struct str value);

/* Reads an operand. "shop" is short for "User:shop". */
struct str security_client_principal(struct security_client *job,
                                     const char *text);
/* Sets the ACL's pattern and name. A * that is not at the end is misuse. */
void security_client_name_acl(struct security_client *job, struct acl *acl,
                              const char *text);
/* Adds a change to the batch. A malformed change is misuse. */
void security_client_add(struct security_client *job,
                         const struct auth_change *change);
/* Finds the consequences of the batch. False: the command ends here, because it
 * has failed or has printed its --dry-run. */
MUST_USE bool security_client_judge(struct security_client *job);
/* Prints them once. A verb calls it last, so that they stay on the screen. */
void security_client_warn(struct security_client *job);
/* Sends the batch; thousands of changes go in several requests. Gives how many
 * of them had an effect. */
int64_t security_client_send(struct security_client *job);

/* Warns, then cli_agree(); but without a terminal it needs no --yes. */
void security_client_confirm(struct security_client *job, const char *question);
/* Whether the command has succeeded so far, and prints for people, or as JSON.
 */
bool security_client_prints_text(const struct security_client *job);
bool security_client_prints_json(const struct security_client *job);
/* Prints the row as JSON, or adds its cells to the table. */
void security_client_show_row(const struct security_client *job,
                              struct print_table *table,
                              const struct security_row *row,
                              const struct str *cells);
/* Prints that table, or the line `empty` if it has no rows. */
void security_client_show_table(const struct security_client *job,
                                const struct print_table *table,
                                const char *empty);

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
