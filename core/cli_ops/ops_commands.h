/* ops_commands.h - the operator's commands: doctor, log and cluster. */
#ifndef CLI_OPS_OPS_COMMANDS_H
#define CLI_OPS_OPS_COMMANDS_H

#include "base/args.h"

extern const struct args_group ops_commands;

/* Each verb returns its exit code. cluster_job.h has the verbs of `cluster`. */
int backup_verb(const struct args *args);
int restore_verb(const struct args *args);
int console_verb(const struct args *args);
int doctor_verb(const struct args *args);
int log_verb_dump(const struct args *args);
int log_verb_check(const struct args *args);
int transaction_verb_list(const struct args *args);
int transaction_verb_abort(const struct args *args);

#endif
