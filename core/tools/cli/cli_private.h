/* cli_private.h - functions that the verbs of cli/, cli_ops/ and cli_plugin/
 * share. */
#ifndef CLI_CLI_PRIVATE_H
#define CLI_CLI_PRIVATE_H

#include "tools/cli/cli.h"
#include "tools/client/client.h"

#define CLI_NO_LOGIN                                                           \
    "ACLs are enforced, and this command has no login: use --profile or "      \
    "--data. If no listener has a login, start the broker with --secure; or, " \
    "to allow everything, write security = { mode = \"off\" } in config.lua "  \
    "and run `tidemark apply`"
#define CLI_DEFAULT_SERVER "127.0.0.1:9092"

/* From here on, signals set client_stop instead of ending the process. */
void cli_catch_signals(void);

/* For a command that works only on local files. True: --profile was given, and
 * it has reported that misuse with the remedy. */
bool cli_refuses_profile(const struct args *args, const char *remedy);

/* The verbs, as struct args_command wants them. */
int topic_verb_create(const struct args *args);
int topic_verb_list(const struct args *args);
int topic_verb_describe(const struct args *args);
int topic_verb_configs(const struct args *args);
int topic_verb_alter(const struct args *args);
int topic_verb_trim(const struct args *args);
int topic_verb_delete(const struct args *args);
int group_verb_list(const struct args *args);
int group_verb_describe(const struct args *args);
int group_verb_reset(const struct args *args);
int group_verb_undo(const struct args *args);
int group_verb_delete(const struct args *args);
int produce_verb(const struct args *args);
int consume_verb(const struct args *args);
int plan_verb(const struct args *args);
int apply_verb(const struct args *args);
int export_verb(const struct args *args);
int sql_verb(const struct args *args);

#endif
