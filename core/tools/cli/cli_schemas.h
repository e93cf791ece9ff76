/* cli_schemas.h - the schemas for the records that a command reads. */
#ifndef CLI_CLI_SCHEMAS_H
#define CLI_CLI_SCHEMAS_H

#include "tools/cli/cli.h"
#include "tools/client/schema_lookup.h"

/* A lookup at the brokers of the open client. topic: borrowed. */
struct schema_lookup cli_schemas_begin(struct cli *cli, struct str topic);
/* Ends it. Its error fails the command, unless that has failed already. */
void cli_schemas_end(struct cli *cli, struct schema_lookup *lookup);

#endif
