/* group_unused.h - `group delete --unused`. */
#ifndef CLI_GROUP_UNUSED_H
#define CLI_GROUP_UNUSED_H

#include "base/args.h"

/* Lists the unused groups, asks, and deletes them. Gives the exit code. */
int group_unused_delete(const struct args *args);

#endif
