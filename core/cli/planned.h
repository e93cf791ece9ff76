/* planned.h - the plan of a command line: for `tidemark plan` and `tidemark
 * apply`. */
#ifndef CLI_PLANNED_H
#define CLI_PLANNED_H

#include "base/args.h"
#include "plan/plan_file.h"
#include "plan/plan_failures_core.h"
#include "plan/plan_look.h"

struct planned {
    struct plan *plan;
    char *folder;              /* of the broker's data: for admin/ask.h */
    struct settings *settings; /* private from here on */
    struct plan_look look;
    struct plan_input input;
    struct plan_failures failures;
};

/* Asks the broker of the look's folder over its admin.sock. */
extern const struct plan_asker planned_asker;

/* Reads the config, asks the broker of its data folder to store all changes,
 * reads the cluster and compares. Options: config, data, allow-delete, force.
 * On success ends with planned_close(). False: it has said on stderr what is
 * wrong. */
MUST_USE bool planned_open(const struct args *args, struct planned *out);
/* The same for a saved plan: finds the broker, and checks that the plan still
 * fits its cluster. Only out->folder is of use. */
MUST_USE bool planned_open_saved(const struct args *args,
                                 const struct plan_file *file,
                                 struct planned *out);
/* Errors: those of plan_file_write(). */
MUST_USE enum err planned_save(const struct planned *planned, const char *path,
                               struct why *why);
void planned_close(struct planned *planned);

/* The first line of the plan, which names the cluster and the file. */
const char *planned_title(const struct planned *planned, struct arena *arena);
/* Prints the plan to stdout: aligned lines, or JSON, one object a line. */
void planned_print(const struct planned *planned, bool is_json);
/* The same for any plan, without the title and the warnings of a config. */
void planned_print_items(const struct plan *plan, bool is_json);

#endif
