/* kit_chain.h - the plugins that `plugin run`, `bench` and `replay` try.
 *
 * These are the plugin of the operand, or else all that the config declares for
 * a topic, a view or a group. A declared plugin has its options and settings,
 * and --option replaces single options. */
#ifndef CLI_PLUGIN_KIT_CHAIN_H
#define CLI_PLUGIN_KIT_CHAIN_H

#include "tools/plugin/decide.h"
#include "tools/plugin/kit.h"

/* The serializers, a partitioner and its shadow. */
enum { KIT_CHAIN_MAX = LINEUP_SERIALIZERS_MAX + 2 };

struct kit_chain {
    struct str topic; /* null: none was named */
    struct str group; /* likewise */
    bool logs_all;    /* as in struct plugin_spec */
    /* A broken config is reported, and the operand runs without it. */
    bool may_skip_config;
    bool wants_checks; /* decide makes the checks of a declared topic too */
    bool encodes;      /* --encode */
    struct kit kits[KIT_CHAIN_MAX]; /* out: at least one */
    int32_t count;                  /* out */
    struct settings *settings;      /* out; NULL: not read */
    struct topic_checks checks;     /* private */
};

/* Finds, loads and starts the plugins, and hands them to decide. If
 * decide->partitions is 0, takes it from --partitions or the config. Prints
 * errors and warnings to stderr. Returns the exit code so far. */
int kit_chain_open(struct kit_chain *chain, const struct args *args,
                   struct decide *decide);
/* Also after kit_chain_open() has failed. */
void kit_chain_free(struct kit_chain *chain);

#endif
