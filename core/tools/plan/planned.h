/* planned.h - the plan of a command line: for `tidemark plan` and `tidemark
 * apply`. */
#ifndef CLI_PLANNED_H
#define CLI_PLANNED_H

#include "tools/cli/cli.h"
#include "tools/cli/job_ask.h"
#include "config/plan/plan_file.h"
#include "config/plan/plan_failures_core.h"
#include "config/trial/plan_look.h"
#include "config/plan/policy_ask.h"

struct planned {
    struct plan *plan;
    char *folder; /* the place of the broker: for tools/client/ask.h */
    const char
        *title; /* the first line, which names the cluster and the file */
    int code;   /* with which `tidemark plan` exits */

    bool has_colours; /* from here on for planned_remote.c and tools/job/ */
    const char *config_path; /* the real path */
    struct settings *settings;
    struct plan_look look;
    struct plan_input input;
    struct plan_failures failures;
    struct job_answer answer; /* of a remote broker */
    struct plan_file steps;   /* in that answer; `plan` has only these */
    struct arena arena;
};

/* Asks the broker of the look's folder over its admin.sock. */
extern const struct plan_asker planned_asker;

/* The same for the declared security, of the broker at this place. */
struct policy_asker planned_policy_asker(const char *place);

/* The settings of an empty config. Ends with settings_free(). */
struct settings *planned_empty_settings(void);

/* Reads the config, asks the broker of its data folder to store all changes,
 * reads the cluster and compares. Options: config, data, allow-delete,
 * allow-reveal, force. On success ends with planned_close(). False: the command
 * has failed. */
MUST_USE bool planned_open(struct cli *cli, struct planned *out);
/* Whether a saved plan still fits the cluster of the broker at this place.
 * False: the command has failed. */
bool planned_check_saved(struct cli *cli, const char *place,
                         const struct plan_file *file);
/* Errors: those of plan_file_allows() and plan_file_write(). */
MUST_USE enum err planned_save(const struct planned *planned, const char *path,
                               struct why *why);
void planned_close(struct planned *planned);

/* The two halves of planned_open(). The first sets settings and config_path.
 * False: the command has failed. */
MUST_USE bool planned_read_config(struct cli *cli, struct settings_input *input,
                                  struct planned *out);
/* Between them, where the passwords are. Errors: those of ask_sync() and
 * policy_ask_passwords(). */
MUST_USE enum err planned_compare_passwords(struct planned *out,
                                            struct why *why);
/* The second also needs the flags in input, and a folder on this machine. */
MUST_USE enum err planned_compare(struct planned *out, struct why *why);

/* Prints the plan to stdout: aligned lines, or JSON, one object a line. */
void planned_print(const struct planned *planned, bool is_json);
/* The same for any plan, without the title and the warnings of a config. */
void planned_print_items(const struct plan *plan, bool is_json);

#endif
