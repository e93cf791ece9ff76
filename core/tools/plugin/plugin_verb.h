/* plugin_verb.h - the verbs of `tidemark plugin`. */
#ifndef CLI_PLUGIN_PLUGIN_VERB_H
#define CLI_PLUGIN_PLUGIN_VERB_H

#include "base/args.h"

extern const struct args_group plugin_commands;

/* As struct args_command wants them. */
int plugin_verb_new(const struct args *args);
int plugin_verb_check(const struct args *args);
int plugin_verb_test(const struct args *args);
int plugin_verb_run(const struct args *args);
int plugin_verb_bench(const struct args *args);
int plugin_verb_replay(const struct args *args);
int plugin_verb_types(const struct args *args);
int plugin_verb_list(const struct args *args);
int plugin_verb_stats(const struct args *args);
int plugin_verb_metrics(const struct args *args);
int plugin_verb_errors(const struct args *args);
int plugin_verb_history(const struct args *args);
int plugin_verb_show(const struct args *args);
int plugin_verb_rollback(const struct args *args);

#endif
