/* kit_schemas.h - the schemas for `plugin test`, `run` and `bench`: those of
 * the broker of --data, or else those that the config declares. */
#ifndef CLI_PLUGIN_KIT_SCHEMAS_H
#define CLI_PLUGIN_KIT_SCHEMAS_H

#include "config/settings/settings.h"
#include "tools/cli/cli_private.h"
#include "tools/client/schema_lookup.h"

/* All private. It must not move while it is open. */
struct kit_schemas {
    struct schema_lookup broker;
    const struct registry *declared;
    struct str faults; /* of the config, as lines */
    bool has_noted;
};

/* settings: NULL reads the config. Its faults are printed only once a schema is
 * missing, because most plugins need no config. */
struct decoder kit_schemas_open(struct kit_schemas *schemas,
                                const struct args *args,
                                const struct settings *settings,
                                struct str topic);
/* Fails the command if the broker could not be asked. Zero is accepted. */
void kit_schemas_close(struct kit_schemas *schemas, struct cli *cli);

#endif
