/* cli.h - the table of commands in commands.c. */
#ifndef CLI_CLI_H
#define CLI_CLI_H

#include "base/args.h"

extern const struct args_group cli_commands;

#endif
