/* consequences.h - warns of a command's change as `tidemark plan` would.
 *
 * config/trial/plan_judge.h has the form of a change. */
#ifndef CLI_CONSEQUENCES_H
#define CLI_CONSEQUENCES_H

#include "base/jsonwrite.h"
#include "config/trial/plan_judge.h"
#include "tools/cli/cli.h"

/* The JSON members for the disk space of a struct consequence. */
#define CONSEQUENCE_SPACE(at)                                                  \
    JSON_IF((at)->freed_bytes + (at)->held_bytes > 0,                          \
            JSON_NUMBER("freed_bytes", (at)->freed_bytes),                     \
            JSON_NUMBER("held_bytes", (at)->held_bytes))

/* Judges the change in this process, or by a job if the broker is on another
 * machine. If that fails, the one warning names the risk and the reason.
 * risk: "this may delete records". In the arena of args. */
struct consequences
consequences_find(struct cli *cli, struct json_member change, const char *risk);
/* To stderr. A job prints rows {"topic":NAME,"warning":TEXT} instead. */
void consequences_print(const struct consequences *found);
/* If the command lacks a flag that a consequence needs, prints them all, and
 * fails it. */
bool consequences_allow(struct cli *cli, const struct consequences *found);

/* The verb "consequences": prints a row for each warning, and returns the exit
 * code. folder: of a broker on this machine. */
int consequences_in_job(const char *folder, const struct jsontree *change);

#endif
