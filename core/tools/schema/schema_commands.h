/* schema_commands.h - the commands of `tidemark schema`. */
#ifndef SCHEMA_SCHEMA_COMMANDS_H
#define SCHEMA_SCHEMA_COMMANDS_H

#include "base/args.h"

extern const struct args_group schema_commands;

int schema_verb_list(const struct args *args);
int schema_verb_show(const struct args *args);
int schema_verb_check(const struct args *args);
int schema_verb_register(const struct args *args);
int schema_verb_rollback(const struct args *args);
int schema_verb_import(const struct args *args);

#endif
