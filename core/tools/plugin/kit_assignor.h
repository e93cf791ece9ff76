/* kit_assignor.h - `plugin run`, `bench` and `replay` for assignors.
 *
 * The group comes from --group FILE, or is made up from --members and
 * --partitions; `replay` asks a broker for --group GROUP. */
#ifndef CLI_PLUGIN_KIT_ASSIGNOR_H
#define CLI_PLUGIN_KIT_ASSIGNOR_H

#include "tools/plugin/kit.h"
#include "tools/cli/cli.h"

/* kit: opened with kit_chain_open(). */
bool kit_is_assignor(const struct kit *kit);
void kit_assignor_run(struct cli *cli, struct kit *kit);
void kit_assignor_bench(struct cli *cli, struct kit *kit);
/* cli: with its client open. */
void kit_assignor_replay(struct cli *cli, struct kit *kit);

#endif
