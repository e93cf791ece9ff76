/* mirror_commands.h - the commands of `tidemark mirror`. */
#ifndef MIRROR_MIRROR_COMMANDS_H
#define MIRROR_MIRROR_COMMANDS_H

#include "server/workers/mirror_status.h"
#include "tools/cli/cli.h"

extern const struct args_group mirror_commands;

int mirror_verb_status(const struct args *args);
int mirror_verb_promote(const struct args *args);

/* The merged statuses of all brokers, sorted, in the arena of the command:
 * those of the mirror that the first operand names, or all. NULL after a
 * failure, such as an unknown name. */
struct mirror_status *mirror_verb_read(struct cli *cli);

#endif
