/* kit_assignor.h - `plugin run`, `bench` and `replay` for assignors.
 *
 * The group comes from --group FILE, or is made up from --members and
 * --partitions; `replay` asks a broker for --group GROUP. The functions return
 * the exit code. */
#ifndef CLI_PLUGIN_KIT_ASSIGNOR_H
#define CLI_PLUGIN_KIT_ASSIGNOR_H

#include "cli_plugin/kit.h"
#include "client/client.h"

/* kit: opened with kit_chain_open(). */
bool kit_is_assignor(const struct kit *kit);
int kit_assignor_run(struct kit *kit, const struct args *args);
int kit_assignor_bench(struct kit *kit, const struct args *args);
int kit_assignor_replay(struct kit *kit, const struct args *args,
                        struct client *client);

#endif
