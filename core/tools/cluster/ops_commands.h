/* ops_commands.h - the operator's commands: doctor, log and cluster. */
#ifndef CLI_OPS_OPS_COMMANDS_H
#define CLI_OPS_OPS_COMMANDS_H

#include "base/args.h"

extern const struct args_group ops_commands;

/* Each verb returns its exit code. */
int backup_verb(const struct args *args);
int restore_verb(const struct args *args);
int tier_verb_claim(const struct args *args);
int cluster_verb_status(const struct args *args);
int cluster_verb_join(const struct args *args);
int cluster_verb_leave(const struct args *args);
int cluster_verb_balance(const struct args *args);
int cluster_verb_elect(const struct args *args);
int cluster_verb_recover(const struct args *args);
int cluster_verb_verify(const struct args *args);
int cluster_verb_renew_ca(const struct args *args);
int cluster_verb_accept_loss(const struct args *args);
int console_verb(const struct args *args);
int doctor_verb(const struct args *args);
int health_verb(const struct args *args);
int log_verb_dump(const struct args *args);
int log_verb_check(const struct args *args);
int transaction_verb_list(const struct args *args);
int transaction_verb_abort(const struct args *args);

#endif
