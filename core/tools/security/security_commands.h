/* security_commands.h - `tidemark user`, `acl`, `quota` and `profile`. */
#ifndef CLI_SECURITY_SECURITY_COMMANDS_H
#define CLI_SECURITY_SECURITY_COMMANDS_H

#include "base/args.h"

extern const struct args_group security_commands;

/* The verbs, as struct args_command wants them. */
int user_verb_add(const struct args *args);
int user_verb_passwd(const struct args *args);
int user_verb_alter(const struct args *args);
int user_verb_delete(const struct args *args);
int user_verb_list(const struct args *args);
int user_verb_forget_passwords(const struct args *args);
int acl_verb_allow(const struct args *args);
int acl_verb_deny(const struct args *args);
int acl_verb_remove(const struct args *args);
int acl_verb_list(const struct args *args);
int acl_verb_check(const struct args *args);
int acl_verb_why(const struct args *args);
int acl_verb_suggest(const struct args *args);
int quota_verb_set(const struct args *args);
int quota_verb_remove(const struct args *args);
int quota_verb_list(const struct args *args);
int profile_verb_add(const struct args *args);
int profile_verb_use(const struct args *args);
int profile_verb_list(const struct args *args);
int profile_verb_remove(const struct args *args);

#endif
