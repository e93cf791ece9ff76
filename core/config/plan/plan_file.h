/* plan_file.h - a saved plan: `plan --out FILE` and `apply FILE`.
 *
 * The file holds the steps themselves, so later edits of the config do not
 * change it. It also holds the cluster's id, and a hash of each declared topic
 * as the plan saw it. Blocks. */
#ifndef PLAN_PLAN_FILE_H
#define PLAN_PLAN_FILE_H

#include "base/jsontree.h"
#include "config/plan/plan.h"

struct plan_file {
    struct str cluster_id;
    struct str text; /* the plan as it was printed */
    struct str json; /* the same with --json */
    bool is_forced;  /* it was made with --force */
    /* The steps, with only their kind, topic, part and place, and the numbers
     * of blocked changes. */
    struct plan plan;
    const struct jsontree *seen; /* private from here on */
    int64_t auth_version;        /* -1: the config declared no security */
};

/* Whether the plan may be saved.
 * Errors: ERR_INVALID (an option holds a secret as text). */
MUST_USE enum err plan_file_allows(const struct plan *plan, struct why *why);
/* The file for a plan without errors, from mem_. title: its first line. */
char *plan_file_text(const struct plan *plan, const struct plan_input *input,
                     const char *title);
/* Errors: ERR_INVALID (another kind of file is at the path), and those of
 *         disk_replace(). */
MUST_USE enum err plan_file_write(const char *path, struct str text,
                                  struct why *why);

/* Ends with plan_file_close(), also after an error.
 * Errors: ERR_INVALID (not a saved plan, or one of another version),
 *         ERR_DAMAGED, and those of disk_read_all(). */
MUST_USE enum err plan_file_read(const char *path, struct plan_file *out,
                                 struct why *why);
/* The same for a file's content. path: for messages. */
MUST_USE enum err plan_file_parse(const char *path, struct str bytes,
                                  struct plan_file *out, struct why *why);
/* A file with only the parts that decide whether the plan is stale, from mem_.
 * It fits into a request, because it lacks the sources of plugins. */
char *plan_file_excerpt(const struct plan_file *file);
/* Whether this is the plan's cluster, and no declared topic has changed.
 * Errors: ERR_INVALID. */
MUST_USE enum err plan_file_check(const struct plan_file *file,
                                  const struct state *state, struct why *why);
void plan_file_close(struct plan_file *file);

#endif
