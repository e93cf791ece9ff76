/* replay_lookups.h - reads the lookups of a processor for `plugin replay`. */
#ifndef CLI_PLUGIN_REPLAY_LOOKUPS_H
#define CLI_PLUGIN_REPLAY_LOOKUPS_H

#include "tools/cli/cli_private.h"
#include "tools/client/schema_lookup.h"
#include "tools/plugin/kit_chain.h"

/* Opens decide's dry run. Its lookups are the topics that the script names in
 * tm.lookup, and those of the declared pipelines that run it on this source.
 * Topics that do not exist are left out. arena: must outlive the dry run.
 * schemas: one for each of DRY_RUN_LOOKUPS_MAX, which the caller ends.
 * Errors, in cli->why: ERR_TOO_LARGE, and those of reading a topic. */
MUST_USE enum err replay_lookups_load(struct cli *cli,
                                      const struct kit_chain *chain,
                                      struct decide *decide,
                                      struct schema_lookup *schemas,
                                      struct arena *arena);

#endif
