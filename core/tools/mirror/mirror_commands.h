/* mirror_commands.h - the commands of `tidemark mirror`. */
#ifndef MIRROR_MIRROR_COMMANDS_H
#define MIRROR_MIRROR_COMMANDS_H

#include "base/map.h"
#include "server/workers/mirror_status.h"
#include "tools/cli/cli.h"

extern const struct args_group mirror_commands;

int mirror_verb_status(const struct args *args);
int mirror_verb_promote(const struct args *args);
int mirror_verb_resume(const struct args *args);

/* The merged statuses of all brokers, sorted, in the arena of the command:
 * those of the mirror that the first operand names, or all. NULL after a
 * failure, such as an unknown name. */
struct mirror_status *mirror_verb_read(struct cli *cli);

struct mirror_check {
    const struct jsontree *row; /* the worker's row "check"; never NULL */
    const char *problem;        /* of the whole round; NULL: none */
    int64_t worker;             /* differs for each process */
};

/* Waits for a round of that mirror that begins after this call. It retries
 * while the controller changes. resumes: see round_resume.c. */
struct mirror_check mirror_check_ask(struct cli *cli, bool resumes);

/* Prints what the readers of these statuses, by topic, would lack here.
 * check: NULL if the source was not asked. */
void promote_report_lacks(struct cli *cli, const struct map *chosen,
                          const struct jsontree *check);
/* Prints the groups and queues of a check. Returns whether there are any. */
bool promote_report_groups(struct cli *cli, const struct map *chosen,
                           const struct jsontree *check);
/* The names of the pipelines that are paused or wait for a mirror, as a set. */
struct map promote_report_find_waiting(struct cli *cli);
/* Waits a while for their start, and prints how each of them stands. */
void promote_report_pipelines(struct cli *cli, const struct map *waiting);

#endif
