/* cli_schemas.c - see cli_schemas.h. */
#include "tools/cli/cli_schemas.h"

static const char *schemas_find_place(void *cli, struct why *why)
{
    return cli_place_of_client(cli, why);
}

struct schema_lookup cli_schemas_begin(struct cli *cli, struct str topic)
{
    return (struct schema_lookup){
        .find_place = schemas_find_place, .arg = cli, .topic = topic};
}

void cli_schemas_end(struct cli *cli, struct schema_lookup *lookup)
{
    if (cli_is_ok(cli)) {
        cli_check(cli, schema_lookup_check(lookup, &cli->why));
    }
    schema_lookup_fini(lookup);
}
