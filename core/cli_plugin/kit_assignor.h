/* kit_assignor.h - `plugin run` and `plugin bench` for assignors.
 *
 * The group comes from --group FILE, or is made up from --members and
 * --partitions. The functions return the exit code. */
#ifndef CLI_PLUGIN_KIT_ASSIGNOR_H
#define CLI_PLUGIN_KIT_ASSIGNOR_H

#include "cli_plugin/kit.h"

/* kit: opened with kit_open(). */
bool kit_is_assignor(const struct kit *kit);
int kit_assignor_run(struct kit *kit, const struct args *args);
int kit_assignor_bench(struct kit *kit, const struct args *args);

#endif
